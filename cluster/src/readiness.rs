//! Decides whether this node is ready. A node that is linked to too few others can't be reached by them and can't reach
//! their rooms.
//!
//! * **A joining node** becomes ready when it is linked to all other nodes and has the presence of their users. Gossip
//!   reports them one by one, so it also waits until no new one has appeared for 0.6 s. It waits for nodes that are
//!   joining themselves for 2 s, unless no node is ready yet. After 15 s, links to half of the nodes are enough. A node
//!   that sees no others becomes ready after 3 s. If no node is ready and less than half of the links work, the first
//!   node by name becomes ready after 30 s.
//! * **A ready node** that is linked to less than half of the other ready nodes for 10 s steps down and joins again.
//!   All links may fail at once, for example because of a certificate, but one node has to stay ready: the first by
//!   name waits twice as long, and by then sees no other ready node.
//! * **A node that is cut off from the database** steps down at once. No node becomes ready while its database is in
//!   doubt, unless rooms have no other node: then it at least answers that they are unavailable.
//!
//! Pure decisions without side effects; time is an argument.

use std::time::Duration;

use crate::{
    NodeName,
    database_watch::DatabaseAccess,
    gossip::{MembershipView, NodeRole, NodeState},
};

/// How long a joining node that sees no others waits for them to appear.
const SOLO_START_AFTER: Duration = Duration::from_secs(3);
/// How long a joining node waits for further members after a new one has appeared: three rounds of gossip.
const MEMBERS_SETTLE_AFTER: Duration = Duration::from_millis(600);
/// How long after that appearance it waits for links to other joining nodes. They may get rooms or clients at any
/// moment, but may also be unable to link at all.
const JOINING_NODES_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a joining node waits for links to all others and for their presence. After that, links to half of them are
/// enough.
const JOIN_TIMEOUT: Duration = Duration::from_secs(15);
/// How long the first node by name waits for links to half of the other joining nodes. Twice as long as other nodes
/// wait: any nodes that are linked to each other are ready by then, and this node sees that.
const FIRST_NODE_TIMEOUT: Duration = JOIN_TIMEOUT.saturating_mul(2);
/// How long a node stays ready with too few links: longer than it takes to establish a link again, even one that is
/// relayed by a third node.
const STEP_DOWN_AFTER: Duration = Duration::from_secs(10);

/// What this node knows about another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PeerReadiness {
    /// The link works in both directions.
    pub(crate) linked: bool,
    /// The presence of all its users is known here.
    pub(crate) users: bool,
}

/// How this node's state has to change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadinessChange {
    /// It becomes ready.
    Ready,
    /// It is no longer ready, and joins again.
    SteppedDown,
    /// The same, because it is cut off from the database.
    LostDatabase,
}

/// The times that the decision depends on.
#[derive(Debug)]
pub(crate) struct ReadinessPolicy {
    joining_since: Duration,
    underlinked_since: Option<Duration>,
    /// The other members at the last check while joining, and when a new one last appeared.
    members: Vec<NodeName>,
    new_member_at: Duration,
}

impl ReadinessPolicy {
    /// The policy of a node that starts to join now.
    pub(crate) fn new(now: Duration) -> Self {
        Self { joining_since: now, underlinked_since: None, members: Vec::new(), new_member_at: now }
    }

