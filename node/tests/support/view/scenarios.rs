//! What a view shows after each kind of change.

use std::time::UNIX_EPOCH;

use protocol::{Encoding, ErrorCode, ServerFrame};
use rookery_test_support::Random;
use serde_json::{Value, json};

use super::{Team, Viewer, attempt, call, everything, id, mention, post, say};
use crate::support::{
    POLL, Server,
    browser::{Browser, get},
    frame_that, socket, within,
};

pub(crate) async fn rooms_have_names_last_lines_and_counts(
    Team { ada, bob, eve, ada_elsewhere, room }: Team,
) {
    let key = &format!("rooms/{room}");
    let first = say(&bob, room, "Hello").await;
    let mut viewer = Viewer::connect(&ada).await;
    viewer
        .shows(key, json!({ "name": "Garden", "unread": 1, "last": { "body": { "text": "Hello" } } }))
        .await;
    assert_eq!(viewer.item(&format!("users/{}", id(&bob)))["name"], bob.session().user.name);

    let last = mention(&eve, room, &ada).await;
    viewer.shows(key, json!({ "unread": 2, "mentions": 1, "last": { "seq": last } })).await;
    viewer.shows("totals", json!({ "unread": 2, "mentions": 1 })).await;
    viewer.shows(&format!("inbox/{room}/{last}"), json!({ "unread": true })).await;
    post(&eve, room, "edit", Some(last), json!({ "text": "See" })).await;
    viewer.shows(key, json!({ "last": { "body": { "text": "See" } } })).await;
    call(&bob, &format!("PATCH /v1/rooms/{room}"), json!({ "name": "Orchard" })).await;
    viewer.shows(key, json!({ "name": "Orchard" })).await;
    call(&eve, "PATCH /v1/me", json!({ "display_name": "Evelyn" })).await;
    viewer.shows(&format!("users/{}", id(&eve)), json!({ "display_name": "Evelyn" })).await;

    // An open room has counts, too.
    viewer.open(room, None).await;
    viewer.send(json!({ "type": "read", "room": room, "seq": first })).await;
    say(&bob, room, "More").await;
    viewer
        .shows(key, json!({ "unread": 2, "read_seq": first, "last": { "body": { "text": "More" } } }))
        .await;
    call(&ada_elsewhere, &format!("PUT /v1/rooms/{room}/read"), json!({ "seq": last })).await;
    viewer.shows(key, json!({ "unread": 1, "mentions": 0 })).await;
    viewer.shows(&format!("inbox/{room}/{last}"), json!({ "unread": false })).await;

    let direct = call(&bob, &format!("PUT /v1/direct/{}", id(&ada)), Value::Null).await["id"].clone();
    say(&bob, serde_json::from_value(direct.clone()).unwrap(), "Psst").await;
    let direct = format!("rooms/{}", direct.as_str().unwrap());
    viewer
        .shows(&direct, json!({ "people": [id(&bob)], "unread": 1, "last": { "body": { "text": "Psst" } } }))
        .await;

    call(&bob, &format!("POST /v1/rooms/{room}/members/{}/kick", id(&ada)), json!({})).await;
    let has_none = |viewer: &Viewer| viewer.view.items.keys().all(|key| !key.contains(&room.to_string()));
    viewer.until("the removal of the room's items", |viewer| has_none(viewer).then_some(())).await;
    viewer.shows("totals", json!({ "unread": 1 })).await;
}

