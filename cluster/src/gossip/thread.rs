//! The gossip thread: it runs chitchat, and restarts it after a failure.
//!
//! An instance consists of chitchat's task and the loop beside it. Either may fail, because of a defect or because a
//! member published something invalid. The next instance needs a higher generation, since other nodes ignore what an
//! earlier one writes again from the start. To them it looks like a restart of the node: the view's `me` changes, and
//! [`super::GossipEvent::Restarted`] reports it.

use std::{io, sync::Arc, thread, time::Duration};

use tokio::{runtime, time::Instant};

use super::{
    InvalidEntry,
    announcement::{self, NodeLoad, NodeMetadata, NodeState},
    instance::{self, InstanceEnd},
    local_keys::LocalKeys,
    metrics::count,
    state::GossipCore,
};
use crate::NodeName;

/// Longest pause before a restart, after several short-lived instances.
const MAX_RESTART_PAUSE: Duration = Duration::from_secs(5);

/// An instance that ran for longer than this was stable: the next pause is short again.
const STABLE_AFTER: Duration = Duration::from_secs(10);

/// Time limit for pending DNS lookups when the thread ends.
const RESOLVER_TIMEOUT: Duration = Duration::from_millis(100);

/// Starts the thread.
pub(super) fn start(core: Arc<GossipCore>) -> io::Result<()> {
    let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
    let run = move || {
        let _ended = core.shared.ended.clone().drop_guard();
        runtime.block_on(run_instances(&core));
        runtime.shutdown_timeout(RESOLVER_TIMEOUT);
    };
    thread::Builder::new().name("gossip".into()).spawn(run).map(drop)
}

/// The keys that a node publishes when it starts.
pub(super) fn initial_keys(meta: &NodeMetadata) -> Result<LocalKeys, InvalidEntry> {
    let mut keys = LocalKeys::default();
    keys.put(announcement::META, announcement::text(meta))?;
    keys.put(announcement::STATE, NodeState::Joining.as_str().to_owned())?;
    keys.put(announcement::LOAD, announcement::text(&NodeLoad::default()))?;
    Ok(keys)
}

async fn run_instances(core: &Arc<GossipCore>) {
    let (mut me, interval) = (core.settings.name.clone(), core.settings.interval);
    let mut pause = interval;
    loop {
        let started_at = Instant::now();
        // Runs in its own task, so that a panic ends only this instance.
        let ended = tokio::spawn(instance::run(core.clone(), me.clone())).await;
        match ended {
            Ok(InstanceEnd::Stopped) => return,
            Ok(InstanceEnd::Failed(error)) => tracing::error!(%error, "gossip failed"),
            Err(error) => tracing::error!(%error, "gossip panicked"),
        }
        count(&core.metrics.restarts);
        pause =
            if started_at.elapsed() > STABLE_AFTER { interval } else { (pause * 2).min(MAX_RESTART_PAUSE) };
        tokio::select! {
            () = core.shared.stop.cancelled() => return,
            () = tokio::time::sleep(pause) => {}
        }
        // Not by the clock: the next start of the process has to exceed it, also if the clock is set back.
        let next = NodeName::new(me.id(), me.generation().saturating_add(1))
            .expect("the id comes from a valid name");
        core.set_generation(std::mem::replace(&mut me, next.clone()), next);
    }
}
