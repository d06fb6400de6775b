//! A store whose deletions lag behind the log, as in stores that write them later.

use std::sync::Arc;

use async_trait::async_trait;
use protocol::{DeviceId, FileId, InviteId, Millis, RoomId, Seq, UserId, WriterId};
use rookery_store::{
    Accounts, Audit, Documents, Emails, Files, Inventory, Listing, LogIndex, Marks, Members, Notifications,
    People, Preferences, RoomLog, Store, StoreError, Threads, Updates,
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

/// Hides deletions after `upto`.
pub(crate) struct Lagging {
    pub(crate) inner: Arc<dyn Store>,
    pub(crate) upto: Seq,
}

/// Forwards calls to the inner store.
macro_rules! pass_on {
    ($to:ident: $(fn $call:ident($($argument:ident: $kind:ty),*) -> $answer:ty;)*) => {
        #[async_trait]
        impl $to for Lagging {
            $(async fn $call(&self, $($argument: $kind),*) -> Result<$answer, StoreError> {
                pass_on!(@ $call self $($argument)*)
            })*
        }
    };
    (@ deletions $self:ident $room:ident $from:ident $upto:ident) => {{
        let mut deletions = $self.inner.deletions($room, $from, $upto).await?;
        deletions.retain(|mask| mask.by <= $self.upto);
        Ok(deletions)
    }};
    (@ bucket_header $self:ident $room:ident $bucket:ident) => {{
        let header = $self.inner.bucket_header($room, $bucket).await?;
        Ok(header.map(|header| BucketHeader { marks_upto: $self.upto, ..header }))
    }};
    (@ deletions_upto $self:ident $room:ident) => { Ok($self.upto) };
    (@ $call:ident $self:ident $($argument:ident)*) => { $self.inner.$call($($argument),*).await };
}

pass_on! { RoomLog:
    fn bucket_hint(room: RoomId) -> u64;
    fn bucket_header(room: RoomId, bucket: u64) -> Option<BucketHeader>;
    fn create_bucket(room: RoomId, bucket: u64, header: BucketHeader) -> CasOutcome;
    fn take_over(room: RoomId, bucket: u64, epoch: u64, last: Option<Seq>, new: u64, owner: u128) -> CasOutcome;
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
    fn deletions_upto(_room: RoomId) -> Seq;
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
