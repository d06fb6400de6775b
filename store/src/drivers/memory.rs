//! An in-memory store for tests, behind a single mutex. Each call is atomic, which makes it the reference for the
//! contract suite.

mod accounts;
mod documents;
mod emails;
mod files;
mod inventory;
mod log;
mod log_index;
mod members;
mod notifications;
mod people;
mod preferences;
mod threads;
mod updates;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::AtomicU64},
};

use async_trait::async_trait;
use protocol::{DeviceId, FileId, InviteId, Millis, RoomId, Seq, UserId};

use crate::{
    Audit, Listing, Marks, StoreError,
    rules::{reading::openings::OpenedTo, removal::retention::RetentionPolicy},
    traits::{
        accounts::{SignIn, SigningKey, Ticket, UserRecord},
        audit::{AuditRecord, Redaction},
        documents::{DocumentKey, Lifetime},
        emails::{Digest, MailLink},
        files::{FileRecord, FileUse},
        listing,
        log_index::{BucketIndex, BucketLayout, ChangeList, EditRecord},
        marks::MAX_MENTIONS,
        members::Mention,
        members::{InviteRecord, MemberRecord, RoomRecord},
        notifications::{PushSubscription, RoomNotifications, UserNotifications},
        people::{Report, StatusText},
        preferences::PreferenceValues,
        threads::ThreadEntry,
        updates::Release,
    },
};

/// Delays a request or its answer.
pub type Delay = Arc<dyn Fn() -> Pin<Box<dyn Future<Output = ()> + Send>> + Send + Sync>;

/// The store.
#[derive(Default)]
pub struct MemoryStore {
    state: Arc<Mutex<State>>,
    /// Set if several servers share the data.
    delay: Option<Delay>,
    incarnation_offset: Arc<AtomicU64>,
}

#[derive(Default)]
struct State {
    logs: HashMap<RoomId, log::Log>,
    edits: BTreeSet<(RoomId, EditRecord)>,
    bucket_indexes: BTreeMap<(RoomId, u64), BucketIndex>,
    layouts: BTreeMap<(RoomId, u64), BucketLayout>,
    /// By message and bucket, with the entry up to which each list is complete.
    change_lists: BTreeMap<(RoomId, Seq, u64), (Seq, ChangeList)>,
    rooms: BTreeMap<RoomId, RoomRecord>,
    members: BTreeMap<(RoomId, UserId), MemberRecord>,
    retention: HashMap<RoomId, RetentionPolicy>,
    rooms_of: BTreeSet<(UserId, RoomId)>,
    deletions: BTreeMap<(RoomId, Seq), Seq>,
    openings: BTreeMap<(RoomId, Seq), OpenedTo>,
    invites: BTreeMap<(RoomId, InviteId), InviteRecord>,
    users: BTreeMap<UserId, UserRecord>,
    names: BTreeMap<String, UserId>,
    blocks: BTreeSet<(UserId, UserId)>,
    stranger_counts: HashMap<UserId, String>,
    status_texts: HashMap<UserId, StatusText>,
    reports: BTreeMap<(RoomId, RoomId, Seq, UserId), Report>,
    sign_ins: BTreeMap<DeviceId, SignIn>,
    tickets: HashMap<[u8; 32], Ticket>,
    confirmed_emails: BTreeMap<String, UserId>,
    mail_links: HashMap<[u8; 32], MailLink>,
    digests: BTreeMap<UserId, Digest>,
    keys: Vec<SigningKey>,
    read: HashMap<(UserId, RoomId), Seq>,
    mentions: BTreeMap<(UserId, RoomId, Seq), Mention>,
    thread_entries: BTreeSet<(RoomId, ThreadEntry)>,
    threads: BTreeMap<(UserId, RoomId, Seq), threads::ThreadView>,
    files: BTreeMap<FileId, FileRecord>,
    contents: HashMap<[u8; 32], files::Content>,
    file_uses: BTreeSet<(RoomId, FileUse)>,
    file_checks: BTreeSet<(Millis, u128)>,
    seen: HashMap<UserId, Millis>,
    user_notifications: HashMap<UserId, UserNotifications>,
    room_notifications: BTreeMap<(UserId, RoomId), RoomNotifications>,
    push_subscriptions: BTreeMap<(UserId, DeviceId, [u8; 16]), PushSubscription>,
    preferences: HashMap<UserId, PreferenceValues>,
    documents: BTreeMap<DocumentKey, (String, Option<Lifetime>)>,
    server_keys: HashMap<String, Vec<u8>>,
    audit: Vec<AuditRecord>,
    pending_update: Option<Release>,
    conversions: HashMap<&'static str, bool>,
    accesses: usize,
}

impl MemoryStore {
    /// An empty store.
    pub fn new() -> Self {
        Self::default()
    }

