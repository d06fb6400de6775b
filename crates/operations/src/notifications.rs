//! Users pause their notifications, and choose days without any.

use std::{collections::BTreeSet, sync::Arc};

use actors::{Clock, Users};
use protocol::{Millis, UserId};
use store::{
    Store,
    rules::{
        calendar::{Weekday, Zone},
        notifications::quiet_times::{QuietDays, QuietTimes},
    },
    traits::{documents::Record, notifications::UserNotifications},
};

use crate::{error::Error, profiles::Profiles, validate::Validator};

/// How far ahead a pause can end.
const MAX_PAUSE: Millis = 366 * 24 * 60 * 60_000;

/// Changes to a user's [`QuietTimes`]. `None` keeps a value.
pub struct QuietTimesChange {
    /// A time in the past ends the pause.
    pub paused_until: Option<Millis>,
    /// The days, which may be none, and the name of their time zone.
    pub days: Option<(BTreeSet<Weekday>, String)>,
}

/// When users want to be notified.
pub struct Notifications {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) profiles: Arc<Profiles>,
}

impl Notifications {
    /// Changes a user's quiet times, and tells their devices.
    ///
    /// # Errors
    /// `invalid`.
    pub async fn change_quiet_times(&self, user: UserId, change: QuietTimesChange) -> Result<(), Error> {
        if change.paused_until > Some(self.clock.now() + MAX_PAUSE) {
            return Err(Error::field("paused_until", "must be within 366 days"));
        }
        let days = match change.days {
            None => None,
            Some((days, _)) if days.is_empty() => Some(None),
            Some((days, zone)) => Some(Some(QuietDays { days, zone: Validator::time_zone(&zone)? })),
        };
        let apply = |stored: Option<QuietTimes>| {
            let mut times = stored.unwrap_or(QuietTimes::none(user));
            times.paused_until = change.paused_until.unwrap_or(times.paused_until);
            times.days = days.clone().unwrap_or(times.days);
            Some(times)
        };
        self.store.records().change(QuietTimes::none(user).key(), apply).await?;
        self.users.preferences_changed(user);
        Ok(())
    }

    /// Replaces what a user has chosen for all rooms. Quiet hours without a `zone` follow the zone of the user's profile, if that has their
    /// offset now.
    pub async fn set_notifications(
        &self,
        user: UserId,
        chosen: UserNotifications,
        zone: Option<Zone>,
    ) -> Result<(), Error> {
        let has_offset = |zone: &Zone| zone.utc_offset(self.clock.now()) == Some(chosen.quiet.utc_offset);
        let hours_zone = match zone {
            None if chosen.quiet.from != chosen.quiet.until => {
                self.profiles.profile_details(user).await?.zone.filter(has_offset)
            }
            zone => zone,
        };
        let apply = |stored: Option<QuietTimes>| {
            let mut times = stored.unwrap_or(QuietTimes::none(user));
            (std::mem::replace(&mut times.hours_zone, hours_zone.clone()) != hours_zone).then_some(times)
        };
        self.store.records().change(QuietTimes::none(user).key(), apply).await?;
        Ok(self.store.set_user_notifications(user, chosen).await?)
    }
}
