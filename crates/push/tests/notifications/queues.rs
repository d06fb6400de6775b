//! Full queues, slow services and stops delay notifications, and lose none.

use std::{collections::BTreeSet, time::Duration};

use protocol::{Kind, RoomId, UserId};
use rookery_push::{NotifierSettings, counters::PushOutcome};
use serde_json::{Value, json};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::support::{Received, Scene, always, scene, scene_with, settings, until};

/// More members than a broadcast has places.
const MEMBERS: u128 = 1_300;
/// Every tenth member has a browser, which keeps the test cheap.
const BROWSERS: usize = 130;

fn to_all() -> Value {
    json!({ "text": "Everybody!", "mentions": { "room": true } })
}

/// Returns the room and its creator. The push service holds the requests for its members.
async fn large_room(scene: &Scene) -> (RoomId, UserId) {
    let mut members = vec![scene.sign_up(1, "/ann").await];
    for number in 100..100 + MEMBERS {
        members.push(match number % 10 {
            0 => scene.sign_up(number, &format!("/held/{number}")).await,
            _ => scene.create_account(number).await,
        });
    }
    (scene.create_room(&members).await, members[0])
}

fn paths(received: &[Received]) -> BTreeSet<&str> {
    received.iter().map(|one| one.path.as_str()).collect()
}

fn dropped(scene: &Scene) -> u64 {
    scene.notifier.counters().of(PushOutcome::Dropped).get()
}

#[tokio::test]
async fn a_mention_of_a_large_room_reaches_everybody_once_and_lets_a_direct_message_pass() {
    let scene = scene_with(NotifierSettings { under_way: 1, ..settings() }, always()).await;
    let (room, ann) = large_room(&scene).await;
    scene.post(room, ann, &to_all()).await;
    until("a held request", || !scene.requests().is_empty()).await;
    let bob = scene.sign_up(2, "/bob").await;
    scene.send(scene.create_direct(ann, bob).await, ann, "Bob?", &[]).await;
    // Bob's notification is due by then, and waits for a connection.
    sleep(Duration::from_millis(500)).await;
    assert!(scene.notifier.under_way() <= 1_001);
    scene.release();
    let before_bob = scene.received("/bob", 1).await.iter().take_while(|one| one.path != "/bob").count();
    assert!(before_bob < BROWSERS / 2, "{before_bob}");
    until("all notifications", || scene.requests().len() > BROWSERS).await;
    let received = scene.all_received().await;
    assert_eq!((received.len(), paths(&received).len(), dropped(&scene)), (BROWSERS + 1, BROWSERS + 1, 0));
}

#[tokio::test]
async fn messages_that_do_not_fit_into_the_queue_are_read_from_the_log() {
    let answers = CancellationToken::new();
    let small = NotifierSettings { queue_bytes: 1_000, under_way: 1, ..settings() };
    let scene = scene_with(small, answers.clone()).await;
    let (ann, bob, cyd) =
        (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await, scene.sign_up(3, "/cyd").await);
    let room = scene.create_room(&[ann, bob, cyd]).await;
    for _ in 0..600 {
        scene.send(room, ann, "To nobody", &[]).await;
    }
    let last = scene.send(room, ann, "Hello", &[bob, cyd]).await;
    answers.cancel();
    for path in ["/bob", "/cyd"] {
        assert!(scene.received(path, 1).await.iter().all(|one| one.payload()["seq"] == last));
    }
    assert_eq!((scene.all_received().await.len(), dropped(&scene)), (2, 0));
}

#[tokio::test]
async fn the_next_notifier_continues_a_broadcast_and_the_notifications_that_were_being_sent() {
    let mut scene = scene().await;
    let (room, ann) = large_room(&scene).await;
    scene.post(room, ann, &to_all()).await;
    until("a held request", || !scene.requests().is_empty()).await;
    scene.stop_notifier().await;
    scene.release();
    scene.start_notifier();
    until("all notifications", || paths(&scene.requests()).len() == BROWSERS).await;
    // Only the requests without a response are repeated.
    assert!(scene.all_received().await.len() <= BROWSERS + 16);
}

