//! Gossip is compatible with released nodes: their messages are decoded, and encoded to the same bytes.

use std::net::SocketAddr;

use data_encoding::HEXLOWER;
use serde_json::{Value, json};

use super::{
    ClusterSecret, ClusterSecrets, NodeLoad, NodeMetadata, NodeRole, NodeState,
    announcement::{self, NodeAnnouncement},
    codec::Codec,
    seal::{Opener, Sealer},
    secrets::GossipKeys,
    thread::initial_keys,
};
use crate::test_support::fixtures;

fn role_name(role: NodeRole) -> &'static str {
    match role {
        NodeRole::Rooms => "rooms",
        NodeRole::Gateway => "gateway",
        NodeRole::Other => "of a later version",
    }
}

fn state_name(state: NodeState) -> &'static str {
    match state {
        NodeState::Joining => "joining",
        NodeState::Ready => "ready",
        NodeState::Draining => "draining",
        NodeState::Leaving => "leaving",
    }
}

fn meta_means(meta: &NodeMetadata) -> Value {
    let mut means = json!({
        "protocol": meta.protocol,
        "build": meta.build,
        "roles": meta.roles.iter().copied().map(role_name).collect::<Vec<_>>(),
        "links_at": meta.link.to_string(),
        "public_url": meta.public,
        "socket_url": meta.socket,
        "zone": meta.zone,
    });
    if meta.messages > 0 {
        means["known_messages"] = meta.messages.into();
    }
    means
}

fn load_means(load: &NodeLoad) -> Value {
    json!({ "sessions": load.sessions, "users": load.users, "rooms": load.rooms, "busy_percent": load.busy })
}

const MINIMAL_META: &str = r#"{"protocol":1,"build":"","roles":[],"link":"10.0.0.1:7101"}"#;

/// The decoded value of a key, and the value encoded again.
fn read_value(key: &str, value: &str) -> (Value, String) {
    let announcement = NodeAnnouncement::read(|requested| match requested {
        _ if requested == key => Some(value),
        announcement::META => Some(MINIMAL_META),
        announcement::STATE => Some("ready"),
        _ => None,
    });
    let announcement = announcement.unwrap_or_else(|| panic!("{key}: {value}"));
    match key {
        announcement::META => (meta_means(&announcement.meta), announcement::text(&*announcement.meta)),
        announcement::STATE => {
            (json!(state_name(announcement.state)), announcement.state.as_str().to_owned())
        }
        announcement::LOAD => (load_means(&announcement.load), announcement::text(&announcement.load)),
        _ => panic!("{key}: no key of a release"),
    }
}

#[test]
fn announcements_of_released_nodes_are_decoded_and_encoded_alike() {
    for fixture in fixtures("node_keys") {
        let value = std::str::from_utf8(&fixture.bytes).unwrap();
        let (means, encoded) = read_value(fixture.means["key"].as_str().unwrap(), value);
        assert_eq!(means, fixture.means["value"], "{}", fixture.name);
        assert_eq!(encoded, value, "{}", fixture.name);
    }
}

#[test]
fn every_key_of_a_node_and_every_state_has_a_fixture() {
    let meta: NodeMetadata = serde_json::from_str(MINIMAL_META).unwrap();
    let local_keys = initial_keys(&meta).unwrap();
    let pinned = fixtures("node_keys");
    let keys: Vec<_> = pinned.iter().map(|fixture| fixture.means["key"].as_str().unwrap()).collect();
    for (key, _) in local_keys.since(0) {
        assert!(keys.contains(&key.as_str()), "{key}");
    }
    for state in [NodeState::Joining, NodeState::Ready, NodeState::Draining, NodeState::Leaving] {
        assert!(pinned.iter().any(|fixture| fixture.means["value"] == state_name(state)), "{state:?}");
    }
}

/// A 32-byte secret with the id 3.
fn secret() -> ClusterSecret {
    ClusterSecret::new(3, &[0x5a; 32]).unwrap()
}

#[test]
fn datagrams_of_the_first_release_are_decrypted_and_encrypted_alike() {
    let keys = GossipKeys::new("rookery", &ClusterSecrets::only(secret()));
    for message in fixtures("datagrams").chunk_by(|one, next| one.means["message"] == next.means["message"]) {
        let means = &message[0].means;
        let to: SocketAddr = means["to"].as_str().unwrap().parse().unwrap();
        let (at, incarnation) = (means["at"].as_u64().unwrap(), means["incarnation"].as_u64().unwrap());
        let text = means["message"].as_str().unwrap();
        let sealed = Sealer::new(incarnation).seal(&keys, to, at, text.as_bytes()).unwrap();
        let hex =
            |datagrams: &[&[u8]]| datagrams.iter().map(|bytes| HEXLOWER.encode(bytes)).collect::<Vec<_>>();
        let pinned: Vec<_> = message.iter().map(|fixture| &*fixture.bytes).collect();
        assert_eq!(hex(&sealed.iter().map(|bytes| &**bytes).collect::<Vec<_>>()), hex(&pinned));
        let mut opener = Opener::new(to);
        let opened = pinned.iter().filter_map(|datagram| opener.open(&keys, at, datagram).unwrap()).last();
        assert_eq!(opened.as_deref(), Some(text.as_bytes()));
    }
}

/// Nodes compare fingerprints to recognise their cluster without revealing the secret.
#[test]
fn the_fingerprint_of_a_cluster_is_the_same_as_in_the_first_release() {
    assert_eq!(format!("{:032x}", secret().fingerprint("rookery")), "598024ac4fafa990e6f11c8d26c42ac5");
}

#[tokio::test]
async fn messages_of_the_gossip_library_are_the_same_as_in_the_first_release() {
    let mut codec = Codec::open().await.unwrap();
    for fixture in fixtures("gossip_library") {
        let envelope = codec.decode(&fixture.bytes).await.unwrap();
        let decoded = format!("{envelope:?}");
        for part in fixture.means.as_array().unwrap() {
            assert!(decoded.contains(part.as_str().unwrap()), "{}: no {part} in {decoded}", fixture.name);
        }
        let encoded = codec.encode(envelope).await.unwrap();
        assert_eq!(HEXLOWER.encode(&encoded), HEXLOWER.encode(&fixture.bytes), "{}", fixture.name);
    }
}
