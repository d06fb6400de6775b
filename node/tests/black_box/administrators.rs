//! The first start, the commands that the administrators' page shares with `rookery admin`, and the health of a server.

use client::rest::HttpMethod;
use serde_json::{Value, json};

use crate::support::{
    PASSWORD, PATIENCE, Server,
    administrators::{ask, done},
    browser::get,
    free_port,
    programs::create,
};

const SETUP: &str = "Create the administrator's account within an hour: ";

/// Starts and stops a server. Returns the token of the setup link that it has printed.
async fn printed_token(server: &mut Server) -> Option<String> {
    let lines = server.spawn();
    assert!(lines.recv_timeout(PATIENCE).unwrap().starts_with("Rookery is at "));
    server.signal("INT");
    server.ended().await;
    lines.iter().find_map(|line| Some(line.strip_prefix(SETUP)?.split_once("/#/setup/")?.1.to_owned()))
}

async fn register(server: &Server, name: &str, token: &str) -> Value {
    let body = json!({ "name": name, "password": PASSWORD, "setup_token": token });
    server.rest().call(HttpMethod::POST, "/v1/accounts", Some(body)).await.unwrap().body
}

#[tokio::test]
async fn only_a_server_without_accounts_prints_a_setup_link() {
    let mut server = Server::prepare(&[]);
    let printed = printed_token(&mut server).await.unwrap();
    server.admin(&["--offline", "create-user", "ann"], PASSWORD);
    assert_eq!(printed_token(&mut server).await, None);
    server.run();
    assert!(server.log().contains("this server has no administrator: run `rookery admin appoint NAME`"));
    let link = server.admin(&["setup-link"], "").remove(0)["url"].take();
    let token = link.as_str().unwrap().strip_prefix(&format!("{}/#/setup/", server.url())).unwrap();
    assert_eq!(register(&server, "eve", &printed).await["code"], "invite_invalid");
    assert_eq!(register(&server, "boss", token).await["user"]["permissions"]["administration"], "full");
    assert!(server.admin_error(&["setup-link"], "").contains("rookery admin appoint"));
    assert!(!server.log().contains(&printed) && !server.log().contains(token));
}