#[tokio::test]
async fn the_next_notifier_continues_with_queued_messages_unless_they_are_deleted() {
    let answers = CancellationToken::new();
    let patient = NotifierSettings { delay: Duration::from_secs(3_600), ..settings() };
    let mut scene = scene_with(patient, answers.clone()).await;
    let (ann, bob, cyd) =
        (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await, scene.sign_up(3, "/cyd").await);
    let room = scene.create_room(&[ann, bob, cyd]).await;
    let deleted = scene.send(room, ann, "Oops", &[cyd]).await;
    let kept = scene.send(room, ann, "Hello", &[bob]).await;
    answers.cancel();
    scene.stop_notifier().await;
    scene.post_entry(room, ann, (Kind::Deletion, Some(deleted)), &json!({})).await;
    scene.start_notifier();
    assert_eq!(scene.received("/bob", 1).await[0].payload()["seq"], kept);
    assert_eq!(scene.all_received().await.len(), 1);
    assert_eq!(scene.store.documents("unsent_notifications", 0, 0).await.unwrap().len(), 0);
}

#[tokio::test]
async fn a_notification_that_has_waited_for_its_turn_is_checked_again() {
    let scene = scene().await;
    let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
    // They take all connections to the push service.
    let mut others = Vec::new();
    for number in 10..26 {
        others.push(scene.sign_up(number, &format!("/held/{number}")).await);
    }
    let room = scene.create_room(&[&[ann, bob], &others[..]].concat()).await;
    scene.send(room, ann, "Hello", &others).await;
    until("all connections", || scene.requests().len() == others.len()).await;
    let seq = scene.send(room, ann, "Oops", &[bob]).await;
    // Bob's notification is prepared before the deletion, and is outdated when its turn comes.
    sleep(Duration::from_millis(500)).await;
    scene.post_entry(room, ann, (Kind::Deletion, Some(seq)), &json!({})).await;
    sleep(Duration::from_millis(1_100)).await;
    scene.release();
    assert_eq!((scene.all_received().await.len(), dropped(&scene)), (others.len(), 0));
}

#[tokio::test]
async fn a_slow_browser_does_not_take_the_place_of_everybody_elses_notifications() {
    let scene = scene_with(NotifierSettings { per_user: 1, ..settings() }, always()).await;
    let (ann, bob, cyd) =
        (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/held/bob").await, scene.sign_up(3, "/cyd").await);
    let room = scene.create_room(&[ann, bob, cyd]).await;
    scene.send(scene.create_direct(ann, bob).await, ann, "Bob?", &[]).await;
    scene.received("/held/bob", 1).await;
    scene.send(room, ann, "Hello", &[bob, cyd]).await;
    scene.received("/cyd", 1).await;
    until("the drop", || dropped(&scene) == 1).await;
    assert!(scene.notifier.counters().last_drop.is_within(Duration::from_secs(3_600)));
    scene.release();
    assert_eq!(scene.all_received().await.len(), 2);
}

#[tokio::test]
async fn notifications_for_an_unavailable_service_hold_up_no_others_and_outlast_a_stop() {
    let patient = NotifierSettings { retry: Duration::from_secs(3_600), ..settings() };
    let mut scene = scene_with(patient, always()).await;
    let ann = scene.sign_up(1, "/ann").await;
    // More than a broadcast sends at a time.
    let mut members = vec![ann];
    for number in 100..140 {
        members.push(scene.sign_up(number, &format!("/first/503/later/{number}")).await);
    }
    scene.post(scene.create_room(&members).await, ann, &to_all()).await;
    until("all first attempts", || scene.requests().len() == 40).await;
    scene.stop_notifier().await;
    scene.start_notifier();
    until("all second attempts", || scene.requests().len() == 80).await;
}
