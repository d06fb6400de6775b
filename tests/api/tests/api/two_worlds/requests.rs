//! What viewers ask of the REST API. Each route has requests here, or a reason why it needs none.

use http::Method;
use rookery_gateway_rest::routes::Route;
use serde_json::{Value, json};

use super::{
    Answer,
    story::{Person, Place},
    world::{Landmarks, World},
};
use crate::support::rest::{PICTURE, ROUTES};

/// Most pages of a list that are read.
const PAGES: usize = 12;

pub(super) fn name(route: &Route) -> String {
    format!("{} {}", route.method, route.path.as_str())
}

/// Why a route is not asked.
pub(super) fn exemption(route: &Route) -> Option<&'static str> {
    let reason = match route.path.as_str() {
        "/healthz/live"
        | "/healthz/ready"
        | "/healthz/started"
        | "/.well-known/jwks.json"
        | "/v1/openapi.json"
        | "/v1/asyncapi.yaml"
        | "/v1/gateway"
        | "/v1/server"
        | "/v1/registration" => "describes the server",
        "/v1/accounts"
        | "/v1/invites"
        | "/v1/setup/check"
        | "/v1/passkey-challenges"
        | "/v1/me/sign-in"
        | "/v1/me/totp"
        | "/v1/me/passkeys/{passkey}"
        | "/v1/me/recovery-codes"
        | "/v1/me/identities/{provider}"
        | "/v1/me/confirmation"
        | "/v1/tickets"
        | "/v1/me/password"
        | "/v1/password-reset"
        | "/v1/account-claim"
        | "/v1/email-confirmation" => "is about signing in",
        path if ["/v1/sessions", "/v1/device-codes", "/second-factor", "/sso/"]
            .iter()
            .any(|part| path.contains(part)) =>
        {
            "is about signing in"
        }
        "/v1/digest-end/{token}"
        | "/v1/files/{token}/{name}"
        | "/v1/avatars/{avatar}"
        | "/v1/emoji-pictures/{picture}"
        | "/v1/preview-pictures/{picture}" => {
            "needs a secret address, and the answers that give them are compared"
        }
        "/v1/me"
        | "/v1/me/status"
        | "/v1/me/email"
        | "/v1/me/digest"
        | "/v1/me/blocks/{user}"
        | "/v1/me/avatar"
        | "/v1/me/notifications"
        | "/v1/me/push"
        | "/v1/me/push/{subscription}"
        | "/v1/me/preferences"
            if route.method != Method::GET =>
        {
            "changes the caller's own settings"
        }
        "/v1/call-service" | "/v1/user-groups" | "/v1/emoji" => "is the same for all rooms, and reads none",
        "/v1/me/export" | "/v1/exports/{token}" => "has only the caller's own messages",
        "/v1/rooms" if route.method == Method::POST => "answers with the new room alone",
        path if path.starts_with("/v1/me/keys") || path.contains("}/group") => {
            "is about keys, and reads no message"
        }
        path if path.starts_with("/v1/admin/") => "refuses all viewers before it reads anything of a room",
        path if path.starts_with("/v1/backend/")
            || path.starts_with("/v1/external-rooms/")
            || path.ends_with("/data")
            || matches!(path, "/v1/me/push/fcm" | "/v1/push-removals")
            || path.contains("/staff") =>
        {
            "is about the users and rooms of backends, which no world has"
        }
        path if path.contains("/streams") => {
            "is about an unfinished message, and takes its question from a page of the log"
        }
        path if path.starts_with("/v1/me/scheduled") || path.contains("/draft") => {
            "is about the caller's own items, and reads no entry"
        }
        path if path.starts_with("/v1/bots") => "is about the caller's own bots",
        path if path.contains("hooks") || path.contains("command") => {
            "passes between administrators and other servers, and reads no entry"
        }
        _ => return None,
    };
    Some(reason)
}

