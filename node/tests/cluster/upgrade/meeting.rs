//! Two people on servers of different versions use what servers tell each other about.

use std::{collections::BTreeMap, time::Duration};

use client::{Rest, net::Socket, rest::HttpMethod};
use protocol::{
    Body, ClientFrame, CloseCode, Encoding, Incarnation, Kind, RoomId, Seq, ServerFrame, UserId, WriterId,
    client::{Open, PresenceStatus, Read, Resume, Send, Status, Typing, Watch},
    server::Heads,
};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::support::{
    CANARY, PASSWORD, Server, end, frame_that, on, socket,
    uploads::{Upload, link, open, send_file},
    within,
};

/// Between two signs of typing, which may be lost.
const TYPING_AGAIN: Duration = Duration::from_secs(1);
/// Bytes that a server stores of an upload before its connection ends.
const PART: usize = 5 * 1024 * 1024;

/// Somebody's socket on one server, with one room open.
struct Participant {
    person: Rest,
    socket: Socket,
    encoding: Encoding,
    room: RoomId,
    incarnation: Incarnation,
    /// The last entry that came.
    position: Seq,
    sent: u64,
}

impl Participant {
    async fn enter(person: Rest, encoding: Encoding, room: RoomId) -> Self {
        let (mut socket, _) = socket(&person, encoding, BTreeMap::new()).await;
        socket
            .send(&ClientFrame::Open(Open {
                id: 1,
                room,
                after: None,
                incarnation: None,
                check: None,
                messages: None,
                thread: None,
            }))
            .await
            .unwrap();
        let (incarnation, position) = opened(&mut socket, room).await;
        Self { person, socket, encoding, room, incarnation, position, sent: 0 }
    }

    /// Goes on where it was, on another server.
    async fn move_to(&mut self, server: &Server) {
        let resume =
            Resume { after: self.position, open: true, incarnation: Some(self.incarnation), check: None };
        self.person = on(server, &self.person);
        (self.socket, _) = socket(&self.person, self.encoding, BTreeMap::from([(self.room, resume)])).await;
        assert_eq!(opened(&mut self.socket, self.room).await, (self.incarnation, self.position));
    }

    fn user(&self) -> UserId {
        self.person.session().user.id
    }

    /// Says something; gives its place in the log.
    async fn say(&mut self, text: &str) -> Seq {
        self.sent += 1;
        // A writer belongs to one user: this user has no other.
        let (room, writer, n) = (self.room, WriterId::from_u128(self.user().as_u128()), self.sent);
        let body = Body::text(&format!("{CANARY} {text}")).unwrap();
        let send = Send {
            room,
            writer,
            n,
            kind: Kind::Message,
            target: None,
            body,
            traceparent: None,
            seen: None,
            is_keyed: false,
        };
        self.socket.send(&ClientFrame::Send(send)).await.unwrap();
        let mut acknowledged = None;
        while acknowledged.is_none_or(|seq| self.position < seq) {
            match self.next().await {
                ServerFrame::Ack(ack) => acknowledged = Some(ack.seq),
                ServerFrame::Refused(refused) => panic!("{refused:?}"),
                _ => {}
            }
        }
        self.position
    }

    /// Receives the room up to this entry.
    async fn hear(&mut self, upto: Seq) {
        while self.position < upto {
            self.next().await;
        }
    }

    /// The next frame. Entries have to go on where the last ones ended.
    async fn next(&mut self) -> ServerFrame {
        let frame = frame_that(&mut self.socket, Some).await;
        if let ServerFrame::Entries(entries) = &frame {
            for entry in &entries.entries {
                assert_eq!(entry.seq, self.position + 1, "{entries:?}");
                self.position = entry.seq;
            }
        }
        frame
    }

    /// Waits until somebody is seen like this.
    async fn see(&mut self, user: UserId, status: PresenceStatus) {
        let is_it = |frame| match frame {
            ServerFrame::Presence(presence) => {
                presence.users.iter().any(|seen| (seen.user, seen.status) == (user, status)).then_some(())
            }
            _ => None,
        };
        while is_it(self.next().await).is_none() {}
    }
}

