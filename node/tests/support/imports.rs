//! Archives to import, and what users see of them afterwards.

use std::{
    collections::BTreeMap,
    fs,
    io::{Cursor, Read, Write},
    path::Path,
    process::Child,
};

use client::{Rest, rest::HttpMethod};
use protocol::{RoomId, timeline::TimelineQuery};
use serde_json::{Value, json};
use zip::{ZipArchive, ZipWriter, write::SimpleFileOptions};

use super::{PASSWORD, Server, until};

/// 28 March 2026, 08:00 UTC.
pub(crate) const MORNING: u64 = 1_774_684_800_000;

/// An invented export, and what its user `fern` sees of it.
pub(crate) struct Sample {
    pub(crate) path: &'static str,
    pub(crate) expected: &'static str,
}

pub(crate) const SLACK: Sample = Sample {
    path: concat!(env!("CARGO_MANIFEST_DIR"), "/../crates/archive/fixtures/slack-export"),
    expected: include_str!("imports/slack.txt"),
};
pub(crate) const MATTERMOST: Sample = Sample {
    path: concat!(env!("CARGO_MANIFEST_DIR"), "/../crates/archive/fixtures/mattermost-bulk.jsonl"),
    expected: include_str!("imports/mattermost.txt"),
};

impl Sample {
    /// Writes it to `sample.zip` in the server's folder.
    pub(crate) fn zip(&self, server: &Server) {
        let mut zip = ZipWriter::new(fs::File::create(server.folder().join("sample.zip")).unwrap());
        let (root, mut paths) =
            (Path::new(self.path).parent().unwrap(), vec![Path::new(self.path).to_owned()]);
        while let Some(path) = paths.pop() {
            if path.is_dir() {
                paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            } else {
                zip.start_file(path.strip_prefix(root).unwrap().display(), SimpleFileOptions::default())
                    .unwrap();
                zip.write_all(&fs::read(path).unwrap()).unwrap();
            }
        }
        zip.finish().unwrap();
    }
}

impl Server {
    /// Imports, and returns the totals, with the other lines as one text in `notes`.
    pub(crate) fn import(&self, arguments: &[&str]) -> Value {
        let mut lines = self.admin(&[&["import"], arguments].concat(), "");
        let mut totals = lines.pop().unwrap();
        totals["notes"] = json!(lines).to_string().into();
        totals
    }

    /// Starts an import, and returns when all logs together have grown by so many entries.
    pub(crate) async fn begin_import(&self, path: &str, entries: u64) -> Child {
        let total =
            || self.admin(&["list-rooms"], "").iter().map(|room| room["head"].as_u64().unwrap()).sum::<u64>();
        let (before, import) = (total(), self.command(&["admin", "import", path]).spawn().unwrap());
        until("imported entries", || total() >= before + entries).await;
        import
    }

    /// Writes `own.jsonl`, with `ann` and `bob` in the private room `plans` unless `records` say otherwise.
    pub(crate) fn write_archive(&self, records: &[Value]) {
        let header = json!({ "type": "archive", "version": 1, "source": "test" });
        let defaults = [
            json!({ "type": "user", "id": "ann", "name": "ann" }),
            json!({ "type": "user", "id": "bob", "name": "bob" }),
            json!({ "type": "room", "id": "plans", "members": [{ "user": "ann", "role": "owner" }, { "user": "bob" }] }),
        ];
        let lines = [&header].into_iter().chain(records).chain(&defaults);
        self.write_file("own.jsonl", &String::from_iter(lines.map(|line| line.to_string() + "\n")));
    }

    pub(crate) fn room_named(&self, name: &str) -> RoomId {
        let rooms = self.admin(&["list-rooms"], "");
        rooms.iter().find(|room| room["name"] == name).unwrap()["room"].as_str().unwrap().parse().unwrap()
    }

    /// Creates a link, and returns the request that uses it.
    pub(crate) fn claim_request(&self, name: &str) -> Value {
        let link = self.admin(&["claim-links", name], "").remove(0);
        json!({ "token": link["url"].as_str().unwrap().rsplit('/').next(), "new_password": PASSWORD })
    }

    pub(crate) async fn try_claim(&self, request: &Value) -> u16 {
        self.rest().call(HttpMethod::PUT, "/v1/account-claim", Some(request.clone())).await.unwrap().status
    }

    pub(crate) async fn claim(&self, name: &str) -> Rest {
        assert_eq!(self.try_claim(&self.claim_request(name)).await, 204);
        self.rest().sign_in(name, PASSWORD).await.unwrap()
    }
}

