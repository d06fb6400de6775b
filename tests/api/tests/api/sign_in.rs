//! Single sign-on with a real provider, second factors, and device codes.

mod authenticator;
mod device_codes;
mod imported;
mod joining;
mod provider;
mod provider_faults;
pub(crate) mod provider_health;
mod provider_sessions;
mod reauthentication;
mod requirement;
mod second_factors;
mod single_sign_on;
mod suspension;
mod throttling;

use std::sync::Arc;

use actors::Clock;
use identity::oidc::Provider;
use operations::Policy;
use serde_json::{Value, json};
use store::{Store, drivers::memory::MemoryStore, traits::accounts::AccountState};

use crate::support::rest::{PASSWORD, RestServer, SignedInUser, TestResponse, server_with_providers};

const MINUTE: u64 = 60_000;

async fn server_of(providers: Vec<Provider>) -> RestServer {
    nth_server(0, Arc::new(MemoryStore::new()), providers, Policy::default()).await
}

/// One of several servers on a store. It has random numbers of its own, and its clock shows the real time, as a provider's does.
async fn nth_server(
    number: u64,
    store: Arc<dyn Store>,
    providers: Vec<Provider>,
    policy: Policy,
) -> RestServer {
    let server = server_with_providers(store, providers, policy).await;
    server.random.seek(1_000 + number * 1_000_000);
    server.use_real_time();
    server
}

impl RestServer {
    fn use_real_time(&self) {
        let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
        self.clock.set_error(0);
        self.clock.set_error(now - self.clock.now().cast_signed());
    }

    async fn account_state(&self, person: &SignedInUser) -> AccountState {
        self.store.user(person.id).await.unwrap().unwrap().state
    }

    async fn mail_subjects(&self) -> Vec<String> {
        self.mails().await.into_iter().map(|mail| mail.subject).collect()
    }

    async fn post_json(&self, path: &str, body: Value) -> TestResponse {
        self.post(path).json(body).send().await
    }

    async fn try_password(&self, name: &str, code: Option<&str>) -> TestResponse {
        self.post_json("/v1/sessions", json!({ "name": name, "password": PASSWORD, "code": code })).await
    }

    async fn state_of(&self, person: &SignedInUser) -> String {
        let response = self.get(&format!("/v1/sessions/{}/state", person.device)).send().await;
        response.json()["state"].as_str().unwrap().to_owned()
    }

    async fn methods_of(&self, person: &SignedInUser) -> Value {
        self.get("/v1/me/sign-in").by(person).send().await.expect(200).json()
    }

    /// Asks for a grave action without a password.
    async fn remove_email(&self, person: &SignedInUser) -> TestResponse {
        self.put("/v1/me/email").by(person).json(json!({ "email": "" })).send().await
    }

    async fn is_protected(&self, person: &SignedInUser) -> bool {
        self.store.user(person.id).await.unwrap().unwrap().protected
    }
}
