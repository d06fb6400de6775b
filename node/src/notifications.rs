//! Starts the notifications of users who are not connected.

use std::sync::Arc;

use actors::Actors;
use anyhow::{Context, Result};
use operations::credentials::CredentialService;
use outbound::{GuardedClient, OutboundSettings};
use push::{Fcm, Notifier, NotifierSettings, OpenKey, VapidKey, WebPush};
use store::traits::notifications::PUSH_KEY;

use crate::{config::Config, context::NodeContext, settings};

/// Running notifications.
#[derive(Default)]
pub(crate) struct Notifications {
    /// The public key for subscriptions; `None` if this server sends no notifications.
    pub(crate) public_key: Option<String>,
    /// Whether this server sends notifications through FCM.
    pub(crate) has_fcm: bool,
    /// For metrics.
    pub(crate) notifier: Option<Arc<Notifier>>,
}

impl Notifications {
    /// Starts them, unless the configuration switches them off. Without the key in the database, the server works without
    /// notifications.
    ///
    /// # Errors
    /// When the configuration of outgoing requests is invalid, or the store is unavailable.
    pub(crate) async fn start(
        node: &NodeContext,
        auth: &Arc<CredentialService>,
        actors: &Actors,
    ) -> Result<Self> {
        let NodeContext { config, store, clock, tasks, stop, .. } = node;
        if !config.push.enabled {
            return Ok(Self::default());
        }
        let client = client(config)?;
        let key = VapidKey::from_pkcs8(&auth.server_key(PUSH_KEY, VapidKey::generate).await?)?;
        let public_key = Some(key.public());
        let fcm = config.push.fcm_urls()?;
        let fcm =
            fcm.map(|urls| Fcm::new(&client, urls, store.clone(), clock.clone(), open_key(auth.clone())));
        let has_fcm = fcm.is_some();
        let push = WebPush::new(client, key, contact(config));
        let settings = NotifierSettings::default();
        let notifier = Notifier::new(store.clone(), actors, clock.clone(), push, fcm, settings, stop.clone());
        tasks.spawn(Arc::clone(&notifier).run());
        Ok(Self { public_key, has_fcm, notifier: Some(notifier) })
    }
}

fn open_key(auth: Arc<CredentialService>) -> OpenKey {
    Box::new(move |backend, sealed| {
        let auth = Arc::clone(&auth);
        Box::pin(async move { auth.open_fcm_key(backend, sealed).await })
    })
}

/// The client for requests to push services.
pub(crate) fn client(config: &Config) -> Result<GuardedClient> {
    GuardedClient::new(&outbound_settings(config)?).context("outbound.ca_file")
}

/// What `[outbound]` says.
pub(crate) fn outbound_settings(config: &Config) -> Result<OutboundSettings> {
    let networks = config.outbound.networks()?;
    let ca_file = Some(config.outbound.ca_file.clone()).filter(|file| !file.as_os_str().is_empty());
    Ok(OutboundSettings {
        allowed: Arc::new(move |address| networks.iter().any(|network| network.contains(address))),
        ca_file,
        proxy: config.outbound.proxy()?,
        per_second: config.outbound.requests_per_host_per_second,
        ..OutboundSettings::default()
    })
}

/// The URL under which push services reach the operator. Some take no notifications without one.
fn contact(config: &Config) -> Option<String> {
    let public = || Some(settings::public_url(&config.listen)).filter(|url| url.starts_with("https://"));
    Some(config.push.contact.clone()).filter(|contact| !contact.is_empty()).or_else(public)
}