/// The requests to a route, as paths with bodies. `None` for an unknown route.
pub(super) fn variants(route: &Route, known: &Landmarks) -> Option<Vec<(String, Value)>> {
    let Landmarks { ann, bob, lobby, room, thread, hidden, files, invite: (invite, secret), .. } = known;
    let path = route.path.replace("{room}", room).replace("{user}", ann);
    let path = path
        .replace("{invite}", if invite.is_empty() { room } else { invite })
        .replace("{upload}", &files[0]);
    let [first, reply, last] = hidden;
    let with = |body: Value| vec![(path.clone(), body)];
    let queries =
        |queries: &[&str]| queries.iter().map(|query| (format!("{path}?{query}"), Value::Null)).collect();
    let each = |body: Value| {
        let seqs = hidden.iter().chain([thread]);
        seqs.map(|seq| (path.replace("{seq}", &seq.to_string()), body.clone())).collect()
    };
    let shown = hidden.iter().zip(files);
    let requests = match name(route).replace("/v1/rooms/{room}", "ROOM").as_str() {
        "GET /v1/me"
        | "GET /v1/me/email"
        | "GET /v1/me/blocks"
        | "GET /v1/me/notifications"
        | "GET /v1/me/push"
        | "GET /v1/me/preferences"
        | "GET /v1/users"
        | "GET /v1/users/{user}"
        | "GET /v1/users/{user}/rooms"
        | "GET /v1/threads"
        | "GET /v1/inbox"
        | "GET /v1/inbox/states"
        | "GET /v1/reports"
        | "GET /v1/activity"
        | "GET ROOM"
        | "GET ROOM/notifications"
        | "GET ROOM/pins"
        | "GET ROOM/receipts"
        | "GET ROOM/invites"
        | "GET ROOM/reports"
        | "GET ROOM/uploads"
        | "GET ROOM/position"
        | "GET ROOM/previews/settings"
        | "POST /v1/feed"
        | "GET /v1/uploads/{upload}"
        | "HEAD /v1/uploads/{upload}" => with(Value::Null),
        "GET /v1/me/rooms" => queries(&["limit=1", "unread=true", "q=cellar"]),
        "GET /v1/rooms" => queries(&["limit=1"]),
        "GET /v1/rooms/public" => queries(&["limit=1", "q=cellar"]),
        "GET ROOM/members" => queries(&["limit=3", "state=invited", "state=banned", "q=a", "names=ann,bob"]),
        "GET ROOM/entries" => queries(&[
            "limit=200",
            "after=0&limit=1",
            &format!("around={reply}&limit=3"),
            &format!("before={last}"),
        ]),
        "GET ROOM/timeline" => queries(&[
            "limit=100&events=true&replies=true",
            "limit=100&events=true&counts=true&participants=true",
            "after=0&limit=1",
            &format!("around={reply}&limit=3"),
            &format!("thread={thread}"),
        ]),
        "GET ROOM/messages" => queries(&[&format!("seqs={thread},{first},{reply},{last}")]),
        "GET ROOM/unread" => queries(&["after=0", &format!("after={first}"), &format!("after={reply}")]),
        "GET ROOM/threads" => queries(&["from=1&to=100"]),
        "GET ROOM/threads/{seq}"
        | "GET ROOM/entries/{seq}/versions"
        | "GET /v1/reports/{room}/{seq}/files" => each(Value::Null),
        "GET /v1/search" => {
            searches(room).into_iter().map(|query| (format!("{path}?{query}"), Value::Null)).collect()
        }

        "POST /v1/rooms/people" => with(json!({ "rooms": [room, lobby] })),
        "POST /v1/users/query" => with(json!({ "ids": [ann, bob] })),
        "PUT /v1/groups" => with(json!({ "users": [ann, bob] })),
        "POST /v1/invites/preview" | "POST /v1/invites/check" => {
            ["a guess", secret].map(|secret| (path.clone(), json!({ "room": room, "secret": secret }))).into()
        }
        "POST ROOM/links" => with(
            json!({ "files": shown.map(|(seq, file)| json!({ "seq": seq, "file": file })).collect::<Vec<_>>() }),
        ),
        "POST ROOM/files" => {
            let forward = |(seq, file)| json!({ "room": room, "seq": seq, "file": file });
            let to_lobby = shown.map(|shown| (route.path.replace("{room}", lobby), forward(shown)));
            to_lobby.chain(with(forward((first, &files[0])))).collect()
        }
        "POST ROOM/entries" => amendments(known).into_iter().map(|entry| (path.clone(), entry)).collect(),
        "POST ROOM/previews" => with(json!({ "seqs": hidden })),
        "PUT ROOM/previews/settings" => with(json!({ "enabled": true })),
        "PUT ROOM/position" => with(json!({ "after": last })),
        "PUT ROOM/entries/{seq}/answer" => each(json!({ "kind": "reaction", "body": { "emoji": "🤖" } })),
        "PATCH ROOM/inbox" => with(json!({ "keep": { "after": 0, "upto": last }, "unread": hidden })),
        "PUT ROOM/read" => with(json!({ "seq": reply })),
        "PUT ROOM/threads/{seq}" => each(json!({ "following": true, "read": last })),
        "POST ROOM/entries/{seq}/report" => each(json!({})),
        "PUT ROOM/pins/{seq}"
        | "DELETE ROOM/pins/{seq}"
        | "DELETE ROOM/reports/{seq}"
        | "DELETE /v1/reports/{room}/{seq}" => each(Value::Null),
        "PATCH ROOM" => with(json!({ "history": "all" })),
        "PUT ROOM/members/{user}/role" => with(json!({ "role": "member" })),
        "PATCH ROOM/permissions" | "PUT ROOM/notifications" | "POST ROOM/invites" => with(json!({})),
        "PUT /v1/direct/{user}"
        | "DELETE ROOM"
        | "PUT ROOM/archive"
        | "DELETE ROOM/archive"
        | "POST ROOM/join"
        | "POST ROOM/leave"
        | "POST ROOM/members/{user}/invite"
        | "POST ROOM/members/{user}/kick"
        | "POST ROOM/members/{user}/ban"
        | "POST ROOM/members/{user}/unban"
        | "POST ROOM/members/{user}/mute"
        | "POST ROOM/members/{user}/unmute"
        | "DELETE ROOM/invites/{invite}"
        | "POST ROOM/uploads"
        | "PATCH /v1/uploads/{upload}"
        | "DELETE /v1/uploads/{upload}"
        | "PUT ROOM/avatar"
        | "DELETE ROOM/avatar" => with(Value::Null),
        _ => return None,
    };
    Some(requests)
}

