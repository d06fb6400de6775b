//! What the administrators' health page says of providers.

use std::sync::Arc;

use operations::{
    mail::Mail,
    server::health::{ClusterHealth, HealthSource},
};
use serde_json::json;

use super::{
    provider::{TestProvider, staff_and_leads},
    server_of,
};
use crate::support::{administrators::column, eventually_async};

struct HealthyCluster;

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
    server.operations.set_health_source(Arc::downgrade(&source));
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
    server.operations.set_health_source(Arc::downgrade(&source));
    let health = server.admin_get(&server.administrator("boss").await, "health").await;
    assert_eq!(health["providers_down"], json!(["staff"]));
}
