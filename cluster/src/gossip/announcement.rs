//! What a node announces about itself, and how gossip encodes it.
//!
//! Values are JSON or a plain word, so they are readable in logs and dumps. Older versions ignore fields that a newer
//! one adds. A change that every node has to understand needs a higher [`PROTOCOL`].

use std::{net::SocketAddr, sync::Arc};

use serde::{Deserialize, Serialize};

/// Version of the protocol between nodes. Nodes with different versions ignore each other.
pub const PROTOCOL: u16 = 1;

/// Gossip key of [`NodeMetadata`].
pub(crate) const META: &str = "n/meta";

/// Gossip key of [`NodeState`].
pub(crate) const STATE: &str = "n/state";

/// Gossip key of [`NodeLoad`].
pub(crate) const LOAD: &str = "n/load";

/// The lifecycle state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeState {
    /// Is connecting to the others and loading presence. Nothing is placed on it.
    Joining,
    /// Is ready: rooms, users and clients may be placed on it.
    Ready,
    /// Is handing its rooms and users over. Nothing new is placed on it.
    Draining,
    /// Is about to stop.
    Leaving,
}

impl NodeState {
    /// The name of the state in gossip, metrics and commands.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Joining => "joining",
            Self::Ready => "ready",
            Self::Draining => "draining",
            Self::Leaving => "leaving",
        }
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        [Self::Joining, Self::Ready, Self::Draining, Self::Leaving]
            .into_iter()
            .find(|state| state.as_str() == name)
    }
}

/// What may be placed on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeRole {
    /// Rooms and users.
    Rooms,
    /// Sockets of clients.
    Gateway,
    /// A role that a newer version introduced.
    #[serde(other)]
    Other,
}

/// The properties of a node that don't change while it runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeMetadata {
    /// The node's [`PROTOCOL`].
    pub protocol: u16,
    /// Version of its program, for operators.
    pub build: String,
    /// What may be placed on it.
    pub roles: Vec<NodeRole>,
    /// Address on which it accepts links.
    pub link: SocketAddr,
    /// Its public URL, for operators.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public: Option<String>,
    /// WebSocket URL of this node, without a load balancer. `None`: clients are never directed to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub socket: Option<String>,
    /// Its availability zone, if configured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The messages between actors that it knows: see [`actors::peers::KNOWN_MESSAGES`].
    #[serde(default, skip_serializing_if = "is_first")]
    pub messages: u32,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_first(messages: &u32) -> bool {
    *messages == 0
}

/// The load of a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeLoad {
    /// Number of open sessions.
    pub sessions: u64,
    /// Number of users with a session.
    pub users: u64,
    /// Number of active rooms.
    pub rooms: u64,
    /// Approximate CPU usage, in percent of all its cores.
    pub busy: u8,
}

/// Everything that a node announces about itself.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct NodeAnnouncement {
    pub(crate) state: NodeState,
    pub(crate) meta: Arc<NodeMetadata>,
    pub(crate) load: NodeLoad,
}

impl NodeAnnouncement {
    /// Decodes a node's keys. `None` if the metadata or state is missing or invalid, or if the node has another
    /// [`PROTOCOL`].
    pub(crate) fn read<'a>(value: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let meta: NodeMetadata = serde_json::from_str(value(META)?).ok()?;
        let state = NodeState::parse(value(STATE)?)?;
        let load = value(LOAD).and_then(|load| serde_json::from_str(load).ok()).unwrap_or_default();
        (meta.protocol == PROTOCOL).then(|| Self { state, meta: Arc::new(meta), load })
    }
}

/// Encodes a value as JSON.
pub(crate) fn text(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("maps have text keys only")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::metadata;

    fn meta() -> NodeMetadata {
        NodeMetadata { build: "1.0".into(), ..metadata() }
    }

    fn read(meta: &str, state: &str) -> Option<NodeAnnouncement> {
        NodeAnnouncement::read(|key| match key {
            META => Some(meta),
            STATE => Some(state),
            _ => None,
        })
    }

    #[test]
    fn an_announcement_is_decoded_as_it_was_encoded() {
        let announcement = read(&text(&meta()), "draining").unwrap();
        assert_eq!(
            announcement,
            NodeAnnouncement {
                state: NodeState::Draining,
                meta: Arc::new(meta()),
                load: NodeLoad::default()
            }
        );
    }

    #[test]
    fn unknown_fields_and_roles_are_ignored_but_another_protocol_is_rejected() {
        let more =
            r#"{"protocol":1,"build":"2","roles":["rooms","oracle"],"link":"[::1]:1","colour":"blue"}"#;
        assert_eq!(read(more, "ready").unwrap().meta.roles, [NodeRole::Rooms, NodeRole::Other]);
        assert_eq!(read(more, "ready").unwrap().meta.messages, 0, "the first release lacks this field");
        assert_eq!(read(&more.replace(":1,", ":2,"), "ready"), None);
        assert_eq!(read(more, "asleep"), None);
        assert_eq!(read("", "ready"), None);
    }
}
