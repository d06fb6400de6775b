//! How many CQL requests the actions of a web client take, counted by a proxy between three servers and their database.
//! `docs/internals/benchmarks.md` publishes what this test prints.

use std::time::Duration;

use client::{Rest, rest::HttpMethod};
use futures_util::{StreamExt, future::join_all, stream};
use operations as _;
use protocol::{RoomId, ServerFrame, view::View};
use rookery_test_cassandra::{Scylla, ScyllaSettings, SeenRequest};
use rookery_test_support::Random;
use serde_json::{Value, json};
use store::traits::kinds::Kind;
use tokio::time::sleep;
use web_page::{PROFILE, view_request};

use crate::{
    nodes::Nodes,
    support::{
        HIGH_LIMITS,
        browser::{Browser, get, room_list},
        busy_user::{Action, BusyUser, REST_LIMITS},
        on,
        programs::say,
        view::{Viewer, call, everything, mention, post},
    },
};

const ROOMS: usize = 60;
/// So many of them are direct rooms. The others are shared with the same people.
const PEOPLE: usize = 6;
/// The drafts of a user who has some, and their ticked mentions.
const OWN_ITEMS: usize = 5;
/// Longer than a server delays a write or a frame.
const DELAYED_WORK: Duration = Duration::from_millis(1_500);
/// An idle connection is watched for so many of its pings, which is a minute.
const IDLE_PINGS: usize = 3;
const PING_INTERVAL: Duration = Duration::from_secs(20);
/// How often each action is measured. The median counts, because a busy machine may add requests to one round, for example when it breaks a
/// link.
const ROUNDS: usize = 3;
/// The tables that servers read and write by their own timers.
const TIMER_TABLES: &[&str] = &[" schema_lock ", " server_key ", " signing_key ", " file_check ", " digest "];
/// The same for the kinds of documents.
const TIMER_DOCUMENTS: &[&str] = &["job", "listed_hook", "server_heartbeat"];
/// Rooms stay loaded, and clients stay on their server.
const LIMITS: &[(&str, &str)] = &[("ROOMS__IDLE_S", "600"), ("CLUSTER__REBALANCE", "false")];

/// Counts the requests of actions.
struct Meter {
    database: Scylla,
    rooms: Vec<RoomId>,
}

impl Meter {
    /// Whether a server sends this by its own timers. To probe the database, it reads rooms that don't exist.
    fn is_from_timer(&self, SeenRequest { statement, values, .. }: &SeenRequest) -> bool {
        let has = |value: &[u8]| values.iter().any(|one| one == value);
        TIMER_TABLES.iter().any(|table| statement.contains(table))
            || (statement.contains(" document ") && TIMER_DOCUMENTS.iter().any(|kind| has(kind.as_bytes())))
            || (statement.contains(" FROM room ") && !self.rooms.iter().any(|room| has(&room.to_bytes())))
    }

    /// The requests of an action, and of the work that servers do after it.
    async fn record(&self, action: impl Future<Output = ()>) -> Vec<SeenRequest> {
        let before = self.database.requests(0).len();
        action.await;
        sleep(DELAYED_WORK).await;
        let mut requests = self.database.requests(before);
        requests.retain(|request| !self.is_from_timer(request));
        requests
    }

    /// The number of requests that an action takes, and of those with Paxos. Prints the requests.
    #[expect(clippy::print_stdout, reason = "the figures are a result of the test")]
    async fn measure(&self, action: &str, mut act: impl AsyncFnMut()) -> (usize, usize) {
        // The first time, an action also fills caches and finishes the work of the previous one.
        self.record(act()).await;
        let mut rounds = Vec::new();
        for _ in 0..ROUNDS {
            rounds.push(self.record(act()).await);
        }
        let counts = Vec::from_iter(rounds.iter().map(Vec::len));
        rounds.sort_by_key(Vec::len);
        let median = &rounds[ROUNDS / 2];
        let with_paxos = median.iter().filter(|request| request.uses_paxos).count();
        println!("{action}: {} requests, {with_paxos} with Paxos; in each round: {counts:?}", median.len());
        median.iter().for_each(|request| println!("    {}", describe(request)));
        (median.len(), with_paxos)
    }

    /// Also fails if the action has become cheaper: a limit with room to spare would hide the next new request.
    async fn assert(&self, action: &str, expected: (usize, usize), act: impl AsyncFnMut()) {
        assert_eq!(self.measure(action, act).await, expected, "{action}");
    }
}

/// The statement of a request, with the kind of its document if it has one.
fn describe(SeenRequest { statement, values, .. }: &SeenRequest) -> String {
    let kind = Kind::all().iter().find(|kind| values.iter().any(|value| value == kind.name.as_bytes()));
    format!("{statement}{}", kind.map(|kind| format!(" ({})", kind.name)).unwrap_or_default())
}

