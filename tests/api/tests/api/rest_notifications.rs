//! Notification settings and subscriptions.

use rookery_test_fakes::START;
use serde_json::{Value, json};
use store::{rules::notifications::notify::NotificationRule, traits::notifications::NotificationLevel};

use crate::support::rest::{RestServer, SignedInUser, lenient, server, server_with};

const SETTINGS: &str = "/v1/me/notifications";
const PUSH: &str = "/v1/me/push";

async fn get(server: &RestServer, path: &str, by: &SignedInUser) -> Value {
    server.get(path).by(by).send().await.expect(200).json()
}

/// A subscription with a valid key.
fn subscription(endpoint: &str) -> Value {
    let p256dh = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
    json!({ "endpoint": endpoint, "expirationTime": null, "keys": { "p256dh": p256dh, "auth": "BTBZMqHH6r4Tts7J_aSIgg" } })
}

#[tokio::test]
async fn what_somebody_wants_to_be_notified_of_is_the_same_on_all_devices() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "private" })).await;
    let of_room = format!("/v1/rooms/{room}/notifications");
    let nothing = json!({ "quiet_hours": null, "quiet_days": null, "paused_until": null, "show_text": false, "rooms": [] });
    assert_eq!(get(&server, SETTINGS, &ann).await, nothing);
    assert_eq!(get(&server, &of_room, &ann).await, json!({ "level": null, "muted_until": null }));

    let quiet = json!({ "from": "22:00", "until": "07:30", "utc_offset": 60 });
    let chosen = json!({ "quiet_hours": quiet, "show_text": true });
    server.put(SETTINGS).by(&ann).json(chosen).send().await.expect(204);
    let chosen = json!({ "level": "all", "muted_until": 7 });
    server.put(&of_room).by(&ann).json(chosen.clone()).send().await.expect(204);
    let elsewhere = server.sign_in("ann").await;
    assert_eq!(get(&server, &of_room, &elsewhere).await, chosen);
    let rooms = json!([{ "room": room, "level": "all", "muted_until": 7 }]);
    let all = json!({ "quiet_hours": quiet, "quiet_days": null, "paused_until": null, "show_text": true, "rooms": rooms });
    assert_eq!(get(&server, SETTINGS, &elsewhere).await, all);

    server.put(SETTINGS).by(&ann).json(json!({})).send().await.expect(204);
    server.put(&of_room).by(&ann).json(json!({})).send().await.expect(204);
    assert_eq!(get(&server, SETTINGS, &ann).await, nothing);
}

#[tokio::test]
async fn nothing_notifies_during_a_pause_or_on_a_quiet_day() {
    const HOUR: u64 = 3_600_000;
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let socket = server.connect(&ann).await;
    let change = async |change: Value| server.patch(SETTINGS).by(&ann).json(change).send().await;
    let quiet_hours = async || {
        let mut quiet = Vec::new();
        for hour in 0..72 {
            let rule = NotificationRule::load(&*server.store, ann.id, START + hour * HOUR).await.unwrap();
            quiet.extend((rule.level(room, true) == NotificationLevel::Nothing).then_some(hour));
        }
        quiet
    };
    // The clock starts on a Friday, at 17:00 in Tokyo.
    let weekend = json!({ "days": ["sat", "sun"], "time_zone": "Asia/Tokyo" });
    change(json!({ "quiet_days": weekend })).await.expect(204);
    change(json!({ "paused_until": START + 2 * HOUR })).await.expect(204);
    server.put(SETTINGS).by(&ann).json(json!({})).send().await.expect(204);
    assert_eq!(quiet_hours().await, Vec::from_iter((0..2).chain(7..55)));
    let shown = get(&server, SETTINGS, &ann).await;
    assert_eq!(json!([shown["quiet_days"], shown["paused_until"]]), json!([weekend, START + 2 * HOUR]));
    assert_eq!(socket.changes().len(), 3);

    change(json!({ "paused_until": 0, "quiet_days": { "days": [], "time_zone": "UTC" } })).await.expect(204);
    assert!(quiet_hours().await.is_empty());
    let shown = get(&server, SETTINGS, &ann).await;
    assert_eq!(json!([shown["quiet_days"], shown["paused_until"]]), json!([null, null]));
    for (wrong, field) in [
        (json!({ "paused_until": START + 367 * 24 * HOUR }), "paused_until"),
        (json!({ "quiet_days": { "days": ["sun"], "time_zone": "Atlantis" } }), "time_zone"),
    ] {
        assert_eq!(change(wrong).await.refused("invalid").fields(), [field]);
    }
}

#[tokio::test]
async fn quiet_hours_are_times_of_a_day() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    for (from, until, utc_offset, field) in [
        ("24:00", "07:00", 0, "from"),
        ("7:000", "08:00", 0, "from"),
        ("+7:00", "08:00", 0, "from"),
        ("22:00", "07:60", 0, "until"),
        ("22:00", "22:00", 0, "until"),
        ("22:00", "07:00", 900, "utc_offset"),
    ] {
        let quiet = json!({ "quiet_hours": { "from": from, "until": until, "utc_offset": utc_offset } });
        let refused = server.put(SETTINGS).by(&ann).json(quiet).send().await.expect(400);
        assert_eq!(refused.fields(), [field]);
    }
}

