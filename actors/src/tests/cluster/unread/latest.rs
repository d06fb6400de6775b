//! The entries that sessions get with the heads of rooms that they don't have open.

use protocol::{Body, Entry, entry::HistoryAccess};

use super::{super::net::Cut, *};
use crate::remote::wire::PeerMessage;

const CAROL: UserId = UserId::from_u128(3);

impl Cluster {
    /// A room of Ann and Bob whose actor outlasts the test.
    async fn with_active_room() -> Self {
        let cluster = Self::of(3, ActorSettings { room_idle_ms: 600_000, ..ActorSettings::default() }).await;
        cluster.create(room(0), Durability::Durable).await;
        cluster
    }

    /// The same with eleven members.
    async fn with_large_room() -> Self {
        let cluster = Self::with_active_room().await;
        for user in (11..20).map(UserId::from_u128) {
            cluster.at(1).rooms.command(room(0), user, RoomCommand::Join { invite: None }).await.unwrap();
        }
        sleep(SETTLE).await;
        cluster
    }

    /// Connects a session that asks for `latest`.
    async fn browser(&self, node: u64, user: UserId) -> Device {
        self.browser_with(node, user, false).await
    }

    async fn browser_with(&self, node: u64, user: UserId, wants_previews: bool) -> Device {
        let (session, sees) = session(user, crate::SecureRandom::bits(&*self.net.clock));
        *sees.latest.lock().unwrap() = Some(Vec::new());
        *sees.wants_previews.lock().unwrap() = wants_previews;
        self.at(node).users.connect(session.clone()).await.unwrap();
        sleep(SETTLE).await;
        Device { session, sees }
    }

    /// The node on which the first room is placed, and another one.
    fn owner_and_other(&self) -> (u64, u64) {
        let owner = (1..=3).find(|node| self.is_on(*node, room(0).as_u128())).unwrap();
        (owner, owner % 3 + 1)
    }
}

impl Device {
    fn entries(&self) -> Vec<Entry> {
        let latest = self.sees.latest.lock().unwrap();
        latest.iter().flatten().flat_map(|latest| latest.entries.clone()).collect()
    }

    fn seqs(&self) -> Vec<Seq> {
        self.entries().iter().map(|entry| entry.seq).collect()
    }

    /// Waits for this head, or a later one.
    async fn await_head(&self, seq: Seq) {
        until(|| self.head() >= seq).await;
    }

    fn head(&self) -> Seq {
        let newest = |frame: &ServerFrame| match frame {
            ServerFrame::Heads(heads) => heads.rooms.iter().map(|head| head.head).max(),
            _ => None,
        };
        self.sees.frames.lock().unwrap().iter().filter_map(newest).max().unwrap_or(0)
    }
}

#[tokio::test(start_paused = true)]
async fn sessions_on_all_nodes_get_each_new_entry_once_and_the_store_is_not_read() {
    let cluster = Cluster::with_active_room().await;
    let mut browsers = Vec::new();
    for node in [1, 2, 3, 3] {
        browsers.push(cluster.browser(node, BOB).await);
    }
    let plain = cluster.device(2, BOB).await;
    let first = cluster.say(room(0), json!({ "text": "one" })).await;
    browsers[0].await_head(first).await;
    let second = cluster.say(room(0), json!({ "text": "two" })).await;
    let ((), reads) = cluster.reads(plain.await_head(second)).await;
    assert_eq!(reads, 0);
    for browser in &browsers {
        assert_eq!((browser.seqs(), browser.head()), (vec![first, second], second));
    }
}

