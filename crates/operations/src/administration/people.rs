//! Finds accounts, disabled ones too, and describes them.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use protocol::{Millis, UserId};
use store::{
    Listing, fold,
    traits::{
        accounts::{AccountKind, AccountState, Among, SignIn, UserRecord},
        members::UserRoom,
        paging::joined_rooms,
    },
};

use super::Administration;
use crate::{directory::is_named, error::Error, principal::Principal, server_rights::AdminRole};

/// Most reads for one page of a filtered list.
const MAX_READS: usize = 20;
/// Accounts that one request counts, and that are read at once for this.
const COUNTED: usize = 10_000;
const PAGE: usize = 1_000;

/// Which people to list.
#[derive(Debug, Clone, Copy, Default)]
pub struct PeopleFilter<'a> {
    /// The beginning of their name or of a word in their display name, or their confirmed e-mail address.
    pub text: &'a str,
    /// Default: members and guests.
    pub kind: Option<AccountKind>,
    /// Default: any.
    pub state: Option<AccountState>,
}

impl PeopleFilter<'_> {
    fn matches(self, account: &UserRecord) -> bool {
        // A match would reveal how the name of an erased user begins.
        (self.text.is_empty() || !account.is_erased())
            && account.kind.is_person()
            && !account.is_removed()
            && self.kind.is_none_or(|kind| kind == account.kind)
            && self.state.is_none_or(|state| state == account.state)
    }
}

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

impl Administration {
    /// The people who match a filter. A page may be short or empty, and still have a next one.
    pub async fn find_people(
        &self,
        by: Principal,
        filter: PeopleFilter<'_>,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<AccountSummary>, Error> {
        self.server_rights.require_administrator(by).await?;
        let filter = PeopleFilter { text: filter.text.trim().trim_start_matches('@'), ..filter };
        let (mut items, mut next) = (Vec::new(), cursor.map(str::to_owned));
        for _ in 0..MAX_READS {
            let page = self.candidates(filter, next.as_deref(), limit - items.len()).await?;
            items.extend(page.items.into_iter().filter(|account| filter.matches(account)));
            next = page.next;
            if next.is_none() || items.len() >= limit {
                break;
            }
        }
        Ok(Listing { items: self.summarise_accounts(items).await?, next })
    }

    /// Counts people by kind and state, among the next 10,000 accounts.
    pub async fn count_people(
        &self,
        by: Principal,
        mut cursor: Option<String>,
    ) -> Result<Listing<((AccountKind, AccountState), u64)>, Error> {
        self.server_rights.require_administrator(by).await?;
        let mut counts = BTreeMap::new();
        for _ in 0..COUNTED / PAGE {
            let page = self.store.all_users(cursor.as_deref(), PAGE).await?;
            for account in
                page.items.iter().filter(|account| account.kind.is_person() && !account.is_removed())
            {
                *counts.entry((account.kind, account.state)).or_default() += 1;
            }
            cursor = page.next;
            if cursor.is_none() {
                break;
            }
        }
        Ok(Listing { items: counts.into_iter().collect(), next: cursor })
    }

    /// The accounts that match the filter's text.
    async fn candidates(
        &self,
        PeopleFilter { text, kind, .. }: PeopleFilter<'_>,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRecord>, Error> {
        if kind == Some(AccountKind::BackendUser) {
            // No index has their names.
            let (mut page, text) = (self.store.all_users(cursor, limit).await?, fold(text));
            page.items.retain(|account| fold(&account.display_name).contains(&text));
            return Ok(page);
        }
        if text.contains('@') {
            return Ok(Listing {
                items: self.store.user_by_email(text).await?.into_iter().collect(),
                next: None,
            });
        }
        let mut page = self.store.search_users(Among::All, text, cursor, limit).await?;
        // A cursor contains the name of the last account, which must not be an erased one.
        while page.next.is_some() && page.items.last().is_some_and(UserRecord::is_erased) {
            let more = self.store.search_users(Among::All, text, page.next.as_deref(), 1).await?;
            page.items.extend(more.items);
            page.next = more.next;
        }
        Ok(page)
    }

    /// One person, with rooms, devices and bots.
    pub async fn account_details(&self, by: Principal, user: UserId) -> Result<AccountDetails, Error> {
        self.server_rights.require_administrator(by).await?;
        let summary = self.summarise_account(self.directory.person(user).await?).await?;
        let mut rooms = joined_rooms(&*self.store, user, |one| is_named(&one.room)).await?;
        rooms.sort_by_cached_key(|one| store::fold(&one.room.name));
        let mut devices = self.store.sign_ins(user).await?;
        devices.retain(|session| session.expires_at > self.clock.now());
        Ok(AccountDetails {
            summary,
            rooms,
            devices,
            bots: self.store.users(&self.directory.bots_of(user).await?).await?,
        })
    }

    /// Adds last visits and roles to accounts that an operation has returned.
    pub async fn summarise_accounts(&self, accounts: Vec<UserRecord>) -> Result<Vec<AccountSummary>, Error> {
        let ids: Vec<UserId> = accounts.iter().map(|account| account.user).collect();
        let (document, visits) =
            (self.server_rights.administration().await?, self.store.last_seen(&ids).await?);
        let online = join_all(ids.iter().map(|user| self.users.is_online(*user))).await;
        let summary = |((account, last_visit), is_online): ((UserRecord, _), _)| {
            let role = self.server_rights.permissions_in(&document, account.user).administration;
            AccountSummary { account, last_visit, is_online, role }
        };
        Ok(accounts.into_iter().zip(visits).zip(online).map(summary).collect())
    }

    /// The same for one account.
    pub async fn summarise_account(&self, account: UserRecord) -> Result<AccountSummary, Error> {
        Ok(self.summarise_accounts(vec![account]).await?.pop().expect("each account has a summary"))
    }
}
