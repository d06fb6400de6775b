//! Unsent messages that follow a user between devices. One document has a user's drafts in a room and its threads, so it is deleted
//! with the user and with the room.
//!
//! A change names the version that it replaces, so no device overwrites a text that it has not seen. Leaving or encrypting a room does no
//! work for drafts: the next read deletes them instead of returning them.

use std::{cmp::Reverse, sync::Arc};

use actors::{Clock, SecureRandom, Users};
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Body, ErrorCode, Millis, RoomId, Seq, UserId, limits::MAX_COUNTER, server::DraftChanged};
use serde::{Deserialize, Serialize};
use store::{
    Store,
    rules::programs::integrations::RecordId,
    traits::{documents::Record, kinds::kind, members::UserRoom},
};

use crate::{
    error::Error,
    room_access::{AccessChecks, require_joined},
};

/// Most rooms in which one user has drafts.
const MAX_ROOMS: usize = 100;
/// Most drafts of a user in one room.
const MAX_DRAFTS: usize = 20;
/// Most bytes of their bodies together.
const MAX_BYTES: usize = 64 << 10;
/// Rooms whose membership is read at the same time.
const CONCURRENT: usize = 8;

/// An unsent message. Its JSON is a stored format.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Draft {
    /// The first message of the thread, if it is a reply in one.
    pub thread: Option<Seq>,
    /// What the client has stored.
    pub body: Body,
    /// Random, so that a draft that was deleted and written again has none of its earlier versions.
    pub version: RecordId,
    /// When it was stored.
    pub updated_at: Millis,
}

/// Where a draft is written.
#[derive(Debug, Clone, Copy)]
pub struct DraftPlace {
    /// The room.
    pub room: RoomId,
    /// The first message of a thread.
    pub thread: Option<Seq>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RoomDrafts {
    user: UserId,
    room: RoomId,
    drafts: Vec<Draft>,
}

impl Record for RoomDrafts {
    kind! {
        name: "drafts", owner: UserAndRoom, retention: Permanent, since: V0_4, other_users: IdsStay,
        restore: Mirror("drafts"), archive: Omitted("drafts"),
    }

    fn key(&self) -> (u128, u128) {
        key_of(self.user, self.room)
    }
}

impl RoomDrafts {
    fn in_thread(&self, thread: Option<Seq>) -> Option<&Draft> {
        self.drafts.iter().find(|draft| draft.thread == thread)
    }

    /// Replaces the version `base`, and returns the draft that counts now. A repeated request gets the draft of the first one.
    fn put(&mut self, new: &Draft, base: Option<RecordId>) -> Result<Draft, Error> {
        let old = self.in_thread(new.thread);
        if let Some(same) = old.filter(|old| old.body == new.body) {
            return Ok(same.clone());
        }
        if old.map(|old| old.version) != base {
            return Err(changed_elsewhere());
        }
        self.drafts.retain(|old| old.thread != new.thread);
        self.drafts.push(new.clone());
        Error::limit(self.drafts.len(), MAX_DRAFTS, format!("you can have {MAX_DRAFTS} drafts in a room"))?;
        let bytes = self.drafts.iter().map(|draft| draft.body.as_json().len()).sum();
        Error::limit(bytes, MAX_BYTES, format!("your drafts in a room can have {MAX_BYTES} bytes"))?;
        Ok(new.clone())
    }
}

/// The drafts of all users.
pub struct Drafts {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) room_access: Arc<AccessChecks>,
}

impl Drafts {
    /// A user's drafts in all rooms or in one, the newest first.
    pub async fn all(&self, user: UserId, room: Option<RoomId>) -> Result<Vec<(RoomId, Draft)>, Error> {
        let stored = match room {
            Some(room) => Vec::from_iter(self.store.records().get(key_of(user, room)).await?),
            None => self.store.records().list(user.as_u128()).await?,
        };
        Ok(newest_first(self.discard_unusable(stored).await?))
    }

    /// As [`Self::all`] in all rooms, for a caller who has just read some of the user's rooms. These are not read again.
    pub async fn all_with_rooms(
        &self,
        user: UserId,
        rooms: &[UserRoom],
    ) -> Result<Vec<(RoomId, Draft)>, Error> {
        let allows = |mine: &UserRoom| mine.member.is_joined() && mine.room.encryption.is_none();
        let is_usable =
            |drafts: &RoomDrafts| rooms.iter().any(|mine| mine.room.room == drafts.room && allows(mine));
        let stored = self.store.records().list(user.as_u128()).await?;
        let (mut usable, unclear): (Vec<_>, _) = stored.into_iter().partition(is_usable);
        usable.extend(self.discard_unusable(unclear).await?);
        Ok(newest_first(usable))
    }

