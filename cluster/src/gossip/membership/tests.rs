//! Tests of each rule of membership.

use std::sync::LazyLock;

use super::*;
use crate::test_support::metadata;

const DETECTION: Duration = Duration::from_millis(3_300);
const TICK: Duration = Duration::from_millis(200);

pub(super) fn announcement(state: NodeState) -> NodeAnnouncement {
    static META: LazyLock<Arc<NodeMetadata>> = LazyLock::new(|| Arc::new(metadata()));
    NodeAnnouncement { state, meta: META.clone(), load: NodeLoad::default() }
}

fn name(text: &str) -> NodeName {
    text.parse().unwrap()
}

fn observed(text: &str, heartbeat: u64, state: NodeState) -> ObservedNode {
    ObservedNode { name: name(text), heartbeat, announcement: Some(announcement(state)) }
}

/// The node `a.1`, the number of its snapshots, and the time of the last one.
struct Node {
    membership: Membership,
    snapshots: u64,
    now: Duration,
}

impl Node {
    fn new() -> Self {
        Self { membership: Membership::new(name("a.1")), snapshots: 0, now: Duration::ZERO }
    }

    fn observe(&mut self, late: Duration, alive: Vec<ObservedNode>) -> Vec<MembershipChange> {
        self.snapshots += 1;
        self.now += TICK + late;
        self.membership.observe(&GossipSnapshot { at: self.now, late, detection_time: DETECTION, alive })
    }

    /// One interval in which these nodes send a new heartbeat. All of them are ready.
    fn heartbeats(&mut self, names: &str) -> Vec<MembershipChange> {
        let heartbeat = self.snapshots;
        let node = |text: &str| observed(text, heartbeat, NodeState::Ready);
        let alive = names.split_whitespace().map(node).collect();
        self.observe(Duration::ZERO, alive)
    }

    /// Repeats that for more than a detection time.
    fn heartbeats_for_long(&mut self, names: &str) -> Vec<MembershipChange> {
        (0..DETECTION.as_millis() / TICK.as_millis() + 2).flat_map(|_| self.heartbeats(names)).collect()
    }

    fn view(&self) -> String {
        let view = self.membership.view();
        let names: Vec<_> = view.members.iter().map(|member| member.name.to_string()).collect();
        format!("{}{}", names.join(" "), if view.isolated { " isolated" } else { "" })
    }
}

#[test]
fn a_lost_node_is_listed_until_it_is_back_or_forgotten() {
    let mut node = Node::new();
    for is_back in [true, false] {
        node.heartbeats("a.1 b.1 c.1");
        node.heartbeats("a.1 b.1");
        assert_eq!(node.membership.view().lost, [name("c.1")]);
        if !is_back {
            node.now += GENERATION_MEMORY;
        }
        node.heartbeats(if is_back { "a.1 b.1 c.1" } else { "a.1 b.1" });
        assert_eq!(node.membership.view().lost, []);
    }
}

#[test]
fn a_node_from_before_the_previous_release_is_reported_once_and_is_no_member() {
    let old = |text, messages, state| {
        let meta = Arc::new(NodeMetadata { messages, ..metadata() });
        ObservedNode {
            announcement: Some(NodeAnnouncement { meta, ..announcement(state) }),
            ..observed(text, 9, state)
        }
    };
    // What the releases before 0.3.0 announce.
    for messages in [0, 4, 11, 13] {
        let mut node = Node::new();
        node.heartbeats("a.1 b.1 c.1");
        let mut observe = |other| {
            let ready = |text| observed(text, 9, NodeState::Ready);
            node.observe(Duration::ZERO, vec![ready("a.1"), ready("b.1"), other])
        };
        let superseded = MembershipChange::Superseded { old: name("c.1"), new: name("c.2") };
        assert_eq!(
            observe(old("c.2", messages, NodeState::Joining)),
            [superseded, MembershipChange::Outdated(name("c.2"))]
        );
        assert_eq!(observe(old("c.2", messages, NodeState::Ready)), []);
        assert_eq!(observe(old("c.3", messages, NodeState::Leaving)), [], "it is about to stop");
        assert_eq!(node.view(), "a.1 b.1");
        node.heartbeats("a.1 b.1 c.4");
        assert_eq!(node.view(), "a.1 b.1 c.4");
    }
}

