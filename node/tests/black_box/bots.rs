//! Bots with tokens, on the Rust SDK. Two copies of the example are killed at random moments while people send, and each message gets
//! exactly one answer.

#![expect(clippy::print_stdout, reason = "a run says its seed and its numbers")]

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet, hash_map::RandomState},
    hash::{BuildHasher, Hasher},
    io::{BufRead, BufReader, Read},
    os::unix::process::ExitStatusExt,
    path::Path,
    process::{Child, Command, Stdio},
    sync::{Arc, Mutex},
    thread::JoinHandle,
    time::Duration,
};

use anyhow::bail;
use client::{
    Bot, BotAnswer, BotMessage, Client, Rest,
    rest::{HttpMethod, Refusal},
};
use protocol::{Body, Entry, ErrorCode, Kind, RoomId, Seq, UserId, server::Page};
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::{sync::watch, time::sleep};

use crate::support::{HIGH_LIMITS, POLL, Server, until, within};

/// A copy lives for up to so many messages: twice as many as lie between two saves of its position.
const LIFE_MESSAGES: u64 = 40;
/// People send slowly while the bot is this far behind.
const BACKLOG: usize = 50;
const REFUSED: &str = "the token is wrong, was withdrawn or has expired";

/// A server with a room, its owner, and a bot in it.
struct Desk {
    server: Server,
    ada: Rest,
    room: RoomId,
    bot: BotAccount,
}

struct BotAccount {
    id: UserId,
    token: String,
    /// Where the token is withdrawn.
    path: String,
}

impl BotAccount {
    async fn create(owner: &Rest, name: &str, room: RoomId, scopes: &[&str]) -> Self {
        let ask = async |method, path: &str, body| owner.fetch::<Value>(method, path, body).await.unwrap();
        let bot = ask(HttpMethod::POST, "/v1/bots", Some(json!({ "name": name }))).await;
        let id: UserId = bot["id"].as_str().unwrap().parse().unwrap();
        ask(HttpMethod::PUT, &format!("/v1/bots/{id}/rooms/{room}"), None).await;
        let tokens = format!("/v1/bots/{id}/tokens");
        let made = ask(HttpMethod::POST, &tokens, Some(json!({ "scopes": scopes, "room": room }))).await;
        let field = |name: &str| made[name].as_str().unwrap().to_owned();
        Self { id, token: field("token"), path: format!("{tokens}/{}", field("id")) }
    }
}

impl Desk {
    async fn start() -> Self {
        let requests = [
            ("LIMITS__REQUESTS_PER_USER_PER_SECOND", "5000"),
            ("LIMITS__REQUESTS_PER_ADDRESS_PER_SECOND", "5000"),
        ];
        let server = Server::start(&[HIGH_LIMITS, &requests].concat());
        let ada = server.user("ada").await;
        let room = ada.create_room("Desk").await.unwrap();
        let bot = BotAccount::create(&ada, "desk", room, &["read", "write"]).await;
        Self { server, ada, room, bot }
    }

    async fn post(&self, person: &Rest, kind: &str, target: Option<Seq>, body: Value) -> Seq {
        let (path, entry) = (
            format!("/v1/rooms/{}/entries", self.room),
            json!({ "kind": kind, "target": target, "body": body }),
        );
        person.fetch::<Value>(HttpMethod::POST, &path, Some(entry)).await.unwrap()["seq"].as_u64().unwrap()
    }

    async fn say(&self, person: &Rest, text: &str) -> Seq {
        self.post(person, "message", None, json!({ "text": text })).await
    }

    async fn sign_in(&self, bot: &BotAccount) -> Rest {
        self.server.rest().sign_in_with_token(&bot.token).await.unwrap()
    }

    /// Waits for the answer to the newest message.
    async fn answered(&self, seq: Seq) {
        let path = format!("/v1/rooms/{}/entries?limit=1", self.room);
        let newest = async || self.ada.fetch::<Page>(HttpMethod::GET, &path, None).await.unwrap();
        let is_answer = |entry: &Entry| entry.from == self.bot.id && entry.target == Some(seq);
        within("the answer", async {
            while !newest().await.entries.iter().any(is_answer) {
                sleep(POLL).await;
            }
        })
        .await;
    }

    async fn withdraw(&self) {
        self.ada.fetch::<Value>(HttpMethod::DELETE, &self.bot.path, None).await.unwrap();
    }

    fn key(&self, seq: Seq) -> String {
        format!("{}-{}-{seq}", self.bot.id, self.room)
    }
}

