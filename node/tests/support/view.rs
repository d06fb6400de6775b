//! A client that shows a view, and what has to hold for it on one server and in a cluster: the [`scenarios`], and [`random`] changes.

pub(crate) mod random;
pub(crate) mod scenarios;

use std::time::Duration;

use client::{
    Rest,
    net::{Message, Received, Socket},
    rest::HttpMethod,
};
use protocol::{Encoding, RoomId, Seq, ServerFrame, UserId, WriterId, server::Refused, view::View};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout, timeout_at};

use super::{PATIENCE, Server, on};

/// A connection with a view.
pub(crate) struct Viewer {
    socket: Socket,
    pub(crate) view: View,
    /// The size of the `view` frames that have come, as JSON.
    pub(crate) bytes: usize,
    /// The other frames that have come.
    pub(crate) frames: Vec<ServerFrame>,
    answers: usize,
}

/// The request of a client that shows all lists.
pub(crate) fn everything() -> Value {
    json!({ "rooms": 100, "inbox": 100, "threads": 100, "drafts": true, "later": true, "settings": true })
}

impl Viewer {
    /// Connects, and waits for the snapshot of all lists.
    pub(crate) async fn connect(person: &Rest) -> Self {
        Self::resume(person, everything(), View::default()).await
    }

    /// The same for a client that has these items.
    pub(crate) async fn resume(person: &Rest, mut request: Value, view: View) -> Self {
        request["known"] = view.known().into();
        let socket = Socket::connect(person.server(), Encoding::Json, "").await.unwrap();
        let mut viewer = Self { socket, view, bytes: 0, frames: Vec::new(), answers: 0 };
        let token = &person.session().access_token;
        viewer.ask(json!({ "type": "identify", "token": token, "view": request })).await;
        viewer
    }

    pub(crate) async fn send(&mut self, frame: Value) {
        self.socket.send_raw(Message::text(frame.to_string())).await.unwrap();
    }

    /// Sends a request, and waits until its items are complete.
    pub(crate) async fn ask(&mut self, request: Value) {
        let (before, what) = (self.answers, format!("the answer to {}", request["type"]));
        self.send(request).await;
        self.until(&what, |viewer| (viewer.answers > before).then_some(())).await;
    }

    pub(crate) async fn open(&mut self, room: RoomId, thread: Option<Seq>) {
        self.ask(json!({ "type": "open", "id": 1, "room": room, "thread": thread, "messages": 500 })).await;
    }

    /// Sends an entry with a key, and waits for the answer.
    pub(crate) async fn post(&mut self, key: WriterId, mut entry: Value) -> Result<Seq, Box<Refused>> {
        (entry["type"], entry["key"]) = ("send".into(), json!(key));
        let before = self.frames.len();
        self.send(entry).await;
        let answer = |frame: &ServerFrame| match frame {
            ServerFrame::Ack(ack) if ack.writer == key => Some(Ok(ack.seq)),
            ServerFrame::Refused(refused) if refused.writer == key => Some(Err(Box::new(refused.clone()))),
            _ => None,
        };
        self.until("the answer to a send", |viewer| viewer.frames[before..].iter().find_map(answer)).await
    }

    /// The item with this key, or null.
    pub(crate) fn item(&self, key: &str) -> &Value {
        self.view.items.get(key).unwrap_or_default()
    }

    /// Waits until an item has these fields, or is gone if they are null.
    pub(crate) async fn shows(&mut self, key: &str, fields: Value) {
        self.until(&format!("{key} with {fields}"), |viewer| has(viewer.item(key), &fields).then_some(()))
            .await;
    }

    pub(crate) async fn until<T>(&mut self, what: &str, pick: impl Fn(&Self) -> Option<T>) -> T {
        let deadline = Instant::now() + PATIENCE;
        loop {
            if let Some(found) = pick(self) {
                return found;
            }
            let is_late = timeout_at(deadline, self.receive()).await.is_err();
            assert!(!is_late, "{what} did not come: {:#}\n{:?}", json!(self.view.items), self.frames);
        }
    }

    /// Takes frames until none has come for this time.
    pub(crate) async fn settle(&mut self, quiet: Duration) {
        while timeout(quiet, self.receive()).await.is_ok() {}
    }

    async fn receive(&mut self) {
        match self.socket.receive().await {
            Received::Frame(frame) => match *frame {
                ServerFrame::View(changes) => {
                    self.bytes += json!(changes).to_string().len();
                    self.answers += usize::from(changes.complete);
                    self.view.apply(*changes);
                }
                other => self.frames.push(other),
            },
            Received::Alive => {}
            other => panic!("no frame but {other:?}, after {:?}", self.frames),
        }
    }
}

/// Whether a value has all that `part` has.
fn has(value: &Value, part: &Value) -> bool {
    match (value, part) {
        (Value::Object(_), Value::Object(fields)) => {
            fields.iter().all(|(name, field)| has(&value[name], field))
        }
        (Value::Array(all), Value::Array(parts)) => {
            all.len() == parts.len() && all.iter().zip(parts).all(|(value, part)| has(value, part))
        }
        _ => value == part,
    }
}

/// Three people in one room, each on one of the servers.
pub(crate) struct Team {
    pub(crate) ada: Rest,
    pub(crate) bob: Rest,
    pub(crate) eve: Rest,
    /// Ada on Bob's server.
    pub(crate) ada_elsewhere: Rest,
    pub(crate) room: RoomId,
}

impl Team {
    /// Their names end with `suffix`.
    pub(crate) async fn create(servers: [&Server; 3], suffix: &str) -> Self {
        let person = async |place: usize, name: &str| servers[place].user(&format!("{name}{suffix}")).await;
        let (ada, bob, eve) = tokio::join!(person(0, "ada"), person(1, "bob"), person(2, "eve"));
        let room = bob.create_room("Garden").await.unwrap();
        for member in [&ada, &eve] {
            member.join(room).await.unwrap();
        }
        Self { ada_elsewhere: on(servers[1], &ada), ada, bob, eve, room }
    }
}

pub(crate) fn id(person: &Rest) -> UserId {
    person.session().user.id
}

/// Sends a request such as `PUT /v1/me/status`, and returns the status and the body of the response.
pub(crate) async fn attempt(person: &Rest, request: &str, body: Value) -> (u16, Value) {
    let (method, path) = request.split_once(' ').unwrap();
    let body = Some(body).filter(|body| !body.is_null());
    let answer = person.call(method.parse::<HttpMethod>().unwrap(), path, body).await.unwrap();
    (answer.status, answer.body)
}

/// The same for a request that has to succeed.
pub(crate) async fn call(person: &Rest, request: &str, body: Value) -> Value {
    let (status, body) = attempt(person, request, body).await;
    assert!(status < 300, "{request}: {body}");
    body
}

pub(crate) async fn post(person: &Rest, room: RoomId, kind: &str, target: Option<Seq>, body: Value) -> Seq {
    let entry = json!({ "kind": kind, "target": target, "body": body });
    call(person, &format!("POST /v1/rooms/{room}/entries"), entry).await["seq"].as_u64().unwrap()
}

pub(crate) async fn say(person: &Rest, room: RoomId, text: &str) -> Seq {
    post(person, room, "message", None, json!({ "text": text })).await
}

pub(crate) async fn mention(person: &Rest, room: RoomId, other: &Rest) -> Seq {
    post(person, room, "message", None, json!({ "text": "Look", "mentions": { "users": [id(other)] } })).await
}
