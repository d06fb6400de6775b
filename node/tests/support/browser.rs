//! Sends the requests and frames of the web client.

use client::{
    Rest,
    net::{Message, Received, Socket},
    rest::HttpMethod,
};
use protocol::{Encoding, RoomId, Seq, ServerFrame, UserId, WriterId};
use serde_json::{Value, json};

use super::{
    clients::{frame, frame_that},
    within,
};

/// The socket of a web client.
pub(crate) struct Browser {
    socket: Socket,
    writer: WriterId,
    sent: u64,
    /// How many `latest` frames have come.
    pub(crate) latest: usize,
}

impl Browser {
    /// Connects, and waits for the first heads.
    pub(crate) async fn connect(person: &Rest, writer: WriterId) -> Self {
        let socket = Socket::connect(person.server(), Encoding::Json, "").await.unwrap();
        let mut browser = Self { socket, writer, sent: 0, latest: 0 };
        let token = &person.session().access_token;
        browser.send(json!({ "type": "identify", "token": token, "latest": true })).await;
        assert!(matches!(frame(&mut browser.socket).await, ServerFrame::Welcome(_)));
        browser.expect(|frame| matches!(frame, ServerFrame::Heads(_)).then_some(())).await;
        browser
    }

    pub(crate) async fn send(&mut self, frame: Value) {
        self.socket.send_raw(Message::text(frame.to_string())).await.unwrap();
    }

    /// The first result of `pick`; frames without one are skipped.
    pub(crate) async fn expect<T>(&mut self, mut pick: impl FnMut(ServerFrame) -> Option<T>) -> T {
        within("a frame", async {
            loop {
                match self.socket.receive().await {
                    Received::Frame(frame) => match *frame {
                        ServerFrame::Error(error) => panic!("{error:?}"),
                        ServerFrame::Latest(_) => self.latest += 1,
                        frame => {
                            if let Some(found) = pick(frame) {
                                return found;
                            }
                        }
                    },
                    Received::Alive => {}
                    other => panic!("no frame but {other:?}"),
                }
            }
        })
        .await
    }

    pub(crate) async fn open(&mut self, room: RoomId) {
        self.send(json!({ "type": "open", "id": 1, "room": room })).await;
        self.expect(|frame| matches!(frame, ServerFrame::Opened(_)).then_some(())).await;
    }

    /// Asks for the profile of an author in an open room.
    pub(crate) async fn load_author(&mut self, room: RoomId, author: UserId) {
        self.send(json!({ "type": "authors", "id": 3, "room": room, "users": [author] })).await;
        frame_that(&mut self.socket, |frame| matches!(frame, ServerFrame::Profiles(_)).then_some(())).await;
    }

    /// Types and sends a message. All of them must go to one room.
    pub(crate) async fn say(&mut self, room: RoomId) -> Seq {
        self.send(json!({ "type": "typing", "room": room })).await;
        self.send_entry(room, "message", None, &json!({ "text": "Hello" })).await
    }

    pub(crate) async fn send_entry(
        &mut self,
        room: RoomId,
        kind: &str,
        target: Option<Seq>,
        body: &Value,
    ) -> Seq {
        self.sent += 1;
        let (writer, n) = (self.writer, self.sent);
        let frame = json!({ "type": "send", "room": room, "writer": writer, "n": n, "kind": kind, "target": target, "body": body });
        self.send(frame).await;
        self.expect(|frame| if let ServerFrame::Ack(ack) = frame { Some(ack.seq) } else { None }).await
    }

    /// Waits for an entry of the open room, and marks it as read.
    pub(crate) async fn read(&mut self, room: RoomId, seq: Seq) {
        let has_it = |frame| matches!(frame, ServerFrame::Entries(new) if new.entries.iter().any(|entry| entry.seq == seq));
        self.expect(|frame| has_it(frame).then_some(())).await;
        self.send(json!({ "type": "read", "room": room, "seq": seq })).await;
    }

    pub(crate) async fn await_mark(&mut self, seq: Seq) {
        self.expect(|frame| matches!(frame, ServerFrame::ReadMark(mark) if mark.seq >= seq).then_some(()))
            .await;
    }

    /// Waits for this head of a room that is not open.
    pub(crate) async fn await_head(&mut self, room: RoomId, seq: Seq) {
        let has_it = |frame| matches!(frame, ServerFrame::Heads(heads) if heads.rooms.iter().any(|it| (it.room, it.head) == (room, seq)));
        self.expect(|frame| has_it(frame).then_some(())).await;
    }
}

/// The body of a successful `GET`.
pub(crate) async fn get(person: &Rest, path: &str) -> Value {
    let answer = person.call(HttpMethod::GET, path, None).await.unwrap();
    assert_eq!(answer.status, 200, "{path}: {}", answer.body);
    answer.body
}

/// All pages of a person's rooms.
pub(crate) async fn room_list(person: &Rest) -> Vec<Value> {
    let (mut rooms, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = get(person, &format!("/v1/rooms?limit=100{cursor}")).await;
        rooms.extend(page["items"].as_array().unwrap().iter().cloned());
        let Some(next) = page["next"].as_str() else { return rooms };
        cursor = format!("&cursor={next}");
    }
}
