//! Simulates the membership of several nodes in an unreliable network, with random seeds: packet loss, partitions,
//! pauses, kills, restarts, shutdowns and restarts of gossip, in random order. Then all failures end, and the views of
//! all nodes have to agree.
//!
//! The network model is what gossip guarantees: nodes that can reach each other receive each other's state within some
//! rounds, a node that is silent for the detection time is dead, and every generation is tracked separately. A failing
//! run prints its seed.

use std::collections::BTreeSet;

use super::{tests::announcement, *};
use crate::mix::SeededRandom;

const SEEDS: u64 = 2_000;
const STEPS: u64 = 150;
const TICK: Duration = Duration::from_millis(200);
const DETECTION: Duration = Duration::from_millis(3_300);
const IDS: [&str; 7] = ["a", "b", "c", "d", "e", "f", "g"];
const STATES: [NodeState; 4] =
    [NodeState::Joining, NodeState::Ready, NodeState::Draining, NodeState::Leaving];

/// What a node last received about a generation of another node.
struct ReceivedState {
    at: Duration,
    heartbeat: u64,
    announcement: Option<NodeAnnouncement>,
}

struct Node {
    name: NodeName,
    /// Its previous generation, whose state may still be in transit.
    previous: Option<NodeName>,
    state: NodeState,
    heartbeat: u64,
    up: bool,
    paused: bool,
    partition: usize,
    last_tick: Duration,
    received: BTreeMap<NodeName, ReceivedState>,
    membership: Membership,
    /// The members according to the reported changes alone.
    reported: BTreeMap<Id, ClusterMember>,
    /// The highest generation that the view ever had of each node.
    highest: BTreeMap<String, u64>,
}

impl Node {
    fn new(name: NodeName, now: Duration) -> Self {
        Self {
            membership: Membership::new(name.clone()),
            name,
            previous: None,
            state: NodeState::Ready,
            heartbeat: 0,
            up: true,
            paused: false,
            partition: 0,
            last_tick: now.saturating_sub(TICK),
            received: BTreeMap::new(),
            reported: BTreeMap::new(),
            highest: BTreeMap::new(),
        }
    }

    fn runs(&self) -> bool {
        self.up && !self.paused
    }

    fn tick(&mut self, now: Duration, events: &mut BTreeSet<&'static str>) {
        self.heartbeat += 1;
        let late = (now - self.last_tick).saturating_sub(TICK);
        self.last_tick = now;
        self.received.retain(|_, received| now - received.at <= DETECTION);
        let peer = |(name, received): (&NodeName, &ReceivedState)| ObservedNode {
            name: name.clone(),
            heartbeat: received.heartbeat,
            announcement: received.announcement.clone(),
        };
        let mut alive: Vec<_> = self.received.iter().map(peer).collect();
        alive.push(ObservedNode {
            name: self.name.clone(),
            heartbeat: self.heartbeat,
            announcement: Some(announcement(self.state)),
        });
        // The order must not matter.
        if self.heartbeat.is_multiple_of(2) {
            alive.reverse();
        }
        let changes =
            self.membership.observe(&GossipSnapshot { at: now, late, detection_time: DETECTION, alive });
        let is_isolated = self.membership.isolation.is_some();
        for change in changes {
            assert!(
                !(is_isolated && matches!(change, MembershipChange::Lost(_))),
                "an isolated node reports no losses"
            );
            events.insert(kind(&change));
            self.apply(change);
        }
        self.check();
    }

    fn apply(&mut self, change: MembershipChange) {
        match change {
            MembershipChange::Joined(member) => {
                assert!(self.reported.insert(member.name.id().into(), member).is_none(), "a node joins once");
            }
            MembershipChange::Changed(member) => {
                assert!(
                    self.reported.insert(member.name.id().into(), member).is_some(),
                    "only members change"
                );
            }
            MembershipChange::Leaving(name) => {
                self.reported.get_mut(name.id()).unwrap().state = NodeState::Leaving
            }
            MembershipChange::Left(name) | MembershipChange::Lost(name) => {
                assert!(self.reported.remove(name.id()).is_some())
            }
            MembershipChange::Superseded { old, new } => {
                assert!(old.id() == new.id() && old.generation() < new.generation());
                self.reported.remove(old.id());
            }
            MembershipChange::Outdated(_) | MembershipChange::Isolated(_) | MembershipChange::Rejoined => {}
        }
    }