/// Gives Ada her rooms, each with a message. The direct rooms come first, and then one of everybody.
async fn create_rooms(ada: &Rest, others: &[Rest]) -> Vec<RoomId> {
    let create = async |number: usize| {
        let (other, random) = (&others[number % PEOPLE], &mut Random(number as u64));
        let room = if number < PEOPLE {
            let path = format!("/v1/direct/{}", other.session().user.id);
            let room = ada.call(HttpMethod::PUT, &path, None).await.unwrap().body;
            serde_json::from_value(room["id"].clone()).unwrap()
        } else {
            let room = ada.create_room("news").await.unwrap();
            other.join(room).await.unwrap();
            room
        };
        say(other, room, random).await;
        room
    };
    let rooms: Vec<RoomId> = stream::iter(0..ROOMS).map(create).buffered(4).collect().await;
    for other in others {
        other.join(rooms[PEOPLE]).await.unwrap();
    }
    rooms
}

/// Gives Ada drafts and ticked mentions, each in another room, and threads in three rooms.
async fn add_own_state(ada: &Rest, others: &[Rest], rooms: &[RoomId]) {
    for (number, &room) in rooms.iter().enumerate().skip(2 * PEOPLE).take(OWN_ITEMS) {
        call(ada, &format!("PUT /v1/rooms/{room}/draft"), json!({ "body": { "text": "So" } })).await;
        let seq = mention(&others[number % PEOPLE], room, ada).await;
        call(ada, &format!("PATCH /v1/rooms/{room}/inbox"), json!({ "done": [seq] })).await;
        if number % 2 == 0 {
            post(ada, room, "reply", Some(seq), json!({ "text": "Why?", "thread": true })).await;
        }
    }
}

/// Sends a frame, and waits for its answer.
async fn request(tab: &mut Viewer, frame: Value, is_answer: impl Fn(&ServerFrame) -> bool) {
    tab.frames.clear();
    let what = format!("the answer to {frame}");
    tab.send(frame).await;
    tab.until(&what, |tab| tab.frames.iter().any(&is_answer).then_some(())).await;
}

async fn stay_idle(tab: &mut Viewer) {
    for _ in 0..IDLE_PINGS {
        sleep(PING_INTERVAL).await;
        request(tab, json!({ "type": "ping" }), |frame| matches!(frame, ServerFrame::Pong(_))).await;
    }
}

