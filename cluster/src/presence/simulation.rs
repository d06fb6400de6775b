//! Simulates the publishers and directories of several nodes on an unreliable network: packet loss, delays, partitions,
//! pauses, crashes and restarts, in random order. A failing run prints its seed.

mod gossip;
mod host;
mod network;

use protocol::client::PresenceStatus;

use gossip::SILENCE;
use network::{Conditions, Network, own_users};

const FAILURES: Conditions = Conditions { loss: 15, failures: 40, changes: 4 };
const STABLE: Conditions = Conditions { loss: 5, failures: 0, changes: 0 };
const BUSY: Conditions = Conditions { loss: 10, failures: 0, changes: 6 };

/// Runs all seeds from 0, or only the one in `ROOKERY_SEED`.
fn seeds(count: u64, run: impl Fn(u64) + std::panic::RefUnwindSafe) {
    let one = std::option_env!("ROOKERY_SEED").and_then(|seed| seed.parse().ok());
    for seed in one.map_or(0..count, |seed: u64| seed..seed + 1) {
        let result = std::panic::catch_unwind(|| run(seed));
        assert!(result.is_ok(), "seed {seed} fails: run again with ROOKERY_SEED={seed}");
    }
}

fn failures_then_recovery(seed: u64) -> Network {
    let mut network = Network::new(seed, FAILURES);
    network.run(60_000);
    network.heal(STABLE);
    network.run(75_000);
    network.check();
    network
}

fn killed_node(seed: u64) {
    let mut network = Network::new(seed, STABLE);
    network.all_users_online();
    network.kill(0);
    network.run(SILENCE + 10_000 + 3_000);
    for host in network.hosts.iter().flatten() {
        for user in own_users(0) {
            assert_eq!(host.directory.status(user), PresenceStatus::Offline, "{}", host.name);
        }
    }
}

fn paused_node(seed: u64) {
    let mut network = Network::new(seed, STABLE);
    network.all_users_online();
    network.hosts.iter_mut().flatten().for_each(|host| host.changes.clear());
    network.pause(0, 10_000);
    network.run(40_000);
    for host in network.hosts.iter().flatten() {
        assert!(host.changes.is_empty(), "{} saw {:?}", host.name, host.changes);
    }
}

fn busy_cluster(seed: u64) {
    let mut network = Network::new(seed, BUSY);
    network.run(30_000);
    network.heal(STABLE);
    network.run(75_000); // some requests fail several times
    network.check();
}

#[test]
fn after_random_failures_all_directories_agree() {
    seeds(60, |seed| drop(failures_then_recovery(seed)));
}

#[test]
fn users_of_a_killed_node_go_offline() {
    seeds(60, killed_node);
}

#[test]
fn a_pause_of_ten_seconds_changes_no_status() {
    seeds(60, paused_node);
}

#[test]
fn a_busy_cluster_without_failures_agrees() {
    seeds(60, busy_cluster);
}

#[test]
#[ignore = "takes minutes: make test-random"]
fn thousands_of_random_failures() {
    seeds(3_000, |seed| {
        failures_then_recovery(seed);
        killed_node(seed);
        paused_node(seed);
        busy_cluster(seed);
    });
}

#[test]
fn the_simulation_covers_gaps_retries_and_crashes() {
    let runs: Vec<_> = (0..30).map(failures_then_recovery).collect();
    let sum = |count: fn(&Network) -> u64| runs.iter().map(count).sum::<u64>();
    assert!(runs.iter().any(|run| run.kills > 2));
    assert!(sum(|run| run.counters.gaps) > 100 && sum(|run| run.counters.asked) > 100);
    assert!(sum(|run| run.counters.failed) > 20);
}
