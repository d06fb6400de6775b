//! Every byte and every file counts for somebody.

use http::header;
use operations::file_service::FileSettings;
use protocol::{FileId, RoomId};
use serde_json::json;
use store::traits::files::{FileOwner, FileRecord};

use crate::support::rest::{PICTURE, RestServer, SignedInUser, server_with_files};

const MIB: u64 = 1024 * 1024;
const KIB: usize = 1024;

async fn with_limits(
    user_bytes: Option<u64>,
    room_bytes: Option<u64>,
) -> (RestServer, RoomId, SignedInUser, SignedInUser) {
    let server = server_with_files(FileSettings { user_bytes, room_bytes, ..FileSettings::default() }).await;
    let (ann, ben) = (server.sign_up("ann").await, server.sign_up("ben").await);
    let room = server.create_room(&ann, json!({ "name": "Den", "visibility": "public" })).await;
    server.join(&ben, room).await;
    (server, room, ann, ben)
}

/// Begins an upload, and returns its address.
async fn announce(server: &RestServer, by: &SignedInUser, room: RoomId, length: usize) -> String {
    let begun = server.begin_upload(by, room, "a", length).await.expect(201);
    begun.headers[header::LOCATION].to_str().unwrap().to_owned()
}

#[tokio::test]
async fn a_forwarded_file_needs_space_like_an_upload() {
    for (user, room, whose) in [(Some(MIB), None, "your files"), (None, Some(MIB), "the files of this room")]
    {
        let (server, room, ann, ben) = with_limits(user, room).await;
        let other = server.create_room(&ben, json!({ "name": "Nest", "visibility": "private" })).await;
        let file = server.upload(&ann, room, "a", &vec![b'a'; 600 * KIB]).await;
        let seq = server.send_files(&ann, room, &[&file]).await;
        let wish = json!({ "room": room, "seq": seq, "file": file["id"] });
        let path = format!("/v1/rooms/{other}/files");
        server.post(&path).by(&ben).json(wish.clone()).send().await.expect(201);
        let refused = server.post(&path).by(&ben).json(wish).send().await.expect(413).refused("too_large");
        assert!(refused.text.contains(&format!("{whose} may have 1 MiB")), "{}", refused.text);
        assert_eq!(server.store.file_space(FileOwner::User(ben.id)).await.unwrap().files, 1);
    }
}

#[tokio::test]
async fn the_picture_of_a_room_needs_space_too() {
    let (server, room, ann, _) = with_limits(Some(MIB), None).await;
    announce(&server, &ann, room, 1024 * KIB).await;
    server.put(&format!("/v1/rooms/{room}/avatar")).by(&ann).raw(PICTURE).send().await.expect(413);
    server.put("/v1/me/avatar").by(&ann).raw(PICTURE).send().await.expect(200);
}

#[tokio::test]
async fn only_bytes_that_have_arrived_fill_a_room_for_others() {
    let (server, room, ann, ben) = with_limits(None, Some(MIB)).await;
    let left = async |person| {
        let rules = server.get(&format!("/v1/rooms/{room}/uploads")).by(person).send().await.expect(200);
        rules.json()["left_bytes"].as_u64().unwrap()
    };
    let announced = announce(&server, &ben, room, 1024 * KIB).await;
    server.append(&ben, &announced, 0, b"a").await.expect(204);
    assert_eq!((left(&ann).await, left(&ben).await), (MIB - 1, 0));
    server.upload(&ann, room, "a", &vec![b'a'; 600 * KIB]).await;
    server.append(&ben, &announced, 1, b"b").await.expect(413).refused("too_large");
    server.begin_upload(&ann, room, "a", 600 * KIB).await.expect(413);
}

#[tokio::test]
async fn of_uploads_that_ran_side_by_side_a_room_keeps_what_fits() {
    let (server, room, ann, ben) = with_limits(None, Some(MIB)).await;
    let late = announce(&server, &ben, room, 600 * KIB).await;
    server.upload(&ann, room, "a", &vec![b'a'; 600 * KIB]).await;
    // A request that began while the room was empty.
    let id: FileId = late.rsplit('/').next().unwrap().parse().unwrap();
    let bytes =
        futures_util::stream::iter([Ok::<_, std::io::Error>(bytes::Bytes::from(vec![b'b'; 600 * KIB]))]);
    server.storage.receive(files::UploadId::from_bytes(id.to_bytes()), 0, 600 * 1024, bytes).await.unwrap();
    let upload = server.get(&late).by(&ben).send().await.expect(200).json();
    assert_eq!((&upload["state"], &upload["reason"]["code"]), (&json!("refused"), &json!("no_space")));
    assert_eq!(server.store.file_space(FileOwner::Room(room)).await.unwrap().bytes, 600 * 1024);
}