#[test]
fn a_node_that_never_saw_another_works_alone() {
    let mut node = Node::new();
    assert!(matches!(&node.heartbeats("a.1")[..], [MembershipChange::Joined(me)] if me.name == name("a.1")));
    node.heartbeats_for_long("a.1");
    assert_eq!(node.view(), "a.1");
    assert_eq!(node.membership.view().placeable(NodeRole::Rooms).count(), 1);
    node.observe(DETECTION, vec![]);
    assert!(node.membership.view().isolated);
    node.heartbeats("a.1");
    assert_eq!(node.view(), "a.1");
}

#[test]
fn of_two_nodes_the_survivor_goes_on() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.1");
    assert_eq!(node.heartbeats("a.1"), [MembershipChange::Lost(name("b.1"))]);
    assert_eq!(node.view(), "a.1");
}

#[test]
fn of_two_nodes_a_paused_one_waits_before_it_goes_on_alone() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.1");
    assert_eq!(node.observe(DETECTION, vec![]), [MembershipChange::Isolated(IsolationReason::LocalPause)]);
    assert_eq!(node.heartbeats("a.1"), []);
    assert_eq!(node.view(), "a.1 b.1 isolated");
    assert_eq!(node.heartbeats_for_long("a.1"), [MembershipChange::Rejoined]);
    assert_eq!(node.heartbeats_for_long("a.1"), [MembershipChange::Lost(name("b.1"))]);
}

#[test]
fn a_node_that_misses_more_than_half_at_once_is_isolated_and_reports_no_losses() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.1 c.1");
    assert_eq!(node.heartbeats("a.1"), [MembershipChange::Isolated(IsolationReason::MajoritySilent)]);
    assert_eq!(node.heartbeats_for_long("a.1"), []);
    assert_eq!(node.view(), "a.1 b.1 c.1 isolated");
    assert_eq!(node.membership.view().placeable(NodeRole::Rooms).count(), 0);
    assert_eq!(node.heartbeats("a.1 b.1"), [MembershipChange::Rejoined]);
    assert_eq!(node.view(), "a.1 b.1 c.1", "c has a detection time to send heartbeats");
    assert_eq!(node.heartbeats_for_long("a.1 b.1"), [MembershipChange::Lost(name("c.1"))]);
}

#[test]
fn losses_within_one_detection_time_are_added_up() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.1 c.1 d.1 e.1");
    assert_eq!(node.heartbeats("a.1 b.1 c.1 d.1"), [MembershipChange::Lost(name("e.1"))]);
    assert_eq!(node.heartbeats("a.1 b.1 c.1"), [MembershipChange::Lost(name("d.1"))]);
    assert_eq!(node.heartbeats("a.1 b.1"), [MembershipChange::Isolated(IsolationReason::MajoritySilent)]);
    assert_eq!(node.view(), "a.1 b.1 c.1 isolated");
}

#[test]
fn losses_far_apart_are_not_added_up() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.1 c.1 d.1");
    node.heartbeats_for_long("a.1 b.1 c.1");
    node.heartbeats_for_long("a.1 b.1");
    node.heartbeats_for_long("a.1");
    assert_eq!(node.view(), "a.1");
}

#[test]
fn a_resumed_node_is_isolated_until_a_majority_sends_new_heartbeats() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.1 c.1");
    let stale = |text| observed(text, 3, NodeState::Ready);
    let all = || ["a.1", "b.1", "c.1"].map(stale).to_vec();
    assert_eq!(node.observe(DETECTION, all()), [MembershipChange::Isolated(IsolationReason::LocalPause)]);
    assert_eq!(node.observe(Duration::ZERO, all()), [], "no new heartbeats");
    assert_eq!(node.heartbeats("a.1 b.1 c.1"), [MembershipChange::Rejoined]);
    assert_eq!(node.view(), "a.1 b.1 c.1");
}

