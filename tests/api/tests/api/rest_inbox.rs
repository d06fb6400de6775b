//! The inbox over REST.

use std::{pin::pin, sync::Arc};

use actors::Clock;
use futures_util::FutureExt;
use protocol::{RoomId, Seq};
use serde_json::{Value, json};
use store::{
    drivers::memory::MemoryStore,
    rules::notifications::inbox::{
        InboxRecord, ReactionChange,
        states::{self, Change},
    },
    traits::documents::{MAX_DOCUMENTS, Records},
};
use tokio::sync::Semaphore;

use crate::support::rest::{RestServer, SignedInUser, lenient, server, server_on};

/// Bob writes in a room of Ann's, in which she has said something.
struct Scene {
    server: RestServer,
    ann: SignedInUser,
    bob: SignedInUser,
    room: RoomId,
    question: Seq,
}

impl Scene {
    async fn new() -> Self {
        Self::on(server().await).await
    }

    async fn on(server: RestServer) -> Self {
        let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
        let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "public" })).await;
        server.join(&bob, room).await;
        let question = server.send_message(&ann, room, "Who waters?").await;
        Self { server, ann, bob, room, question }
    }

    async fn post(&self, by: &SignedInUser, kind: &str, target: Option<Seq>, body: Value) -> Seq {
        let path = format!("/v1/rooms/{}/entries", self.room);
        let entry = json!({ "kind": kind, "target": target, "body": body });
        self.server.post(&path).by(by).json(entry).send().await.expect(201).json()["seq"].as_u64().unwrap()
    }

    async fn mention(&self, user: &SignedInUser) -> Seq {
        self.post(&self.bob, "message", None, json!({ "text": "Hello", "mentions": { "users": [user.id] } }))
            .await
    }

    async fn react(&self, body: Value) -> Seq {
        self.post(&self.bob, "reaction", Some(self.question), body).await
    }

    async fn page(&self, of: &SignedInUser, query: &str) -> Value {
        self.server.get(&format!("/v1/inbox?{query}")).by(of).send().await.expect(200).json()
    }

    /// The kinds and sequence numbers in an inbox.
    async fn inbox(&self, of: &SignedInUser) -> Value {
        let page = self.page(of, "").await;
        page["items"]
            .as_array()
            .unwrap()
            .iter()
            .map(|item| json!([item["kind"], item["entry"]["seq"]]))
            .collect()
    }
}

#[tokio::test]
async fn the_inbox_lists_mentions_replies_and_reactions_as_they_are_now() {
    let scene = Scene::new().await;
    let Scene { ann, bob, question, .. } = &scene;
    let (target, to_ann) = (Some(*question), json!({ "users": [ann.id] }));
    let mention = scene.mention(ann).await;
    let reply = scene.post(bob, "reply", target, json!({ "text": "I do", "mentions": to_ann })).await;
    let in_thread =
        scene.post(bob, "reply", target, json!({ "text": "a", "thread": true, "mentions": to_ann })).await;
    let reaction = scene.react(json!({ "emoji": "👍" })).await;
    scene.post(bob, "reply", target, json!({ "text": "listed with its thread", "thread": true })).await;
    scene.post(bob, "message", None, json!({ "text": "to all", "mentions": { "room": true } })).await;
    scene.post(ann, "reply", target, json!({ "text": "to myself", "mentions": to_ann })).await;
    scene.post(bob, "edit", Some(reply), json!({ "text": "I do, on Mondays" })).await;

    let expected =
        json!([["reaction", reaction], ["mention", in_thread], ["reply", reply], ["mention", mention]]);
    assert_eq!(scene.inbox(ann).await, expected);
    assert_eq!(scene.inbox(bob).await, json!([]));
    let item = &scene.page(ann, "").await["items"][2];
    assert_eq!(
        (&item["room"], &item["entry"]["body"]["text"], &item["target"]["body"]["text"]),
        (&json!(scene.room), &json!("I do, on Mondays"), &json!("Who waters?"))
    );

    scene.post(bob, "deletion", Some(mention), json!({})).await;
    scene.post(ann, "deletion", target, json!({})).await;
    assert_eq!(scene.inbox(ann).await, json!([["mention", in_thread], ["mention", reply]]));
}

