//! Admin commands, on a running server and on the database of a stopped one.

use std::{
    collections::{BTreeMap, BTreeSet},
    os::unix::fs::PermissionsExt,
    sync::Arc,
};

use client::rest::HttpMethod;
use protocol::{CloseCode, Encoding};
use rookery_test_collector::Collector;
use serde_json::{Value, json};

use crate::support::{PASSWORD, Server, end, socket, until, within};

/// A password that an operator sets.
const NEW_PASSWORD: &str = "canary-password-set-by-the-operator";

fn names(lines: &[Value]) -> Vec<&str> {
    lines.iter().map(|line| line["name"].as_str().unwrap()).collect()
}

async fn can_sign_in(server: &Server, name: &str, password: &str) -> bool {
    server.rest().sign_in(name, password).await.is_ok()
}

#[tokio::test]
async fn an_operator_makes_accounts_and_resets_passwords() {
    let server = Server::start(&[]);
    let made = server.admin(&["create-user", "Carol"], &format!("{PASSWORD}\n"));
    assert_eq!(names(&made), ["carol"]);
    assert!(can_sign_in(&server, "carol", PASSWORD).await);
    server.admin(&["reset-password", "carol"], &format!("{NEW_PASSWORD}\n"));
    assert!(!can_sign_in(&server, "carol", PASSWORD).await);
    assert!(can_sign_in(&server, "carol", NEW_PASSWORD).await);
    assert!(!server.log().contains(NEW_PASSWORD));
    assert!(server.admin_error(&["create-user", "carol"], PASSWORD).contains("already taken"));
    assert!(server.admin_error(&["create-user", "no name"], PASSWORD).contains("may contain only"));
    assert!(server.admin_error(&["create-user", "dave"], "short").contains("at least 8"));
    server.assert_quiet(&[]);
}

#[tokio::test]
async fn a_disabled_account_is_shut_out_at_once_and_let_in_again() {
    let server = Server::start(&[]);
    let alice = server.user("alice").await;
    let (mut open, _) = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    server.admin(&["disable", "alice"], "");
    assert_eq!(end(&mut open).await.0, Some(CloseCode::Disabled.code()));
    assert!(!can_sign_in(&server, "alice", PASSWORD).await);
    server.admin(&["enable", &alice.session().user.id.to_string()], "");
    assert!(can_sign_in(&server, "alice", PASSWORD).await);
    let error = server.admin_error(&["disable", "nobody"], "");
    assert!(error.contains("nobody"), "{error}");
}

#[tokio::test]
async fn a_room_whose_owner_is_gone_gets_another_one() {
    let server = Server::start(&[]);
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let room = alice.create_room("left behind").await.unwrap();
    let id = room.to_string();
    assert!(server.admin_error(&["set-owner", &id, "bob"], "").contains("alice owns this room"));
    server.admin(&["disable", "alice"], "");
    assert!(server.admin_error(&["set-owner", &id, "bob"], "").contains("not a member"));
    bob.join(room).await.unwrap();
    assert_eq!(server.admin(&["set-owner", &id, "bob"], "")[0]["name"], json!("bob"));
    // Only owners can delete a room.
    let deleted = bob.call(HttpMethod::DELETE, &format!("/v1/rooms/{room}"), None).await.unwrap();
    assert_eq!(deleted.status, 204);
    let nowhere = format!("{:032x}", 1);
    assert!(server.admin_error(&["set-owner", &nowhere, "bob"], "").contains("no owner"));
}

#[tokio::test]
async fn an_operator_signs_somebody_out_everywhere() {
    let server = Server::start(&[]);
    let alice = server.user("alice").await;
    let (mut open, _) = socket(&alice, Encoding::MessagePack, BTreeMap::new()).await;
    server.admin(&["revoke", "alice"], "");
    assert_eq!(end(&mut open).await.0, Some(CloseCode::SignedOut.code()));
    assert!(alice.refresh().await.is_err());
    assert!(can_sign_in(&server, "alice", PASSWORD).await);
}