fn body_of(entry: &Entry) -> Value {
    entry.body.as_ref().unwrap().parse().unwrap()
}

fn text_of(entry: &Entry) -> String {
    body_of(entry)["text"].as_str().unwrap().to_owned()
}

/// How often the handler has run for each key.
type Handled = Arc<Mutex<BTreeMap<String, usize>>>;

/// One process of the example. Killed when dropped.
struct BotProcess {
    child: Child,
    /// For how many messages the handler has begun, and the last key.
    progress: watch::Receiver<(u64, String)>,
    reader: Option<JoinHandle<()>>,
}

impl BotProcess {
    fn start(desk: &Desk, handled: &Handled) -> Self {
        let program = Path::new(env!("CARGO_BIN_EXE_rookery")).with_file_name("examples/bot");
        let mut command = Command::new(program);
        command.args([desk.server.url(), &desk.room.to_string()]).env("ROOKERY_TOKEN", &desk.bot.token);
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut child = child.expect("the example is built: cargo build --workspace --example bot");
        let (lines, handled) = (BufReader::new(child.stdout.take().unwrap()).lines(), Arc::clone(handled));
        let (sender, progress) = watch::channel((0, String::new()));
        let reader = std::thread::spawn(move || {
            for line in lines.map_while(Result::ok) {
                let Some(key) = line.strip_prefix("handling ") else { continue };
                *handled.lock().unwrap().entry(key.to_owned()).or_default() += 1;
                sender.send_modify(|progress| *progress = (progress.0 + 1, key.to_owned()));
            }
        });
        Self { child, progress, reader: Some(reader) }
    }

    /// Waits until the handler has begun for enough messages, or for this one. Only the wait for each message has a deadline.
    async fn until(&mut self, holds: impl Fn(&(u64, String)) -> bool) {
        while !holds(&self.progress.borrow_and_update()) {
            if within("the next message", self.progress.changed()).await.is_err() {
                panic!("the bot has ended: {}", self.errors());
            }
        }
    }

    fn kill(mut self) {
        self.child.kill().unwrap();
        assert_eq!(self.child.wait().unwrap().signal(), Some(9), "{}", self.errors());
        self.reader.take().unwrap().join().unwrap();
    }

    /// Waits for the end of its standard error.
    fn errors(&mut self) -> String {
        let mut errors = String::new();
        self.child.stderr.take().unwrap().read_to_string(&mut errors).unwrap();
        errors
    }
}

