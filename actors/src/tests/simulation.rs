//! Room, audience, outboxes and sessions in random order: open, send, repeat, resume, overflow, catch-up, ban,
//! deletion, and restarts of room and audience.
//!
//! States and store are the real ones. The mailboxes are queues that the simulation empties in random order, and
//! [`client`] is a small model of a session. A failing run prints its seed.

pub(crate) mod client;
mod node;

use rookery_test_support::Random;

use self::node::Node;

const SEEDS: u64 = 60;
const STEPS: usize = 1_500;

fn run(seed: u64) {
    let mut node = Node::new(Random(seed));
    for _ in 0..STEPS {
        node.step();
    }
    node.settle();
    node.check();
}

#[test]
fn streams_have_no_gap_and_no_repeat_in_any_order_of_events() {
    let first = std::option_env!("ROOKERY_SEED").and_then(|seed| seed.parse().ok());
    for seed in first.map_or(0..SEEDS, |seed: u64| seed..seed + 1) {
        let result = std::panic::catch_unwind(|| run(seed));
        assert!(result.is_ok(), "seed {seed} fails: run again with ROOKERY_SEED={seed}");
    }
}

#[test]
fn the_simulation_covers_every_kind_of_event() {
    let mut seen = node::Seen::default();
    for seed in 0..20 {
        let mut node = Node::new(Random(seed));
        (0..STEPS).for_each(|_| node.step());
        node.settle();
        seen.add(&node.seen);
    }
    assert!(seen.all_happened(), "{seen:?}");
}
