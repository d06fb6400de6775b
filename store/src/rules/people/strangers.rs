//! Who knows whom, and the limits on what a user gets from everybody else.
//!
//! An invitation or a new direct room from a stranger is a *request*. The requests to a user, and the notifications that strangers
//! have caused, are one value in the store. It is replaced by compare-and-set, so the limits hold for all servers together.

use std::{collections::BTreeSet, sync::Arc};

use protocol::{
    Kind, Millis, RoomId, Seq, UserId,
    entry::{RoomChange, Visibility},
};
use serde::{Deserialize, Serialize};

use crate::{
    KeyedLock, Store, StoreError,
    backoff::Backoff,
    traits::{
        members::{MemberRecord, MemberState, RoomRecord},
        paging::Pager,
    },
};

/// Unanswered requests to one user. Further ones are refused.
pub const MAX_REQUESTS: usize = 50;
/// Requests of one sender to one user that are unanswered, or were declined within a day. Less than [`MAX_REQUESTS`], so that
/// nobody alone keeps all other strangers away.
pub const MAX_REQUESTS_OF_SENDER: usize = 20;
/// Notifications of strangers' messages that a user gets in a row. After that, one each [`NOTIFICATION_INTERVAL`].
pub const NOTIFICATION_BURST: u64 = 30;
/// See [`NOTIFICATION_BURST`].
pub const NOTIFICATION_INTERVAL: Millis = 15 * 60_000;

const DAY: Millis = 24 * 60 * 60_000;
/// How long an unanswered request counts.
const UNANSWERED: Millis = 30 * DAY;
/// Requests that are stored for one user, with declined ones. Further ones are refused.
const MAX_STORED: usize = 250;
/// Attempts to replace a value that other servers change, too.
const TRIES: u32 = 8;
/// Rooms per query.
const PAGE: usize = 1_000;

