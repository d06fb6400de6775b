//! What the administrators' health page says of providers.

use std::{sync::Arc, time::Duration};

use operations::{
    Policy,
    administration::problems::{ClusterHealth, HealthSource},
    credentials::resumption::SessionState,
    mail::Mail,
};
use serde_json::json;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{
    MINUTE, nth_server,
    provider::{TestProvider, staff_and_leads},
    server_of,
};
use crate::support::{
    administrators::column,
    eventually_async,
    rest::{PASSWORD, RestServer, signed_in},
};

pub(crate) struct HealthyCluster;

#[async_trait::async_trait]
impl HealthSource for HealthyCluster {
    async fn cluster(&self) -> ClusterHealth {
        ClusterHealth::default()
    }

    async fn send_now(&self, _: Mail) -> Result<(), String> {
        Ok(())
    }
}

#[tokio::test]
async fn health_shows_open_registration_an_outage_and_a_wrong_secret() {
    let provider = TestProvider::start("staff").await;
    let source: Arc<dyn HealthSource> = Arc::new(HealthyCluster);
    let server = server_of(vec![provider.with(staff_and_leads)]).await;
    server.operations.administration.set_health_source(Arc::downgrade(&source));
    let boss = server.administrator("boss").await;
    let problems = async || column(&server.admin_get(&boss, "health").await["problems"], "/code");
    // On a busy machine, a slow provider may count as down.
    eventually_async("registration is open", async || problems().await == ["open_registration"]).await;
    server.change_settings(&boss, json!({ "registration": "invited" })).await;
    provider.control("down", json!({ "is_down": true })).await;
    assert_eq!(problems().await, ["provider_down"]);
    provider.control("down", json!({ "is_down": false })).await;
    eventually_async("the provider is back", async || problems().await.is_empty()).await;

    let server = server_of(vec![provider.with(|settings| settings.client_secret += "x")]).await;
    server.operations.administration.set_health_source(Arc::downgrade(&source));
    let health = server.admin_get(&server.administrator("boss").await, "health").await;
    assert_eq!(health["providers_down"], json!(["staff"]));
}

#[tokio::test]
async fn after_the_last_provider_is_removed_its_sessions_end_and_health_names_what_is_left() {
    let watch = |server: &RestServer| {
        Arc::clone(&server.operations.sign_in)
            .watch_provider_sessions(Duration::from_millis(160), CancellationToken::new())
    };
    let never = server_of(Vec::new()).await;
    timeout(Duration::from_secs(30), watch(&never)).await.expect("there is nothing to check");

    let provider = TestProvider::start("staff").await;
    let source: Arc<dyn HealthSource> = Arc::new(HealthyCluster);
    let before = server_of(vec![provider.plain()]).await;
    let (boss, ann) = (before.administrator("boss").await, provider.new_user(&before, "ann", &[]).await);
    before.change_settings(&boss, json!({ "require_sso": true })).await;
    before.operations.administration.set_health_source(Arc::downgrade(&source));
    assert_eq!(before.admin_get(&boss, "health").await["accounts_without_provider"], json!([]));

    let server = nth_server(1, before.store.clone(), Vec::new(), Policy::default()).await;
    server.operations.administration.set_health_source(Arc::downgrade(&source));
    server.clock.advance(25 * 60 * MINUTE);
    server
        .post_json("/v1/sessions", json!({ "name": "boss", "password": PASSWORD }))
        .await
        .refused("forbidden");
    let (link, _) = server.operations.sign_in.create_sign_in_link(boss.id).await.unwrap();
    let boss =
        signed_in(&server.post_json("/v1/sessions/token", json!({ "token": link.rsplit('/').next() })).await);
    let health = server.admin_get(&boss, "health").await;
    assert_eq!(column(&health["problems"], "/code"), ["sso_unenforced", "provider_removed"]);
    assert_eq!(column(&health["accounts_without_provider"], "/name"), ["ann"]);
    let has_expired =
        async || server.operations.credentials.session_state(ann.device).await == Ok(SessionState::Expired);
    assert!(!has_expired().await);
    tokio::select! {
        () = watch(&server) => panic!("the check has stopped"),
        () = eventually_async("the session has expired", has_expired) => {}
    }

    server.change_settings(&boss, json!({ "require_sso": false })).await;
    server.administer(&boss, &format!("POST users/{}/unlink", ann.id), json!({})).await.expect(204);
    assert_eq!(server.admin_get(&boss, "health").await["problems"], json!([]));
}

#[tokio::test]
async fn health_finds_an_account_that_an_earlier_server_creates_within_ten_minutes() {
    let provider = TestProvider::start("staff").await;
    let source: Arc<dyn HealthSource> = Arc::new(HealthyCluster);
    let before = server_of(vec![provider.plain()]).await;
    before.administrator("boss").await;
    let server = nth_server(1, before.store.clone(), Vec::new(), Policy::default()).await;
    server.operations.administration.set_health_source(Arc::downgrade(&source));
    let named = async || {
        let health = server.admin_get(&server.sign_in("boss").await, "health").await;
        column(&health["accounts_without_provider"], "/name")
    };
    assert!(named().await.is_empty());
    provider.new_user(&before, "ann", &[]).await;
    server.clock.advance(9 * MINUTE);
    assert!(named().await.is_empty(), "the result of the search is kept");
    server.clock.advance(MINUTE);
    assert_eq!(named().await, ["ann"]);
}
