//! From a message in a room to the notification that a browser reads, through a real push service on loopback.
#![allow(clippy::unwrap_used, reason = "a test that panics says where")]

mod backends;
mod queues;
mod support;
mod wake_ups;

use actors::rooms::{AdminCommand, RoomCommand};
use protocol::{Kind, entry::HistoryAccess};
use rookery_push::counters::PushOutcome;
use serde_json::json;
use store::{
    rules::{
        notifications::{devices::Devices, quiet_times::QuietTimes},
        people::strangers::NOTIFICATION_BURST,
        programs::integrations::RecordId,
    },
    traits::{
        documents::Records,
        notifications::{NotificationLevel, QuietHours, RoomNotifications, UserNotifications},
    },
};
use tokio_util::sync::CancellationToken;

use self::support::{FORBIDDEN, NOW, scene, scene_with, settings};

#[tokio::test]
async fn a_direct_message_reaches_the_browser_of_the_other_one() {
    let scene = scene().await;
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
    let room = scene.create_direct(ann, bob).await;
    let seq = scene.send(room, ann, "Hello", &[]).await;
    let received = scene.received("/bob", 1).await;
    let [notification] = &received[..] else { panic!("one and no other: {received:?}") };
    let expected = json!({
        "type": "message", "user": bob, "room": room, "seq": seq, "at": NOW, "from": ann, "from_name": "User 1",
        "is_direct": true, "is_mentioned": false,
    });
    assert_eq!(notification.payload(), expected, "without the text");
    let claims = notification.claims(&scene.public_key);
    let exp = NOW / 1000 + 12 * 60 * 60;
    assert_eq!(claims, json!({ "aud": scene.origin(), "exp": exp, "sub": "mailto:admin@chat.example" }));
    let header = |name: &str| notification.headers[name].to_str().unwrap().to_owned();
    assert_eq!(
        [header("content-encoding"), header("ttl"), header("urgency")],
        ["aes128gcm", "86400", "high"]
    );
    assert!(!notification.headers.contains_key("topic"), "a push service may delay what it can replace");

    let shows_text = UserNotifications { shows_text: true, ..UserNotifications::default() };
    scene.store.set_user_notifications(bob, shows_text).await.unwrap();
    scene.send(room, ann, "Hello again", &[]).await;
    let second = &scene.received("/bob", 2).await[1];
    assert_eq!(second.payload()["text"], "Hello again");
}

#[tokio::test]
async fn a_message_in_a_group_conversation_reaches_all_others() {
    let scene = scene().await;
    let people =
        [scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await, scene.sign_up(3, "/cyd").await];
    let group = scene.create_group(&people).await;
    scene.send(group, people[0], "Hello", &[]).await;
    let of_bob = scene.received("/bob", 1).await;
    scene.received("/cyd", 1).await;
    let payload = of_bob.iter().find(|received| received.path == "/bob").unwrap().payload();
    assert_eq!((&payload["is_direct"], &payload["room_name"]), (&json!(false), &json!("Club")));
    assert_eq!(scene.all_received().await.len(), 2);
}

