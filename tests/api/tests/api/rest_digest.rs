//! Mails about unread messages.

use std::{future::ready, sync::Arc};

use actors::Clock;
use http::Method;
use operations::{
    Policy,
    digest::Digests,
    mail::{Mail, MailFailure},
};
use rookery_test_fakes::START;
use serde_json::{Value, json};
use store::{drivers::memory::MemoryStore, traits::notifications::RoomNotifications};

use crate::{
    rest_mail::{confirmed, sign_up},
    support::rest::{ORIGIN, RestServer, SignedInUser, server, server_with_policy},
};

const HOUR: u64 = 60 * 60_000;
const DAY: u64 = 24 * HOUR;

async fn choose(server: &RestServer, user: &SignedInUser, digest: &str, status: u16) {
    let choice = json!({ "digest": digest });
    server.put("/v1/me/digest").by(user).json(choice).send().await.expect(status);
}

/// The mails that two servers of a cluster try to send at this time, if each attempt has this result.
pub(crate) async fn attempted(
    server: &RestServer,
    clock: Arc<dyn Clock>,
    result: Result<(), MailFailure>,
) -> Vec<Mail> {
    let digests =
        Digests { store: server.store.clone(), clock, public_url: ORIGIN.to_owned(), interval: DAY };
    let mut mails = Vec::new();
    for _ in 0..2 {
        let send = |mail| {
            mails.push(mail);
            ready(result)
        };
        digests.send_due(send).await.unwrap();
    }
    mails
}

pub(crate) async fn sent(server: &RestServer) -> Vec<Mail> {
    attempted(server, server.clock.clone(), Ok(())).await
}

async fn send(server: &RestServer, by: &SignedInUser, room: &str, entry: Value) -> u64 {
    let sent = server.post(&format!("/v1/rooms/{room}/entries")).by(by).json(entry).send().await.expect(201);
    sent.json()["seq"].as_u64().unwrap()
}

/// Ann has confirmed her address, and is in a room with Bob, who has a direct one with her, too.
async fn ann_and_bob(server: &RestServer) -> (SignedInUser, SignedInUser, String, String) {
    let ann = confirmed(server, "ann", "ann@example.org").await;
    let bob = server.sign_up("bob").await;
    let room = server.create_room(&bob, json!({ "name": "Harbour", "visibility": "public" })).await;
    server.join(&ann, room).await;
    let direct = server.put(&format!("/v1/direct/{}", ann.id)).by(&bob).send().await.expect(200).json();
    (ann, bob, room.to_string(), direct["id"].as_str().unwrap().to_owned())
}

fn message(text: &str) -> Value {
    json!({ "kind": "message", "body": { "text": text } })
}

fn mention(of: &SignedInUser, text: &str) -> Value {
    json!({ "kind": "message", "body": { "text": text, "mentions": { "users": [of.id] } } })
}

#[tokio::test]
async fn one_server_mails_the_rooms_with_unread_messages_once_until_a_click_ends_it() {
    let server = server().await;
    let (ann, bob, room, direct) = ann_and_bob(&server).await;
    choose(&server, &ann, "rooms", 204).await;
    send(&server, &bob, &room, message("to nobody")).await;
    send(&server, &bob, &room, mention(&ann, "look")).await;
    send(&server, &bob, &direct, message("between us")).await;
    server.clock.advance(DAY - 1);
    assert!(sent(&server).await.is_empty());

    server.clock.advance(1);
    let mails = sent(&server).await;
    let [mail] = &mails[..] else { panic!("{mails:?}") };
    assert_eq!(mail.to, "ann@example.org");
    for line in [
        "1 mention in Harbour".to_owned(),
        format!("{ORIGIN}/#/room/{room}"),
        "1 message from @bob".to_owned(),
        format!("{ORIGIN}/#/room/{direct}"),
    ] {
        assert!(mail.text.lines().any(|other| other == line), "{line} is not in {}", mail.text);
    }
    assert!(!mail.text.contains("look") && !mail.text.contains("between us"), "{}", mail.text);
    server.clock.advance(DAY - 1);
    assert!(sent(&server).await.is_empty());
    server.clock.advance(1);
    assert_eq!(sent(&server).await.len(), 1);

    let end = mail.unsubscribe.as_ref().unwrap().strip_prefix(ORIGIN).unwrap();
    let page = server.get(end).send().await.expect(303).headers["location"].to_str().unwrap().to_owned();
    assert!(mail.text.lines().any(|line| line == page), "{page} is not in {}", mail.text);
    let mut wrong = end.to_owned();
    wrong.truncate(end.len() - 4);
    for wrong in [format!("{wrong}AAAA"), wrong] {
        server.post(&wrong).send().await.expect(404).refused("not_found");
    }
    // As mail programs do (RFC 8058).
    let form = server.post(end).header("content-type", "application/x-www-form-urlencoded");
    form.raw("List-Unsubscribe=One-Click").send().await.expect(204);
    server.clock.advance(2 * DAY);
    assert!(sent(&server).await.is_empty());
}

