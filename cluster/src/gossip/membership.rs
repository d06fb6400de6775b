//! Decides which nodes are members from what gossip observes. Pure: no socket, clock or task.
//!
//! Once per interval, the gossip thread passes a [`GossipSnapshot`] to [`Membership`]: the nodes that it considers
//! alive, and what they announce. The result is a [`MembershipView`], and the [`MembershipChange`]s since the last one.
//! Three rules apply:
//!
//! * **One generation per node.** Only the highest generation ever seen of a node counts, alive or dead. A lower one is
//!   removed as soon as a higher one is seen.
//! * **Announcements apply at once; silence only if it is the exception.** The *stable view* consists of all nodes that
//!   were alive within the last detection time, including this one, except those that announced that they leave. If
//!   more than half of it is silent, or this node's own loop was late by more than half the detection time, the cause
//!   is probably on this node, and it is *isolated*. An isolated node claims no rooms and removes no users of other
//!   nodes. No member is reported lost or is placeable, but announcements that still arrive are applied. Nodes may fall
//!   silent one after the other; those that were reported lost before more than half was silent stay lost. So code that
//!   releases what a lost node held should first wait some seconds.
//! * **A majority ends isolation; exactly half of the nodes end it after a delay.** Isolation ends as soon as more than
//!   half of the stable view has sent new heartbeats, counting this node, or exactly half and a whole detection time
//!   has passed. Members that stay silent for another detection time are then reported lost.
//!
//! So a node that never saw another works alone. Of two nodes, the survivor goes on when the other is killed, and so do
//! both halves of an even split: losing half is not losing more than half, and fencing in the store makes two owners of
//! a room harmless. If one of three nodes loses both others at once, it stays isolated until one of them is back, in
//! the same or a later generation, or until it learns in another way that they are gone ([`Membership::give_up_on`]).
//!
//! A node that is older than the previous release never becomes a member. It is reported as *outdated*.

#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use actors::peers::{KNOWN_MESSAGES, MIN_KNOWN_MESSAGES};

use super::announcement::{NodeAnnouncement, NodeLoad, NodeMetadata, NodeRole, NodeState};
use crate::NodeName;

/// How long the generation of a removed node is remembered: twice as long as chitchat remembers dead nodes.
const GENERATION_MEMORY: Duration = Duration::from_mins(30);

/// A node of the cluster, in its latest generation.
#[derive(Debug, Clone, PartialEq)]
pub struct ClusterMember {
    /// Its name.
    pub name: NodeName,
    /// Its lifecycle state.
    pub state: NodeState,
    /// Its fixed properties.
    pub meta: Arc<NodeMetadata>,
    /// Its load.
    pub load: NodeLoad,
}

/// The cluster as this node sees it.
#[derive(Debug, Clone, PartialEq)]
pub struct MembershipView {
    /// This node, with the generation that other nodes know.
    pub me: NodeName,
    /// The lifecycle state of this node.
    pub state: NodeState,
    /// This node can't tell which others are alive. Meanwhile it claims no rooms and removes no users of other nodes.
    pub isolated: bool,
    /// All members, sorted by name. Includes this node once gossip has published its announcement.
    pub members: Vec<ClusterMember>,
    /// Former members that fell silent in the last half hour without leaving, sorted by name. For operators: they may still run.
    pub lost: Vec<NodeName>,
}

impl MembershipView {
    /// The ready members with this role. Empty while this node is isolated.
    pub fn placeable(&self, role: NodeRole) -> impl Iterator<Item = &ClusterMember> {
        let ready = move |member: &&ClusterMember| {
            member.state == NodeState::Ready && member.meta.roles.contains(&role)
        };
        self.members.iter().filter(|_| !self.isolated).filter(ready)
    }

    /// The member with this name and generation.
    pub fn member(&self, name: &NodeName) -> Option<&ClusterMember> {
        let index = self.members.binary_search_by(|member| member.name.cmp(name)).ok()?;
        self.members.get(index)
    }
}

/// Why a node considers itself isolated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IsolationReason {
    /// Its own gossip loop was paused.
    LocalPause,
    /// More than half of the stable view is silent.
    MajoritySilent,
    /// A later generation of this node exists. This process should end.
    Superseded,
}

