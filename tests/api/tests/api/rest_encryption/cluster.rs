//! Two servers whose link is read before it would be encrypted. Clients use the one, and all rooms are on the other.

use std::sync::{
    Arc, Mutex, OnceLock,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use actors::{
    ClusterHandler, Inbound, PeerId, Peers,
    peers::{KNOWN_MESSAGES, LinkUnavailable, Priority},
};
use bytes::Bytes;
use protocol::{Millis, UserId, client::PresenceStatus};
use rookery_test_fakes::leaks::Secrets;
use serde_json::json;
use store::drivers::memory::MemoryStore;
use telemetry::TraceContext;

use super::{ann_and_bob, sign_outs::CHECKED};
use crate::support::rest::{RestServer, server_sharing};

#[derive(Default)]
struct Link {
    ends: [OnceLock<Inbound>; 2],
    is_down: AtomicBool,
    /// The one room that is on the first server.
    near_room: OnceLock<u128>,
    carried: Mutex<Vec<u8>>,
}

struct LinkEnd(Arc<Link>, usize);

fn peer(place: usize) -> PeerId {
    PeerId::of("server", place as u64)
}

impl Peers for LinkEnd {
    fn me(&self) -> PeerId {
        peer(self.1)
    }

    fn home(&self, key: u128) -> Option<PeerId> {
        Some(peer(usize::from(self.0.near_room.get() != Some(&key))))
    }

    fn others(&self) -> Arc<[PeerId]> {
        Arc::new([peer(1 - self.1)])
    }

    fn known_messages(&self, _: PeerId) -> u32 {
        KNOWN_MESSAGES
    }

    fn send(
        &self,
        _: PeerId,
        _: Priority,
        message: Bytes,
        trace: TraceContext,
    ) -> Result<(), LinkUnavailable> {
        if self.0.is_down.load(Relaxed) {
            return Err(LinkUnavailable);
        }
        let (other, me) = (self.0.ends[1 - self.1].get().ok_or(LinkUnavailable)?.clone(), self.me());
        self.0.carried.lock().unwrap().extend(&message);
        tokio::spawn(async move { other.received(me, &message, trace) });
        Ok(())
    }

    fn show(&self, _: UserId, _: PresenceStatus, _: Millis) {}
}

async fn two_servers() -> (Arc<Link>, Vec<RestServer>) {
    let link = Arc::new(Link::default());
    let (store, mut servers) = (Arc::new(MemoryStore::new()), Vec::new());
    for (place, end) in link.ends.iter().enumerate() {
        let server = server_sharing(store.clone(), Arc::new(LinkEnd(Arc::clone(&link), place))).await;
        end.get_or_init(|| server.actors.inbound.clone());
        servers.push(server);
    }
    (link, servers)
}

#[tokio::test]
async fn neither_a_text_nor_a_key_passes_between_servers() {
    let (link, servers) = two_servers().await;
    let (mut ann, mut bob, room) = ann_and_bob(&servers[0]).await;
    ann.say(room, "hiddenword").await;
    assert_eq!(bob.read(room).await, ["hiddenword"]);
    let secrets = Secrets::of("hiddenword", &[&ann, &bob], room).await;
    assert_eq!(secrets.found_in(&link.carried.lock().unwrap()), [""; 0]);
    ann.post(ann.create_room(&[]).await, json!({ "text": "hiddenword" })).await.unwrap();
    assert_eq!(secrets.found_in(&link.carried.lock().unwrap()), ["text"]);
}

#[tokio::test]
async fn a_room_that_misses_a_sign_out_is_told_later_and_the_others_only_once() {
    let (link, servers) = two_servers().await;
    let (mut ann, bob, far) = ann_and_bob(&servers[0]).await;
    let near = ann.create_encrypted_room(&[&bob]).await;
    link.near_room.set(near.as_u128()).unwrap();
    link.is_down.store(true, Relaxed);
    bob.call("DELETE", "/v1/sessions/current", json!({})).await.unwrap();
    assert_eq!((ann.needs_commit(near).await, ann.needs_commit(far).await), (true, false));
    ann.say(near, "Without his device").await;
    link.is_down.store(false, Relaxed);
    tokio::time::pause();
    servers[0].run_jobs();
    tokio::time::sleep(CHECKED).await;
    assert_eq!((ann.needs_commit(near).await, ann.needs_commit(far).await), (false, true));
}
