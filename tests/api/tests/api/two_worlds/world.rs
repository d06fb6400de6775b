//! A server on which a story is played.

use std::{cell::Cell, sync::Arc, time::Duration};

use actors::Clock;
use http::Method;
use protocol::{Seq, entry::Durability};
use rookery_gateway::Gateway;
use search::{EmbeddedIndex, MessageIndex};
use serde_json::{Value, json};

use super::{
    frames::{self, Socket},
    story::{
        Difference, HIDDEN,
        Person::{self, Ann, Banned, Blocked, Bob, Invited, Newcomer, Removed},
        Place, Property, Story,
    },
};
use crate::support::{
    PATIENCE,
    rest::{RestServer, SignedInUser, TestRequest, TestResponse, server_with_index},
    socket::gateway_of,
};

/// How far the clock moves with each step. All chapters together end before the access tokens do.
const STEP_MS: u64 = 20;
/// Most steps of a chapter.
const CHAPTER_STEPS: u64 = 300;

/// The ids and numbers that viewers ask for. They could guess them, or have them from somebody else.
#[derive(Debug, Clone, Default)]
pub(super) struct Landmarks {
    pub(super) ann: String,
    pub(super) bob: String,
    pub(super) lobby: String,
    /// A thread in the lobby that everybody follows.
    pub(super) lobby_thread: Seq,
    pub(super) room: String,
    /// The older thread of the room.
    pub(super) thread: Seq,
    pub(super) hidden: [Seq; HIDDEN],
    /// The file of each hidden message.
    pub(super) files: [String; HIDDEN],
    /// The id and the secret of an invitation link to the room.
    pub(super) invite: (String, String),
}

pub(super) struct World {
    pub(super) story: Story,
    difference: Option<Difference>,
    pub(super) landmarks: Landmarks,
    /// The viewers' sockets, which are connected since before the hidden messages.
    pub(super) sockets: Vec<(Person, Socket)>,
    pub(super) server: RestServer,
    pub(super) gateway: Gateway,
    index: Arc<EmbeddedIndex>,
    /// In the order of [`Person::ALL`].
    users: Vec<SignedInUser>,
    steps: Cell<u64>,
    _folder: tempfile::TempDir,
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// The story.
impl World {
    pub(super) async fn play(story: Story, difference: Option<Difference>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let index = Arc::new(EmbeddedIndex::open(folder.path(), 0).unwrap());
        let server = server_with_index(index.clone()).await;
        let mut world = Self {
            story,
            difference,
            landmarks: Landmarks::default(),
            sockets: Vec::new(),
            gateway: gateway_of(&server).await,
            server,
            index,
            users: Vec::new(),
            steps: Cell::new(0),
            _folder: folder,
        };
        let has_room = difference != Some(Difference::Room);
        world.meet().await;
        if has_room {
            world.create_room().await;
            world.begin().await;
        }
        world.next_chapter();
        for viewer in story.viewers() {
            let socket = frames::listen(&world, viewer).await;
            world.sockets.push((viewer, socket));
        }
        if has_room {
            for message in 0..HIDDEN {
                world.next_chapter();
                world.write_hidden(message).await;
            }
            world.next_chapter();
            world.go_on().await;
        } else {
            (0..=HIDDEN).for_each(|_| world.next_chapter());
        }
        world.next_chapter();
        world
    }