pub(crate) async fn open_rooms_have_messages_as_they_are_now(
    Team { ada, bob, eve, room, .. }: Team,
    server: &Server,
) {
    let old = say(&bob, room, "Old").await;
    let mut viewer = Viewer::connect(&ada).await;
    viewer.open(room, None).await;
    let key = |seq| format!("messages/{room}/{seq}");
    assert_eq!(viewer.item(&key(old))["body"]["text"], "Old");
    assert_eq!(viewer.item(&format!("open/{room}"))["has_older"], false);

    let seq = say(&eve, room, "Helo").await;
    viewer.shows(&key(seq), json!({ "body": { "text": "Helo" } })).await;
    assert!(viewer.item(&format!("users/{}", id(&eve))).is_object());
    let edit = post(&eve, room, "edit", Some(seq), json!({ "text": "Hello" })).await;
    viewer.shows(&key(seq), json!({ "body": { "text": "Hello" } })).await;
    post(&eve, room, "deletion", Some(edit), json!({})).await;
    viewer.shows(&key(seq), json!({ "body": { "text": "Helo" } })).await;
    post(&bob, room, "reaction", Some(seq), json!({ "emoji": "👍" })).await;
    let own = post(&ada, room, "reaction", Some(seq), json!({ "emoji": "👍" })).await;
    viewer.shows(&key(seq), json!({ "reactions": [{ "count": 2, "mine": true }] })).await;
    post(&ada, room, "deletion", Some(own), json!({})).await;
    viewer.shows(&key(seq), json!({ "reactions": [{ "count": 1 }] })).await;

    let reply = post(&eve, room, "reply", Some(old), json!({ "text": "Why?", "thread": true })).await;
    viewer.shows(&key(old), json!({ "thread": { "replies": 1 } })).await;
    assert!(viewer.item(&key(reply)).is_null());
    viewer.open(room, Some(old)).await;
    let reply = &format!("replies/{room}/{old}/{reply}");
    assert_eq!(viewer.item(reply)["body"]["text"], "Why?");

    post(&bob, room, "deletion", Some(old), json!({})).await;
    viewer.shows(&key(old), json!({ "masked": "deleted", "body": null })).await;
    let item = &format!("inbox/{room}/{}", mention(&eve, room, &ada).await);
    viewer.shows(item, json!({ "unread": true })).await;
    server.admin(&["erase-user", &eve.session().user.name, "--yes"], "");
    for key in [&key(seq), reply] {
        viewer.shows(key, json!({ "masked": "erased", "body": null, "reactions": null })).await;
    }

    viewer.shows(item, Value::Null).await;

    viewer.send(json!({ "type": "close", "id": 2, "room": room })).await;
    viewer.shows(&key(seq), Value::Null).await;
    assert!(viewer.item(reply).is_null());
    assert!(
        !viewer.frames.iter().any(|frame| matches!(frame, ServerFrame::Entries(_) | ServerFrame::Heads(_)))
    );
}

pub(crate) async fn own_changes_reach_other_devices(Team { ada, bob, ada_elsewhere: other, room, .. }: Team) {
    let mut viewer = Viewer::connect(&ada).await;
    let draft =
        call(&other, &format!("PUT /v1/rooms/{room}/draft"), json!({ "body": { "text": "So" } })).await;
    viewer.shows(&format!("drafts/{room}"), json!({ "body": { "text": "So" } })).await;
    let version = draft["version"].as_str().unwrap();
    call(&other, &format!("DELETE /v1/rooms/{room}/draft?base={version}"), Value::Null).await;
    viewer.shows(&format!("drafts/{room}"), Value::Null).await;

    let reminder = json!({ "type": "reminder", "room": room, "note": "Water", "at": UNIX_EPOCH.elapsed().unwrap().as_millis() + 3_600_000 });
    call(&other, &format!("PUT /v1/me/scheduled/{room}"), reminder).await;
    viewer.shows(&format!("later/{room}"), json!({ "note": "Water" })).await;
    call(&other, &format!("DELETE /v1/me/scheduled/{room}"), Value::Null).await;
    viewer.shows(&format!("later/{room}"), Value::Null).await;

    for value in [json!("dark"), Value::Null] {
        call(&other, "PATCH /v1/me/preferences", json!({ "values": { "theme": value } })).await;
        viewer.shows("settings/preferences/theme", value).await;
    }
    call(&other, &format!("PUT /v1/rooms/{room}/notifications"), json!({ "level": "nothing" })).await;
    viewer.shows(&format!("settings/rooms/{room}"), json!({ "level": "nothing" })).await;
    call(&other, "PUT /v1/me/notifications", json!({ "show_text": true })).await;
    viewer.shows("settings/notifications", json!({ "show_text": true })).await;

    let root = say(&bob, room, "Lunch?").await;
    let (thread, path) = (&format!("threads/{room}/{root}"), &format!("PUT /v1/rooms/{room}/threads/{root}"));
    post(&bob, room, "reply", Some(root), json!({ "text": "Soup", "thread": true })).await;
    call(&other, path, json!({ "following": true })).await;
    viewer.shows(thread, json!({ "replies": 1 })).await;
    let last = post(&bob, room, "reply", Some(root), json!({ "text": "Or salad", "thread": true })).await;
    viewer.shows(thread, json!({ "replies": 2, "last": { "seq": last } })).await;
    assert_ne!(viewer.item(thread)["unread"], 0);
    viewer.send(json!({ "type": "read", "room": room, "thread": root, "seq": last })).await;
    viewer.shows(thread, json!({ "unread": 0 })).await;
    call(&other, path, json!({ "following": false })).await;
    viewer.shows(thread, Value::Null).await;
}

