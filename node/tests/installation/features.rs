//! Uses every feature that stores something. Each function also says how users see the result: it watches
//! [views](crate::views), or adds [probes](crate::probes) to the model's invariants.
//!
//! What the server stores in the background needs a probe, because the test waits for all probes before it records the views.

use std::{collections::BTreeMap, time::UNIX_EPOCH};

use protocol::Encoding;
use serde_json::{Value, json};

use crate::{
    accounts::{BOT, CUSTOMER, Login, SHOP, USERS},
    encrypted,
    installation::{ANONYMOUS, Call, Installation, WORKSHOP_RULES, text},
    probes::Probe,
    receivers::{CONTROL, FEED, MESSAGE_HOOK},
    support::{PASSWORD, programs::create_key, sign_in::add_totp, socket, uploads},
};

/// A valid P-256 public key.
const PUSH_KEY: &str =
    "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";

pub(crate) async fn use_all(site: &mut Installation) {
    accounts_and_rooms(site).await;
    backend(site).await;
    personal_data(site, "ann").await;
    site.watch(
        "ann",
        "/v1/me",
        &["/preferences", "/blocks", "/email", "/notifications", "/scheduled", "/drafts"],
    );
    support_desk(site).await;
    messages(site).await;
    integrations(site).await;
    encrypted::use_keys(site).await;
    unfinished_sign_ins(site).await;
    administration(site).await;
    team(site).await;
}

async fn accounts_and_rooms(site: &mut Installation) {
    for name in ["olga", "ann", "gus", "mia", "pest"] {
        site.register(name, json!({})).await;
    }
    site.admit("sue", Login::Provider).await;
    let recovery_code = add_totp(&site.sessions["mia"]).await;
    site.model.logins.insert("mia".to_owned(), Login::SecondFactor { recovery_code });
    let members = ["olga", "gus", "sue", "mia"];
    site.rooms.square = site.create_room("ann", "Square", &members).await;
    site.rooms.lobby = site.create_room("ann", "Lobby", &members).await;
    let private = json!({ "name": "Workshop", "visibility": "private" });
    site.rooms.workshop = text(&site.send("ann", "POST /v1/rooms", private).await["id"]);
    site.say("ann", &site.rooms.workshop, WORKSHOP_RULES).await;
    let control = json!({ "url": site.receivers.url(CONTROL) });
    site.send("ann", &format!("POST /v1/rooms/{}/outgoing-hooks", site.rooms.workshop), control).await;
    site.admin("appoint olga");
    site.admin("make-guest gus");
    let rooms = site.rooms.clone();
    let bot = site.create_bot("ann", BOT, &rooms.square).await;
    site.ask("ann", &format!("PUT /v1/bots/{bot}/rooms/{}", rooms.lobby)).await;
    for name in USERS {
        site.watch(name, "/v1", &["/me", "/me/sign-in", "/rooms?limit=100"]);
    }
    site.watch(BOT, "/v1", &["/me", "/rooms"]);
    site.watch("ann", "/v1", &["/rooms/public?limit=100", "/users?prefix=s", "/bots"]);
}

async fn backend(site: &mut Installation) {
    site.api_key = create_key(&site.server);
    site.sessions.insert(SHOP.to_owned(), site.server.rest().with_token(&site.api_key));
    let profile = json!({ "name": "Erika", "trusted": { "paid": true } });
    site.send(SHOP, "PUT /v1/backend/users/customer", profile).await;
    let room = json!({ "members": [CUSTOMER], "data": { "number": 7 } });
    site.rooms.order = text(&site.send(SHOP, "PUT /v1/backend/rooms/order", room.clone()).await["room_id"]);
    site.rooms.desk = text(&site.send(SHOP, "PUT /v1/backend/rooms/desk", room).await["room_id"]);
    site.send(SHOP, "PUT /v1/backend/webhook", json!({ "url": site.receivers.url(FEED) })).await;
    site.send(SHOP, "PUT /v1/backend/rooms/order/messages/1", json!({ "text": "Shipped" })).await;
    let hook =
        json!({ "url": site.receivers.url(MESSAGE_HOOK), "timeout_ms": 3_000, "on_failure": "accept" });
    site.send(SHOP, "PUT /v1/backend/message-hook", hook).await;
    site.send(SHOP, "PUT /v1/backend/settings", json!({ "read_receipts": true })).await;
    site.model.invariants.push(Probe::shows(SHOP, "/v1/backend/message-hook", MESSAGE_HOOK));
    streamed_message(site).await;
    site.admit(CUSTOMER, Login::Backend).await;
    let (_, download) = site.share_file(CUSTOMER, CUSTOMER, &site.rooms.order, "receipt").await;
    site.model.invariants.push(download);
    site.watch(
        SHOP,
        "/v1/backend",
        &["/settings", "/users/customer", "/rooms/order", "/rooms/order/members", "/rooms/order/entries"],
    );
    site.watch(CUSTOMER, "/v1", &["/me", "/rooms?limit=100"]);
}

