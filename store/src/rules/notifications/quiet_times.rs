//! A pause and whole days without notifications. They are apart from the daily
//! [`QuietHours`], because clients that don't know them replace those as a whole.

use std::collections::BTreeSet;

use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};

use crate::{
    Store, StoreError,
    rules::calendar::{Weekday, Zone},
    traits::{
        documents::{Record, Records},
        kinds::kind,
        notifications::QuietHours,
    },
};

/// When a user gets no notifications.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuietTimes {
    user: UserId,
    /// There are no notifications before this time.
    pub paused_until: Millis,
    /// Nor on these days.
    pub days: Option<QuietDays>,
    /// The time zone of the user's quiet hours, which replaces their offset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hours_zone: Option<Zone>,
}

/// Days of each week, from midnight to midnight.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuietDays {
    /// Not empty.
    pub days: BTreeSet<Weekday>,
    /// Whose midnight counts.
    pub zone: Zone,
}

impl Record for QuietTimes {
    kind! {
        name: "quiet_times", owner: User, retention: Permanent, since: V0_4, other_users: Absent,
        restore: Mirror("profiles"),
        archive: Omitted("settings of notifications, push subscriptions and mails about unread messages"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), 0)
    }
}

impl QuietTimes {
    /// Those of a user who has chosen none.
    pub const fn none(user: UserId) -> Self {
        Self { user, paused_until: 0, days: None, hours_zone: None }
    }

    /// Reads those of a user.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn load(store: &dyn Store, user: UserId) -> Result<Self, StoreError> {
        let none = Self::none(user);
        Ok(Records::new(store).get(none.key()).await?.unwrap_or(none))
    }

    /// The user's quiet hours with the offset that their zone has at this time.
    pub fn localised(&self, hours: QuietHours, now: Millis) -> QuietHours {
        let utc_offset = self.hours_zone.as_ref().and_then(|zone| zone.utc_offset(now));
        QuietHours { utc_offset: utc_offset.unwrap_or(hours.utc_offset), ..hours }
    }

    /// Whether there are no notifications at this time.
    pub fn contain(&self, now: Millis) -> bool {
        let is_today =
            |quiet: &QuietDays| quiet.zone.weekday(now).is_some_and(|day| quiet.days.contains(&day));
        self.paused_until > now || self.days.as_ref().is_some_and(is_today)
    }
}
