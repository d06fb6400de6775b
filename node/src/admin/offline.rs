//! Runs the parts of a server that admin commands need, without a server.

use std::time::Duration;

use anyhow::Result;
use telemetry::Tracer;

use super::service::AdminService;
use crate::{
    clock_check::ClockCheck, config::Config, context::NodeContext, file_storage, message_search, stores,
};

/// Time limit for rooms to stop afterwards.
const STOP: Duration = Duration::from_secs(5);

/// Runs `work` on the configured database, and with the search index if `needs_index`.
pub(super) async fn run<T>(
    config: &Config,
    needs_index: bool,
    work: impl AsyncFnOnce(&AdminService) -> Result<T>,
) -> Result<T> {
    let node = NodeContext::new(config.clone(), stores::open_or_create(config).await?, Tracer::off());
    let clock_check = ClockCheck::new(node.store.clone(), node.clock.clone(), &config.cluster).await?;
    clock_check.check_only().await?;
    let auth = node.start_auth().await?;
    let actors = node.start_actors(None).await?;
    let files = file_storage::start(&node, &auth, &actors.rooms).await?;
    let search = if needs_index { message_search::start(&node, &actors.rooms)? } else { None };
    let operations = node.operations(&actors, auth, None, Vec::new(), search.as_ref());
    let result = work(&AdminService::new(&node, clock_check, operations, files)).await;
    actors.stop(STOP).await;
    result
}