/// Where a stream begins.
async fn opened(socket: &mut Socket, room: RoomId) -> (Incarnation, Seq) {
    frame_that(socket, |frame| match frame {
        ServerFrame::Opened(opened) if opened.room == room => Some((opened.incarnation, opened.after)),
        _ => None,
    })
    .await
}

/// The answer to a request that has to succeed.
async fn ask(person: &Rest, method: HttpMethod, path: &str, body: Option<Value>) -> Value {
    person.call(method, path, body).await.unwrap().parse().unwrap_or_else(|error| panic!("{path}: {error:#}"))
}

/// Alice on one server and bob on another use what all releases have.
pub(super) async fn meet(here: &Server, there: &Server, meeting: u32) {
    let alice = here.user(&format!("alice-{meeting}")).await;
    let bob = there.user(&format!("bob-{meeting}")).await;
    let (alices, bobs) = (alice.session().user.id, bob.session().user.id);

    // Either server knows who signed in at the other.
    there.rest().sign_in(&format!("alice-{meeting}"), PASSWORD).await.unwrap();
    let bob = on(there, &on(here, &bob).refresh().await.unwrap());
    let public = alice.create_room("public").await.unwrap();
    bob.join(public).await.unwrap();
    let entries = format!("/v1/rooms/{public}/entries");
    let said = json!({ "kind": "message", "body": { "text": CANARY } });
    let said = ask(&bob, HttpMethod::POST, &entries, Some(said)).await;
    assert_eq!(alice.log(public).await.unwrap().last().unwrap().seq, said["seq"].as_u64().unwrap());

    let direct = ask(&alice, HttpMethod::PUT, &format!("/v1/direct/{bobs}"), None).await;
    let same = ask(&bob, HttpMethod::PUT, &format!("/v1/direct/{alices}"), None).await;
    assert_eq!(direct["id"], same["id"]);
    let direct: RoomId = direct["id"].as_str().unwrap().parse().unwrap();
    let mut alice = Participant::enter(alice, Encoding::Json, direct).await;
    let mut bob = Participant::enter(bob, Encoding::MessagePack, direct).await;
    bob.hear(alice.say("hello").await).await;
    alice.hear(bob.say("hello yourself").await).await;

    alice.socket.send(&ClientFrame::Watch(Watch { users: vec![bobs] })).await.unwrap();
    alice.see(bobs, PresenceStatus::Online).await;
    bob.socket.send(&ClientFrame::Status(Status { status: PresenceStatus::Away })).await.unwrap();
    alice.see(bobs, PresenceStatus::Away).await;
    within("a sign of typing", async {
        loop {
            bob.socket.send(&ClientFrame::Typing(Typing { room: direct })).await.unwrap();
            let typing = async { while !matches!(alice.next().await, ServerFrame::Typing(_)) {} };
            if timeout(TYPING_AGAIN, typing).await.is_ok() {
                return;
            }
        }
    })
    .await;

    // Bob's other device, where the room is not open.
    let (mut other, _) = socket(&on(here, &bob.person), Encoding::Json, BTreeMap::new()).await;
    // The server may tell a device of later marks only when the user's home knows it.
    let first = bob.position + 1;
    within("a read mark", async {
        loop {
            bob.hear(alice.say("are you there?").await).await;
            bob.socket
                .send(&ClientFrame::Read(Read { room: direct, seq: bob.position, thread: None }))
                .await
                .unwrap();
            // On a busy machine, it is that of an earlier round.
            let mark = frame_that(&mut other, |frame| match frame {
                ServerFrame::ReadMark(mark) => (mark.room == direct && mark.seq >= first).then_some(()),
                _ => None,
            });
            if timeout(TYPING_AGAIN, mark).await.is_ok() {
                return;
            }
        }
    })
    .await;
    let said = alice.say("are you there?").await;
    frame_that(&mut other, |frame| match frame {
        ServerFrame::Heads(heads) => {
            heads.rooms.iter().any(|head| head.room == direct && head.head == said).then_some(())
        }
        _ => None,
    })
    .await;

    for server in [there, here] {
        let missed = [bob.say("one").await, bob.say("two").await];
        alice.move_to(server).await;
        alice.hear(missed[1]).await;
    }

    alice.socket.send(&ClientFrame::Watch(Watch { users: vec![bobs] })).await.unwrap();
    ask(&on(here, &bob.person), HttpMethod::DELETE, "/v1/sessions", None).await;
    for socket in [&mut bob.socket, &mut other] {
        assert_eq!(end(socket).await.0, Some(CloseCode::SignedOut.code()));
    }
    alice.see(bobs, PresenceStatus::Offline).await;
}

