//! Backends: their keys, their requests, and the tokens that they sign.

use actors::Clock;
use data_encoding::BASE64URL_NOPAD;
use operations::{Principal, backends::KeyWish};
use protocol::RoomId;
use ring::hmac;
use serde_json::{Value, json};
use store::rules::programs::backends::{KeyId, KeyScope};

use super::{
    requests::TestResponse,
    rest::{RestServer, SignedInUser, signed_in},
};

/// A backend with one of its keys.
pub struct TestBackend<'a> {
    server: &'a RestServer,
    pub name: String,
    pub key: String,
    pub key_id: KeyId,
}

impl RestServer {
    /// With a new key that allows everything.
    pub async fn backend(&self, name: &str) -> TestBackend<'_> {
        self.backend_with(name, KeyWish::default()).await
    }

    pub async fn backend_with(&self, name: &str, wish: KeyWish) -> TestBackend<'_> {
        let new = self.operations.backends.create_key(Principal::Operator, name, wish).await.unwrap();
        TestBackend { server: self, name: name.to_owned(), key: new.text, key_id: new.key.id }
    }

    pub async fn exchange(&self, token: &str) -> TestResponse {
        self.post("/v1/sessions/external").json(json!({ "token": token })).send().await
    }
}

pub fn only(scope: KeyScope) -> KeyWish {
    KeyWish { scopes: Some(vec![scope]), ..KeyWish::default() }
}

pub fn sign(secret: &str, header: &Value, claims: &Value) -> String {
    let signed = [header, claims].map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes())).join(".");
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), signed.as_bytes());
    format!("{signed}.{}", BASE64URL_NOPAD.encode(signature.as_ref()))
}

impl TestBackend<'_> {
    /// Sends a request such as `PUT rooms/order-17` under `/v1/backend/`.
    pub async fn ask(&self, request: &str, body: Value) -> TestResponse {
        let (method, path) = request.split_once(' ').unwrap();
        let request = self.server.request(method.parse().unwrap(), &format!("/v1/backend/{path}"));
        request.token(&self.key).json(body).send().await
    }

    /// The same for a request that has to succeed. Null if the answer has no body.
    pub async fn done(&self, request: &str, body: Value) -> Value {
        let answer = self.ask(request, body).await;
        assert!(answer.status.is_success(), "{request}: {}", answer.text);
        serde_json::from_str(&answer.text).unwrap_or_default()
    }

    pub async fn get(&self, path: &str) -> Value {
        self.done(&format!("GET {path}"), Value::Null).await
    }

    pub async fn room(&self, id: &str, members: &[&str]) -> RoomId {
        let room = self.done(&format!("PUT rooms/{id}"), json!({ "members": members })).await;
        room["room_id"].as_str().unwrap().parse().unwrap()
    }

    /// A token for an hour, with these further claims.
    pub fn token(&self, subject: &str, more: &Value) -> String {
        sign(&self.key, &json!({ "alg": "HS256", "typ": "JWT" }), &self.claims(subject, more))
    }

    pub fn claims(&self, subject: &str, more: &Value) -> Value {
        let exp = self.server.clock.now() / 1_000 + 3_600;
        let mut claims = json!({ "iss": self.name, "aud": "rookery", "sub": subject, "exp": exp });
        claims.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap_or_default());
        claims
    }

    pub async fn sign_in(&self, subject: &str) -> SignedInUser {
        signed_in(&self.server.exchange(&self.token(subject, &Value::Null)).await.expect(200))
    }
}