/// A change of the membership.
#[derive(Debug, Clone, PartialEq)]
pub enum MembershipChange {
    /// A node joined, possibly in a new generation.
    Joined(ClusterMember),
    /// The announcement of a member changed.
    Changed(ClusterMember),
    /// A member is about to stop: what it holds has to move to other nodes now.
    Leaving(NodeName),
    /// A member that was leaving has left.
    Left(NodeName),
    /// A member sends no more heartbeats.
    Lost(NodeName),
    /// A later generation of the node was seen, which replaces the earlier one. Also reported for this node itself.
    Superseded {
        /// The replaced generation.
        old: NodeName,
        /// The current generation.
        new: NodeName,
    },
    /// A node runs a version from before the previous release, and is ignored. Reported once for each generation.
    Outdated(NodeName),
    /// This node can't tell any more which others are alive.
    Isolated(IsolationReason),
    /// This node is no longer isolated.
    Rejoined,
}

/// A node as gossip sees it.
#[derive(Debug, Clone)]
pub(crate) struct ObservedNode {
    pub(crate) name: NodeName,
    /// Grows as long as the node is alive and reachable.
    pub(crate) heartbeat: u64,
    /// Its announcement; `None` until that has arrived and could be decoded.
    pub(crate) announcement: Option<NodeAnnouncement>,
}

/// A generation of a node that gossip remembers. It need not be a member: it may have died before this node joined.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct KnownNode {
    /// Its name.
    pub name: NodeName,
    /// Whether it runs an earlier release than this node.
    pub is_older: bool,
    /// Whether it sends heartbeats.
    pub is_alive: bool,
    /// Whether it has announced that it leaves.
    pub has_left: bool,
}

impl KnownNode {
    /// `None` until its announcement has arrived.
    pub(crate) fn of(node: &ObservedNode, is_alive: bool) -> Option<Self> {
        let NodeAnnouncement { state, meta, .. } = node.announcement.as_ref()?;
        Some(Self {
            name: node.name.clone(),
            is_older: meta.messages < KNOWN_MESSAGES,
            is_alive,
            has_left: *state == NodeState::Leaving,
        })
    }
}

/// What gossip observes at one moment.
#[derive(Debug, Clone)]
pub(crate) struct GossipSnapshot {
    /// Time since any fixed moment, monotonic.
    pub(crate) at: Duration,
    /// How much later than scheduled the snapshot was taken.
    pub(crate) late: Duration,
    /// How long a node is silent before gossip declares it dead.
    pub(crate) detection_time: Duration,
    /// All nodes that are alive, including this one, in any order and possibly in several generations.
    pub(crate) alive: Vec<ObservedNode>,
}

type Id = Arc<str>;

/// The highest generation of each node that is alive, by node id.
type LatestNodes<'a> = BTreeMap<&'a str, &'a ObservedNode>;

#[derive(Debug)]
struct Isolation {
    reason: IsolationReason,
    since: Duration,
    /// The heartbeats when it began.
    heartbeats: HashMap<NodeName, u64>,
}

#[derive(Debug, Clone, Copy)]
struct KnownGeneration {
    generation: u64,
    last_seen: Duration,
    /// Whether this generation was reported as outdated.
    is_outdated: bool,
}

impl KnownGeneration {
    fn new(generation: u64, last_seen: Duration) -> Self {
        Self { generation, last_seen, is_outdated: false }
    }
}

/// The state that membership views are made from.
#[derive(Debug)]
pub(crate) struct Membership {
    me: NodeName,
    latest: BTreeMap<Id, KnownGeneration>,
    members: BTreeMap<Id, ClusterMember>,
    /// The stable view by node id. The value is the time since when the node is silent.
    stable: BTreeMap<Id, Option<Duration>>,
    lost: BTreeMap<Id, NodeName>,
    isolation: Option<Isolation>,
    /// No node is reported lost before this time.
    grace_until: Duration,
}

impl Membership {
    pub(crate) fn new(me: NodeName) -> Self {
        let mut membership = Self {
            me: me.clone(),
            latest: BTreeMap::new(),
            members: BTreeMap::new(),
            stable: BTreeMap::new(),
            lost: BTreeMap::new(),
            isolation: None,
            grace_until: Duration::ZERO,
        };
        membership.set_generation(me);
        membership
    }

    /// Gossip of this node was restarted: other nodes know this node by its new generation, and it has yet to receive
    /// their state.
    pub(crate) fn set_generation(&mut self, me: NodeName) {
        let id: Id = me.id().into();
        self.latest.insert(id.clone(), KnownGeneration::new(me.generation(), Duration::ZERO));
        self.members.remove(&id);
        self.stable.insert(id, None);
        self.me = me;
    }

