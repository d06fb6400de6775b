//! Lists of a backend's rooms, users, members and messages, with the product's ids.

use futures_util::{StreamExt, TryStreamExt, future::try_join_all, stream};
use protocol::timeline::{TimelinePage, TimelineQuery};
use store::{
    Listing,
    rules::{
        programs::{
            backends::{Backend, BackendId, UserDetails, is_system_user},
            staff::{Staff, Standing},
        },
        reading::{readable::Readable, timeline},
    },
    traits::{
        accounts::UserRecord,
        members::{MemberRecord, MemberState},
    },
};

use super::{Backends, rooms::BackendRoom, users::BackendUser};
use crate::{
    error::Error,
    messages::{no_such_message, timeline::members_in},
};

/// Most items of a page.
const PAGE: usize = 100;
/// No table lists the users of one backend. A request reads up to so many pages of all accounts to find some.
const SCANNED_PAGES: usize = 50;
/// Items that are completed at the same time.
const CONCURRENT: usize = 16;

/// A member of a backend's room.
pub struct RoomMember {
    /// The membership.
    pub member: MemberRecord,
    /// The product's id, for a user of the backend.
    pub id: Option<String>,
    /// The name of the account, for staff.
    pub staff: Option<String>,
    /// Whether the member can't take part now.
    pub is_disabled: bool,
    /// Whether the backend has marked its user as a bot.
    pub is_bot: bool,
}

impl Backends {
    /// A page of the rooms that are not deleted.
    pub async fn backend_rooms(
        &self,
        backend: &Backend,
        cursor: Option<&str>,
    ) -> Result<Listing<(String, BackendRoom)>, Error> {
        let Listing { mut items, next } = self.store.rooms_of(backend.id.system_user(), cursor, PAGE).await?;
        items.retain(|one| BackendId::of_room(one.room.room) == Some(backend.id) && !one.room.deleted);
        let reads: Vec<_> = items.iter().map(|one| self.directory.room_details(one.room.room)).collect();
        let details: Vec<_> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
        let rooms = items.into_iter().zip(details).filter_map(|(one, details)| {
            details.map(|details| (details.id, BackendRoom { record: one.room, own: details.own }))
        });
        Ok(Listing { items: rooms.collect(), next })
    }

    /// A page of the users who are not erased.
    pub async fn backend_users(
        &self,
        backend: &Backend,
        cursor: Option<String>,
    ) -> Result<Listing<(String, BackendUser)>, Error> {
        let mut page = Listing { items: Vec::new(), next: cursor };
        for _ in 0..SCANNED_PAGES {
            page = self.store.all_users(page.next.as_deref(), PAGE).await?;
            page.items.retain(|account| BackendId::of_user(account.user) == Some(backend.id));
            if !page.items.is_empty() || page.next.is_none() {
                break;
            }
        }
        let reads: Vec<_> =
            page.items.into_iter().map(|account| self.listed_user(backend, account)).collect();
        let users: Vec<_> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
        Ok(Listing { items: users.into_iter().flatten().collect(), next: page.next })
    }

    async fn listed_user(
        &self,
        backend: &Backend,
        account: UserRecord,
    ) -> Result<Option<(String, BackendUser)>, Error> {
        let Some(id) = backend.subject_of(&*self.store, account.user).await? else { return Ok(None) };
        Ok(Some((id, BackendUser { details: UserDetails::of(&*self.store, account.user).await?, account })))
    }

    /// A page of a room's members, without the system.
    pub async fn members(
        &self,
        backend: &Backend,
        room: &str,
        cursor: Option<&str>,
    ) -> Result<Listing<RoomMember>, Error> {
        let (store, room) = (&*self.store, self.directory.named_room(backend.room(room)).await?.room);
        let Listing { items, next } = store.members(room, Some(MemberState::Joined), cursor, PAGE).await?;
        let describe = |member: MemberRecord| async move {
            Ok::<_, Error>(RoomMember {
                member,
                id: backend.subject_of(store, member.user).await?,
                staff: Staff::account_for(store, backend.id, member.user)
                    .await?
                    .map(|account| account.shown_name()),
                is_disabled: Staff::standing(store, backend.id, member.user).await? == Standing::Absent,
                is_bot: UserDetails::of(store, member.user).await?.is_bot,
            })
        };
        let members = items.into_iter().filter(|member| !is_system_user(member.user));
        Ok(Listing { items: try_join_all(members.map(describe)).await?, next })
    }

    /// A page of messages as they are now, and its users with the product's ids.
    pub async fn timeline(
        &self,
        caller: &Backend,
        room: &str,
        query: TimelineQuery,
    ) -> Result<(TimelinePage, Vec<(UserRecord, Option<String>)>), Error> {
        let room = self.directory.named_room(caller.room(room)).await?.room;
        let log = Readable::unrestricted(&*self.store, room).await?.ok_or_else(no_such_message)?;
        let mut page = timeline::page(&log, query).await?.ok_or_else(no_such_message)?;
        for item in page.items.iter_mut().chain(&mut page.quoted).chain(&mut page.root) {
            // Only its sender sees an entry's idempotency key.
            for entry in item.changes.iter_mut().chain([&mut item.entry]) {
                (entry.writer, entry.n) = (None, None);
            }
        }
        // Without the users' data, which needs the scope `users`.
        let users = self.store.users(&Vec::from_iter(members_in(&page))).await?;
        let subjects: Vec<_> = users.iter().map(|user| caller.subject_of(&*self.store, user.user)).collect();
        let subjects = try_join_all(subjects).await?;
        Ok((page, users.into_iter().zip(subjects).collect()))
    }
}
