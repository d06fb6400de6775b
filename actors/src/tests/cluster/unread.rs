//! What unread counts cost the store, and that they are right although they come from memory.

mod faults;
mod latest;
mod lists;
mod many_rooms;
mod marks;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use protocol::{Body, Kind, RoomId, Seq, ServerFrame, UserId, WriterId, entry::Durability};
use serde_json::{Value, json};
use store::traits::paging::joined_rooms;
use tokio::time::sleep;

use super::{Cluster, peer};
use crate::{
    environment::ActorSettings,
    messages::{NewEntry, NewRoom, RoomCommand},
    remote::Location,
    session::Session,
    test_support::{ANN, BOB, RecordingOutbox, draft, public_room, session, until},
};

const ROOMS: usize = 60;
const UNREAD: usize = 20;
/// A user's rooms, read marks, mentions, blocks and ticks.
const READS_OF_A_USER: usize = 5;
/// Longer than idle rooms take to end, and nodes to load their users again.
const SETTLE: Duration = Duration::from_secs(10);

/// Unread messages and mentions in each room.
type Counts = BTreeMap<RoomId, (u64, u64)>;

/// A connected session that has no room open.
struct Device {
    session: Session,
    sees: Arc<RecordingOutbox>,
}

impl Device {
    fn counts(&self) -> Counts {
        let mut counts = Counts::new();
        for frame in &*self.sees.frames.lock().unwrap() {
            match frame {
                ServerFrame::Heads(heads) => {
                    counts.extend(heads.rooms.iter().map(|head| (head.room, (head.unread, head.mentions))));
                }
                ServerFrame::ReadMark(mark) => _ = counts.insert(mark.room, (mark.unread, mark.mentions)),
                _ => {}
            }
        }
        counts
    }
}

fn room(number: usize) -> RoomId {
    RoomId::from_u128(1_000 + number as u128)
}

fn settings() -> ActorSettings {
    ActorSettings { room_idle_ms: 1_000, ..ActorSettings::default() }
}

fn mention(user: UserId) -> Value {
    json!({ "text": "you", "mentions": { "users": [user] } })
}

impl Cluster {
    /// Three nodes, and rooms of Ann and Bob in each of which Ann has written. Bob has not read the first ones. No room has an actor.
    async fn with_rooms(rooms: usize) -> Self {
        let cluster = Self::of(3, settings()).await;
        for number in 0..rooms {
            cluster.create(room(number), Durability::Durable).await;
            let seq = cluster.say(room(number), mention(BOB)).await;
            if number >= UNREAD {
                cluster.read(1, room(number), seq).await;
            }
        }
        sleep(SETTLE).await;
        assert!(cluster.nodes.iter().all(|(_, node)| node.rooms.active() == 0));
        cluster
    }

    async fn create(&self, room: RoomId, durability: Durability) {
        let rooms = &self.at(1).rooms;
        rooms.create(NewRoom { room, ..public_room(durability) }).await.unwrap();
        rooms.command(room, BOB, RoomCommand::Join { invite: None }).await.unwrap();
    }

    async fn say(&self, room: RoomId, body: Value) -> Seq {
        self.post(1, room, NewEntry { body: Body::new(&body).unwrap(), ..draft(ANN, 1, "-") }).await
    }

    async fn delete(&self, node: u64, room: RoomId, target: Seq) {
        self.post(node, room, NewEntry { kind: Kind::Deletion, target: Some(target), ..draft(ANN, 1, "-") })
            .await;
    }

    /// Adds the first entry of a new writer.
    async fn post(&self, node: u64, room: RoomId, entry: NewEntry) -> Seq {
        let writer = WriterId::from_u128(crate::SecureRandom::bits(&*self.net.clock));
        self.at(node).rooms.post(room, NewEntry { writer, ..entry }).await.unwrap().0
    }

    /// Bob reads up to this entry.
    async fn read(&self, node: u64, room: RoomId, seq: Seq) {
        self.at(node).rooms.mark_read(&self.at(node).users, BOB, room, seq).await.unwrap();
    }

    /// Connects a session, and waits for its first counts.
    async fn device(&self, node: u64, user: UserId) -> Device {
        let (session, sees) = session(user, crate::SecureRandom::bits(&*self.net.clock));
        self.at(node).users.connect(session.clone()).await.unwrap();
        until(|| sees.has(|frame| matches!(frame, ServerFrame::Heads(_)))).await;
        Device { session, sees }
    }

    /// What a new session of Bob is told first.
    async fn first_counts(&self, node: u64) -> Counts {
        let device = self.device(node, BOB).await;
        self.at(node).users.disconnect(BOB, device.session.id);
        device.counts()
    }

    /// Bob's counts as REST gives them, from the store.
    async fn stored_counts(&self) -> Counts {
        let mut counts = Counts::new();
        for mine in joined_rooms(&*self.net.store, BOB, |_| true).await.unwrap() {
            let position = self.at(1).rooms.read_position(BOB, &mine).await.unwrap();
            counts.insert(mine.room.room, (position.unread, position.mentions));
        }
        counts
    }

    /// How often the store is used for this, and for what follows from it.
    async fn reads<T>(&self, act: impl Future<Output = T>) -> (T, usize) {
        let before = self.net.store.accesses();
        let result = act.await;
        sleep(SETTLE).await;
        (result, self.net.store.accesses() - before)
    }

    fn is_on(&self, node: u64, key: u128) -> bool {
        self.at(node).users.remote.room_location(RoomId::from_u128(key)) == Location::Local
    }

