//! A random history of a public room.

use std::collections::BTreeMap;

use actors::rooms::NewEntry;
use futures_util::future::join_all;
use protocol::{Body, Kind, RoomId, Seq, UserId, WriterId};
use serde_json::{Value, json};

use crate::support::rest::{RestServer, SignedInUser};

/// Two of them are the same reaction.
const EMOJI: [&str; 3] = ["👍", "\u{2764}", "\u{2764}\u{fe0f}"];

/// An entry as it was sent. The log forgets the body of a deleted one.
pub(super) struct Sent {
    author: usize,
    kind: &'static str,
    pub(super) body: Value,
}

pub(super) struct History<'a> {
    pub(super) server: &'a RestServer,
    pub(super) seed: u64,
    pub(super) room: RoomId,
    /// The first one owns the room, and never leaves it.
    pub(super) users: Vec<SignedInUser>,
    pub(super) sent: BTreeMap<Seq, Sent>,
    draws: u64,
}

impl<'a> History<'a> {
    pub(super) async fn new(server: &'a RestServer, seed: u64) -> Self {
        let mut users = Vec::new();
        for name in ["ann", "bob", "cyd", "dan"] {
            users.push(server.sign_up(&format!("{name}{seed}")).await);
        }
        let access = if seed.is_multiple_of(2) { "all" } else { "since_joined" };
        let wish = json!({ "name": format!("Seed {seed}"), "visibility": "public", "history": access });
        let room = server.create_room(&users[0], wish).await;
        for user in &users[1..3] {
            server.join(user, room).await;
        }
        let mut history = Self { server, seed, room, users, sent: BTreeMap::new(), draws: 0 };
        history.post(0, "message", None, json!({ "text": "First" })).await;
        history
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        let hash = blake3::hash(format!("{} {}", self.seed, self.draws).as_bytes());
        usize::from(u16::from_be_bytes([hash.as_bytes()[0], hash.as_bytes()[1]])) % bound
    }

    /// An entry of one of these kinds, or else the first message. It is often an old or a new one, so that changes pile up.
    fn pick(&mut self, kinds: &[&str]) -> Seq {
        let mut seqs = Vec::from_iter(
            self.sent.iter().filter(|(_, sent)| kinds.contains(&sent.kind)).map(|(seq, _)| *seq),
        );
        match self.below(3) {
            0 => seqs.truncate(2),
            1 => seqs = seqs.split_off(seqs.len().saturating_sub(2)),
            _ => {}
        }
        *seqs.get(self.below(seqs.len().max(1))).or(self.sent.keys().next()).unwrap()
    }

    pub(super) fn some_message(&mut self) -> Seq {
        self.pick(&["message", "reply"])
    }

    pub(super) async fn head(&self) -> Seq {
        self.server.store.heads(&[self.room]).await.unwrap()[0]
    }

    pub(super) async fn step(&mut self) {
        let (user, message) = (self.below(4), self.some_message());
        let mut body = json!({ "text": format!("Text {}", self.draws) });
        let mentioned = self.below(12);
        if let Some(mentioned) = self.users.get(mentioned) {
            body["mentions"] = json!({ "users": [mentioned.id] });
        }
        match self.below(100) {
            0..12 => self.post(user, "message", None, body).await,
            12..17 => self.post(user, "reply", Some(message), body).await,
            17..30 => {
                (body["thread"], body["also_in_room"]) = (json!(true), json!(self.below(3) == 0));
                let root = self.pick(&["message"]);
                self.post(user, "reply", Some(root), body).await;
            }
            30..42 => {
                let edit = json!({ "text": body["text"] });
                self.post(self.sent[&message].author, "edit", Some(message), edit).await;
            }
            42..75 => {
                let body = json!({ "emoji": EMOJI[self.below(3)], "remove": self.below(3) == 0 });
                self.post(user, "reaction", Some(message), body).await;
            }
            75..86 => {
                let kind = ["message", "reply", "reply", "edit", "edit", "reaction", "reaction", "reaction"]
                    [self.below(8)];
                let target = self.pick(&[kind]);
                // The first message stays, to collect changes.
                if self.sent.keys().next() != Some(&target) {
                    self.post(0, "deletion", Some(target), json!({})).await;
                }
            }
            _ => self.act_beside_messages(user, message).await,
        }
    }

    async fn act_beside_messages(&mut self, user: usize, message: Seq) {
        let (choice, other, root) = (self.below(14), 1 + self.below(3), self.pick(&["message"]));
        let (server, room) = (self.server, format!("/v1/rooms/{}", self.room));
        let (owner, user, other) = (&self.users[0], &self.users[user], &self.users[other]);
        let request = match choice {
            0..6 => server.post(&format!("{room}/join")).by(other),
            6 => server.post(&format!("{room}/leave")).by(other),
            7 => server.post(&format!("{room}/members/{}/kick", other.id)).by(owner),
            8 => server.put(&format!("/v1/me/blocks/{}", other.id)).by(user),
            9 => server.delete(&format!("/v1/me/blocks/{}", other.id)).by(user),
            10 => server.put(&format!("{room}/pins/{message}")).by(owner),
            11 => server.put(&format!("{room}/threads/{root}")).by(user).json(json!({ "read": message })),
            _ => server.put(&format!("{room}/read")).by(user).json(json!({ "seq": message })),
        };
        let response = request.send().await;
        assert!(!response.status.is_server_error(), "seed {}: {}", self.seed, response.json());
    }

    /// The room may refuse it, for example because its author has left.
    async fn post(&mut self, author: usize, kind: &'static str, target: Option<Seq>, body: Value) {
        let request = self.server.post(&format!("/v1/rooms/{}/entries", self.room)).by(&self.users[author]);
        let response = request.json(json!({ "kind": kind, "target": target, "body": body })).send().await;
        if !response.status.is_client_error() {
            let seq = response.expect(201).json()["seq"].as_u64().unwrap();
            self.sent.insert(seq, Sent { author, kind, body });
        }
    }

    pub(super) async fn maybe_erase(&mut self) {
        let user = 1 + self.below(9);
        if let Some(user) = self.users.get(user) {
            self.server.actors.rooms.erase(self.room, user.id).await.unwrap();
        }
    }

    /// Edits the first message until the log has this length.
    pub(super) async fn fill_upto(&self, head: Seq) {
        let target = self.sent.keys().next().copied();
        let edits = (self.head().await..head).map(|_| (Kind::Edit, target, json!({ "text": "Again" })));
        append_all(self.server, self.room, self.users[0].id, edits.collect()).await;
    }
}

/// Appends many entries quickly, in about this order.
pub(super) async fn append_all(
    server: &RestServer,
    room: RoomId,
    user: UserId,
    entries: Vec<(Kind, Option<Seq>, Value)>,
) {
    let first_writer = u128::from(server.store.heads(&[room]).await.unwrap()[0]) << 32;
    for (batch, n) in entries.chunks(50).zip(1..) {
        let posts = batch.iter().zip(first_writer..).map(|((kind, target, body), writer)| {
            let (writer, body) = (WriterId::from_u128(writer), Body::new(body).unwrap());
            let trace = telemetry::TraceContext::NONE;
            server.actors.rooms.post(
                room,
                NewEntry {
                    user,
                    writer,
                    n,
                    kind: kind.clone(),
                    target: *target,
                    body,
                    trace,
                    seen: Default::default(),
                },
            )
        });
        for posted in join_all(posts).await {
            posted.unwrap();
        }
    }
}