    pub(crate) fn view(&self) -> MembershipView {
        let state = self.members.get(self.me.id()).map_or(NodeState::Joining, |me| me.state);
        let mut members: Vec<_> = self.members.values().cloned().collect();
        members.sort_by(|one, other| one.name.cmp(&other.name));
        let lost = self.lost.values().cloned().collect();
        MembershipView { me: self.me.clone(), state, isolated: self.isolation.is_some(), members, lost }
    }

    /// The ids of the silent nodes that keep this node isolated.
    pub(crate) fn missing(&self) -> Vec<Id> {
        let silent = self.stable.iter().filter(|(_, since)| self.isolation.is_some() && since.is_some());
        silent.map(|(id, _)| Arc::clone(id)).collect()
    }

    /// These nodes no longer count towards a majority, until they send heartbeats again.
    pub(crate) fn give_up_on(&mut self, gone: &[Id]) {
        self.stable.retain(|id, since| since.is_none() || !gone.contains(id));
    }

    /// Applies a snapshot, and returns the changes.
    pub(crate) fn observe(&mut self, snapshot: &GossipSnapshot) -> Vec<MembershipChange> {
        let mut changes = Vec::new();
        let alive = self.latest_generations(snapshot, &mut changes);
        self.note_silence(&alive, snapshot.at);
        self.update_isolation(&alive, snapshot, &mut changes);
        for node in alive.values() {
            self.apply_announcement(node, &mut changes);
        }
        self.remove_silent(&alive, snapshot.at, &mut changes);
        self.expire(snapshot.at, snapshot.detection_time);
        changes
    }

