//! The database, as one server reaches it. An operation takes effect now, later, twice or never, its answer may be lost, tables
//! lag behind the log, and for a while nothing works at all. All of this is allowed by `store/src/traits/log.rs`.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use async_trait::async_trait;
use protocol::{DeviceId, FileId, InviteId, Millis, RoomId, Seq, UserId, WriterId};
use rookery_test_support::Random;
use store::{
    Accounts, Audit, Documents, Emails, Files, Inventory, Listing, LogIndex, Marks, Members, Notifications,
    People, Preferences, RoomLog, StoreError, Threads, Updates,
    drivers::memory::MemoryStore,
    rules::{reading::openings::Opening, removal::retention::RetentionPolicy},
    traits::{
        accounts::{
            AccountKind, AccountState, Among, NewUser, ProfileChange, SignIn, SigningKey, Ticket,
            TokenFamily, UserRecord,
        },
        audit::{AuditRecord, Redaction},
        documents::{DocumentKey, Lifetime},
        emails::{Digest, EmailConfirmation, MailLink},
        files::{FileCheck, FileOwner, FileRecord, FileSpace, FileUsage, SharedContent},
        inventory::{RowCounts, StoredDocument},
        log::{Append, Appended, BucketHeader, CasOutcome, LogCounts, RetentionState, Row, WriterMark},
        log_index::{BucketIndex, BucketLayout, ChangeList, EditRecord},
        members::{
            DeletionRecord, DerivedUpdates, InviteRecord, MemberRecord, MemberState, Mention, RoomRecord,
            UserRoom,
        },
        notifications::{NotificationSettings, PushSubscription, RoomNotifications, UserNotifications},
        people::{Report, StatusText},
        preferences::{PreferenceChanges, PreferenceValues},
        threads::{FollowedThread, ThreadEntry},
        updates::{Conversion, Release},
    },
};
use tokio::time::{Instant, sleep, sleep_until};

use super::process::Process;

/// After this time without an answer, a request fails.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Latest time at which an operation without an answer still takes effect, in milliseconds.
const LATE_MS: u64 = 4_000;

/// The database that all servers share.
pub(super) struct Database {
    /// What is stored.
    pub(super) memory: Arc<MemoryStore>,
    state: Mutex<DatabaseState>,
}

struct DatabaseState {
    random: Random,
    /// Of a hundred conditional writes, so many don't go as they should.
    faults: u64,
    /// Longest way of a request or an answer, in milliseconds.
    latency: u64,
    out_until: Instant,
    /// Who has claimed which epoch.
    owners: BTreeMap<(RoomId, u64), usize>,
    /// Epochs that two servers have claimed.
    shared_epochs: Vec<(RoomId, u64)>,
    happened: DatabaseFaults,
}

/// How often each fault has happened.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct DatabaseFaults {
    pub(super) late: usize,
    pub(super) twice: usize,
    pub(super) never: usize,
    pub(super) answer_lost: usize,
    pub(super) refused: usize,
    pub(super) out: usize,
    pub(super) claims: usize,
}

/// What becomes of a conditional write.
enum Fate {
    Normal,
    Late,
    Twice,
    Never,
    AnswerLost,
    Refused,
}

impl Database {
    pub(super) fn new(seed: u64) -> Arc<Self> {
        let state = DatabaseState {
            random: Random(seed),
            faults: 0,
            latency: 2,
            out_until: Instant::now(),
            owners: BTreeMap::new(),
            shared_epochs: Vec::new(),
            happened: DatabaseFaults::default(),
        };
        Arc::new(Self { memory: Arc::new(MemoryStore::new()), state: Mutex::new(state) })
    }

