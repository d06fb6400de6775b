//! Reads the profile of a room's author once for all readers on this node, who ask for it at the same moment.

use std::{
    num::NonZeroUsize,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use lru::LruCache;
use protocol::{RoomId, UserId};
use serde_json::Value;
use store::{Store, StoreError};
use tokio::{sync::OnceCell, time::Instant};

use super::Users;
use crate::session::{Refusal, store_is_away};

/// How long a lookup is shared. A profile is at most this old if another node's notice of a change is lost.
const SHARED_FOR: Duration = Duration::from_secs(5);
/// Lookups that are kept. Beyond them, those go that were used least recently.
const MAX_LOOKUPS: NonZeroUsize = NonZeroUsize::new(1_000).expect("not zero");

type Lookup = Arc<OnceCell<Option<Value>>>;
type Lookups = LruCache<(UserId, RoomId), (Instant, Lookup)>;

/// The recent lookups of this node.
pub(crate) struct AuthorProfiles(Mutex<Lookups>);

impl Default for AuthorProfiles {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(MAX_LOOKUPS)))
    }
}

impl AuthorProfiles {
    fn lookups(&self) -> MutexGuard<'_, Lookups> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lookup(&self, user: UserId, room: RoomId) -> Lookup {
        let (mut lookups, new) = (self.lookups(), || (Instant::now(), Lookup::default()));
        let entry = lookups.get_or_insert_mut((user, room), new);
        if entry.0.elapsed() > SHARED_FOR {
            *entry = new();
        }
        Arc::clone(&entry.1)
    }

    pub(super) fn forget(&self, user: UserId) {
        for (_, (_, lookup)) in self.lookups().iter_mut().filter(|((author, _), _)| *author == user) {
            *lookup = Lookup::default();
        }
    }
}

impl Users {
    /// The profile that `read` returns, for a member of the room; `None` if the user never was in it. From now on, sessions that have
    /// the room open are told when the profile changes.
    ///
    /// # Errors
    /// `unavailable` when the store fails.
    pub async fn author_profile<F: Future<Output = Result<Option<Value>, StoreError>>>(
        &self,
        room: RoomId,
        user: UserId,
        read: impl FnOnce(Arc<dyn Store>) -> F,
    ) -> Result<Option<Value>, Refusal> {
        let (store, lookup) = (&self.environment.store, self.author_profiles.lookup(user, room));
        let first = || async move {
            if store.member(room, user).await?.is_none() {
                return Ok(None);
            }
            // Before the read, so that no change is missed.
            self.unread.add_author(user, room);
            read(Arc::clone(store)).await
        };
        lookup.get_or_try_init(first).await.cloned().map_err(|error| store_is_away(&error))
    }

    /// As [`Self::author_profile`], for a caller who knows that its reader may see the profile.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn shared_profile<F: Future<Output = Result<Option<Value>, StoreError>>>(
        &self,
        user: UserId,
        read: impl FnOnce(Arc<dyn Store>) -> F,
    ) -> Result<Option<Value>, StoreError> {
        let lookup = self.author_profiles.lookup(user, RoomId::default());
        lookup.get_or_try_init(|| read(Arc::clone(&self.environment.store))).await.cloned()
    }

    /// From now on, the views of the room's members are told when this user's profile changes. Call it before reading the profile.
    pub fn follow_author(&self, user: UserId, room: RoomId) {
        self.unread.add_author(user, room);
    }
}
