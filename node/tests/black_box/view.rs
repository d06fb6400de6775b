//! Views on one server.

use protocol::{ErrorCode, ServerFrame};
use serde_json::{Value, json};

use crate::support::{
    Server,
    busy_user::REST_LIMITS,
    view::{Team, Viewer, random, say, scenarios},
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