#[tokio::test]
async fn an_operator_lists_and_exports_what_is_there() {
    let server = Server::start(&[]);
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let room = alice.create_room("the room").await.unwrap();
    bob.join(room).await.unwrap();
    let path = format!("/v1/rooms/{room}/entries");
    let said =
        json!({ "kind": "message", "body": { "text": "exported" }, "writer": format!("{:032x}", 7), "n": 1 });
    let answer = bob.call(HttpMethod::POST, &path, Some(said)).await.unwrap();
    assert_eq!(answer.status, 201, "{answer:?}");
    assert_eq!(names(&server.admin(&["list-users"], "")), ["alice", "bob"]);
    assert_eq!(names(&server.admin(&["list-users", "b"], "")), ["bob"]);
    let rooms = server.admin(&["list-rooms"], "");
    assert_eq!((names(&rooms), &rooms[0]["head"]), (vec!["the room"], &answer.body["seq"]));
    let exported = server.admin(&["export-room", &room.to_string()], "");
    let last = exported.last().unwrap();
    assert_eq!((&last["body"]["text"], &last["n"]), (&json!("exported"), &json!(1)));
    assert!(exported.iter().zip(1..).all(|(entry, seq)| entry["seq"] == json!(seq)), "{exported:?}");
    let audit = server.admin(&["audit", "--limit", "3"], "");
    assert_eq!(audit.iter().filter(|line| line["action"].is_string()).count(), 3);
    assert!(audit.iter().any(|act| act["action"] == "room.created"), "{audit:?}");
    assert!(server.admin_error(&["export-room", &format!("{:032x}", 1)], "").contains("no room"));
}

#[tokio::test]
async fn offline_commands_open_the_database_of_a_stopped_server() {
    let mut server = Server::start(&[]);
    server.user("alice").await;
    assert!(server.admin_error(&["--offline", "list-users"], "").contains("in use"));
    server.signal("TERM");
    server.ended().await;
    assert!(server.admin_error(&["list-users"], "").contains("--offline"));
    assert_eq!(names(&server.admin(&["--offline", "list-users"], "")), ["alice"]);
    server.admin(&["--offline", "create-user", "zoe"], &format!("{PASSWORD}\n"));
    server.run();
    assert!(can_sign_in(&server, "zoe", PASSWORD).await);
}

#[tokio::test]
async fn an_offline_export_ends_when_nobody_reads_it() {
    let limits = [("LIMITS__USER_SENDS_BURST", "1000"), ("LIMITS__REQUESTS_PER_USER_BURST", "1000")];
    let mut server = Server::start(&limits);
    let alice = server.user("alice").await;
    let room = alice.create_room("long").await.unwrap();
    let path = format!("/v1/rooms/{room}/entries");
    // More lines than the command's queue holds.
    for _ in 0..100 {
        let message = json!({ "kind": "message", "body": { "text": "a" } });
        assert_eq!(alice.call(HttpMethod::POST, &path, Some(message)).await.unwrap().status, 201);
    }
    server.signal("TERM");
    server.ended().await;
    let mut export =
        server.command(&["admin", "--offline", "export-room", &room.to_string()]).spawn().unwrap();
    drop(export.stdout.take());
    until("the end of the export", || export.try_wait().unwrap().is_some()).await;
}

#[test]
fn only_the_servers_user_can_open_the_admin_socket_also_after_a_kill() {
    let mut server = Server::start(&[]);
    let mode =
        |server: &Server| server.data().join("admin.sock").metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(&server), 0o600);
    server.kill();
    server.run();
    assert_eq!(mode(&server), 0o600);
    server.admin(&["list-rooms"], "");
}

#[tokio::test]
async fn health_and_metrics_are_served_on_a_listener_of_their_own() {
    let server = Server::start(&[("ADMIN__LISTEN", "127.0.0.1:0")]);
    let alice = server.user("alice").await;
    let _open = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    assert_eq!(server.ask_listener(None, "/healthz/ready").await.0, 200);
    let (status, metrics) = server.ask_listener(None, "/metrics").await;
    assert_eq!(status, 200);
    for metric in
        ["rookery_sessions 1", "rookery_build_info", "rookery_store_commits_total", "rookery_frames_in_total"]
    {
        assert!(metrics.contains(metric), "{metric} is not in\n{metrics}");
    }
    assert_eq!(server.ask_listener(None, "/admin").await.0, 401);
}

#[tokio::test]
async fn with_a_token_file_the_listener_requires_the_token() {
    let prepared = Server::prepare(&[]);
    let token = "a-secret-of-more-than-32-characters";
    let file = prepared.write_file("token", &format!("{token}\n"));
    let server =
        Server::start(&[("ADMIN__LISTEN", "127.0.0.1:0"), ("ADMIN__TOKEN_FILE", file.to_str().unwrap())]);
    assert_eq!(server.ask_listener(None, "/metrics").await.0, 401);
    assert_eq!(server.ask_listener(Some("another"), "/metrics").await.0, 401);
    assert_eq!(server.ask_listener(Some(token), "/metrics").await.0, 200);
    assert_eq!(server.ask_listener(None, "/healthz/live").await.0, 200);
    assert!(!server.log().contains(token));
}