    /// What everybody may see. It has the words of the hidden messages, so that lists have several pages.
    async fn meet(&mut self) {
        for person in Person::ALL {
            self.step();
            let user = self.server.sign_up(&format!("{person:?}").to_lowercase()).await;
            self.users.push(user);
        }
        (self.landmarks.ann, self.landmarks.bob) = (self.id(Ann), self.id(Bob));
        let lobby =
            self.must(Ann, Method::POST, "/v1/rooms", json!({ "name": "Lobby", "visibility": "public" }));
        let lobby = text(&lobby.await["id"]);
        for person in &Person::ALL[1..] {
            self.must(*person, Method::POST, &format!("/v1/rooms/{lobby}/join"), Value::Null).await;
        }
        let thread =
            self.post(Ann, &lobby, "message", None, json!({ "text": "An apple for the lobby" })).await;
        for person in Person::ALL {
            let path = format!("/v1/rooms/{lobby}/threads/{thread}");
            self.must(person, Method::PUT, &path, json!({ "following": true })).await;
        }
        self.post(
            Bob,
            &lobby,
            "message",
            None,
            json!({ "text": "An apple each", "mentions": { "room": true } }),
        )
        .await;
        let direct =
            self.must(Ann, Method::PUT, &format!("/v1/direct/{}", self.id(Blocked)), Value::Null).await;
        self.post(Ann, &text(&direct["id"]), "message", None, json!({ "text": "No apple for you" })).await;
        for person in [Ann, Bob] {
            self.must(person, Method::PUT, &format!("/v1/me/blocks/{}", self.id(Blocked)), Value::Null).await;
        }
        (self.landmarks.lobby, self.landmarks.lobby_thread) = (lobby, thread);
    }

    /// Those who are members at first, besides Ann and Bob.
    fn early_members(&self) -> Vec<Person> {
        match self.story.place {
            Place::Direct => Vec::new(),
            _ if self.story.happens(2, "the newcomer returns") => vec![Removed, Banned, Newcomer],
            _ => vec![Removed, Banned],
        }
    }

    async fn create_room(&mut self) {
        let members: Vec<Person> = [Bob].into_iter().chain(self.early_members()).collect();
        let room = |visibility: &str, history: &str, durability: &str| {
            let wish = json!({ "name": "Cellar", "visibility": visibility, "history": history, "durability": durability });
            (Method::POST, "/v1/rooms".to_owned(), wish)
        };
        let (method, path, body) = match self.story.place {
            Place::PrivateSinceJoined | Place::HistoryOpened => room("private", "since_joined", "durable"),
            Place::PublicSinceJoined => room("public", "since_joined", "durable"),
            Place::Private | Place::MadePublic => room("private", "all", "durable"),
            Place::Public => room("public", "all", "durable"),
            Place::Ephemeral => room("private", "since_joined", "ephemeral"),
            Place::Group => {
                let users: Vec<String> = members.iter().map(|member| self.id(*member)).collect();
                (Method::PUT, "/v1/groups".to_owned(), json!({ "users": users }))
            }
            Place::Direct => (Method::PUT, format!("/v1/direct/{}", self.id(Bob)), Value::Null),
        };
        self.landmarks.room = text(&self.must(Ann, method, &path, body).await["id"]);
        for member in members {
            if !matches!(self.story.place, Place::Group | Place::Direct) {
                self.moderate("invite", member).await;
            }
            self.in_room(member, Method::POST, "/join", Value::Null).await;
        }
    }

    /// The early members see a thread begin, and go.
    async fn begin(&mut self) {
        let thread = self.say(Ann, "message", None, json!({ "text": "Where is the apple?" })).await;
        self.say(Bob, "reply", Some(thread), json!({ "text": "Not here", "thread": true })).await;
        self.landmarks.thread = thread;
        for member in self.early_members() {
            self.in_room(member, Method::PUT, &format!("/threads/{thread}"), json!({ "following": true }))
                .await;
            if self.story.place != Place::Group && self.story.happens(2, &format!("{member:?} administers")) {
                let path = format!("/members/{}/role", self.id(member));
                self.in_room(Ann, Method::PUT, &path, json!({ "role": "admin" })).await;
            }
            match (member, self.story.place) {
                (Newcomer, _) | (_, Place::Group) => {
                    _ = self.in_room(member, Method::POST, "/leave", Value::Null).await
                }
                (Banned, _) => self.moderate("ban", member).await,
                _ => self.moderate("kick", member).await,
            }
        }
    }

