//! The OpenID Connect provider in `client-web/test/provider.mjs`, as a process, and the way of a browser through it.

use std::{
    io::{BufRead, BufReader},
    process::{Child, Command, Stdio},
    time::Duration,
};

use identity::oidc::{Provider, ProviderSettings, outbound_settings};
use outbound::{GuardedClient, OutboundSettings};
use serde_json::{Value, json};
use store::traits::kinds::SLOTS;
use tokio_util::sync::CancellationToken;

use crate::support::rest::{RestServer, SECURE_ORIGIN, SignedInUser, TestResponse, signed_in};

pub(super) struct TestProvider {
    name: &'static str,
    pub(super) issuer: String,
    client: GuardedClient,
    process: Child,
}

impl TestProvider {
    pub(super) async fn start(name: &'static str) -> Self {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../client-web/test/provider.mjs");
        let mut process =
            Command::new("node").arg(script).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let issuer = BufReader::new(process.stdout.take().unwrap())
            .lines()
            .next()
            .expect("`make web` installs its package")
            .unwrap();
        let patient = OutboundSettings {
            timeout: Duration::from_secs(60),
            ..outbound_settings(&OutboundSettings::default())
        };
        let provider = Self { name, issuer, client: GuardedClient::new(&patient).unwrap(), process };
        provider.configure(json!({})).await;
        provider
    }

    /// Changes how the provider treats the client.
    pub(super) async fn configure(&self, mut options: Value) {
        (options["public_url"], options["name"]) = (SECURE_ORIGIN.into(), self.name.into());
        self.control("client", options).await;
    }

    pub(super) async fn control(&self, name: &str, body: Value) -> Value {
        let request =
            http::Request::post(format!("{}/control/{name}", self.issuer)).body(body.to_string().into());
        let response = self.client.send((), request.unwrap()).await.unwrap();
        assert_eq!(response.status(), 200, "{name}: {:?}", response.body());
        serde_json::from_slice(response.body()).unwrap()
    }

    pub(super) async fn account(&self, sub: &str, claims: Value) {
        self.control("account", json!({ "sub": sub, "claims": claims })).await;
    }

    /// The provider as a server is configured for it.
    pub(super) fn with(&self, change: impl FnOnce(&mut ProviderSettings)) -> Provider {
        let mut settings = ProviderSettings {
            name: self.name.into(),
            label: self.name.into(),
            issuer: self.issuer.clone(),
            client_id: "rookery".into(),
            client_secret: "test-secret".into(),
            redirect_uri: format!("{SECURE_ORIGIN}/v1/sso/{}/callback", self.name),
            groups_claim: "groups".into(),
            ..ProviderSettings::default()
        };
        change(&mut settings);
        Provider::new(settings, self.client.clone())
    }

    pub(super) fn plain(&self) -> Provider {
        self.with(|_| {})
    }

    /// Signs in at the provider in a new browser, and returns the request with which the page completes the sign-in.
    pub(super) async fn visit(&self, server: &RestServer, sub: &str) -> Value {
        let begun = server.post(&format!("/v1/sso/{}/authorizations", self.name)).send().await;
        self.follow(server, begun, sub).await
    }

    /// The same with these options, in a browser that keeps its cookies. `sub` signs in only if the provider asks.
    pub(super) async fn visit_in(
        &self,
        browser: &str,
        server: &RestServer,
        sub: &str,
        options: Value,
    ) -> Value {
        let begun = server.post_json(&format!("/v1/sso/{}/authorizations", self.name), options).await;
        self.follow_in(Some(browser), server, begun, sub).await
    }

    /// The number of requests to the token endpoint.
    pub(super) async fn token_requests(&self) -> u64 {
        self.control("stats", json!({})).await["token"].as_u64().unwrap()
    }

    /// Creates a user at the provider, and signs them in.
    pub(super) async fn new_user(&self, server: &RestServer, name: &str, groups: &[&str]) -> SignedInUser {
        self.account(name, claims(name, groups)).await;
        self.sign_in(server, name).await
    }

    pub(super) async fn try_sign_in(&self, server: &RestServer, sub: &str) -> TestResponse {
        server.post_json("/v1/sessions/sso", self.visit(server, sub).await).await
    }

    pub(super) async fn sign_in(&self, server: &RestServer, sub: &str) -> SignedInUser {
        signed_in(&self.try_sign_in(server, sub).await.expect(200))
    }

    /// The same round trip for a user who is signed in.
    pub(super) async fn visit_for(
        &self,
        purpose: &str,
        server: &RestServer,
        person: &SignedInUser,
        sub: &str,
    ) -> TestResponse {
        let path = format!("/v1/me/sso/{}/authorizations", self.name);
        let begun = server.post(&path).by(person).json(json!({ "purpose": purpose })).send().await;
        server
            .post("/v1/me/sso/responses")
            .by(person)
            .json(self.follow(server, begun, sub).await)
            .send()
            .await
    }

    /// Posts a logout token, as the provider would.
    pub(super) async fn log_out(&self, server: &RestServer, token: &Value) -> TestResponse {
        let form = format!("logout_token={}", token["logout_token"].as_str().unwrap());
        server.post(&format!("/v1/sso/{}/logout", self.name)).raw(form).send().await
    }

    async fn follow(&self, server: &RestServer, begun: TestResponse, sub: &str) -> Value {
        self.follow_in(None, server, begun, sub).await
    }

    pub(super) async fn follow_in(
        &self,
        browser: Option<&str>,
        server: &RestServer,
        begun: TestResponse,
        sub: &str,
    ) -> Value {
        let begun = begun.expect(201).json();
        let back =
            self.control("authorize", json!({ "url": begun["url"], "sub": sub, "browser": browser })).await;
        let callback = format!("/v1/sso/{}/callback?{}", self.name, back["response"].as_str().unwrap());
        let redirect = server.get(&callback).send().await.expect(303);
        let page = format!("{SECURE_ORIGIN}/#/sso/{}?", self.name);
        let response = redirect.headers["location"].to_str().unwrap().strip_prefix(&page).unwrap();
        json!({ "provider": self.name, "secret": begun["secret"], "response": response })
    }
}

impl Drop for TestProvider {
    fn drop(&mut self) {
        // It exits when its standard input is closed, which `wait` does.
        _ = self.process.wait();
    }
}

/// The claims of a user with a verified address at `example.org`.
pub(super) fn claims(name: &str, groups: &[&str]) -> Value {
    json!({ "email": format!("{name}@example.org"), "email_verified": true, "groups": groups })
}

/// Admits the group `staff`, and makes the group `leads` administrators.
pub(super) fn staff_and_leads(settings: &mut ProviderSettings) {
    (settings.groups, settings.admin_groups) = (vec!["staff".into()], vec!["leads".into()]);
}

/// One round of checks. Those within a second of the last one are skipped.
pub(super) async fn check(server: &RestServer) {
    server.clock.advance(1_000);
    for slot in 0..SLOTS {
        server
            .operations
            .sign_in
            .check_provider_sessions(slot, Duration::from_secs(2), Duration::ZERO, &CancellationToken::new())
            .await
            .unwrap();
    }
}