    /// Checks what must hold at any time.
    fn check(&mut self) {
        let view = self.membership.view();
        assert!(
            view.members.windows(2).all(|pair| pair[0].name.id() < pair[1].name.id()),
            "one generation per node"
        );
        assert!(view.members.iter().eq(self.reported.values()), "the changes describe the view");
        assert!(
            !view.isolated || view.placeable(NodeRole::Rooms).next().is_none(),
            "isolated: not placeable"
        );
        for member in &view.members {
            let highest = self.highest.entry(member.name.id().to_owned()).or_default();
            assert!(member.name.generation() >= *highest, "no earlier generation comes back");
            *highest = member.name.generation();
        }
    }
}

fn random_index(random: &mut SeededRandom, length: usize) -> usize {
    random.below(length as u64) as usize
}

fn kind(change: &MembershipChange) -> &'static str {
    match change {
        MembershipChange::Joined(_) => "joined",
        MembershipChange::Changed(_) => "changed",
        MembershipChange::Leaving(_) => "leaving",
        MembershipChange::Left(_) => "left",
        MembershipChange::Lost(_) => "lost",
        MembershipChange::Superseded { .. } => "superseded",
        MembershipChange::Isolated(IsolationReason::LocalPause) => "local pause",
        MembershipChange::Isolated(IsolationReason::MajoritySilent) => "majority silent",
        MembershipChange::Isolated(IsolationReason::Superseded) => "superseded itself",
        MembershipChange::Rejoined => "rejoined",
        MembershipChange::Outdated(_) => "outdated",
    }
}

struct World {
    random: SeededRandom,
    now: Duration,
    nodes: Vec<Node>,
    generation: u64,
    loss: u64,
    events: BTreeSet<&'static str>,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut random = SeededRandom::new(seed);
        let count = 1 + random_index(&mut random, IDS.len());
        let start = Duration::from_secs(1);
        let nodes = IDS[..count].iter().map(|id| Node::new(NodeName::new(id, 1).unwrap(), start)).collect();
        let loss = 2 + random.next() % 4;
        Self { random, now: start, nodes, generation: 1, loss, events: BTreeSet::new() }
    }

    fn one_in(&mut self, chances: u64) -> bool {
        self.random.next().is_multiple_of(chances)
    }

    fn step(&mut self) {
        self.now += TICK;
        self.exchange_state();
        for node in self.nodes.iter_mut().filter(|node| node.runs()) {
            node.tick(self.now, &mut self.events);
        }
    }

    /// Delivers the state of every node to every node that it can reach, except for random losses.
    fn exchange_state(&mut self) {
        for to in 0..self.nodes.len() {
            for from in 0..self.nodes.len() {
                let reaches = self.nodes[from].runs() && self.nodes[to].runs();
                let same_partition = self.nodes[from].partition == self.nodes[to].partition;
                if from == to || !reaches || !same_partition || self.one_in(self.loss) {
                    continue;
                }
                // Sometimes the heartbeat arrives before the announcement.
                let announcement = (!self.one_in(8)).then(|| announcement(self.nodes[from].state));
                self.deliver(from, to, announcement);
                if self.one_in(16) {
                    self.deliver_previous(from, to);
                }
            }
        }
    }

    fn deliver(&mut self, from: usize, to: usize, announcement: Option<NodeAnnouncement>) {
        let (heartbeat, at) = (self.nodes[from].heartbeat, self.now);
        let name = self.nodes[from].name.clone();
        let new = ReceivedState { at, heartbeat, announcement: None };
        let received = self.nodes[to].received.entry(name).or_insert(new);
        (received.at, received.heartbeat) = (at, heartbeat);
        received.announcement = announcement.or(received.announcement.take());
    }

    /// Delivers state of the previous generation that was still in transit.
    fn deliver_previous(&mut self, from: usize, to: usize) {
        let state = ReceivedState {
            at: self.now,
            heartbeat: self.now.as_secs(),
            announcement: Some(announcement(NodeState::Ready)),
        };
        if let Some(previous) = self.nodes[from].previous.clone() {
            self.nodes[to].received.insert(previous, state);
        }
    }

    fn inject_failure(&mut self) {
        let index = random_index(&mut self.random, self.nodes.len());
        match self.random.below(8) {
            0 => self.nodes.iter_mut().for_each(|node| node.partition = 0),
            1 => self.nodes[index].partition = 1,
            2 => self.nodes[index].paused = true,
            3 => self.nodes[index].paused = false,
            4 => self.nodes[index].up = false,
            5 => self.restart(index),
            6 => self.nodes[index].state = STATES[random_index(&mut self.random, STATES.len())],
            _ => self.restart_gossip(index),
        }
    }

    fn next_name(&mut self, index: usize) -> NodeName {
        self.generation += 1;
        NodeName::new(IDS[index], self.generation).unwrap()
    }

    fn restart(&mut self, index: usize) {
        let name = self.next_name(index);
        let previous = std::mem::replace(&mut self.nodes[index], Node::new(name, self.now)).name;
        self.nodes[index].previous = Some(previous);
    }

    /// Gossip of the node is restarted, while the node goes on.
    fn restart_gossip(&mut self, index: usize) {
        let name = self.next_name(index);
        let node = &mut self.nodes[index];
        if node.runs() {
            node.received.clear();
            node.reported.remove(name.id());
            node.membership.set_generation(name.clone());
            node.previous = Some(std::mem::replace(&mut node.name, name));
        }
    }

    fn end_failures(&mut self) {
        for index in 0..self.nodes.len() {
            if !self.nodes[index].up {
                self.restart(index);
            }
            let node = &mut self.nodes[index];
            (node.paused, node.partition, node.state) = (false, 0, NodeState::Ready);
        }
        // Long enough for old generations to be declared dead, for isolation to end, and for silent members to be lost.
        (0..4 * DETECTION.as_millis() / TICK.as_millis()).for_each(|_| self.step());
    }

    fn assert_views_agree(&self) {
        let names: Vec<_> = self.nodes.iter().map(|node| &node.name).collect();
        for node in &self.nodes {
            let view = node.membership.view();
            assert!(!view.isolated, "{} is isolated", node.name);
            assert!(view.members.iter().map(|member| &member.name).eq(names.iter().copied()), "{view:?}");
            assert_eq!(view.placeable(NodeRole::Rooms).count(), names.len());
            assert_eq!(view.me, node.name);
        }
    }
}