    /// Decides from the state of the other nodes. `now` is the time since any fixed moment, and `readiness` tells what
    /// is known about a node.
    pub(crate) fn check(
        &mut self,
        now: Duration,
        view: &MembershipView,
        database: DatabaseAccess,
        readiness: impl Fn(&NodeName) -> PeerReadiness,
    ) -> Option<ReadinessChange> {
        let others = |is_ready: bool| {
            let matches = move |state| matches!(state, NodeState::Ready | NodeState::Draining) == is_ready;
            let others = view.members.iter().filter(|member| member.name != view.me);
            others.filter(move |member| matches(member.state) && member.state != NodeState::Leaving)
        };
        let ready: Vec<_> = others(true).map(|member| readiness(&member.name)).collect();
        match view.state {
            NodeState::Joining => {
                self.note_members(now, view);
                self.underlinked_since = None;
                let joining: Vec<_> = others(false).map(|member| readiness(&member.name)).collect();
                let is_ready = if ready.is_empty() {
                    let is_first = !view.isolated && others(false).all(|member| view.me < member.name);
                    self.may_join(now, &joining, &[], is_first)
                } else {
                    self.may_join(now, &ready, &joining, false)
                };
                let is_needed = || view.placeable(NodeRole::Rooms).next().is_none() && !view.isolated;
                (is_ready && (database == DatabaseAccess::Working || is_needed()))
                    .then_some(ReadinessChange::Ready)
            }
            NodeState::Ready if database == DatabaseAccess::CutOff => {
                *self = Self::new(now);
                Some(ReadinessChange::LostDatabase)
            }
            // While this node is isolated, gossip is interrupted too: the cause is not the links, so they are not
            // judged.
            NodeState::Ready if view.isolated => {
                self.underlinked_since = None;
                None
            }
            NodeState::Ready => {
                let is_first = others(true).all(|member| view.me < member.name);
                self.check_step_down(now, &ready, is_first)
            }
            // A draining node never becomes ready again.
            NodeState::Draining | NodeState::Leaving => None,
        }
    }

    fn note_members(&mut self, now: Duration, view: &MembershipView) {
        let others = view.members.iter().map(|member| &member.name).filter(|name| **name != view.me);
        if others.clone().any(|name| self.members.binary_search(name).is_err()) {
            self.new_member_at = now;
        }
        self.members = others.cloned().collect();
    }

    /// `required` are the nodes that it has to be linked to; for `optional` ones it waits briefly.
    fn may_join(
        &self,
        now: Duration,
        required: &[PeerReadiness],
        optional: &[PeerReadiness],
        is_first: bool,
    ) -> bool {
        let waited = now.saturating_sub(self.joining_since);
        if required.is_empty() {
            return waited >= SOLO_START_AFTER;
        }
        let settles_after = if optional.iter().all(|other| other.linked) {
            MEMBERS_SETTLE_AFTER
        } else {
            JOINING_NODES_TIMEOUT
        };
        let is_settled = now.saturating_sub(self.new_member_at) >= settles_after;
        (is_settled && required.iter().all(|other| other.linked && other.users))
            || (waited >= JOIN_TIMEOUT && has_half_linked(required))
            || (waited >= FIRST_NODE_TIMEOUT && is_first)
    }

    fn check_step_down(
        &mut self,
        now: Duration,
        others: &[PeerReadiness],
        is_first: bool,
    ) -> Option<ReadinessChange> {
        if has_half_linked(others) {
            self.underlinked_since = None;
            return None;
        }
        let since = *self.underlinked_since.get_or_insert(now);
        let timeout = if is_first { 2 * STEP_DOWN_AFTER } else { STEP_DOWN_AFTER };
        if now.saturating_sub(since) < timeout {
            return None;
        }
        *self = Self::new(now);
        Some(ReadinessChange::SteppedDown)
    }
}