/// Whether two users know each other: both are in a private room or group conversation, or have accepted their direct room, and
/// neither has blocked the other. A room that is or was public does not count, because everybody could join it.
///
/// # Errors
/// When the store fails.
pub async fn know_each_other(store: &dyn Store, one: UserId, other: UserId) -> Result<bool, StoreError> {
    if store.sharing_a_room(one, &[other]).await?.is_empty() {
        return Ok(false);
    }
    let (ones, others) = (rooms_ever_of(store, one).await?, rooms_ever_of(store, other).await?);
    let common: Vec<RoomId> = ones.intersection(&others).copied().collect();
    for room in store.rooms(&common).await? {
        if !room.deleted
            && room.visibility != Visibility::Public
            && has_entered(&room, store.member(room.room, one).await?)
            && has_entered(&room, store.member(room.room, other).await?)
            && !was_public(store, room.room).await?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether `member` has not accepted this room, which is the direct room with `author`, and does not know them otherwise.
///
/// # Errors
/// When the store fails.
pub async fn is_from_stranger(
    store: &dyn Store,
    room: &RoomRecord,
    member: &MemberRecord,
    author: UserId,
) -> Result<bool, StoreError> {
    let is_request = room.visibility == Visibility::Direct && !member.has_accepted();
    Ok(is_request && !know_each_other(store, member.user, author).await?)
}

/// All rooms in which a user is or was a member or invited.
///
/// # Errors
/// When the store fails.
pub async fn rooms_ever_of(store: &dyn Store, user: UserId) -> Result<BTreeSet<RoomId>, StoreError> {
    let (mut rooms, mut pager) = (BTreeSet::new(), Pager::default());
    while pager.has_more() {
        rooms.extend(pager.advance(store.rooms_ever_of(user, pager.cursor(), PAGE).await?));
    }
    Ok(rooms)
}

/// Others make somebody a member of a direct room, so there it takes more than membership.
fn has_entered(room: &RoomRecord, member: Option<MemberRecord>) -> bool {
    let is_direct = room.visibility == Visibility::Direct;
    member.is_some_and(|member| if is_direct { member.has_accepted() } else { member.is_joined() })
}

/// A room becomes public with its first entry or with an opening.
async fn was_public(store: &dyn Store, room: RoomId) -> Result<bool, StoreError> {
    let mut seqs = vec![1];
    seqs.extend(store.openings(room).await?.iter().map(|opening| opening.seq));
    for seq in seqs {
        let row = store.rows_after(room, seq - 1, seq, 1).await?.pop().filter(|row| row.kind == Kind::Room);
        let change = row.and_then(|row| row.body?.parse::<RoomChange>().ok());
        if change.is_some_and(|change| change.visibility == Some(Visibility::Public)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// An invitation or a new direct room from a stranger.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// Who sends it.
    pub from: UserId,
    /// The room, which need not exist yet.
    pub room: RoomId,
    /// The recipient's [`MemberRecord::changed_seq`] before it. Tells a repeated request from a new one for the same room.
    pub after: Seq,
    /// When it is sent.
    pub at: Millis,
}

/// Whether a request may be sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestOutcome {
    /// Yes, and it is counted.
    Allowed,
    /// No: see [`MAX_REQUESTS_OF_SENDER`].
    TooManyOfSender,
    /// No: see [`MAX_REQUESTS`].
    TooMany,
}

/// What a user has got from strangers. Stored as JSON.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Received {
    requests: Vec<Request>,
    /// From when on a whole burst of notifications is allowed again.
    burst_at: Millis,
}

/// What has become of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RequestState {
    /// It is among the recipient's rooms.
    Unanswered,
    /// The two know each other now.
    Accepted,
    /// It counts only for its sender, for a day.
    Declined,
    /// It is not among the recipient's rooms, but may soon be, or was withdrawn. It counts for a day.
    Absent,
}

/// Counts what users get from strangers.
pub struct StrangerLimits {
    store: Arc<dyn Store>,
    /// So that the requests of one server don't make each other's writes fail.
    locks: KeyedLock<UserId>,
}

impl StrangerLimits {
    /// The limits in this store.
    pub fn new(store: Arc<dyn Store>) -> Self {
        Self { store, locks: KeyedLock::default() }
    }

    /// Counts a request to `to`, unless there are too many. A repeat is counted once.
    ///
    /// # Errors
    /// When the store fails. The request may be counted.
    pub async fn request(&self, to: UserId, new: Request) -> Result<RequestOutcome, StoreError> {
        let _turn = self.locks.lock(to).await;
        let mut backoff = Backoff::new(new.room.as_u128());
        loop {
            let (old, mut received) = self.read(to).await?;
            received.requests.retain(|request| request.at.abs_diff(new.at) < UNANSWERED);
            if received.requests.iter().any(|request| Request { at: new.at, ..*request } == new) {
                return Ok(RequestOutcome::Allowed);
            }
            let mut outcome = decide(&received.requests, 0, new.from);
            if outcome != RequestOutcome::Allowed {
                let declined = self.drop_answered(to, &mut received.requests, new.at).await?;
                outcome = decide(&received.requests, declined, new.from);
            }
            received.requests.push(new);
            if outcome != RequestOutcome::Allowed || self.write(to, old, &received, &mut backoff).await? {
                return Ok(outcome);
            }
        }
    }

    /// Counts a notification of a stranger's message; `false` if `to` has got too many.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn notification(&self, to: UserId, now: Millis) -> Result<bool, StoreError> {
        let _turn = self.locks.lock(to).await;
        let mut backoff = Backoff::new(to.as_u128() ^ u128::from(now));
        let latest = now + NOTIFICATION_BURST * NOTIFICATION_INTERVAL;
        loop {
            let (old, mut received) = self.read(to).await?;
            // A much later time comes from a clock that was ahead.
            let used_until = if received.burst_at > latest + DAY { now } else { received.burst_at.max(now) };
            received.burst_at = used_until + NOTIFICATION_INTERVAL;
            if received.burst_at > latest {
                return Ok(false);
            }
            if self.write(to, old, &received, &mut backoff).await? {
                return Ok(true);
            }
        }
    }

    /// Removes the requests that count no more. Returns how many of the others were declined.
    async fn drop_answered(
        &self,
        to: UserId,
        requests: &mut Vec<Request>,
        now: Millis,
    ) -> Result<usize, StoreError> {
        let blocked = self.store.blocked_by(to).await?;
        let mut declined = 0;
        for request in std::mem::take(requests) {
            let state = if blocked.contains(&request.from) {
                RequestState::Declined
            } else {
                self.state_of(to, request).await?
            };
            let is_recent = request.at.abs_diff(now) < DAY;
            if state == RequestState::Unanswered || (is_recent && state != RequestState::Accepted) {
                declined += usize::from(state == RequestState::Declined);
                requests.push(request);
            }
        }
        Ok(declined)
    }

    async fn state_of(&self, to: UserId, request: Request) -> Result<RequestState, StoreError> {
        let (room, member) =
            tokio::try_join!(self.store.room(request.room), self.store.member(request.room, to))?;
        let room = room.filter(|room| !room.deleted);
        let member = member.filter(|member| member.changed_seq > request.after);
        let (Some(room), Some(member)) = (room, member) else { return Ok(RequestState::Absent) };
        Ok(match member.state {
            _ if has_entered(&room, Some(member)) => RequestState::Accepted,
            MemberState::Invited | MemberState::Joined => RequestState::Unanswered,
            // The next message brings a direct room back.
            MemberState::Left if room.visibility != Visibility::Direct => RequestState::Declined,
            MemberState::Left | MemberState::Kicked | MemberState::Banned => RequestState::Absent,
        })
    }

    async fn read(&self, user: UserId) -> Result<(Option<String>, Received), StoreError> {
        let stored = self.store.stranger_counts(user).await?;
        let received = stored.as_deref().map(serde_json::from_str::<Received>).transpose();
        let received =
            received.map_err(|error| StoreError::Corrupt(format!("requests to {user}: {error}")))?;
        Ok((stored, received.unwrap_or_default()))
    }

    /// `false`, after a pause, if the value has to be read again.
    async fn write(
        &self,
        user: UserId,
        old: Option<String>,
        received: &Received,
        backoff: &mut Backoff,
    ) -> Result<bool, StoreError> {
        let new = serde_json::to_string(received).expect("it has ids and numbers");
        match self.store.replace_stranger_counts(user, old.as_deref(), &new).await {
            Ok(true) => return Ok(true),
            Ok(false) | Err(StoreError::Unknown(_)) if backoff.tries() < TRIES => {}
            Ok(false) => return Err(StoreError::Unavailable(format!("requests to {user} keep changing"))),
            Err(error) => return Err(error),
        }
        backoff.wait().await;
        Ok(false)
    }
}

/// Whether there is space for another request of `from`, if `declined` of `requests` were declined.
fn decide(requests: &[Request], declined: usize, from: UserId) -> RequestOutcome {
    if requests.iter().filter(|request| request.from == from).count() >= MAX_REQUESTS_OF_SENDER {
        RequestOutcome::TooManyOfSender
    } else if requests.len() - declined >= MAX_REQUESTS || requests.len() >= MAX_STORED {
        RequestOutcome::TooMany
    } else {
        RequestOutcome::Allowed
    }
}