#[tokio::test(start_paused = true)]
async fn the_head_of_a_busy_room_is_never_beyond_the_entries() {
    let cluster = Cluster::with_active_room().await;
    let (owner, other) = cluster.owner_and_other();
    let browsers = [cluster.browser(owner, BOB).await, cluster.browser(other, BOB).await];
    let known = browsers[0].head();
    for _ in 0..200 {
        cluster.say(room(0), json!({ "text": "more" })).await;
        sleep(Duration::from_millis(20)).await;
        for browser in &browsers {
            assert_eq!(browser.seqs(), Vec::from_iter(known + 1..=browser.head()));
        }
    }
    assert!(browsers.iter().all(|browser| browser.head() > known + 50));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_has_missed_a_removal_passes_on_no_later_entry() {
    let cluster = Cluster::with_active_room().await;
    let (owner, other) = cluster.owner_and_other();
    let (bob, ann) = (cluster.browser(other, BOB).await, cluster.browser(other, ANN).await);
    // From here on, the other node follows the room.
    let open = cluster.post(owner, room(0), draft(ANN, 1, "open")).await;
    bob.await_head(open).await;
    cluster.net.cut(peer(owner), peer(other), Cut::Loses);
    cluster.at(owner).rooms.command(room(0), ANN, RoomCommand::Kick(BOB)).await.unwrap();
    // Until the owner can't repeat what the link has lost.
    sleep(7 * SETTLE).await;
    cluster.net.heal_silently(peer(owner), peer(other));
    let secret = cluster.post(owner, room(0), draft(ANN, 1, "secret")).await;
    ann.await_head(secret).await;
    sleep(SETTLE).await;
    assert_eq!((bob.seqs(), ann.seqs().last()), (vec![open], Some(&secret)));
}

#[tokio::test(start_paused = true)]
async fn a_newcomer_gets_neither_older_entries_nor_their_edits() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    let rooms = &cluster.at(1).rooms;
    let new =
        NewRoom { room: room(0), history: HistoryAccess::SinceJoined, ..public_room(Durability::Durable) };
    rooms.create(new).await.unwrap();
    let (ann, carol) = (cluster.browser(2, ANN).await, cluster.browser(2, CAROL).await);
    let old = cluster.say(room(0), json!({ "text": "secret" })).await;
    rooms.command(room(0), CAROL, RoomCommand::Join { invite: None }).await.unwrap();
    let edit = NewEntry { kind: Kind::Edit, target: Some(old), ..draft(ANN, 1, "secret, too") };
    let edit = cluster.post(1, room(0), edit).await;
    sleep(SETTLE).await;
    let secrets =
        |device: &Device| serde_json::to_string(&device.entries()).unwrap().matches("secret").count();
    assert_eq!((carol.seqs(), secrets(&carol), secrets(&ann)), (vec![old + 1, edit], 0, 2));
}

#[tokio::test(start_paused = true)]
async fn entries_precede_their_head_also_if_its_count_has_to_be_looked_up() {
    let cluster = Cluster::with_active_room().await;
    let (owner, other) = cluster.owner_and_other();
    let (bob, _carol) = (cluster.browser(other, BOB).await, cluster.browser(other, CAROL).await);
    let known = bob.head();
    for _ in 0..10 {
        // The other node learns of a join at once, but without the totals.
        for command in [RoomCommand::Leave, RoomCommand::Join { invite: None }] {
            cluster.at(owner).rooms.command(room(0), CAROL, command).await.unwrap();
        }
        cluster.say(room(0), json!({ "text": "more" })).await;
        for _ in 0..70 {
            sleep(Duration::from_millis(10)).await;
            assert!(bob.seqs().last().copied().unwrap_or(known) >= bob.head());
        }
    }
    sleep(SETTLE).await;
    // Carol was no member when she left first.
    let head = known + 29;
    assert_eq!((bob.seqs(), bob.head()), (Vec::from_iter(known + 1..=head), head));
}

