//! Devices with keys, which reach a server in any way.

use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{Arc, Mutex},
};

use encryption::{AccountStatus, Device, Draft, Error, Host, Opened, Request};
use protocol::{Body, DeviceId, Kind, Millis, RoomId, UserId, current::CurrentMessage};
use serde_json::{Value, json};

/// Gives the status and the JSON of the answer.
pub type Transport = Arc<dyn Fn(Request) -> Pin<Box<dyn Future<Output = (u16, Value)> + Send>> + Send + Sync>;

/// A device's storage in memory, its transport, and a clock that stands still.
#[derive(Clone)]
pub struct TestHost {
    transport: Arc<Mutex<Transport>>,
    records: Arc<Mutex<BTreeMap<String, Vec<u8>>>>,
    now: Millis,
}

impl Host for TestHost {
    async fn request(&self, request: Request) -> Result<String, Error> {
        let transport = Arc::clone(&self.transport.lock().unwrap());
        let (status, body) = transport(request).await;
        if status < 300 {
            return Ok(body.to_string());
        }
        let code = serde_json::from_value(body["code"].clone()).unwrap();
        Err(Error::Refused { code, message: body["detail"].to_string() })
    }

    async fn load(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.records.lock().unwrap().get(name).cloned())
    }

    async fn store(&self, name: &str, value: Vec<u8>) -> Result<(), Error> {
        self.records.lock().unwrap().insert(name.to_owned(), value);
        Ok(())
    }

    fn now(&self) -> Millis {
        self.now
    }
}

/// One device of a user. Methods that return no `Result` panic if the server refuses a request.
pub struct TestDevice {
    /// The user who is signed in.
    pub user: UserId,
    /// The id of the login session.
    pub device: DeviceId,
    /// The client of the encryption library.
    pub keys: Box<Device<TestHost>>,
    /// Empty unless this device has made the keys.
    pub recovery_code: String,
    host: TestHost,
}

impl TestDevice {
    /// A device without keys, whose clock always shows `now`.
    pub fn new(transport: Transport, user: UserId, device: DeviceId, now: Millis) -> Self {
        let host = TestHost { transport: Arc::new(Mutex::new(transport)), records: Arc::default(), now };
        let keys = Box::new(Device::new(host.clone(), user, device));
        Self { user, device, keys, recovery_code: String::new(), host }
    }

    /// Creates the user's keys on this device.
    pub async fn with_new_keys(mut self) -> Self {
        let AccountStatus::Ready { recovery_code, .. } = self.keys.create_keys().await.unwrap() else {
            panic!("new keys are not ready")
        };
        self.keys.sync().await.unwrap();
        Self { recovery_code: recovery_code.unwrap(), ..self }
    }

    /// With the keys that `first` has made.
    pub async fn recovered(mut self, first: &Self) -> Self {
        self.keys.recover(&first.recovery_code).await.unwrap();
        self.keys.sync().await.unwrap();
        self
    }

    /// In the same browser as `before`, whose sign-in the server has ended.
    pub async fn succeeding(self, before: &Self) -> Self {
        if let Some(removals) = before.host.load("removals").await.unwrap() {
            self.host.store("removals", removals).await.unwrap();
        }
        self.recovered(before).await
    }

    /// Returns the one before.
    pub fn replace_transport(&self, transport: Transport) -> Transport {
        std::mem::replace(&mut self.host.transport.lock().unwrap(), transport)
    }

    /// All that it has stored.
    pub fn storage(&self) -> Vec<u8> {
        self.host.records.lock().unwrap().values().flatten().copied().collect()
    }

    /// The answer to a request, or the code of its refusal.
    pub async fn call(&self, method: &'static str, path: &str, body: Value) -> Result<Value, String> {
        let body = (!body.is_null()).then(|| body.to_string());
        let answer = self.host.request(Request { method, path: path.to_owned(), body }).await;
        answer.map(|text| serde_json::from_str(&text).unwrap()).map_err(|error| error.code().to_owned())
    }

    /// The response to a GET request.
    pub async fn get(&self, path: &str) -> Value {
        self.call("GET", path, Value::Null).await.unwrap()
    }

    /// A private room with these members, which is not encrypted.
    pub async fn create_room(&self, others: &[&Self]) -> RoomId {
        let room = self.call("POST", "/v1/rooms", json!({ "name": "Vault", "visibility": "private" })).await;
        let room = room.unwrap()["id"].as_str().unwrap().parse().unwrap();
        for other in others {
            self.moderate(room, other.user, "invite").await.unwrap();
            other.call("POST", &format!("/v1/rooms/{room}/join"), Value::Null).await.unwrap();
        }
        room
    }

    /// An encrypted private room with these members.
    pub async fn create_encrypted_room(&mut self, others: &[&Self]) -> RoomId {
        let room = self.create_room(others).await;
        let users: Vec<_> = others.iter().map(|other| other.user).collect();
        self.keys.encrypt(room, &users).await.unwrap();
        room
    }

    /// Opens the direct room with another user.
    pub async fn direct_room(&self, with: UserId) -> RoomId {
        let room = self.call("PUT", &format!("/v1/direct/{with}"), Value::Null).await.unwrap();
        room["id"].as_str().unwrap().parse().unwrap()
    }

    /// Applies an action such as `invite` to a user. The error is the code of the refusal.
    pub async fn moderate(&self, room: RoomId, user: UserId, action: &str) -> Result<Value, String> {
        self.call("POST", &format!("/v1/rooms/{room}/members/{user}/{action}"), Value::Null).await
    }

    /// Whether the room's MLS group waits for an MLS commit.
    pub async fn needs_commit(&self, room: RoomId) -> bool {
        self.get(&format!("/v1/rooms/{room}/group")).await["needs_commit"].as_bool().unwrap()
    }

    /// Seals with the newest key, which it makes if the room needs one. A user's texts have to differ.
    pub async fn seal(&mut self, room: RoomId, text: &str) -> Value {
        let body = Body::text(text).unwrap();
        let draft = Draft { id: text.to_owned(), kind: Kind::Message, target: None, body };
        json!(self.keys.seal(room, &draft, true).await.unwrap())
    }

    /// Posts a message and returns its sequence number, or the code of the refusal.
    pub async fn post(&self, room: RoomId, body: Value) -> Result<u64, String> {
        let entry = json!({ "kind": "message", "body": body });
        Ok(self.call("POST", &format!("/v1/rooms/{room}/entries"), entry).await?["seq"].as_u64().unwrap())
    }

    /// Encrypts and posts a text, and returns its sequence number.
    pub async fn say(&mut self, room: RoomId, text: &str) -> u64 {
        let body = self.seal(room, text).await;
        self.post(room, body).await.unwrap()
    }

    /// The texts that it can decrypt among the newest entries.
    pub async fn read(&mut self, room: RoomId) -> Vec<String> {
        let mut page = self.get(&format!("/v1/rooms/{room}/entries?limit=200")).await;
        let entries: Vec<CurrentMessage> = serde_json::from_value(page["entries"].take()).unwrap();
        let texts = self.keys.open(room, &entries).await.unwrap().into_iter().filter_map(|opened| {
            let Opened::Decrypted { body, .. } = opened else { return None };
            Some(json!(body)["text"].as_str()?.to_owned())
        });
        texts.collect()
    }
}