/// The message `old N` in `plans`, N minutes after [`MORNING`], with further fields.
pub(crate) fn message(number: u64, from: &str, more: Value) -> Value {
    let mut message = json!({
        "type": "message", "room": "plans", "id": number, "from": from, "at": MORNING + number * 60_000, "text": format!("old {number}"),
    });
    message.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap());
    message
}

/// Messages of which the second half are replies to the first.
pub(crate) fn long_history(count: u64) -> Vec<Value> {
    (0..count)
        .map(|number| {
            message(number, "bob", json!({ "thread": true, "reply_to": number.checked_sub(count / 2) }))
        })
        .collect()
}

/// Asserts that `plans` has each message of a [`long_history`] once, in order and in its thread, and that times never decrease.
pub(crate) fn assert_long_history(server: &Server, count: usize) {
    let mut log = server.admin(&["export-room", &server.room_named("plans").to_string()], "");
    assert!(log.is_sorted_by_key(|entry| entry["at"].as_u64()));
    log.retain(|entry| entry["body"]["text"].as_str().is_some_and(|text| text.starts_with("old ")));
    assert_eq!(log.len(), count);
    for (number, entry) in log.iter().enumerate() {
        assert_eq!(entry["body"]["text"], format!("old {number}"));
        assert_eq!(entry["target"], json!(number.checked_sub(count / 2).map(|parent| &log[parent]["seq"])));
    }
}

pub(crate) async fn get(user: &Rest, path: &str) -> Value {
    user.fetch(HttpMethod::GET, path, None).await.unwrap()
}

/// All rooms of a user with their messages, as text. Times are seconds since [`MORNING`].
pub(crate) async fn transcript(user: &Rest) -> String {
    let mut rooms = Vec::new();
    for room in get(user, "/v1/me/rooms").await["items"].as_array().unwrap() {
        let id: RoomId = room["id"].as_str().unwrap().parse().unwrap();
        let name = if store::records::groups::is_group(id) { &json!("(group)") } else { &room["name"] };
        let (archived, unread) = (room["archived"] == true, &room["unread"]);
        let head =
            format!("{name} {} {} archived={archived} unread={unread}\n", room["visibility"], room["topic"]);
        rooms.push(head + &lines_of(user, id).await.concat());
    }
    rooms.sort();
    rooms.concat()
}

async fn lines_of(user: &Rest, room: RoomId) -> Vec<String> {
    let page = get(user, &TimelineQuery { replies: true, ..TimelineQuery::default() }.path(room)).await;
    let pins = get(user, &format!("/v1/rooms/{room}/pins")).await;
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let line = |item: &Value| {
        let author = list(&page["users"]).into_iter().find(|user| user["id"] == item["from"]).unwrap();
        let text = item["body"]["text"].as_str().unwrap_or("(deleted)");
        let text = if text.len() > 1_000 {
            format!("{} … {}", &text[..12], &text[text.len() - 12..])
        } else {
            text.replace('\n', " / ")
        };
        let time = item["body"]["imported"]["at"].as_i64().or(item["at"].as_i64()).unwrap();
        let mut line = format!(
            "  {} {}: {text}",
            (time - MORNING.cast_signed()) / 1_000,
            author["name"].as_str().unwrap()
        );
        let marks = [
            (item["edited_at"].is_u64(), "edited".to_owned()),
            (item["thread"].is_object(), format!("{} replies", item["thread"]["replies"])),
            (
                item["target"].is_u64(),
                if item["thread_only"] == true { "in thread" } else { "also in room" }.to_owned(),
            ),
            (list(&pins["items"]).iter().any(|pin| pin["seq"] == item["seq"]), "pinned".to_owned()),
        ];
        line.extend(marks.into_iter().filter(|(is_set, _)| *is_set).map(|(_, mark)| format!(" [{mark}]")));
        line.extend(
            list(&item["reactions"])
                .iter()
                .map(|one| format!(" [{} {}]", one["emoji"].as_str().unwrap(), one["count"])),
        );
        line + "\n"
    };
    list(&page["items"]).iter().map(line).collect()
}

/// The files of a zip archive, as text.
pub(crate) fn unzipped(bytes: Vec<u8>) -> BTreeMap<String, String> {
    let mut zip = ZipArchive::new(Cursor::new(bytes)).unwrap();
    let indexes = 0..zip.len();
    let read = |index| {
        let (mut file, mut bytes) = (zip.by_index(index).unwrap(), Vec::new());
        file.read_to_end(&mut bytes).unwrap();
        (file.name().unwrap().into_owned(), String::from_utf8_lossy(&bytes).into_owned())
    };
    indexes.map(read).collect()
}
