//! Notifications for the users of a backend, in browsers and through a fake of FCM.

use std::time::{Duration, Instant};

use actors::rooms::RoomCommand;
use protocol::{RoomId, UserId, entry::Visibility};
use rookery_push::counters::PushOutcome;
use rookery_test_fakes::{
    fcm::{ACCOUNT, Fault, PROJECT},
    web_push::{PUBLIC, SECRET, bytes},
};
use serde_json::{Value, json};
use store::{
    rules::{
        notifications::{
            devices::{AppOptions, Devices, PushAddress, PushDevice},
            fcm::FcmCredentials,
        },
        programs::{
            backends::{ApiKey, Backend, BackendId, BackendPush, KeyId, KeyScope, OwnData, RoomDetails},
            integrations::RecordId,
        },
    },
    traits::{
        accounts::AccountState,
        documents::{Record, Records},
        notifications::{QuietHours, RoomNotifications, UserNotifications},
    },
};

use crate::support::{NOW, Scene, scene, until};

const KEY: KeyId = KeyId(1);
const UNAVAILABLE: Fault = Fault { status: 503, code: "UNAVAILABLE", retry_after: None };

/// A backend with credentials, and a room in which `seller` writes.
struct Shop {
    scene: Scene,
    backend: Backend,
    room: RoomId,
    seller: UserId,
}

async fn shop() -> Shop {
    shop_with_room("order-17").await
}

async fn shop_with_room(id: &str) -> Shop {
    let backend = json!({
        "id": BackendId::of_name("shop"), "name": "shop", "created_at": 0, "salt": RecordId::from_u128(1), "unread_after_s": 60,
        "keys": [ApiKey { id: KEY, scopes: KeyScope::ALL.into(), created_at: 0, expires_at: None }],
        "push": BackendPush { is_used: true, revoked_keys: Vec::new() },
    });
    let (scene, backend): (_, Backend) = (scene().await, serde_json::from_value(backend).unwrap());
    let (room, seller) = (backend.room(id), scene.create_account(backend.user("seller").as_u128()).await);
    let shop = Shop { scene, backend, room, seller };
    shop.put(shop.backend.clone()).await;
    shop.put(RoomDetails::new(room, id.to_owned(), OwnData::default())).await;
    shop.set_credentials(1, PROJECT).await;
    shop.scene.create(room, seller, None, Visibility::Public).await;
    shop
}

impl Shop {
    async fn put<R: Record>(&self, record: R) {
        Records::new(&*self.scene.store).change(record.key(), |_| Some(record.clone())).await.unwrap();
    }

    async fn set_credentials(&self, version: u128, project: &str) {
        self.put(FcmCredentials {
            backend: self.backend.id,
            version: RecordId::from_u128(version),
            project_id: project.to_owned(),
            client_email: ACCOUNT.to_owned(),
            private_key_id: None,
            sealed_key: String::new(),
            created_at: NOW,
            last_failure: None,
        })
        .await;
    }

    async fn last_error(&self) -> String {
        let credentials = Records::<FcmCredentials>::new(&*self.scene.store).get(self.backend.key()).await;
        credentials.unwrap().unwrap().last_failure.map(|(_, text)| text).unwrap_or_default()
    }

    async fn member(&self, name: &str) -> UserId {
        let user = self.scene.create_account(self.backend.user(name).as_u128()).await;
        self.scene.join(self.room, &[user]).await;
        user
    }

    /// A member whose name is the token of their app.
    async fn customer(&self, token: &str) -> UserId {
        let user = self.member(token).await;
        self.register(user, PushAddress::Fcm(token.to_owned())).await;
        user
    }

    async fn register(&self, user: UserId, address: PushAddress) {
        let device = PushDevice { address, key: KEY, registered_at: NOW, app: AppOptions::default() };
        Devices(&*self.scene.store).register(user, &device).await.unwrap();
    }

    async fn has_device(&self, user: UserId) -> bool {
        !Devices(&*self.scene.store).of(user, NOW).await.unwrap().is_empty()
    }

    /// Sends a message, waits until its notifications are finished, and returns those that FCM has accepted.
    async fn notify(&self, text: &str) -> Vec<Value> {
        self.scene.send(self.room, self.seller, text, &[]).await;
        self.finish().await
    }

    async fn finish(&self) -> Vec<Value> {
        until("a notification", || self.scene.notifier.under_way() > 0).await;
        self.scene.all_received().await;
        std::mem::take(&mut self.scene.fcm.state().accepted)
    }

    fn count(&self, outcome: PushOutcome) -> u64 {
        self.scene.notifier.counters().of(outcome).get()
    }
}