#[tokio::test]
async fn only_those_are_notified_who_want_to_and_may_know() {
    let scene = scene().await;
    let ann = scene.sign_up(1, "/ann").await;
    let mut members = vec![ann];
    for (number, path) in (2..).zip([
        "/mentioned",
        "/wants-all",
        "/bystander",
        "/connected",
        "/muted",
        "/quiet",
        "/nothing",
        "/reader",
        "/blocks",
        "/kicked",
    ]) {
        members.push(scene.sign_up(number, path).await);
    }
    let stranger = scene.sign_up(99, "/stranger").await;
    let room = scene.create_room(&members).await;
    let [_, mentioned, wants_all, _, connected, muted, quiet, nothing, reader, blocks, kicked] = members[..]
    else {
        unreachable!("as many as above")
    };
    let choose = async |user, level, muted_until| {
        let chosen = RoomNotifications { level, muted_until };
        scene.store.set_room_notifications(user, room, chosen).await.unwrap();
    };
    choose(wants_all, Some(NotificationLevel::All), 0).await;
    choose(muted, None, NOW + 1).await;
    choose(nothing, Some(NotificationLevel::Nothing), 0).await;
    let minute = u16::try_from(NOW / 60_000 % (24 * 60)).unwrap();
    let now = QuietHours { from: minute, until: (minute + 1) % (24 * 60), utc_offset: 0 };
    let hours = UserNotifications { quiet: now, shows_text: false };
    scene.store.set_user_notifications(quiet, hours).await.unwrap();
    scene.store.block(blocks, ann).await.unwrap();
    scene.connect(connected).await;
    scene.actors.rooms.command(room, ann, RoomCommand::Kick(kicked)).await.unwrap();

    let everybody = [ann, mentioned, connected, muted, quiet, nothing, reader, blocks, kicked, stranger];
    let seq = scene.send(room, ann, "Hello", &everybody).await;
    scene.actors.rooms.mark_read(&scene.actors.users, reader, room, seq).await.unwrap();
    scene.received("/mentioned", 1).await;
    let received = scene.all_received().await;
    let mut paths: Vec<&str> = received.iter().map(|received| received.path.as_str()).collect();
    paths.sort_unstable();
    assert_eq!(paths, ["/mentioned", "/wants-all"]);
    let of = |path: &str| received.iter().find(|received| received.path == path).unwrap();
    assert_eq!(of("/mentioned").payload()["is_mentioned"], true);
    assert_eq!(of("/mentioned").payload()["room_name"], "Club");
    assert_eq!(of("/wants-all").payload()["is_mentioned"], false);
    assert_eq!(of("/wants-all").headers["urgency"], "normal");
    assert_eq!(of("/wants-all").headers["topic"].len(), 32, "a later one of its room replaces it");
}

#[tokio::test]
async fn messages_of_one_moment_share_a_notification_and_a_mention_is_not_hidden() {
    let scene = scene().await;
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
    let direct = scene.create_direct(ann, bob).await;
    for text in ["one", "two"] {
        scene.send(direct, ann, text, &[]).await;
    }
    let last = scene.send(direct, ann, "three", &[]).await;
    assert_eq!(scene.received("/bob", 1).await[0].payload()["seq"], last);

    let room = scene.create_room(&[ann, bob]).await;
    let all = RoomNotifications { level: Some(NotificationLevel::All), muted_until: 0 };
    scene.store.set_room_notifications(bob, room, all).await.unwrap();
    let mention = scene.post(room, ann, &json!({ "text": "@room", "mentions": { "room": true } })).await;
    scene.send(room, ann, "and more", &[]).await;
    let received = scene.received("/bob", 2).await;
    assert_eq!((received.len(), &received[1].payload()["seq"]), (2, &json!(mention)));
}

#[tokio::test]
async fn a_reply_in_a_thread_reaches_who_has_begun_it() {
    let scene = scene().await;
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
    let cyd = scene.sign_up(3, "/cyd").await;
    let room = scene.create_room(&[ann, bob, cyd]).await;
    let root = scene.send(room, bob, "Who waters?", &[]).await;
    scene.post(room, ann, &json!({ "text": "I do", "thread": true, "to": root })).await;
    let received = scene.received("/bob", 1).await;
    assert_eq!((received.len(), &received[0].payload()["thread"]), (1, &json!(root)));
}

#[tokio::test]
async fn the_answer_of_a_push_service_decides_what_is_repeated_and_what_is_deleted() {
    // The path, how many requests it gets, and whether the subscription stays.
    let cases = [
        ("/first/404", 1, false),
        ("/first/410", 1, false),
        ("/first/400", 1, true),
        ("/first/403", 1, true),
        ("/first/406", 2, true),
        ("/first/406/0", 2, true),
        ("/first/406/900", 1, true),
        ("/first/429/900", 1, true),
        ("/first/429/Mon,_01_Jan_2024_12:00:01_GMT", 2, true),
        ("/first/429/Mon,_01_Jan_2024_12:15:00_GMT", 1, true),
        ("/first/429/soon", 2, true),
        ("/first/503", 2, true),
    ];
    let scene = scene().await;
    let mut members = vec![scene.sign_up(1, "/ann").await];
    for (number, (path, ..)) in (2..).zip(cases) {
        members.push(scene.sign_up(number, path).await);
    }
    let room = scene.create_room(&members).await;
    scene.send(room, members[0], "Hello", &members[1..]).await;
    scene.received("/first/503", 2).await;
    let received = scene.all_received().await;
    for (user, case @ (path, ..)) in members[1..].iter().zip(cases) {
        let requests = received.iter().filter(|received| received.path == path).count();
        let stays = !scene.store.push_subscriptions(*user).await.unwrap().is_empty();
        assert_eq!((path, requests, stays), case);
    }
}