#[tokio::test]
async fn a_single_server_lists_itself_as_the_only_node() {
    let server = Server::start(&[]);
    let alice = server.user("alice").await;
    let (room, other) = (alice.create_room("the room").await.unwrap(), format!("{:032x}", 1));
    let _open = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    let nodes = server.admin(&["nodes"], "");
    assert_eq!(nodes.len(), 1);
    let told = ["alone", "state", "sessions", "users", "rooms"].map(|key| nodes[0][key].clone());
    assert_eq!(told, [json!(true), json!("ready"), json!(1), json!(1), json!(1)]);
    let place = &server.admin(&["where", &room.to_string()], "")[0];
    assert_eq!(
        (&place["here"], &place["active_here"], &place["node"]),
        (&json!(true), &json!(true), &Value::Null)
    );
    assert!(server.admin_error(&["where", &other], "").contains("no room"));
    let rooms = server.admin(&["rooms"], "");
    assert_eq!((rooms.len(), &rooms[0]["room"]), (1, &json!(room)));
    assert!(rooms[0]["head"].as_u64() > Some(0), "{rooms:?}");
    assert_eq!(server.admin(&["users"], "")[0]["users"], json!(1));
    let home = &server.admin(&["users", "alice"], "")[0];
    assert_eq!((&home["name"], &home["here"]), (&json!("alice"), &json!(true)));
    assert!(server.admin_error(&["users", "nobody"], "").contains("no user"));
    server.assert_quiet(&[]);
}

#[tokio::test]
async fn a_drained_server_stops_as_after_a_signal() {
    let mut server = Server::start(&[]);
    let alice = server.user("alice").await;
    let (mut open, _) = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    assert!(server.admin_error(&["drain", "another"], "").contains("no cluster"));
    assert_eq!(server.admin(&["drain"], "")[0]["state"], json!("draining"));
    assert_eq!(end(&mut open).await.0, Some(CloseCode::GoingAway.code()));
    assert!(server.ended().await.0.success());
    assert!(server.admin_error(&["--offline", "drain"], "").contains("running server"));
    let audit = server.admin(&["--offline", "audit", "--limit", "1"], "");
    assert_eq!(audit[0]["action"], json!("node.drained"));
}

#[tokio::test]
async fn the_status_page_holds_no_data_before_the_token_is_entered() {
    let prepared = Server::prepare(&[]);
    let token = "a-secret-of-more-than-32-characters";
    let file = prepared.write_file("token", &format!("{token}\n"));
    let server =
        Server::start(&[("ADMIN__LISTEN", "127.0.0.1:0"), ("ADMIN__TOKEN_FILE", file.to_str().unwrap())]);
    for path in ["/", "/cluster"] {
        let (status, page) = server.ask_listener(None, path).await;
        assert!(status == 200 && page.contains("<title>Rookery</title>"), "{status} {page}");
        assert!(!page.contains("{nonce}") && !page.contains(server.url()), "{page}");
    }
    assert_eq!(server.ask_listener(None, "/cluster.json").await.0, 401);
    assert_eq!(server.ask_listener(Some("another"), "/cluster.json").await.0, 401);
    let (status, news) = server.ask_listener_for_json(Some(token), "/cluster.json").await;
    assert_eq!((status, &news["alone"], &news["nodes"][0]["this"]), (200, &json!(true), &json!(true)));
}

#[tokio::test]
async fn without_a_token_file_loopback_can_read_the_status() {
    let server = Server::start(&[("ADMIN__LISTEN", "127.0.0.1:0")]);
    let (status, news) = server.ask_listener_for_json(None, "/cluster.json").await;
    assert_eq!((status, &news["nodes"][0]["public"]), (200, &json!(server.url())));
    let (_, metrics) = server.ask_listener(None, "/metrics").await;
    assert!(
        metrics.contains("rookery_rooms_active 0") && metrics.contains("rookery_users_homed 0"),
        "{metrics}"
    );
    assert!(!metrics.contains("rookery_cluster_"), "{metrics}");
}

