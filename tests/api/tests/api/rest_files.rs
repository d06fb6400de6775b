//! Files: uploads that go on where they ended, addresses that open them, and what ends both.

use std::time::Duration;

use http::{Method, header};
use protocol::{FileId, RoomId};
use rookery_gateway_rest::RestSettings;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};

use crate::support::rest::{
    ORIGIN, PICTURE, RestServer, SignedInUser, lenient, server, server_with, server_with_scanner,
};

const DAY: u64 = 24 * 60 * 60_000;

async fn with_room(history: &str) -> (RestServer, RoomId, SignedInUser, SignedInUser) {
    let server = server().await;
    let (ann, ben) = (server.sign_up("ann").await, server.sign_up("ben").await);
    let wish = json!({ "name": "Den", "visibility": "public", "history": history });
    let room = server.create_room(&ann, wish).await;
    (server, room, ann, ben)
}

fn text(length: usize) -> Vec<u8> {
    (0..length).map(|place| b'a' + (place % 23) as u8).collect()
}

#[tokio::test]
async fn an_upload_goes_on_where_it_ended_and_becomes_a_file() {
    let (server, room, ann, ben) = with_room("all").await;
    let rules = server.get(&format!("/v1/rooms/{room}/uploads")).by(&ann).send().await.expect(200).json();
    assert_eq!(
        rules,
        json!({ "file_bytes": 3_000_000, "left_bytes": 5_000_000, "files": 10, "types": null })
    );

    let bytes = text(100_000);
    let begun = server.begin_upload(&ann, room, "C:\\plän.txt", bytes.len()).await.expect(201);
    let path = begun.headers[header::LOCATION].to_str().unwrap().to_owned();
    let state = async |person| server.get(&path).by(person).send().await;
    assert_eq!(state(&ann).await.json(), json!({ "state": "receiving", "offset": 0, "length": 100_000 }));
    let told = server.append(&ann, &path, 0, &bytes[..60_000]).await.expect(204);
    assert_eq!(told.headers["upload-offset"], "60000");
    let head = server.request(http::Method::HEAD, &path).by(&ann).send().await.expect(200);
    assert_eq!(
        (&head.headers["upload-offset"], &head.headers["upload-length"]),
        (&"60000".parse().unwrap(), &"100000".parse().unwrap())
    );
    server.append(&ann, &path, 10, &bytes[10..]).await.expect(409);
    state(&ben).await.expect(404);
    server.append(&ben, &path, 60_000, &bytes[60_000..]).await.expect(404);
    server.append(&ann, &path, 60_000, &bytes[60_000..]).await.expect(204);

    let upload = state(&ann).await.expect(200).json();
    assert_eq!(upload["state"], "ready", "{upload}");
    let file = &upload["file"];
    assert_eq!((&file["name"], &file["size"]), (&json!("plän.txt"), &json!(100_000)));
    let seq = server.send_files(&ann, room, &[file]).await;
    let links = server.links(&ben, room, &[(seq, file)]).await;
    let url = links[0]["url"].as_str().unwrap();
    let opened = server.get(url).send().await.expect(200);
    assert!(opened.bytes == bytes);
    let disposition = opened.headers[header::CONTENT_DISPOSITION].to_str().unwrap();
    assert!(disposition.starts_with("attachment; filename=\"pl_n.txt\"; filename*=UTF-8''pl%C3%A4n"));
    assert_eq!(opened.headers[header::X_CONTENT_TYPE_OPTIONS], "nosniff");
    assert!(opened.headers[header::CONTENT_SECURITY_POLICY].to_str().unwrap().starts_with("sandbox;"));
}

#[tokio::test]
async fn a_file_is_sent_in_parts_and_once_to_a_browser_that_keeps_it() {
    let (server, room, ann, _) = with_room("all").await;
    let bytes = text(5_000);
    let file = server.upload(&ann, room, "a.txt", &bytes).await;
    let seq = server.send_files(&ann, room, &[&file]).await;
    let url = server.links(&ann, room, &[(seq, &file)]).await[0]["url"].as_str().unwrap().to_owned();
    assert_eq!(server.links(&ann, room, &[(seq, &file)]).await[0]["url"], url, "browsers cache by it");
    let part = server.get(&url).header("range", "bytes=1000-1999").send().await.expect(206);
    assert_eq!(part.headers[header::CONTENT_RANGE], "bytes 1000-1999/5000");
    assert!(part.bytes == bytes[1_000..2_000]);
    let beyond = server.get(&url).header("range", "bytes=5000-").send().await.expect(416);
    assert_eq!(beyond.headers[header::CONTENT_RANGE], "bytes */5000");
    let tag = part.headers[header::ETAG].to_str().unwrap();
    server.get(&url).header("if-none-match", tag).send().await.expect(304);
    server.clock.advance(5 * 60_000 + 1);
    server.get(&url).send().await.expect(404);
}

