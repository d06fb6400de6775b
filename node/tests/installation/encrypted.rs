//! Encrypted rooms: keys, and reports with files.

use std::io::Cursor;

use client::files::{Upload, body_with};
use encryption::Draft;
use protocol::Kind;
use serde_json::json;

use crate::{
    installation::{Call, Installation},
    model::{Action, Subject},
    probes::Probe,
    support::keys::device,
};

const FIRST_MESSAGE: &str = "Sealed";

pub(crate) async fn use_keys(site: &mut Installation) {
    for name in ["ken", "kim", "kai"] {
        site.register(name, json!({})).await;
    }
    let mut ken = device(&site.sessions["ken"]).with_new_keys().await;
    let mut kim = device(&site.sessions["kim"]).with_new_keys().await;
    let vault = ken.create_encrypted_room(&[&kim]).await;
    ken.say(vault, FIRST_MESSAGE).await;
    kim.keys.sync().await.unwrap();
    device(&site.sign_in("kim", &[]).await.unwrap()).keys.request_approval().await.unwrap();

    // Ken leaves a direct room before Kai has keys, and then owes Kai the room's keys.
    let kai = device(&site.sessions["kai"]);
    let direct = ken.direct_room(kai.user).await;
    ken.keys.encrypt(direct, &[kai.user]).await.unwrap();
    ken.say(direct, "For later").await;
    site.ask("ken", &format!("POST /v1/rooms/{direct}/leave")).await;
    kai.with_new_keys().await.needs_commit(direct).await;

    site.rooms.vault = vault.to_string();
    site.devices.extend([("ken", ken), ("kim", kim)]);
    site.model.invariants.push(Probe::shows("ken", "/v1/me/keys/rooms", &direct.to_string()));
    site.watch("kim", &format!("/v1/rooms/{vault}/group"), &["/devices"]);
}

/// The owner of a room deletes their own reported message. The report keeps its file, and is hidden from the owner.
pub(crate) async fn reported_message(site: &mut Installation) -> Subject {
    let (room, reason) = (site.rooms.vault.parse().unwrap(), site.marker("reason"));
    let mut upload =
        Upload::new(room, "evidence.txt", 8, Cursor::new(b"evidence")).encrypted().await.unwrap();
    let body = body_with("", &[upload.finish(&site.sessions["ken"]).await.unwrap()]).unwrap();
    let draft = Draft { id: reason.clone(), kind: Kind::Message, target: None, body };
    let sealed = site.devices.get_mut("ken").unwrap().keys.seal(room, &draft, true).await.unwrap();
    let seq = site.devices["ken"].post(room, json!(sealed)).await.unwrap();
    let evidence = site.devices.get_mut("kim").unwrap().keys.evidence(room, seq).await.unwrap();
    let report = json!({ "reason": reason, "keys": [{ "seq": seq, "key": evidence[0].key }] });
    site.send("kim", &format!("POST /v1/rooms/{room}/entries/{seq}/report"), report).await;
    site.model.invariants.extend([
        Probe::shows("olga", "/v1/reports", &reason),
        Probe::Lacks(Call::new("ken", &format!("GET /v1/rooms/{room}/reports")), reason),
        // Every encrypted file begins with these words.
        Probe::Downloads(
            Call::new("olga", &format!("GET /v1/reports/{room}/{seq}/files")),
            "rookery file".to_owned(),
        ),
    ]);
    let deletion = json!({ "kind": "deletion", "target": seq, "body": {} });
    Subject {
        name: "reported message",
        removal: vec![Action::Request(
            Call::new("ken", &format!("POST /v1/rooms/{room}/entries")).with(deletion),
        )],
        probes: vec![Probe::shows("kim", &format!("/v1/rooms/{room}/messages?seqs={seq}"), "sealed")],
        ..Subject::default()
    }
}

/// A member can decrypt the oldest message and a new one.
pub(crate) async fn check_conversation(site: &mut Installation) {
    let (room, new) = (site.rooms.vault.parse().unwrap(), site.marker("sealed"));
    site.devices.get_mut("ken").unwrap().say(room, &new).await;
    let texts = site.devices.get_mut("kim").unwrap().read(room).await;
    if texts.first().is_none_or(|first| first != FIRST_MESSAGE) || texts.last() != Some(&new) {
        site.violations.add(format!("kim can decrypt only {texts:?}"));
    }
}
