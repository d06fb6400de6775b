//! Writes what an import would do as a plan.

use archive::{
    format::{Room, RoomKind, User, UserKind},
    plan,
    plan::{Decision, Row, Subject},
};
use protocol::entry::Visibility;
use store::traits::accounts::AccountKind;

use super::{DISABLED, EXISTING, GUEST, MEMBER, PRIVATE, PUBLIC, SKIP, handle_of};
use crate::{
    archives::import::{Import, Mapping, collisions::Collisions},
    error::Error,
};

impl Import<'_> {
    pub(in crate::archives::import) async fn draft_plan(
        &self,
        collisions: &Collisions,
        mapping: &Mapping,
    ) -> Result<Vec<u8>, Error> {
        let mut rows = Vec::new();
        for user in self.archive.users.values().filter(|user| self.is_person(user)) {
            rows.push(self.person_row(user, collisions, mapping).await?);
        }
        for room in self.archive.rooms.values().filter(|room| self.is_planned(room)) {
            rows.push(self.room_row(room, collisions).await?);
        }
        rows.sort_by_cached_key(|row| {
            (matches!(row.subject, Subject::Room(_)), row.in_source.clone(), row.name.to_lowercase())
        });
        Ok(plan::write(&rows))
    }

    async fn person_row(
        &self,
        user: &User,
        collisions: &Collisions,
        mapping: &Mapping,
    ) -> Result<Row, Error> {
        let (store, assigned) = (&self.operations.store, self.assigned_id(&["user", &user.id]).await?);
        let account = match mapping.get(&user.id).copied().or(assigned.map(|id| id.user())) {
            Some(id) => store.user(id).await?,
            None => None,
        };
        let in_source = kind_of(user.disabled, user.kind == UserKind::Guest);
        let is_chosen = assigned.map_or(mapping.contains_key(&user.id), |id| id.is_chosen);
        let (becomes, existing, remark) = match (account, collisions.accounts.get(&user.id)) {
            (Some(account), _) if is_chosen => (EXISTING, account.shown_name(), String::new()),
            (Some(account), _) => {
                let is_guest = user.kind == UserKind::Guest || account.kind == AccountKind::Guest;
                (
                    kind_of(user.disabled || account.is_closed(), is_guest),
                    String::new(),
                    format!("is imported as {}", account.shown_name()),
                )
            }
            (None, Some((account, is_confirmed))) => {
                let verb = if *is_confirmed {
                    "has confirmed this address"
                } else {
                    "states this address, but has not confirmed it"
                };
                (in_source, account.name.clone(), format!("the account {} {verb}", account.name))
            }
            (None, None) => {
                let renamed = self.people.renamed.get(&user.name.to_lowercase());
                let remark = renamed
                    .map(|name| format!("will be named {name}, because the name is taken or not allowed"));
                (in_source, String::new(), remark.unwrap_or_default())
            }
        };
        let real_name = [&user.full_name, &user.display_name].into_iter().find(|name| !name.is_empty());
        Ok(Row {
            subject: Subject::Person(user.id.clone()),
            name: real_name.map_or(user.name.clone(), |real_name| format!("{} ({real_name})", user.name)),
            email: user.email.clone(),
            in_source: in_source.to_owned(),
            decision: Decision { becomes: becomes.to_owned(), existing, ..Decision::default() },
            remark,
        })
    }

    /// The cell `in_source` of a room.
    pub(super) fn kind_in_source(&self, room: &Room) -> &'static str {
        match room.kind {
            _ if self.public_in_source.contains(&room.id) => PUBLIC,
            _ if !self.is_channel(room) => self.fixed_kind(room),
            RoomKind::Public => PUBLIC,
            _ => PRIVATE,
        }
    }

    async fn room_row(&self, room: &Room, collisions: &Collisions) -> Result<Row, Error> {
        let assigned = self.assigned_id(&["room", &room.id]).await?;
        let record = match assigned {
            Some(id) => self.operations.store.room(id.room()).await?.filter(|record| !record.deleted),
            None => None,
        };
        let visibility = |is_public| if is_public { PUBLIC } else { PRIVATE };
        let default = if self.is_channel(room) {
            visibility(room.kind == RoomKind::Public)
        } else {
            self.fixed_kind(room)
        };
        let messages = self.archive.staging.rooms().get(&room.id).map_or(0, |staged| staged.messages);
        let mut remark = format!("members: {}, messages: {messages}", room.members.len());
        let (becomes, existing) = match (record, collisions.rooms.get(&room.id)) {
            _ if self.choices.skipped.contains(&room.id) => (SKIP, String::new()),
            (Some(record), _) if assigned.is_some_and(|id| id.is_chosen) => {
                (EXISTING, handle_of(&record, collisions))
            }
            (Some(record), _) => {
                remark += ", imported already";
                (
                    if self.is_channel(room) {
                        visibility(record.visibility == Visibility::Public)
                    } else {
                        default
                    },
                    String::new(),
                )
            }
            (None, Some(existing)) => {
                remark += &format!(
                    ", a {} room here has the same name",
                    visibility(existing.visibility == Visibility::Public)
                );
                (default, handle_of(existing, collisions))
            }
            (None, None) => (default, String::new()),
        };
        Ok(Row {
            subject: Subject::Room(room.id.clone()),
            name: self.label_of(room),
            email: String::new(),
            in_source: self.kind_in_source(room).to_owned(),
            decision: Decision { becomes: becomes.to_owned(), existing, ..Decision::default() },
            remark,
        })
    }
}

pub(super) const fn kind_of(is_disabled: bool, is_guest: bool) -> &'static str {
    match (is_disabled, is_guest) {
        (true, _) => DISABLED,
        (false, true) => GUEST,
        (false, false) => MEMBER,
    }
}
