//! Names for ids, in output that people read.

use std::collections::{BTreeSet, HashMap};

use protocol::{RoomId, UserId};
use store::traits::{
    accounts::{AccountKind, UserRecord},
    audit::AuditRecord,
};

use crate::{error::Error, inspection::Inspection};

/// Users or rooms that are read at once.
const PAGE: usize = 200;

/// The names of users and rooms, deleted rooms included.
#[derive(Default)]
pub struct Names {
    users: HashMap<UserId, String>,
    rooms: HashMap<RoomId, String>,
}

impl Names {
    /// The name of the first user in the subject or the details of a record.
    pub fn user_in(&self, record: &AuditRecord) -> Option<&str> {
        ids_in(record).find_map(|id| self.user(id.parse().ok()?))
    }

    /// The name of the second user there.
    pub fn other_user_in(&self, record: &AuditRecord) -> Option<&str> {
        ids_in(record).filter_map(|id| self.user(id.parse().ok()?)).nth(1)
    }

    /// The name of the first room there.
    pub fn room_in(&self, record: &AuditRecord) -> Option<&str> {
        ids_in(record).find_map(|id| self.room(id.parse().ok()?))
    }

    /// The name of a user.
    pub fn user(&self, user: UserId) -> Option<&str> {
        self.users.get(&user).map(String::as_str)
    }

    /// Empty for a direct room.
    pub fn room(&self, room: RoomId) -> Option<&str> {
        self.rooms.get(&room).map(String::as_str)
    }
}

/// The words of a record that may be ids. Leaves out what a client has chosen: the name of a failed sign-in, and the label of a
/// device.
pub fn ids_in(act: &AuditRecord) -> impl Iterator<Item = &str> {
    let is_chosen = matches!(act.action.as_str(), "session.created" | "session.refused");
    std::iter::once(act.subject.as_str()).chain(act.detail.split(' ')).filter(move |_| !is_chosen)
}

/// The bot of a webhook or command has a random user name, so it is called by its display name.
fn name_of(account: UserRecord) -> String {
    if account.kind == AccountKind::RoomBot { account.display_name } else { account.shown_name() }
}

impl Inspection {
    /// Looks ids up. Those that belong to no user or room are left out.
    pub async fn names(&self, users: BTreeSet<UserId>, rooms: BTreeSet<RoomId>) -> Result<Names, Error> {
        let mut names = Names::default();
        let (users, rooms) = (Vec::from_iter(users), Vec::from_iter(rooms));
        for page in users.chunks(PAGE) {
            names
                .users
                .extend(self.store.users(page).await?.into_iter().map(|user| (user.user, name_of(user))));
        }
        for page in rooms.chunks(PAGE) {
            names.rooms.extend(self.store.rooms(page).await?.into_iter().map(|room| (room.room, room.name)));
        }
        Ok(names)
    }

    /// The names that these records of the activity log mention.
    pub async fn names_in(&self, records: &[AuditRecord]) -> Result<Names, Error> {
        let (mut users, mut rooms) = (BTreeSet::new(), BTreeSet::new());
        for record in records {
            users.extend(record.actor.into_iter().chain(ids_in(record).filter_map(|id| id.parse().ok())));
            rooms.extend(ids_in(record).filter_map(|id| id.parse::<RoomId>().ok()));
        }
        self.names(users, rooms).await
    }
}