    fn state(&self) -> MutexGuard<'_, DatabaseState> {
        self.state.lock().expect("no holder panics")
    }

    /// From now on, so many of a hundred writes fail in some way, and requests take up to this long.
    pub(super) fn disturb(&self, faults: u64, latency_ms: u64) {
        let mut state = self.state();
        (state.faults, state.latency) = (faults, latency_ms);
    }

    /// Nothing works for so long.
    pub(super) fn fail_for(&self, time: Duration) {
        let mut state = self.state();
        state.out_until = state.out_until.max(Instant::now() + time);
        state.happened.out += 1;
    }

    /// Ends all faults but those of operations that are under way.
    pub(super) fn heal(&self) {
        self.disturb(0, 2);
        self.state().out_until = Instant::now();
    }

    pub(super) fn happened(&self) -> DatabaseFaults {
        self.state().happened
    }

    /// Epochs that two servers have claimed: there must be none.
    pub(super) fn shared_epochs(&self) -> Vec<(RoomId, u64)> {
        self.state().shared_epochs.clone()
    }
}

/// The database as one server reaches it.
pub(super) struct DatabaseClient {
    pub(super) database: Arc<Database>,
    pub(super) process: Arc<Process>,
}

impl DatabaseClient {
    /// The way of a request or an answer. A process that stands still neither sends nor receives, and one that has ended never
    /// will.
    async fn travel(&self) {
        let millis = {
            let mut state = self.database.state();
            let latency = state.latency;
            state.random.below(latency + 1)
        };
        if millis > 0 {
            sleep(Duration::from_millis(millis)).await;
        }
        self.process.runs().await;
    }

    /// Waits while the database is away, at most until the request fails.
    async fn reach(&self) -> Result<(), StoreError> {
        self.travel().await;
        let until = self.database.state().out_until;
        if until > Instant::now() {
            sleep_until(until.min(Instant::now() + TIMEOUT)).await;
            self.process.runs().await;
            return Err(StoreError::Unavailable("the database is away".to_owned()));
        }
        Ok(())
    }

    async fn request<T>(&self, answer: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
        self.reach().await?;
        let answer = answer.await;
        self.travel().await;
        answer
    }

    fn fate(&self) -> Fate {
        let mut state = self.database.state();
        let faults = state.faults;
        if !state.random.percent(faults) {
            return Fate::Normal;
        }
        let DatabaseState { random, happened, .. } = &mut *state;
        let (fate, count) = match random.below(5) {
            0 => (Fate::Late, &mut happened.late),
            1 => (Fate::Twice, &mut happened.twice),
            2 => (Fate::Never, &mut happened.never),
            3 => (Fate::AnswerLost, &mut happened.answer_lost),
            _ => (Fate::Refused, &mut happened.refused),
        };
        *count += 1;
        fate
    }

    /// A conditional write, which may take effect later or twice.
    async fn write<T, F>(&self, write: impl Fn(Arc<MemoryStore>) -> F) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, StoreError>> + Send + 'static,
    {
        if self.reach().await.is_err() {
            return Err(StoreError::Unknown("the database is away".to_owned()));
        }
        let unknown = || StoreError::Unknown("no answer in time".to_owned());
        let write = move || write(Arc::clone(&self.database.memory));
        let answer = match self.fate() {
            Fate::Normal => write().await,
            Fate::Twice => {
                self.repeat_later(write());
                write().await
            }
            Fate::Late => {
                self.repeat_later(write());
                Err(unknown())
            }
            Fate::Never => Err(unknown()),
            Fate::AnswerLost => write().await.and(Err(unknown())),
            Fate::Refused => Err(StoreError::Unavailable("overloaded".to_owned())),
        };
        self.travel().await;
        answer
    }

    fn repeat_later(&self, write: impl Future + Send + 'static) {
        let after = Duration::from_millis(self.database.state().random.below(LATE_MS));
        tokio::spawn(async move {
            sleep(after).await;
            write.await; // nobody waits for the answer
        });
    }

    /// Notes who owns an epoch.
    fn claimed(&self, room: RoomId, epoch: u64, outcome: &Result<CasOutcome, StoreError>) {
        if !matches!(outcome, Ok(CasOutcome::Applied(()))) {
            return;
        }
        let mut state = self.database.state();
        state.happened.claims += 1;
        let me = self.process.number();
        if *state.owners.entry((room, epoch)).or_insert(me) != me {
            state.shared_epochs.push((room, epoch));
        }
    }
}

