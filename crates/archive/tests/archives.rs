//! Archives as users bring them: packed again, damaged, or with bad records.
#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

use std::{
    fs,
    io::{Cursor, Write},
    path::{Path, PathBuf},
};

use rookery_archive::{Archive, ArchiveError, ArchiveWriter, Container, format::Record, staging::Position};
use serde_json::{Value, json};
use unicode_normalization::UnicodeNormalization;
use zip::{CompressionMethod, ZipWriter, write::SimpleFileOptions};

type Files = Vec<(String, Vec<u8>)>;

const HEADER: &str = r#"{"type":"archive","version":1,"source":"test"}"#;
const ROOM: &str = r#"{"type":"room","id":1}"#;

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name)
}

fn files_of(name: &str) -> Files {
    let Ok(entries) = fs::read_dir(fixture(name)) else {
        return vec![(name.trim_start_matches("slack-export/").to_owned(), fs::read(fixture(name)).unwrap())];
    };
    entries.flat_map(|entry| files_of(&format!("{name}/{}", entry.unwrap().file_name().display()))).collect()
}

fn zipped(files: Files) -> Vec<u8> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in files {
        zip.start_file(name, SimpleFileOptions::default().compression_method(CompressionMethod::Stored))
            .unwrap();
        zip.write_all(&bytes).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

fn read_path(path: &Path) -> Result<(Archive, Container), ArchiveError> {
    Archive::read(&rookery_archive::ArchiveInput::Path(path.to_owned()), &std::env::temp_dir(), &|| true)
}

fn read(bytes: impl AsRef<[u8]>) -> Result<Archive, ArchiveError> {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("export"), bytes).unwrap();
    Ok(read_path(&folder.path().join("export"))?.0)
}

fn records(archive: &Archive) -> Vec<Record> {
    let pages = archive
        .staging
        .rooms()
        .values()
        .flat_map(|room| archive.staging.page(room.number, Position::default()).unwrap());
    let (users, rooms) = (
        archive.users.values().cloned().map(Record::User),
        archive.rooms.values().cloned().map(Record::Room),
    );
    users.chain(rooms).chain(pages.map(|one| Record::Message(one.message))).collect()
}

fn messages(archive: &Archive) -> Vec<Value> {
    records(archive).iter().map(|record| json!(record)).filter(|record| record["type"] == "message").collect()
}

#[test]
fn an_export_that_was_packed_again_gives_the_same_records() {
    let changes: [fn(String, String) -> Files; 4] = [
        |name, text| {
            let name = format!("My export/{}", String::from_iter(name.nfd()));
            vec![(format!("__MACOSX/{name}"), vec![0, 5]), (name, text.into())]
        },
        |name, text| vec![(format!("a/b/{}", name.replace('ü', "├╝")).replace('/', "\\"), text.into())],
        |name, text| vec![(format!("./{name}"), format!("\u{feff}{text}").replace('\n', "\r\n").into())],
        |name, text| {
            vec![(name, format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect())]
        },
    ];
    for (sample, count) in [("slack-export", 24), ("mattermost-bulk.jsonl", 12)] {
        let (plain, _) = read_path(&fixture(sample)).unwrap();
        assert_eq!(messages(&plain).len(), count);
        for change in changes {
            let files = files_of(sample)
                .into_iter()
                .flat_map(|(name, bytes)| change(name, String::from_utf8(bytes).unwrap()));
            assert_eq!(records(&read(zipped(files.collect())).unwrap()), records(&plain));
        }
    }
}

#[test]
fn names_in_utf8_need_no_flag() {
    let files = files_of("slack-export").into_iter().map(|(name, bytes)| (name.replace('ü', "##"), bytes));
    let mut zip = zipped(files.collect());
    while let Some(at) = zip.windows(6).position(|name| name == b"k##che") {
        zip[at..at + 6].copy_from_slice("küche".as_bytes());
    }
    assert_eq!(messages(&read(zip).unwrap()).len(), 24);
}

