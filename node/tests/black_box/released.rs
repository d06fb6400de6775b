//! Data folders written by released servers: all users sign in, find their data, and continue to use it.

mod backends;
mod backups;
mod integrations;
mod push;
mod team;
mod workday;

use std::{collections::BTreeMap, fs, path::Path, time::UNIX_EPOCH};

use client::{Rest, rest::HttpMethod};
use identity::totp::TotpSecret;
use protocol::{Kind, threads::ThreadReply};
use serde_json::{Value, json};

use crate::support::{
    POLL, Server,
    uploads::{link, open},
    within,
};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../store/fixtures");
const INBOX_LIFETIME: u64 = 30 * 24 * 60 * 60_000;

/// Whether a response contains the expected fields. It may have others, because later versions add fields.
fn contains(answer: &Value, expected: &Value) -> bool {
    match (answer, expected) {
        // Webhooks answer with plain text, of which nothing is expected.
        (Value::String(_), Value::Object(expected)) => expected.is_empty(),
        (Value::Object(answer), Value::Object(expected)) => expected
            .iter()
            // Version 0.2.0 showed the user names of erased users.
            .filter(|(field, _)| {
                *field != "name" || expected.get("display_name").is_none_or(|name| name != "(erased)")
            })
            .all(|(field, expected)| answer.get(field).is_some_and(|answer| contains(answer, expected))),
        (Value::Array(answer), Value::Array(expected)) => {
            answer.len() == expected.len()
                && answer.iter().zip(expected).all(|(answer, expected)| contains(answer, expected))
        }
        _ => answer == expected,
    }
}

/// Leaves out invitations, reports and entries of the inbox that have expired since the data was written.
fn without_expired(path: &str, mut expected: Value, now: u128) -> Value {
    if let Some(items) = expected.get_mut("items").and_then(Value::as_array_mut) {
        let expiry = |item: &Value| {
            if path.starts_with("/v1/inbox") {
                item["entry"]["at"].as_u64().map(|at| at + INBOX_LIFETIME)
            } else {
                item["expires_at"].as_u64()
            }
        };
        items.retain(|item| expiry(item).is_none_or(|at| u128::from(at) > now));
    }
    expected
}

/// What is answered today. Release `d61934f` told strangers that a private room exists.
fn corrected(release: &str, status: &Value, expected: Value) -> (Value, Value) {
    if release == "d61934f" && expected["code"] == "not_a_member" {
        return (json!(404), json!({ "code": "not_found" }));
    }
    (status.clone(), expected)
}

/// What is answered today of the rooms in a response. The first two releases counted deleted messages as unread, and showed an
/// entry of any kind as the last one.
async fn with_corrected_rooms(release: &str, who: &Rest, mut expected: Value) -> Value {
    if !["d61934f", "a36f68c"].contains(&release) {
        return without_blocked(who, expected).await;
    }
    let rooms = match expected.get_mut("items").and_then(Value::as_array_mut) {
        Some(items) => &mut items[..],
        None => std::slice::from_mut(&mut expected),
    };
    for room in rooms.iter_mut().filter(|room| room["durability"] == "durable") {
        let (Some(unread), Some(read)) = (room["unread"].as_u64(), room["read_seq"].as_u64()) else {
            continue;
        };
        let log = who.log(room["id"].as_str().unwrap().parse().unwrap()).await.unwrap();
        let deletions = log.iter().filter(|entry| entry.kind == Kind::Deletion && entry.target > Some(read));
        // The first release counts all entries, so also the deletions themselves.
        let each = if release == "d61934f" { 2 } else { 1 };
        room["unread"] = json!(unread - each * deletions.count() as u64);
        if room.get("last").is_some_and(|last| last["kind"] != "message") {
            let last = log
                .iter()
                .rfind(|entry| ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref()));
            room["last"] = json!({ "seq": last.unwrap().seq });
        }
    }
    without_blocked(who, expected).await
}

