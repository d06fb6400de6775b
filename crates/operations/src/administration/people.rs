//! Finds accounts, disabled ones too, and describes them.

use futures_util::future::join_all;
use protocol::{Millis, UserId};
use store::{
    Listing,
    accounts::{Among, SignIn, UserRecord},
    bots::is_bot,
    members::UserRoom,
    paging::joined_rooms,
};

use super::rooms::is_named;
use crate::{context::Operations, error::Error, principal::Principal, rights::AdminRole};

/// An account in a list.
#[derive(Debug)]
pub struct AccountSummary {
    /// The account.
    pub account: UserRecord,
    /// When its last connection has closed.
    pub last_visit: Option<Millis>,
    /// Whether other users see it as connected.
    pub is_online: bool,
    /// Its role on the server.
    pub role: Option<AdminRole>,
}

/// An account with what belongs to it.
#[derive(Debug)]
pub struct AccountDetails {
    /// What a list shows.
    pub summary: AccountSummary,
    /// Its rooms, without direct rooms and group conversations.
    pub rooms: Vec<UserRoom>,
    /// Its login sessions, newest first.
    pub devices: Vec<SignIn>,
    /// Its bots.
    pub bots: Vec<UserRecord>,
}

impl Operations {
    /// The people whose name, or a word in whose display name, begins with `text`; or the one who has confirmed this e-mail address.
    pub async fn find_people(
        &self,
        by: Principal,
        text: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<AccountSummary>, Error> {
        self.require_administrator(by).await?;
        let text = text.trim().trim_start_matches('@');
        let Listing { mut items, mut next } = if text.contains('@') {
            Listing { items: self.store.user_by_email(text).await?.into_iter().collect(), next: None }
        } else {
            self.store.search_users(Among::All, text, cursor, limit).await?
        };
        // A cursor contains the name of the last account, and a match would reveal how that name begins.
        while next.is_some() && items.last().is_some_and(UserRecord::is_erased) {
            let more = self.store.search_users(Among::All, text, next.as_deref(), 1).await?;
            items.extend(more.items);
            next = more.next;
        }
        items.retain(|account| !is_bot(account.user) && (text.is_empty() || !account.is_erased()));
        Ok(Listing { items: self.summarise_accounts(items).await?, next })
    }

    /// One person, with rooms, devices and bots.
    pub async fn account_details(&self, by: Principal, user: UserId) -> Result<AccountDetails, Error> {
        self.require_administrator(by).await?;
        let summary = self.summarise_account(self.person(user).await?).await?;
        let mut rooms = joined_rooms(&*self.store, user, |one| is_named(&one.room)).await?.items;
        rooms.sort_by_cached_key(|one| store::fold(&one.room.name));
        let mut devices = self.store.sign_ins(user).await?;
        devices.retain(|session| session.expires_at > self.clock.now());
        Ok(AccountDetails {
            summary,
            rooms,
            devices,
            bots: self.store.users(&self.bots_of(user).await?).await?,
        })
    }

    /// Adds last visits and roles to accounts that an operation has returned.
    pub async fn summarise_accounts(&self, accounts: Vec<UserRecord>) -> Result<Vec<AccountSummary>, Error> {
        let ids: Vec<UserId> = accounts.iter().map(|account| account.user).collect();
        let (document, visits) = (self.administration().await?, self.store.last_seen(&ids).await?);
        let online = join_all(ids.iter().map(|user| self.users.is_online(*user))).await;
        let summary = |((account, last_visit), is_online): ((UserRecord, _), _)| {
            let role = self.permissions_in(&document, account.user).administration;
            AccountSummary { account, last_visit, is_online, role }
        };
        Ok(accounts.into_iter().zip(visits).zip(online).map(summary).collect())
    }

    /// The same for one account.
    pub async fn summarise_account(&self, account: UserRecord) -> Result<AccountSummary, Error> {
        Ok(self.summarise_accounts(vec![account]).await?.pop().expect("each account has a summary"))
    }
}