/// What `rookery admin profile` prints about a server that checks passwords meanwhile, which takes CPU time.
async fn profile_busy(server: &Arc<Server>, arguments: &'static [&'static str]) -> Value {
    let asked = server.clone();
    let mut profile = tokio::task::spawn_blocking(move || {
        asked.admin(&[&["profile", "--seconds", "2"], arguments].concat(), "").remove(0)
    });
    loop {
        tokio::select! {
            told = &mut profile => return told.unwrap(),
            signed_in = can_sign_in(server, "alice", PASSWORD) => assert!(signed_in),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_flame_graph_of_a_busy_server_names_its_functions() {
    let server = Arc::new(Server::start(&[]));
    server.user("alice").await;
    let picture = |name: &str| {
        let picture = std::fs::read_to_string(server.folder().join(name)).unwrap();
        assert!(picture.contains("<svg") && !picture.contains("perf_signal_handler"), "{picture}");
        picture
    };
    let told = profile_busy(&server, &[]).await;
    assert!(told["memory"]["resident_bytes"].as_u64() > Some(1 << 20), "{told:?}");
    assert_eq!(told["flame_graph"], json!("flame.svg"));
    picture("flame.svg");
    within("a function of ours in samples that are drawn later", async {
        loop {
            let samples = profile_busy(&server, &["--raw"]).await;
            assert!(!samples.to_string().contains("rookery_gateway"), "{samples}");
            assert_ne!(samples["stacks"]["build_id"].as_str().unwrap(), "");
            server.write_file("samples.json", &samples.to_string());
            server.admin(&["profile", "--from", "samples.json", "-o", "later.svg"], "");
            if picture("later.svg").contains("operations::credentials::passwords") {
                return;
            }
        }
    })
    .await;
    let error = server.admin_error(&["profile", "--from", "samples.json", "--symbols", "/bin/sh"], "");
    assert!(error.contains("/bin/sh belongs to another build"), "{error}");
}

#[tokio::test]
async fn a_support_bundle_has_what_helps_and_nothing_of_users() {
    let server = Server::start(&[("TELEMETRY__HEADERS", "x=canary-header"), ("ROOMS__IDLE_S", "77")]);
    let alice = server.user("alice").await;
    let bundle = server.admin(&["support-bundle"], "");
    let part = |name: &str| bundle.iter().find_map(|part| part.get(name)).unwrap();
    assert_eq!(part("server")["version"], json!(env!("CARGO_PKG_VERSION")));
    assert_eq!(part("configuration")["rooms.idle_s"], json!("77"));
    assert!(part("metrics").as_str().unwrap().contains("rookery_errors_total 0"));
    assert_eq!(part("cluster")["nodes"][0]["state"], json!("ready"));
    assert!(part("problems").is_array());
    let text = format!("{bundle:?}");
    for secret in ["canary", "alice", PASSWORD, &alice.session().access_token] {
        assert!(!text.contains(secret), "{secret} is in {text}");
    }
}

#[tokio::test]
async fn a_collector_gets_the_metrics_that_prometheus_reads() {
    let collector = Collector::start();
    let server = Server::start(&[
        ("ADMIN__LISTEN", "127.0.0.1:0"),
        ("TELEMETRY__ENDPOINT", &collector.grpc()),
        ("TELEMETRY__METRICS_S", "1"),
    ]);
    let sent: BTreeSet<String> = collector.metrics().await.into_iter().map(|metric| metric.name).collect();
    let (_, text) = server.ask_listener(None, "/metrics").await;
    let names = text.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
    let read: BTreeSet<String> =
        names.map(|name| name.strip_suffix("_total").unwrap_or(name).to_owned()).collect();
    assert_eq!(sent, read);
}

#[tokio::test]
async fn sessions_expire_on_command_only_while_the_server_is_stopped() {
    let mut server = Server::start(&[]);
    let ann = server.user("ann").await;
    assert!(server.admin_error(&["expire-sessions"], "").contains("--offline"));
    server.kill();
    let done = server.admin(&["--offline", "expire-sessions"], "").remove(0);
    assert_eq!((&done["expired"], &done["bots_needing_tokens"]), (&json!(1), &json!([])));
    assert!(done["comes_back"].as_str().unwrap().contains("--replaced"));
    server.run();
    assert!(ann.refresh().await.is_err());
    let again = server.rest().sign_in_resuming("ann", PASSWORD, &[ann.session().device]).await.unwrap();
    assert_eq!(again.session().device, ann.session().device);
}

#[tokio::test]
async fn a_socket_counts_as_use_of_a_refreshed_token_also_if_its_device_is_connected_already() {
    let server = Server::start(&[]);
    let ann = server.user("ann").await;
    let observer = server.rest().sign_in("ann", PASSWORD).await.unwrap();
    let last_use = async || {
        let mut listed: Value = observer.fetch(HttpMethod::GET, "/v1/sessions", None).await.unwrap();
        let mut sessions = listed["items"].as_array_mut().unwrap().iter_mut();
        sessions.find(|session| session["current"] == false).unwrap()["last_used_at"].take()
    };
    let _first = socket(&ann, Encoding::Json, BTreeMap::new()).await;
    let refreshed = ann.refresh().await.unwrap();
    let before = last_use().await;
    let _second = socket(&refreshed, Encoding::Json, BTreeMap::new()).await;
    assert_ne!(last_use().await, before);
}