async fn support_desk(site: &mut Installation) {
    let room = format!("/v1/rooms/{}", site.rooms.order);
    site.admin("add-staff shop mia");
    site.send(SHOP, "PUT /v1/backend/rooms/order/staff/mia", json!({ "unread": true })).await;
    let away = json!({ "text": "Away", "from": CUSTOMER, "mark_read": false });
    let seq = site.send(SHOP, "PUT /v1/backend/rooms/order/messages/3", away).await["seq"].take();
    site.send("mia", &format!("POST {room}/entries/{seq}/report"), json!({ "reason": "Spam" })).await;
    for method in ["PUT", "DELETE"] {
        site.ask("mia", &format!("{method} {room}/archive")).await;
    }
    site.model.invariants.extend([
        Probe::shows(SHOP, "/v1/backend/users", "Erika"),
        Probe::shows(SHOP, "/v1/backend/rooms", "desk"),
    ]);
    site.watch("mia", &room, &["/staff", "/receipts"]);
}

/// Its `token_uri` would fail, so notifications arrive only if the server ignores that field.
pub(crate) fn fcm_credentials(site: &Installation) -> Value {
    let mut file = rookery_test_fakes::fcm::key_file();
    file["token_uri"] = json!(site.receivers.url("/not-the-token-service"));
    json!({ "service_account": file })
}

/// Its checkpoint exists only until the message ends, so the coverage is noted in between.
async fn streamed_message(site: &mut Installation) {
    let (start, lease) = ("PUT /v1/backend/rooms/order/streams/2", "1".repeat(32));
    let started = site.send(SHOP, start, json!({ "lease": lease })).await;
    site.coverage.note(site.storage.engine(), &site.storage.dump().await);
    let end = json!({ "stream": started["stream"], "lease": lease, "offset": 0, "text": "On its way", "end": "finished" });
    site.send(SHOP, "POST /v1/backend/streams", json!({ "additions": [end] })).await;
    site.model.invariants.push(Probe::shows(SHOP, "/v1/backend/rooms/order/entries", "On its way"));
}