pub(crate) async fn blocked_users_and_ticks_count_nowhere(Team { ada, bob, eve, ada_elsewhere, room }: Team) {
    let (key, block) = (&format!("rooms/{room}"), &format!("/v1/me/blocks/{}", id(&eve)));
    let mut viewer = Viewer::connect(&ada).await;
    viewer.open(room, None).await;
    let counts_are = async |viewer: &mut Viewer, head, unread: u64, mentions: u64| {
        viewer.shows(key, json!({ "head": head, "unread": unread, "mentions": mentions })).await;
        viewer.shows("totals", json!({ "unread": unread, "mentions": mentions })).await;
        let list = get(&ada, "/v1/me/rooms").await;
        for listed in [&list["items"][0], &list["totals"]] {
            assert_eq!(
                [listed["unread"].as_u64(), listed["mentions"].as_u64().or(Some(0))],
                [Some(unread), Some(mentions)]
            );
        }
        let mut socket = socket(&ada, Encoding::Json, [].into()).await.0;
        let heads = |frame| if let ServerFrame::Heads(heads) = frame { Some(heads.rooms[0]) } else { None };
        let head = frame_that(&mut socket, heads).await;
        assert_eq!((head.unread, head.mentions), (unread, mentions));
    };
    let (kind, before) = (mention(&bob, room, &ada).await, mention(&eve, room, &ada).await);
    counts_are(&mut viewer, before, 2, 2).await;

    call(&ada_elsewhere, &format!("PUT {block}"), Value::Null).await;
    viewer.shows(&format!("settings/blocks/{}", id(&eve)), true.into()).await;
    post(&eve, room, "message", None, json!({ "text": "All", "mentions": { "room": true } })).await;
    let after = mention(&eve, room, &ada).await;
    counts_are(&mut viewer, after, 1, 1).await;
    for seq in [before, after] {
        viewer.shows(&format!("messages/{room}/{seq}"), json!({ "blocked": true, "body": null })).await;
    }
    assert_eq!(viewer.item(key)["last"]["seq"], kind);
    assert_eq!(get(&ada, "/v1/me/rooms").await["items"][0]["last"]["seq"], kind);
    assert_eq!(viewer.view.under("inbox/").count(), 1);

    let states = &format!("PATCH /v1/rooms/{room}/inbox");
    call(&ada_elsewhere, states, json!({ "done": [kind] })).await;
    counts_are(&mut viewer, after, 0, 0).await;
    viewer.shows(&format!("inbox/{room}/{kind}"), json!({ "unread": false })).await;
    call(&ada_elsewhere, states, json!({ "unread": [kind] })).await;
    counts_are(&mut viewer, after, 1, 1).await;
    call(&ada_elsewhere, &format!("DELETE {block}"), Value::Null).await;
    counts_are(&mut viewer, after, 4, 4).await;
    viewer.shows(&format!("messages/{room}/{after}"), json!({ "body": { "text": "Look" } })).await;

    let to_both = json!({ "text": "All", "mentions": { "room": true, "users": [id(&ada)] } });
    let both = post(&bob, room, "message", None, to_both).await;
    counts_are(&mut viewer, both, 5, 5).await;
    call(&ada_elsewhere, states, json!({ "done": [kind, both] })).await;
    counts_are(&mut viewer, both, 3, 3).await;

    let (root, reply) = (&format!("messages/{room}/{kind}"), json!({ "text": "Yes", "thread": true }));
    let shown = post(&bob, room, "reply", Some(kind), reply.clone()).await;
    post(&eve, room, "reply", Some(kind), reply.clone()).await;
    viewer.shows(root, json!({ "thread": { "replies": 2 } })).await;
    call(&ada_elsewhere, &format!("PUT {block}"), Value::Null).await;
    viewer.shows(root, json!({ "thread": { "replies": 1, "last_seq": shown } })).await;
    let shown = post(&bob, room, "reply", Some(kind), reply).await;
    viewer.shows(root, json!({ "thread": { "replies": 2, "last_seq": shown } })).await;
}

