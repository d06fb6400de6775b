//! What releases have stored of permissions, staff, message hooks, imports and unfinished work keeps its effect, and the export of 0.3.0
//! can be imported.

use std::{collections::BTreeMap, fs, time::UNIX_EPOCH};

use client::Rest;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncWriteExt, BufReader},
    net::TcpListener,
};

use super::{
    FIXTURES, assert_act, contains,
    integrations::{replace_receiver, text},
    prepare, told_by,
};
use crate::support::{
    POLL, Server,
    browser::get,
    programs::{ALLOW_LOOPBACK, ReceivedRequest, ask_until_done, ask_with, backend_token},
    within,
};

const RELEASES: [&str; 2] = ["bf25a94f", "652ede7e"];

fn now() -> u64 {
    UNIX_EPOCH.elapsed().unwrap().as_millis() as u64
}

pub(super) async fn sign_in(server: &Server, told: &Value, name: &str) -> Rest {
    server.rest().sign_in(name, text(&told["team"]["password"])).await.unwrap()
}

/// Responds to the message hook with the verdict for the message's text.
async fn check_messages(hook: TcpListener, verdicts: Value) {
    loop {
        let mut stream = BufReader::new(hook.accept().await.unwrap().0);
        let request = ReceivedRequest::read(&mut stream).await.unwrap();
        let mut verdicts = verdicts.as_object().unwrap().iter();
        let body = verdicts.find(|(text, _)| request.body.contains(*text)).unwrap().1.to_string();
        let response = format!(
            "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(response.as_bytes()).await.unwrap();
    }
}

#[tokio::test]
async fn permissions_staff_hooks_and_claims_keep_their_effect() {
    for release in RELEASES {
        assert_effects(release).await;
    }
}

async fn assert_effects(release: &str) {
    let (mut server, told) = prepare(release, &[ALLOW_LOOPBACK]);
    let receiver = text(&told["integrations"]["receiver"]);
    let hook = replace_receiver(&server, receiver, &["backend"]).await;
    let team = told["team"].to_string().replace(receiver, &format!("http://{}", hook.local_addr().unwrap()));
    let team: Value = serde_json::from_str(&team).unwrap();
    tokio::spawn(check_messages(hook, team["verdicts"].clone()));
    server.run();
    let mut callers = BTreeMap::new();
    for name in team["people"].as_array().unwrap() {
        callers.insert(text(name), sign_in(&server, &told, text(name)).await);
    }
    for (name, token) in team["tokens"].as_object().unwrap() {
        callers.insert(name, server.rest().with_token(text(token)));
    }
    let token = json!({ "token": backend_token("market", text(&team["tokens"]["market"]), "buyer") });
    let session = ask_until_done(&server, "", "POST /v1/sessions/external", &token).await;
    callers.insert("buyer", server.rest().with_token(text(&session["access_token"])));
    for act in team["acts"].as_array().unwrap() {
        assert_act(act, |name| callers.get(name).cloned().unwrap_or_else(|| server.rest())).await;
    }
    let paused = ask_with(&server, text(&team["tokens"]["paused"]), "GET /v1/me", &Value::Null).await;
    assert!(matches!(paused.0, 401 | 403), "the bot of a suspended user: {paused:?}");

    let claim = &team["claim"];
    let request = json!({ "token": claim["token"], "new_password": team["password"] });
    ask_with(&server, "", "PUT /v1/account-claim", &request).await;
    let claimed = server.rest().sign_in(text(&claim["name"]), text(&team["password"])).await;
    assert_eq!(claimed.is_ok(), now() < claim["expires_at"].as_u64().unwrap());
}

#[tokio::test]
async fn scheduled_messages_and_reminders_come_due() {
    for release in RELEASES {
        assert_due(release).await;
    }
}

async fn assert_due(release: &str) {
    let (mut server, told) = prepare(release, &[]);
    server.run();
    let kit = sign_in(&server, &told, "kit").await;
    let items = told["pending"]["scheduled"].as_array().unwrap();
    let (due, waiting): (Vec<_>, Vec<_>) =
        items.iter().partition(|item| item["state"] == "waiting" && item["at"].as_u64().unwrap() <= now());
    let (reminders, messages): (Vec<_>, Vec<_>) =
        due.into_iter().partition(|item| item["type"] == "reminder");
    let reminders = reminders.into_iter().map(|item| json!({ "id": item["id"], "state": "due" }));
    let expected: Vec<Value> = waiting.into_iter().cloned().chain(reminders).collect();
    within("the overdue items", async {
        loop {
            let page = get(&kit, "/v1/me/scheduled").await;
            let listed = page["items"].as_array().unwrap();
            let is_listed = |item| listed.iter().any(|one| contains(one, item));
            if listed.len() == expected.len() && expected.iter().all(is_listed) {
                return;
            }
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    assert!(!messages.is_empty());
    for message in messages {
        let log = json!(kit.log(text(&message["room"]).parse().unwrap()).await.unwrap());
        let sent = log.as_array().unwrap().iter().filter(|entry| contains(&entry["body"], &message["body"]));
        assert_eq!(sent.count(), 1, "{log}");
    }
}

#[tokio::test]
async fn a_repeated_import_adds_nothing() {
    RELEASES.into_iter().for_each(assert_nothing_added);
}

/// Writes the files of an import into a folder with this name.
pub(super) fn write_import(server: &Server, name: &str, import: &Value) {
    for (file, content) in import["files"].as_object().unwrap() {
        let path = server.folder().join(name).join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text(content)).unwrap();
    }
}

fn assert_nothing_added(release: &str) {
    let (mut server, told) = prepare(release, &[]);
    server.run();
    for (name, import) in told["imports"].as_object().unwrap() {
        write_import(&server, name, import);
        let options = import["options"].as_array().into_iter().flatten().map(text);
        let totals = server.import(&Vec::from_iter(options.chain([name.as_str()])));
        assert!(contains(&totals, &import["again"]), "{name}: {totals}");
    }
}

#[test]
fn a_new_server_imports_the_export() {
    let (server, told) = (Server::start(&[]), told_by("bf25a94f"));
    for backend in told["export"]["backends"].as_array().unwrap() {
        server.admin(&["create-key", text(backend)], "");
    }
    let totals = server.import(&[&format!("{FIXTURES}/bf25a94f/export.zip")]);
    assert!(contains(&totals, &told["export"]["totals"]), "{totals}");
}
