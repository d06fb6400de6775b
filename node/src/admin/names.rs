//! Names and readable times, for commands whose output people read.

use std::collections::{BTreeSet, HashMap};

use anyhow::Result;
use protocol::{Millis, RoomId, UserId};
use store::Store;
use time::OffsetDateTime;

use super::service::PAGE;

/// The names of users and rooms, deleted rooms included.
#[derive(Default)]
pub(super) struct Names {
    users: HashMap<UserId, String>,
    rooms: HashMap<RoomId, String>,
}

impl Names {
    /// Looks ids up. Those that belong to no user or room are left out.
    pub(super) async fn of(
        store: &dyn Store,
        users: BTreeSet<UserId>,
        rooms: BTreeSet<RoomId>,
    ) -> Result<Self> {
        let mut names = Self::default();
        let (users, rooms) = (Vec::from_iter(users), Vec::from_iter(rooms));
        for page in users.chunks(PAGE) {
            names.users.extend(store.users(page).await?.into_iter().map(|user| (user.user, user.name)));
        }
        for page in rooms.chunks(PAGE) {
            names.rooms.extend(store.rooms(page).await?.into_iter().map(|room| (room.room, room.name)));
        }
        Ok(names)
    }

    pub(super) fn user(&self, user: UserId) -> Option<&str> {
        self.users.get(&user).map(String::as_str)
    }

    /// Empty for a direct room.
    pub(super) fn room(&self, room: RoomId) -> Option<&str> {
        self.rooms.get(&room).map(String::as_str)
    }
}

/// A time in UTC, in the format of RFC 3339.
pub(super) fn readable_time(at: Millis) -> String {
    let time =
        i64::try_from(at / 1_000).ok().and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
    let Some(time) = time else { return at.to_string() };
    let ((year, month, day), (hour, minute, second)) = (time.to_calendar_date(), time.to_hms());
    format!("{year:04}-{:02}-{day:02}T{hour:02}:{minute:02}:{second:02}Z", u8::from(month))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_in_utc_and_impossible_ones_stay_numbers() {
        assert_eq!(readable_time(1_709_175_845_999), "2024-02-29T03:04:05Z");
        assert_eq!(readable_time(Millis::MAX), Millis::MAX.to_string());
    }
}