#[tokio::test(start_paused = true)]
async fn heads_arrive_alone_if_the_owner_does_not_answer() {
    let cluster = Cluster::with_active_room().await;
    let (owner, other) = cluster.owner_and_other();
    let bob = cluster.browser(other, BOB).await;
    cluster.net.refuse_silently(peer(other), peer(owner));
    let seq = cluster.post(owner, room(0), draft(ANN, 1, "hello")).await;
    bob.await_head(seq).await;
    assert_eq!(bob.seqs(), [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_frame_has_only_the_newest_entries_if_they_are_too_many_or_too_large() {
    for (messages, characters, fitting) in [(120, 1, 100), (6, 15_000, 4)] {
        let cluster = Cluster::with_active_room().await;
        let (owner, _) = cluster.owner_and_other();
        let (bob, text, mut head) = (cluster.browser(owner, BOB).await, "x".repeat(characters), 0);
        for _ in 0..messages {
            head = cluster.post(owner, room(0), draft(ANN, 1, &text)).await;
        }
        bob.await_head(head).await;
        assert_eq!(bob.seqs(), Vec::from_iter(head + 1 - fitting..=head));
    }
}

#[tokio::test(start_paused = true)]
async fn previews_of_a_large_room_are_short_and_rare_and_other_sessions_get_everything() {
    let cluster = Cluster::with_large_room().await;
    let (owner, other) = cluster.owner_and_other();
    for node in [owner, other] {
        let (brief, full) = (cluster.browser_with(node, BOB, true).await, cluster.browser(node, BOB).await);
        let (mut known, mut sent) = (brief.head(), Vec::new());
        for _ in 0..40 {
            sent.push(cluster.say(room(0), json!({ "text": "語".repeat(900) })).await);
            sleep(Duration::from_millis(500)).await;
            assert!(full.head() + 5 >= sent[sent.len() - 1]);
            assert_eq!(brief.seqs().last().copied().unwrap_or(known), brief.head());
        }
        brief.await_head(sent[39]).await;
        assert_eq!(full.seqs(), sent);
        assert!(full.entries().iter().all(|entry| entry.body == Body::text(&"語".repeat(900)).ok()));
        assert!(brief.entries().iter().all(|entry| entry.body == Body::text(&("語".repeat(66) + "…")).ok()));
        let frames = brief.sees.latest.lock().unwrap().clone().unwrap();
        assert!(frames.len() <= 6, "{}", frames.len());
        for entries in frames.into_iter().map(|frame| frame.entries) {
            assert!(entries.len() <= 2 && entries[0].seq == known + 1);
            known = entries[entries.len() - 1].seq;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn mentions_and_small_rooms_do_not_wait_for_the_next_preview() {
    let (large, small) = (Cluster::with_large_room().await, Cluster::with_active_room().await);
    for (cluster, mentions) in
        [(&large, json!({ "users": [BOB] })), (&large, json!({ "room": true })), (&small, json!({}))]
    {
        let bob = cluster.browser_with(cluster.owner_and_other().1, BOB, true).await;
        bob.await_head(cluster.say(room(0), json!({ "text": "first" })).await).await;
        cluster.say(room(0), json!({ "text": "before" })).await;
        let seq = cluster.say(room(0), json!({ "text": "now", "mentions": mentions })).await;
        cluster.say(room(0), json!({ "text": "after" })).await;
        sleep(Duration::from_millis(2_100)).await;
        assert!(bob.seqs().contains(&seq), "{mentions}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_asks_for_the_entries_of_a_room_once_and_then_gets_them_with_the_heads() {
    let cluster = Cluster::with_active_room().await;
    let (owner, other) = cluster.owner_and_other();
    let bob = cluster.browser(other, BOB).await;
    cluster.net.record();
    for _ in 0..5 {
        let seq = cluster.say(room(0), json!({ "text": "more" })).await;
        bob.await_head(seq).await;
        assert_eq!(bob.seqs().last(), Some(&seq));
    }
    assert_eq!(
        cluster.net.receivers(|sent| matches!(sent, PeerMessage::RequestLatest { .. })),
        [peer(owner)]
    );
    assert_eq!(
        cluster
            .net
            .receivers(|sent| matches!(sent, PeerMessage::Updates { entries, .. } if !entries.is_empty())),
        [peer(other); 4]
    );
}

#[tokio::test(start_paused = true)]
async fn a_message_that_is_deleted_while_its_preview_waits_is_not_shown() {
    let cluster = Cluster::with_large_room().await;
    let bob = cluster.browser_with(cluster.owner_and_other().1, BOB, true).await;
    bob.await_head(cluster.say(room(0), json!({ "text": "first" })).await).await;
    let seq = cluster.say(room(0), json!({ "text": "secret" })).await;
    sleep(Duration::from_millis(1_500)).await;
    let deletion =
        NewEntry { kind: Kind::Deletion, target: Some(seq), body: Body::empty(), ..draft(ANN, 1, "") };
    bob.await_head(cluster.post(1, room(0), deletion).await).await;
    assert_eq!(bob.entries().into_iter().find(|entry| entry.seq == seq).unwrap().body, None);
}
