//! The members of a room.

use std::collections::HashMap;

use futures_util::future::try_join_all;
use protocol::{UserId, entry::Visibility, mentions};
use store::{
    Listing,
    rules::{
        people::member_search::{Found, MemberSearch, with_accounts},
        programs::bots::owner_of,
    },
    traits::{
        accounts::UserRecord,
        members::{MemberRecord, MemberState, RoomRecord},
    },
};

use crate::{error::Error, principal::SignedIn, room_access::RoomAccess, room_lists::RoomLists};

/// Which members to list.
pub enum MemberFilter<'a> {
    /// All of them.
    All,
    /// Those with a name that begins so.
    Prefix(&'a str),
    /// Those whom these names stand for, in one page.
    Names(Vec<&'a str>),
}

/// A member, as the caller may see them.
pub struct ListedMember {
    /// Only the member and the room's administrators see that it is muted. A bot's role is limited by its owner's.
    pub member: MemberRecord,
    /// The member's account.
    pub account: UserRecord,
    /// For administrators: whether it is a bot whose owner is not a member.
    pub without_owner: bool,
    /// The name that has matched.
    pub matched: Option<String>,
}

impl RoomLists {
    /// A page of the memberships in one state. Only administrators see the invited and the banned.
    pub async fn members(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        state: MemberState,
        filter: MemberFilter<'_>,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<ListedMember>, Error> {
        let RoomAccess { room, member: own } =
            if state == MemberState::Joined { access } else { access.may_administer()? };
        let search = MemberSearch {
            store: &*self.store,
            room: &room,
            state,
            sees_accounts: !caller.rights.is_restricted(),
        };
        let Listing { items, next } = find(&search, filter, cursor, limit).await?;
        let ids: Vec<UserId> = items.iter().map(|(_, (member, _))| member.user).collect();
        let (owners, now) = (self.owners_of_bots(&room, &ids).await?, self.clock.now());
        let shown = |(matched, (member, account)): (_, Found)| {
            let is_shown = own.administers() || member.user == caller.user;
            let owner = owners.get(&member.user);
            let member = MemberRecord {
                role: owner.map_or(member, |owner| member.limited_by(owner, &room)).role,
                muted_until: member.muted_until.filter(|until| is_shown && *until > now),
                ..member
            };
            let without_owner = own.administers() && owner.is_some_and(|owner| !owner.is_joined());
            ListedMember { member, account, without_owner, matched }
        };
        Ok(Listing { items: items.into_iter().map(shown).collect(), next })
    }

    /// For each user's bot among these accounts, the membership of its owner. In a direct room, a bot needs no owner.
    async fn owners_of_bots(
        &self,
        room: &RoomRecord,
        accounts: &[UserId],
    ) -> Result<HashMap<UserId, MemberRecord>, Error> {
        let find = |account: UserId| async move {
            let Some(owner) = owner_of(&*self.store, account).await? else { return Ok::<_, Error>(None) };
            Ok(Some((
                account,
                self.store.member(room.room, owner).await?.unwrap_or(MemberRecord::non_member(owner)),
            )))
        };
        let accounts = accounts.iter().copied().filter(|_| room.visibility != Visibility::Direct);
        Ok(try_join_all(accounts.map(find)).await?.into_iter().flatten().collect())
    }
}

/// The members that pass a filter, each with the name that has matched.
async fn find(
    search: &MemberSearch<'_>,
    filter: MemberFilter<'_>,
    cursor: Option<&str>,
    limit: usize,
) -> Result<Listing<(Option<String>, Found)>, Error> {
    let Listing { items, next } = match filter {
        MemberFilter::Names(names) if names.len() > mentions::MAX_USERS => {
            return Err(Error::field("names", format!("must have at most {} names", mentions::MAX_USERS)));
        }
        MemberFilter::Names(names) => {
            let found = search.by_names(&names).await?.into_iter();
            return Ok(Listing { items: found.map(|(name, one)| (Some(name), one)).collect(), next: None });
        }
        MemberFilter::Prefix(prefix) => search.by_prefix(prefix, cursor, limit).await?,
        MemberFilter::All => {
            let page = search.store.members(search.room.room, Some(search.state), cursor, limit).await?;
            Listing { items: with_accounts(search.store, page.items).await?, next: page.next }
        }
    };
    Ok(Listing { items: items.into_iter().map(|one| (None, one)).collect(), next })
}
