//! Files and reports.

use std::{
    fs,
    io::Cursor,
    path::{Path, PathBuf},
};

use client::{
    files::{Download, FileInfo, Upload, body_with, files_of},
    rest::HttpMethod,
};
use protocol::{Kind, Seq};
use serde_json::{Value, json};

use super::{Pair, TestDevice, stored};

const PLACE: &[u8] = b"47.3769N 8.5417E";

/// A GIF of 1,200 by 600 pixels with this comment block.
fn picture(comment: &[u8]) -> Vec<u8> {
    let head = b"GIF89a\xb0\x04\x58\x02\x80\0\0secret";
    [head, comment, b"\x2c\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0\x3b"].concat()
}

fn files_below(path: &Path) -> Vec<PathBuf> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files_below(&entry.unwrap().path())).collect(),
        Err(_) => vec![path.to_owned()],
    }
}

impl Pair {
    async fn send_file(&self, name: &str, bytes: &[u8]) -> Seq {
        let upload = Upload::new(self.room, name, bytes.len() as u64, Cursor::new(bytes));
        let file = upload.encrypted().await.unwrap().finish(&self.ada.rest).await.unwrap();
        let (client, body) = (self.ada.client(), body_with("", &[file]).unwrap());
        stored(&client, client.try_send(self.room, Kind::Message, None, body).unwrap()).await
    }

    async fn open_file(&self, device: &TestDevice, seq: Seq) -> anyhow::Result<(FileInfo, Vec<u8>)> {
        let message = device.keys.messages(self.room, &[seq]).await?.remove(0).entry.entry;
        let (file, mut bytes) = (files_of(&message.body.unwrap()).remove(0), Vec::new());
        Download::of(self.room, seq, &file)?.finish(&device.rest, &mut bytes).await?;
        Ok((file, bytes))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_picture_loses_its_place_and_reaches_a_recovered_device_but_not_the_server() {
    let pair = Pair::start().await;
    pair.encrypt().await;
    let seq = pair.send_file("secret.gif", &picture(&[b"\x21\xfe\x10", PLACE, b"\0"].concat())).await;
    let phone = pair.bobs_new_device().await;
    pair.recover(&phone).await;
    let (file, bytes) = pair.open_file(&phone, seq).await.unwrap();
    assert_eq!((&*file.name, &*file.media_type, bytes), ("secret.gif", "image/gif", picture(b"")));
    assert_eq!([&file.more["width"], &file.more["height"]], [1_200, 600]);
    assert!(file.more["preview"].is_string() && file.more["encrypted"]["thumbnail"]["size"].is_u64());

    pair.ada.assert_sent_no_secret();
    let stored = files_below(&pair.server.data()).into_iter().filter_map(|path| fs::read(path).ok());
    let all: Vec<u8> = stored.flatten().chain(pair.server.log().into_bytes()).collect();
    let has = |bytes: &[u8]| all.windows(bytes.len()).any(|window| window == bytes);
    assert!(has(b"rookery file 1"));
    let key = file.more["encrypted"]["key"].as_str().unwrap().as_bytes();
    for hidden in [b"secret.gif", &picture(b"")[..], PLACE, b"WEBP", b"image/gif", key] {
        assert!(!has(hidden), "{}", String::from_utf8_lossy(hidden));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_file_can_be_reported_and_is_refused_once_the_server_has_changed_it() {
    let pair = Pair::start().await;
    pair.encrypt().await;
    let plain: Vec<u8> = (0..1_000_000_u32).map(|at| (at % 251) as u8).collect();
    let seq = pair.send_file("plan.bin", &plain).await;
    assert!(pair.open_file(&pair.bob, seq).await.unwrap().1 == plain);

    let evidence = pair.bob.keys.evidence(pair.room, seq).await.unwrap();
    pair.bob.keys.report(pair.room, seq, "Too long", &evidence).await.unwrap();
    let role = format!("/v1/rooms/{}/members/{}/role", pair.room, pair.bob.user());
    pair.ada.rest.call(HttpMethod::PUT, &role, Some(json!({ "role": "admin" }))).await.unwrap();
    let path = format!("/v1/rooms/{}/reports", pair.room);
    let reports: Value = pair.bob.rest.fetch(HttpMethod::GET, &path, None).await.unwrap();
    assert_eq!(reports["items"][0]["text"], "plan.bin");

    let content = files_below(&pair.server.data().join("files/contents")).remove(0);
    let mut bytes = fs::read(&content).unwrap();
    bytes[500_000] ^= 1;
    fs::write(&content, bytes).unwrap();
    let error = pair.open_file(&pair.bob, seq).await.unwrap_err();
    assert_eq!(error.to_string(), "the file is damaged, or is not the one that was sent");
}
