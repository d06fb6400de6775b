//! The state of this server and its cluster, for operators and metrics.

use std::{collections::BTreeMap, sync::Arc};

use actors::{Rooms, Users};
use cluster::{
    Cluster, NodeName,
    cluster::PresenceStats,
    gossip::{ClusterMember, GossipMetrics, MembershipView, NodeLoad, NodeState},
    link::{LinkPhase, LinkStats, LinksStats},
    silence::SilenceStats,
};
use gateway::session::reports::SocketReports;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use crate::finalisation::Finalisation;

/// Reads the state of this server and its cluster. Cheap to clone.
#[derive(Clone)]
pub(crate) struct ClusterView {
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) socket_reports: Arc<SocketReports>,
    /// `None` for a server that belongs to no cluster.
    pub(crate) cluster: Option<Cluster>,
    /// URL under which clients reach this server.
    pub(crate) public: String,
    /// Cancelled to stop this server, as a signal does.
    pub(crate) stop: CancellationToken,
    pub(crate) finalisation: Arc<Finalisation>,
}

/// The state at one moment.
pub(crate) struct ClusterSnapshot {
    /// The load of this server, more recent than what gossip says about it.
    pub(crate) own: NodeLoad,
    pub(crate) public: String,
    pub(crate) is_stopping: bool,
    pub(crate) others: Option<ClusterStatus>,
}

/// What only a server in a cluster has.
pub(crate) struct ClusterStatus {
    pub(crate) view: Arc<MembershipView>,
    pub(crate) links: LinksStats,
    pub(crate) gossip: Arc<GossipMetrics>,
    pub(crate) presence: PresenceStats,
    pub(crate) silence: SilenceStats,
    pub(crate) has_lost_database: bool,
}

/// The node on which a room or a user is placed.
pub(crate) struct HomeNode {
    /// `None` outside a cluster, and while this node is cut off from the others.
    pub(crate) node: Option<String>,
    /// Whether it is this server; `None` while this node is cut off from the others.
    pub(crate) is_here: Option<bool>,
}

impl ClusterView {
    pub(crate) fn snapshot(&self) -> ClusterSnapshot {
        ClusterSnapshot {
            own: own_load(&self.rooms, &self.users),
            public: self.public.clone(),
            is_stopping: self.stop.is_cancelled(),
            others: self.cluster.as_ref().map(ClusterStatus::of),
        }
    }

    /// Where the room or user with this id is placed.
    pub(crate) fn home(&self, id: u128) -> HomeNode {
        let Some(cluster) = &self.cluster else { return HomeNode { node: None, is_here: Some(true) } };
        let home = cluster.home(id);
        HomeNode {
            node: home.as_ref().map(NodeName::to_string),
            is_here: home.map(|home| home == cluster.view().me),
        }
    }
}

/// The load of this server now.
pub(crate) fn own_load(rooms: &Rooms, users: &Users) -> NodeLoad {
    NodeLoad {
        sessions: users.sockets() as u64,
        users: users.homed() as u64,
        rooms: rooms.active() as u64,
        busy: 0,
    }
}

impl ClusterStatus {
    fn of(cluster: &Cluster) -> Self {
        let (presence, silence) = (cluster.presence(), cluster.silence());
        let links = cluster.links().unwrap_or_default();
        let has_lost_database = cluster.has_lost_database();
        Self { view: cluster.view(), links, gossip: cluster.gossip(), presence, silence, has_lost_database }
    }

    /// The links by the name of the other node. Of two generations of a node, the later one counts.
    pub(crate) fn peers(&self) -> BTreeMap<String, &LinkStats> {
        let named = |link: &LinkStats| Some(link.name.parse::<NodeName>().ok()?.id().to_owned());
        // Links are sorted by name and generation: a later generation replaces an earlier one.
        self.links.peers.iter().filter_map(|link| Some((named(link)?, link))).collect()
    }

    fn node(&self, member: &ClusterMember, own: NodeLoad) -> Value {
        let is_me = member.name == self.view.me;
        let NodeLoad { sessions, users, rooms, .. } = if is_me { own } else { member.load };
        let name = member.name.to_string();
        json!({
            "node": name, "this": is_me, "state": member.state.as_str(), "address": member.meta.link,
            "public": member.meta.public, "socket": member.meta.socket, "zone": member.meta.zone, "build": member.meta.build,
            "roles": member.meta.roles, "sessions": sessions, "users": users, "rooms": rooms,
            "isolated": is_me.then_some(self.view.isolated),
            "link": self.links.peers.iter().find(|link| link.name == name).map(link),
        })
    }
}

impl ClusterSnapshot {
    /// The state of this server in the words of gossip.
    fn state(&self) -> NodeState {
        if self.is_stopping { NodeState::Draining } else { NodeState::Ready }
    }

    /// One JSON object for each node.
    pub(crate) fn nodes(&self) -> Vec<Value> {
        let Some(others) = &self.others else { return vec![self.alone()] };
        others.view.members.iter().map(|member| others.node(member, self.own)).collect()
    }

    fn alone(&self) -> Value {
        json!({
            "node": null, "alone": true, "this": true, "state": self.state().as_str(), "public": self.public,
            "build": env!("CARGO_PKG_VERSION"), "sessions": self.own.sessions, "users": self.own.users,
            "rooms": self.own.rooms,
        })
    }