/// The releases counted the messages of blocked users, and showed them as the last one of a room or a thread.
async fn without_blocked(who: &Rest, mut expected: Value) -> Value {
    let mut fewer = [0; 2];
    let rooms = match expected.get_mut("items").and_then(Value::as_array_mut) {
        Some(items) => &mut items[..],
        None => std::slice::from_mut(&mut expected),
    };
    for room in rooms.iter_mut().filter(|room| room["durability"] == "durable") {
        let (Some(unread), Some(read)) = (room["unread"].as_u64(), room["read_seq"].as_u64()) else {
            continue;
        };
        let blocks = who.call(HttpMethod::GET, "/v1/me/blocks", None).await.unwrap().body;
        let Some(blocked) = blocks["items"][0].get("id") else { continue };
        let is_blocked = |entry: &&protocol::Entry| json!(entry.from) == *blocked;
        let mut log = who.log(room["id"].as_str().unwrap().parse().unwrap()).await.unwrap();
        let ends_blocked =
            log.iter().find(|entry| room["last"]["seq"] == entry.seq).filter(is_blocked).is_some();
        log.retain(|entry| {
            entry.body.is_some()
                && ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref())
        });
        if ends_blocked {
            room["last"] = json!({ "seq": log.iter().rfind(|entry| !is_blocked(entry)).unwrap().seq });
        }
        let hidden = log.iter().filter(is_blocked).filter(|entry| entry.seq > read).count() as u64;
        room["unread"] = json!(unread - hidden);
        fewer = [fewer[0] + hidden, fewer[1] + u64::from(hidden > 0 && hidden == unread)];
    }
    for thread in rooms.iter_mut().filter(|thread| thread["room"].is_string() && thread["replies"].is_u64()) {
        let blocks = who.call(HttpMethod::GET, "/v1/me/blocks", None).await.unwrap().body;
        let Some(blocked) = blocks["items"][0].get("id") else { continue };
        let mut log = who.log(thread["room"].as_str().unwrap().parse().unwrap()).await.unwrap();
        let root_of = |entry: &protocol::Entry| {
            Some(ThreadReply::of(&entry.kind, entry.target, entry.body.as_ref()?)?.root)
        };
        log.retain(|entry| root_of(entry).is_some_and(|root| thread["root"]["seq"] == root));
        let (hidden, shown): (Vec<_>, Vec<_>) = log.iter().partition(|entry| json!(entry.from) == *blocked);
        let unread = hidden.iter().filter(|entry| Some(entry.seq) > thread["read_seq"].as_u64()).count();
        for (name, fewer) in [("replies", hidden.len()), ("unread", unread)] {
            thread[name] = json!(thread[name].as_u64().unwrap() - fewer as u64);
        }
        if thread["last"]["from"] == *blocked {
            thread["last"] = json!({ "seq": shown.last().unwrap().seq });
        }
    }
    for (name, fewer) in ["unread", "unread_rooms"].into_iter().zip(fewer) {
        if let Some(total) = expected["totals"][name].as_u64() {
            expected["totals"][name] = json!(total - fewer);
        }
    }
    expected
}

async fn assert_answer(who: &Rest, method: &str, path: &str, body: &Value, status: &Value, expected: &Value) {
    let method: HttpMethod = method.parse().unwrap();
    let body = (!body.is_null()).then(|| body.clone());
    let answer = who.call(method.clone(), path, body).await.unwrap();
    let is_right = *status == answer.status && contains(&answer.body, expected);
    assert!(is_right, "{method} {path}: {}\n{}\nexpected: {status}\n{expected}", answer.status, answer.body);
}