    async fn write_hidden(&mut self, message: usize) {
        let (story, difference) = (self.story, self.difference);
        let differs = |property| story.changes(difference, property, message);
        let happens = |of_four, what: &str| story.happens(of_four, &format!("{what} {message}"));
        let author = if differs(Property::Author) { Bob } else { Ann };
        let words =
            if differs(Property::Text) { "A pear" } else { "The secret apple: https://secret.example" };
        let mut body = json!({ "text": words });
        self.step();
        if !differs(Property::Files) || happens(2, "another file") {
            let (name, bytes): (_, &[u8]) = if differs(Property::Files) {
                ("map.txt", b"a longer file")
            } else {
                ("plan.txt", b"a plan")
            };
            let room = self.landmarks.room.parse().unwrap();
            let file = match story.place {
                // It takes no uploads, but a body can name anything.
                Place::Ephemeral => json!({ "id": self.landmarks.lobby, "name": name }),
                _ => self.server.upload(self.user(author), room, name, bytes).await,
            };
            self.landmarks.files[message] = text(&file["id"]);
            body["files"] = json!([file]);
        }
        let mut edit = body.clone();
        if !differs(Property::Mentions) {
            let users = Person::ALL.map(|person| self.id(person));
            let is_room = message != 1 && happens(1, "mention of the room");
            body["mentions"] = if is_room { json!({ "room": true }) } else { json!({ "users": users }) };
        }
        let is_reply = message == 1 || message == 2 && happens(2, "reply");
        if message == 1 || is_reply && happens(2, "also in the room") {
            (body["thread"], body["also_in_room"]) = (true.into(), (message == 2).into());
        }
        let (kind, target) =
            if is_reply { ("reply", Some(self.landmarks.thread)) } else { ("message", None) };
        let seq = self.say(author, kind, target, body).await;
        self.landmarks.hidden[message] = seq;
        if happens(1, "edit") {
            edit["text"] = format!("{words} (corrected)").into();
            self.say(author, "edit", Some(seq), edit).await;
        }
        if message == 0 && happens(2, "early reply") {
            self.say(Bob, "reply", Some(seq), json!({ "text": "Indeed", "thread": true })).await;
        }
        if happens(2, "early pin") {
            self.pin(seq).await;
        }
        if happens(2, "report") {
            self.in_room(Bob, Method::POST, &format!("/entries/{seq}/report"), json!({})).await;
        }
    }

    /// The newcomer joins, and sees entries that refer to the hidden ones.
    async fn go_on(&mut self) {
        let (story, Landmarks { thread, hidden, .. }) = (self.story, self.landmarks.clone());
        match story.place {
            Place::HistoryOpened => {
                _ = self.in_room(Ann, Method::PATCH, "", json!({ "history": "all" })).await
            }
            Place::MadePublic => {
                _ = self.in_room(Ann, Method::PATCH, "", json!({ "visibility": "public" })).await
            }
            _ => {}
        }
        if story.place != Place::Direct {
            self.moderate("invite", Newcomer).await;
            self.in_room(Newcomer, Method::POST, "/join", Value::Null).await;
            self.moderate("invite", Invited).await;
        }
        if !matches!(story.place, Place::Direct | Place::Group) {
            let path = format!("/v1/rooms/{}/members/{}/invite", self.landmarks.room, self.id(Banned));
            let invited = self.request(Ann, Method::POST, &path, Value::Null).send().await;
            assert!(invited.status.is_client_error(), "an invitation does not end a ban");
            let link = self.in_room(Ann, Method::POST, "/invites", json!({})).await;
            self.landmarks.invite = (text(&link["id"]), text(&link["secret"]));
        }
        if story.place.is_public() && story.happens(2, "the blocked one joins") {
            self.in_room(Blocked, Method::POST, "/join", Value::Null).await;
        }
        for root in [thread, hidden[0]] {
            if story.happens(3, &format!("late reply to {root}")) {
                self.say(Ann, "reply", Some(root), json!({ "text": "One more apple", "thread": true })).await;
            }
        }
        if story.happens(2, "reaction") {
            self.say(Bob, "reaction", Some(hidden[2]), json!({ "emoji": "👍" })).await;
        }
        if story.happens(3, "late pin") {
            self.pin(hidden[0]).await;
        }
        if story.has_late_edit() {
            self.say(Ann, "edit", Some(hidden[2]), json!({ "text": "A plum" })).await;
        }
        if story.happens(1, "welcome") {
            self.say(Ann, "message", None, json!({ "text": "An apple for the newcomer" })).await;
        }
    }