    /// The same data as another server sees it. `delay` is awaited before and after each of its requests that claims,
    /// confirms or extends a room's log, or asks whom to notify.
    pub fn shared(&self, delay: Delay) -> Self {
        Self {
            state: Arc::clone(&self.state),
            delay: Some(delay),
            incarnation_offset: Arc::clone(&self.incarnation_offset),
        }
    }

    /// How often all servers have read or written the data. Each room of [`crate::Members::rooms`] counts.
    pub fn accesses(&self) -> usize {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).accesses
    }

    async fn delay(&self) {
        if let Some(delay) = &self.delay {
            delay().await;
        }
    }

    /// Works on the state between two delays.
    async fn request<T: Send>(&self, work: impl FnOnce(&mut State) -> T + Send) -> T {
        self.delay().await;
        let answer = work(&mut self.state());
        self.delay().await;
        answer
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // No code panics between changes that belong together, so the state is consistent.
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.accesses += 1;
        state
    }
}

impl std::fmt::Debug for MemoryStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MemoryStore").finish_non_exhaustive()
    }
}

impl State {
    fn put_read_mark(&mut self, user: UserId, room: RoomId, seq: Seq) -> Seq {
        let mark = self.read.entry((user, room)).or_default();
        *mark = seq.max(*mark);
        *mark
    }
}

#[async_trait]
impl Marks for MemoryStore {
    async fn put_read_mark(&self, user: UserId, room: RoomId, seq: Seq) -> Result<Seq, StoreError> {
        Ok(self.state().put_read_mark(user, room, seq))
    }

    async fn read_marks(&self, user: UserId, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError> {
        let state = self.state();
        Ok(rooms.iter().map(|room| state.read.get(&(user, *room)).copied().unwrap_or(0)).collect())
    }

    async fn mentions(&self, user: UserId) -> Result<Vec<(RoomId, Mention)>, StoreError> {
        let of_user = (user, RoomId::from_u128(0), 0)..=(user, RoomId::from_u128(u128::MAX), Seq::MAX);
        let state = self.state();
        let mentions = state.mentions.range(of_user).take(MAX_MENTIONS);
        Ok(mentions.map(|((_, room, _), mention)| (*room, *mention)).collect())
    }

    async fn mentions_upto(&self, user: UserId, room: RoomId, upto: Seq) -> Result<Vec<Mention>, StoreError> {
        let state = self.state();
        let mentions = state.mentions.range((user, room, 0)..=(user, room, upto));
        let older = mentions.clone().count().saturating_sub(MAX_MENTIONS);
        Ok(mentions.skip(older).map(|(_, mention)| *mention).collect())
    }

    async fn delete_mentions(&self, user: UserId, room: RoomId, upto: Seq) -> Result<(), StoreError> {
        self.state().mentions.retain(|(of, place, seq), _| (*of, *place) != (user, room) || *seq > upto);
        Ok(())
    }

    async fn put_last_seen(&self, user: UserId, at: Millis) -> Result<(), StoreError> {
        let mut state = self.state();
        let seen = state.seen.entry(user).or_insert(at);
        if at > *seen || *seen - at > crate::traits::marks::WRONG_CLOCK {
            *seen = at;
        }
        Ok(())
    }

    async fn delete_marks(&self, user: UserId, room: RoomId) -> Result<(), StoreError> {
        let mut state = self.state();
        state.read.remove(&(user, room));
        state.threads.retain(|(of, within, _), _| (*of, *within) != (user, room));
        Ok(())
    }

    async fn delete_last_seen(&self, user: UserId) -> Result<(), StoreError> {
        self.state().seen.remove(&user);
        Ok(())
    }

    async fn last_seen(&self, users: &[UserId]) -> Result<Vec<Option<Millis>>, StoreError> {
        let state = self.state();
        Ok(users.iter().map(|user| state.seen.get(user).copied()).collect())
    }
}

#[async_trait]
impl Audit for MemoryStore {
    async fn record(&self, record: &AuditRecord) -> Result<(), StoreError> {
        self.state().audit.push(record.clone());
        Ok(())
    }

    async fn audit(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<AuditRecord>, StoreError> {
        let before: Option<usize> = listing::parse_cursor(cursor)?;
        let limit = listing::clamp_limit(limit);
        let state = self.state();
        let newest = before.unwrap_or(usize::MAX).min(state.audit.len());
        let items = state.audit[..newest].iter().enumerate().rev().take(limit + 1);
        let items = items.map(|(place, record)| (place, record.clone())).collect();
        let Listing { items, next } =
            listing::paginate(items, limit, |(place, _): &(usize, _)| place.to_string());
        Ok(Listing { items: items.into_iter().map(|(_, record)| record).collect(), next })
    }

    async fn redact_audit(&self, redaction: &Redaction) -> Result<(), StoreError> {
        for record in &mut self.state().audit {
            if let Some(redacted) = redaction.apply(record) {
                *record = redacted;
            }
        }
        Ok(())
    }

    async fn delete_audit_before(&self, at: Millis) -> Result<bool, StoreError> {
        self.state().audit.retain(|record| record.at >= at);
        Ok(false)
    }
}
