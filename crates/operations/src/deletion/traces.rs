//! Removes what an erased user has left outside their profile and their messages. Version 0.2.0 kept all of this.

use actors::rooms::direct_room;
use protocol::{ErrorCode, Millis, RoomId, Seq, UserId};
use serde_json::Value;
use store::{
    rules::{
        people::strangers::rooms_ever_of,
        programs::{backends::BackendId, bots::is_bot},
    },
    traits::{accounts::UserRecord, audit::Redaction, paging::Pager},
};

use super::Deletion;
use crate::{error::Error, notices::NOTICES_BOT};

/// Accounts or entries that are read at once.
const PAGE: usize = 500;

impl Deletion {
    /// Does so for all accounts that earlier releases have erased.
    pub(crate) async fn erase_all_traces(&self) -> Result<(), Error> {
        let erased = self.erased_accounts().await?;
        if erased.is_empty() { Ok(()) } else { self.erase_traces(&erased).await }
    }

    /// Erases the notices that version 0.3.0 has left to erased users. One room that fails does not hold up the others.
    pub(crate) async fn erase_all_notices(&self) -> Result<(), Error> {
        let mut result = Ok(());
        for account in self.erased_accounts().await? {
            result = result.and(self.erase_notices_to(account.user).await);
        }
        result
    }

    async fn erased_accounts(&self) -> Result<Vec<UserRecord>, Error> {
        let (mut erased, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() {
            erased.extend(
                pager
                    .advance(self.store.all_users(pager.cursor(), PAGE).await?)
                    .into_iter()
                    .filter(UserRecord::is_erased),
            );
        }
        Ok(erased)
    }

    /// The server is their author, but they have the notes of the user's reminders.
    async fn erase_notices_to(&self, user: UserId) -> Result<(), Error> {
        let room = direct_room(NOTICES_BOT, user);
        if user != NOTICES_BOT && self.store.room(room).await?.is_some() {
            self.erase_in_room(room, NOTICES_BOT).await?;
        }
        Ok(())
    }

    /// Closing a user's connections notes a last visit, possibly after the erasure.
    pub(crate) async fn erase_last_visit(&self, user: UserId) -> Result<(), Error> {
        if self.store.user(user).await?.is_some_and(|account| account.is_erased()) {
            self.store.delete_last_seen(user).await?;
        }
        Ok(())
    }

    pub(super) async fn erase_traces(&self, accounts: &[UserRecord]) -> Result<(), Error> {
        for account @ &UserRecord { user, .. } in accounts {
            self.directory.unlist_imported_address(account).await?;
            self.store.set_password(user, "").await?;
            self.store.delete_last_seen(user).await?;
            self.erase_notices_to(user).await?;
            for room in rooms_ever_of(&*self.store, user).await? {
                self.store.delete_marks(user, room).await?;
            }
            for other in self.store.blocked_by(user).await? {
                self.store.unblock(user, other).await?;
            }
        }
        self.store.redact_audit(&Redaction::of(accounts)).await?;
        // The others get no mail, and no notice names them.
        if accounts.iter().any(|account| !is_bot(account.user) && BackendId::of_user(account.user).is_none())
        {
            for (hash, user) in self.store.all_mail_links().await? {
                if accounts.iter().any(|account| account.user == user) {
                    self.store.take_mail_link(hash).await?;
                }
            }
            self.delete_notices_naming(accounts).await?;
        }
        Ok(())
    }

    async fn delete_notices_naming(&self, accounts: &[UserRecord]) -> Result<(), Error> {
        let names_one = |body: Value| {
            accounts
                .iter()
                .any(|account| ["by", "to", "user"].iter().any(|field| body["notice"][field] == account.name))
        };
        for room in rooms_ever_of(&*self.store, NOTICES_BOT).await? {
            let mut after = 0;
            loop {
                let rows = self.store.rows_after(room, after, Seq::MAX, PAGE).await?;
                let Some(last) = rows.last() else { break };
                after = last.seq;
                for row in rows {
                    if row.from == NOTICES_BOT
                        && row.body.and_then(|body| body.parse().ok()).is_some_and(names_one)
                    {
                        self.delete_entry(room, row.seq, NOTICES_BOT).await?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Deletes an entry of a durable room without any check of rights, unless it is gone.
    pub(crate) async fn delete_entry(&self, room: RoomId, seq: Seq, by: UserId) -> Result<(), Error> {
        match self.rooms.delete_reported(room, seq, by, Millis::MAX).await {
            Err(refusal) if refusal.code != ErrorCode::NotFound => Err(refusal.into()),
            Ok(()) | Err(_) => Ok(()),
        }
    }
}