/// Searches for each property of the hidden messages. With one hit a page, a hidden one would show in `next`.
fn searches(room: &str) -> Vec<String> {
    let words = [
        "apple",
        "%22secret+apple%22",
        "plum",
        "apple+-secret",
        "plan",
        "from:bob",
        "mentions:me",
        "has:file",
        "has:link",
    ];
    let mut queries: Vec<String> = words.iter().map(|words| format!("limit=1&q={words}+in:{room}")).collect();
    let elsewhere = [
        "apple",
        "apple&public=true",
        "secret",
        "mentions:me",
        "apple&sort=best",
        "apple+in:cellar",
        "apple+in:@ann",
    ];
    queries.extend(elsewhere.map(|words| format!("limit=1&q={words}")));
    queries
}

/// Entries about the hidden messages. Whether they are allowed depends on the author.
pub(super) fn amendments(known: &Landmarks) -> Vec<Value> {
    let [first, reply, last] = known.hidden;
    let entry = |kind: &str, target, body: Value| json!({ "kind": kind, "target": target, "body": body });
    let edits = known.hidden.map(|target| entry("edit", target, json!({ "text": "Mine" })));
    let others = [
        entry("reply", first, json!({ "text": "What?", "thread": true })),
        entry("reaction", last, json!({ "emoji": "👀" })),
        entry("deletion", reply, json!({})),
    ];
    edits.into_iter().chain(others).collect()
}

fn is_read(route: &Route) -> bool {
    route.method.is_safe()
        || matches!(
            route.path.as_str(),
            "/v1/rooms/people"
                | "/v1/users/query"
                | "/v1/invites/preview"
                | "/v1/invites/check"
                | "/v1/rooms/{room}/links"
                | "/v1/rooms/{room}/previews"
                | "/v1/feed"
        )
}

/// Asks the routes that change nothing.
pub(super) async fn read(world: &World, known: &Landmarks, viewer: Person) -> Vec<Answer> {
    ask_all(world, known, viewer, ROUTES.iter().filter(|route| is_read(route))).await
}

/// Asks the other routes. Joining and leaving come last, since they change what the viewer may do.
pub(super) async fn change(world: &World, known: &Landmarks, viewer: Person) -> Vec<Answer> {
    let is_join = |route: &Route| route.path.ends_with("/join");
    // They would then be allowed to read everything.
    let stays_out = (viewer, world.story.place) == (Person::Invited, Place::Private);
    let mut routes: Vec<_> =
        ROUTES.iter().filter(|route| !(is_read(route) || stays_out && is_join(route))).collect();
    routes.sort_by_key(|route| (route.path.ends_with("/leave"), is_join(route)));
    ask_all(world, known, viewer, routes.into_iter()).await
}

async fn ask_all(
    world: &World,
    known: &Landmarks,
    viewer: Person,
    routes: impl Iterator<Item = &'static Route>,
) -> Vec<Answer> {
    world.next_chapter();
    let mut known = known.clone();
    if matches!(viewer, Person::Stranger | Person::Blocked) {
        // A link would tell them that the room exists.
        known.invite.1 = "another guess".to_owned();
    }
    let mut answers = Vec::new();
    for route in routes.filter(|route| exemption(route).is_none()) {
        let requests = variants(route, &known).unwrap_or_else(|| panic!("{} needs a request", name(route)));
        for (path, body) in requests {
            answers.push(Box::pin(ask(world, viewer, route, path, body)).await);
        }
    }
    answers
}

/// Sends a request, and follows the cursors of a list.
async fn ask(world: &World, viewer: Person, route: &Route, path: String, body: Value) -> Answer {
    let request = format!("{} {path} {body}", route.method);
    let mut answer =
        Answer { to: viewer, kind: name(route), request, is_granted: false, text: String::new() };
    let mut page = path.clone();
    for _ in 0..PAGES {
        let mut request = world.request(viewer, route.method.clone(), &page, body.clone());
        if route.path.contains("/uploads") {
            request = request.header("tus-resumable", "1.0.0").header("upload-length", "10");
        }
        if route.method == Method::PUT && route.path.ends_with("/avatar") {
            request = request.raw(PICTURE);
        }
        let response = request.send().await;
        let status = response.status;
        let says_nothing = status.is_server_error() || [401, 429].contains(&status.as_u16());
        assert!(!says_nothing, "{}: {viewer:?} asks {}: {}", world.story, answer.request, response.text);
        answer.is_granted |= status.is_success();
        answer.text += &format!("{status} {}", response.text);
        let list: Value = serde_json::from_str(&response.text).unwrap_or_default();
        let Some(next) = list["next"].as_str() else { break };
        let cursor: String = next.bytes().map(|byte| format!("%{byte:02X}")).collect();
        page = format!("{path}{}cursor={cursor}", if path.contains('?') { '&' } else { '?' });
    }
    answer
}
