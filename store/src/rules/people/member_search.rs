//! Finds the members of a room by name, with a bounded number of reads.
//!
//! No table orders members by name, because a new name would have to be written to all of its user's rooms. A search reads either
//! members and compares their names, or the accounts with such names and looks up their memberships. An erased account is never
//! found, because its reserved name is hidden.

use std::collections::{BTreeSet, HashMap};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{UserId, markup};

use super::{fold::fold, search::UserSearch};
use crate::{
    Listing, Store, StoreError,
    rules::programs::backends::BackendId,
    traits::{
        accounts::{AccountKind, Among, UserRecord},
        listing,
        members::{MemberRecord, MemberState, RoomRecord},
    },
};

/// The memberships that one request examines. The cursor leads to the next ones.
const SCANNED_MEMBERS: usize = 1_000;
/// The matching accounts that one request examines. The cursor leads to the next ones.
const SCANNED_ACCOUNTS: usize = 200;
/// Reads of one request at the same time.
const CONCURRENT: usize = 8;
/// Begins a cursor among accounts, so that a search keeps its method if the room's size changes.
const ACCOUNT_CURSOR: char = '@';
/// The forms of a written name that are looked up. `ann...` has four.
const NAME_FORMS: usize = 4;

/// A membership with its account.
pub type Found = (MemberRecord, UserRecord);

/// A search among the memberships of a room that are in one state.
pub struct MemberSearch<'a> {
    /// The store.
    pub store: &'a dyn Store,
    /// The room.
    pub room: &'a RoomRecord,
    /// The state.
    pub state: MemberState,
    /// Whether the caller may list the server's accounts. Otherwise no result or cursor depends on accounts outside the room.
    pub sees_accounts: bool,
}

impl MemberSearch<'_> {
    /// Members whose name, or a word of whose display name, begins with `prefix`. A page may be short or empty before the last one.
    ///
    /// # Errors
    /// When the cursor is invalid, or the store fails.
    pub async fn by_prefix(
        &self,
        prefix: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<Found>, StoreError> {
        let (search, limit) = (UserSearch::new(prefix, None)?, listing::clamp_limit(limit));
        let after_account = cursor.and_then(|cursor| cursor.strip_prefix(ACCOUNT_CURSOR));
        // The list of accounts lacks the users of backends.
        let has_accounts = self.sees_accounts && BackendId::of_room(self.room.room).is_none();
        if has_accounts && (after_account.is_some() || cursor.is_none() && self.is_large()) {
            return self.among_accounts(&search, after_account, limit).await;
        }
        let Listing { mut items, next } = self.scan(cursor).await?;
        items.retain(|(_, user)| !user.is_erased() && search.place(&user.name, &user.display_name).is_some());
        let page = listing::paginate(items, limit, |(member, _)| member.user.to_string());
        Ok(Listing { items: page.items, next: page.next.or(next) })
    }

    /// The members whom these names stand for, as they are written after `@`. Each comes with the name, without the punctuation after it.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn by_names(&self, written: &[&str]) -> Result<Vec<(String, Found)>, StoreError> {
        let names: BTreeSet<String> = written.iter().flat_map(|name| forms_of(name)).collect();
        let reads: Vec<_> = names.into_iter().map(|name| self.named(name)).collect();
        let named: Vec<_> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
        let mut known = self.by_alias().await?;
        known.extend(named.into_iter().flatten());
        let longest =
            |name: &&str| markup::person_in(name, |name| known.contains_key(name).then(|| name.to_owned()));
        let meant: Vec<String> = written.iter().filter_map(longest).collect();
        Ok(meant.iter().filter_map(|name| known.remove_entry(name)).collect())
    }

    const fn is_large(&self) -> bool {
        self.room.joined > SCANNED_MEMBERS as u64
    }

    async fn scan(&self, cursor: Option<&str>) -> Result<Listing<Found>, StoreError> {
        // In all states, because the store would read on until it has enough in one.
        let Listing { mut items, next } =
            self.store.members(self.room.room, None, cursor, SCANNED_MEMBERS).await?;
        items.retain(|member| member.state == self.state);
        Ok(Listing { items: with_accounts(self.store, items).await?, next })
    }

    async fn among_accounts(
        &self,
        search: &UserSearch,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<Found>, StoreError> {
        let accounts =
            self.store.search_users(Among::Enabled, &search.prefix, cursor, SCANNED_ACCOUNTS).await?;
        let reads: Vec<_> = accounts.items.into_iter().map(|user| self.membership(user)).collect();
        let (mut reads, mut found) = (stream::iter(reads).buffered(CONCURRENT), Vec::new());
        while found.len() <= limit
            && let Some(member) = reads.try_next().await?
        {
            found.extend(member);
        }
        let page = listing::paginate(found, limit, |(_, user): &Found| {
            search
                .place(&user.name, &user.display_name)
                .map_or_else(|| search.prefix.clone(), |place| place.cursor())
        });
        Ok(Listing {
            items: page.items,
            next: page.next.or(accounts.next).map(|after| format!("{ACCOUNT_CURSOR}{after}")),
        })
    }

    async fn named(&self, name: String) -> Result<Option<(String, Found)>, StoreError> {
        let account = self.store.user_by_name(&name).await?;
        let Some(user) = account.filter(|user| !user.is_erased()) else { return Ok(None) };
        Ok(self.membership(user).await?.map(|found| (name, found)))
    }

    async fn membership(&self, user: UserRecord) -> Result<Option<Found>, StoreError> {
        let member = self.store.member(self.room.room, user.user).await?;
        Ok(member.filter(|member| member.state == self.state).map(|member| (member, user)))
    }

    /// A backend's users have generated names, so a display name stands for them if it is unique. That takes all members to know.
    async fn by_alias(&self) -> Result<HashMap<String, Found>, StoreError> {
        let mut unique = HashMap::new();
        if BackendId::of_room(self.room.room).is_some()
            && !self.is_large()
            && let Listing { items, next: None } = self.scan(None).await?
        {
            for (member, user) in items {
                if user.kind == AccountKind::BackendUser {
                    unique
                        .entry(alias_of(&user.display_name))
                        .and_modify(|one| *one = None)
                        .or_insert(Some((member, user)));
                }
            }
        }
        Ok(unique.into_iter().filter_map(|(alias, found)| Some((alias, found?))).collect())
    }
}

/// These memberships with their accounts, in the same order.
///
/// # Errors
/// When the store fails.
pub async fn with_accounts(store: &dyn Store, members: Vec<MemberRecord>) -> Result<Vec<Found>, StoreError> {
    let ids: Vec<UserId> = members.iter().map(|member| member.user).collect();
    let mut users: HashMap<_, _> =
        store.users(&ids).await?.into_iter().map(|user| (user.user, user)).collect();
    Ok(members.into_iter().filter_map(|member| Some((member, users.remove(&member.user)?))).collect())
}

/// A name may end with a dot or a dash, and so may its sentence. The shortest forms come first.
fn forms_of(written: &str) -> Vec<String> {
    let name = written.trim_start_matches('@').to_lowercase();
    let shortest = name.trim_end_matches(['.', '_', '-']).len().max(1);
    (shortest..=name.len()).take(NAME_FORMS).map(|end| name[..end].to_owned()).collect()
}

/// Such as `zoe.oneil` for "Zoë O'Neil".
fn alias_of(display_name: &str) -> String {
    let folded = fold(display_name).replace(['\'', '’'], "");
    Vec::from_iter(folded.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())).join(".")
}