/// Passes calls on.
macro_rules! pass_on {
    ($to:ident: $(fn $call:ident($($argument:ident: $kind:ty),*) -> $answer:ty;)*) => {
        #[async_trait]
        impl $to for DatabaseClient {
            $(async fn $call(&self, $($argument: $kind),*) -> Result<$answer, StoreError> {
                pass_on!(@ $call self $($argument)*)
            })*
        }
    };
    (@ create_bucket $self:ident $room:ident $bucket:ident $header:ident) => {{
        let outcome = $self.write(|memory| async move { memory.create_bucket($room, $bucket, $header).await }).await;
        $self.claimed($room, $header.epoch, &outcome);
        outcome
    }};
    (@ take_over $self:ident $room:ident $bucket:ident $old:ident $last:ident $epoch:ident $owner:ident) => {{
        let write = |memory: Arc<MemoryStore>| async move { memory.take_over($room, $bucket, $old, $last, $epoch, $owner).await };
        let outcome = $self.write(write).await;
        $self.claimed($room, $epoch, &outcome);
        outcome
    }};
    (@ append $self:ident $append:ident) => {{
        let mut append = $append.clone();
        // Tables may be written later; the owner repeats what they lack. Changes of rooms are written before the answer.
        let lags = append.derived.room.is_none() && $self.database.state().random.percent(30);
        if lags {
            append.derived = DerivedUpdates::default();
        }
        let write = |memory: Arc<MemoryStore>| {
            let append = append.clone();
            async move { memory.append(&append).await }
        };
        let outcome = $self.write(write).await?;
        Ok(match outcome {
            CasOutcome::Applied(_) if lags => CasOutcome::Applied(Appended { derived_upto: append.marks_upto }),
            outcome => outcome,
        })
    }};
    // Deletions of later entries may be missing in the table.
    (@ deletions_upto $self:ident $room:ident) => {{
        let newest = store::traits::log::newest_bucket(&*$self.database.memory, $room).await?;
        Ok(newest.map_or(0, |(_, header)| header.marks_upto))
    }};
    (@ $call:ident $self:ident $($argument:ident)*) => {
        $self.request($self.database.memory.$call($($argument),*)).await
    };
}

pass_on! { RoomLog:
    fn bucket_hint(room: RoomId) -> u64;
    fn bucket_header(room: RoomId, bucket: u64) -> Option<BucketHeader>;
    fn create_bucket(room: RoomId, bucket: u64, header: BucketHeader) -> CasOutcome;
    fn take_over(room: RoomId, bucket: u64, old: u64, last: Option<Seq>, epoch: u64, owner: u128) -> CasOutcome;
    fn append(append: &Append) -> CasOutcome<Appended>;
    fn rows_after(room: RoomId, after: Seq, upto: Seq, limit: usize) -> Vec<Row>;
    fn rows_before(room: RoomId, before: Seq, limit: usize) -> Vec<Row>;
    fn heads(rooms: &[RoomId]) -> Vec<Seq>;
    fn log_counts(marks: &[(RoomId, Seq)]) -> Vec<LogCounts>;
    fn writer_mark(room: RoomId, writer: WriterId) -> Option<WriterMark>;
    fn writer_marks(room: RoomId, after: Option<WriterId>, limit: usize) -> Vec<WriterMark>;
    fn put_derived(room: RoomId, derived: &DerivedUpdates) -> ();
    fn erase(room: RoomId, rows: &[Row]) -> bool;
    fn replace_body(room: RoomId, row: &Row, body: &protocol::Body) -> bool;
    fn retention_state(room: RoomId) -> RetentionState;
    fn set_expired(room: RoomId, upto: Seq) -> ();
    fn set_oldest_bucket(room: RoomId, oldest: u64) -> ();
    fn empty_bucket(room: RoomId, bucket: u64, now: Millis) -> ();
}

