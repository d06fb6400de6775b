//! Outgoing webhooks. Each has a position in the log of its room, and a task on the node that owns the room, which delivers
//! what lies behind it. Nothing waits in memory.
//!
//! While a room moves, two nodes may deliver. Each sends an event only after the one before was taken, so the receiver may get
//! an event again, but never before it has got all earlier ones.
//!
//! In reading order: this file, which starts and ends the tasks; `worker`, one of them; `event`, what it sends; `retry`.

mod event;
mod retry;
mod worker;

use std::{collections::HashMap, sync::Arc, time::Duration};

use store::{StoreError, rules::programs::integrations::ListedHook, traits::documents::Records};
use tokio::{sync::Notify, time::timeout};
use tokio_util::{sync::CancellationToken, task::AbortOnDropHandle};

use self::worker::HookWorker;
pub use self::{retry::RetryPolicy, worker::OutgoingParts};

/// Between two looks at the list of webhooks. After this time a node notices what was changed on another one, and which rooms have
/// come to it.
const LIST_INTERVAL: Duration = Duration::from_secs(3);

/// The outgoing webhooks of this node's rooms.
pub struct OutgoingHooks {
    parts: OutgoingParts,
    list_changed: Notify,
}

impl OutgoingHooks {
    /// Nothing is delivered before [`Self::run`].
    pub fn new(parts: OutgoingParts) -> Arc<Self> {
        Arc::new(Self { parts, list_changed: Notify::new() })
    }

    /// A [`ListedHook`] was changed on this node.
    pub fn list_changed(&self) {
        self.list_changed.notify_one();
    }

    /// Delivers until `stop`.
    pub async fn run(self: Arc<Self>, stop: CancellationToken) {
        let mut workers = HashMap::new();
        let deliver = async {
            loop {
                if let Err(error) = self.assign(&mut workers).await {
                    tracing::warn!(%error, "can't read the list of outgoing webhooks: trying again");
                }
                // The time is over or the list has changed: either way it is read again.
                let _ = timeout(LIST_INTERVAL, self.list_changed.notified()).await;
            }
        };
        stop.run_until_cancelled(deliver).await;
    }

    /// Keeps one task for each webhook of this node. One that has stopped stays so until its entry in the list changes.
    async fn assign(
        &self,
        workers: &mut HashMap<ListedHook, AbortOnDropHandle<()>>,
    ) -> Result<(), StoreError> {
        let listed = Records::<ListedHook>::new(&*self.parts.store).list(0).await?;
        let mut before = std::mem::take(workers);
        for hook in listed.into_iter().filter(|hook| self.parts.rooms.is_local(hook.room)) {
            let start =
                || AbortOnDropHandle::new(tokio::spawn(HookWorker::new(self.parts.clone(), hook).run()));
            workers.insert(hook, before.remove(&hook).unwrap_or_else(start));
        }
        Ok(())
    }
}