#[tokio::test]
async fn a_browser_subscribes_until_its_device_signs_out() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let elsewhere = server.sign_in("ann").await;
    assert_eq!(get(&server, PUSH, &ann).await["public_key"], "a public key");
    let first = subscription("https://push.example/1");
    let first = server.put(PUSH).by(&ann).json(first).send().await.expect(200).json();
    server.put(PUSH).by(&ann).json(subscription("https://push.example/1")).send().await.expect(200);
    server.put(PUSH).by(&elsewhere).json(subscription("https://push.example/2")).send().await.expect(200);
    assert_eq!(get(&server, PUSH, &ann).await["items"], json!([first]));
    let id = first["id"].as_str().unwrap();
    server.delete(&format!("{PUSH}/{id}")).by(&elsewhere).send().await.expect(204);
    assert_eq!(get(&server, PUSH, &ann).await["items"], json!([first]), "another device can't end it");
    server.delete(&format!("{PUSH}/{id}")).by(&ann).send().await.expect(204);
    assert_eq!(get(&server, PUSH, &ann).await["items"], json!([]));

    assert_eq!(server.store.push_subscriptions(ann.id).await.unwrap().len(), 1);
    server.delete("/v1/sessions/current").by(&elsewhere).send().await.expect(204);
    assert_eq!(server.store.push_subscriptions(ann.id).await.unwrap(), []);
}

#[tokio::test]
async fn a_new_subscription_replaces_the_oldest_of_too_many() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    for number in 1..=6 {
        server.clock.advance(1);
        let new = subscription(&format!("https://push.example/{number}"));
        server.put(PUSH).by(&ann).json(new).send().await.expect(200);
    }
    let kept = get(&server, PUSH, &ann).await;
    let kept: Vec<&str> =
        kept["items"].as_array().unwrap().iter().map(|one| one["endpoint"].as_str().unwrap()).collect();
    assert_eq!(kept, [6, 5, 4, 3].map(|number| format!("https://push.example/{number}")));
}

#[tokio::test]
async fn only_subscriptions_that_can_be_used_are_stored() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    for endpoint in [
        "http://push.example/1",
        "https://me:secret@push.example/",
        "push",
        &format!("https://{}", "x".repeat(2_048)),
    ] {
        let refused = server.put(PUSH).by(&ann).json(subscription(endpoint)).send().await.expect(400);
        assert_eq!(refused.fields(), ["endpoint"], "{endpoint}");
    }
    let mut wrong = subscription("https://push.example/1");
    wrong["keys"] = json!({ "p256dh": "BCVx", "auth": "?" });
    let refused = server.put(PUSH).by(&ann).json(wrong).send().await.expect(400);
    assert_eq!(refused.fields(), ["p256dh", "auth"]);
}

#[tokio::test]
async fn a_server_without_notifications_says_so() {
    let (auth, rest) = lenient();
    let server = server_with(auth, rookery_gateway_rest::RestSettings { push_key: None, ..rest }).await;
    let ann = server.sign_up("ann").await;
    assert_eq!(get(&server, PUSH, &ann).await, json!({ "public_key": null, "items": [] }));
    let new = subscription("https://push.example/1");
    server.put(PUSH).by(&ann).json(new).send().await.expect(501).refused("unsupported");
}

#[tokio::test]
async fn a_user_is_told_once_that_only_twenty_browsers_get_notifications() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    for number in 1..=22 {
        let new = subscription(&format!("https://push.example/{number}"));
        server.put(PUSH).by(&server.sign_in("ann").await).json(new).send().await.expect(200);
        let expected = (number > 20).then(|| json!({ "type": "push_limit", "limit": 20 }));
        assert_eq!(server.notices(&ann).await, expected.as_slice());
    }
}

#[tokio::test]
async fn quiet_hours_follow_daylight_saving_time() {
    const HOUR: u64 = 3_600_000;
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let quiet = json!({ "from": "22:00", "until": "23:00", "utc_offset": 60, "time_zone": "Europe/Berlin" });
    server.put(SETTINGS).by(&ann).json(json!({ "quiet_hours": quiet })).send().await.expect(204);
    // The clock starts in January, at 8:00 UTC.
    for (days, expected) in [(0, 21), (180, 20)] {
        let mut quiet = Vec::new();
        for hour in 8..24 {
            let rule = NotificationRule::load(&*server.store, ann.id, START + (24 * days + hour - 8) * HOUR)
                .await
                .unwrap();
            quiet.extend((rule.level(room, true) == NotificationLevel::Nothing).then_some(hour));
        }
        assert_eq!(quiet, [expected]);
    }
}

#[tokio::test]
async fn an_endpoint_belongs_to_the_user_who_has_registered_it_last() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    for (user, other) in [(&ann, &bob), (&bob, &ann), (&ann, &bob)] {
        server.put(PUSH).by(user).json(subscription("https://push.example/shared")).send().await.expect(200);
        let count = async |user: &SignedInUser| server.store.push_subscriptions(user.id).await.unwrap().len();
        assert_eq!((count(user).await, count(other).await), (1, 0));
    }
}