#[tokio::test]
async fn unfinished_and_empty_uploads_are_limited_in_number_without_any_limit_of_space() {
    let (server, room, ann, ben) = with_limits(None, None).await;
    let mut last = String::new();
    for _ in 0..100 {
        last = announce(&server, &ann, room, 1).await;
        let empty = announce(&server, &ben, room, 0).await;
        assert_eq!(server.get(&empty).by(&ben).send().await.json()["state"], "ready");
    }
    server.begin_upload(&ann, room, "a", 1).await.expect(409).refused("too_many");
    server.begin_upload(&ben, room, "a", 0).await.expect(409).refused("too_many");
    server.upload(&ben, room, "a", b"not empty").await;
    server.delete(&last).by(&ann).send().await.expect(204);
    announce(&server, &ann, room, 1).await;
}

#[tokio::test]
async fn small_files_are_limited_in_number() {
    for (user_bytes, most, status) in [(Some(MIB), 256, 409), (None, 1_000, 429)] {
        let (server, room, ann, _) = with_limits(user_bytes, None).await;
        let file = server.upload(&ann, room, "a", b"a").await;
        let seq = server.send_files(&ann, room, &[&file]).await;
        let (path, wish) =
            (format!("/v1/rooms/{room}/files"), json!({ "room": room, "seq": seq, "file": file["id"] }));
        for _ in 1..most {
            server.post(&path).by(&ann).json(wish.clone()).send().await.expect(201);
        }
        server.post(&path).by(&ann).json(wish).send().await.expect(status);
    }
}

#[tokio::test]
async fn a_file_opens_whatever_its_name_is() {
    let (server, room, ann, _) = with_limits(None, None).await;
    let long = format!("{}.txt", "😀".repeat(300));
    let names = [
        ".",
        "..",
        "...",
        "a/..",
        "\u{0}.\r\n",
        "%2e%2e",
        "100%",
        "a..pdf",
        "end.",
        "a?b#c",
        "a;b\"c",
        " ",
        &long,
    ];
    // The last two as older servers have kept them.
    for (name, is_old) in names.iter().map(|name| (*name, false)).chain([(".", true), ("..", true)]) {
        let file = server.upload(&ann, room, name, b"hello").await;
        if is_old {
            server.idle().await;
            let id: FileId = file["id"].as_str().unwrap().parse().unwrap();
            let record = server.store.files(&[id]).await.unwrap().remove(0).unwrap();
            assert!(server.store.change_file(&FileRecord { name: name.to_owned(), ..record }).await.unwrap());
        }
        let seq = server.send_files(&ann, room, &[&file]).await;
        let url = server.links(&ann, room, &[(seq, &file)]).await[0]["url"].as_str().unwrap().to_owned();
        let last = url.splitn(5, '/').last().unwrap().to_ascii_lowercase().replace("%2e", ".");
        assert!(!matches!(last.as_str(), "" | "." | "..") && !last.contains(['/', '?', '#']), "{url}");
        let opened = server.get(&url).send().await.expect(200);
        assert_eq!(opened.text, "hello", "{name}");
        let saved = opened.headers[header::CONTENT_DISPOSITION].to_str().unwrap();
        assert!(saved.len() < 1_000 && (name != long || saved.ends_with("%2Etxt")), "{saved}");
    }
}

/// `crates/files/tests/scanner.rs` runs the real scanner with the limits in the manual.
#[test]
fn the_shipped_configuration_of_the_scanner_has_the_limits_of_the_manual() {
    let (_, rest) = include_str!("../../../../docs/operate/files.md").split_once("# clamd.conf\n").unwrap();
    let shipped: Vec<&str> = include_str!("../../../../deploy/clamd.conf").lines().collect();
    for line in rest.split_once("```").unwrap().0.lines() {
        assert!(shipped.contains(&line), "{line}");
    }
}
