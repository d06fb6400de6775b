//! What viewers ask and are told over sockets. Each kind of frame is compared, or has a reason why it is not.

use std::collections::BTreeMap;

use http::Method;
use protocol::view::View;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::client_async;

use super::{
    Answer,
    requests::amendments,
    story::Person,
    world::{Landmarks, World},
};
use crate::support::socket::SocketClient;

/// The frames that viewers send, with the answers that they wait for.
pub(super) const ASKED: &[(&str, &[&str])] = &[
    ("identify", &["welcome", "heads", "changed"]),
    ("open", &["opened", "entries", "error"]),
    ("close", &["closed"]),
    ("history", &["page"]),
    ("send", &["ack", "refused"]),
    ("read", &["read_mark"]),
    ("watch", &["presence"]),
    ("view", &["view"]),
];
/// The other frames of clients, with the reason.
pub(super) const NOT_SENT: &[(&str, &str)] = &[
    ("typing", "has no answer"),
    ("unwatch", "has no answer"),
    ("status", "is about the sender alone"),
    ("refresh", "is about signing in"),
    ("ping", "is about the connection"),
    ("authors", "needs an open room, and is about no message"),
];
/// The other frames of the server, with the reason.
pub(super) const NOT_AWAITED: &[(&str, &str)] = &[
    ("gap", "is compared when it comes"),
    ("reset", "is compared when it comes"),
    ("status", "is compared when it comes"),
    ("typing", "goes to those who have the room open, and is about no message"),
    ("refreshed", "is about signing in"),
    ("pong", "is about the connection"),
    ("goodbye", "is about the connection"),
    ("receipt", "is compared when it comes"),
    ("draft", "is compared when it comes"),
    ("blocks", "is compared when it comes"),
    ("profiles", "answers `authors`"),
    ("latest", "goes only to connections that ask for it"),
    ("totals", "goes only to connections that ask for it"),
    ("streamed", "goes only to connections that ask for it"),
    ("streamed_text", "goes only to connections that ask for it"),
    ("streamed_end", "goes only to connections that ask for it"),
];
/// Stands for the frames that nobody has asked for.
pub(super) const LIVE: &str = "what a connected client is told";

/// A connection, and what its client has learned. How that is spread over frames depends on timers, so each entry, and the last
/// state of each room, thread and user, is kept by itself.
pub(super) struct Socket {
    client: SocketClient,
    learned: BTreeMap<String, Value>,
    has_open_room: bool,
}

impl Socket {
    async fn connect(world: &World, viewer: Person, resume: Value) -> Self {
        let mut socket = Self::open(world).await;
        let token = &world.user(viewer).token;
        let identify = json!({ "type": "identify", "token": token, "resume": resume });
        socket.ask(world, identify, &["welcome"]).await;
        let lobby = format!("room {}", json!(world.landmarks.lobby));
        socket.until(|learned| learned.contains_key(&lobby)).await;
        socket
    }

