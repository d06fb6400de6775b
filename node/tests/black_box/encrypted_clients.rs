//! The Rust SDK in encrypted rooms.

mod files;

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::PathBuf,
    sync::{Arc, Mutex},
};

use client::{
    Bot, BotAnswer, BotMessage, Client, ClientBuilder, Encryption, Event, Events, Rest,
    client::Entries,
    encryption::{AccountStatus, EntryState},
    events::Ending,
    messages::messages,
    observe::{Observed, Observer},
    record::Outcome,
    rest::HttpMethod,
    timeline::Timeline,
};
use protocol::{Body, ClientFrame, Entry, ErrorCode, Kind, RoomId, Seq, UserId, encryption::is_sealed};
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::support::{HIGH_LIMITS, PASSWORD, Server, until, within};

/// One sign-in.
struct TestDevice {
    rest: Rest,
    keys: Encryption,
    /// The bodies that its clients have put on the wire.
    sent: Arc<Mutex<Vec<Body>>>,
}

impl TestDevice {
    fn new(server: &Server, rest: Rest) -> Self {
        Self {
            keys: Encryption::new(&rest, server.folder().join("keys")).unwrap(),
            rest,
            sent: Arc::default(),
        }
    }

    fn user(&self) -> UserId {
        self.rest.session().user.id
    }

    fn folder(&self, server: &Server) -> PathBuf {
        server.folder().join("keys").join(self.rest.session().device.to_string())
    }

    /// Returns the recovery code.
    async fn create_keys(&self) -> String {
        match self.keys.device().await.unwrap().create_keys().await.unwrap() {
            AccountStatus::Ready { recovery_code: Some(code), .. } => code,
            other => panic!("{other:?}"),
        }
    }

    fn builder(&self) -> ClientBuilder {
        let sent = Arc::clone(&self.sent);
        let observer = Observer::new(move |observed| {
            if let Observed::Sent(ClientFrame::Send(send)) = observed {
                sent.lock().unwrap().push(send.body.clone());
            }
        });
        Client::builder(self.rest.clone()).encryption(self.keys.clone()).observer(observer)
    }

    fn client(&self) -> Client {
        self.builder().start().unwrap()
    }

    async fn post(&self, path: &str, body: Value) -> Value {
        self.rest.fetch(HttpMethod::POST, path, Some(body)).await.unwrap()
    }

    async fn texts(&self, room: RoomId) -> Vec<String> {
        let log = self.keys.open(room, self.rest.log(room).await.unwrap()).await.unwrap();
        log.iter().filter(|one| one.entry.kind.is_message()).map(|one| text_of(&one.entry)).collect()
    }

    fn assert_sent_no_secret(&self) {
        let sent = self.sent.lock().unwrap();
        assert!(sent.iter().any(is_sealed) && sent.iter().all(|body| !body.as_json().contains("secret")));
    }
}

/// Ada and Bob, who have keys, in a private room.
struct Pair {
    server: Server,
    ada: TestDevice,
    bob: TestDevice,
    bobs_code: String,
    room: RoomId,
}

impl Pair {
    async fn start() -> Self {
        let requests = [
            ("LIMITS__REQUESTS_PER_USER_PER_SECOND", "5000"),
            ("LIMITS__REQUESTS_PER_ADDRESS_PER_SECOND", "5000"),
        ];
        let server = Server::start(&[HIGH_LIMITS, &requests].concat());
        let ada = TestDevice::new(&server, server.user("ada").await);
        let bob = TestDevice::new(&server, server.user("bob").await);
        ada.create_keys().await;
        let room = ada
            .post("/v1/rooms", json!({ "name": "Plans", "visibility": "private", "history": "all" }))
            .await;
        let room = room["id"].as_str().unwrap().parse().unwrap();
        ada.post(&format!("/v1/rooms/{room}/members/{}/invite", bob.user()), json!({})).await;
        bob.rest.join(room).await.unwrap();
        Self { bobs_code: bob.create_keys().await, server, ada, bob, room }
    }

    async fn encrypt(&self) {
        self.ada.keys.device().await.unwrap().encrypt(self.room, &[self.bob.user()]).await.unwrap();
    }

    async fn renew(&self) {
        self.ada.keys.device().await.unwrap().renew(self.room).await.unwrap();
    }

    async fn bobs_new_device(&self) -> TestDevice {
        TestDevice::new(&self.server, self.server.rest().sign_in("bob", PASSWORD).await.unwrap())
    }

    /// With its own lock, as another process would.
    async fn recover(&self, device: &TestDevice) {
        let other = TestDevice::new(&self.server, device.rest.clone());
        other.keys.device().await.unwrap().recover(&self.bobs_code).await.unwrap();
    }

