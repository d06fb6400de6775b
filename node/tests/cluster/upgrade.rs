//! Operators update servers from the previous release to this build and back, and clients notice nothing.

mod administration;
mod encrypted;
mod finalisation;
mod meeting;
mod outdated;
mod views;

use std::{fs, path::Path};

use client::rest::HttpMethod;
use protocol::{Body, Encoding, Kind};
use rookery_test_support::Random;
use serde_json::json;

use crate::{
    files::with_bucket,
    nodes::{Nodes, name},
    restarts::MAX_ACK_TIME,
    support::{
        CANARY, PASSWORD, Server, check, connect, previous_release,
        programs::{create_bot, create_hook},
        windows_text, within,
    },
    workload::Workload,
};

/// Makes somebody who left soon seen as offline.
const OFFLINE_AFTER: (&str, &str) = ("ROOMS__OFFLINE_AFTER_MS", "1000");
/// Tests don't wait for load balancers.
const NO_STOP_DELAY: (&str, &str) = ("LISTEN__STOP_DELAY_S", "0");
/// Messages to a server alone while it is updated.
const MESSAGES: u64 = 300;
/// The copy that it makes of the previous release's database.
const COPY_BEFORE_UPDATE: &str = "rookery.schema-10.db";

/// The program of this build.
fn present() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_rookery"))
}

async fn stop(server: &mut Server) {
    server.signal("TERM");
    let (status, _) = server.ended().await;
    assert!(status.success(), "{status}: {}", server.log());
}

/// Starts another version of a stopped server. `rookery migrate` of that version comes first, as operators are told.
fn start(server: &mut Server, program: &Path) {
    server.set_program(program);
    tokio::task::block_in_place(|| {
        let migrated = server.output(&["migrate"], "");
        assert!(migrated.status.success(), "{migrated:?}");
        server.run();
    });
}

/// Servers log an error when they don't understand each other.
fn assert_no_errors(server: &Server) {
    let log = server.log();
    let errors: Vec<&str> = log.lines().filter(|line| line.contains("\"level\":\"ERROR\"")).collect();
    assert!(errors.is_empty(), "{errors:#?}");
}

/// Each version asks the other one for its sockets.
fn assert_all_servers_are_asked(server: &Server, workload: &Workload) {
    let user = workload.users[0].session().user.id.to_string();
    let summary = tokio::task::block_in_place(|| server.admin(&["sockets", &user], "")).pop().unwrap();
    assert_eq!(summary["not_asked"], json!([]), "{summary}");
}

/// A bot's token and a webhook's URL from one server work on the other, with the same rights.
async fn assert_bots_work_on_both(here: &Server, there: &Server, number: u32) {
    let owner = here.user(&format!("owner{number}")).await;
    let bot = there.rest().with_token(&create_bot(&owner, &format!("bot{number}")).await.0);
    assert_eq!(bot.call(HttpMethod::GET, "/v1/me", None).await.unwrap().status, 200);
    let refused = bot.call(HttpMethod::POST, "/v1/bots", Some(json!({ "name": "another" }))).await.unwrap();
    assert_eq!(refused.status, 403);
    let room = owner.create_room("alerts").await.unwrap();
    let hook = create_hook(&owner, room).await;
    let (path, message) = (hook.strip_prefix(here.url()).unwrap(), json!({ "text": "Hot" }));
    assert_eq!(there.rest().call(HttpMethod::POST, path, Some(message)).await.unwrap().status, 200);
    assert_eq!(owner.log(room).await.unwrap().pop().unwrap().body, Body::text("Hot").ok());
}

