//! All rooms and users of a backend, with the product's ids, in no particular order.

use futures_util::{StreamExt, TryStreamExt, stream};
use store::{
    Listing,
    rules::programs::backends::{Backend, BackendId, UserDetails},
    traits::accounts::UserRecord,
};

use super::{Backends, rooms::BackendRoom, users::BackendUser};
use crate::error::Error;

/// Most items of a page.
const PAGE: usize = 100;
/// No table lists the users of one backend. A request reads up to so many pages of all accounts to find some.
const SCANNED_PAGES: usize = 50;
/// Items that are completed at the same time.
const CONCURRENT: usize = 16;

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
}