/// Stores all that a member of the square can store about themselves. Returns the markers in it, which an erasure has to remove.
pub(crate) async fn personal_data(site: &mut Installation, name: &str) -> Vec<String> {
    let markers =
        ["display", "fullname", "status", "preference", "email", "endpoint", "scheduled", "title", "draft"]
            .map(|label| site.marker(label));
    let [display, full, status, preference, email, endpoint, scheduled, title, draft] = &markers;
    let (square, email) = (&site.rooms.square, format!("{email}@example.org"));
    let profile =
        json!({ "display_name": display, "full_name": full, "title": title, "time_zone": "Asia/Tokyo" });
    site.send(name, "PATCH /v1/me", profile).await;
    site.send(name, "PUT /v1/me/status", json!({ "text": status })).await;
    site.send(
        name,
        "PATCH /v1/me/preferences",
        json!({ "values": { "theme": preference, "read-receipts": true } }),
    )
    .await;
    site.send(name, &format!("PUT /v1/me/scheduled/{square}"), for_tomorrow(square, scheduled)).await;
    site.send(name, &format!("PUT /v1/rooms/{square}/draft"), json!({ "body": { "text": draft } })).await;
    site.ask(name, &format!("PUT /v1/me/blocks/{}", site.id("pest"))).await;
    let group = format!("PUT /v1/admin/user-groups/with-{}", &site.id(name)[20..]);
    site.send("olga", &group, json!({ "members": [site.id(name)] })).await;
    let token = format!("Bearer {}", site.sessions[name].session().access_token);
    let avatar =
        uploads::ask(&site.server, ("PUT", "/v1/me/avatar"), &[("authorization", &token)], uploads::GIF)
            .await;
    assert_eq!(avatar.status, 200, "{}", avatar.json());

    site.send(name, "PUT /v1/me/email", json!({ "email": email, "password": PASSWORD })).await;
    let token = site.receivers.mailed_token(&email, "confirm-email").await;
    site.send(ANONYMOUS, "PUT /v1/email-confirmation", json!({ "token": token })).await;
    site.send(name, "PUT /v1/me/digest", json!({ "digest": "rooms" })).await;
    site.send(ANONYMOUS, "POST /v1/password-reset", json!({ "name": name })).await;
    site.receivers.mailed_token(&email, "reset-password").await;

    site.send(name, "PUT /v1/me/notifications", json!({ "show_text": true })).await;
    // The pause is over, because other steps wait for notifications.
    site.send(name, "PATCH /v1/me/notifications", json!({ "paused_until": 1 })).await;
    site.send(name, &format!("PUT /v1/rooms/{square}/notifications"), json!({ "level": "all" })).await;
    let endpoint = site.receivers.url(&format!("/{endpoint}"));
    site.send(name, "PUT /v1/me/push", push_subscription(&endpoint)).await;
    site.send(name, &format!("PUT /v1/rooms/{square}/read"), json!({ "seq": 2 })).await;
    // Leaves a last-seen time.
    socket(&site.sessions[name], Encoding::Json, BTreeMap::new()).await;

    markers.into()
}

pub(crate) fn for_tomorrow(room: &str, text: &str) -> Value {
    let at = (UNIX_EPOCH.elapsed().unwrap().as_secs() + 24 * 60 * 60) * 1_000;
    json!({ "type": "message", "room": room, "at": at, "body": { "text": text } })
}

pub(crate) fn push_subscription(endpoint: &str) -> Value {
    json!({ "endpoint": endpoint, "keys": { "p256dh": PUSH_KEY, "auth": "A".repeat(22) } })
}

