//! How many reads and commits of SQLite the actions of a web client or a backend take.

use std::time::{Duration, Instant};

use client::rest::HttpMethod;
use futures_util::future::join_all;
use rookery_test_support::Random;
use serde_json::{Value, json};

use crate::support::{
    HIGH_LIMITS, POLL, Server,
    browser::{Browser, room_list},
    busy_user::{Action, BusyUser, REST_LIMITS},
    programs::{ask_until_done, create, create_key, say},
    within,
};

const READS: &str = "rookery_store_read_seconds_count";

fn server() -> Server {
    Server::start(
        &[HIGH_LIMITS, REST_LIMITS, &[("ADMIN__LISTEN", "127.0.0.1:0"), ("SEARCH__ENABLED", "false")]]
            .concat(),
    )
}

/// The lowest of several counts of an action's reads, because timers and the indexer read too.
async fn reads(server: &Server, mut act: impl AsyncFnMut()) -> u64 {
    let mut lowest = u64::MAX;
    for _ in 0..3 {
        let before = server.metric(READS).await;
        act().await;
        lowest = lowest.min(server.metric(READS).await - before);
    }
    lowest
}

#[tokio::test]
async fn a_page_of_the_room_list_takes_at_most_seven_reads() {
    let (server, random) = (server(), &mut Random(1));
    let alice = server.user("alice").await;
    for _ in 0..20 {
        say(&alice, alice.create_room("Kitchen").await.unwrap(), random).await;
    }
    let list = async || {
        assert_eq!(room_list(&alice).await.iter().filter(|room| room["last"].is_object()).count(), 20)
    };
    let reads = reads(&server, list).await;
    assert!((1..=7).contains(&reads), "{reads}");
}

#[tokio::test]
async fn a_message_to_people_who_have_the_room_closed_takes_no_read() {
    let (server, random) = (server(), &mut Random(1));
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let room = alice.create_room("Kitchen").await.unwrap();
    bob.join(room).await.unwrap();
    let mut author = Browser::connect(&alice, random.writer()).await;
    let mut tabs = join_all((0..5).map(|_| Browser::connect(&bob, random.writer()))).await;
    let announce = async || {
        let seq = author.say(room).await;
        join_all(tabs.iter_mut().map(|tab| tab.await_head(room, seq))).await;
    };
    assert_eq!(reads(&server, announce).await, 0);
    assert!(tabs.iter().all(|tab| tab.latest > 0), "their clients would read a page of history");
}

#[tokio::test]
async fn read_marks_add_at_most_one_commit_a_second() {
    const MESSAGES: u64 = 30;
    let (server, random) = (server(), &mut Random(1));
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let room = alice.create_room("Kitchen").await.unwrap();
    bob.join(room).await.unwrap();
    let [mut author, mut reader] =
        [Browser::connect(&alice, random.writer()).await, Browser::connect(&bob, random.writer()).await];
    reader.open(room).await;
    let (before, began, mut seq) = (server.metric("rookery_store_commits_total").await, Instant::now(), 0);
    for _ in 0..MESSAGES {
        seq = author.say(room).await;
        reader.read(room, seq).await;
    }
    reader.await_mark(seq).await;
    let commits = server.metric("rookery_store_commits_total").await - before;
    // A few more for the timers of the server.
    assert!((MESSAGES..=MESSAGES + began.elapsed().as_secs() + 5).contains(&commits), "{commits}");
}

