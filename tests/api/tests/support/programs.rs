//! Creates bots and incoming webhooks, and reads what they have sent.

use std::fmt::Display;

use protocol::RoomId;
use serde_json::{Value, json};

use super::rest::{ORIGIN, RestServer, SECURE_ORIGIN, SignedInUser, TestResponse};

impl RestServer {
    /// Ann, who owns a private room.
    pub async fn ann_and_room(&self) -> (SignedInUser, RoomId) {
        let ann = self.sign_up("ann").await;
        let room = self.create_room(&ann, json!({ "name": "Ovens", "visibility": "private" })).await;
        (ann, room)
    }

    /// A new user, who is invited and joins.
    pub async fn new_member(&self, admin: &SignedInUser, room: RoomId, name: &str) -> SignedInUser {
        let member = self.sign_up(name).await;
        self.post(&format!("/v1/rooms/{room}/members/{}/invite", member.id))
            .by(admin)
            .send()
            .await
            .expect(204);
        self.join(&member, room).await;
        member
    }

    /// Returns the path of the webhook's address.
    pub async fn create_hook(&self, admin: &SignedInUser, room: RoomId) -> String {
        let made = self.post(&format!("/v1/rooms/{room}/hooks")).by(admin).json(json!({ "name": "Alerts" }));
        path_of(&made.send().await.expect(201).json()["url"])
    }

    /// A bot with a token of these rights.
    pub async fn create_bot(&self, owner: &SignedInUser, name: &str, rights: Value) -> SignedInUser {
        let bot =
            self.post("/v1/bots").by(owner).json(json!({ "name": name })).send().await.expect(201).json();
        let (id, name) = (bot["id"].as_str().unwrap().parse().unwrap(), name.to_owned());
        self.create_token(owner, &SignedInUser { id, name, refresh: String::new(), ..owner.clone() }, rights)
            .await
    }

    /// The same bot with another token.
    pub async fn create_token(
        &self,
        owner: &SignedInUser,
        bot: &SignedInUser,
        rights: Value,
    ) -> SignedInUser {
        let made = self
            .post(&format!("/v1/bots/{}/tokens", bot.id))
            .by(owner)
            .json(rights)
            .send()
            .await
            .expect(201)
            .json();
        let (device, token) =
            (made["id"].as_str().unwrap().parse().unwrap(), made["token"].as_str().unwrap().to_owned());
        SignedInUser { device, token, ..bot.clone() }
    }

    pub async fn add_bot(&self, owner: &SignedInUser, bot: &SignedInUser, room: RoomId) {
        self.put(&format!("/v1/bots/{}/rooms/{room}", bot.id)).by(owner).send().await.expect(204);
    }

    /// Kicks, bans or mutes a member, or undoes that.
    pub async fn moderate(
        &self,
        by: &SignedInUser,
        room: RoomId,
        user: impl Display,
        action: &str,
    ) -> TestResponse {
        self.post(&format!("/v1/rooms/{room}/members/{user}/{action}")).by(by).send().await
    }

    pub async fn change_room(&self, by: &SignedInUser, room: RoomId, change: Value) {
        self.patch(&format!("/v1/rooms/{room}")).by(by).json(change).send().await.expect(200);
    }

    pub async fn send_entry(&self, by: &SignedInUser, room: RoomId, entry: Value) -> TestResponse {
        self.post(&format!("/v1/rooms/{room}/entries")).by(by).json(entry).send().await
    }

    /// The newest entries of this kind.
    pub async fn entries_of_kind(&self, reader: &SignedInUser, room: RoomId, kind: &str) -> Vec<Value> {
        let page = self
            .get(&format!("/v1/rooms/{room}/entries?limit=200"))
            .by(reader)
            .send()
            .await
            .expect(200)
            .json();
        page["entries"].as_array().unwrap().iter().filter(|entry| entry["kind"] == kind).cloned().collect()
    }
}

/// The path of an address on the test's server.
pub fn path_of(url: &Value) -> String {
    let url = url.as_str().unwrap();
    url.strip_prefix(ORIGIN).or(url.strip_prefix(SECURE_ORIGIN)).unwrap().to_owned()
}