async fn messages(site: &mut Installation) {
    let square = site.rooms.square.clone();
    let room = format!("/v1/rooms/{square}");
    site.send("ann", &format!("PATCH {room}/permissions"), json!({ "pin": "members" })).await;
    site.model.invariants.push(Probe::shows("ann", &room, r#""pin":"members""#));
    let root = site.say("ann", &square, "Draft").await;
    site.append("ann", &square, "edit", Some(root), json!({ "text": "Agenda" })).await;
    site.ask("ann", &format!("PUT {room}/pins/{root}")).await;
    site.append("gus", &square, "reaction", Some(root), json!({ "emoji": "👍" })).await;
    site.append("sue", &square, "reply", Some(root), json!({ "text": "Agreed", "thread": true })).await;
    let mention = json!({ "text": "Look", "mentions": { "users": [site.id("ann")] } });
    let mention = site.append("mia", &square, "message", None, mention).await;
    site.send("ann", &format!("PATCH {room}/inbox"), json!({ "unread": [mention] })).await;
    site.send("gus", &format!("POST {room}/entries/{mention}/report"), json!({ "reason": "Rude" })).await;
    for name in ["gus", "sue", BOT] {
        let (_, download) = site.share_file(name, name, &square, &format!("notes of {name}")).await;
        site.model.invariants.push(download);
    }
    let direct = site.ask("sue", &format!("PUT /v1/direct/{}", site.id("mia"))).await;
    site.say("sue", &text(&direct["id"]), "Hello, stranger").await;
    site.send("ann", &format!("POST {room}/invites"), json!({ "max_uses": 5 })).await;
    let avatar = text(&site.ask("ann", "GET /v1/me").await["avatar"]);
    site.model.invariants.extend([
        Probe::shows("ann", "/v1/inbox", "Look"),
        Probe::shows("ann", "/v1/inbox", "👍"),
        Probe::shows("ann", "/v1/inbox/states", "Look"),
        Probe::shows("ann", "/v1/threads", "Agreed"),
        Probe::Finds("Agenda".to_owned()),
        Probe::Serves(format!("/v1/avatars/{avatar}")),
    ]);
    site.watch("ann", "/v1", &["/inbox", "/threads"]);
    site.watch("ann", &room, &["/timeline?after=0&events=true", &format!("/timeline?thread={root}")]);
    site.watch("ann", &room, &["/pins", "/invites", "/reports", &format!("/threads/{root}")]);
    site.watch(
        "gus",
        &room,
        &["/entries?after=0&limit=200", "/members?limit=100", &format!("/entries/{root}/versions")],
    );
}

async fn integrations(site: &mut Installation) {
    let square = site.rooms.square.clone();
    let (room, url) = (format!("/v1/rooms/{square}"), site.receivers.url("/program"));
    site.send("ann", &format!("POST {room}/hooks"), json!({ "name": "Alerts" })).await;
    let hook = json!({ "url": site.receivers.url("/lobby") });
    site.send("ann", &format!("POST /v1/rooms/{}/outgoing-hooks", site.rooms.lobby), hook).await;
    site.send("ann", &format!("POST {room}/commands"), json!({ "name": "deploy", "url": url })).await;
    site.send("ann", &format!("POST {room}/commands/deploy/runs"), json!({ "text": "now" })).await;
    // The server fetches nothing from loopback, and stores that the link has no preview.
    let link = site.say("ann", &square, &url).await;
    site.send("ann", &format!("POST {room}/previews"), json!({ "seqs": [link] })).await;
    site.send("ann", &format!("PUT {room}/previews/settings"), json!({ "enabled": false })).await;
    site.send(BOT, &format!("PUT {room}/position"), json!({ "after": link })).await;
    let retired = site.create_bot("ann", "retired", &square).await;
    let (_, download) = site.share_file("retired", "ann", &square, "file of a deleted bot").await;
    site.model.invariants.push(download);
    site.ask("ann", &format!("DELETE /v1/bots/{retired}")).await;
    site.watch("ann", &room, &["/hooks", "/commands", "/previews/settings"]);
    site.watch(BOT, &room, &["/position"]);
}

/// These records expire within minutes, so they have no views.
async fn unfinished_sign_ins(site: &Installation) {
    site.send(ANONYMOUS, "POST /v1/device-codes", json!({ "device_label": "Terminal" })).await;
    assert_eq!(site.call(&Call::new("ann", "GET /v1/device-codes/BCDF-GHJK")).await.status, 404);
    let link = text(&site.admin("sign-in-link olga").unwrap()["url"]);
    site.send(ANONYMOUS, "POST /v1/sessions/token", json!({ "token": link.rsplit('/').next() })).await;
}

async fn administration(site: &mut Installation) {
    let square = site.rooms.square.clone();
    site.send("olga", "PATCH /v1/admin/settings", json!({ "name": "Example Chat" })).await;
    site.send("olga", "POST /v1/invites", json!({ "max_uses": 3, "rooms": [square] })).await;
    site.admin("reset-link pest");
    site.admin(&format!("set-retention {square} --max-entries 100000"));
    site.ask("olga", "POST /v1/admin/storage/measure").await;
    site.ask("olga", "GET /v1/admin/usage").await;
    site.watch("olga", "/v1", &["/reports"]);
    site.watch(
        "olga",
        "/v1/admin",
        &["/settings", "/administrators", "/invites", "/reset-links", "/storage", "/backends"],
    );
    site.watch("olga", "/v1/admin", &["/users?limit=100", "/rooms?limit=100", "/integrations?limit=100"]);
}

async fn team(site: &mut Installation) {
    site.send("olga", "PATCH /v1/admin/settings", json!({ "call_url": "http://127.0.0.1:9/{room}" })).await;
    let group = json!({ "description": "Shapes and colours", "members": [site.id("ann"), site.id("gus")] });
    site.send("olga", "PUT /v1/admin/user-groups/design", group).await;
    let token = format!("Bearer {}", site.sessions["olga"].session().access_token);
    let request = ("POST", "/v1/admin/emoji/rook");
    let emoji = uploads::ask(&site.server, request, &[("authorization", &token)], uploads::GIF).await.json();
    site.model.invariants.extend([
        Probe::Serves(format!("/v1/emoji-pictures/{}", text(&emoji["picture"]))),
        Probe::shows("ann", "/v1/user-groups", &site.id("gus")),
    ]);
    site.watch("gus", "/v1", &["/call-service", "/emoji"]);
}