    async fn pin(&self, seq: Seq) {
        if !matches!(self.story.place, Place::Ephemeral | Place::Direct | Place::Group) {
            self.in_room(Ann, Method::PUT, &format!("/pins/{seq}"), Value::Null).await;
        }
    }

    async fn moderate(&self, action: &str, person: Person) {
        self.in_room(Ann, Method::POST, &format!("/members/{}/{action}", self.id(person)), Value::Null).await;
    }

    async fn say(&self, by: Person, kind: &str, target: Option<Seq>, body: Value) -> Seq {
        self.post(by, &self.landmarks.room, kind, target, body).await
    }

    async fn in_room(&self, by: Person, method: Method, path: &str, body: Value) -> Value {
        self.must(by, method, &format!("/v1/rooms/{}{path}", self.landmarks.room), body).await
    }
}

/// Requests, time and chance.
impl World {
    pub(super) fn user(&self, person: Person) -> &SignedInUser {
        &self.users[Person::ALL.iter().position(|other| *other == person).unwrap()]
    }

    pub(super) fn id(&self, person: Person) -> String {
        self.user(person).id.to_string()
    }

    /// Each step has its own time and random numbers, whatever the steps before it have used.
    pub(super) fn step(&self) {
        let step = self.steps.get() + 1;
        self.steps.set(step);
        self.server.clock.advance(step * STEP_MS - self.server.clock.uptime().as_millis() as u64);
        self.server.random.seek(step << 32);
    }

    /// A chapter begins at the same step in all worlds, however many the one before had.
    pub(super) fn next_chapter(&self) {
        self.steps.set((self.steps.get() / CHAPTER_STEPS + 1) * CHAPTER_STEPS);
    }

    /// A request in a step of its own. A body of `null` is none.
    pub(super) fn request(&self, by: Person, method: Method, path: &str, body: Value) -> TestRequest<'_> {
        self.step();
        let request = self.server.request(method, path).by(self.user(by));
        if body.is_null() { request } else { request.json(body) }
    }

    pub(super) async fn must(&self, by: Person, method: Method, path: &str, body: Value) -> Value {
        let TestResponse { status, text, .. } = Box::pin(self.request(by, method, path, body).send()).await;
        assert!(status.is_success(), "{}: {by:?} at {path}: {text}", self.story);
        serde_json::from_str(&text).unwrap_or_default()
    }

    pub(super) async fn post(
        &self,
        by: Person,
        room: &str,
        kind: &str,
        target: Option<Seq>,
        body: Value,
    ) -> Seq {
        let entry = json!({ "kind": kind, "target": target, "body": body });
        self.must(by, Method::POST, &format!("/v1/rooms/{room}/entries"), entry).await["seq"]
            .as_u64()
            .unwrap()
    }

    pub(super) async fn wait_for_index(&self) {
        let rooms = self.server.store.all_rooms(None, 100).await.unwrap().items;
        let durable = rooms.iter().filter(|room| room.durability == Durability::Durable);
        let rooms: Vec<_> = durable.map(|room| room.room).collect();
        let heads = self.server.store.heads(&rooms).await.unwrap();
        let indexed = async {
            while self.index.positions(&rooms).await.unwrap() != heads || !self.server.indexer.is_complete() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(PATIENCE, indexed).await.expect("the index gets all entries");
    }

    pub(super) async fn stop(self) {
        drop(self.sockets);
        self.gateway.stop(Duration::ZERO).await;
        self.server.actors.stop(Duration::ZERO).await;
    }
}
