//! Notification settings, subscriptions, and keys that servers share.

use std::sync::Arc;

use protocol::{DeviceId, RoomId, UserId};
use rookery_store::{
    Store,
    traits::{
        accounts::{SignIn, TokenFamily},
        notifications::{
            NotificationLevel, NotificationSettings, PUSH_KEY, PushSubscription, QuietHours,
            RoomNotifications, UserNotifications,
        },
    },
};

use crate::support::{ALICE, BOB, ROOM};

const OTHER: RoomId = RoomId::from_u128(0xb1);

fn level(level: NotificationLevel) -> RoomNotifications {
    RoomNotifications { level: Some(level), muted_until: 0 }
}

pub(crate) async fn the_latest_choice_counts(store: Arc<dyn Store>) {
    assert_eq!(store.notification_settings(ALICE).await.unwrap(), NotificationSettings::default());
    let quiet = QuietHours { from: 22 * 60, until: 7 * 60, utc_offset: -210 };
    let chosen = UserNotifications { quiet, shows_text: true };
    store.set_user_notifications(ALICE, UserNotifications::default()).await.unwrap();
    store.set_user_notifications(ALICE, chosen).await.unwrap();
    let muted = RoomNotifications { level: None, muted_until: 1_000 };
    store.set_room_notifications(ALICE, ROOM, level(NotificationLevel::Nothing)).await.unwrap();
    store.set_room_notifications(ALICE, ROOM, muted).await.unwrap();
    store.set_room_notifications(ALICE, OTHER, level(NotificationLevel::Mentions)).await.unwrap();
    let settings = store.notification_settings(ALICE).await.unwrap();
    let rooms = vec![(ROOM, muted), (OTHER, level(NotificationLevel::Mentions))];
    assert_eq!(settings, NotificationSettings { user: chosen, rooms });
    assert_eq!(settings.of_room(ROOM), muted);
    store.set_room_notifications(ALICE, OTHER, RoomNotifications::default()).await.unwrap();
    assert_eq!(store.notification_settings(ALICE).await.unwrap().rooms, [(ROOM, muted)]);
    assert_eq!(store.notification_settings(BOB).await.unwrap(), NotificationSettings::default());
}

pub(crate) async fn a_room_knows_who_wants_all_of_its_messages(store: Arc<dyn Store>) {
    for (user, room, chosen) in [
        (ALICE, ROOM, NotificationLevel::All),
        (BOB, ROOM, NotificationLevel::All),
        (BOB, OTHER, NotificationLevel::Mentions),
    ] {
        store.set_room_notifications(user, room, level(chosen)).await.unwrap();
    }
    let mut users = store.notified_of_all(ROOM).await.unwrap();
    users.sort_unstable();
    assert_eq!(users, [ALICE, BOB]);
    store.set_room_notifications(ALICE, ROOM, RoomNotifications::default()).await.unwrap();
    assert_eq!(store.notified_of_all(ROOM).await.unwrap(), [BOB]);
    assert_eq!(store.notified_of_all(OTHER).await.unwrap(), []);
}

fn subscription(device: u128, id: u8) -> PushSubscription {
    PushSubscription {
        id: [id; 16],
        user: ALICE,
        device: DeviceId::from_u128(device),
        endpoint: format!("https://push.example/{id}"),
        public_key: vec![4; 65],
        secret: vec![id; 16],
        created_at: id.into(),
    }
}

pub(crate) async fn subscriptions_end_with_their_sign_in_or_alone(store: Arc<dyn Store>) {
    let tokens = TokenFamily { current: [1; 32], previous: None, rotated_at: 5 };
    for device in 1..=3 {
        let (device, label) = (DeviceId::from_u128(device), String::new());
        let (created_at, last_used_at, expires_at) = (1, 1, 900);
        let sign_in = SignIn { device, user: ALICE, label, created_at, last_used_at, expires_at, tokens };
        store.create_sign_in(&sign_in).await.unwrap();
    }
    let all = [subscription(1, 1), subscription(1, 2), subscription(2, 3), subscription(3, 4)];
    for one in &all {
        store.put_push_subscription(one).await.unwrap();
        store.put_push_subscription(one).await.unwrap();
    }
    let left = async || store.push_subscriptions(ALICE).await.unwrap();
    let [first, second, third, fourth] = all.clone();
    assert_eq!(left().await, [fourth.clone(), third.clone(), second, first.clone()]);
    store.delete_push_subscription(ALICE, DeviceId::from_u128(1), [2; 16]).await.unwrap();
    assert_eq!(left().await, [fourth, third.clone(), first]);
    assert!(store.end_sign_in(DeviceId::from_u128(1)).await.unwrap());
    store.end_sign_ins(ALICE, Some(DeviceId::from_u128(2))).await.unwrap();
    assert_eq!(left().await, [third]);
    assert_eq!(store.push_subscriptions(UserId::from_u128(9)).await.unwrap(), []);
}

pub(crate) async fn a_server_key_is_created_once_and_replaced_if_it_is_the_expected_one(
    store: Arc<dyn Store>,
) {
    assert_eq!(store.server_key(PUSH_KEY).await.unwrap(), None);
    assert!(!store.replace_server_key(PUSH_KEY, Some(b"one"), b"two").await.unwrap());
    assert!(store.replace_server_key(PUSH_KEY, None, b"one").await.unwrap());
    assert!(!store.replace_server_key(PUSH_KEY, None, b"other").await.unwrap());
    assert_eq!(store.server_key(PUSH_KEY).await.unwrap(), Some(b"one".to_vec()));
    assert!(store.replace_server_key(PUSH_KEY, Some(b"one"), b"two").await.unwrap());
    assert!(!store.replace_server_key(PUSH_KEY, Some(b"one"), b"three").await.unwrap());
    assert_eq!(store.server_key(PUSH_KEY).await.unwrap(), Some(b"two".to_vec()));
}