pass_on! { LogIndex:
    fn bucket_indexes(room: RoomId, first: u64) -> Vec<BucketIndex>;
    fn edits(room: RoomId, targets: &[Seq]) -> Vec<EditRecord>;
    fn put_bucket_index(room: RoomId, index: BucketIndex, edits: &[EditRecord]) -> ();
    fn timeline_layouts(room: RoomId, first: u64, last: u64) -> Vec<BucketLayout>;
    fn timeline_positions(room: RoomId, first: u64) -> Vec<(u64, Seq)>;
    fn timeline_changes(room: RoomId, targets: &[Seq]) -> Vec<ChangeList>;
    fn put_timeline(room: RoomId, layout: &BucketLayout, lists: &[ChangeList]) -> ();
}

pass_on! { Members:
    fn erase_room_texts(record: &RoomRecord) -> ();
    fn room(room: RoomId) -> Option<RoomRecord>;
    fn rooms(rooms: &[RoomId]) -> Vec<RoomRecord>;
    fn search_rooms(text: &str, cursor: Option<&str>, limit: usize) -> Listing<RoomRecord>;
    fn all_rooms(cursor: Option<&str>, limit: usize) -> Listing<RoomRecord>;
    fn retention_policy(room: RoomId) -> Option<RetentionPolicy>;
    fn set_retention_policy(room: RoomId, policy: Option<RetentionPolicy>) -> ();
    fn member(room: RoomId, user: UserId) -> Option<MemberRecord>;
    fn members(room: RoomId, state: Option<MemberState>, cursor: Option<&str>, limit: usize) -> Listing<MemberRecord>;
    fn rooms_of(user: UserId, cursor: Option<&str>, limit: usize) -> Listing<UserRoom>;
    fn rooms_ever_of(user: UserId, cursor: Option<&str>, limit: usize) -> Listing<RoomId>;
    fn sharing_a_room(user: UserId, others: &[UserId]) -> Vec<UserId>;
    fn deletions(room: RoomId, from: Seq, upto: Seq) -> Vec<DeletionRecord>;
    fn openings(room: RoomId) -> Vec<Opening>;
    fn deletions_upto(room: RoomId) -> Seq;
    fn create_invite(invite: &InviteRecord) -> ();
    fn invite(room: RoomId, invite: InviteId) -> Option<InviteRecord>;
    fn invite_by_secret(room: RoomId, secret_hash: [u8; 32]) -> Option<InviteRecord>;
    fn invites(room: RoomId, now: Millis) -> Vec<InviteRecord>;
    fn revoke_invite(room: RoomId, invite: InviteId) -> bool;
}