/// Carol on one server and dave on another use mentions, threads and files.
pub(super) async fn meet_with_mentions_threads_and_files(here: &Server, there: &Server, meeting: u32) {
    let carol = here.user(&format!("carol-{meeting}")).await;
    let dave = there.user(&format!("dave-{meeting}")).await;
    let room = carol.create_room("newer").await.unwrap();
    dave.join(room).await.unwrap();
    let entries = format!("/v1/rooms/{room}/entries");
    let post = async |person, entry| {
        ask(person, HttpMethod::POST, &entries, Some(entry)).await["seq"].as_u64().unwrap()
    };

    // Neither has the room open.
    let (mut carols, _) = socket(&carol, Encoding::Json, BTreeMap::new()).await;
    let (mut daves, _) = socket(&dave, Encoding::Json, BTreeMap::new()).await;
    for socket in [&mut carols, &mut daves] {
        // A session is told of replies only after its first heads.
        heads_that(socket, |heads| heads.rooms.iter().any(|head| head.room == room)).await;
    }
    let body = json!({ "text": CANARY, "mentions": { "users": [dave.session().user.id] } });
    let root = post(&carol, json!({ "kind": "message", "body": body })).await;
    heads_that(&mut daves, |heads| {
        heads.rooms.iter().any(|head| (head.room, head.unread, head.mentions) == (room, 1, 1))
    })
    .await;
    let body = json!({ "text": CANARY, "thread": true });
    let reply = post(&dave, json!({ "kind": "reply", "target": root, "body": body })).await;
    heads_that(&mut carols, |heads| {
        heads
            .threads
            .iter()
            .any(|thread| (thread.room, thread.root, thread.head) == (room, root, Some(reply)))
    })
    .await;

    // One server begins the upload and makes the file's address; the other finishes it and serves the file.
    let bytes: Vec<u8> = (0..PART + 1_000).map(|place| (place as u32 % 251 + meeting) as u8).collect();
    let upload = Upload::begin(here, &carol, room, "film.bin", bytes.len()).await;
    drop(upload.append_part(here, &bytes, 0, PART).await);
    assert_eq!(upload.append(there, &bytes, PART).await.status, 204);
    let file = upload.file(there).await;
    let seq = send_file(&carol, room, &file).await;
    let link = link(&on(here, &dave), room, seq, &file).await.unwrap();
    // Not assert_eq: it would print all bytes.
    assert!(open(there, link["url"].as_str().unwrap()).await.body == bytes);
}

/// A deleted mention stops counting on the other server, whichever version owns the room.
pub(super) async fn delete_unread_messages(here: &Server, there: &Server, meeting: u32) {
    let erin = here.user(&format!("erin-{meeting}")).await;
    let frank = there.user(&format!("frank-{meeting}")).await;
    let (mut franks, _) = socket(&frank, Encoding::Json, BTreeMap::new()).await;
    // Each is placed on any server.
    for _ in 0..3 {
        let room = erin.create_room("deletions").await.unwrap();
        frank.join(room).await.unwrap();
        let entries = format!("/v1/rooms/{room}/entries");
        let post =
            async |entry| ask(&erin, HttpMethod::POST, &entries, Some(entry)).await["seq"].as_u64().unwrap();
        let body = json!({ "text": CANARY, "mentions": { "users": [frank.session().user.id] } });
        let target = post(json!({ "kind": "message", "body": body })).await;
        let last = post(json!({ "kind": "deletion", "target": target, "body": {} })).await;
        heads_that(&mut franks, |heads| {
            heads
                .rooms
                .iter()
                .any(|head| (head.room, head.head, head.unread, head.mentions) == (room, last, 0, 0))
        })
        .await;
    }
}

async fn heads_that(socket: &mut Socket, holds: impl Fn(&Heads) -> bool) {
    frame_that(socket, |frame| matches!(frame, ServerFrame::Heads(heads) if holds(&heads)).then_some(()))
        .await;
}