#[tokio::test]
async fn a_removed_reaction_leaves_the_inbox() {
    let scene = Scene::new().await;
    let thumb = scene.react(json!({ "emoji": "👍" })).await;
    scene.react(json!({ "emoji": "❤\u{fe0f}" })).await;
    scene.react(json!({ "emoji": "❤", "remove": true })).await;
    assert_eq!(scene.inbox(&scene.ann).await, json!([["reaction", thumb]]));
    let heart = scene.react(json!({ "emoji": "❤" })).await;
    assert_eq!(scene.inbox(&scene.ann).await, json!([["reaction", heart], ["reaction", thumb]]));
}

#[tokio::test]
async fn the_inbox_has_nothing_of_other_rooms_and_of_blocked_users() {
    let scene = Scene::new().await;
    let Scene { server, ann, bob, room, .. } = &scene;
    let eve = server.sign_up("eve").await;
    scene.mention(&eve).await;
    server.join(&eve, *room).await;
    let as_member = scene.mention(&eve).await;
    assert_eq!(scene.inbox(&eve).await, json!([["mention", as_member]]));
    server.post(&format!("/v1/rooms/{room}/leave")).by(&eve).send().await.expect(204);
    assert_eq!(scene.inbox(&eve).await, json!([]));

    scene.mention(ann).await;
    server.put(&format!("/v1/me/blocks/{}", bob.id)).by(ann).send().await.expect(204);
    assert_eq!(scene.inbox(ann).await, json!([]));
}

#[tokio::test]
async fn pages_of_the_inbox_are_full_although_entries_are_deleted() {
    let scene = Scene::new().await;
    let mut seqs = Vec::new();
    for _ in 0..6 {
        seqs.insert(0, scene.mention(&scene.ann).await);
    }
    for deleted in seqs.drain(1..3) {
        scene.post(&scene.bob, "deletion", Some(deleted), json!({})).await;
    }
    let first = scene.page(&scene.ann, "limit=2").await;
    let second = scene.page(&scene.ann, &format!("limit=2&cursor={}", first["next"].as_str().unwrap())).await;
    let items = [&first, &second].into_iter().flat_map(|page| page["items"].as_array().unwrap());
    assert_eq!(items.map(|item| item["entry"]["seq"].as_u64().unwrap()).collect::<Vec<_>>(), seqs);
    assert_eq!(second["next"], Value::Null);
    scene.server.get("/v1/inbox?cursor=x").by(&scene.ann).send().await.expect(400).refused("invalid");
}

#[tokio::test]
async fn a_reply_in_a_thread_reads_the_thread_but_not_the_room() {
    let scene = Scene::new().await;
    let Scene { ann, bob, question, .. } = &scene;
    scene.mention(ann).await;
    let body = json!({ "text": "a", "thread": true, "mentions": { "users": [ann.id] } });
    // Ann's first reply does not say that she has been shown Bob's.
    let (path, mut last) = (format!("/v1/rooms/{}/entries", scene.room), Value::Null);
    for (author, has_seen, unread) in
        [(bob, false, [true, true]), (ann, false, [true, true]), (ann, true, [false, true])]
    {
        let entry =
            json!({ "kind": "reply", "target": question, "body": body, "seen": has_seen.then_some(last) });
        last = scene.server.post(&path).by(author).json(entry).send().await.expect(201).json()["seq"].take();
        let page = scene.page(ann, "").await;
        assert_eq!([0, 1].map(|place| page["items"][place]["unread"] == true), unread, "{page}");
    }
}