pass_on! { Accounts:
    fn create_user(user: &UserRecord) -> NewUser;
    fn user(user: UserId) -> Option<UserRecord>;
    fn users(users: &[UserId]) -> Vec<UserRecord>;
    fn user_by_name(name: &str) -> Option<UserRecord>;
    fn search_users(among: Among, prefix: &str, cursor: Option<&str>, limit: usize) -> Listing<UserRecord>;
    fn rename_user(user: UserId, name: &str) -> bool;
    fn all_users(cursor: Option<&str>, limit: usize) -> Listing<UserRecord>;
    fn update_profile(user: UserId, change: &ProfileChange) -> Option<UserRecord>;
    fn set_avatar(user: UserId, avatar: Option<FileId>) -> Option<FileId>;
    fn set_kind(user: UserId, kind: AccountKind) -> bool;
    fn set_protected(user: UserId, protected: bool) -> bool;
    fn set_password(user: UserId, password_hash: &str) -> bool;
    fn change_state(user: UserId, from: AccountState, to: AccountState) -> bool;
    fn erase_profile(user: UserId) -> bool;
    fn block(user: UserId, other: UserId) -> ();
    fn unblock(user: UserId, other: UserId) -> ();
    fn blocked_by(user: UserId) -> Vec<UserId>;
    fn stranger_counts(user: UserId) -> Option<String>;
    fn replace_stranger_counts(user: UserId, old: Option<&str>, new: &str) -> bool;
    fn count_sign_ins(user: UserId) -> usize;
    fn create_sign_in(sign_in: &SignIn) -> ();
    fn sign_in(device: DeviceId) -> Option<SignIn>;
    fn sign_ins(user: UserId) -> Vec<SignIn>;
    fn rotate_tokens(device: DeviceId, current: [u8; 32], next: TokenFamily, last_used_at: Millis, expires_at: Millis) -> bool;
    fn end_sign_in(device: DeviceId) -> bool;
    fn end_sign_ins(user: UserId, except: Option<DeviceId>) -> Vec<DeviceId>;
    fn put_ticket(hash: [u8; 32], ticket: Ticket) -> ();
    fn take_ticket(hash: [u8; 32], now: Millis) -> Option<Ticket>;
    fn delete_expired(now: Millis) -> bool;
    fn signing_keys() -> Vec<SigningKey>;
    fn put_signing_key(key: &SigningKey) -> ();
    fn delete_signing_keys_before(before: Millis) -> ();
}

pass_on! { People:
    fn set_status_text(user: UserId, status: Option<&StatusText>) -> ();
    fn status_texts(users: &[UserId]) -> Vec<Option<StatusText>>;
    fn put_report(to: RoomId, report: &Report) -> ();
    fn reports(to: RoomId, cursor: Option<&str>, limit: usize) -> Listing<Report>;
    fn reported_by(to: RoomId, reporter: UserId) -> Vec<(RoomId, Seq)>;
    fn erase_reports(user: UserId) -> ();
    fn delete_reports(to: RoomId, room: RoomId, seq: Seq) -> ();
}

pass_on! { Preferences:
    fn preferences(user: UserId) -> PreferenceValues;
    fn change_preferences(user: UserId, changes: &PreferenceChanges) -> Option<PreferenceValues>;
}

pass_on! { Inventory:
    fn all_files(cursor: Option<&str>) -> Listing<FileId>;
    fn all_documents(cursor: Option<&str>, now: Millis) -> Listing<StoredDocument>;
    fn all_mail_links() -> Vec<([u8; 32], UserId)>;
    fn row_counts() -> RowCounts;
}

pass_on! { Updates:
    fn set_incarnation_offset(offset: u64) -> ();
    fn is_finalised(release: Release) -> bool;
    fn is_converted(conversion: Conversion) -> bool;
    fn set_converted(conversion: Conversion, is_done: bool) -> ();
}

