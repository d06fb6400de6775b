//! The inbox over REST.

use protocol::{RoomId, Seq};
use serde_json::{Value, json};
use store::{
    rules::notifications::inbox::{InboxRecord, ReactionChange},
    traits::documents::{MAX_DOCUMENTS, Records},
};

use crate::support::rest::{RestServer, SignedInUser, server};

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
        let server = server().await;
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
    for (author, unread) in [(bob, [true, true]), (ann, [false, true])] {
        scene.post(author, "reply", Some(*question), body.clone()).await;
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
