//! A server that stops stores its unfinished notifications. Another server of the cluster continues them, or else the next one that
//! starts.

use std::{future::pending, sync::Arc, time::Duration};

use actors::{PeerId, committed::CommittedRange};
use futures_util::{StreamExt, stream};
use protocol::Millis;
use serde::{Deserialize, Serialize};
use store::{
    StoreError,
    rules::programs::integrations::RecordId,
    traits::{
        documents::{Lifetime, Record, Records},
        kinds::kind,
    },
};
use tokio::time::{Instant, sleep};

use super::{CONCURRENT_LOOKUPS, Notifier, broadcasts::Broadcast, candidates::Candidate, intake::Intake};
use crate::web_push::TTL;

/// The parent of all these documents. The server on which it is placed continues them.
const SLOT: u128 = 0;
/// Pieces of work in one document.
const PER_DOCUMENT: usize = 200;
/// How often a server looks, in memory, whether the cluster has changed.
const TICK: Duration = Duration::from_secs(2);

/// Its JSON is a stored format. It has no text of a message: rights, deletions and read marks are checked when a notification is sent.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct UnsentNotifications {
    id: RecordId,
    stored_at: Millis,
    work: Vec<Work>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Work {
    Candidate(Candidate),
    Broadcast(Broadcast),
    Range(CommittedRange),
}

impl Record for UnsentNotifications {
    kind! {
        name: "unsent_notifications", owner: Server, retention: Expiring, since: V0_4, other_users: IdsStay,
        restore: AsInBackup("the work is checked again before it is done"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (SLOT, self.id.as_u128())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime { from: self.stored_at, until: self.stored_at + TTL.as_millis() as Millis })
    }
}

impl Notifier {
    /// To be called when all tasks have ended.
    pub(super) async fn store_unsent(&self, intake: Intake) {
        self.retries.take_all().into_iter().for_each(|candidate| _ = self.put_waiting(candidate));
        let waiting = std::mem::take(&mut *self.waiting());
        let batches = intake.batches.into_iter().chain(self.queue.take_batches());
        batches.for_each(|batch| self.queue.push_range(batch.into_range()));
        let ranges = intake.ranges.into_iter().chain(self.queue.take_ranges());
        let work: Vec<Work> = (waiting.into_values().chain(intake.candidates).map(Work::Candidate))
            .chain(self.broadcasts.take_all().into_iter().map(Work::Broadcast))
            .chain(ranges.map(Work::Range))
            .collect();
        let store = |part| async move {
            if let Err(error) = self.store_document(part).await {
                self.give_up(part.len(), error);
            }
        };
        stream::iter(work.chunks(PER_DOCUMENT)).for_each_concurrent(CONCURRENT_LOOKUPS, store).await;
    }

    async fn store_document(&self, work: &[Work]) -> Result<(), StoreError> {
        let stored_at = self.clock.now();
        // Each piece of work is in one document of one server.
        let hash = blake3::hash(&serde_json::to_vec(&(stored_at, work)).expect("it has string keys"));
        let id = RecordId::from_u128(u128::from_be_bytes(std::array::from_fn(|at| hash.as_bytes()[at])));
        self.documents().create(&UnsentNotifications { id, stored_at, work: work.to_vec() }).await.map(drop)
    }

    /// Continues stored work when this server becomes responsible for it, and whenever another server has left. Never returns.
    pub(super) async fn resume_forever(self: &Arc<Self>) {
        // `None` while another server is responsible.
        let mut known: Option<Arc<[PeerId]>> = None;
        loop {
            let others = self.rooms.is_home(SLOT).then(|| self.rooms.other_nodes());
            let is_due = others.as_ref().is_some_and(|others| {
                known.as_ref().is_none_or(|known| known.iter().any(|peer| !others.contains(peer)))
            });
            known = others;
            if is_due {
                let stored = self.look_up(|| async { Ok(self.documents().list_all(SLOT).await?) }).await;
                for document in stored.unwrap_or_default() {
                    self.resume(document).await;
                }
            }
            if self.rooms.is_alone() {
                return pending().await;
            }
            sleep(TICK).await;
        }
    }

    async fn resume(self: &Arc<Self>, document: UnsentNotifications) {
        let key = document.key();
        for work in document.work {
            match work {
                Work::Candidate(candidate) => self.add(candidate, Instant::now(), self.free_place().await),
                Work::Broadcast(broadcast) => self.broadcasts.add(broadcast),
                Work::Range(range) => self.queue.push_range(range),
            }
        }
        self.look_up(|| async { Ok(self.documents().delete(key).await?) }).await;
    }

    fn documents(&self) -> Records<'_, UnsentNotifications> {
        Records::new(&*self.store)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_format_stays_the_same() {
        let stored = include_str!("../../fixtures/unsent-notifications.json");
        let document: UnsentNotifications = serde_json::from_str(stored).unwrap();
        assert_eq!(serde_json::to_string(&document).unwrap(), stored.trim());
    }
}