fn tokens(messages: &[Value]) -> Vec<&str> {
    messages.iter().map(|message| message["token"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn a_message_reaches_the_app_and_the_browser_with_the_backends_id_of_the_room() {
    let shop = shop().await;
    let (ada, room) = (shop.customer("phone").await, shop.room);
    let endpoint = format!("{}/browser", shop.scene.origin());
    shop.register(ada, PushAddress::WebPush { endpoint, public_key: bytes(PUBLIC), secret: bytes(SECRET) })
        .await;
    let seq = shop.scene.send(room, shop.seller, "Shipped", &[]).await;
    let [message] = &shop.finish().await[..] else { panic!("one message") };
    let data = json!({
        "type": "message", "user": ada, "room": room, "external_room": "order-17", "seq": seq.to_string(), "at": NOW.to_string(),
        "sender": shop.seller, "is_mentioned": "false",
    });
    let seller = format!("User {}", shop.seller.as_u128());
    assert_eq!(message["data"], data);
    assert_eq!(message["notification"], json!({ "title": "Club", "body": seller }), "without the text");
    assert_eq!(message["android"]["priority"], "HIGH");
    assert_eq!(shop.scene.requests()[0].payload()["external_room"], "order-17");

    let shows_text = UserNotifications { shows_text: true, ..UserNotifications::default() };
    shop.scene.store.set_user_notifications(ada, shows_text).await.unwrap();
    assert_eq!(shop.notify("Delivered").await[0]["notification"]["body"], format!("{seller}: Delivered"));
    assert_eq!(shop.scene.fcm.state().token_requests, 1);
}

#[tokio::test]
async fn the_longest_text_is_shortened_to_fit() {
    // JSON needs six bytes for each of these characters.
    let shop = shop_with_room(&"\u{1}".repeat(255)).await;
    let shows_text = UserNotifications { shows_text: true, ..UserNotifications::default() };
    shop.scene.store.set_user_notifications(shop.customer("phone").await, shows_text).await.unwrap();
    let accepted = shop.notify(&"🐦".repeat(600)).await;
    let birds = accepted[0]["notification"]["body"].as_str().unwrap().matches('🐦').count();
    assert!((200..500).contains(&birds), "{birds}");
}

#[tokio::test]
async fn the_rule_of_all_notifications_applies() {
    let shop = shop().await;
    let (store, room) = (&shop.scene.store, shop.room);
    shop.customer("notified").await;
    let muted = RoomNotifications { level: None, muted_until: NOW + 1 };
    store.set_room_notifications(shop.customer("muted").await, room, muted).await.unwrap();
    let quiet = QuietHours { until: 24 * 60 - 1, ..QuietHours::default() };
    let asleep = UserNotifications { quiet, ..UserNotifications::default() };
    store.set_user_notifications(shop.customer("asleep").await, asleep).await.unwrap();
    store.block(shop.customer("blocking").await, shop.seller).await.unwrap();
    let disabled = shop.customer("disabled").await;
    store.change_state(disabled, AccountState::Active, AccountState::Disabled).await.unwrap();
    shop.scene.actors.rooms.command(room, shop.customer("left").await, RoomCommand::Leave).await.unwrap();
    let _session = shop.scene.connect(shop.customer("connected").await).await;
    assert_eq!(tokens(&shop.notify("Shipped").await), ["notified"]);
}

#[tokio::test]
async fn every_message_of_a_large_room_notifies_too() {
    let shop = shop().await;
    shop.customer("phone").await;
    for number in 0..200 {
        shop.member(&number.to_string()).await;
    }
    shop.scene.send(shop.room, shop.seller, "Sale", &[]).await;
    until("the notification", || !shop.scene.fcm.state().accepted.is_empty()).await;
    assert_eq!(shop.scene.fcm.state().accepted[0]["data"]["is_mentioned"], "false");
}

#[tokio::test]
async fn only_an_error_about_the_token_deletes_a_device() {
    for (token, stays, error) in [
        ("uninstalled", false, ""),
        ("malformed", false, "FCM answered 400 INVALID_ARGUMENT: It failed."),
        ("foreign", true, "FCM answered 403 SENDER_ID_MISMATCH: It failed."),
        ("apple", true, "FCM answered 401 THIRD_PARTY_AUTH_ERROR: It failed."),
    ] {
        let shop = shop().await;
        let user = shop.customer(token).await;
        shop.notify("Shipped").await;
        assert_eq!((shop.has_device(user).await, &*shop.last_error().await), (stays, error), "{token}");
        assert_eq!(shop.scene.fcm.state().attempts, 1, "{token}");
    }
    let shop = shop().await;
    let user = shop.customer("phone").await;
    shop.scene.fcm.state().faults.push_back(Fault {
        status: 400,
        code: "INVALID_ARGUMENT",
        retry_after: None,
    });
    assert!(shop.notify("Shipped").await.is_empty());
    shop.set_credentials(2, "another-project").await;
    assert!(shop.notify("Delivered").await.is_empty());
    assert!(shop.last_error().await.contains("PERMISSION_DENIED") && shop.has_device(user).await);
}

#[tokio::test]
async fn an_outage_of_either_service_only_delays_a_notification() {
    let shop = shop().await;
    let user = shop.customer("phone").await;
    shop.scene.fcm.state().token_outages = 1;
    shop.scene.fcm.state().faults.push_back(UNAVAILABLE);
    assert_eq!(tokens(&shop.notify("Shipped").await), ["phone"]);

    shop.scene.fcm.state().faults.push_back(Fault {
        status: 429,
        code: "QUOTA_EXCEEDED",
        retry_after: Some(1),
    });
    let start = Instant::now();
    assert_eq!(tokens(&shop.notify("Delivered").await), ["phone"]);
    assert!(start.elapsed() >= Duration::from_secs(1) && shop.last_error().await.contains("QUOTA_EXCEEDED"));

    shop.scene.fcm.state().faults.extend([UNAVAILABLE; 3]);
    assert!(shop.notify("Lost").await.is_empty() && shop.has_device(user).await);
    assert_eq!([PushOutcome::Dropped, PushOutcome::Failed].map(|outcome| shop.count(outcome)), [1, 0]);
}

#[tokio::test]
async fn an_expired_access_token_is_replaced_once_for_all_notifications() {
    let shop = shop().await;
    for token in ["one", "two", "three"] {
        shop.customer(token).await;
    }
    assert_eq!(shop.notify("Shipped").await.len(), 3);
    shop.scene.fcm.state().access_tokens.clear();
    assert_eq!(shop.notify("Delivered").await.len(), 3);
    assert_eq!(shop.last_error().await, "");
    assert_eq!(shop.scene.fcm.state().token_requests, 2);
}

#[tokio::test]
async fn an_access_token_is_not_used_after_its_lifetime() {
    let shop = shop().await;
    shop.customer("phone").await;
    shop.scene.fcm.state().token_lifetime_s = Some(0);
    shop.notify("Shipped").await;
    shop.notify("Delivered").await;
    let state = shop.scene.fcm.state();
    assert_eq!((state.token_requests, state.attempts), (2, 2));
}

#[tokio::test]
async fn a_refused_key_is_reported_and_new_credentials_work_at_once() {
    let shop = shop().await;
    shop.customer("phone").await;
    shop.scene.fcm.state().has_other_key = true;
    assert!(shop.notify("Shipped").await.is_empty());
    assert_eq!(shop.last_error().await, "the token service answered 400 invalid_grant: wrong signature");
    shop.scene.fcm.state().has_other_key = false;
    shop.set_credentials(2, PROJECT).await;
    assert_eq!(tokens(&shop.notify("Delivered").await), ["phone"]);
}

#[tokio::test]
async fn a_notification_that_waits_is_checked_again() {
    for change in ["user", "credentials", "key", "all keys", "nothing"] {
        let shop = shop().await;
        shop.customer("phone").await;
        let next_user = shop.scene.create_account(shop.backend.user("next").as_u128()).await;
        shop.scene.fcm.state().faults.push_back(Fault { retry_after: Some(1), ..UNAVAILABLE });
        shop.scene.send(shop.room, shop.seller, "Shipped", &[]).await;
        until("the first attempt", || shop.scene.fcm.state().attempts == 1).await;
        let mut backend = shop.backend.clone();
        match change {
            "user" => shop.register(next_user, PushAddress::Fcm("phone".to_owned())).await,
            "credentials" => {
                _ = Records::<FcmCredentials>::new(&*shop.scene.store).delete(backend.key()).await.unwrap()
            }
            "key" => backend.push.revoked_keys.push((KEY, NOW)),
            "all keys" => backend.keys.clear(),
            _ => {}
        }
        shop.put(backend).await;
        assert_eq!(shop.finish().await.len(), usize::from(change == "nothing"), "{change}");
    }
}

#[tokio::test]
async fn an_app_can_register_its_installation_id_and_ask_for_data_alone() {
    let shop = shop().await;
    let app = AppOptions { has_installation_id: true, is_data_only: true };
    let device = PushDevice {
        address: PushAddress::Fcm("installation".to_owned()),
        key: KEY,
        registered_at: NOW,
        app,
    };
    Devices(&*shop.scene.store).register(shop.member("ada").await, &device).await.unwrap();
    let [message] = &shop.notify("Shipped").await[..] else { panic!("one message") };
    assert_eq!(json!([message["fid"], message["token"]]), json!(["installation", null]));
    assert_eq!(json!([message["notification"], message["android"]["notification"]]), json!([null, null]));
    assert_eq!(
        [&message["data"]["title"], &message["apns"]["payload"]["aps"]["alert"]["title"]],
        ["Club"; 2]
    );
}