#[tokio::test]
async fn texts_are_mailed_to_those_who_want_them_as_they_are_now() {
    let server = server().await;
    let (ann, bob, _, direct) = ann_and_bob(&server).await;
    choose(&server, &ann, "messages", 204).await;
    let edited = send(&server, &bob, &direct, message("first")).await;
    let deleted = send(&server, &bob, &direct, message("a secret")).await;
    send(&server, &bob, &direct, message("two\n\nlines")).await;
    send(&server, &bob, &direct, json!({ "kind": "edit", "target": edited, "body": { "text": "better" } }))
        .await;
    send(&server, &bob, &direct, json!({ "kind": "deletion", "target": deleted, "body": {} })).await;
    server.clock.advance(DAY - HOUR + 1);
    let bob = server.sign_in("bob").await;
    send(&server, &bob, &direct, message("just now")).await;
    server.clock.advance(HOUR - 1);
    let mails = sent(&server).await;
    let text = &mails[0].text;
    assert!(text.contains("2 messages from @bob\n"), "{text}");
    assert!(text.contains("\n    @bob: better\n    @bob: two lines\n"), "{text}");
    assert!(!text.contains("secret") && !text.contains("just now"), "{text}");

    let muted = RoomNotifications { level: None, muted_until: server.clock.now() + 2 * DAY };
    let room = direct.parse().unwrap();
    server.store.set_room_notifications(ann.id, room, muted).await.unwrap();
    server.clock.advance(DAY);
    assert!(sent(&server).await.is_empty(), "the room is muted");
    server.clock.advance(DAY);
    assert_eq!(sent(&server).await.len(), 1);

    let ann = server.sign_in("ann").await;
    let read = json!({ "seq": 1_000 });
    server.put(&format!("/v1/rooms/{direct}/read")).by(&ann).json(read).send().await.expect(204);
    server.clock.advance(2 * DAY);
    assert!(sent(&server).await.is_empty(), "everything is read");
}

#[tokio::test]
async fn only_a_confirmed_address_gets_mails_and_only_where_the_server_sends_them() {
    let server = server().await;
    let bob = sign_up(&server, "bob", "bob@example.org").await;
    choose(&server, &bob, "rooms", 403).await;
    choose(&server, &bob, "off", 204).await;
    let ann = {
        server.mails().await;
        confirmed(&server, "ann", "ann@example.org").await
    };
    choose(&server, &ann, "messages", 204).await;
    assert_eq!(server.get("/v1/me/email").by(&ann).send().await.json()["digest"], "messages");

    let without = server_with_policy(Arc::new(MemoryStore::new()), Policy::default()).await;
    let ann = confirmed(&without, "ann", "ann@example.org").await;
    choose(&without, &ann, "rooms", 404).await;
    assert_eq!(without.get("/v1/me/email").by(&ann).send().await.json().get("digest"), None);
}

#[tokio::test]
async fn a_mail_has_edits_and_mentions_however_much_lies_between_and_no_markup() {
    let server = server().await;
    let (ann, bob, room, _) = ann_and_bob(&server).await;
    choose(&server, &ann, "messages", 204).await;
    let edited = send(&server, &bob, &room, mention(&ann, "at 8")).await;
    for _ in 0..1_000 {
        send(&server, &bob, &room, message("to nobody")).await;
    }
    send(&server, &bob, &room, mention(&ann, "`late`")).await;
    let edit = json!({ "kind": "edit", "target": edited, "body": { "text": "at **9**" } });
    send(&server, &bob, &room, edit).await;
    server.clock.advance(DAY);
    let text = &sent(&server).await[0].text;
    assert!(text.contains("\n    @bob: at 9\n    @bob: late\n"), "{text}");
}