/// What the web client does when its connection is back, as `tests/load/web-client.json` lists it. It resumes a room after this entry.
async fn reconnect(ada: &Rest, (open, last): (RoomId, &Value), known: &View) -> Viewer {
    for path in PROFILE["reconnect"].iter().filter_map(|line| line.strip_prefix("GET ")) {
        get(ada, path).await;
    }
    let mut tab = Viewer::resume(ada, json!(view_request()), known.clone()).await;
    let resume = json!({ "type": "open", "id": 1, "room": open, "after": last["seq"], "check": last["at"] });
    request(&mut tab, resume, |frame| matches!(frame, ServerFrame::Opened(_))).await;
    assert_eq!(tab.view.under("rooms/").filter(|room| room["last"]["body"].is_object()).count(), ROOMS);
    let peers = Vec::from_iter(tab.view.under("rooms/").filter_map(|room| room["people"].get(0)));
    assert_eq!(peers.len(), PEOPLE);
    let watch = json!({ "type": "watch", "users": peers });
    request(&mut tab, watch, |frame| matches!(frame, ServerFrame::Presence(_))).await;
    tab
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_actions_of_a_web_client_take_few_requests() {
    let database = tokio::task::block_in_place(|| Scylla::emulate(ScyllaSettings::default()));
    let address = database.address().to_string();
    let nodes = Nodes::three_with(&[LIMITS, &[("SCYLLA__CONTACT_POINTS", &address)]].concat()).await;
    let (ada, mut others, random) = (nodes.servers[0].user("ada").await, Vec::new(), &mut Random(1_000));
    for number in 0..PEOPLE {
        others.push(nodes.servers[(number + 1) % 3].user(&format!("other{number}")).await);
    }
    let meter = Meter { database, rooms: create_rooms(&ada, &others).await };
    let (direct, common) = (meter.rooms[0], meter.rooms[PEOPLE]);

    let newest = get(&ada, &format!("/v1/rooms/{direct}/entries?limit=1")).await;
    let position = (direct, &newest["entries"][0]);
    let mut tab = reconnect(&ada, position, &View::default()).await;
    // The work that the set-up has caused.
    meter.record(async {}).await;
    let idle = meter.record(stay_idle(&mut tab)).await;
    assert_eq!(Vec::from_iter(idle.iter().map(describe)), [""; 0], "an idle minute");
    let elsewhere = on(&nodes.servers[2], &ada);
    let known = tab.view.clone();
    drop(tab);
    meter.assert("a reconnect", (26, 0), async || drop(reconnect(&elsewhere, position, &known).await)).await;
    meter.assert("the room list", (10, 0), async || drop(room_list(&ada).await)).await;

    let mut members = join_all(others.iter().map(|other| Browser::connect(other, random.writer()))).await;
    let mut author = Browser::connect(&ada, random.writer()).await;
    author.open(common).await;
    author.say(common).await;
    let to_closed_room = async || {
        let seq = author.say(common).await;
        for member in &mut members {
            let before = member.latest;
            member.await_head(common, seq).await;
            assert!(member.latest > before, "its client would read a page of history");
        }
    };
    meter.assert("a message to people who have the room closed", (3, 1), to_closed_room).await;

    let view = async |other| Viewer::resume(other, json!(view_request()), View::default()).await;
    let mut viewers = join_all(others.iter().map(view)).await;
    let to_views = async || {
        let seq = author.say(common).await;
        for viewer in &mut viewers {
            viewer.shows(&format!("rooms/{common}"), json!({ "head": seq, "last": { "seq": seq } })).await;
        }
    };
    meter.assert("the same with views", (3, 1), to_views).await;
    drop(viewers);

    let (mut author, reader) = (Browser::connect(&ada, random.writer()).await, &mut members[0]);
    author.open(direct).await;
    reader.open(direct).await;
    let between_two = async || {
        let seq = author.say(direct).await;
        reader.read(direct, seq).await;
        tokio::join!(reader.await_mark(seq), author.await_mark(seq));
    };
    meter.assert("a message between two people, with both read marks", (4, 1), between_two).await;

    let target = Some(author.say(direct).await);
    let to_ada = json!({ "text": "@ada", "mentions": { "users": [ada.session().user.id] } });
    for (action, requests, kind, target, body) in [
        ("a reaction", 3, "reaction", target, json!({ "emoji": "👍" })),
        ("a reply", 4, "reply", target, json!({ "text": "Yes" })),
        ("a mention", 5, "message", None, to_ada),
    ] {
        let send = async || {
            reader.send_entry(direct, kind, target, &body).await;
        };
        meter.assert(action, (requests, 1), send).await;
    }

    for (action, requests, from) in [
        ("the newest page of history", 4, Value::Null),
        ("an older page of history", 6, json!({ "before": 4 })),
    ] {
        let page = async || {
            reader.send(json!({ "type": "history", "id": 2, "room": common, "from": from })).await;
            let page = reader
                .expect(|frame| if let ServerFrame::Page(page) = frame { Some(page) } else { None })
                .await;
            assert!(page.entries.len() >= 3);
        };
        meter.assert(action, (requests, 0), page).await;
    }

    add_own_state(&ada, &others, &meter.rooms).await;
    // These counts vary by a few requests from round to round.
    for (action, request, expected) in [
        ("the web client's view", json!(view_request()), 21..=24),
        ("a view with the inbox and all threads", everything(), 122..=125),
    ] {
        let snapshot = async || {
            let viewer = Viewer::resume(&elsewhere, request.clone(), View::default()).await;
            assert_eq!(viewer.view.under("drafts/").count(), OWN_ITEMS);
        };
        let (requests, with_paxos) = meter.measure(action, snapshot).await;
        assert!(expected.contains(&requests) && with_paxos == 0, "{action}");
    }
    assert_eq!(meter.database.refusals(), [""; 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make test-clusters"]
async fn the_actions_of_a_busy_user_take_few_requests_also_at_ten_times_the_size() {
    for (factor, limits) in [(1, [24, 6, 6, 11, 20, 3]), (10, [24, 16, 8, 83, 20, 3])] {
        let database = tokio::task::block_in_place(|| Scylla::emulate(ScyllaSettings::default()));
        let address = database.address().to_string();
        // The user's tabs answer no pings while the other actions are measured.
        let own = [("SCYLLA__CONTACT_POINTS", address.as_str()), ("LIMITS__HEARTBEAT_S", "300")];
        let settings = [LIMITS, HIGH_LIMITS, REST_LIMITS, &own].concat();
        let nodes = Nodes::three_with(&settings).await;
        let mut user = BusyUser::create(&nodes.servers[0], factor).await;
        let meter = Meter { database, rooms: user.rooms.clone() };
        meter.record(async {}).await;
        for (action, most) in Action::ALL.into_iter().zip(limits) {
            user.act(action).await;
            user.change_author().await;
            let name = format!("{action:?} at size {factor}");
            let (requests, with_paxos) = meter.measure(&name, async || user.act(action).await).await;
            assert!(requests <= most && with_paxos <= 1, "{name}");
        }
    }
}
