//! What users want to be notified of, and when. `subscriptions` has their browsers, and `digests` their mails about unread messages.

mod digests;
mod subscriptions;

use actors::session::OwnChange;
use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
};

use actors::{Clock, SecureRandom, Users};
use protocol::{ErrorCode, Millis, RoomId, UserId};
use store::{
    Store,
    rules::{
        calendar::{Weekday, Zone},
        notifications::quiet_times::{QuietDays, QuietTimes},
    },
    traits::{
        documents::Record,
        notifications::{MAX_ROOM_CHOICES, NotificationSettings, RoomNotifications, UserNotifications},
        paging::Pager,
    },
};

use crate::{
    directory::Directory, error::Error, mail::Mailer, notices::Notices, policy::Policy, profiles::Profiles,
    validate::Validator,
};

/// How far ahead a pause can end.
const MAX_PAUSE: Millis = 366 * 24 * 60 * 60_000;

/// Changes to a user's [`QuietTimes`]. `None` keeps a value.
pub struct QuietTimesChange {
    /// A time in the past ends the pause.
    pub paused_until: Option<Millis>,
    /// The days, which may be none, and the name of their time zone.
    pub days: Option<(BTreeSet<Weekday>, String)>,
}

/// When and where users want to be notified.
pub struct Notifications {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) profiles: Arc<Profiles>,
    pub(crate) mailer: Option<Mailer>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) policy: Policy,
    pub(crate) directory: Arc<Directory>,
    pub(crate) notices: Arc<Notices>,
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
        self.users.own_state_changed(user, OwnChange::Settings);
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
        self.store.set_user_notifications(user, chosen).await?;
        self.users.own_state_changed(user, OwnChange::Settings);
        Ok(())
    }

    /// Everything that a user has chosen.
    pub async fn settings(&self, user: UserId) -> Result<(NotificationSettings, QuietTimes), Error> {
        Ok(tokio::try_join!(self.store.notification_settings(user), QuietTimes::load(&*self.store, user))?)
    }

    /// What a user has chosen for a room.
    pub async fn of_room(&self, user: UserId, room: RoomId) -> Result<RoomNotifications, Error> {
        Ok(self.store.notification_settings(user).await?.of_room(room))
    }

    /// Replaces that choice.
    pub async fn set_for_room(
        &self,
        user: UserId,
        room: RoomId,
        chosen: RoomNotifications,
    ) -> Result<(), Error> {
        if chosen != RoomNotifications::default() {
            self.make_space_for_choice(user, room).await?;
        }
        self.store.set_room_notifications(user, room, chosen).await?;
        self.users.own_state_changed(user, OwnChange::Settings);
        Ok(())
    }

    /// Refuses a choice for one more room if the user has too many, also without those for rooms that they are no longer in.
    async fn make_space_for_choice(&self, user: UserId, room: RoomId) -> Result<(), Error> {
        let chosen = self.store.notification_settings(user).await?.rooms;
        if chosen.len() < MAX_ROOM_CHOICES || chosen.iter().any(|(of, _)| *of == room) {
            return Ok(());
        }
        let mut unused: HashSet<RoomId> = chosen.iter().map(|(of, _)| *of).collect();
        let mut pager = Pager::default();
        while pager.has_more() {
            for mine in pager.advance(self.store.rooms_of(user, pager.cursor(), MAX_ROOM_CHOICES).await?) {
                unused.remove(&mine.room.room);
            }
        }
        // Earlier releases have stored the default, too.
        let default = chosen.iter().find(|(_, chosen)| *chosen == RoomNotifications::default());
        let Some(unused) = default.map(|(of, _)| *of).or(unused.into_iter().min()) else {
            let reason = format!("you can choose notifications for at most {MAX_ROOM_CHOICES} rooms");
            return Err(Error::new(ErrorCode::TooMany, reason));
        };
        Ok(self.store.set_room_notifications(user, unused, RoomNotifications::default()).await?)
    }
}