#[expect(clippy::print_stdout, reason = "shown when the test fails")]
async fn update_a_cluster_and_go_back() {
    let released = previous_release();
    let mut variables = with_bucket(&[OFFLINE_AFTER, NO_STOP_DELAY]);
    // Such a secret has two forms, and both versions have to agree on one.
    let folder = tempfile::tempdir().unwrap();
    let secret = folder.path().join("secret");
    fs::write(&secret, windows_text::utf16("0123456789abcdef0123456789abcdef\n")).unwrap();
    variables.extend(
        ["CLUSTER__SECRET_FILE", "AUTH__SEAL_SECRET_FILE"].map(|key| (key, secret.to_str().unwrap())),
    );
    let mut nodes = Nodes::three_of(&released, &variables).await;
    let mut workload = Workload::start(&nodes).await;
    let mut meetings = 0..;
    for program in [present(), &released] {
        workload.send_continuously();
        for place in 0..3 {
            workload.send_everywhere().await;
            stop(&mut nodes.servers[place]).await;
            start(&mut nodes.servers[place], program);
            println!("{} runs {}", name(place), program.display());
            workload.send_everywhere().await;
            // The next server still runs the other version, unless this is the last.
            if let Some(next) = nodes.servers.get(place + 1) {
                let (updated, previous) = if program == present() {
                    (&nodes.servers[place], next)
                } else {
                    (next, &nodes.servers[place])
                };
                views::follow_the_previous_release(updated, previous, meetings.next().unwrap()).await;
                for (here, there) in [(&nodes.servers[place], next), (next, &nodes.servers[place])] {
                    let number = meetings.next().unwrap();
                    meeting::meet(here, there, number).await;
                    meeting::meet_with_mentions_threads_and_files(here, there, number).await;
                    meeting::delete_unread_messages(here, there, number).await;
                    assert_bots_work_on_both(here, there, number).await;
                    assert_all_servers_are_asked(here, &workload);
                }
            }
        }
        workload.finish(&nodes).await;
        println!("the slowest acknowledgement took {:?}", workload.slowest_ack());
        assert!(workload.slowest_ack() < MAX_ACK_TIME);
    }
    assert_eq!(workload.errors(), []);
    nodes.servers.iter().for_each(assert_no_errors);
    nodes.assert_quiet(&workload);
}

async fn update_a_single_server_and_go_back() {
    let released = previous_release();
    let mut server =
        Server::prepare(&[("LIMITS__USER_SENDS_BURST", "10000"), ("LIMITS__FRAMES_BURST", "10000")]);
    server.set_program(&released);
    tokio::task::block_in_place(|| server.run());
    let alice = server.user("alice").await;
    let room = alice.create_room("kept").await.unwrap();
    let client = connect(&alice, Encoding::Json, Random(7).writer());
    client.open(room);
    let say = |number| {
        let body = Body::text(&format!("{CANARY} {number}")).unwrap();
        client.try_send(room, Kind::Message, None, body).unwrap()
    };
    let first = say(0);
    within("an answer of the release", client.wait_answered(first)).await.unwrap();
    let written = alice.log(room).await.unwrap();
    // These are answered by the one version or the other.
    (1..MESSAGES).for_each(|number| {
        say(number);
    });
    stop(&mut server).await;
    start(&mut server, present());
    within("all answers", client.wait_settled()).await.unwrap();
    let log = alice.log(room).await.unwrap();
    assert_eq!(log[..written.len()], written);
    within("the end of the stream", client.wait_caught_up(room, log.last().unwrap().seq)).await.unwrap();
    server.rest().sign_in("alice", PASSWORD).await.unwrap();
    let report = check(&server, &[room], &[client]);
    assert!(report.violations.is_empty(), "{report}");

    stop(&mut server).await;
    // A release can't open newer tables, so an operator can only go back to the copy from before the update.
    server.set_program(&released);
    let refusal = server.error(&["serve"], "");
    assert!(refusal.contains("use a newer program"), "{refusal}");
    fs::rename(server.data().join(COPY_BEFORE_UPDATE), server.data().join("rookery.db")).unwrap();
    start(&mut server, &released);
    let back = alice.log(room).await.unwrap();
    assert!(back.len() >= written.len() && log.starts_with(&back), "{} of {} entries", back.len(), log.len());
    assert_no_errors(&server);
    server.assert_quiet(&[alice]);
}

mod from_the_previous_release {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "builds the release: make test-update"]
    async fn a_cluster_is_updated_and_goes_back_one_server_at_a_time() {
        update_a_cluster_and_go_back().await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "builds the release: make test-update"]
    async fn a_single_server_is_updated_and_goes_back() {
        update_a_single_server_and_go_back().await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "builds the release: make test-update"]
    async fn encrypted_rooms_work_on_both_versions() {
        encrypted::update_and_go_back().await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    #[ignore = "builds the release: make test-update"]
    async fn restrictions_hold_on_both_versions() {
        administration::restrict_during_the_update_and_go_back().await;
    }
}