fn copy_folder(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        if entry.file_type().unwrap().is_dir() {
            copy_folder(&entry.path(), &to.join(entry.file_name()));
        } else {
            fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}

/// A file in a message opens, with the bytes that are in the data folder of the release.
async fn assert_opens(server: &Server, who: &Rest, fixtures: &Path, [room, seq, id]: [&Value; 3]) {
    let (room, id) = (room.as_str().unwrap().parse().unwrap(), id.as_str().unwrap());
    let link = link(who, room, seq.as_u64().unwrap(), &json!({ "id": id })).await.unwrap();
    let stored = fs::read(fixtures.join("data/files/contents").join(&id[..2]).join(id)).unwrap();
    assert_eq!(open(server, link["url"].as_str().unwrap()).await.body, stored, "{id}");
}

/// The search finds a message, with the release's index or a new one.
async fn assert_found(who: &Rest, room: &Value) {
    let found = within("a complete index", async {
        loop {
            let found = who.call(HttpMethod::GET, "/v1/search?q=%22late%209%22", None).await.unwrap().body;
            if found["complete"] == true {
                return found;
            }
            tokio::time::sleep(POLL).await;
        }
    });
    let found = found.await;
    let expected = json!({ "room": room, "seq": 121 });
    assert!(found["items"].as_array().unwrap().iter().any(|item| contains(item, &expected)), "{found}");
}

/// A server with a copy of the release's data folder, not yet started, and what the release has said about that data.
pub(crate) fn prepare(release: &str, variables: &[(&str, &str)]) -> (Server, Value) {
    let (fixtures, server) = (Path::new(FIXTURES).join(release), Server::prepare(variables));
    copy_folder(&fixtures.join("data"), &server.data());
    (server, told_by(release))
}

/// What a release has said about its data.
fn told_by(release: &str) -> Value {
    serde_json::from_slice(&fs::read(format!("{FIXTURES}/{release}/shows.json")).unwrap()).unwrap()
}

/// Sets the server's clock to an hour after the data was written, when nothing in it has expired. Returns that time.
fn set_clock_back(server: &mut Server, told: &Value) -> u64 {
    let then = told["made_at"].as_u64().unwrap() + 60 * 60_000;
    let offset = i128::from(then / 1_000) - i128::from(UNIX_EPOCH.elapsed().unwrap().as_secs());
    server.set_clock(&format!("{offset:+}"));
    then
}

/// Makes a request of `shows.json`: its purpose, who makes it, method, path, body, and the expected status and response.
async fn assert_act(act: &Value, caller: impl Fn(&str) -> Rest) {
    let [_, who, method, path, body, status, expected] = &act.as_array().unwrap()[..] else {
        panic!("{act} is no request")
    };
    let who = caller(who.as_str().unwrap_or_default());
    assert_answer(&who, method.as_str().unwrap(), path.as_str().unwrap(), body, status, expected).await;
}

async fn assert_served_and_continued(release: &str) {
    let fixtures = Path::new(FIXTURES).join(release);
    let (mut server, told) = prepare(release, &[]);
    server.run();
    let mut people = BTreeMap::new();
    for (name, user) in told["users"].as_object().unwrap() {
        let person = server.rest().sign_in(name, user["password"].as_str().unwrap()).await.unwrap();
        assert_eq!(person.session().user.id.to_string(), user["id"]);
        people.insert(name.as_str(), person);
    }
    let now = UNIX_EPOCH.elapsed().unwrap().as_millis();
    for show in told["shows"].as_array().unwrap() {
        let (who, path) = (&people[show[0].as_str().unwrap()], show[1].as_str().unwrap());
        let (status, expected) = corrected(release, &show[2], without_expired(path, show[3].clone(), now));
        let mut expected = with_corrected_rooms(release, who, expected).await;
        if let Some((room, after)) =
            path.strip_prefix("/v1/rooms/").and_then(|rest| rest.split_once("/unread?after="))
            && expected["unread"].is_u64()
        {
            let read_seq: u64 = after.parse().unwrap();
            let counted = json!({ "id": room, "durability": "durable", "read_seq": read_seq, "unread": expected["unread"] });
            expected["unread"] = without_blocked(who, counted).await["unread"].take();
        }
        // Earlier releases showed the administrators of a room the reports about themselves.
        if path.starts_with("/v1/rooms/") && path.ends_with("/reports") && status == 200 {
            expected["items"].as_array_mut().unwrap().retain(|report| report["author"]["name"] != show[0]);
        }
        assert_answer(who, "GET", path, &Value::Null, &status, &expected).await;
    }
    for file in told["opens"].as_array().into_iter().flatten() {
        let who = &people[file[0].as_str().unwrap()];
        assert_opens(&server, who, &fixtures, [&file[1], &file[2], &file[3]]).await;
    }
    assert_found(&people["ada"], &told["rooms"]["public"]).await;
    // A message marks its room as read for its author a moment later, so read marks are tried before messages.
    let is_about_marks =
        |act: &&Value| act[3].as_str().unwrap().ends_with("/read") || !act[6]["read_seq"].is_null();
    let (marks, others): (Vec<_>, Vec<_>) = told["acts"].as_array().unwrap().iter().partition(is_about_marks);
    for act in marks.into_iter().chain(others) {
        assert_act(act, |name| people.get(name).cloned().unwrap_or_else(|| server.rest())).await;
    }
    let people: Vec<Rest> = people.into_values().collect();
    server.assert_quiet(&people);
}

#[tokio::test]
async fn data_of_release_d61934f_is_served_unchanged_and_can_be_continued() {
    assert_served_and_continued("d61934f").await;
}

#[tokio::test]
async fn data_of_release_a36f68c_is_served_unchanged_and_can_be_continued() {
    assert_served_and_continued("a36f68c").await;
}

#[tokio::test]
async fn data_of_release_8844b0a6_is_served_unchanged_and_can_be_continued() {
    assert_served_and_continued("8844b0a6").await;
}

#[tokio::test]
async fn data_of_release_1d93bf12_is_served_unchanged_and_can_be_continued() {
    assert_served_and_continued("1d93bf12").await;
}

#[tokio::test]
async fn data_of_release_bf25a94f_is_served_unchanged_and_can_be_continued() {
    assert_served_and_continued("bf25a94f").await;
}

#[tokio::test]
async fn data_of_release_652ede7e_is_served_unchanged_and_can_be_continued() {
    assert_served_and_continued("652ede7e").await;
}

#[tokio::test]
async fn a_second_factor_of_a_release_is_still_needed_and_accepted() {
    for release in ["1d93bf12", "bf25a94f", "652ede7e"] {
        assert_second_factor(release).await;
    }
}

async fn assert_second_factor(release: &str) {
    let (mut server, told) = prepare(release, &[]);
    server.run();
    let user = &told["second_factor"];
    let secret = data_encoding::BASE32_NOPAD.decode(user["secret"].as_str().unwrap().as_bytes()).unwrap();
    let present = json!(
        TotpSecret(secret.try_into().unwrap()).code_at(UNIX_EPOCH.elapsed().unwrap().as_millis() as u64)
    );
    for (code, signs_in) in
        [(&present, true), (&Value::Null, false), (&user["used_code"], false), (&user["recovery_code"], true)]
    {
        let request = json!({ "name": user["name"], "password": user["password"], "code": code });
        let answer = server.rest().call(HttpMethod::POST, "/v1/sessions", Some(request)).await.unwrap();
        assert_eq!(answer.status == 200, signs_in, "{code}: {}", answer.body);
    }
}