pass_on! { Documents:
    fn delete_unchanged_document(key: DocumentKey, old: &str) -> bool;
    fn document(key: DocumentKey) -> Option<String>;
    fn document_range(kind: &'static str, parent: u128, ids: (u128, u128), limit: usize) -> Vec<(u128, String)>;
    fn replace_document(key: DocumentKey, old: Option<&str>, new: &str, lifetime: Option<Lifetime>) -> bool;
    fn delete_document(key: DocumentKey) -> bool;
}

pass_on! { Threads:
    fn thread_entries(room: RoomId, first: Seq, last: Seq, limit: usize) -> Vec<ThreadEntry>;
    fn follow_thread(user: UserId, room: RoomId, root: Seq, following: bool, at: Millis) -> ();
    fn thread_followers(room: RoomId, root: Seq) -> Vec<UserId>;
    fn threads_in(user: UserId, room: RoomId) -> Vec<FollowedThread>;
    fn threads_after(user: UserId, after: Option<RoomId>) -> Vec<FollowedThread>;
    fn thread_of(user: UserId, room: RoomId, root: Seq) -> FollowedThread;
    fn put_thread_mark(user: UserId, room: RoomId, root: Seq, seq: Seq) -> ();
}

pass_on! { Files:
    fn create_file(file: &FileRecord, check_at: Millis) -> ();
    fn files(files: &[FileId]) -> Vec<Option<FileRecord>>;
    fn change_file(file: &FileRecord) -> bool;
    fn delete_file(file: &FileRecord) -> ();
    fn files_of(owner: FileOwner, cursor: Option<&str>, limit: usize) -> Listing<FileId>;
    fn file_space(owner: FileOwner) -> FileSpace;
    fn file_usage(owner: FileOwner) -> FileUsage;
    fn share_content(hash: [u8; 32], file: FileId, key: FileId) -> SharedContent;
    fn release_content(hash: [u8; 32], file: FileId, key: FileId) -> Vec<FileId>;
    fn file_uses(room: RoomId, file: FileId) -> Vec<Seq>;
    fn files_in_bucket(room: RoomId, bucket: u64) -> Vec<FileId>;
    fn put_file_checks(subjects: &[u128], at: Millis) -> ();
    fn due_file_checks(now: Millis, limit: usize) -> Vec<FileCheck>;
    fn file_checks_after(at: Millis, limit: usize) -> Vec<FileCheck>;
    fn delete_file_check(check: FileCheck) -> ();
}

pass_on! { Emails:
    fn user_by_email(email: &str) -> Option<UserRecord>;
    fn confirm_email(user: UserId, email: &str) -> EmailConfirmation;
    fn remove_email(user: UserId) -> bool;
    fn set_unconfirmed_email(user: UserId, email: &str) -> bool;
    fn put_mail_link(hash: [u8; 32], link: &MailLink) -> ();
    fn mail_link(hash: [u8; 32], now: Millis) -> Option<MailLink>;
    fn take_mail_link(hash: [u8; 32]) -> bool;
    fn digest(user: UserId) -> Option<Digest>;
    fn put_digest(digest: &Digest) -> ();
    fn due_digests(now: Millis, latest: Millis, after: Option<UserId>, limit: usize) -> Vec<Digest>;
    fn claim_digest(user: UserId, expected: Millis, next_at: Millis) -> bool;
}

pass_on! { Marks:
    fn delete_marks(user: UserId, room: RoomId) -> ();
    fn delete_last_seen(user: UserId) -> ();
    fn put_read_mark(user: UserId, room: RoomId, seq: Seq) -> Seq;
    fn read_marks(user: UserId, rooms: &[RoomId]) -> Vec<Seq>;
    fn mentions(user: UserId) -> Vec<(RoomId, Mention)>;
    fn mentions_upto(user: UserId, room: RoomId, upto: Seq) -> Vec<Mention>;
    fn delete_mentions(user: UserId, room: RoomId, upto: Seq) -> ();
    fn put_last_seen(user: UserId, at: Millis) -> ();
    fn last_seen(users: &[UserId]) -> Vec<Option<Millis>>;
}

pass_on! { Audit:
    fn redact_audit(redaction: &Redaction) -> ();
    fn record(record: &AuditRecord) -> ();
    fn audit(cursor: Option<&str>, limit: usize) -> Listing<AuditRecord>;
    fn delete_audit_before(at: Millis) -> bool;
}

pass_on! { Notifications:
    fn notification_settings(user: UserId) -> NotificationSettings;
    fn set_user_notifications(user: UserId, chosen: UserNotifications) -> ();
    fn set_room_notifications(user: UserId, room: RoomId, chosen: RoomNotifications) -> ();
    fn notified_of_all(room: RoomId) -> Vec<UserId>;
    fn put_push_subscription(subscription: &PushSubscription) -> ();
    fn push_subscriptions(user: UserId) -> Vec<PushSubscription>;
    fn delete_push_subscription(user: UserId, device: DeviceId, id: [u8; 16]) -> ();
    fn server_key(name: &str) -> Option<Vec<u8>>;
    fn replace_server_key(name: &str, old: Option<&[u8]>, new: &[u8]) -> bool;
}
