//! Keeps the device's keys current: joins groups, follows commits, and gives other devices what they ask for.

use std::{collections::HashMap, convert::Infallible, time::Duration};

use encryption::{AccountStatus, Error, RoomStatus};
use protocol::RoomId;
use tokio::time::{sleep, timeout};

use super::{Encryption, WAITS, random_backoff, sealing::lasting_refusal};
use crate::{events::Event, shared::ClientShared, state::encrypted::SyncNeeds};

/// Adds to the random delay before a sync for each person in the room, so that few devices race for the same commit.
const DELAY_PER_PERSON: Duration = Duration::from_millis(50);
/// Shortest time between two syncs for rooms that are not open.
const CLOSED_ROOMS_EVERY: Duration = Duration::from_secs(5);
/// How often the folder is checked for changes by other processes.
const FOLDER_EVERY: Duration = Duration::from_secs(1);

struct KeySync<'a> {
    shared: &'a ClientShared,
    encryption: &'a Encryption,
    has_keys: bool,
    people: HashMap<RoomId, u32>,
}

pub(super) async fn run(shared: &ClientShared, encryption: &Encryption) -> Infallible {
    let mut sync = KeySync { shared, encryption, has_keys: false, people: HashMap::new() };
    let mut backoff = random_backoff(WAITS);
    loop {
        let most = shared.until(|state| state.sync_needs().map(|needs| sync.longest_delay(needs))).await;
        sleep(random_backoff((most, most)).wait()).await;
        let needs = shared.state().take_sync_needs();
        let done = Box::pin(sync.perform(needs)).await;
        encryption.0.synced.send_replace(());
        if let Err(error) = done {
            tracing::debug!(%error, "the keys were not synced");
            shared.state().need_full_sync();
            sleep(backoff.wait()).await;
        } else {
            backoff.reset();
        }
    }
}

/// Asks for a sync when an application has changed the keys, and now and then for closed rooms with news.
pub(super) async fn watch_folder(shared: &ClientShared, encryption: &Encryption) -> Infallible {
    let (mut version, mut closed_rooms_due) = (encryption.0.folder.version(), Duration::ZERO);
    loop {
        _ = timeout(FOLDER_EVERY, encryption.0.released.notified()).await;
        let before = std::mem::replace(&mut version, encryption.0.folder.version());
        if version != before {
            shared.state().need_full_sync();
            shared.notify_changed();
        } else if shared.now() >= closed_rooms_due && shared.state().need_sync_of_closed_rooms() {
            closed_rooms_due = shared.now() + CLOSED_ROOMS_EVERY;
            shared.notify_changed();
        }
    }
}

impl KeySync<'_> {
    fn longest_delay(&self, needs: &SyncNeeds) -> Duration {
        let people = needs.rooms.iter().filter_map(|room| self.people.get(room)).max();
        DELAY_PER_PERSON * people.copied().unwrap_or(0)
    }

    /// Goes on after an error, so that one room holds up no other.
    async fn perform(&mut self, needs: SyncNeeds) -> Result<(), Error> {
        // Without keys, the status changes when another device makes some.
        if needs.account || !self.has_keys && !needs.rooms.is_empty() {
            self.check_account().await?;
        }
        let mut done = Ok(());
        if !self.has_keys {
            return done;
        }
        for room in needs.rooms {
            let status = self.encryption.lock().await?.sync_room(room).await;
            done = done.and(self.report(status.map(|status| vec![status])));
        }
        if needs.all_rooms {
            let statuses = self.encryption.lock().await?.sync().await;
            done = done.and(self.report(statuses));
        }
        done
    }

    async fn check_account(&mut self) -> Result<(), Error> {
        let mut status = match self.encryption.lock().await?.account().await {
            // Another attempt would be refused, too.
            Err(error) if lasting_refusal(&error).is_some() => return Ok(()),
            status => status?,
        };
        self.has_keys = matches!(status, AccountStatus::Ready { .. });
        // Programs log events.
        if let AccountStatus::Ready { recovery_code, .. } = &mut status {
            *recovery_code = None;
        }
        self.shared.state().events.send(|| Event::AccountStatus(status));
        Ok(())
    }

    fn report(&mut self, statuses: Result<Vec<RoomStatus>, Error>) -> Result<(), Error> {
        let statuses = match statuses {
            Err(error) if lasting_refusal(&error).is_some() => {
                tracing::warn!(%error, "the keys of a room can't be synced");
                return Ok(());
            }
            statuses => statuses?,
        };
        for status in statuses {
            self.people.insert(status.room, status.people.len() as u32);
            let mut state = self.shared.state();
            self.shared.check_encryption(&mut state, status.room);
            state.events.send(|| Event::RoomStatus(status));
        }
        self.shared.notify_changed();
        Ok(())
    }
}