impl Drop for BotProcess {
    fn drop(&mut self) {
        // It may have ended already.
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

/// The seed of this run: `BOT_SEED`, or a random one.
#[expect(clippy::disallowed_methods, reason = "a person repeats a run by its seed")]
fn seed() -> u64 {
    let chosen = std::env::var("BOT_SEED").ok().and_then(|seed| seed.parse().ok());
    chosen.unwrap_or_else(|| RandomState::new().build_hasher().finish())
}

/// Starts and kills one process after the other.
async fn kill_processes(desk: &Desk, handled: &Handled, kills: usize, mut random: Random) {
    for _ in 0..kills {
        let (mut process, messages) = (BotProcess::start(desk, handled), random.below(LIFE_MESSAGES) + 1);
        if random.below(8) == 0 {
            // While it starts.
            sleep(Duration::from_millis(random.below(40))).await;
        } else {
            process.until(|(count, _)| *count >= messages).await;
            sleep(Duration::from_millis(random.below(8))).await;
        }
        process.kill();
    }
}

async fn send_missed(desk: &Desk, count: usize) {
    let client = Client::builder(desk.ada.clone()).start().unwrap();
    for number in 0..count {
        let body = Body::text(&format!("missed {number}")).unwrap();
        client.send(desk.room, Kind::Message, None, body).await.unwrap();
    }
    within("the missed messages", client.wait_settled()).await.unwrap();
}

/// After half of the kills no bot runs, and so many messages are `missed`.
async fn each_message_has_one_answer(kills: usize, missed: usize) {
    let seed = seed();
    println!("BOT_SEED={seed}");
    let (desk, handled, mut random) = (Desk::start().await, Handled::default(), Random(seed));
    let bob = desk.server.user("bob").await;
    bob.join(desk.room).await.unwrap();

    let (sent, is_sending) = (Cell::new(0), Cell::new(true));
    let send = async |person: &Rest, mut random: Random| {
        while is_sending.get() {
            desk.say(person, &format!("message {}", sent.replace(sent.get() + 1))).await;
            let is_behind = sent.get() > handled.lock().unwrap().len() + BACKLOG;
            sleep(Duration::from_millis(if is_behind { 250 } else { random.below(20) })).await;
        }
    };
    let people = (send(&desk.ada, random.fork()), send(&bob, random.fork()));
    let killing = async {
        for is_second_half in [false, true] {
            if is_second_half {
                send_missed(&desk, missed).await;
                sent.set(sent.get() + missed);
            }
            // Two run at a time, so each starts while another one is at work.
            let mut processes = || kill_processes(&desk, &handled, kills / 4, random.fork());
            tokio::join!(processes(), processes());
        }
        let mut last = [BotProcess::start(&desk, &handled), BotProcess::start(&desk, &handled)];
        for process in &mut last {
            process.until(|(count, _)| *count > 0).await;
        }
        is_sending.set(false);
        last
    };
    let ((), (), mut last) = tokio::join!(Box::pin(people.0), Box::pin(people.1), Box::pin(killing));

    // Both see the last message, so one of them repeats the other's answer.
    let end = desk.say(&desk.ada, "the end").await;
    for process in &mut last {
        process.until(|(_, key)| *key == desk.key(end)).await;
    }
    desk.answered(end).await;
    desk.withdraw().await;
    for process in &mut last {
        until("the end of the bot", || process.child.try_wait().unwrap().is_some()).await;
        let errors = process.errors();
        assert!(process.child.wait().unwrap().code() == Some(1) && errors.contains(REFUSED), "{errors}");
    }
    check_answers(&desk, &handled, sent.get() + 1).await;
}

async fn check_answers(desk: &Desk, handled: &Handled, sent: usize) {
    let log = desk.ada.log(desk.room).await.unwrap();
    let of_kind = |kind| log.iter().filter(|entry| entry.kind == kind).collect::<Vec<_>>();
    let (messages, answers) = (of_kind(Kind::Message), of_kind(Kind::Reply));
    assert_eq!((messages.len(), answers.len()), (sent, sent), "messages and answers");
    let mut processes = BTreeSet::new();
    for (message, answer) in messages.iter().zip(&answers) {
        let text = text_of(answer);
        let (process, heard) = text.split_once(" heard: ").unwrap();
        assert_eq!((answer.target, heard), (Some(message.seq), text_of(message).as_str()));
        processes.insert(process.to_owned());
    }
    let handled = handled.lock().unwrap();
    let keys: BTreeSet<String> = messages.iter().map(|message| desk.key(message.seq)).collect();
    assert!(handled.keys().eq(&keys), "each message has one key");
    let calls: usize = handled.values().sum();
    println!("{sent} messages, {calls} calls of the handler, answers from {} processes", processes.len());
}

#[tokio::test]
async fn each_message_has_one_answer_after_12_kills() {
    // More than a resume and a page of the history bring.
    Box::pin(each_message_has_one_answer(12, 320)).await;
}

#[tokio::test]
#[ignore = "takes minutes: make test-integrations"]
async fn each_message_has_one_answer_after_1000_kills() {
    Box::pin(each_message_has_one_answer(1_000, 1_000)).await;
}

#[tokio::test]
async fn a_bot_skips_what_is_not_for_it_and_reports_what_fails() {
    let desk = Desk::start().await;
    let ada = &desk.ada;
    let other = BotAccount::create(ada, "other", desk.room, &["write"]).await;
    desk.say(&desk.sign_in(&other).await, "of a bot").await;
    desk.post(ada, "deletion", Some(desk.say(ada, "deleted").await), json!({})).await;
    let root = desk.say(ada, "root").await;
    desk.post(ada, "reply", Some(root), json!({ "text": "in the thread", "thread": true })).await;
    let mut seqs = BTreeMap::new();
    for text in ["quiet", "flaky", "poison", "broken", "large", "gone", "typo"] {
        seqs.insert(text, desk.say(ada, text).await);
    }
    desk.post(ada, "edit", Some(seqs["typo"]), json!({ "text": "end" })).await;

    let problems = Arc::new(Mutex::new(Vec::new()));
    let reported = Arc::clone(&problems);
    let bot = Bot::new(desk.sign_in(&desk.bot).await).unwrap().attempts(2_u32.try_into().unwrap());
    let bot = bot.on_problem(move |problem| reported.lock().unwrap().push((problem.seq, problem.is_skipped)));
    let mut heard = Vec::new();
    let handler = async |BotMessage { text, entry, .. }| {
        let is_first = !heard.contains(&text);
        heard.push(text.clone());
        if ["poison", "gone"].contains(&text.as_str()) {
            desk.post(ada, "deletion", Some(entry.seq), json!({})).await;
        }
        Ok(match text.as_str() {
            "quiet" => None,
            "flaky" | "poison" if is_first => bail!("no ticket"),
            "broken" => bail!("never a ticket"),
            "large" => Some(BotAnswer::text(&"x".repeat(1_000_000))),
            "gone" => Some(BotAnswer::reaction("👍")),
            text => Some(BotAnswer::text(text)),
        })
    };
    tokio::select! {
        ended = bot.answer(desk.room, handler) => panic!("{ended:?}"),
        () = desk.answered(seqs["typo"]) => {}
    }

    assert_eq!(
        heard,
        [
            "root",
            "in the thread",
            "quiet",
            "flaky",
            "flaky",
            "poison",
            "broken",
            "broken",
            "large",
            "gone",
            "end"
        ]
    );
    let expected = [
        ("flaky", false),
        ("poison", false),
        ("broken", false),
        ("broken", true),
        ("large", true),
        ("gone", true),
    ];
    assert_eq!(*problems.lock().unwrap(), expected.map(|(text, is_skipped)| (Some(seqs[text]), is_skipped)));
    let log = ada.log(desk.room).await.unwrap();
    let answers = log.iter().filter(|entry| entry.from == desk.bot.id && entry.kind != Kind::Membership);
    let answers: Vec<_> = answers.map(|entry| (entry.target.unwrap(), body_of(entry))).collect();
    let expected = [
        (root, json!({ "text": "root" })),
        (root, json!({ "text": "in the thread", "thread": true })),
        (seqs["flaky"], json!({ "text": "flaky" })),
        (seqs["broken"], json!({ "text": "Sorry, I can't answer right now." })),
        (seqs["typo"], json!({ "text": "end" })),
    ];
    assert_eq!(answers, expected);
}

#[tokio::test]
async fn a_bot_that_includes_bots_answers_them() {
    let desk = Desk::start().await;
    let other = BotAccount::create(&desk.ada, "other", desk.room, &["write"]).await;
    let seq = desk.say(&desk.sign_in(&other).await, "of a bot").await;
    let bot = Bot::new(desk.sign_in(&desk.bot).await).unwrap().include_bots();
    tokio::select! {
        ended = bot.answer(desk.room, async |_| Ok(Some(BotAnswer::text("beep")))) => panic!("{ended:?}"),
        () = desk.answered(seq) => {}
    }
}

#[tokio::test]
async fn a_bot_that_may_not_read_or_write_ends() {
    let desk = Desk::start().await;
    for scope in ["read", "write"] {
        let account = BotAccount::create(&desk.ada, &format!("only-{scope}"), desk.room, &[scope]).await;
        desk.say(&desk.ada, "one").await;
        let (bot, room) = (Bot::new(desk.sign_in(&account).await).unwrap(), desk.room);
        let answering = async move { bot.answer(room, async |_| Ok(Some(BotAnswer::text("beep")))).await };
        let error = within("the end of the bot", tokio::spawn(answering)).await.unwrap().unwrap_err();
        let code = error.downcast_ref::<Refusal>().and_then(|refusal| refusal.code);
        assert_eq!(code, Some(ErrorCode::Forbidden), "{scope}: {error:#}");
    }
}

#[cfg(feature = "terminal")]
#[tokio::test]
async fn the_commands_for_scripts_take_a_token() {
    let mut desk = Desk::start().await;
    let url = desk.server.url().to_owned();
    desk.server.set_variable("ROOKERY_SERVER", &url);
    desk.server.set_variable("ROOKERY_TOKEN", &desk.bot.token);
    let run = |arguments: &[&str]| {
        let output = desk.server.output(arguments, "");
        (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    };
    assert_eq!(run(&["send", "Desk", "beep"]).0, 0);
    let (code, history) = run(&["history", "Desk"]);
    assert!(code == 0 && history.ends_with(" desk: beep\n"), "{history}");
    assert!(!run(&["send", "--help"]).1.contains(&desk.bot.token));
    desk.withdraw().await;
    let (code, error) = run(&["send", "Desk", "beep"]);
    assert!(code == 3 && error.contains(REFUSED), "{error}");
}