#[tokio::test]
async fn a_page_of_search_results_takes_eight_reads_for_each_room_with_a_hit() {
    let server = Server::start(&[("ADMIN__LISTEN", "127.0.0.1:0")]);
    let alice = server.user("alice").await;
    for _ in 0..5 {
        let entries = format!("/v1/rooms/{}/entries", alice.create_room("Kitchen").await.unwrap());
        for text in ["toast", "tea"].repeat(4) {
            create(&alice, &entries, json!({ "kind": "message", "body": { "text": text } })).await;
        }
    }
    let hits = async || {
        let page = alice.call(HttpMethod::GET, "/v1/search?q=toast&limit=20", None).await.unwrap().body;
        page["items"].as_array().map_or(0, Vec::len)
    };
    within("all messages in the index", async {
        while hits().await < 20 {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    let reads = reads(&server, async || assert_eq!(hits().await, 20)).await;
    assert!((1..=3 + 8 * 5).contains(&reads), "{reads}");
}

#[tokio::test]
async fn a_message_reaches_the_feed_of_a_backend_with_fewer_reads_than_it_has_rooms() {
    const ROOMS: u64 = 100;
    let server = server();
    let key = create_key(&server);
    let ask = async |request: String, body: Value| ask_until_done(&server, &key, &request, &body).await;
    for room in 0..ROOMS {
        ask(format!("PUT /v1/backend/rooms/{room}"), json!({})).await;
    }
    let (mut cursor, mut id) = (String::new(), 0);
    let send_and_hear = async || {
        id += 1;
        let text = format!("Number {id}");
        ask(format!("PUT /v1/backend/rooms/0/messages/{id}"), json!({ "text": text })).await;
        let mut batch = Value::Null;
        while !batch.to_string().contains(&text) {
            batch = ask(format!("GET /v1/backend/feed?wait=25&after={cursor}"), Value::Null).await;
            batch["cursor"].as_str().unwrap().clone_into(&mut cursor);
        }
    };
    let reads = within("the messages in the feed", reads(&server, send_and_hear)).await;
    assert!(reads < ROOMS / 2, "{reads}");
}

#[tokio::test]
async fn the_actions_of_a_busy_user_take_few_reads_also_at_ten_times_the_size() {
    for (factor, limits) in [(1, [18, 7, 7, 11, 18, 3]), (10, [18, 16, 9, 83, 18, 3])] {
        let server = server();
        let mut user = BusyUser::create(&server, factor).await;
        for (action, most) in Action::ALL.into_iter().zip(limits) {
            let mut lowest = u64::MAX;
            // Timers and the indexer read too.
            for _ in 0..5 {
                user.change_author().await;
                let before = server.metric(READS).await;
                user.act(action).await;
                lowest = lowest.min(server.metric(READS).await - before);
            }
            println!("{action:?} at size {factor}: {lowest} reads");
            assert!(lowest <= most, "{action:?} at size {factor}: {lowest}");
        }
    }
}

/// How often the server's threads have gone to sleep.
fn sleeps(server: &Server) -> u64 {
    let of_thread = |thread: std::fs::DirEntry| {
        let status = std::fs::read_to_string(thread.path().join("status")).ok()?;
        status
            .lines()
            .find_map(|line| line.strip_prefix("voluntary_ctxt_switches:")?.trim().parse::<u64>().ok())
    };
    std::fs::read_dir(format!("/proc/{}/task", server.process_id()))
        .unwrap()
        .flatten()
        .filter_map(of_thread)
        .sum()
}

#[tokio::test]
async fn an_idle_server_wakes_at_most_three_times_a_second() {
    const WINDOW: Duration = Duration::from_secs(10);
    let (server, random) = (Server::start(&[]), &mut Random(1));
    let alice = server.user("alice").await;
    let room = alice.create_room("Kitchen").await.unwrap();
    let mut tab = Browser::connect(&alice, random.writer()).await;
    tab.say(room).await;
    // The first windows have the work that follows the message, and in some of them threads end.
    let mut counts = Vec::new();
    while counts.last().is_none_or(|count| *count > 3 * WINDOW.as_secs()) {
        assert!(counts.len() < 6, "{counts:?}");
        let before = sleeps(&server);
        tokio::time::sleep(WINDOW).await;
        counts.push(sleeps(&server).checked_sub(before).unwrap_or(u64::MAX));
    }
}