#[tokio::test]
async fn a_subscription_stays_when_its_host_resolves_to_a_forbidden_address() {
    let scene = scene().await;
    let (ann, bob, cyd) =
        (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await, scene.sign_up(3, "/cyd").await);
    let mut subscription = scene.store.push_subscriptions(bob).await.unwrap().remove(0);
    subscription.endpoint = format!("https://{FORBIDDEN}/bob");
    scene.store.put_push_subscription(&subscription).await.unwrap();
    let room = scene.create_room(&[ann, bob, cyd]).await;
    scene.send(room, ann, "Hello", &[bob, cyd]).await;
    scene.received("/cyd", 1).await;
    scene.all_received().await;
    assert_eq!(scene.notifier.counters().of(PushOutcome::Dropped).get(), 1);
    assert_eq!(scene.store.push_subscriptions(bob).await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_sign_in_that_has_expired_by_a_clock_far_ahead_keeps_its_subscription() {
    let scene = scene().await;
    let (ann, bob, cyd) =
        (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await, scene.sign_up(3, "/cyd").await);
    let room = scene.create_room(&[ann, bob, cyd]).await;
    // Cyd's sign-in goes on, and shows when the message has been handled.
    let sign_in = scene.store.sign_ins(cyd).await.unwrap().remove(0);
    scene
        .store
        .rotate_tokens(sign_in.device, sign_in.tokens.current, sign_in.tokens, NOW, 3 * NOW)
        .await
        .unwrap();
    scene.clock.is_ahead.store(true, std::sync::atomic::Ordering::Relaxed);
    scene.send(room, ann, "Hello", &[bob, cyd]).await;
    scene.received("/cyd", 1).await;
    assert_eq!(scene.all_received().await.len(), 1);
    assert_eq!(scene.store.push_subscriptions(bob).await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_browser_that_has_subscribed_in_two_sessions_is_notified_once() {
    let scene = scene().await;
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
    let mut session = scene.store.sign_ins(bob).await.unwrap().remove(0);
    let mut subscription = scene.store.push_subscriptions(bob).await.unwrap().remove(0);
    session.device = protocol::DeviceId::from_u128(3);
    subscription.device = session.device;
    scene.store.create_sign_in(&session).await.unwrap();
    scene.store.put_push_subscription(&subscription).await.unwrap();
    scene.send(scene.create_direct(ann, bob).await, ann, "Hello", &[]).await;
    scene.received("/bob", 1).await;
    assert_eq!(scene.all_received().await.len(), 1);
    assert_eq!(scene.store.push_subscriptions(bob).await.unwrap().len(), 2);
}

#[tokio::test]
async fn a_subscription_with_an_invalid_key_is_deleted() {
    let scene = scene().await;
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
    let mut subscription = scene.store.push_subscriptions(bob).await.unwrap().remove(0);
    subscription.public_key = vec![4; 65];
    scene.store.put_push_subscription(&subscription).await.unwrap();
    let room = scene.create_direct(ann, bob).await;
    scene.send(room, ann, "Hello", &[]).await;
    scene.has_no_subscription(bob).await;
    assert_eq!(scene.all_received().await.len(), 0);
    assert_eq!(scene.notifier.counters().of(PushOutcome::Failed).get(), 1);
}

#[tokio::test]
async fn a_notification_has_what_its_receiver_may_read_when_it_is_sent() {
    let answers = CancellationToken::new();
    let scene = scene_with(settings(), answers.clone()).await;
    let (ann, bob, cyd) =
        (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await, scene.sign_up(3, "/cyd").await);
    let room = scene.create_room(&[ann, bob]).await;
    let history = Some(HistoryAccess::SinceJoined);
    let update =
        RoomCommand::Update { name: None, topic: None, visibility: None, history, slow_mode_s: None };
    scene.actors.rooms.command(room, ann, update).await.unwrap();
    let shows_text = UserNotifications { shows_text: true, ..UserNotifications::default() };
    for user in [bob, cyd] {
        scene.store.set_user_notifications(user, shows_text).await.unwrap();
    }
    let edited = scene.send(room, ann, "At 8", &[bob, cyd]).await;
    let deleted = scene.send(room, ann, "A secret", &[bob]).await;
    scene.post_entry(room, ann, (Kind::Edit, Some(edited)), &json!({ "text": "At **9**,\n`sharp`" })).await;
    scene.post_entry(room, ann, (Kind::Deletion, Some(deleted)), &json!({})).await;
    scene.actors.rooms.command(room, cyd, RoomCommand::Join { invite: None }).await.unwrap();
    answers.cancel();
    scene.received("/bob", 1).await;
    let received = scene.all_received().await;
    let [only] = &received[..] else { panic!("none for who has joined later: {received:?}") };
    assert_eq!((&only.payload()["seq"], &only.payload()["text"]), (&json!(edited), &json!("At 9, sharp")));
}

#[tokio::test]
async fn a_notification_that_is_repeated_has_the_text_of_that_moment() {
    let scene = scene().await;
    // The push service asks to come again in a second.
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/first/429/1").await);
    let shows_text = UserNotifications { shows_text: true, ..UserNotifications::default() };
    scene.store.set_user_notifications(bob, shows_text).await.unwrap();
    let room = scene.create_room(&[ann, bob]).await;
    let seq = scene.send(room, ann, "At 8", &[bob]).await;
    scene.received("/first/429/1", 1).await;
    scene.post_entry(room, ann, (Kind::Edit, Some(seq)), &json!({ "text": "At 9" })).await;
    assert_eq!(scene.received("/first/429/1", 2).await[1].payload()["text"], "At 9");
}

#[tokio::test]
async fn strangers_together_cause_only_so_many_notifications() {
    let scene = scene().await;
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
    for number in 0..=NOTIFICATION_BURST {
        let stranger = scene.sign_up(u128::from(10 + number), &format!("/{number}")).await;
        let direct = scene.create_direct(stranger, bob).await;
        scene.send(direct, stranger, "Hello", &[]).await;
    }
    scene.received("/bob", 30).await;
    let accepted = scene.create_direct(bob, ann).await;
    scene.send(accepted, ann, "Hello", &[]).await;
    scene.received("/bob", 31).await;
    let received = scene.all_received().await;
    assert_eq!((received.len(), &received[30].payload()["room"]), (31, &json!(accepted)));
}

#[tokio::test]
async fn an_agent_who_is_assigned_is_notified_of_the_waiting_question() {
    let scene = scene().await;
    let (customer, ann, bob) =
        (scene.create_account(1).await, scene.sign_up(2, "/ann").await, scene.sign_up(3, "/bob").await);
    let room = scene.create_backend_room(customer).await;
    scene.send(room, customer, "Hello", &[]).await;
    let question = scene.send(room, customer, "I want a human", &[]).await;
    for command in [AdminCommand::Add(bob), AdminCommand::Assign(ann)] {
        scene.actors.rooms.administer(room, customer, command).await.unwrap();
    }
    let payload = scene.received("/ann", 1).await[0].payload();
    assert_eq!(json!([payload["seq"], payload["from"]]), json!([question, customer]));
    assert_eq!(scene.all_received().await.len(), 1, "nothing waits for an agent who is only added");
}

#[tokio::test]
async fn nothing_reaches_a_user_who_has_paused_or_a_browser_that_another_user_has_taken() {
    let scene = scene().await;
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
    let (paused, replaced) = (scene.sign_up(3, "/paused").await, scene.sign_up(4, "/shared").await);
    let mut pause = QuietTimes::none(paused);
    pause.paused_until = NOW + 1;
    Records::new(&*scene.store).create(&pause).await.unwrap();
    Devices(&*scene.store).claim(ann, RecordId::from_u128(4), NOW).await.unwrap();
    scene.send(scene.create_group(&[ann, bob, paused, replaced]).await, ann, "Hello", &[]).await;
    scene.received("/bob", 1).await;
    assert_eq!(scene.all_received().await.len(), 1);
}