    /// The highest generation ever seen of each node, if that one is alive.
    fn latest_generations<'a>(
        &mut self,
        snapshot: &'a GossipSnapshot,
        changes: &mut Vec<MembershipChange>,
    ) -> LatestNodes<'a> {
        for node in &snapshot.alive {
            self.note_generation(node, snapshot.at, changes);
        }
        let is_latest = |node: &&ObservedNode| {
            let latest = self.latest.get(node.name.id());
            latest.is_some_and(|latest| latest.generation == node.name.generation())
        };
        snapshot.alive.iter().filter(is_latest).map(|node| (node.name.id(), node)).collect()
    }

    fn note_generation(&mut self, node: &ObservedNode, at: Duration, changes: &mut Vec<MembershipChange>) {
        let generation = node.name.generation();
        let latest = self.latest.get_mut(node.name.id());
        let Some(latest) = latest else {
            self.latest.insert(node.name.id().into(), KnownGeneration::new(generation, at));
            return;
        };
        latest.last_seen = at;
        if generation <= latest.generation {
            return;
        }
        *latest = KnownGeneration::new(generation, at);
        let member = self.members.remove(node.name.id()).map(|member| member.name);
        let old = if node.name.id() == self.me.id() { Some(self.me.clone()) } else { member };
        changes.extend(old.map(|old| MembershipChange::Superseded { old, new: node.name.clone() }));
    }

    fn is_superseded(&self) -> bool {
        self.latest.get(self.me.id()).is_some_and(|latest| latest.generation > self.me.generation())
    }

    /// Records which nodes are silent and since when. Nodes that announced that they leave are removed.
    fn note_silence(&mut self, alive: &LatestNodes<'_>, at: Duration) {
        let members = &self.members;
        let is_leaving = |id: &Id| members.get(id).is_some_and(|member| member.state == NodeState::Leaving);
        let me = self.me.id();
        self.stable.retain(|id, since| {
            let is_alive = **id == *me || alive.contains_key(&**id);
            *since = if is_alive { None } else { Some(since.unwrap_or(at)) };
            is_alive || !is_leaving(id)
        });
        for id in alive.keys() {
            if !self.stable.contains_key(*id) {
                self.stable.insert((*id).into(), None);
            }
        }
    }

    /// Starts or ends isolation.
    fn update_isolation(
        &mut self,
        alive: &LatestNodes<'_>,
        snapshot: &GossipSnapshot,
        changes: &mut Vec<MembershipChange>,
    ) {
        if self.is_superseded() {
            self.isolate(IsolationReason::Superseded, alive, snapshot.at, changes);
        } else if snapshot.late > snapshot.detection_time / 2 {
            self.isolate(IsolationReason::LocalPause, alive, snapshot.at, changes);
        } else if let Some(isolation) = &self.isolation {
            if self.may_rejoin(isolation, alive, snapshot) {
                self.isolation = None;
                self.grace_until = snapshot.at + snapshot.detection_time;
                self.stable.values_mut().flatten().for_each(|since| *since = snapshot.at);
                changes.push(MembershipChange::Rejoined);
            }
        } else if self.stable.values().flatten().count() * 2 > self.stable.len() {
            self.isolate(IsolationReason::MajoritySilent, alive, snapshot.at, changes);
        }
    }

    fn isolate(
        &mut self,
        reason: IsolationReason,
        alive: &LatestNodes<'_>,
        at: Duration,
        changes: &mut Vec<MembershipChange>,
    ) {
        if self.isolation.as_ref().is_none_or(|isolation| isolation.reason != reason) {
            changes.push(MembershipChange::Isolated(reason));
        }
        let heartbeats = alive.values().map(|node| (node.name.clone(), node.heartbeat)).collect();
        self.isolation = Some(Isolation { reason, since: at, heartbeats });
    }

    fn may_rejoin(&self, isolation: &Isolation, alive: &LatestNodes<'_>, snapshot: &GossipSnapshot) -> bool {
        let has_new_heartbeat = |node: &ObservedNode| {
            let before = isolation.heartbeats.get(&node.name);
            node.name == self.me || before.is_none_or(|&before| node.heartbeat > before)
        };
        let mut reachable = alive.values().filter(|node| has_new_heartbeat(node)).count();
        if !alive.contains_key(self.me.id()) {
            reachable += 1;
        }
        let waited = snapshot.at.saturating_sub(isolation.since) >= snapshot.detection_time;
        reachable * 2 > self.stable.len() || (waited && reachable * 2 == self.stable.len())
    }

    /// Applies the announcement of a node.
    fn apply_announcement(&mut self, node: &ObservedNode, changes: &mut Vec<MembershipChange>) {
        let Some(NodeAnnouncement { state, meta, load }) = node.announcement.clone() else { return };
        if meta.messages < MIN_KNOWN_MESSAGES {
            let latest = self.latest.get_mut(node.name.id());
            if let Some(latest) = latest.filter(|latest| !latest.is_outdated && state != NodeState::Leaving) {
                latest.is_outdated = true;
                changes.push(MembershipChange::Outdated(node.name.clone()));
            }
            return;
        }
        let member = ClusterMember { name: node.name.clone(), state, meta, load };
        let before = self.members.get(node.name.id());
        if before == Some(&member) {
            return;
        }
        let old_state = before.map(|before| before.state);
        changes.push(match (old_state, state) {
            (Some(old_state), NodeState::Leaving) if old_state != NodeState::Leaving => {
                MembershipChange::Leaving(member.name.clone())
            }
            (Some(_), _) => MembershipChange::Changed(member.clone()),
            (None, _) => MembershipChange::Joined(member.clone()),
        });
        self.members.insert(node.name.id().into(), member);
    }

    /// Removes silent members: those that were leaving always, the others unless this node is isolated.
    fn remove_silent(&mut self, alive: &LatestNodes<'_>, at: Duration, changes: &mut Vec<MembershipChange>) {
        let silence_counts = self.isolation.is_none() && at >= self.grace_until;
        self.members.retain(|id, member| {
            let is_silent = !alive.contains_key(&**id) && member.name != self.me;
            let is_leaving = member.state == NodeState::Leaving;
            if !is_silent || !(is_leaving || silence_counts) {
                return true;
            }
            let name = member.name.clone();
            changes.push(if is_leaving {
                MembershipChange::Left(name)
            } else {
                self.lost.insert(Arc::clone(id), name.clone());
                MembershipChange::Lost(name)
            });
            false
        });
    }

    /// Removes nodes from the stable view after a detection time of silence, and forgets old generations.
    fn expire(&mut self, at: Duration, detection_time: Duration) {
        if self.isolation.is_none() {
            self.stable
                .retain(|_, since| since.is_none_or(|since| at.saturating_sub(since) < detection_time));
        }
        let (me, members) = (self.me.id(), &self.members);
        let is_recent = |latest: &KnownGeneration| at.saturating_sub(latest.last_seen) < GENERATION_MEMORY;
        self.latest.retain(|id, latest| **id == *me || members.contains_key(id) || is_recent(latest));
        self.lost.retain(|id, _| self.latest.contains_key(id) && !members.contains_key(id));
    }
}
