//! An identity provider, and an authenticator app.

use std::{
    io::{BufRead, BufReader},
    process::{Child, Command, Stdio},
};

use client::{Rest, net::Server as Address, rest::HttpMethod};
use identity::totp::TotpSecret;
use serde_json::{Value, json};

use super::{Server, administrators::done};

/// The OpenID Connect provider in `client-web/test/provider.mjs`. Servers call it `staff`.
pub(crate) struct TestProvider {
    pub(crate) issuer: String,
    process: Child,
}

impl TestProvider {
    pub(crate) fn start() -> Self {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../client-web/test/provider.mjs");
        let mut process =
            Command::new("node").arg(script).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let issuer = BufReader::new(process.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        Self { issuer, process }
    }

    /// The three lines of configuration.
    pub(crate) fn variables(&self) -> [(&str, &str); 3] {
        [
            ("SSO__STAFF__ISSUER", &self.issuer),
            ("SSO__STAFF__CLIENT_ID", "rookery"),
            ("SSO__STAFF__CLIENT_SECRET", "test-secret"),
        ]
    }

    pub(crate) async fn control(&self, name: &str, body: Value) -> Value {
        Rest::new(Address::at(&self.issuer).unwrap())
            .fetch(HttpMethod::POST, &format!("/control/{name}"), Some(body))
            .await
            .unwrap()
    }

    /// Lets the provider redirect to this server.
    pub(crate) async fn register(&self, server: &Server) {
        self.control("client", json!({ "public_url": server.url(), "name": "staff" })).await;
    }

    pub(crate) async fn add_account(&self, name: &str) {
        self.control("account", json!({ "sub": name, "claims": { "preferred_username": name } })).await;
    }

    /// Visits the provider and returns the body for `POST /v1/sessions/sso`. Without a `browser`, the user authenticates again.
    pub(crate) async fn authorize(&self, name: &str, browser: Option<&str>, server: &Server) -> Value {
        let options = browser.is_none().then(|| json!({ "reauthenticate": true }));
        let begun: Value =
            server.rest().fetch(HttpMethod::POST, "/v1/sso/staff/authorizations", options).await.unwrap();
        let mut request =
            self.control("authorize", json!({ "url": begun["url"], "sub": name, "browser": browser })).await;
        (request["provider"], request["secret"]) = ("staff".into(), begun["secret"].clone());
        request
    }

    /// Begins on one server, and completes on another. The user's name is also that of their browser.
    pub(crate) async fn sign_in(&self, name: &str, begins: &Server, completes: &Server) -> Rest {
        self.register(begins).await;
        self.add_account(name).await;
        let request = self.authorize(name, Some(name), begins).await;
        let session =
            completes.rest().fetch(HttpMethod::POST, "/v1/sessions/sso", Some(request)).await.unwrap();
        completes.rest().signed_in(session)
    }
}

impl Drop for TestProvider {
    fn drop(&mut self) {
        // It exits when its standard input is closed, which `wait` does.
        _ = self.process.wait();
    }
}

/// Adds an authenticator app, and returns a recovery code.
pub(crate) async fn add_totp(user: &Rest) -> String {
    let mut request = done(user, "POST /v1/me/second-factor-setups", json!({})).await;
    let shown = done(user, "POST /v1/second-factor/totp", request.clone()).await;
    let secret = data_encoding::BASE32_NOPAD.decode(shown["secret"].as_str().unwrap().as_bytes()).unwrap();
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
    request["code"] = TotpSecret(secret.try_into().unwrap()).code_at(now).into();
    done(user, "PUT /v1/second-factor/totp", request).await["recovery_codes"][0].as_str().unwrap().to_owned()
}
