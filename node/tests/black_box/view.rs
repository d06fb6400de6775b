//! Views on one server.

use client::net::{Message, Socket};
use protocol::{Encoding, ErrorCode, ServerFrame};
use serde_json::{Value, json};

use crate::support::{
    HIGH_LIMITS, POLL, Server,
    busy_user::REST_LIMITS,
    end, on,
    programs::create_bot,
    view::{Team, Viewer, call, mention, post, random, say, scenarios},
    within,
};

async fn start() -> (Server, Team) {
    let server = Server::start(REST_LIMITS);
    let team = Team::create([&server; 3], "").await;
    (server, team)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rooms_have_names_last_lines_and_counts() {
    let (_server, team) = start().await;
    scenarios::rooms_have_names_last_lines_and_counts(team).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_rooms_have_messages_as_they_are_now() {
    let (server, team) = start().await;
    scenarios::open_rooms_have_messages_as_they_are_now(team, &server).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn own_changes_reach_other_devices() {
    let (_server, team) = start().await;
    scenarios::own_changes_reach_other_devices(team).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn blocked_users_and_ticks_count_nowhere() {
    let (_server, team) = start().await;
    scenarios::blocked_users_and_ticks_count_nowhere(team).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_thread_names_its_unread_mentions_also_without_the_inbox() {
    let (_server, team) = start().await;
    scenarios::a_thread_names_its_unread_mentions_also_without_the_inbox(team).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_kept_mention_counts_until_it_is_read() {
    let (_server, team) = start().await;
    scenarios::a_kept_mention_counts_until_it_is_read(team).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sending_reads_only_what_was_shown() {
    let (_server, team) = start().await;
    scenarios::sending_reads_only_what_was_shown(team).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_server_completes_messages_with_keys() {
    let (_server, team) = start().await;
    scenarios::the_server_completes_messages_with_keys(team).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_that_returns_gets_only_the_changes() {
    let (_server, team) = start().await;
    scenarios::a_client_that_returns_gets_only_the_changes(team).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_view_stays_equal_to_a_snapshot() {
    let server = &Server::start(REST_LIMITS);
    #[expect(clippy::disallowed_methods, reason = "an option of a test")]
    let first = std::env::var("ROOKERY_SEED").map_or(0, |seed| seed.parse().unwrap());
    let run = async |seed: u64| {
        random::a_view_stays_equal_to_a_snapshot(Team::create([server; 3], &seed.to_string()).await, seed)
            .await;
    };
    futures_util::future::join_all((first..first + 3).map(run)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_by_rest_reads_a_long_backlog_unless_that_has_a_mention() {
    let mut server = Server::start(&[REST_LIMITS, HIGH_LIMITS].concat());
    let Team { ada, bob, eve, room, .. } = Team::create([&server; 3], "").await;
    mention(&bob, room, &eve).await;
    for _ in 0..120 {
        say(&bob, room, "Talk").await;
    }
    let (reading, _) = (say(&ada, room, "Read").await, say(&eve, room, "Not read").await);
    // The decision is stored with each message.
    server.kill();
    tokio::task::block_in_place(|| server.run());
    let shown =
        async |person| call(&on(&server, person), &format!("GET /v1/rooms/{room}"), Value::Null).await;
    assert_eq!(shown(&ada).await["read_seq"], reading);
    let kept = shown(&eve).await;
    assert_eq!([&kept["unread"], &kept["mentions"]], [122, 1]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bot_has_no_view() {
    let (server, Team { ada, .. }) = start().await;
    let mut socket = Socket::connect(&server.address(), Encoding::Json, "").await.unwrap();
    let identify =
        json!({ "type": "identify", "token": create_bot(&ada, "helper").await.0, "view": { "rooms": 1 } });
    socket.send_raw(Message::text(identify.to_string())).await.unwrap();
    let (code, frames) = end(&mut socket).await;
    assert!(
        matches!(&frames[..], [ServerFrame::Error(error), ..] if error.code == ErrorCode::Forbidden),
        "{frames:?}"
    );
    assert_eq!(code, Some(4200));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_that_was_cut_off_is_refilled() {
    let (_server, Team { ada, bob, room, .. }) = start().await;
    for _ in 0..2 {
        let root = say(&ada, room, "Lunch?").await;
        post(&bob, room, "reply", Some(root), json!({ "text": "Soup", "thread": true })).await;
    }
    let newest = ada.create_room("Pond").await.unwrap();
    let request = json!({ "rooms": 1, "threads": 1, "only_unread_threads": true });
    let mut viewer = Viewer::resume(&ada, request, Default::default()).await;
    let shown = viewer.view.under("threads/").next().unwrap().clone();
    let (root, last) = (shown["root"]["seq"].as_u64().unwrap(), &shown["last"]["seq"]);
    viewer.send(json!({ "type": "read", "room": room, "thread": root, "seq": last })).await;
    viewer.shows(&format!("threads/{room}/{}", root - 2), json!({ "unread": 1 })).await;
    assert!(viewer.item(&format!("rooms/{room}")).is_null());
    call(&ada, &format!("DELETE /v1/rooms/{newest}"), Value::Null).await;
    viewer.shows(&format!("rooms/{room}"), json!({ "name": "Garden" })).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_lost_messages_of_an_ephemeral_room_stop_counting_when_it_is_opened() {
    let server = Server::start(&[("ROOMS__IDLE_S", "1"), ("ADMIN__LISTEN", "127.0.0.1:0")]);
    let Team { ada, bob, .. } = Team::create([&server; 3], "").await;
    let new = json!({ "name": "Stage", "visibility": "public", "durability": "ephemeral" });
    let room = serde_json::from_value(call(&bob, "POST /v1/rooms", new).await["id"].take()).unwrap();
    ada.join(room).await.unwrap();
    // The room stays while somebody has it open.
    let (mut viewer, mut listener) = (Viewer::connect(&ada).await, Viewer::connect(&bob).await);
    listener.open(room, None).await;
    let (key, seq) = (&format!("rooms/{room}"), say(&bob, room, "Soon gone").await);
    viewer.shows(key, json!({ "head": seq, "last": { "seq": seq } })).await;
    drop(listener);
    within("the room's end", async {
        while server.metric("rookery_rooms_active").await > 0 {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    viewer.open(room, None).await;
    viewer.shows(key, json!({ "unread": 0, "last": null })).await;
    viewer.shows("totals", json!({ "unread": 0 })).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_changes_what_it_shows_within_limits() {
    let (_server, Team { ada, bob, room, .. }) = start().await;
    let (secret, newest) = (bob.create_room("Shed").await.unwrap(), ada.create_room("Pond").await.unwrap());
    let mut viewer = Viewer::resume(&ada, json!({ "rooms": 1 }), Default::default()).await;
    assert_eq!(Vec::from_iter(viewer.view.under("rooms/").map(|room| &room["id"])), [&json!(newest)]);
    viewer.ask(json!({ "type": "view", "rooms": 2 })).await;
    assert_eq!(viewer.view.under("rooms/").count(), 2);

    for text in ["One", "Two", "Three"] {
        say(&bob, room, text).await;
    }
    let open = |messages: usize| json!({ "type": "open", "id": 1, "room": room, "messages": messages });
    for (messages, shown, has_older) in [(2, 2, json!(true)), (9, 3, json!(false)), (0, 0, Value::Null)] {
        viewer.ask(open(messages)).await;
        assert_eq!(viewer.view.under("messages/").count(), shown);
        assert_eq!(viewer.item(&format!("open/{room}"))["has_older"], has_older);
    }

    for (request, code) in [
        (open(501), ErrorCode::Invalid),
        (json!({ "type": "view", "rooms": 1_001 }), ErrorCode::TooMany),
        (json!({ "type": "open", "id": 1, "room": secret, "messages": 5 }), ErrorCode::NotAMember),
        (json!({ "type": "open", "id": 1, "room": room, "messages": 5, "thread": 99 }), ErrorCode::NotFound),
    ] {
        viewer.frames.clear();
        viewer.send(request).await;
        let error =
            |frame: &ServerFrame| if let ServerFrame::Error(error) = frame { Some(error.code) } else { None };
        assert_eq!(viewer.until("an error", |viewer| viewer.frames.iter().find_map(error)).await, code);
    }
}