fn run(seed: u64) -> BTreeSet<&'static str> {
    let mut world = World::new(seed);
    for _ in 0..STEPS {
        if world.one_in(12) {
            world.inject_failure();
        }
        world.step();
    }
    world.end_failures();
    world.assert_views_agree();
    world.events
}

#[test]
fn the_simulation_causes_every_kind_of_change() {
    let events: BTreeSet<_> = (0..20).flat_map(run).collect();
    // Two processes of the same node never run at once here: no network failure causes that. The unit tests cover it.
    let expected = [
        "changed",
        "joined",
        "leaving",
        "left",
        "local pause",
        "lost",
        "majority silent",
        "rejoined",
        "superseded",
    ];
    assert!(events.into_iter().eq(expected));
}

#[test]
fn views_agree_after_all_failures_and_are_consistent_during_them() {
    let first = std::option_env!("ROOKERY_SEED").and_then(|seed| seed.parse().ok());
    for seed in first.map_or(0..SEEDS, |seed: u64| seed..seed + 1) {
        let result = std::panic::catch_unwind(|| run(seed));
        assert!(result.is_ok(), "seed {seed} fails: run again with ROOKERY_SEED={seed}");
    }
}

#[test]
fn the_smaller_part_of_a_partition_is_isolated_and_the_larger_goes_on() {
    for (seed, small) in [(1, 1), (2, 2), (3, 3)] {
        let mut world = World::new(seed);
        world.nodes = IDS.iter().map(|id| Node::new(NodeName::new(id, 1).unwrap(), world.now)).collect();
        (0..40).for_each(|_| world.step());
        world.nodes[..small].iter_mut().for_each(|node| node.partition = 1);
        (0..60).for_each(|_| world.step());
        for (index, node) in world.nodes.iter().enumerate() {
            let view = node.membership.view();
            assert_eq!(view.isolated, index < small, "{}", node.name);
            assert!(view.isolated || view.members.len() == IDS.len() - small);
        }
        world.end_failures();
        world.assert_views_agree();
    }
}