#[tokio::test]
async fn strangers_come_last_in_a_mail_and_their_names_are_no_links() {
    let server = server().await;
    let ann = confirmed(&server, "ann", "ann@example.org").await;
    choose(&server, &ann, "messages", 204).await;
    let write = async |name: &str| {
        let user = server.sign_up(name).await;
        let room = server.put(&format!("/v1/direct/{}", ann.id)).by(&user).send().await.expect(200).json();
        send(&server, &user, room["id"].as_str().unwrap(), message("Hello")).await;
        user
    };
    for number in 0..25 {
        write(&format!("bank{number}.example")).await;
    }
    let bob = write("bob.smith").await;
    let room = server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.expect(200).json();
    send(&server, &bob, room["id"].as_str().unwrap(), message("Thank you")).await;
    server.clock.advance(DAY);
    let text = sent(&server).await.remove(0).text;
    let titles: Vec<&str> = text.lines().filter(|line| line.contains(" from @")).collect();
    assert_eq!((titles.len(), titles[0]), (6, "2 messages from @bob.smith"), "{text}");
    assert!(text.contains("More rooms have unread messages"), "{text}");
    assert!(text.contains("[.]example: Hello") && !text.contains(".example"), "{text}");
}

#[tokio::test]
async fn a_mail_counts_as_sent_only_when_the_mail_server_has_answered_for_good() {
    let server = server().await;
    let (ann, bob, _, direct) = ann_and_bob(&server).await;
    choose(&server, &ann, "rooms", 204).await;
    send(&server, &bob, &direct, message("Hello")).await;
    let (temporary, refused) = (Err(MailFailure::Temporary), Err(MailFailure::Final));
    for (wait, result, attempts) in
        [(DAY, temporary, 1), (HOUR, Ok(()), 1), (HOUR, Ok(()), 0), (DAY, refused, 1), (HOUR, Ok(()), 0)]
    {
        server.clock.advance(wait);
        assert_eq!(attempted(&server, server.clock.clone(), result).await.len(), attempts, "{result:?}");
    }
}

#[tokio::test]
async fn a_mention_of_the_room_is_mailed_however_much_lies_before_it() {
    let server = server().await;
    let (ann, bob, room, _) = ann_and_bob(&server).await;
    choose(&server, &ann, "messages", 204).await;
    let to_all =
        |text: &str| json!({ "kind": "message", "body": { "text": text, "mentions": { "room": true } } });
    let deleted = send(&server, &bob, &room, to_all("withdrawn")).await;
    send(&server, &bob, &room, json!({ "kind": "deletion", "target": deleted, "body": {} })).await;
    for _ in 0..2_100 {
        send(&server, &bob, &room, message("to nobody")).await;
    }
    send(&server, &bob, &room, to_all("fire drill")).await;
    server.clock.advance(DAY);
    let text = &sent(&server).await[0].text;
    assert!(text.contains("1 mention in Harbour") && text.contains("@bob: fire drill"), "{text}");
}

#[tokio::test]
async fn blocked_senders_are_left_out_and_a_mail_waits_for_the_end_of_quiet_times() {
    let quiet_hours = json!({ "quiet_hours": { "from": "07:00", "until": "09:00", "utc_offset": 0 } });
    let pause = json!({ "paused_until": START + DAY + HOUR });
    for (method, setting) in [(Method::PUT, quiet_hours), (Method::PATCH, pause)] {
        let server = server().await;
        let ((ann, bob, room, _), eve) = (ann_and_bob(&server).await, server.sign_up("eve").await);
        server.join(&eve, room.parse().unwrap()).await;
        choose(&server, &ann, "messages", 204).await;
        send(&server, &bob, &room, mention(&ann, "welcome")).await;
        send(&server, &eve, &room, mention(&ann, "unwanted")).await;
        server.store.block(ann.id, eve.id).await.unwrap();
        server.request(method, "/v1/me/notifications").by(&ann).json(setting).send().await.expect(204);
        // The clock starts at 8:00 UTC.
        server.clock.advance(DAY);
        assert!(sent(&server).await.is_empty());
        server.clock.advance(2 * HOUR);
        let mails = sent(&server).await;
        let [Mail { text, .. }] = &mails[..] else { panic!("{mails:?}") };
        assert!(
            text.contains("1 mention in") && text.contains("welcome") && !text.contains("unwanted"),
            "{text}"
        );
    }
}