fn slack_channel(name: &str, folder: &str, day: &str) -> Files {
    vec![
        ("users.json".to_owned(), "[]".into()),
        ("channels.json".to_owned(), json!([{ "id": "C1", "name": name }]).to_string().into()),
        (format!("{folder}/2026-03-28.json"), day.into()),
    ]
}

#[test]
fn folders_are_found_in_the_code_pages_of_windows() {
    use encoding_rs::{GBK, IBM866, SHIFT_JIS};
    // The second byte of ソ is a backslash.
    for (name, encoding) in [("общий", IBM866), ("がぞう", SHIFT_JIS), ("ソフト", SHIFT_JIS), ("综合", GBK)]
    {
        let bytes = encoding.encode(name).0;
        let blank = "#".repeat(bytes.len());
        let mut zip = zipped(slack_channel(name, &blank, r#"[{"user":"U1","ts":"1774684800.1"}]"#));
        while let Some(at) = zip.windows(blank.len()).rposition(|name| name == blank.as_bytes()) {
            zip[at..at + blank.len()].copy_from_slice(&bytes);
        }
        assert_eq!(messages(&read(zip).unwrap()).len(), 1, "{name}");
    }
}

#[test]
fn empty_roots_bundled_files_and_cut_emoji_of_slack_arrive() {
    let day = r#"[
        {"user":"U1","ts":"1774684800.1","subtype":"huddle_thread","text":""},
        {"user":"U1","ts":"1774684800.2","thread_ts":"1774684800.2"},
        {"user":"U1","ts":"1774684800.3","files":[{"id":"F1","name":"1?.json"}]},
        {"user":"U1","ts":"1774684800.4","text":"\ud83d\ude00 `\\ud83d` \ud83d"}
    ]"#;
    let mut files = slack_channel("general", "general", day);
    files.extend(["1_.json", "Thumbs.db"].map(|name| (format!("__uploads/F1/{name}"), Vec::new())));
    let archive = read(zipped(files)).unwrap();
    let found = messages(&archive);
    assert_eq!([&found[0]["text"], &found[1]["text"]], ["_Huddle_", "_No text_"]);
    assert_eq!(found[2]["files"][0]["path"], "__uploads/F1/1_.json");
    assert_eq!(found[3]["text"], "😀 `\\ud83d` \u{fffd}");
    assert_eq!(archive.notes.take(), []);
}

#[test]
fn the_post_of_a_webhook_is_not_from_its_creator() {
    let props = json!({ "from_webhook": "true", "override_username": "Jenkins" });
    let post =
        json!({ "user": "mia", "create_at": 1_774_684_800_000_u64, "message": "Built", "props": props });
    let lines = [json!({ "type": "version", "version": 1 }), json!({ "type": "post", "post": post })];
    let archive = read(lines.map(|line| line.to_string()).join("\n")).unwrap();
    let found = json!(records(&archive));
    assert_eq!([&found[0]["kind"], &found[1]["fields"]["sender"]["name"]], ["bot", "Jenkins"]);
    assert_eq!(found[1]["from"], found[0]["id"]);
}

#[test]
fn a_wrong_or_damaged_archive_is_refused_with_the_reason() {
    let with = |name: &str, text: &str| {
        zipped([files_of("slack-export"), vec![(name.to_owned(), text.into())]].concat())
    };
    let mut flipped = with("notes.txt", "unharmed");
    let at = flipped.windows(8).position(|text| text == b"unharmed").unwrap();
    flipped[at] ^= 1;
    for (bytes, reason) in [
        (Vec::new(), "no known export"),
        (zipped(vec![("holiday.jpg".to_owned(), vec![1])]), "no known export"),
        (zipped(vec![("users.json".to_owned(), "[]".into())]), "channels.json is missing"),
        (flipped[..2_000].to_vec(), "may be incomplete"),
        (flipped, "can't read notes.txt"),
        (with("../outside.txt", ""), "leaves the archive"),
        (with("C:\\outside.txt", ""), "leaves the archive"),
        (
            with("general/2026-03-30.json", "[\n{\"ts\":"),
            "2026-03-30.json: it is no list in JSON and UTF-8, or is damaged in line 2",
        ),
        (with("other.jsonl", HEADER), "separate exports"),
        (HEADER.replace('1', "2").into(), "has the version 2"),
        (format!("{HEADER}\n{ROOM}\n{{\"type\":\"mess").into(), "ends within line 3"),
        (format!("{HEADER}\n{}", " ".repeat(33 << 20)).into(), "export:2 is longer than 32 MiB"),
    ] {
        let error = read(bytes).err().unwrap().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn no_file_outside_the_archive_is_read() {
    let root = tempfile::tempdir().unwrap();
    let (outside, folder) = (root.path().join("outside.txt"), root.path().join("export"));
    fs::create_dir(&folder).unwrap();
    fs::write(&outside, "").unwrap();
    fs::write(folder.join("rookery.jsonl"), format!("{HEADER}\n{ROOM}")).unwrap();
    std::os::unix::fs::symlink(&outside, folder.join("link")).unwrap();
    assert!(read_path(&folder).err().unwrap().to_string().contains("symbolic link"));
    let (_, mut files) = read_path(&folder.join("rookery.jsonl")).unwrap();
    for path in ["../outside.txt", "link", outside.to_str().unwrap()] {
        assert_eq!(files.file(path).err().unwrap().to_string(), "its path leaves the archive");
    }
}

#[test]
fn a_bad_record_is_reported_with_its_line_and_replies_follow_their_parents() {
    let message = |id: u8, at: Value, reply_to: Option<u8>| {
        json!({ "type": "message", "id": id, "room": "1", "from": 7, "at": at, "reply_to": reply_to, "thread": true, "text": null }).to_string()
    };
    let lines = [
        HEADER,
        &message(3, json!(1_774_684_700_000_u64), Some(2)),
        &message(2, json!(1_774_684_900_000_u64), Some(1)),
        &message(1, json!("2026-03-28T09:00:00+01:00"), None),
        &message(4, json!(1_774_684_800), None),
        "{oops",
        ROOM,
    ];
    let archive = read(lines.join("\n")).unwrap();
    let order =
        Vec::from_iter(messages(&archive).iter().map(|message| json!([message["id"], message["reply_to"]])));
    assert_eq!(json!(order), json!([["1", null], ["3", "1"], ["2", "1"]]));
    assert_eq!(
        Vec::from_iter(archive.notes.take().into_iter().flat_map(|note| note.places)),
        ["export:6", "export:5"]
    );
}

#[test]
fn what_is_written_fits_the_schema_and_is_read_again() {
    let schema =
        serde_json::from_str(&fs::read_to_string(fixture("../../../docs/archive.schema.json")).unwrap())
            .unwrap();
    let schema = jsonschema::validator_for(&schema).unwrap();
    let manual = fs::read_to_string(fixture("../../../docs/reference/archive-format.md")).unwrap();
    let example = read(manual.split("```jsonl\n").nth(1).unwrap().split("```").next().unwrap()).unwrap();
    assert_eq!(example.notes.take(), []);
    for archive in [example, read(zipped(files_of("slack-export"))).unwrap()] {
        let mut bytes = Vec::new();
        let mut writer = ArchiveWriter::new(&mut bytes);
        for record in records(&archive) {
            assert!(schema.is_valid(&json!(record)), "{record:?}");
            writer.add(&record).unwrap();
        }
        writer.finish(archive.header.clone(), &[]).unwrap();
        let again = read(bytes).unwrap();
        assert_eq!((records(&again), again.notes.take()), (records(&archive), Vec::new()));
    }
    assert!(!schema.is_valid(&json!({ "type": "message", "id": 1 })));
}

#[test]
fn a_zip_archive_that_lists_only_a_part_of_its_content_is_refused() {
    let whole = zipped(slack_channel("general", "general", "[]"));
    // What is left of the count if it wraps around at 65,536.
    let counted = |count: u8| {
        let (mut zip, end) = (whole.clone(), whole.len() - 22);
        (zip[end + 8], zip[end + 10]) = (count, count);
        zip
    };
    let mut cut_after_attachment = zipped(vec![("older.zip".to_owned(), whole.clone())]);
    cut_after_attachment.truncate(cut_after_attachment.len() - 30);
    for zip in [counted(2), counted(0), cut_after_attachment, whole.repeat(2)] {
        let error = read(zip).err().unwrap().to_string();
        assert!(error.contains("unpack it, and import the folder"), "{error}");
    }
    // Some packers fill the last block.
    assert!(read([counted(3), vec![0; 512]].concat()).is_ok());
}

const VERSION: &str = r#"{"type":"version","version":1}"#;

/// The places that the report names for the reasons that contain these words.
fn places(archive: &Archive, words: &str) -> Vec<String> {
    let notes = archive.notes.take().into_iter();
    notes.filter(|note| json!(note.reason).to_string().contains(words)).flat_map(|note| note.places).collect()
}

#[test]
fn a_record_that_would_fill_the_memory_is_skipped_in_every_format() {
    let nested = format!("[{}0]", r#"{"":0},"#.repeat(200_000));
    let message = |text: &str| json!({ "user": "U1", "ts": "1774684800.1", "text": text }).to_string();
    let day = format!("[{nested},\n{},\n{}]", message(&" ".repeat(4 << 20)), message("Still here"));
    let mut files = slack_channel("general", "general", &day);
    files[0].1 = format!("[{nested}]").into();
    let slack = read(zipped(files)).unwrap();
    assert_eq!(messages(&slack)[0]["text"], "Still here");
    assert_eq!(
        places(&slack, "too large"),
        ["general/2026-03-28.json:1", "general/2026-03-28.json:2", "users.json:1"]
    );

    for (header, last) in [(HEADER, ROOM), (VERSION, r#"{"type":"user","user":{"username":"mia"}}"#)] {
        let archive = read([header, &nested, last].join("\n")).unwrap();
        assert_eq!(places(&archive, "too large"), ["export:2"]);
    }
    let brackets_in_text = json!({ "type": "room", "id": 1, "topic": format!("\"{nested}") });
    assert_eq!(read(format!("{HEADER}\n{brackets_in_text}")).unwrap().notes.take(), []);
}

#[test]
fn a_long_name_is_not_copied_for_each_reply_or_membership() {
    let long = "a".repeat(1_000);
    let lines = [
        json!({ "type": "user", "user": { "username": "mia" } }),
        json!({ "type": "user", "user": { "username": long } }),
        json!({ "type": "user", "user": { "username": "kim", "teams": [{ "name": long }] } }),
        json!({ "type": "post", "post": { "channel": long } }),
    ];
    let archive = read(format!("{VERSION}\n{}", lines.map(|line| line.to_string()).join("\n"))).unwrap();
    assert_eq!(places(&archive, "too long"), ["export:3", "export:4", "export:5"]);
}

#[test]
fn only_a_person_outside_a_closed_team_makes_its_channels_private() {
    for (outsider, expected) in [
        (json!({ "username": "polls", "email": "polls@localhost", "teams": null }), ["bot", "public"]),
        (
            json!({ "username": "root", "email": "root@localhost", "roles": "system_admin" }),
            ["member", "public"],
        ),
        (json!({ "username": "sam", "email": "sam@example.com" }), ["member", "private"]),
    ] {
        let lines = [
            json!({ "type": "team", "team": { "name": "works", "allow_open_invite": false } }),
            json!({ "type": "channel", "channel": { "team": "works", "name": "general", "type": "O" } }),
            json!({ "type": "user", "user": { "username": "mia", "teams": [{ "name": "works" }] } }),
            json!({ "type": "user", "user": outsider }),
        ];
        let archive = read(format!("{VERSION}\n{}", lines.map(|line| line.to_string()).join("\n"))).unwrap();
        let (user, room) =
            (archive.users.values().next_back().unwrap(), archive.rooms.values().next().unwrap());
        assert_eq!(json!([user.kind, room.kind]), json!(expected));
    }
}

#[test]
fn files_beside_the_channels_arrive() {
    let day = r#"[{"user":"U1","ts":"1774684800.1","files":[{"id":"F1"},{"id":"F2"},{"id":"F3"}]}]"#;
    let paths = ["general/attachments/F1-a-b.json", "attachments/F2-c.txt", "other/attachments/F3-d.txt"];
    let mut files = slack_channel("general", "general", day);
    files.extend(
        paths.iter().chain(&["other/attachments/F1-a-b.json"]).map(|path| (path.to_string(), Vec::new())),
    );
    let found = messages(&read(zipped(files)).unwrap());
    assert_eq!(found[0]["files"], json!(paths.map(|path| json!({ "path": path }))));
}

#[test]
fn each_file_that_does_not_arrive_is_named() {
    let with = |mut files: Files, paths: &[&str]| {
        files.extend(paths.iter().map(|path| (path.to_string(), "[1]".into())));
        zipped(files)
    };
    let named = |zip: Vec<u8>| places(&read(zip).unwrap(), "file");
    let lines = |name: &str, header: &str, records: &[Value]| {
        let text = records.iter().fold(header.to_owned(), |text, record| format!("{text}\n{record}"));
        vec![(name.to_owned(), text.into_bytes())]
    };

    let slack =
        slack_channel("general", "general", r#"[{"user":"U1","ts":"1774684800.1","files":[{"id":"F1"}]}]"#);
    let others = ["__uploads/F1/a", "__uploads/F2/b", "canvases.json", "general/messages.json", ".DS_Store"];
    assert_eq!(named(with(slack.clone(), &others)), others[1..4]);
    assert_eq!(named(with(slack.clone(), &["nowhere/2026-03-28.json"])), ["nowhere/2026-03-28.json"]);
    assert_eq!(named(with(slack.clone(), &["__uploads/F1/a", "__uploads\\F1\\a"])), ["__uploads/F1/a"]);
    let mut twice = with(slack, &["__uploads/F1/a", "__uploads/F1/#"]);
    while let Some(at) = twice.windows(4).position(|name| name == b"F1/#") {
        twice[at + 3] = b'a';
    }
    assert_eq!(named(twice), ["__uploads/F1/a"]);

    let at = 1_774_684_800_000_u64;
    let post = json!({ "channel_members": ["mia"], "user": "mia", "create_at": at, "attachments": [{ "path": "a" }] });
    let records = [
        json!({ "type": "user", "user": { "username": "mia", "profile_image": "b" } }),
        json!({ "type": "direct_post", "direct_post": post }),
    ];
    let mattermost = lines("in/import.jsonl", VERSION, &records);
    assert_eq!(named(with(mattermost, &["in/data/a", "in/b", "in/data/c", "out"])), ["out", "data/c"]);

    let message = |room: u8, path: &str| json!({ "type": "message", "id": 1, "room": room, "from": 1, "at": at, "files": [{ "path": path }] });
    let own = lines(
        "rookery.jsonl",
        HEADER,
        &[json!({ "type": "room", "id": 1 }), message(1, "./files/a"), message(2, "files/b")],
    );
    let others = ["files/a", "files/b", "files/c.jsonl", "left-out.json"];
    assert_eq!(named(with(own, &others)), others[1..3]);
}

/// An export with these messages, in the order of their rooms. `general` and `later` are public; `G1` and `G2` are private.
fn slack_workspace(posts: &[(&str, Value)]) -> Archive {
    let general = json!({
        "id": "C1", "name": "general", "members": ["U1"], "topic": { "value": "See <#C2>" }, "purpose": { "value": "Not <#G1|layoffs>" },
    });
    let private =
        |id: &str, name: &str, members: &[&str]| json!({ "id": id, "name": name, "members": members });
    let lists = [
        ("users.json", json!([{ "id": "U1", "name": "moss" }])),
        ("channels.json", json!([general, { "id": "C2", "name": "later" }])),
        ("groups.json", json!([private("G1", "layoffs", &["U1"]), private("G2", "party", &["U1", "U2"])])),
    ];
    let mut files =
        Vec::from_iter(lists.map(|(name, list)| (name.to_owned(), list.to_string().into_bytes())));
    for (number, (room, fields)) in posts.iter().enumerate() {
        let mut message = fields.clone();
        (message["user"], message["ts"]) = (json!("U1"), json!(1_774_684_800 + number));
        files.push((format!("{room}/{number}.json"), json!([message]).to_string().into()));
    }
    read(zipped(files)).unwrap()
}

fn rich(text: &str, elements: &[Value]) -> Value {
    let section = json!({ "type": "rich_text_section", "elements": elements });
    json!({ "text": text, "blocks": [{ "type": "rich_text", "elements": [section] }] })
}

#[test]
fn a_private_channel_is_named_only_where_all_readers_know_it() {
    let text = json!({ "text": "<#G1|> <#G2|party> <#G9|absent> <#C2>" });
    let element = json!({ "type": "channel", "channel_id": "G1" });
    let shared = json!({ "is_share": true, "channel_id": "G1", "text": "See <#G1|layoffs>", "footer": "Posted in #layoffs" });
    let archive = slack_workspace(&[
        ("C1", text.clone()),
        ("G1", text.clone()),
        ("G2", text),
        ("G2", rich("to: <#G1|layoffs>", &[json!({ "type": "text", "text": "to: " }), element])),
        ("G2", json!({ "attachments": [shared] })),
    ]);
    let found = messages(&archive);
    let expected = [
        "#private-channel #private-channel #private-channel #later",
        "#layoffs #party #private-channel #later",
        "#private-channel #party #private-channel #later",
        "to: #private-channel",
        "See #private-channel",
    ];
    let texts = found.iter().map(|message| protocol::markup::plain(message["text"].as_str().unwrap()));
    assert_eq!(Vec::from_iter(texts), expected);
    assert!(!found[4].to_string().contains("layoffs"));
}

#[test]
fn a_channel_keeps_its_purpose_beside_its_topic() {
    let topic = |archive: Archive| archive.rooms.into_values().next().unwrap().topic;
    assert_eq!(topic(slack_workspace(&[])), "See #later · Not #private-channel");
    for (header, purpose, expected) in
        [("Rye", "Bread", "Rye · Bread"), ("", "Bread", "Bread"), ("Rye", "Rye", "Rye")]
    {
        let line =
            json!({ "type": "channel", "channel": { "name": "a", "header": header, "purpose": purpose } });
        assert_eq!(topic(read(format!("{VERSION}\n{line}")).unwrap()), expected);
    }
}

#[test]
fn messages_read_as_they_did_in_slack() {
    let plain = |text: &str| json!({ "type": "text", "text": text });
    let bold = |text: &str| json!({ "type": "text", "text": text, "style": { "bold": true } });
    let moss = json!({ "type": "user", "user_id": "U1" });
    let preview = json!([{ "from_url": "https://a.example", "text": "Fresh bread" }]);
    for (message, expected) in [
        (rich("Done:tada:", &[plain("Done"), json!({ "type": "emoji", "name": "tada" })]), "Done🎉"),
        (rich("Oven*:* hot", &[plain("Oven"), bold(":"), plain(" hot")]), "Oven**:** hot"),
        (rich("これは*重要*です", &[plain("これは"), bold("重要"), plain("です")]), "これは**重要**です"),
        (rich("*More* than the blocks", &[bold("More")]), "**More** than the blocks"),
        (rich("<@U1>see: &lt;@U1&gt;", &[moss.clone(), plain("see: <@U1>")]), "@moss see: <@U1>"),
        (rich("", &[moss]), "@moss"),
        (json!({ "text": "<@U1>please" }), "@moss please"),
        (json!({ "text": "`<!here> <!subteam^S1|@bakers> <tel:12345|12345>`" }), "`@here @bakers 12345`"),
        (json!({ "attachments": preview }), "Fresh bread"),
        (json!({ "text": "<https://a.example>", "attachments": preview }), "https://a.example"),
    ] {
        assert_eq!(messages(&slack_workspace(&[("C1", message)]))[0]["text"], expected);
    }
}