#[tokio::test]
async fn browsers_show_pictures_and_save_them_when_asked_to() {
    let (server, room, ann, _) = with_room("all").await;
    let file = server.upload(&ann, room, "a.png", PICTURE).await;
    let seq = server.send_files(&ann, room, &[&file]).await;
    let url = server.links(&ann, room, &[(seq, &file)]).await[0]["url"].as_str().unwrap().to_owned();
    for (query, expected) in [("", "inline;"), ("?download", "attachment;"), ("?download=1", "attachment;")] {
        let opened = server.get(&format!("{url}{query}")).send().await.expect(200);
        let disposition = opened.headers[header::CONTENT_DISPOSITION].to_str().unwrap();
        assert!(disposition.starts_with(expected), "{query}: {disposition}");
    }
}

#[tokio::test]
async fn a_link_says_whether_a_picture_moves_also_if_an_older_server_has_stored_it() {
    const FRAME: &[u8] = b"\x2c\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0";
    let gif = [b"GIF89a\x01\0\x01\0\x80\0\0\0\0\0\xff\xff\xff", FRAME, FRAME, b";"].concat();
    let (server, room, ann, _) = with_room("all").await;
    for (bytes, animated) in [(gif.as_slice(), json!(true)), (PICTURE, Value::Null)] {
        let file = server.upload(&ann, room, "a", bytes).await;
        let seq = server.send_files(&ann, room, &[&file]).await;
        assert_eq!(server.links(&ann, room, &[(seq, &file)]).await[0]["animated"], animated);
        server.idle().await;
        let id: FileId = file["id"].as_str().unwrap().parse().unwrap();
        let mut old = server.store.files(&[id]).await.unwrap().remove(0).unwrap();
        let store::traits::files::FileState::Ready(content) = &mut old.state else { panic!("{old:?}") };
        content.picture.as_mut().unwrap().is_animated = None;
        assert!(server.store.change_file(&old).await.unwrap());
        assert_eq!(server.links(&ann, room, &[(seq, &file)]).await[0]["animated"], animated);
    }
}

#[tokio::test]
async fn only_messages_that_somebody_may_read_open_their_files() {
    let (server, room, ann, ben) = with_room("since_joined").await;
    let file = server.upload(&ann, room, "a.txt", b"hello").await;
    let seq = server.send_files(&ann, room, &[&file]).await;
    server.join(&ben, room).await;
    assert_eq!(server.links(&ben, room, &[(seq, &file)]).await, Vec::<Value>::new(), "from before he joined");
    // Naming somebody else's file does not open it.
    let named = server.send_files(&ben, room, &[&file]).await;
    assert_eq!(server.links(&ben, room, &[(named, &file)]).await, Vec::<Value>::new());

    let second = server.upload(&ann, room, "b.txt", b"hello again").await;
    let shown = server.send_files(&ann, room, &[&second]).await;
    assert_eq!(server.links(&ben, room, &[(seq, &file), (shown, &second)]).await.len(), 1);
    let kick = format!("/v1/rooms/{room}/members/{}/kick", ben.id);
    server.post(&kick).by(&ann).send().await.expect(204);
    let ask = json!({ "files": [{ "seq": shown, "file": second["id"] }] });
    let links = server.post(&format!("/v1/rooms/{room}/links")).by(&ben).json(ask).send().await;
    assert_ne!(links.status, 200, "{}", links.text);
}

#[tokio::test]
async fn an_edit_keeps_or_adds_files() {
    let (server, room, ann, _) = with_room("all").await;
    let (one, two) =
        (server.upload(&ann, room, "1", b"one").await, server.upload(&ann, room, "2", b"two").await);
    let seq = server.send_files(&ann, room, &[&one]).await;
    let body = json!({ "kind": "edit", "target": seq, "body": { "text": "both", "files": [one, two] } });
    server.post(&format!("/v1/rooms/{room}/entries")).by(&ann).json(body).send().await.expect(201);
    assert_eq!(server.links(&ann, room, &[(seq, &one), (seq, &two), (seq + 1, &two)]).await.len(), 3);
}

