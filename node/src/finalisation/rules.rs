//! Which old servers block an update. Has no clock and no I/O.
//!
//! An old server counts as stopped once it has announced that it leaves, a later start has replaced it, or the operator has confirmed it.
//! Silence proves nothing: the server may be paused or cut off, and still write to the database.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use cluster::gossip::KnownNode;
use operations::administration::problems::{UpdateState, UpdateStatus};
use store::drivers::scylla::{OldServer, PendingUpdate};

/// Records what one server knows. Other servers may have recorded later news.
pub(super) fn observe(update: &mut PendingUpdate, known: &BTreeSet<KnownNode>) {
    for (name, node) in latest(known) {
        let (generation, recorded) = (node.name.generation(), update.old_servers.get(name));
        let is_news = match recorded {
            None => node.is_older,
            Some(recorded) if recorded.generation == generation => node.is_alive || node.has_left,
            Some(recorded) => recorded.generation < generation,
        };
        if is_news {
            update.old_servers.insert(
                name.to_owned(),
                OldServer { generation, has_stopped: node.has_left || !node.is_older },
            );
        }
    }
}

pub(super) fn confirm_stopped(
    update: &mut PendingUpdate,
    known: &BTreeSet<KnownNode>,
    name: &str,
) -> Result<()> {
    ensure!(
        !is_running(known, name),
        "the server {name} is running. If it has just stopped, try again in a few seconds"
    );
    let server = update.old_servers.get_mut(name);
    server.with_context(|| format!("no server {name:?} was seen with an earlier release"))?.has_stopped =
        true;
    Ok(())
}

pub(super) fn is_blocked(update: &PendingUpdate) -> bool {
    update.old_servers.values().any(|server| !server.has_stopped)
}

/// `remaining` is the time until the automatic finalisation.
pub(super) fn status(
    update: &PendingUpdate,
    known: &BTreeSet<KnownNode>,
    remaining: Option<Duration>,
) -> UpdateStatus {
    let blocking = update.old_servers.iter().filter(|(_, server)| !server.has_stopped);
    let (old_servers, vanished_servers) =
        blocking.map(|(name, _)| name.clone()).partition(|name| is_running(known, name));
    let (state, finalises_in_s) = match (update.is_held, is_blocked(update)) {
        (true, _) => (UpdateState::Held, None),
        (false, true) => (UpdateState::Blocked, None),
        (false, false) => (UpdateState::Waiting, remaining.map(|remaining| remaining.as_secs())),
    };
    UpdateStatus { state, old_servers, vanished_servers, finalises_in_s }
}

/// The status after finalisation. An old server that had just checked the schema version at that moment still joins the cluster.
pub(super) fn finalised_status(known: &BTreeSet<KnownNode>) -> UpdateStatus {
    let old = latest(known).into_iter().filter(|(name, node)| node.is_older && is_running(known, name));
    UpdateStatus { old_servers: old.map(|(name, _)| name.to_owned()).collect(), ..UpdateStatus::default() }
}

fn is_running(known: &BTreeSet<KnownNode>, name: &str) -> bool {
    known.iter().rfind(|node| node.name.id() == name).is_some_and(|node| node.is_alive && !node.has_left)
}

/// The latest generation of each node: in the set, it follows the earlier ones.
fn latest(known: &BTreeSet<KnownNode>) -> BTreeMap<&str, &KnownNode> {
    known.iter().map(|node| (node.name.id(), node)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads nodes such as `a.1 old dead, a.2 new`.
    fn known(text: &str) -> BTreeSet<KnownNode> {
        let node = |text: &str| KnownNode {
            name: text.split(' ').next().unwrap().parse().unwrap(),
            is_older: text.contains("old"),
            is_alive: !text.contains("dead"),
            has_left: text.contains("left"),
        };
        text.split_terminator(", ").map(node).collect()
    }

    fn after(observations: &[&str]) -> PendingUpdate {
        let mut update = PendingUpdate::default();
        observations.iter().for_each(|text| observe(&mut update, &known(text)));
        update
    }

    #[test]
    fn an_old_server_blocks_until_it_has_left_or_was_replaced() {
        for (observations, blocks) in [
            (&["a.1 old"][..], true),
            (&["a.1 old dead"], true),
            (&["a.1 old", "a.1 old dead", "", "b.1 new"], true),
            (&["a.1 old left", "a.2 new", "a.3 old"], true),
            (&["a.3 old", "a.2 new"], true),
            (&["a.1 new", "a.1 new dead"], false),
            (&["a.1 old", "a.1 old left dead", "a.1 old dead"], false),
            (&["a.1 old", "a.2 new", "a.1 old"], false),
            (&["a.9 old dead, a.10 new"], false),
        ] {
            assert_eq!(is_blocked(&after(observations)), blocks, "{observations:?}");
        }
    }

    #[test]
    fn an_old_server_that_runs_after_finalisation_is_listed() {
        let nodes = known("a.1 old, b.1 old dead, c.1 old, c.2 new, d.1 old left");
        assert_eq!(finalised_status(&nodes).old_servers, ["a"]);
    }

    #[test]
    fn a_confirmation_holds_only_while_the_server_is_silent() {
        let (mut update, running, silent) = (after(&["a.1 old"]), known("a.1 old"), known("a.1 old dead"));
        assert_eq!(status(&update, &running, None).old_servers, ["a"]);
        assert_eq!(status(&update, &silent, None).vanished_servers, ["a"]);
        assert!(confirm_stopped(&mut update, &running, "a").is_err());
        assert!(confirm_stopped(&mut update, &silent, "b").is_err());
        confirm_stopped(&mut update, &silent, "a").unwrap();
        observe(&mut update, &silent);
        assert!(!is_blocked(&update));
        observe(&mut update, &running);
        assert!(is_blocked(&update));
    }
}