#[tokio::test]
async fn the_inbox_goes_on_beyond_one_read_of_the_store() {
    let scene = Scene::new().await;
    let (mention, records) =
        (scene.mention(&scene.ann).await, Records::<InboxRecord>::new(&*scene.server.store));
    let oldest = records.list(scene.ann.id.as_u128()).await.unwrap()[0];
    let reaction = Some(ReactionChange { key: 1, is_removal: true });
    for later in 1..=MAX_DOCUMENTS as u64 {
        records.create(&InboxRecord { at: oldest.at + later, reaction, ..oldest }).await.unwrap();
    }
    assert_eq!(scene.inbox(&scene.ann).await, json!([["mention", mention]]));
}

#[tokio::test]
async fn a_mention_in_a_thread_with_a_hidden_start_is_read_with_the_room() {
    let scene = Scene::new().await;
    let Scene { server, ann, room, question, .. } = &scene;
    let path = format!("/v1/rooms/{room}");
    server.patch(&path).by(ann).json(json!({ "history": "since_joined" })).send().await.expect(200);
    let late = server.sign_up("late").await;
    server.join(&late, *room).await;
    let body = json!({ "text": "You?", "thread": true, "mentions": { "users": [late.id] } });
    let seq = scene.post(ann, "reply", Some(*question), body).await;
    let unread = async || server.get("/v1/inbox").by(&late).send().await.json()["items"][0]["unread"].take();
    assert_eq!(unread().await, true);
    server.store.put_read_mark(late.id, *room, seq).await.unwrap();
    assert_eq!(unread().await, false);
}

impl Scene {
    /// Ann changes states. Returns her items with a state as sequence numbers, each with whether it is new.
    async fn change(&self, change: Value) -> Value {
        let path = format!("/v1/rooms/{}/inbox", self.room);
        let changed =
            states_in(&self.server.patch(&path).by(&self.ann).json(change).send().await.expect(200).json());
        assert_eq!(changed, self.states().await);
        changed
    }

    async fn states(&self) -> Value {
        states_in(&self.server.get("/v1/inbox/states").by(&self.ann).send().await.expect(200).json())
    }

    async fn read(&self, seq: Seq) {
        let path = format!("/v1/rooms/{}/read", self.room);
        self.server.put(&path).by(&self.ann).json(json!({ "seq": seq })).send().await.expect(204);
    }
}