    async fn open(world: &World) -> Self {
        let address = world.gateway.local_addr();
        let stream = TcpStream::connect(address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let (socket, _) = client_async(format!("ws://{address}/v1/socket"), stream).await.unwrap();
        Self { client: SocketClient::new(socket, 0), learned: BTreeMap::new(), has_open_room: false }
    }

    /// Sends a frame, and returns the first one of these kinds that follows.
    async fn ask(&mut self, world: &World, frame: Value, answers: &[&str]) -> Value {
        world.step();
        self.client.send_frame(frame).await;
        loop {
            let frame = self.next().await;
            if answers.iter().any(|kind| frame["type"] == *kind) {
                return frame;
            }
        }
    }

    async fn until(&mut self, holds: impl Fn(&BTreeMap<String, Value>) -> bool) {
        while !holds(&self.learned) {
            self.next().await;
        }
    }

    async fn next(&mut self) -> Value {
        let mut frame = self.client.next().await;
        // If a timer ends the room's idle audience while the room is opened, the server subscribes again and repeats `opened`.
        while frame["type"] == "opened" && frame["id"].is_null() && self.has_open_room {
            frame = self.client.next().await;
        }
        if frame["type"] == "opened" || frame["type"] == "closed" {
            self.has_open_room = frame["type"] == "opened";
        }
        assert!(frame["code"] != "rate_limited" && frame["code"] != "unavailable", "{frame}");
        let items = |name: &str| frame[name].as_array().into_iter().flatten();
        let mut learn = |what: String, value: &Value| self.learned.insert(what, value.clone());
        match frame["type"].as_str().unwrap() {
            "heads" => {
                items("rooms").for_each(|head| _ = learn(format!("room {}", head["room"]), head));
                items("threads")
                    .for_each(|head| _ = learn(format!("thread {} {}", head["room"], head["root"]), head));
            }
            "entries" => {
                items("entries").for_each(|entry| _ = learn(format!("entry {}", entry["seq"]), entry))
            }
            "presence" => {
                items("users").for_each(|user| _ = learn(format!("presence {}", user["user"]), user))
            }
            "changed" => {
                items("profiles").for_each(|user| _ = learn(format!("profile {user}"), &Value::Null))
            }
            _ => _ = learn(frame.to_string(), &Value::Null),
        }
        frame
    }

    /// Waits for the first entries of a room, if it has opened.
    async fn receive_entries(&mut self, opened: &Value) {
        if opened["type"] == "opened" {
            // The entry with which the viewer has joined is among them, so there is one.
            let newest = format!("entry {}", opened["head"]);
            self.until(|learned| learned.contains_key(&newest)).await;
        }
    }

    /// What the client has learned since the last call, if its key has none of these beginnings.
    fn take(&mut self, except: &[&str]) -> String {
        let mut learned = std::mem::take(&mut self.learned);
        learned.retain(|what, _| !except.iter().any(|other| what.starts_with(other)));
        learned.iter().map(|(what, value)| format!("{what}: {value}; ")).collect()
    }
}

/// What comes when a timer fires, in between the answers to other frames.
const UNASKED: &[&str] = &["room ", "thread "];

fn answer(viewer: Person, request: &Value, reply: &Value, text: String) -> Answer {
    let kind = request["type"].as_str().unwrap().to_owned();
    let is_granted = reply["type"] != "error" && reply["type"] != "refused";
    Answer { to: viewer, kind, request: request.to_string(), is_granted, text }
}

/// A socket that has no room open, and watches Ann. She never connects, so no timer changes her presence.
pub(super) async fn listen(world: &World, viewer: Person) -> Socket {
    let mut socket = Socket::connect(world, viewer, json!({})).await;
    let watch = json!({ "type": "watch", "users": [world.landmarks.ann] });
    socket.ask(world, watch, &["presence"]).await;
    socket
}

/// What the sockets were told during the story. Each kind of news has a timer; when the last news of a kind has come, the earlier
/// ones have, too. So the story ends with one of each kind that everybody gets.
pub(super) async fn live(world: &mut World) -> Vec<Answer> {
    let mut sockets = std::mem::take(&mut world.sockets);
    let Landmarks { lobby, lobby_thread: root, .. } = &world.landmarks;
    for person in [Person::Ann].into_iter().chain(world.story.viewers()) {
        world
            .must(person, Method::PATCH, "/v1/me", json!({ "display_name": format!("The {person:?}") }))
            .await;
    }
    let reply =
        world.post(Person::Ann, lobby, "reply", Some(*root), json!({ "text": "So", "thread": true })).await;
    let (room, thread) = (format!("room {}", json!(lobby)), format!("thread {} {root}", json!(lobby)));
    let is_at = |head: Option<&Value>, seq: u64| head.is_some_and(|head| head["head"] == seq);
    for (viewer, socket) in &mut sockets {
        let profile = format!("profile {}", json!(world.id(*viewer)));
        // Who has blocked somebody is not told which reply is new, because it may be theirs.
        let is_told = |head: Option<&Value>| {
            if *viewer == Person::Bob {
                head.is_some_and(|head| head["head"].is_null())
            } else {
                is_at(head, reply)
            }
        };
        socket.until(|learned| learned.contains_key(&profile) && is_told(learned.get(&thread))).await;
    }
    let last = world.post(Person::Ann, lobby, "message", None, json!({ "text": "The end" })).await;
    let mut answers = Vec::new();
    for (viewer, socket) in &mut sockets {
        let viewer = *viewer;
        socket.until(|learned| is_at(learned.get(&room), last)).await;
        let text = socket.take(&[]);
        answers.push(Answer { to: viewer, kind: LIVE.into(), request: LIVE.into(), is_granted: true, text });
    }
    // They stay connected: otherwise a timer would decide whether later answers come from memory or from the store.
    world.sockets = sockets;
    answers
}

/// Sends the frames that change nothing.
pub(super) async fn read(world: &World, known: &Landmarks, viewer: Person) -> Vec<Answer> {
    world.next_chapter();
    let Landmarks { ann, room, hidden: [_, reply, last], .. } = known;
    let mut socket = Socket::connect(world, viewer, json!({ room: { "after": 0 } })).await;
    let mut answers = vec![answer(viewer, &json!({ "type": "identify" }), &Value::Null, socket.take(&[]))];
    let requests = [
        json!({ "type": "open", "id": 1, "room": room, "after": 0 }),
        json!({ "type": "close", "id": 2, "room": room }),
        json!({ "type": "open", "id": 3, "room": room }),
        json!({ "type": "close", "id": 4, "room": room }),
        json!({ "type": "history", "id": 5, "room": room, "limit": 200 }),
        json!({ "type": "history", "id": 6, "room": room, "from": { "around": reply }, "limit": 3 }),
        json!({ "type": "history", "id": 7, "room": room, "from": { "before": last } }),
        json!({ "type": "watch", "users": [ann] }),
    ];
    for request in requests {
        let reply =
            socket.ask(world, request.clone(), &["opened", "closed", "page", "presence", "error"]).await;
        socket.receive_entries(&reply).await;
        answers.push(answer(viewer, &request, &reply, socket.take(UNASKED)));
    }

    let resume = json!({ room: { "after": 0, "open": true } });
    let mut socket = Socket::connect(world, viewer, resume.clone()).await;
    let outcome = |learned: &BTreeMap<String, Value>| {
        let mut frames = learned.keys().filter_map(|what| serde_json::from_str::<Value>(what).ok());
        frames.find(|frame| frame["type"] == "opened" || frame["type"] == "closed")
    };
    socket.until(|learned| outcome(learned).is_some()).await;
    let reply = outcome(&socket.learned).unwrap();
    socket.receive_entries(&reply).await;
    answers.push(answer(
        viewer,
        &json!({ "type": "identify", "resume": resume }),
        &reply,
        socket.take(UNASKED),
    ));
    answers.extend(read_view(world, known, viewer).await);
    answers
}

/// Each answer is the whole view after a request.
async fn read_view(world: &World, known: &Landmarks, viewer: Person) -> Vec<Answer> {
    let (mut socket, mut view, mut answers) = (Socket::open(world).await, View::default(), Vec::new());
    let open = |thread: Option<u64>| json!({ "type": "open", "id": 1, "room": known.room, "messages": 500, "thread": thread });
    for request in [
        json!({ "type": "identify", "token": world.user(viewer).token, "view": { "rooms": 1 } }),
        json!({ "type": "view", "rooms": 100, "inbox": 100, "threads": 100, "drafts": true, "later": true, "settings": true }),
        open(None),
        open(Some(known.hidden[0])),
    ] {
        let mut reply = socket.ask(world, request.clone(), &["view", "error"]).await;
        while reply["type"] != "error" {
            if reply["type"] == "view" {
                view.apply(serde_json::from_value(reply.clone()).unwrap());
            }
            if reply["complete"] == true {
                break;
            }
            reply = socket.next().await;
        }
        if request["type"] != "identify" {
            let text = format!("{} {}", reply["code"], json!(view.items));
            answers.push(Answer { kind: "view".into(), ..answer(viewer, &request, &reply, text) });
        }
    }
    answers
}

/// Sends the other frames.
pub(super) async fn change(world: &World, known: &Landmarks, viewer: Person) -> Vec<Answer> {
    world.next_chapter();
    let mut socket = Socket::connect(world, viewer, json!({})).await;
    let read = json!({ "type": "read", "room": known.room, "seq": known.hidden[0] });
    let reply = socket.ask(world, read.clone(), &["read_mark", "error"]).await;
    let mut answers = vec![answer(viewer, &read, &reply, reply.to_string())];
    for mut send in amendments(known) {
        (send["type"], send["room"]) = ("send".into(), known.room.as_str().into());
        let reply = socket.ask(world, send.clone(), &["ack", "refused"]).await;
        answers.push(answer(viewer, &send, &reply, reply.to_string()));
    }
    answers
}