    fn queue(&self, client: &Client, text: &str) -> usize {
        client.try_send(self.room, Kind::Message, None, Body::text(text).unwrap()).unwrap()
    }

    async fn say(&self, client: &Client, text: &str) -> Seq {
        stored(client, self.queue(client, text)).await
    }

    async fn send(&self, client: &Client, kind: Kind, target: Seq, body: Value) -> Seq {
        stored(client, client.try_send(self.room, kind, Some(target), Body::new(&body).unwrap()).unwrap())
            .await
    }
}

async fn stored(client: &Client, message: usize) -> Seq {
    match within("an answer", client.wait_answered(message)).await.unwrap() {
        Outcome::Acked(seq) | Outcome::Stored(Some(seq)) => seq,
        other => panic!("{other:?}"),
    }
}

fn text_of(entry: &Entry) -> String {
    let body: Value = entry.body.as_ref().map(|body| body.parse().unwrap()).unwrap_or_default();
    body["text"].as_str().unwrap_or("(none)").to_owned()
}

async fn next_from(entries: &mut Entries, user: UserId) -> Entry {
    loop {
        let entry = within("an entry", entries.wait_next()).await.unwrap();
        if entry.kind.is_message() && entry.from == user {
            return entry;
        }
    }
}

async fn follow(events: &mut Events, timeline: &mut Timeline, is_done: impl Fn(&Timeline) -> bool) {
    while !is_done(timeline) {
        match within("an event", events.next()).await.unwrap() {
            Event::Received(frame) => _ = timeline.apply(&frame),
            Event::Opened { entries, .. } => timeline.update(&entries),
            _ => {}
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn all_kinds_of_entries_are_sealed_from_the_moment_that_encryption_is_switched_on() {
    let pair = Pair::start().await;
    let (room, ada, bob) = (pair.room, pair.ada.client(), pair.bob.client());
    let (mut events, mut timeline) = (bob.events(), Timeline::new(room));
    bob.open(room);
    pair.say(&ada, "before").await;
    pair.encrypt().await;
    let first = pair.say(&ada, "secret").await;
    let regretted = pair.say(&ada, "secret mistake").await;
    pair.send(&ada, Kind::Edit, first, json!({ "text": "secret, edited" })).await;
    pair.send(&ada, Kind::Reaction, first, json!({ "emoji": "👍" })).await;
    pair.send(&ada, Kind::Deletion, regretted, json!({})).await;
    let too_long = pair.queue(&ada, &"secret".repeat(2_500));
    let last = pair
        .send(&ada, Kind::Reply, first, json!({ "text": "secret reply", "thread": true, "state": "waiting" }))
        .await;
    assert_eq!(ada.outcome(too_long), Outcome::Refused(ErrorCode::TooLarge));

    follow(&mut events, &mut timeline, |timeline| timeline.state(last) == EntryState::Decrypted).await;
    let shown = messages(&timeline, &[], pair.bob.user());
    let texts: Vec<&str> = shown.iter().map(|message| message.text.as_str()).collect();
    assert_eq!(texts, ["before", "secret, edited", "", "secret reply"]);
    assert_eq!((shown[1].reactions.len(), shown[3].thread.unwrap().root), (1, first));
    let current = pair.bob.keys.messages(room, &[first]).await.unwrap();
    assert_eq!(text_of(&current[0].entry.entry), "secret, edited");
    pair.ada.assert_sent_no_secret();

    let without_keys = Client::builder(pair.ada.rest.clone()).start().unwrap();
    let refused =
        within("a refusal", without_keys.wait_answered(pair.queue(&without_keys, "clear"))).await.unwrap();
    assert_eq!(refused, Outcome::Refused(ErrorCode::Encrypted));
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_are_stored_once_and_in_order_through_new_keys_and_restarts() {
    let mut pair = Pair::start().await;
    pair.encrypt().await;
    let file = pair.server.folder().join("unsent.json");
    let texts: Vec<String> = (0..120).map(|number| format!("secret {number}")).collect();
    let mut client = pair.bob.builder().queue_file(&file).start().unwrap();
    for (round, texts) in texts.chunks(20).enumerate() {
        pair.say(&client, &texts[0]).await;
        pair.renew().await;
        let queued: Vec<usize> = texts[1..].iter().map(|text| pair.queue(&client, text)).collect();
        within("the file", client.saved()).await;
        if round % 2 == 0 {
            stored(&client, queued[0]).await;
        }
        drop(client);
        if round == 2 {
            pair.server.kill();
            pair.server.run();
        }
        pair.renew().await;
        let mut next = None;
        until("the file's lock", || {
            next = pair.bob.builder().queue_file(&file).start().ok();
            next.is_some()
        })
        .await;
        client = next.unwrap();
    }
    within("all answers", client.wait_settled()).await.unwrap();
    assert_eq!((client.pending(), pair.ada.texts(pair.room).await), (Vec::new(), texts));
    pair.bob.assert_sent_no_secret();
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_of_an_earlier_process_are_not_repeated_in_the_clear() {
    let pair = Pair::start().await;
    let (writer, room) = (client::builder::random_writer(), pair.room);
    let bodies = ["secret, but stored", "secret"].map(|text| Body::text(text).unwrap());
    pair.bob
        .post(
            &format!("/v1/rooms/{room}/entries"),
            json!({ "kind": "message", "body": bodies[0], "writer": writer, "n": 1 }),
        )
        .await;
    let messages = [1, 2].map(|n| json!({ "n": n, "kind": "message", "body": bodies[n - 1].as_json() }));
    let queue = json!({ "room": room, "writer": writer, "stored_upto": 0, "messages": messages });
    let file = pair
        .server
        .write_file("unsent.json", &json!({ "user": pair.bob.user(), "queues": [queue] }).to_string());
    pair.encrypt().await;
    let client = pair.bob.builder().queue_file(file).start().unwrap();
    within("all answers", client.wait_settled()).await.unwrap();
    assert_eq!(client.pending(), []);
    assert_eq!(pair.ada.texts(room).await, ["secret, but stored", "secret"]);
    pair.bob.assert_sent_no_secret();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_locked_device_works_in_other_rooms_and_catches_up_when_it_gets_its_keys() {
    let pair = Pair::start().await;
    pair.encrypt().await;
    let (ada, laptop) = (pair.ada.client(), pair.bobs_new_device().await);
    let mut adas_entries = ada.entries(pair.room, Some(0));
    let first = pair.say(&ada, "secret").await;
    let client = laptop.client();
    let (mut events, mut timeline) = (client.events(), Timeline::new(pair.room));
    client.open(pair.room);
    follow(&mut events, &mut timeline, |timeline| timeline.state(first) == EntryState::Waiting).await;
    assert_eq!(timeline.get(first).unwrap().body, None);
    pair.queue(&client, "secret answer");

    let guard = laptop.keys.device().await.unwrap();
    let other = laptop.rest.create_room("Open").await.unwrap();
    client.try_send(other, Kind::Message, None, Body::text("clear").unwrap()).unwrap();
    assert_eq!(text_of(&next_from(&mut client.entries(other, Some(0)), laptop.user()).await), "clear");
    drop(guard);

    pair.recover(&laptop).await;
    follow(&mut events, &mut timeline, |timeline| timeline.state(first) == EntryState::Decrypted).await;
    assert_eq!(text_of(timeline.get(first).unwrap()), "secret");
    assert_eq!(text_of(&next_from(&mut adas_entries, laptop.user()).await), "secret answer");
    laptop.assert_sent_no_secret();
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_private_and_end_with_their_sign_in() {
    let pair = Pair::start().await;
    pair.encrypt().await;
    pair.bob.post(&format!("/v1/rooms/{}/leave", pair.room), json!({})).await;
    pair.renew().await;
    let Pair { server, ada, bob, .. } = pair;
    let mode = |path: PathBuf| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    let files: Vec<u32> =
        fs::read_dir(ada.folder(&server)).unwrap().map(|file| mode(file.unwrap().path())).collect();
    assert!(files.len() > 2 && files.iter().all(|mode| *mode == 0o600), "{files:?}");
    assert_eq!(mode(ada.folder(&server)), 0o700);
    assert!(Client::builder(bob.rest.clone()).encryption(ada.keys.clone()).start().is_err());

    let client = ada.client();
    within("the connection", client.wait_connected()).await.unwrap();
    ada.rest.fetch::<Value>(HttpMethod::DELETE, "/v1/sessions/current", None).await.unwrap();
    assert_eq!(within("the end", client.ended()).await, Ending::SignedOut);
    assert!(!ada.folder(&server).exists() && bob.folder(&server).exists());
    let removals = server.folder().join(format!("keys/{}.removals", ada.user()));
    let next = TestDevice::new(&server, server.rest().sign_in("ada", PASSWORD).await.unwrap());
    assert_eq!(mode(removals.clone()), 0o600);
    next.keys.end_sign_in().await.unwrap();
    assert!(!next.folder(&server).exists() && !removals.exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_has_left_a_direct_room_lets_the_recipient_in() {
    let Pair { server, ada, .. } = Pair::start().await;
    let cleo = TestDevice::new(&server, server.user("cleo").await);
    let path = format!("/v1/direct/{}", cleo.user());
    let room: Value = ada.rest.fetch(HttpMethod::PUT, &path, None).await.unwrap();
    let room = room["id"].as_str().unwrap().parse().unwrap();
    ada.keys.device().await.unwrap().encrypt(room, &[cleo.user()]).await.unwrap();
    let say = async |client: &Client, text| {
        stored(client, client.try_send(room, Kind::Message, None, Body::text(text).unwrap()).unwrap()).await
    };
    let writer = ada.client();
    say(&writer, "Goodbye").await;
    ada.post(&format!("/v1/rooms/{room}/leave"), json!({})).await;

    cleo.create_keys().await;
    say(&cleo.client(), "Wait").await;
    assert_eq!(cleo.texts(room).await, ["Goodbye", "Wait"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_can_not_take_back_that_a_room_is_encrypted() {
    let pair = Pair::start().await;
    pair.bob.keys.remember_encrypted(pair.room);
    pair.say(&pair.ada.client(), "under a lock").await;
    let restarted = TestDevice::new(&pair.server, pair.bob.rest.clone());
    assert!(restarted.keys.is_encrypted(pair.room).await.unwrap());
    assert_eq!(restarted.texts(pair.room).await, ["(none)"]);
}

/// Runs a bot that repeats each message, until `story` ends.
async fn with_echo(bot: Bot, room: RoomId, story: impl Future<Output = ()>) {
    let echo = async |message: BotMessage| Ok(Some(BotAnswer::text(&format!("re: {}", message.text))));
    tokio::select! {
        failed = bot.answer(room, echo) => panic!("{failed:?}"),
        () = story => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn two_copies_of_a_bot_answer_once_while_its_room_becomes_encrypted() {
    let pair = Pair::start().await;
    let (room, ada) = (pair.room, pair.ada.client());
    let path = format!(
        "/v1/bots/{}",
        pair.ada.post("/v1/bots", json!({ "name": "echo" })).await["id"].as_str().unwrap()
    );
    pair.ada.rest.fetch::<Value>(HttpMethod::PUT, &format!("{path}/rooms/{room}"), None).await.unwrap();
    let token = pair.ada.post(&format!("{path}/tokens"), json!({ "scopes": ["read", "write"] })).await;
    let rest = pair.server.rest().sign_in_with_token(token["token"].as_str().unwrap()).await.unwrap();
    let copy = || TestDevice::new(&pair.server, rest.clone());
    let (bot, mut entries) = (copy().user(), ada.entries(room, Some(0)));
    copy().create_keys().await;
    let story = Box::pin(async {
        pair.say(&ada, "clear").await;
        next_from(&mut entries, bot).await;
        pair.ada.keys.device().await.unwrap().encrypt(room, &[bot]).await.unwrap();
        let root = pair.say(&ada, "root").await;
        pair.renew().await;
        next_from(&mut entries, bot).await;
        pair.send(&ada, Kind::Reply, root, json!({ "text": "thread", "thread": true })).await;
        assert_eq!(next_from(&mut entries, bot).await.target, Some(root));
    });
    let start = || Bot::with_encryption(copy().keys).unwrap();
    with_echo(start(), room, with_echo(start(), room, story)).await;
    assert_eq!(
        pair.ada.texts(room).await,
        ["clear", "re: clear", "root", "re: root", "thread", "re: thread"]
    );

    pair.say(&ada, "unread").await;
    let error =
        within("the end", Bot::new(rest).unwrap().answer(room, async |_| Ok(None))).await.unwrap_err();
    assert!(error.to_string().contains("with_encryption"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bot_waits_for_the_key_of_a_message_unless_that_is_deleted() {
    let pair = Pair::start().await;
    pair.encrypt().await;
    let (ada, locked) = (pair.ada.client(), pair.bobs_new_device().await);
    let mut entries = ada.entries(pair.room, Some(0));
    let (deleted, kept) = (pair.say(&ada, "deleted").await, pair.say(&ada, "kept").await);
    let (report, mut problems) = watch::channel((None, false));
    let bot = Bot::with_encryption(locked.keys.clone()).unwrap();
    let bot = bot.on_problem(move |problem| _ = report.send((problem.seq, problem.is_skipped)));
    let story = Box::pin(async {
        within("the first wait", problems.wait_for(|last| *last == (Some(deleted), false))).await.unwrap();
        pair.send(&ada, Kind::Deletion, deleted, json!({})).await;
        within("the second wait", problems.wait_for(|last| *last == (Some(kept), false))).await.unwrap();
        pair.recover(&locked).await;
        assert_eq!(text_of(&next_from(&mut entries, locked.user()).await), "re: kept");
    });
    with_echo(bot, pair.room, story).await;
}