    /// The data of the status page.
    pub(crate) fn page(&self, at: u64) -> Value {
        let others = self.others.as_ref();
        json!({
            "at": at, "alone": others.is_none(), "isolated": others.is_some_and(|others| others.view.isolated),
            "presence": others.map(|ClusterStatus { presence, .. }| json!({
                "shown": presence.online_users, "unknown": presence.incomplete_nodes, "gaps": presence.sync.gaps,
                "mismatches": presence.sync.mismatches,
            })),
            "nodes": self.nodes(),
        })
    }

    /// The name of this node with its generation; `None` outside a cluster.
    pub(crate) fn me(&self) -> Option<&NodeName> {
        self.others.as_ref().map(|others| &others.view.me)
    }
}

fn link(link: &LinkStats) -> Value {
    json!({
        "phase": link.phase.word(), "round": link.relayed, "rtt_ms": link.rtt.map(|rtt| rtt.as_secs_f64() * 1_000.0),
        "messages_in": link.messages_in, "messages_out": link.messages_out, "bytes_in": link.bytes_in,
        "bytes_out": link.bytes_out, "queued_bytes": link.queued, "dropped": link.dropped,
        "refused": link.refused, "sessions": link.sessions,
    })
}

/// Whether the link carries messages now.
pub(crate) fn is_up(link: &LinkStats) -> bool {
    link.phase == LinkPhase::Ready
}

#[cfg(test)]
pub(crate) mod tests {
    use std::time::Duration;

    use cluster::gossip::{NodeMetadata, NodeRole};

    use super::*;

    pub(crate) fn alone() -> ClusterSnapshot {
        let own = NodeLoad { sessions: 2, users: 1, rooms: 4, busy: 0 };
        ClusterSnapshot { own, public: "http://a.example".into(), is_stopping: false, others: None }
    }

    /// Node `a`, which sees the second generation of `b`.
    pub(crate) fn two() -> ClusterSnapshot {
        let name = |id, life| NodeName::new(id, life).unwrap();
        let meta = Arc::new(NodeMetadata {
            protocol: 1,
            build: "1.0".into(),
            roles: vec![NodeRole::Rooms],
            link: "10.0.0.1:7281".parse().unwrap(),
            public: None,
            socket: None,
            zone: Some("north".into()),
            messages: 1,
        });
        let load = NodeLoad { sessions: 7, users: 5, rooms: 3, busy: 0 };
        let member = |name, state| ClusterMember { name, state, meta: meta.clone(), load };
        let view = MembershipView {
            me: name("a", 1),
            state: NodeState::Ready,
            isolated: false,
            lost: Vec::new(),
            members: vec![member(name("a", 1), NodeState::Ready), member(name("b", 20), NodeState::Draining)],
        };
        let link = |name: &str, messages_in| LinkStats {
            name: name.into(),
            phase: LinkPhase::Ready,
            relayed: false,
            bytes_in: 10,
            bytes_out: 20,
            messages_in,
            messages_out: 2,
            queued: 30,
            in_flight: 0,
            dropped: 4,
            refused: 5,
            sessions: 1,
            rtt: Some(Duration::from_micros(1_500)),
        };
        let links = LinksStats { peers: vec![link("b.10", 8), link("b.20", 9)], ..LinksStats::default() };
        let sync = cluster::presence::SyncCounters { gaps: 1, ..Default::default() };
        let presence = PresenceStats { online_users: 6, incomplete_nodes: 0, sync };
        let others = ClusterStatus {
            view: Arc::new(view),
            links,
            gossip: Arc::default(),
            presence,
            silence: SilenceStats::default(),
            has_lost_database: false,
        };
        ClusterSnapshot { others: Some(others), ..alone() }
    }

    #[test]
    fn a_server_alone_lists_itself() {
        let nodes = alone().nodes();
        assert_eq!(nodes.len(), 1);
        let told = ["alone", "this", "state", "sessions", "users", "rooms"].map(|key| nodes[0][key].clone());
        assert_eq!(told, [json!(true), json!(true), json!("ready"), json!(2), json!(1), json!(4)]);
        assert_eq!(alone().page(3)["presence"], Value::Null);
    }

    #[test]
    fn of_itself_a_node_knows_what_it_does_now_and_of_others_what_they_said_last() {
        let nodes = two().nodes();
        let told = |node: usize| {
            ["node", "this", "state", "sessions", "rooms", "isolated"].map(|key| nodes[node][key].clone())
        };
        assert_eq!(told(0), [json!("a.1"), json!(true), json!("ready"), json!(2), json!(4), json!(false)]);
        assert_eq!(
            told(1),
            [json!("b.20"), json!(false), json!("draining"), json!(7), json!(3), Value::Null]
        );
        assert_eq!(nodes[0]["link"], Value::Null);
        assert_eq!((&nodes[1]["link"]["rtt_ms"], &nodes[1]["link"]["messages_in"]), (&json!(1.5), &json!(9)));
    }

    #[test]
    fn of_two_lives_of_a_peer_the_later_one_counts() {
        let snapshot = two();
        let peers = snapshot.others.as_ref().unwrap().peers();
        assert_eq!(
            peers.into_iter().map(|(id, link)| (id, link.messages_in)).collect::<Vec<_>>(),
            [("b".into(), 9)]
        );
    }
}
