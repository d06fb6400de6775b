//! Active users and messages for each day. Each server counts in memory, and adds its counts to a document of the day.

pub(crate) mod counter;
pub(crate) mod storage;

use std::{sync::Arc, time::Duration};

use actors::{Clock, Rooms};
use protocol::Millis;
use serde::{Deserialize, Serialize};
use store::{
    Store,
    traits::{
        documents::{Lifetime, Record},
        kinds::kind,
    },
};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use self::counter::{DAY, UsageCounter, UserSketch};
pub use self::storage::{StorageUsage, UserStorage};
use crate::{audit::Audit, error::Error, principal::Principal, server_rights::ServerRights};

/// The days that are shown.
const DAYS: u64 = 30;
/// Between two writes of a server. It writes nothing while nothing is new.
const INTERVAL: Duration = Duration::from_secs(10 * 60);
/// Time limit for the last write when the server stops.
const LAST_WRITE: Duration = Duration::from_secs(1);

/// The counts of one day in UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DayOfUsage {
    /// When it begins.
    pub day: Millis,
    /// The people who have signed in or refreshed a token. An estimate beyond 1,000.
    pub active_users: u64,
    /// The messages and replies in all rooms.
    pub messages: u64,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct DailyUsage {
    /// Since 1970.
    day: u64,
    users: UserSketch,
    messages: u64,
}

impl Record for DailyUsage {
    kind! {
        name: "daily_usage", owner: Server, retention: Expiring, since: V0_3, other_users: Absent,
        restore: AsInBackup("it is a measurement"), archive: Omitted("statistics of usage"),
    }

    fn key(&self) -> (u128, u128) {
        (0, self.day.into())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime { from: self.day * DAY, until: (self.day + DAYS) * DAY })
    }
}

/// Measures activity and storage.
pub struct Usage {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) counter: UsageCounter,
}

impl Usage {
    /// The last 30 days, the oldest first. What other servers have counted in the last ten minutes is missing.
    pub async fn days(&self, by: Principal) -> Result<Vec<DayOfUsage>, Error> {
        self.server_rights.require_administrator(by).await?;
        self.store_usage().await?;
        let today = self.clock.now() / DAY;
        let first = (today + 1).saturating_sub(DAYS);
        let stored = self.store.records::<DailyUsage>().list_from(0, first.into()).await?;
        let counts_of = |day| {
            let found = stored.iter().find(|usage| usage.day == day);
            let (active_users, messages) =
                found.map_or((0, 0), |usage| (usage.users.count(), usage.messages));
            DayOfUsage { day: day * DAY, active_users, messages }
        };
        Ok((first..=today).map(counts_of).collect())
    }

    /// Stores the counts of this server until `stop`, and then a last time.
    pub async fn count_usage(self: Arc<Self>, stop: CancellationToken) {
        let store_forever = async {
            loop {
                sleep(INTERVAL).await;
                if let Err(error) = self.store_usage().await {
                    tracing::warn!(%error, "can't store the counts of users and messages: trying again later");
                }
            }
        };
        stop.run_until_cancelled(store_forever).await;
        // If this fails, only the charts lack some minutes.
        let _ = timeout(LAST_WRITE, self.store_usage()).await;
    }

    async fn store_usage(&self) -> Result<(), Error> {
        let mut stored_messages = self.counter.stored_messages.lock().await;
        let (today, new_messages) =
            (self.clock.now() / DAY, self.rooms.counters().messages.get() - *stored_messages);
        let mut days = self.counter.changed();
        if new_messages > 0 {
            days.entry(today).or_default();
        }
        for (day, users) in days {
            let messages = if day == today { new_messages } else { 0 };
            let add = |stored: Option<DailyUsage>| {
                let mut usage = stored.unwrap_or(DailyUsage { day, ..DailyUsage::default() });
                usage.users.merge(&users);
                usage.messages += messages;
                Some(usage)
            };
            self.store.records().change((0, day.into()), add).await?;
            *stored_messages += messages;
            self.counter.note_stored(day, &users);
        }
        Ok(())
    }
}