#[tokio::test]
async fn deleted_messages_take_their_files_along() {
    let (server, room, ann, _) = with_room("all").await;
    let (one, two) =
        (server.upload(&ann, room, "1", b"same").await, server.upload(&ann, room, "2", b"same").await);
    let seqs = [server.send_files(&ann, room, &[&one]).await, server.send_files(&ann, room, &[&two]).await];
    let url = async |seq, file| {
        let links = server.links(&ann, room, &[(seq, file)]).await;
        links.first().map(|link| link["url"].as_str().unwrap().to_owned())
    };
    let (first, second) = (url(seqs[0], &one).await.unwrap(), url(seqs[1], &two).await.unwrap());
    let delete = async |seq| {
        let body = json!({ "kind": "deletion", "target": seq, "body": {} });
        server.post(&format!("/v1/rooms/{room}/entries")).by(&ann).json(body).send().await.expect(201);
    };
    // The row is erased in the background, and then its files are checked.
    let gone = async |file: &Value| {
        let id: FileId = file["id"].as_str().unwrap().parse().unwrap();
        while server.store.files(&[id]).await.unwrap()[0].is_some() {
            server.files.remove_due().await.unwrap();
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    delete(seqs[0]).await;
    assert_eq!(url(seqs[0], &one).await, None, "at once");
    gone(&one).await;
    server.get(&first).send().await.expect(404);
    assert_eq!(
        server.get(&second).send().await.expect(200).text,
        "same",
        "equal bytes are kept for the other file"
    );
    delete(seqs[1]).await;
    gone(&two).await;
    assert_eq!(server.storage.contents(None, 10).await.unwrap(), []);
}

#[tokio::test]
async fn what_nobody_sends_is_removed_after_a_day() {
    let (server, room, ann, _) = with_room("all").await;
    let unsent = server.upload(&ann, room, "1", b"unsent").await;
    let sent = server.upload(&ann, room, "2", b"sent").await;
    server.send_files(&ann, room, &[&sent]).await;
    server.begin_upload(&ann, room, "3", 1_000).await.expect(201);
    let left = async || {
        server.files.remove_due().await.unwrap();
        let rules = server.get(&format!("/v1/rooms/{room}/uploads")).by(&server.sign_in("ann").await);
        rules.send().await.expect(200).json()["left_bytes"].as_u64().unwrap()
    };
    assert_eq!(left().await, 5_000_000 - 1_010);
    server.clock.advance(DAY);
    assert_eq!(left().await, 5_000_000 - 4, "only what a message shows counts");
    let upload = format!("/v1/uploads/{}", unsent["id"].as_str().unwrap());
    server.get(&upload).by(&server.sign_in("ann").await).send().await.expect(404);
}

#[tokio::test]
async fn a_file_is_forwarded_without_its_bytes_and_outlives_the_original() {
    let (server, room, ann, ben) = with_room("all").await;
    let other = server.create_room(&ben, json!({ "name": "Nest", "visibility": "private" })).await;
    let file = server.upload(&ann, room, "a.txt", b"hello").await;
    let seq = server.send_files(&ann, room, &[&file]).await;
    let wish = json!({ "room": room, "seq": seq, "file": file["id"] });
    let forward = server.post(&format!("/v1/rooms/{other}/files")).by(&ben).json(wish.clone()).send().await;
    let forwarded = forward.expect(201).json();
    assert_ne!(forwarded["id"], file["id"]);
    assert_eq!((&forwarded["name"], &forwarded["size"]), (&file["name"], &file["size"]));
    server.post(&format!("/v1/rooms/{other}/files")).by(&ann).json(wish).send().await.expect(404);
    let shown = server.send_files(&ben, other, &[&forwarded]).await;
    server.delete(&format!("/v1/rooms/{room}")).by(&ann).send().await.expect(204);
    server.files.remove_due().await.unwrap();
    assert_eq!(server.store.files(&[file["id"].as_str().unwrap().parse().unwrap()]).await.unwrap(), [None]);
    let links = server.links(&ben, other, &[(shown, &forwarded)]).await;
    assert_eq!(server.get(links[0]["url"].as_str().unwrap()).send().await.expect(200).text, "hello");
}

#[tokio::test]
async fn a_clock_far_ahead_removes_no_upload_and_keeps_none_for_ever() {
    let (server, room, ann, _) = with_room("all").await;
    let id = |file: Value| file["id"].as_str().unwrap().parse::<FileId>().unwrap();
    let before = id(server.upload(&ann, room, "1", b"before").await);
    server.clock.set_error(400 * DAY.cast_signed());
    let ann = server.sign_in("ann").await;
    let during = id(server.upload(&ann, room, "2", b"during").await);
    let left = async || {
        server.files.reschedule_future_checks().await.unwrap();
        server.files.remove_due().await.unwrap();
        server.store.files(&[before, during]).await.unwrap().into_iter().flatten().count()
    };
    assert_eq!(left().await, 2);

    // What follows from a deletion does not wait.
    let other = server.create_room(&ann, json!({ "name": "Other", "visibility": "private" })).await;
    let deleted = id(server.upload(&ann, other, "3", b"deleted").await);
    server.delete(&format!("/v1/rooms/{other}")).by(&ann).send().await.expect(204);
    assert_eq!(left().await, 2);
    assert_eq!(server.store.files(&[deleted]).await.unwrap(), [None]);

    server.clock.set_error(0);
    assert_eq!(left().await, 2);
    server.clock.advance(2 * DAY);
    assert_eq!(left().await, 0);
}

#[tokio::test]
async fn limits_are_kept_and_explained() {
    let (server, room, ann, _) = with_room("all").await;
    server.begin_upload(&ann, room, "a", 3_000_001).await.expect(413).refused("too_large");
    server.begin_upload(&ann, room, "a", 3_000_000).await.expect(201);
    let refused = server.begin_upload(&ann, room, "a", 3_000_000).await.expect(413).refused("too_large");
    assert!(refused.text.contains("your files"), "{}", refused.text);
    let begun = server.begin_upload(&ann, room, "a", 10).await.expect(201);
    let path = begun.headers[header::LOCATION].to_str().unwrap().to_owned();
    server.append(&ann, &path, 0, b"more than ten bytes").await.expect(413);
    let plain = server.patch(&path).by(&ann).header("upload-offset", "0").raw("x").send().await;
    plain.expect(412).refused("invalid");
    server.delete(&path).by(&ann).send().await.expect(204);
    server.get(&path).by(&ann).send().await.expect(404);
    let ephemeral = json!({ "name": "Wind", "visibility": "public", "durability": "ephemeral" });
    let ephemeral = server.create_room(&ann, ephemeral).await;
    server.begin_upload(&ann, ephemeral, "a", 10).await.expect(404).refused("unsupported");
}

#[tokio::test]
async fn users_and_rooms_have_pictures() {
    let (server, room, ann, ben) = with_room("all").await;
    let put = async |path: &str| {
        server.put(path).by(&ann).raw(PICTURE).send().await.expect(200).json()["avatar"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let (first, own) = (put("/v1/me/avatar").await, put("/v1/me/avatar").await);
    let of_room = put(&format!("/v1/rooms/{room}/avatar")).await;
    assert_eq!(server.get(&format!("/v1/users/{}", ann.id)).by(&ben).send().await.json()["avatar"], own);
    assert_eq!(server.get(&format!("/v1/rooms/{room}")).by(&ben).send().await.json()["avatar"], of_room);
    let entries = server.get(&format!("/v1/rooms/{room}/entries")).by(&ann).send().await.json();
    assert_eq!(entries["entries"].as_array().unwrap().last().unwrap()["body"], json!({ "avatar": of_room }));
    for size in ["", "?size=64"] {
        let shown = server.get(&format!("/v1/avatars/{own}{size}")).send().await.expect(200);
        assert!(shown.headers[header::CACHE_CONTROL].to_str().unwrap().ends_with("immutable"));
    }
    server.files.remove_due().await.unwrap();
    server.get(&format!("/v1/avatars/{first}")).send().await.expect(404);
    server.put("/v1/me/avatar").by(&ann).raw("no picture").send().await.expect(400);
    server.delete("/v1/me/avatar").by(&ann).send().await.expect(204);
    server.delete(&format!("/v1/rooms/{room}/avatar")).by(&ann).send().await.expect(204);
    let room = server.get(&format!("/v1/rooms/{room}")).by(&ben).send().await.json();
    assert!(room.get("avatar").is_none(), "{room}");
    server.files.remove_due().await.unwrap();
    server.get(&format!("/v1/avatars/{own}")).send().await.expect(404);
}

#[tokio::test]
async fn upload_libraries_learn_what_the_server_knows_of_their_protocol() {
    let (auth, rest) = lenient();
    let for_pages = server_with(auth, RestSettings { allowed_origins: vec![ORIGIN.into()], ..rest }).await;
    for server in [server().await, for_pages] {
        for path in ["/v1/rooms/a/uploads", "/v1/uploads/b"] {
            let told = server.request(Method::OPTIONS, path).send().await;
            assert!(told.status.is_success(), "{}", told.status);
            for (name, value) in [
                ("tus-version", "1.0.0"),
                ("tus-extension", "creation,termination"),
                ("tus-max-size", "3000000"),
            ] {
                assert_eq!(told.headers[name], value, "{path}");
            }
        }
        let elsewhere = server.request(Method::OPTIONS, "/v1/me").send().await;
        assert!(!elsewhere.headers.contains_key("tus-version"));
        let ann = server.sign_up("ann").await;
        let room = server.create_room(&ann, json!({ "name": "Den", "visibility": "public" })).await;
        let newer =
            server.post(&format!("/v1/rooms/{room}/uploads")).by(&ann).header("tus-resumable", "2.0.0");
        assert_eq!(newer.send().await.expect(412).headers["tus-version"], "1.0.0");
    }
}

#[tokio::test]
async fn a_server_that_has_lost_its_claim_leaves_the_bytes_to_the_next_one() {
    let scanner = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = server_with_scanner(scanner.local_addr().unwrap().to_string()).await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Den", "visibility": "public" })).await;
    let begun = server.begin_upload(&ann, room, "plan", 4).await.expect(201);
    let path = begun.headers[header::LOCATION].to_str().unwrap();
    let file: FileId = path.rsplit('/').next().unwrap().parse().unwrap();
    let scan = async {
        let (mut connection, _) = scanner.accept().await.unwrap();
        connection.read_exact(&mut [0; b"zINSTREAM\0....plan....".len()]).await.unwrap();
        // Another server takes the upload over, and gives it up.
        let claimed = server.store.files(&[file]).await.unwrap().remove(0).unwrap();
        let released = store::traits::files::FileRecord { busy_until: 0, ..claimed };
        assert!(server.store.change_file(&released).await.unwrap());
        connection.write_all(b"stream: OK\0").await.unwrap();
    };
    tokio::join!(server.append(&ann, path, 0, b"plan"), scan).0.expect(204);
    server.idle().await;

    let upload = server.get(path).by(&ann).send().await.expect(200).json();
    assert_eq!(upload["state"], "ready", "{upload}");
    let seq = server.send_files(&ann, room, &[&upload["file"]]).await;
    let links = server.links(&ann, room, &[(seq, &upload["file"])]).await;
    assert_eq!(&server.get(links[0]["url"].as_str().unwrap()).send().await.expect(200).bytes[..], b"plan");
}

#[tokio::test]
async fn a_heic_photo_loses_its_location_and_a_broken_one_is_refused() {
    const PHOTO: &[u8] = include_bytes!("../../../../client-web/test/fixtures/located.heic");
    let (server, room, ann, _) = with_room("all").await;
    let file = server.upload(&ann, room, "home.heic", PHOTO).await;
    let seq = server.send_files(&ann, room, &[&file]).await;
    let url = server.links(&ann, room, &[(seq, &file)]).await[0]["url"].as_str().unwrap().to_owned();
    let opened = server.get(&url).send().await.expect(200);
    assert!(String::from_utf8_lossy(PHOTO).contains("Secret Street"));
    assert!(opened.text.contains("irot") && !opened.text.contains("Secret Street"), "{}", opened.text);

    let begun = server.begin_upload(&ann, room, "cut.heic", 100).await.expect(201);
    let path = begun.headers["location"].to_str().unwrap();
    server.append(&ann, path, 0, &PHOTO[..100]).await;
    assert_ne!(server.get(path).by(&ann).send().await.json()["state"], "ready");
}
