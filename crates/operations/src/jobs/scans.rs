//! Finds the jobs that other processes have stored: after a crash, nobody else has a timer for them.

use std::{sync::atomic::Ordering::Relaxed, time::Duration};

use actors::Rooms;
use store::{StoreError, integrations::RecordId, kinds::SLOTS};
use tokio::time::{Instant, sleep};

use super::{JobQueue, job::RECURRING};

/// How often a server looks, in memory, whether the cluster has changed.
const TICK: Duration = Duration::from_secs(2);
/// Between two scans of a slot while the cluster does not change.
const IDLE_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// Before the first run of a recurring job, in a database that has never had it.
const FIRST_RUN: Duration = Duration::from_secs(10 * 60);

impl JobQueue {
    /// Scans all slots at the start and whenever a server has joined or left, and otherwise only those that are placed here.
    pub(super) async fn scan_forever(&self, rooms: &Rooms) {
        let (mut scanned_with, mut next_scan) = (None, Instant::now());
        loop {
            let (others, settings) = (rooms.other_nodes(), rooms.servers().settings_version());
            // Finalisation is announced as a change of the settings.
            let has_changed = scanned_with.as_ref().is_none_or(|(known_others, known_settings)| {
                *known_others != others || (*known_settings != settings && !self.may_convert.load(Relaxed))
            });
            if has_changed || Instant::now() >= next_scan {
                let slots = (0..SLOTS).filter(|slot| has_changed || rooms.is_home(*slot)).collect();
                match self.scan(slots).await {
                    Ok(()) => {
                        (scanned_with, next_scan) = (Some((others, settings)), Instant::now() + IDLE_INTERVAL)
                    }
                    Err(error) => tracing::warn!(%error, "can't read the stored jobs: trying again"),
                }
            }
            sleep(TICK).await;
        }
    }

    pub(super) async fn scan(&self, slots: Vec<u128>) -> Result<(), StoreError> {
        self.start_conversions().await?;
        for slot in slots {
            let stored = self.records().list_all(slot).await?;
            stored.iter().for_each(|stored| self.set_timer(*stored));
            let id = RecordId::from_u128(slot);
            if let Some((_, job, _)) = RECURRING.iter().find(|(id, ..)| *id == slot)
                && stored.iter().all(|stored| stored.id != id)
            {
                self.insert(id, *job, FIRST_RUN).await?;
            }
        }
        Ok(())
    }
}
