//! Compares the [facts](super::facts) of both databases after everything has been repeated. So the report does not depend on what the
//! other modules believe they have done.

use std::collections::BTreeSet;

use protocol::{RoomId, UserId, entry::Visibility};
use serde::Serialize;
use serde_json::Value;
use store::{
    rules::reading::reader::RoomMembers,
    traits::{
        accounts::{AccountKind, AccountState, UserRecord},
        members::RoomRecord,
        paging::Pager,
    },
};

use super::{
    Comparison, PAGE,
    facts::{Database, Facts, Subject},
    logs::roster,
};
use crate::{error::Error, notices::NOTICES_BOT};

const NO_ADMINISTRATOR: &str =
    "the server has no administrator: run `rookery admin appoint USER`, or `rookery admin setup-link`";

/// A right or a protection that the restore has changed. `rookery admin` prints it as JSON, so the fields are public names.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Difference {
    difference: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    room: Option<RoomId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    room_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    user: Option<UserId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    user_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    /// In the replaced database.
    before: Value,
    /// In the restored one.
    after: Value,
}

impl<'a> Comparison<'a> {
    pub(super) async fn find_differences(&mut self) -> Result<(), Error> {
        let (before, after) = self.databases();
        self.compare(None, before.server().await?, after.server().await?).await?;
        if before.has_active_administrator().await? && !after.has_active_administrator().await? {
            self.result.not_repeated.push(NO_ADMINISTRATOR.to_owned());
        }
        // The replaced database has all accounts and rooms of the backup.
        let mut pager = Pager::default();
        while pager.has_more() {
            for account in pager.advance(self.replaced.all_users(pager.cursor(), PAGE).await?) {
                self.compare_account(&account).await?;
            }
        }
        let mut pager = Pager::default();
        while pager.has_more() {
            for record in pager.advance(self.replaced.all_rooms(pager.cursor(), PAGE).await?) {
                self.compare_room(&record).await?;
            }
        }
        Ok(())
    }

    async fn compare_account(&mut self, old: &UserRecord) -> Result<(), Error> {
        let (before, after) = self.databases();
        let is_erased =
            |account: &UserRecord| matches!(account.state, AccountState::Erasing | AccountState::Erased);
        match self.restored.store.user(old.user).await? {
            Some(new) if !is_erased(old) && !is_erased(&new) => {
                self.compare(None, before.account(old).await?, after.account(&new).await?).await
            }
            None if old.state == AccountState::Deleted => Ok(()),
            new => {
                self.compare(None, Facts::of_existence(Some(old)), Facts::of_existence(new.as_ref())).await
            }
        }
    }

    async fn compare_room(&mut self, listed: &RoomRecord) -> Result<(), Error> {
        let ((before, after), room) = (self.databases(), listed.room);
        if listed.visibility == Visibility::Direct && listed.created_by == NOTICES_BOT {
            return Ok(());
        }
        let exists = |roster: &RoomMembers| !roster.room.deleted;
        let old = roster(before.store, room).await?.filter(exists);
        let new = roster(after.store, room).await?.filter(exists);
        let (old_facts, new_facts) = match old.as_ref().zip(new.as_ref()) {
            Some((old, new)) => {
                let shared = self.shared_head(room).await?;
                (
                    before.room(old, after.store, new, shared).await?,
                    after.room(new, before.store, old, shared).await?,
                )
            }
            None => (
                Facts::of_visibility(old.as_ref().map(|old| &old.room)),
                Facts::of_visibility(new.as_ref().map(|new| &new.room)),
            ),
        };
        self.compare(Some(old.or(new).as_ref().map_or(listed, |roster| &roster.room)), old_facts, new_facts)
            .await
    }

    async fn compare(&mut self, room: Option<&RoomRecord>, before: Facts, after: Facts) -> Result<(), Error> {
        let (Facts(before), Facts(after)) = (before, after);
        let changed = before.keys().chain(after.keys()).filter(|key| before.get(key) != after.get(key));
        for subject in BTreeSet::from_iter(changed) {
            let Subject { user, name, id } = subject.clone();
            let account = match user {
                Some(user) => self.replaced.user(user).await?,
                None => None,
            };
            if let Some(account) = &account
                && self.is_irrelevant(account).await?
            {
                continue;
            }
            self.result.differences.push(Difference {
                difference: name,
                room: room.map(|record| record.room),
                room_name: room.map(|record| record.name.clone()).filter(|name| !name.is_empty()),
                user,
                user_name: account.map(|account| account.shown_name()),
                id,
                before: before.get(subject).cloned().unwrap_or_default(),
                after: after.get(subject).cloned().unwrap_or_default(),
            });
        }
        Ok(())
    }

    /// An account that stays erased has no rights. The lost bot of a webhook, a command or a backend is reported with that.
    async fn is_irrelevant(&self, account: &UserRecord) -> Result<bool, Error> {
        Ok(match self.restored.store.user(account.user).await? {
            Some(restored) => restored.is_erased() && account.is_erased(),
            None => matches!(account.kind, AccountKind::RoomBot | AccountKind::System),
        })
    }

    /// The replaced one and the restored one.
    fn databases(&self) -> (Database<'a>, Database<'a>) {
        let now = self.restored.clock.now();
        (Database { store: self.replaced, now }, Database { store: &*self.restored.store, now })
    }
}