/// Whether this node is linked to at least half of them.
fn has_half_linked(others: &[PeerReadiness]) -> bool {
    others.iter().filter(|other| other.linked).count() * 2 >= others.len()
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, sync::Arc};

    use super::*;
    use crate::{
        gossip::{ClusterMember, NodeLoad},
        test_support::metadata,
    };

    fn name(id: &str) -> NodeName {
        NodeName::new(id, 1).unwrap()
    }

    fn seconds(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    /// Nodes that all see each other. Two are linked if `linked` is true in both directions.
    struct Nodes {
        nodes: BTreeMap<&'static str, (ReadinessPolicy, NodeState)>,
        linked: fn(&str, &str) -> bool,
        database: fn(&str) -> DatabaseAccess,
    }

    impl Nodes {
        fn new(ids: &[&'static str], state: NodeState, linked: fn(&str, &str) -> bool) -> Self {
            Self {
                nodes: ids.iter().map(|id| (*id, (ReadinessPolicy::new(seconds(0)), state))).collect(),
                linked,
                database: |_| DatabaseAccess::Working,
            }
        }

        fn view(&self, me: &str) -> MembershipView {
            let meta = Arc::new(metadata());
            let member = |(id, (_, state)): (&&str, &(ReadinessPolicy, NodeState))| ClusterMember {
                name: name(id),
                state: *state,
                meta: meta.clone(),
                load: NodeLoad::default(),
            };
            let members = self.nodes.iter().map(member).collect();
            MembershipView {
                me: name(me),
                state: self.nodes[me].1,
                isolated: false,
                members,
                lost: Vec::new(),
            }
        }

        /// Lets all nodes decide once per second. Each sees the states of the second before.
        fn run(&mut self, from: u64, until: u64) {
            for second in from..until {
                let views: Vec<_> = self.nodes.keys().map(|id| self.view(id)).collect();
                for (view, (id, (policy, state))) in views.iter().zip(&mut self.nodes) {
                    let linked =
                        |other: &NodeName| (self.linked)(id, other.id()) && (self.linked)(other.id(), id);
                    let readiness =
                        |other: &NodeName| PeerReadiness { linked: linked(other), users: linked(other) };
                    match policy.check(seconds(second), view, (self.database)(id), readiness) {
                        Some(ReadinessChange::Ready) => *state = NodeState::Ready,
                        Some(ReadinessChange::SteppedDown | ReadinessChange::LostDatabase) => {
                            *state = NodeState::Joining
                        }
                        None => {}
                    }
                }
            }
        }

        fn ready(&self) -> String {
            self.nodes
                .iter()
                .filter(|(_, (_, state))| *state == NodeState::Ready)
                .map(|(id, _)| *id)
                .collect()
        }
    }

    #[test]
    fn a_node_that_sees_no_others_is_ready_after_three_seconds() {
        let mut nodes = Nodes::new(&["a"], NodeState::Joining, |_, _| true);
        nodes.run(0, 3);
        assert_eq!(nodes.ready(), "");
        nodes.run(3, 4);
        assert_eq!(nodes.ready(), "a");
    }

    #[test]
    fn a_node_without_links_is_never_ready_and_delays_other_joining_nodes_by_two_seconds() {
        let mut nodes = Nodes::new(&["a", "b"], NodeState::Ready, |one, _| one != "x");
        nodes.nodes.insert("x", (ReadinessPolicy::new(seconds(0)), NodeState::Joining));
        nodes.run(0, 60);
        assert_eq!(nodes.ready(), "ab");
        nodes.nodes.insert("c", (ReadinessPolicy::new(seconds(60)), NodeState::Joining));
        nodes.run(60, 62);
        assert_eq!(nodes.ready(), "ab");
        nodes.run(62, 63);
        assert_eq!(nodes.ready(), "abc");
    }

    #[test]
    fn a_joining_node_that_is_linked_to_the_first_member_it_sees_waits_for_further_ones() {
        let mut nodes = Nodes::new(&["a"], NodeState::Ready, |one, other| (one, other) != ("b", "new"));
        nodes.nodes.insert("new", (ReadinessPolicy::new(seconds(0)), NodeState::Joining));
        nodes.run(0, 1);
        nodes.nodes.insert("b", (ReadinessPolicy::new(seconds(0)), NodeState::Ready));
        nodes.run(1, 10);
        assert_eq!(nodes.ready(), "ab");
        nodes.linked = |_, _| true;
        nodes.run(10, 11);
        assert_eq!(nodes.ready(), "abnew");
    }

    #[test]
    fn a_node_that_is_cut_off_from_the_database_is_not_ready_until_that_works_again() {
        for ids in [&["a", "b"][..], &["a", "b", "c"]] {
            let mut nodes = Nodes::new(ids, NodeState::Ready, |_, _| true);
            nodes.database = |_| DatabaseAccess::Doubtful;
            nodes.run(0, 60);
            assert_eq!(nodes.ready(), ids.concat(), "it is silent for all");
            nodes.database = |id| if id == "a" { DatabaseAccess::CutOff } else { DatabaseAccess::Working };
            nodes.run(60, 61);
            assert_eq!(nodes.ready(), ids[1..].concat());
            nodes.database = |_| DatabaseAccess::Doubtful;
            nodes.run(61, 120);
            assert_eq!(nodes.ready(), ids[1..].concat());
            nodes.database = |_| DatabaseAccess::Working;
            nodes.run(120, 121);
            assert_eq!(nodes.ready(), ids.concat());
        }
    }

    #[test]
    fn the_last_node_is_ready_even_without_its_database() {
        for last_state in [None, Some(NodeState::Draining)] {
            let mut nodes = Nodes::new(&["a", "b"], NodeState::Ready, |_, _| true);
            nodes.database = |id| if id == "a" { DatabaseAccess::CutOff } else { DatabaseAccess::Working };
            nodes.run(0, 10);
            assert_eq!(nodes.ready(), "b");
            let (policy, _) = nodes.nodes.remove("b").unwrap();
            nodes.nodes.extend(last_state.map(|state| ("b", (policy, state))));
            nodes.database = |_| DatabaseAccess::Doubtful;
            nodes.run(10, 11);
            assert_eq!(nodes.ready(), "a");
        }
    }

    #[test]
    fn nodes_that_start_together_wait_for_each_other_but_not_forever_for_one_without_links() {
        let mut nodes = Nodes::new(&["a", "b", "c", "x"], NodeState::Joining, |one, _| one != "x");
        nodes.run(0, 15);
        assert_eq!(nodes.ready(), "");
        nodes.run(15, 60);
        assert_eq!(nodes.ready(), "abc");
    }

    #[test]
    fn the_first_node_by_name_does_not_become_ready_alone_if_others_are_linked() {
        let mut nodes = Nodes::new(&["a", "b", "c"], NodeState::Joining, |one, _| one != "a");
        nodes.run(0, 100);
        assert_eq!(nodes.ready(), "bc");
    }

    #[test]
    fn a_node_that_loses_its_links_steps_down_until_they_are_back() {
        for lost in ["a", "b", "c"] {
            let mut nodes = Nodes::new(&["a", "b", "c"], NodeState::Ready, |_, _| true);
            nodes.run(0, 10);
            nodes.linked = match lost {
                "a" => |one, _| one != "a",
                "b" => |one, _| one != "b",
                _ => |one, _| one != "c",
            };
            nodes.run(10, 20);
            assert_eq!(nodes.ready(), "abc", "links may be lost for some seconds");
            nodes.run(20, 60);
            assert_eq!(nodes.ready(), "abc".replace(lost, ""));
            nodes.linked = |_, _| true;
            nodes.run(60, 61);
            assert_eq!(nodes.ready(), "abc");
        }
    }

    #[test]
    fn if_all_links_fail_one_node_stays_ready() {
        for ids in [&["a", "b"][..], &["a", "b", "c", "d", "e"]] {
            let mut nodes = Nodes::new(ids, NodeState::Ready, |_, _| false);
            (0..100).for_each(|second| {
                nodes.run(second, second + 1);
                assert!(!nodes.ready().is_empty());
            });
            assert_eq!(nodes.ready(), "a");
        }
    }

    #[test]
    fn of_two_nodes_without_a_link_one_is_ready_whichever_restarts() {
        let restart = |nodes: &mut Nodes, id, now| {
            nodes.nodes.insert(id, (ReadinessPolicy::new(seconds(now)), NodeState::Joining));
        };
        for (restarted, ready) in [("a", "b"), ("b", "a"), ("ab", "a")] {
            let mut nodes = Nodes::new(&["a", "b"], NodeState::Ready, |_, _| false);
            nodes.run(0, 5);
            ["a", "b"]
                .into_iter()
                .filter(|id| restarted.contains(id))
                .for_each(|id| restart(&mut nodes, id, 5));
            nodes.run(5, 60);
            assert_eq!(nodes.ready(), ready, "after a restart of {restarted}");
            restart(&mut nodes, if ready == "a" { "a" } else { "b" }, 60);
            nodes.run(60, 120);
            assert_eq!(nodes.ready(), "a", "after a restart of the only ready node");
            nodes.linked = |_, _| true;
            nodes.run(120, 121);
            assert_eq!(nodes.ready(), "ab");
        }
    }

    #[test]
    fn of_two_halves_that_are_not_linked_one_stays_ready() {
        let mut nodes =
            Nodes::new(&["a", "b", "c", "d"], NodeState::Ready, |one, other| (one < "c") == (other < "c"));
        nodes.run(0, 100);
        assert_eq!(nodes.ready(), "ab");
    }
}
