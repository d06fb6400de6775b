//! What the list of rooms costs the store, and that it shows what the store would, although it comes from memory.

use protocol::entry::HistoryAccess;
use rookery_test_support::Random;
use store::{Members, RoomLog};

use super::*;
use crate::{SecureRandom, rooms::ListedRoom};

const CAROL: UserId = UserId::from_u128(3);
/// A user's memberships twice, read marks, mentions, blocks and ticks.
const READS_OF_A_LIST: usize = 6;

impl Cluster {
    pub(super) async fn list(&self, node: u64, user: UserId, limit: usize) -> Vec<ListedRoom> {
        let (mut rooms, mut cursor) = (Vec::new(), None);
        loop {
            let page = self.at(node).rooms.list(user, cursor.as_deref(), limit).await.unwrap();
            assert!(page.next.is_none() || page.items.len() == limit, "only the last page is short");
            rooms.extend(page.items);
            cursor = page.next;
            if cursor.is_none() {
                return rooms;
            }
        }
    }

    pub(super) async fn stored_list(&self, user: UserId) -> Vec<ListedRoom> {
        let mut rooms = Vec::new();
        for mine in self.net.store.rooms_of(user, None, 1_000).await.unwrap().items {
            rooms.push(self.at(1).rooms.describe(mine).await.unwrap());
        }
        rooms
    }

    /// Somebody does something in a room. Much of it is refused.
    async fn act(&self, room: RoomId, random: &mut Random) {
        let (rooms, users) = (&self.at(1 + random.below(3)).rooms, [ANN, BOB, CAROL]);
        let (user, other) = (users[random.index(3)], users[1 + random.index(2)]);
        let head = self.net.store.heads(&[room]).await.unwrap()[0];
        let target = Some(head.saturating_sub(random.below(4)).max(1));
        let writer = WriterId::from_u128(self.net.clock.bits());
        let entry = |kind, target, body: Value| NewEntry {
            writer,
            kind,
            target,
            body: Body::new(&body).unwrap(),
            ..draft(user, 1, "-")
        };
        let text = json!({ "text": format!("after {head}") });
        let history = [HistoryAccess::All, HistoryAccess::SinceJoined][random.index(2)];
        let (name, topic) = (Some(format!("name {head}")), None);
        let update =
            RoomCommand::Update { name, topic, visibility: None, history: Some(history), slow_mode_s: None };
        match random.index(15) {
            0 | 1 => drop(rooms.post(room, entry(Kind::Message, None, text)).await),
            2 => drop(rooms.post(room, entry(Kind::Message, None, mention(other))).await),
            3 => drop(
                rooms.post(room, entry(Kind::Reply, target, json!({ "text": "-", "thread": true }))).await,
            ),
            4 | 5 => drop(rooms.post(room, entry(Kind::Edit, target, text)).await),
            6 => drop(rooms.post(room, entry(Kind::Deletion, target, json!({}))).await),
            7 => drop(rooms.post(room, entry(Kind::Reaction, target, json!({ "emoji": "+" }))).await),
            8 | 9 => drop(rooms.command(room, other, RoomCommand::Join { invite: None }).await),
            10 => drop(rooms.command(room, ANN, RoomCommand::Kick(other)).await),
            11 => drop(rooms.command(room, ANN, RoomCommand::Invite(other)).await),
            12 => drop(rooms.command(room, ANN, update).await),
            13 => drop(rooms.erase(room, other).await),
            _ => sleep(SETTLE).await,
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_list_reads_nothing_of_rooms_that_the_servers_have_seen() {
    let cluster = Cluster::with_rooms(ROOMS).await;
    let (list, reads) = cluster.reads(cluster.list(2, BOB, 100)).await;
    assert_eq!((list.len(), reads), (ROOMS, READS_OF_A_LIST));
    assert_eq!(list, cluster.stored_list(BOB).await);
}

#[tokio::test(start_paused = true)]
async fn other_rooms_are_read_once_for_all_lists() {
    let mut cluster = Cluster::with_rooms(ROOMS).await;
    let mut costs = Vec::new();
    for (node, lists) in [(4, 1), (5, 3)] {
        cluster.start(node).await;
        cluster.place(&[peer(node)]);
        sleep(SETTLE).await;
        let all = futures_util::future::join_all((1..=lists).map(|node| cluster.list(node, BOB, 100)));
        let (all, reads) = cluster.reads(all).await;
        assert_eq!(all[0], cluster.stored_list(BOB).await);
        costs.push(reads - all.len() * READS_OF_A_LIST);
    }
    assert!(costs[0] == costs[1] && costs[0] >= ROOMS, "{costs:?}");
}

#[tokio::test(start_paused = true)]
async fn deleted_rooms_take_no_place_in_a_page() {
    let cluster = Cluster::with_rooms(9).await;
    for number in [0, 1, 2, 3, 7, 8] {
        cluster.at(1).rooms.command(room(number), ANN, RoomCommand::Delete).await.unwrap();
    }
    let listed: Vec<_> = cluster.list(2, BOB, 2).await.iter().map(|listed| listed.mine.room.room).collect();
    assert_eq!(listed, [4, 5, 6].map(room));
}

#[tokio::test(start_paused = true)]
async fn lists_agree_with_the_store_whatever_happens() {
    for seed in 0..4 {
        let (cluster, mut random) = (Cluster::with_rooms(2).await, Random(seed));
        for step in 0..150 {
            cluster.act(room(random.index(2)), &mut random).await;
            if step % 50 == 49 {
                cluster.place(&cluster.peers()[random.index(3)..]);
                sleep(SETTLE).await;
            }
            for user in [ANN, BOB, CAROL] {
                let listed = cluster.list(1 + random.below(3), user, 100).await;
                assert_eq!(listed, cluster.stored_list(user).await, "seed {seed}, step {step}");
            }
        }
    }
}