#[tokio::test]
async fn the_operator_is_told_what_a_leaver_can_still_use_and_that_an_erased_name_is_shown_again() {
    let server = Server::start(&[]);
    let (ann, leaver) = (server.administrator("ann").await, server.user("leaver").await);
    let post =
        async |path: &str, body: Value| leaver.call(HttpMethod::POST, path, Some(body)).await.unwrap().body;
    let room = leaver.create_room("ovens").await.unwrap();
    let hook = post(&format!("/v1/rooms/{room}/hooks"), json!({ "name": "Alerts" })).await;
    let bot = post("/v1/bots", json!({ "name": "desk" })).await;
    post(&format!("/v1/bots/{}/tokens", bot["id"].as_str().unwrap()), json!({ "scopes": ["read"] })).await;
    let streams = |arguments: &[&str]| {
        let output = server.output(&[&["admin"], arguments].concat(), "");
        assert!(output.status.success(), "{output:?}");
        [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
    };
    for command in [&["hand-over", "leaver", "ann", "--keep-secrets"][..], &["disable", "leaver"]] {
        let [result, warning] = streams(command);
        assert_eq!(
            serde_json::from_str::<Value>(&result).unwrap()["working_secrets"].as_array().unwrap().len(),
            2
        );
        for part in ["\"desk\"", "\"Alerts\"", "`rookery admin hand-over leaver"] {
            assert!(warning.contains(part), "{warning}");
        }
    }
    // Its URL would work again once it is switched on.
    let switch = format!("/v1/admin/integrations/{}", hook["id"].as_str().unwrap());
    assert_eq!(
        ann.call(HttpMethod::PUT, &switch, Some(json!({ "switched_off": true }))).await.unwrap().status,
        204
    );
    let lines = server.admin(&["hand-over", "leaver", "ann"], "");
    assert_eq!((&lines[0]["id"], &lines[1]["working_secrets"]), (&hook["id"], &json!([])));
    assert!(lines[0]["url"].is_string() && lines[0]["url"] != hook["url"]);
    assert_eq!(streams(&["disable", "leaver"]), ["", ""]);

    server.admin(&["erase-user", "leaver", "--yes"], "");
    assert!(streams(&["enable", "leaver"])[1].contains("leaver, was hidden and is now shown again"));
    assert_eq!(streams(&["enable", "leaver"]), ["", ""]);
    let profile = ann.call(HttpMethod::GET, &format!("/v1/users/{}", leaver.session().user.id), None).await;
    assert_eq!(profile.unwrap().body["display_name"], "leaver");
}

#[tokio::test]
async fn the_operator_does_what_administrators_do() {
    let server = Server::start(&[]);
    let (ann, _bob) = (server.administrator("ann").await, server.user("bob").await);
    assert!(server.admin_error(&["remove-administrator", "ann"], "").contains("last administrator"));
    server.admin(&["appoint", "bob"], "");
    server.admin(&["remove-administrator", "bob"], "");
    let listed = server.admin(&["list-administrators"], "");
    assert_eq!((listed.len(), &listed[0]["name"], &listed[0]["role"]), (1, &json!("ann"), &json!("full")));
    assert_eq!(server.admin(&["rename", "bob", "--name", "robert"], "")[0]["name"], "robert");
    assert!(
        server.admin(&["reset-link", "robert"], "")[0]["url"]
            .as_str()
            .unwrap()
            .contains("/#/reset-password/")
    );

    let room = &ann.create_room("ovens").await.unwrap().to_string();
    let shown = async || get(&ann, &format!("/v1/admin/rooms/{room}")).await;
    server.admin(&["add-member", room, "robert"], "");
    assert_eq!(shown().await["member_count"], 2);
    server.admin(&["transfer-room", room, "robert"], "");
    assert_eq!(server.admin(&["hand-over", "robert", "ann"], "")[0]["rooms"], 1);
    server.admin(&["create-invite", "--room", room], "");
    assert_eq!(get(&ann, "/v1/admin/invites").await["items"][0]["rooms"][0]["name"], "ovens");
    server.admin(&["archive-room", room], "");
    assert_eq!(shown().await["archived"], true);
    server.admin(&["archive-room", room, "--undo"], "");
    assert_eq!(shown().await["archived"], Value::Null);
    assert!(server.admin_error(&["delete-room", room], "").contains("--yes"));
    server.admin(&["delete-room", room, "--yes"], "");
    assert_eq!(get(&ann, "/v1/admin/rooms").await["items"], json!([]));
}

#[tokio::test]
async fn health_names_what_is_wrong_and_settings_and_counts_outlast_a_restart() {
    let (address, closed) = (format!("127.0.0.1:{}", free_port()), free_port().to_string());
    let mut server = Server::start(&[
        ("LISTEN__ADDRESS", &address),
        ("LISTEN__PUBLIC_URL", &format!("http://{address}")),
        ("MAIL__SERVER", "127.0.0.1"),
        ("MAIL__PORT", &closed),
        ("MAIL__ENCRYPTION", "none"),
        ("MAIL__SENDER", "chat@example.com"),
        ("WEBHOOKS__ALLOWED_NETWORKS", "127.0.0.1/32"),
        ("BOTS__CREATORS", "everybody"),
    ]);
    let ann = server.administrator("ann").await;
    let refused = ask(&ann, "POST /v1/admin/test-mail", json!({ "to": "ann@example.org" })).await.body;
    assert!(refused["detail"].as_str().unwrap().contains("refused"), "{refused}");
    let room = ann.create_room("ovens").await.unwrap();
    create(
        &ann,
        &format!("/v1/rooms/{room}/outgoing-hooks"),
        json!({ "url": format!("http://127.0.0.1:{closed}/") }),
    )
    .await;
    done(
        &ann,
        &format!("POST /v1/rooms/{room}/entries"),
        json!({ "kind": "message", "body": { "text": "hot" } }),
    )
    .await;
    let has = |health: &Value, code: &str| {
        health["problems"].as_array().unwrap().iter().any(|problem| problem["code"] == code)
    };
    let health = crate::support::within("a failing webhook", async {
        loop {
            let health = get(&ann, "/v1/admin/health").await;
            if has(&health, "failing_webhooks") {
                return health;
            }
            tokio::time::sleep(crate::support::POLL).await;
        }
    })
    .await;
    assert!(has(&health, "no_backup") && has(&health, "mail_failing"), "{health}");
    let this = &health["servers"][0];
    assert!(
        this["errors"].to_string().contains("mail server")
            && this["disks"][0]["size_bytes"].as_u64() > Some(0),
        "{this}"
    );

    done(&ann, "PATCH /v1/admin/settings", json!({ "registration": "closed" })).await;
    server.admin(&["backup", server.folder().join("backup.db").to_str().unwrap()], "");
    server.signal("INT");
    server.ended().await;
    server.run();
    let (health, settings) = (get(&ann, "/v1/admin/health").await, get(&ann, "/v1/admin/settings").await);
    assert!(!has(&health, "no_backup") && health["last_backup"].is_u64(), "{health}");
    assert_eq!([&settings["registration"], &settings["fixed"]], [&json!("closed"), &json!(["bot_creators"])]);
    let days = get(&ann, "/v1/admin/usage").await["items"].take();
    assert_eq!(days.as_array().unwrap().iter().map(|day| day["messages"].as_u64().unwrap()).sum::<u64>(), 1);
}

#[tokio::test]
async fn the_operator_manages_api_keys_and_guests() {
    let server = Server::start(&[]);
    let old = server.admin(&["create-key", "shop", "--scopes", "tokens,read"], "").remove(0);
    let old_id = old["id"].as_str().unwrap();
    let new = server.admin(&["create-key", "shop", "--replaces", old_id], "").remove(0);
    let listed = server.admin(&["list-keys"], "");
    assert!(listed[0]["expires_at"].is_u64() && listed.iter().all(|key| key["key"].is_null()), "{listed:?}");
    let shop = server.rest().with_token(old["key"].as_str().unwrap());
    // Without rooms, nothing is sent there.
    done(&shop, "PUT /v1/backend/webhook", json!({ "url": "https://shop.example/events" })).await;
    let warning = server.admin(&["revoke-key", "shop", old_id], "").remove(0);
    assert!(warning["warning"].as_str().unwrap().contains("is paused"), "{warning}");
    server.admin(&["delete-hooks", "shop"], "");
    let spare = server.admin(&["create-key", "shop"], "").remove(0);
    assert!(server.admin(&["revoke-key", "shop", spare["id"].as_str().unwrap()], "").is_empty());
    let listed = server.admin(&["list-keys"], "");
    assert_eq!((listed.len(), &listed[0]["id"], &listed[0]["scopes"]), (1, &new["id"], &old["scopes"]));

    let ann = server.user("ann").await;
    for (command, status) in [(&["make-guest", "ann"][..], 403), (&["make-guest", "ann", "--undo"], 200)] {
        server.admin(command, "");
        assert_eq!(ask(&ann, "GET /v1/users", Value::Null).await.status, status);
    }
}
