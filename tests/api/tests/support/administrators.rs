//! Administrators of the server, and their requests.

use operations::{NOTICES_BOT, Principal};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use protocol::RoomId;
use serde_json::{Value, json};

use super::{
    requests::TestResponse,
    rest::{PASSWORD, RestServer, SignedInUser},
};

impl RestServer {
    /// A new user whom the operator has appointed.
    pub async fn administrator(&self, name: &str) -> SignedInUser {
        let user = self.sign_up(name).await;
        self.operations.administrators.appoint(Principal::Operator, user.id).await.unwrap();
        user
    }

    /// Sends a request such as `PUT rooms/…/owner` under `/v1/admin/`, with the caller's password, and without unknown fields.
    pub async fn administer(&self, by: &SignedInUser, request: &str, mut body: Value) -> TestResponse {
        let (method, path) = request.split_once(' ').unwrap();
        body["password"] = PASSWORD.into();
        self.request(method.parse().unwrap(), &format!("/v1/admin/{path}")).by(by).send_known(body).await
    }

    /// The answer to `GET /v1/admin/…`.
    pub async fn admin_get(&self, by: &SignedInUser, path: &str) -> Value {
        self.get(&format!("/v1/admin/{path}")).by(by).send().await.expect(200).json()
    }

    /// A [`column`] of all pages of such a list, sorted. `path` has a query.
    pub async fn admin_pages(&self, by: &SignedInUser, path: &str, pointer: &str) -> Vec<String> {
        let mut page = self.admin_get(by, path).await;
        let mut all = column(&page["items"], pointer);
        while let Some(next) = page["next"].as_str() {
            let cursor = utf8_percent_encode(next, NON_ALPHANUMERIC).to_string();
            page = self.admin_get(by, &format!("{path}&cursor={cursor}")).await;
            all.extend(column(&page["items"], pointer));
        }
        all.sort();
        all
    }

    pub async fn change_settings(&self, by: &SignedInUser, change: Value) -> Value {
        self.administer(by, "PATCH settings", change).await.expect(200).json()
    }

    /// Creates an account with these further fields.
    pub async fn register_with(&self, name: &str, mut fields: Value) -> TestResponse {
        (fields["name"], fields["password"]) = (name.into(), PASSWORD.into());
        self.post("/v1/accounts").json(fields).send().await
    }

    /// The names of a user's rooms, sorted.
    pub async fn room_names(&self, user: &SignedInUser) -> Vec<String> {
        let mut names =
            column(&self.get("/v1/rooms").by(user).send().await.expect(200).json()["items"], "/name");
        names.sort();
        names
    }

    /// The field `notice` of each notice that a user has got.
    pub async fn notices(&self, user: &SignedInUser) -> Vec<Value> {
        let room: RoomId = actors::rooms::direct_room(NOTICES_BOT, user.id);
        if self.store.room(room).await.unwrap().is_none() {
            return Vec::new();
        }
        self.entries_of_kind(user, room, "message")
            .await
            .iter()
            .map(|entry| entry["body"]["notice"].clone())
            .collect()
    }
}

/// The text at this JSON pointer in each item of a list that has one.
pub fn column(items: &Value, pointer: &str) -> Vec<String> {
    items
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|item| Some(item.pointer(pointer)?.as_str()?.to_owned()))
        .collect()
}

/// The field `invite` of a new account, for this link.
pub fn invite_in(url: &Value) -> Value {
    let mut parts = url.as_str().unwrap().rsplit('/');
    let (secret, room) = (parts.next().unwrap(), parts.next().unwrap());
    json!({ "room": room, "secret": secret })
}

/// The last part of a link.
pub fn token_in(url: &str) -> &str {
    url.rsplit('/').next().unwrap()
}
