//! Finds the jobs that other processes have stored: after a crash, nobody else has a timer for them.

use std::time::Duration;

use actors::{PeerId, Rooms};
use store::{StoreError, rules::programs::integrations::RecordId, traits::kinds::SLOTS};
use tokio::time::{Instant, sleep, sleep_until};

use super::{JobQueue, job::RECURRING};

/// How often a server looks, in memory, whether the cluster has changed.
const TICK: Duration = Duration::from_secs(2);
/// Between two scans of a slot while the cluster does not change.
pub(super) const IDLE_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// Before the first run of a recurring job, in a database that has never had it.
const FIRST_RUN: Duration = Duration::from_secs(10 * 60);

/// The cluster as it was at a scan.
#[derive(Default)]
struct View {
    others: Vec<PeerId>,
    /// The slots that are placed on this server.
    slots: Vec<u128>,
}

impl View {
    /// The slots that have moved here. If a server has left, all of this server's: the one that left had timers in any slot.
    fn slots_since(&self, before: &Self) -> Vec<u128> {
        let has_left = before.others.iter().any(|peer| !self.others.contains(peer));
        self.slots.iter().copied().filter(|slot| has_left || !before.slots.contains(slot)).collect()
    }
}

impl JobQueue {
    /// Each slot is scanned by the server on which it is placed.
    pub(super) async fn scan_forever(&self, rooms: &Rooms) {
        let (mut scanned, mut known_settings, mut next_scan) = (View::default(), None, Instant::now());
        loop {
            let slots = (0..SLOTS).filter(|slot| rooms.is_home(*slot)).collect();
            let (view, settings) = (
                View { others: rooms.other_nodes().to_vec(), slots },
                Some(rooms.servers().settings_version()),
            );
            // Finalisation is announced as a change of the settings.
            let is_due = Instant::now() >= next_scan
                || known_settings != settings && !self.waiting_conversions().is_empty();
            let slots = if is_due { view.slots.clone() } else { view.slots_since(&scanned) };
            if (is_due || !slots.is_empty())
                && let Err(error) = self.scan(slots).await
            {
                tracing::warn!(%error, "can't read the stored jobs: trying again");
            } else {
                (scanned, known_settings) = (view, settings);
                if is_due {
                    next_scan = Instant::now() + IDLE_INTERVAL;
                }
                if rooms.is_alone() && self.waiting_conversions().is_empty() {
                    sleep_until(next_scan).await;
                    continue;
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

#[cfg(test)]
mod tests {
    use super::*;

    fn view(others: &[u64], slots: &[u128]) -> View {
        View {
            others: others.iter().map(|start| PeerId::of("other", *start)).collect(),
            slots: slots.to_vec(),
        }
    }

    #[test]
    fn a_server_scans_what_has_moved_to_it_and_its_own_slots_when_another_has_left() {
        let before = view(&[1], &[3, 4]);
        assert_eq!(view(&[1, 2], &[3]).slots_since(&before), [0; 0], "a server has joined");
        assert_eq!(view(&[1], &[3, 4, 5]).slots_since(&before), [5], "a server drains");
        assert_eq!(view(&[2], &[3, 4]).slots_since(&before), [3, 4], "a server has restarted");
    }
}