    /// Takes a node out as the server does on a signal.
    async fn stop(&mut self, node: u64) {
        let place = self.nodes.iter().position(|(other, _)| *other == peer(node)).unwrap();
        let (gone, actors) = self.nodes.remove(place);
        self.net.see(gone, &self.peers());
        self.place(&self.peers());
        until(|| actors.rooms.active() == 0).await;
        actors.stop(Duration::from_secs(1)).await;
        sleep(Duration::from_millis(10)).await; // for what is on its links
        self.net.kill(gone);
    }

    fn crash(&mut self, node: u64) {
        let place = self.nodes.iter().position(|(other, _)| *other == peer(node)).unwrap();
        self.nodes.remove(place).1.kill();
        self.net.kill(peer(node));
        self.place(&self.peers());
    }

    async fn start(&mut self, node: u64) {
        let (others, actors) = (self.peers(), self.net.node(peer(node), settings()).await);
        self.nodes.push((peer(node), actors));
        others.into_iter().for_each(|other| self.net.heal(other, peer(node)));
        self.place(&self.peers());
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_reads_nothing_of_rooms_that_the_servers_have_seen() {
    let cluster = Cluster::with_rooms(ROOMS).await;
    let (bob, reads) = cluster.reads(cluster.device(2, BOB)).await;
    assert_eq!(reads, READS_OF_A_USER);
    assert_eq!(bob.counts(), cluster.stored_counts().await);
    assert_eq!(bob.counts().values().filter(|counts| **counts == (1, 1)).count(), UNREAD);
}

#[tokio::test(start_paused = true)]
async fn other_rooms_are_read_once_for_all_their_members() {
    let mut cluster = Cluster::with_rooms(ROOMS).await;
    cluster.start(4).await;
    cluster.place(&[peer(4)]);
    sleep(SETTLE).await;
    let both = async { tokio::join!(cluster.device(1, BOB), cluster.device(2, ANN)) };
    let ((bob, _), reads) = cluster.reads(both).await;
    assert_eq!(reads, ROOMS + 2 * READS_OF_A_USER);
    assert_eq!(bob.counts(), cluster.stored_counts().await);
}

#[tokio::test(start_paused = true)]
async fn the_restart_of_another_node_costs_only_the_marks_of_users_whose_home_moves() {
    for restarting in [2, 3] {
        let mut cluster = Cluster::with_rooms(ROOMS).await;
        let devices = [cluster.device(1, ANN).await, cluster.device(1, BOB).await];
        let homes_on = |cluster: &Cluster, node| {
            [ANN, BOB].iter().filter(|user| cluster.is_on(node, user.as_u128())).count()
        };
        let (before, mut moves) = (cluster.net.store.accesses(), homes_on(&cluster, restarting));
        cluster.stop(restarting).await;
        sleep(SETTLE).await;
        cluster.start(4).await;
        moves += homes_on(&cluster, 4);
        sleep(SETTLE).await;
        assert_eq!(cluster.net.store.accesses() - before, moves);
        for number in 0..ROOMS {
            cluster.say(room(number), json!({ "text": "again" })).await;
        }
        let stored = cluster.stored_counts().await;
        until(|| devices[1].counts() == stored).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_crash_of_another_node_costs_one_read_for_each_of_its_own_rooms() {
    let mut cluster = Cluster::with_rooms(ROOMS).await;
    let _devices = [cluster.device(1, ANN).await, cluster.device(2, BOB).await];
    let own = (0..ROOMS).filter(|number| cluster.is_on(3, room(*number).as_u128())).count();
    sleep(SETTLE).await;
    let before = cluster.net.store.accesses();
    cluster.crash(3);
    sleep(SETTLE).await;
    // And each user's memberships, read marks, blocks and ticks, and each session's sign-in and account.
    assert_eq!(cluster.net.store.accesses() - before, own + 2 * 6);
}

#[tokio::test(start_paused = true)]
async fn a_message_that_leaves_its_authors_mark_is_not_unread_for_them() {
    let cluster = Cluster::with_rooms(1).await;
    let stays = cluster.device(1, BOB).await;
    let body =
        Body::new(&json!({ "text": "later", "mark_read": false, "mentions": { "room": true } })).unwrap();
    cluster.post(2, room(0), NewEntry { body, ..draft(BOB, 1, "-") }).await;
    sleep(SETTLE).await;
    for counts in [stays.counts(), cluster.first_counts(3).await, cluster.stored_counts().await] {
        assert_eq!(counts[&room(0)], (1, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_mark_before_what_the_owner_has_read_is_looked_up_once() {
    let mut cluster = Cluster::with_rooms(1).await;
    for _ in 0..300 {
        cluster.say(room(0), json!({ "text": "more" })).await;
    }
    cluster.delete(1, room(0), 10).await;
    cluster.start(4).await;
    cluster.place(&[peer(4)]);
    sleep(SETTLE).await;
    let right = Counts::from([(room(0), (300, 1))]);
    assert_eq!(cluster.device(1, BOB).await.counts(), right);
    let (bob, reads) = cluster.reads(cluster.device(2, BOB)).await;
    assert_eq!((bob.counts(), reads), (right, READS_OF_A_USER));
}

#[tokio::test(start_paused = true)]
async fn erased_messages_stop_counting_on_all_nodes() {
    let cluster = Cluster::with_rooms(1).await;
    // More than a summary reads of the log's end.
    for _ in 0..120 {
        cluster.say(room(0), mention(BOB)).await;
    }
    let devices = [cluster.device(1, BOB).await, cluster.device(2, BOB).await];
    assert_eq!(devices[0].counts()[&room(0)], (121, 121));
    cluster.at(3).rooms.erase(room(0), ANN).await.unwrap();
    sleep(SETTLE).await;
    let [first, second] = devices.map(|device| device.counts());
    for counts in [first, second, cluster.first_counts(3).await, cluster.stored_counts().await] {
        assert_eq!(counts[&room(0)], (0, 0));
    }
}
