//! Administrators of the server, and their requests.

use client::{
    Rest,
    rest::{Answer, HttpMethod},
};
use serde_json::Value;

use super::{PASSWORD, Server};

impl Server {
    /// A new user whom `rookery admin` has appointed.
    pub(crate) async fn administrator(&self, name: &str) -> Rest {
        let user = self.user(name).await;
        self.admin(&["appoint", name], "");
        user
    }
}

/// Sends a request such as `PUT /v1/admin/…`. A body gets the caller's password if the route takes one.
pub(crate) async fn ask(by: &Rest, request: &str, body: Value) -> Answer {
    let (method, path) = request.split_once(' ').unwrap();
    let method: HttpMethod = method.parse().unwrap();
    let send = async |body| by.call(method.clone(), path, body).await.unwrap();
    if !body.is_object() {
        return send(None).await;
    }
    let mut confirmed = body.clone();
    confirmed["password"] = PASSWORD.into();
    match send(Some(confirmed)).await {
        refused if refused.body["detail"] == "unknown fields: password" => send(Some(body)).await,
        answer => answer,
    }
}

/// The same for a request that has to succeed.
pub(crate) async fn done(by: &Rest, request: &str, body: Value) -> Value {
    let answer = ask(by, request, body).await;
    assert!((200..300).contains(&answer.status), "{request}: {}", answer.body);
    answer.body
}