pub(crate) async fn a_thread_names_its_unread_mentions_also_without_the_inbox(
    Team { ada, bob, room, .. }: Team,
) {
    let request = json!({ "rooms": 1, "threads": 1, "only_unread_threads": true });
    let mut viewer = Viewer::resume(&ada, request, Default::default()).await;
    let root = say(&ada, room, "Who comes?").await;
    let reply = async |users: &[_]| {
        post(
            &bob,
            room,
            "reply",
            Some(root),
            json!({ "text": "I do", "thread": true, "mentions": { "users": users } }),
        )
        .await
    };
    let key = &format!("threads/{room}/{root}");
    reply(&[]).await;
    viewer.shows(key, json!({ "unread": 1, "mention_seqs": null })).await;
    let first = reply(&[id(&ada)]).await;
    viewer.shows(key, json!({ "unread": 2, "mention_seqs": [first] })).await;
    within("the inbox's record", async {
        while get(&ada, "/v1/inbox").await["items"][0]["entry"]["seq"] != first {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    for _ in 0..12 {
        reply(&[]).await;
    }
    let second = reply(&[id(&ada)]).await;
    viewer.shows(key, json!({ "unread": 15, "mention_seqs": [first, second] })).await;
    call(&ada, &format!("PATCH /v1/rooms/{room}/inbox"), json!({ "done": [first] })).await;
    viewer.shows(key, json!({ "unread": 14, "mention_seqs": [second] })).await;
}

pub(crate) async fn a_kept_mention_counts_until_it_is_read(Team { ada, bob, room, .. }: Team) {
    let (key, mut request) = (&format!("rooms/{room}"), everything());
    request["keeps"] = true.into();
    let (mut keeper, mut simple) =
        (Viewer::resume(&ada, request, Default::default()).await, Viewer::connect(&ada).await);
    let (skipped, last) = (mention(&bob, room, &ada).await, say(&bob, room, "More").await);
    let (item, read) =
        (&format!("inbox/{room}/{skipped}"), json!({ "type": "read", "room": room, "seq": last }));
    call(&ada, &format!("PATCH /v1/rooms/{room}/inbox"), json!({ "keep": { "after": 0, "upto": last } }))
        .await;
    keeper.shows(item, json!({ "has_state": true })).await;
    keeper.send(read.clone()).await;
    for viewer in [&mut keeper, &mut simple] {
        viewer.shows(key, json!({ "read_seq": last, "unread": 1, "mentions": 1 })).await;
        viewer.shows("totals", json!({ "rooms": 1, "unread": 1, "mentions": 1 })).await;
    }
    simple.send(read).await;
    keeper.shows(key, json!({ "unread": 0, "mentions": 0 })).await;
    keeper.shows(item, json!({ "unread": false })).await;

    let own = say(&ada, room, "Done").await;
    let reaction = post(&bob, room, "reaction", Some(own), json!({ "emoji": "👍" })).await;
    keeper.send(json!({ "type": "read", "room": room, "seq": reaction })).await;
    keeper.shows(key, json!({ "read_seq": reaction })).await;
    call(&ada, &format!("PATCH /v1/rooms/{room}/inbox"), json!({ "unread": [reaction] })).await;
    keeper.shows(&format!("inbox/{room}/{reaction}"), json!({ "unread": true, "has_state": true })).await;
    assert_eq!(keeper.item("totals")["unread"], 0, "a reaction is no unread message");
}

pub(crate) async fn sending_reads_only_what_was_shown(Team { ada, bob, room, .. }: Team) {
    let (key, keys) = (&format!("rooms/{room}"), &mut Random(3));
    let mut viewer = Viewer::connect(&ada).await;
    let shown = say(&bob, room, "Shown").await;
    let missed = mention(&bob, room, &ada).await;
    let stays_new = async |viewer: &mut Viewer, own| {
        viewer.shows(key, json!({ "head": own, "unread": 2, "mentions": 1 })).await;
        let listed = &get(&ada, "/v1/me/rooms").await["items"][0];
        assert_eq!([&listed["unread"], &listed["mentions"]], [2, 1]);
        assert_eq!(get(&ada, "/v1/inbox").await["items"][0]["unread"], true);
    };
    let message = |seen| json!({ "room": room, "kind": "message", "body": { "text": "Late" }, "seen": seen });

    // Neither a connection that lacks the room nor a request has been given the mention.
    let own = Browser::connect(&ada, keys.writer()).await.say(room).await;
    stays_new(&mut viewer, own).await;
    let own = say(&ada, room, "By REST").await;
    stays_new(&mut viewer, own).await;
    viewer.open(room, Some(shown)).await;
    for seen in [None, Some(shown)] {
        let own = viewer.post(keys.writer(), message(seen)).await.unwrap();
        stays_new(&mut viewer, own).await;
    }

    let own = viewer.post(keys.writer(), message(Some(missed))).await.unwrap();
    viewer.shows(key, json!({ "head": own, "read_seq": own, "unread": 0, "mentions": 0 })).await;
}

pub(crate) async fn the_server_completes_messages_with_keys(
    Team { ada, bob, eve, ada_elsewhere, room }: Team,
) {
    let (keys, key) = (&mut Random(4), |seq| format!("messages/{room}/{seq}"));
    let mut viewer = Viewer::connect(&ada).await;
    viewer.open(room, None).await;
    let entry = |kind: &str, target: Option<u64>, body| json!({ "room": room, "kind": kind, "target": target, "body": body });

    let text = format!("@{}, not `@{}` or @nobody", bob.session().user.name, eve.session().user.name);
    let (first, message) =
        (keys.writer(), entry("message", None, json!({ "text": text, "colour": "red", "size": 2 })));
    let seq = viewer.post(first, message.clone()).await.unwrap();
    viewer.shows(&key(seq), json!({ "body": { "mentions": { "users": [id(&bob)] } } })).await;
    viewer
        .post(keys.writer(), entry("edit", Some(seq), json!({ "text": "Fixed", "size": null })))
        .await
        .unwrap();
    viewer.shows(&key(seq), json!({ "body": { "text": "Fixed", "colour": "red", "size": null } })).await;

    // A repeat is recognised on any connection and by REST, and another message with the key is refused.
    assert_eq!(Viewer::connect(&ada_elsewhere).await.post(first, message.clone()).await, Ok(seq));
    let repeat = json!({ "key": first, "kind": "message", "body": message["body"] });
    let path = &format!("POST /v1/rooms/{room}/entries");
    assert_eq!(call(&ada_elsewhere, path, repeat.clone()).await["seq"], seq);
    let other = viewer.post(first, entry("message", None, json!({ "text": "Other" }))).await;
    assert_eq!(other.unwrap_err().code, ErrorCode::Conflict);
    assert!(attempt(&bob, path, repeat).await.0 >= 400);

    let question = say(&eve, room, "Why?").await;
    let reply =
        viewer.post(keys.writer(), entry("reply", Some(question), json!({ "text": "So" }))).await.unwrap();
    viewer.shows(&key(reply), json!({ "body": { "mentions": { "users": [id(&eve)] } } })).await;
    let in_thread = json!({ "text": "And", "thread": true });
    let inner = post(&eve, room, "reply", Some(question), in_thread.clone()).await;
    viewer.post(keys.writer(), entry("reply", Some(inner), in_thread)).await.unwrap();
    viewer.shows(&key(question), json!({ "thread": { "replies": 2 } })).await;

    // More than the bursts of frames and sends allow, with a refusal among them.
    let sent = Vec::from_iter((0..150).map(|number| number.to_string()));
    for text in &sent {
        let (kind, target) = if text == "70" { ("reply", Some(9_999)) } else { ("message", None) };
        let mut frame = entry(kind, target, json!({ "text": text }));
        (frame["type"], frame["key"]) = ("send".into(), json!(keys.writer()));
        viewer.send(frame).await;
    }
    let last = viewer.post(keys.writer(), entry("message", None, json!({ "text": "End" }))).await.unwrap();
    let log = ada.log(room).await.unwrap();
    let texts =
        log[last as usize - 150..last as usize - 1].iter().map(|entry| json!(entry)["body"]["text"].clone());
    assert_eq!(Vec::from_iter(texts), Vec::from_iter(sent.into_iter().filter(|text| text != "70")));
}

pub(crate) async fn a_client_that_returns_gets_only_the_changes(
    Team { ada, bob, ada_elsewhere, room, .. }: Team,
) {
    let other = ada.create_room("Shed").await.unwrap();
    call(&ada, &format!("PUT /v1/rooms/{other}/draft"), json!({ "body": { "text": "So" } })).await;
    let mut viewer = Viewer::connect(&ada).await;
    let seq = mention(&bob, room, &ada).await;
    viewer.shows("totals", json!({ "mentions": 1 })).await;
    viewer.shows(&format!("rooms/{room}"), json!({ "mentions": 1 })).await;
    viewer.shows(&format!("inbox/{room}/{seq}"), json!({ "unread": true })).await;

    let back = Viewer::resume(&ada_elsewhere, everything(), viewer.view.clone()).await;
    assert_eq!(back.view, viewer.view);
    assert!(back.bytes < 100, "{} bytes", back.bytes);

    call(&ada, &format!("DELETE /v1/rooms/{other}"), Value::Null).await;
    post(&bob, room, "edit", Some(seq), json!({ "text": "See" })).await;
    let mut back = Viewer::resume(&ada, everything(), back.view).await;
    back.shows(&format!("rooms/{room}"), json!({ "last": { "body": { "text": "See" } } })).await;
    assert_eq!(back.view.items, Viewer::connect(&ada).await.view.items);
}
