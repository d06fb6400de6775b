//! Finds the jobs that other processes have stored: after a crash, nobody else has a timer for them.

use std::time::Duration;

use actors::Rooms;
use store::{
    StoreError,
    documents::{Record, Records},
    encryption::KeyCheck,
    integrations::RecordId,
    kinds::SLOTS,
};
use tokio::time::{Instant, sleep};

use super::{JobQueue, job::RECURRING};

/// How often a server looks, in memory, whether the cluster has changed.
const TICK: Duration = Duration::from_secs(2);
/// Between two scans of a slot while the cluster does not change.
const IDLE_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// Before the first run of a recurring job, in a database that has never had it.
const FIRST_RUN: Duration = Duration::from_secs(10 * 60);
/// Release `8844b0a6` stored a key check before the change that needs it, and waited this long.
const KEY_CHECK_DELAY: Duration = Duration::from_secs(15);

impl JobQueue {
    /// Scans all slots at the start and whenever a server has joined or left, and otherwise only those that are placed here.
    pub(super) async fn scan_forever(&self, rooms: &Rooms) {
        let (mut scanned_with, mut next_scan) = (None, Instant::now());
        loop {
            let others = Some(rooms.other_nodes());
            let has_changed = others != scanned_with;
            if has_changed || Instant::now() >= next_scan {
                let slots = (0..SLOTS).filter(|slot| has_changed || rooms.is_home(*slot)).collect();
                match self.scan(slots).await {
                    Ok(()) => (scanned_with, next_scan) = (others, Instant::now() + IDLE_INTERVAL),
                    Err(error) => tracing::warn!(%error, "can't read the stored jobs: trying again"),
                }
            }
            sleep(TICK).await;
        }
    }

    pub(super) async fn scan(&self, slots: Vec<u128>) -> Result<(), StoreError> {
        for slot in slots {
            let stored = self.records().list(slot).await?;
            stored.iter().for_each(|stored| self.set_timer(*stored));
            let id = RecordId::from_u128(slot);
            if let Some((job, _)) = RECURRING.get(slot as usize)
                && stored.iter().all(|stored| stored.id != id)
            {
                self.insert(id, *job, FIRST_RUN).await?;
            }
            self.convert_key_checks(slot).await?;
        }
        Ok(())
    }

    /// Turns the key checks that release `8844b0a6` has stored into jobs.
    async fn convert_key_checks(&self, slot: u128) -> Result<(), StoreError> {
        let checks = Records::<KeyCheck>::new(&*self.store);
        for check in checks.list(slot).await? {
            self.insert(check.id, check.subject.into(), KEY_CHECK_DELAY).await?;
            checks.delete(check.key()).await?;
        }
        Ok(())
    }
}