#[test]
fn only_the_latest_generation_counts() {
    let mut node = Node::new();
    node.heartbeats("a.1 b.5");
    let changes = node.heartbeats("a.1 b.5 b.6");
    assert_eq!(changes[0], MembershipChange::Superseded { old: name("b.5"), new: name("b.6") });
    assert!(matches!(&changes[1], MembershipChange::Joined(member) if member.name == name("b.6")));
    assert_eq!(
        node.heartbeats("a.1 b.5"),
        [MembershipChange::Lost(name("b.6"))],
        "the earlier generation doesn't come back"
    );
    assert_eq!(node.view(), "a.1");
}

#[test]
fn an_earlier_generation_never_comes_back_however_long_isolation_lasts() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.6 c.1");
    assert_eq!(node.heartbeats("a.1"), [MembershipChange::Isolated(IsolationReason::MajoritySilent)]);
    node.now += 2 * GENERATION_MEMORY;
    node.heartbeats("a.1");
    node.heartbeats("a.1 b.5");
    assert_eq!(node.view(), "a.1 b.6 c.1 isolated");
}

#[test]
fn a_later_generation_replaces_the_earlier_one_before_its_announcement_arrives() {
    let mut node = Node::new();
    node.heartbeats("a.1 b.5");
    let unannounced = |text, heartbeat| ObservedNode { name: name(text), heartbeat, announcement: None };
    let changes = node
        .observe(Duration::ZERO, vec![unannounced("a.1", 9), unannounced("b.6", 1), unannounced("b.5", 9)]);
    assert_eq!(changes, [MembershipChange::Superseded { old: name("b.5"), new: name("b.6") }]);
    assert_eq!(node.view(), "a.1");
}

#[test]
fn leaving_nodes_cause_no_isolation() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.1 c.1");
    let leaving = [("a.1", NodeState::Ready), ("b.1", NodeState::Leaving), ("c.1", NodeState::Leaving)]
        .map(|(name, state)| observed(name, 99, state))
        .to_vec();
    let changes = node.observe(Duration::ZERO, leaving);
    assert_eq!(changes, [MembershipChange::Leaving(name("b.1")), MembershipChange::Leaving(name("c.1"))]);
    assert_eq!(
        node.heartbeats("a.1"),
        [MembershipChange::Left(name("b.1")), MembershipChange::Left(name("c.1"))]
    );
    assert_eq!(node.view(), "a.1");
}

#[test]
fn a_node_that_sees_a_later_generation_of_itself_stays_isolated() {
    let mut node = Node::new();
    node.heartbeats("a.1 b.1");
    let changes = node.heartbeats("a.1 a.2 b.1");
    assert_eq!(changes[0], MembershipChange::Superseded { old: name("a.1"), new: name("a.2") });
    assert_eq!(changes[1], MembershipChange::Isolated(IsolationReason::Superseded));
    node.heartbeats_for_long("a.1 b.1");
    assert!(node.membership.view().isolated);
}

#[test]
fn after_a_restart_of_gossip_a_node_is_isolated_until_a_majority_sends_heartbeats() {
    let mut node = Node::new();
    node.heartbeats_for_long("a.1 b.1 c.1");
    node.membership.set_generation(name("a.2"));
    assert_eq!(node.membership.view().me, name("a.2"));
    node.heartbeats("a.2");
    assert_eq!(node.view(), "a.2 b.1 c.1 isolated");
    node.heartbeats("a.1 a.2 b.1 c.1");
    assert_eq!(node.view(), "a.2 b.1 c.1");
}

#[test]
fn an_isolated_node_continues_without_the_nodes_that_it_gives_up_on_and_takes_them_back() {
    let mut node = Node::new();
    node.heartbeats("a.1 b.1 c.1");
    assert_eq!(node.membership.missing(), []);
    node.heartbeats_for_long("a.1");
    let missing = node.membership.missing();
    assert_eq!((missing.join(" "), node.view()), ("b c".into(), "a.1 b.1 c.1 isolated".into()));
    node.membership.give_up_on(&missing);
    node.heartbeats_for_long("a.1");
    assert_eq!(node.view(), "a.1");
    node.heartbeats("a.1 b.1 c.2");
    assert_eq!(node.view(), "a.1 b.1 c.2");
}