fn states_in(page: &Value) -> Value {
    page["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|item| json!([item["entry"]["seq"], item["unread"]]))
        .collect()
}

#[tokio::test]
async fn ticking_off_an_item_leaves_the_others_and_the_read_mark_and_can_be_undone() {
    let scene = Scene::new().await;
    let (first, second) = (scene.mention(&scene.ann).await, scene.mention(&scene.ann).await);
    assert_eq!(
        scene.change(json!({ "done": [second, scene.question, 999] })).await,
        json!([[second, false]])
    );
    assert_eq!(states_in(&scene.page(&scene.ann, "").await), json!([[second, false], [first, true]]));
    assert_eq!(scene.change(json!({ "unread": [second] })).await, json!([[second, true]]));

    // A client that does not opt in clears what it reads, but not what the user has asked to keep.
    scene.read(second).await;
    assert_eq!(states_in(&scene.page(&scene.ann, "").await), json!([[second, true], [first, false]]));
    assert_eq!(scene.change(json!({ "done": [second] })).await, json!([]));
    let path = format!("/v1/rooms/{}/inbox", scene.room);
    for wrong in [json!({ "done": vec![1; 101] }), json!({ "keep": { "after": 2, "upto": 1 } })] {
        scene.server.patch(&path).by(&scene.ann).json(wrong).send().await.expect(400);
    }
}

#[tokio::test]
async fn skipped_mentions_and_replies_stay_new_until_the_room_is_marked_as_read() {
    let scene = Scene::new().await;
    let Scene { server, ann, bob, room, question } = &scene;
    let everybody =
        scene.post(bob, "message", None, json!({ "text": "All", "mentions": { "room": true } })).await;
    let reply = scene.post(bob, "reply", Some(*question), json!({ "text": "I do" })).await;
    let in_thread = json!({ "text": "a", "thread": true, "mentions": { "users": [ann.id] } });
    let in_thread = scene.post(bob, "reply", Some(*question), in_thread).await;
    let [ticked, deleted, skipped] =
        [scene.mention(ann).await, scene.mention(ann).await, scene.mention(ann).await];
    for _ in 0..150 {
        server.send_message(bob, *room, "Talk").await;
    }
    let shown = scene.mention(ann).await;
    scene.change(json!({ "done": [ticked] })).await;
    scene.change(json!({ "keep": { "after": question, "upto": shown - 1 } })).await;
    scene.read(shown).await;
    scene.post(bob, "deletion", Some(deleted), json!({})).await;
    assert_eq!(scene.states().await, json!([[everybody, true], [reply, true], [skipped, true]]));

    let thread = json!({ "done_upto": reply, "keep": { "after": 0, "upto": shown, "thread": question } });
    assert_eq!(scene.change(thread).await, json!([[in_thread, true], [skipped, true]]));
    server.put(&format!("/v1/me/blocks/{}", bob.id)).by(ann).send().await.expect(204);
    let counted = scene.mention(ann).await;
    assert_eq!(scene.change(json!({ "done": [counted] })).await, json!([]));
    server.delete(&format!("/v1/me/blocks/{}", bob.id)).by(ann).send().await.expect(204);
    assert_eq!(scene.states().await, json!([[in_thread, true], [skipped, true], [counted, false]]));
}

#[tokio::test]
async fn a_late_request_to_keep_an_item_does_not_undo_its_tick() {
    let scene = Scene::new().await;
    let [finished, early, late] =
        [scene.mention(&scene.ann).await, scene.mention(&scene.ann).await, scene.mention(&scene.ann).await];
    let keep = |upto| json!({ "keep": { "after": scene.question, "upto": upto } });
    scene.change(json!({ "done": [early] })).await;
    assert_eq!(scene.change(keep(finished)).await, json!([[finished, true], [early, false]]));
    scene.read(late).await;
    scene.change(json!({ "done": [late], "done_upto": finished })).await;

    assert_eq!(scene.change(keep(late)).await, json!([]));
    assert_eq!(
        states_in(&scene.page(&scene.ann, "").await),
        json!([[late, false], [early, false], [finished, false]])
    );
    assert_eq!(scene.change(json!({ "unread": [early] })).await, json!([[early, true]]));
}

#[tokio::test]
async fn a_slow_change_keeps_the_states_of_entries_that_have_arrived_meanwhile() {
    let (store, (auth, settings)) = (Arc::new(MemoryStore::new()), lenient());
    let scene = Scene::on(server_on(store.clone(), auth, settings).await).await;
    let first = scene.mention(&scene.ann).await;
    // The request for the room's newest entry passes, and its response waits.
    let passes = Arc::new(Semaphore::new(1));
    let of_store = Arc::clone(&passes);
    let slow = store.shared(Arc::new(move || {
        Box::pin(Arc::clone(&of_store).acquire_owned().map(|pass| pass.map_or((), |pass| pass.forget())))
    }));
    let tick = Change { done: vec![first], ..Change::default() };
    let now = scene.server.clock.now();
    let mut ticking = pin!(states::change(&slow, scene.ann.id, scene.room, &tick, now));
    assert!(ticking.as_mut().now_or_never().is_none());

    let second = scene.mention(&scene.ann).await;
    scene.change(json!({ "keep": { "after": first, "upto": second } })).await;
    passes.close();
    ticking.await.unwrap();
    assert_eq!(scene.states().await, json!([[first, false], [second, true]]));
}
