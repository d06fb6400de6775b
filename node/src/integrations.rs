//! Assembles webhooks, commands and previews of links.

use std::sync::Arc;

use actors::Rooms;
use anyhow::{Context, Result};
use integrations::{
    Feeds, HookCounters, Integrations, MessageHooks, OutgoingHooks, OutgoingParts, PreviewParts, Previews,
    Receivers, RetryPolicy,
};
use outbound::GuardedClient;

use crate::{context::NodeContext, notifications::outbound_settings};

/// Nothing is delivered before [`OutgoingHooks::run`].
///
/// # Errors
/// When the configuration of outgoing requests is invalid.
pub(crate) fn start(node: &NodeContext, rooms: &Rooms) -> Result<Integrations> {
    let NodeContext { config, store, clock, random, .. } = node.clone();
    let (shared, networks) = (outbound_settings(&config)?, config.webhooks.networks()?);
    let own_networks = Arc::new(move |address| networks.iter().any(|network| network.contains(address)));
    let client = GuardedClient::new(&Receivers::client_settings(own_networks, shared.clone()))
        .context("outbound.ca_file")?;
    let receivers = Receivers::new(client.clone(), clock.clone());
    let counters = Arc::<HookCounters>::default();
    rooms.set_hook_caller(MessageHooks::new(store.clone(), receivers.clone(), clock.clone()));
    let parts = OutgoingParts {
        store: store.clone(),
        rooms: rooms.clone(),
        receivers: receivers.clone(),
        clock: clock.clone(),
        counters: counters.clone(),
        retries: RetryPolicy::default(),
    };
    let (outgoing, feeds) = (OutgoingHooks::new(parts.clone()), Feeds::new(parts));
    let previews = if config.previews.enabled {
        let (client, blocked) =
            (client.with_settings(&Previews::client_settings(shared)), config.previews.blocked()?);
        Some(Previews::new(PreviewParts { store, client, blocked, clock, random }))
    } else {
        None
    };
    Ok(Integrations { receivers, outgoing, feeds, previews, counters })
}