    /// Stores a draft in place of the version `base`; `None`: if there is no draft.
    ///
    /// # Errors
    /// `conflict` for another version; `encrypted`; `too_many`; the refusals of a non-member.
    pub async fn save_draft(
        &self,
        user: UserId,
        DraftPlace { room, thread }: DraftPlace,
        body: Body,
        base: Option<RecordId>,
    ) -> Result<Draft, Error> {
        if thread.is_some_and(|root| !(1..=MAX_COUNTER).contains(&root)) {
            return Err(Error::field("thread", "must be the sequence number of a message"));
        }
        self.require_drafts_allowed(user, room).await?;
        let version = RecordId::from_u128(self.random.bits());
        let new = Draft { thread, body, version, updated_at: self.clock.now() };
        let (mut outcome, mut is_first) = (Ok(new.clone()), false);
        let put = |stored: Option<RoomDrafts>| {
            is_first = stored.is_none();
            let mut all = stored.unwrap_or(RoomDrafts { user, room, drafts: Vec::new() });
            outcome = all.put(&new, base);
            outcome.as_ref().is_ok_and(|draft| draft.version == version).then_some(all)
        };
        if self.store.records().change(key_of(user, room), put).await?.is_none() {
            return outcome;
        }
        // Counted afterwards, so that simultaneous requests can't exceed the limit together.
        if is_first && let Err(refusal) = self.check_rooms_with_drafts(user).await {
            let is_only_this = |all: RoomDrafts| all.drafts.iter().all(|draft| draft.version == version);
            self.store.records().delete_if(key_of(user, room), is_only_this).await?;
            return Err(refusal);
        }
        self.users.draft_changed(user, &DraftChanged { room, thread, version: Some(version.to_string()) });
        outcome
    }

    /// Deletes the version `base` of a draft. It is no error if there is no draft.
    ///
    /// # Errors
    /// `conflict` if the draft has another version.
    pub async fn delete_draft(
        &self,
        user: UserId,
        DraftPlace { room, thread }: DraftPlace,
        base: RecordId,
    ) -> Result<(), Error> {
        let (key, mut found) = (key_of(user, room), None);
        let remove = |stored: Option<RoomDrafts>| {
            found = stored.as_ref().and_then(|all| all.in_thread(thread)).map(|old| old.version);
            let mut all = stored.filter(|_| found == Some(base))?;
            all.drafts.retain(|old| old.thread != thread);
            Some(all)
        };
        let Some(rest) = self.store.records().change(key, remove).await? else {
            return if found.is_some() { Err(changed_elsewhere()) } else { Ok(()) };
        };
        self.users.draft_changed(user, &DraftChanged { room, thread, version: None });
        if rest.drafts.is_empty() {
            self.store.records().delete_if(key, |stored: RoomDrafts| stored.drafts.is_empty()).await?;
        }
        Ok(())
    }

    async fn require_drafts_allowed(&self, user: UserId, room: RoomId) -> Result<(), Error> {
        let access = self.room_access.of(room, user).await?;
        require_joined(access.member.state)?;
        access.not_encrypted("drafts on the server").map(drop)
    }

    async fn check_rooms_with_drafts(&self, user: UserId) -> Result<(), Error> {
        let mut stored = self.store.records().list(user.as_u128()).await?;
        if stored.len() > MAX_ROOMS {
            stored = self.discard_unusable(stored).await?;
        }
        Error::limit(stored.len(), MAX_ROOMS, format!("you can have drafts in {MAX_ROOMS} rooms"))
    }

    /// Deletes the drafts of rooms that their user is no longer in or that are encrypted now, and returns the others.
    async fn discard_unusable(&self, stored: Vec<RoomDrafts>) -> Result<Vec<RoomDrafts>, Error> {
        let checks: Vec<_> = stored.into_iter().map(|drafts| self.keep_if_usable(drafts)).collect();
        let kept: Vec<_> = stream::iter(checks).buffered(CONCURRENT).try_collect().await?;
        Ok(kept.into_iter().flatten().collect())
    }

    async fn keep_if_usable(&self, drafts: RoomDrafts) -> Result<Option<RoomDrafts>, Error> {
        match self.require_drafts_allowed(drafts.user, drafts.room).await {
            Ok(()) => Ok(Some(drafts)),
            Err(Error::Refused(_)) => {
                Ok(self.store.records::<RoomDrafts>().delete(drafts.key()).await.map(|_| None)?)
            }
            Err(error) => Err(error),
        }
    }
}

fn newest_first(stored: Vec<RoomDrafts>) -> Vec<(RoomId, Draft)> {
    let mut all = Vec::new();
    for RoomDrafts { room, drafts, .. } in stored {
        all.extend(drafts.into_iter().map(|draft| (room, draft)));
    }
    all.sort_by_key(|(_, draft)| Reverse(draft.updated_at));
    all
}

const fn key_of(user: UserId, room: RoomId) -> (u128, u128) {
    (user.as_u128(), room.as_u128())
}

fn changed_elsewhere() -> Error {
    Error::new(ErrorCode::Conflict, "this draft was changed or deleted on another device")
}
