//! Rooms, members and invitations. These tables are derived from the log, never the other way round.
//!
//! Each row stores the sequence number of the entry that it is based on. So an older state never overwrites a newer
//! one, and readers can tell how far the tables lag behind ([`RoomRecord::applied_seq`]).

use async_trait::async_trait;
use protocol::{
    FileId, InviteId, Millis, RoomId, Seq, UserId,
    entry::{Durability, HistoryAccess, Membership, MembershipChange, Role, RoomChange, Visibility},
};
use serde::{Deserialize, Serialize};

use crate::{
    Listing, Store, StoreError,
    encryption::RoomEncryption,
    files::FileUse,
    groups,
    log::{Row, WriterMark},
    marks::AuthorMark,
    openings::Opening,
    pins,
    retention::RetentionPolicy,
    threads::{Participants, ThreadEntry},
};

/// A room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomRecord {
    /// The room's id.
    pub room: RoomId,
    /// Who can find and join it.
    pub visibility: Visibility,
    /// Whether its messages are stored.
    pub durability: Durability,
    /// How much history members can read.
    pub history: HistoryAccess,
    /// The display name; empty in direct rooms.
    pub name: String,
    /// The topic.
    pub topic: String,
    /// Minimum time between two messages of one member, in seconds; 0 is off.
    pub slow_mode_s: u32,
    /// Creation time.
    pub created_at: Millis,
    /// The user who created it.
    pub created_by: UserId,
    /// Number of joined members as of `applied_seq`.
    pub joined: u64,
    /// Whether it was deleted. Nobody can read or send any more.
    pub deleted: bool,
    /// All membership and room entries up to this one are included in the room's derived rows.
    pub applied_seq: Seq,
    /// The room's picture. Missing in the answers of other servers.
    #[serde(skip)]
    pub avatar: Option<FileId>,
    /// The newest commit, if the room is encrypted. Missing in the answers of other servers.
    #[serde(skip)]
    pub encryption: Option<RoomEncryption>,
}

impl RoomRecord {
    /// Applies a room entry.
    pub fn apply(&mut self, change: &RoomChange) {
        if let Some(name) = &change.name {
            self.name.clone_from(name);
        }
        if let Some(topic) = &change.topic {
            self.topic.clone_from(topic);
        }
        self.visibility = change.visibility.unwrap_or(self.visibility);
        self.history = groups::history_of(self.room, change.history.unwrap_or(self.history));
        self.slow_mode_s = change.slow_mode_s.unwrap_or(self.slow_mode_s);
        self.avatar = change.avatar.unwrap_or(self.avatar);
        self.deleted |= change.deleted;
    }
}

/// The state of a membership.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberState {
    /// A member.
    Joined,
    /// May join.
    Invited,
    /// Left, or never joined.
    Left,
    /// Removed by an administrator; may join again.
    Kicked,
    /// Removed by an administrator; may not join again.
    Banned,
}

/// A user's membership in a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemberRecord {
    /// The user.
    pub user: UserId,
    /// The state of the membership.
    pub state: MemberState,
    /// The role while joined.
    pub role: Role,
    /// Muted until this time; `Millis::MAX` means forever.
    pub muted_until: Option<Millis>,
    /// In a direct room: the other user has blocked this one.
    pub blocked: bool,
    /// The entry with which the user joined last; 0 if never.
    pub joined_seq: Seq,
    /// The entry that led to this state.
    pub changed_seq: Seq,
    /// The invitation used to join last.
    pub invite: Option<InviteId>,
}

impl MemberRecord {
    /// A user who does not appear in the room's log.
    pub const fn non_member(user: UserId) -> Self {
        Self {
            user,
            state: MemberState::Left,
            role: Role::Member,
            muted_until: None,
            blocked: false,
            joined_seq: 0,
            changed_seq: 0,
            invite: None,
        }
    }

    /// Whether the user is a member now.
    pub fn is_joined(&self) -> bool {
        self.state == MemberState::Joined
    }

    /// Whether the user appears in the room's log, and so may know that the room exists.
    pub fn is_known(&self) -> bool {
        self.changed_seq > 0
    }

    /// In a direct room: whether the user has opened it or written in it. Only then they are its owner, and the other
    /// one sees when they are online or typing.
    pub fn has_accepted(&self) -> bool {
        self.is_joined() && self.role == Role::Owner
    }

    /// Applies the membership entry `seq`.
    pub fn apply(&mut self, change: &MembershipChange, seq: Seq) {
        self.changed_seq = seq;
        match change.change {
            Membership::Joined => {
                self.state = MemberState::Joined;
                self.joined_seq = seq;
                self.invite = change.invite;
            }
            Membership::Invited => self.state = MemberState::Invited,
            Membership::Left => self.state = MemberState::Left,
            Membership::Unbanned => self.state = MemberState::Kicked,
            Membership::Kicked => self.state = MemberState::Kicked,
            Membership::Banned => self.state = MemberState::Banned,
            Membership::Muted => self.muted_until = Some(change.until.unwrap_or(Millis::MAX)),
            Membership::Unmuted => self.muted_until = None,
            Membership::Blocked => self.blocked = true,
            Membership::Unblocked => self.blocked = false,
            Membership::Role => {}
        }
        if !matches!(self.state, MemberState::Joined) {
            self.role = Role::Member;
        }
        if let Some(role) = change.role {
            self.role = role;
        }
    }
}

/// Updates of the derived tables that follow from an append. All are idempotent upserts, ordered by sequence number.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct DerivedUpdates {
    /// The room, if it changed. Always set together with `members`, for the new `applied_seq`.
    pub room: Option<RoomRecord>,
    /// Changed memberships.
    pub members: Vec<MemberRecord>,
    /// Entries deleted by later ones.
    pub deletions: Vec<DeletionRecord>,
    /// Users whom messages mention.
    pub mentions: Vec<Mention>,
    /// Replies in threads.
    pub thread_entries: Vec<ThreadEntry>,
    /// Who takes part in threads by these replies.
    pub participants: Vec<Participants>,
    /// The newest entry with a list of pinned messages.
    pub pins: Option<Seq>,
    /// Entries that show files.
    pub file_uses: Vec<FileUse>,
    /// Entries that opened the room to more readers.
    pub openings: Vec<Opening>,
    /// Used invitations with their number of uses after this append.
    pub invites: Vec<(InviteId, u32)>,
    /// New writer marks.
    pub marks: Vec<WriterMark>,
    /// New read marks of authors.
    pub author_marks: Vec<AuthorMark>,
}

impl DerivedUpdates {
    /// Adds the updates of later rows. Only the newest state of each object is kept.
    pub fn merge(&mut self, later: &Self) {
        if later.room.is_some() {
            self.room.clone_from(&later.room);
        }
        replace_by_key(&mut self.members, &later.members, |member| member.user);
        replace_by_key(&mut self.deletions, &later.deletions, |deletion| deletion.target);
        self.mentions.extend_from_slice(&later.mentions);
        self.thread_entries.extend_from_slice(&later.thread_entries);
        self.participants.extend_from_slice(&later.participants);
        self.pins = self.pins.max(later.pins);
        self.file_uses.extend_from_slice(&later.file_uses);
        replace_by_key(&mut self.openings, &later.openings, |opening| opening.seq);
        replace_by_key(&mut self.invites, &later.invites, |(invite, _)| *invite);
        replace_by_key(&mut self.marks, &later.marks, |mark| mark.writer);
        replace_by_key(&mut self.author_marks, &later.author_marks, |mark| mark.user);
    }

    /// All read marks to move in this room: those of authors, and the one that records where the [`pins`] are.
    pub(crate) fn read_marks(&self, room: RoomId) -> Vec<AuthorMark> {
        let pins = self.pins.map(|seq| AuthorMark { user: pins::owner(room), seq });
        self.author_marks.iter().copied().chain(pins).collect()
    }

    /// Whether there are no updates but the marks of writers and authors, which every message has.
    pub fn has_only_marks(&self) -> bool {
        let Self {
            room,
            members,
            deletions,
            mentions,
            thread_entries,
            participants,
            pins,
            file_uses,
            openings,
            invites,
            marks: _,
            author_marks: _,
        } = self;
        room.is_none()
            && members.is_empty()
            && deletions.is_empty()
            && mentions.is_empty()
            && thread_entries.is_empty()
            && participants.is_empty()
            && pins.is_none()
            && file_uses.is_empty()
            && openings.is_empty()
            && invites.is_empty()
    }

    /// Removes the updates of rows up to `upto`.
    pub fn discard_upto(&mut self, upto: Seq) {
        self.room.take_if(|room| room.applied_seq <= upto);
        self.members.retain(|member| member.changed_seq > upto);
        self.deletions.retain(|deletion| deletion.by > upto);
        self.mentions.retain(|mention| mention.seq > upto);
        self.thread_entries.retain(|entry| entry.seq > upto);
        self.participants.retain(|reply| reply.seq > upto);
        self.pins.take_if(|seq| *seq <= upto);
        self.file_uses.retain(|used| used.seq > upto);
        self.openings.retain(|opening| opening.seq > upto);
        self.marks.retain(|mark| mark.seq > upto);
        self.author_marks.retain(|mark| mark.seq > upto);
        if self.members.is_empty() {
            // An invitation's use count only changes when a member joins.
            self.invites.clear();
        }
    }
}

fn replace_by_key<T: Clone, K: PartialEq>(kept: &mut Vec<T>, later: &[T], key: fn(&T) -> K) {
    kept.retain(|old| later.iter().all(|new| key(new) != key(old)));
    kept.extend_from_slice(later);
}

/// A deleted entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeletionRecord {
    /// The deleted entry.
    pub target: Seq,
    /// The entry that deletes it.
    pub by: Seq,
}

/// A message that mentions a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mention {
    /// The mentioned user, who need not be a member.
    pub user: UserId,
    /// The message.
    pub seq: Seq,
}

impl Mention {
    /// The users whom a row mentions by name.
    pub fn of(row: &Row) -> impl Iterator<Item = Self> + use<> {
        let (seq, author) = (row.seq, row.from);
        let users = row.mentions().into_iter().flat_map(move |mentions| mentions.by_name(author));
        users.map(move |user| Self { user, seq })
    }
}

/// An invitation link. Its secret is stored only as a hash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InviteRecord {
    /// The invitation's id.
    pub invite: InviteId,
    /// The room that it leads to.
    pub room: RoomId,
    /// BLAKE3 hash of the secret.
    pub secret_hash: [u8; 32],
    /// The user who created it.
    pub created_by: UserId,
    /// Creation time.
    pub created_at: Millis,
    /// Invalid from this time on.
    pub expires_at: Millis,
    /// Maximum number of uses; `None` is unlimited.
    pub max_uses: Option<u32>,
    /// Uses so far, derived from the log.
    pub uses: u32,
    /// Whether it was withdrawn.
    pub revoked: bool,
}

/// Valid invitation links of one room.
pub const MAX_INVITES: usize = 1_000;

/// Withdraws the invitation links that a user has made for a room.
///
/// # Errors
/// Those of the store.
pub async fn revoke_invites_of(
    store: &dyn Store,
    room: RoomId,
    user: UserId,
    now: Millis,
) -> Result<(), StoreError> {
    for invite in store.invites(room, now).await? {
        if invite.created_by == user {
            store.revoke_invite(room, invite.invite).await?;
        }
    }
    Ok(())
}

/// A room with a user's membership in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UserRoom {
    /// The room.
    pub room: RoomRecord,
    /// The user's membership.
    pub member: MemberRecord,
}

impl UserRoom {
    /// The entry after which entries count as unread: nothing from before the user joined does. In an ephemeral room
    /// all count, because its messages are numbered independently of its log.
    pub fn unread_after(&self) -> Seq {
        match self.room.durability {
            Durability::Durable => self.member.joined_seq,
            Durability::Ephemeral => 0,
        }
    }
}

/// Rooms, members and invitations.
#[async_trait]
pub trait Members: Send + Sync {
    /// The room with this id.
    async fn room(&self, room: RoomId) -> Result<Option<RoomRecord>, StoreError>;

    /// Several rooms, without those that do not exist.
    async fn rooms(&self, rooms: &[RoomId]) -> Result<Vec<RoomRecord>, StoreError>;

    /// Public rooms whose name or topic contains `text`, compared by [`fold`](crate::fold()), ordered by name. Deleted rooms
    /// are left out.
    async fn search_rooms(
        &self,
        text: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomRecord>, StoreError>;

    /// All rooms by id, for operators.
    async fn all_rooms(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<RoomRecord>, StoreError>;

    /// The room's own retention policy; `None` if the server's default applies.
    async fn retention_policy(&self, room: RoomId) -> Result<Option<RetentionPolicy>, StoreError>;

    /// Sets or removes the room's own retention policy.
    async fn set_retention_policy(
        &self,
        room: RoomId,
        policy: Option<RetentionPolicy>,
    ) -> Result<(), StoreError>;

    /// A user's membership in a room.
    async fn member(&self, room: RoomId, user: UserId) -> Result<Option<MemberRecord>, StoreError>;

    /// Memberships in one state, or in all if `None`, ordered by user id.
    async fn members(
        &self,
        room: RoomId,
        state: Option<MemberState>,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<MemberRecord>, StoreError>;

    /// Rooms that a user has joined or is invited to, by room id. Deleted rooms are left out.
    async fn rooms_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRoom>, StoreError>;

    /// The rooms that a user has joined, by room id, each with [`MemberRecord::joined_seq`]. Unlike [`Self::rooms_of`], it need
    /// not read the rooms: deleted ones may be among them, and any page may be short.
    async fn joins_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<(RoomId, Seq)>, StoreError> {
        let Listing { items, next } = self.rooms_of(user, cursor, limit).await?;
        let joined = items.into_iter().filter(|item| item.member.is_joined());
        Ok(Listing { items: joined.map(|item| (item.room.room, item.member.joined_seq)).collect(), next })
    }

    /// All rooms in which a user is or ever was a member or invited, by room id. Includes deleted rooms.
    async fn rooms_ever_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomId>, StoreError>;

    /// Those of `others` who share a joined room with `user`. A direct room counts if both have accepted it
    /// ([`MemberRecord::has_accepted`]); nothing counts if one of the two has blocked the other.
    async fn sharing_a_room(&self, user: UserId, others: &[UserId]) -> Result<Vec<UserId>, StoreError>;

    /// Deletions whose targets are in `from ..= upto`, in order. Deletions by entries above [`Self::deletions_upto`]
    /// may be missing.
    async fn deletions(&self, room: RoomId, from: Seq, upto: Seq) -> Result<Vec<DeletionRecord>, StoreError>;

    /// The newest [`MAX_OPENINGS`](crate::openings::MAX_OPENINGS) entries that opened the room to more readers, in order.
    async fn openings(&self, room: RoomId) -> Result<Vec<Opening>, StoreError>;

    /// The entry up to which all deletions are included. Read it before the deletions: an append in between can only
    /// add some.
    async fn deletions_upto(&self, room: RoomId) -> Result<Seq, StoreError>;

    /// Stores a new invitation.
    async fn create_invite(&self, invite: &InviteRecord) -> Result<(), StoreError>;

    /// The invitation with this id.
    async fn invite(&self, room: RoomId, invite: InviteId) -> Result<Option<InviteRecord>, StoreError>;

    /// The invitation with this secret.
    async fn invite_by_secret(
        &self,
        room: RoomId,
        secret_hash: [u8; 32],
    ) -> Result<Option<InviteRecord>, StoreError>;

    /// A room's valid invitations, neither withdrawn nor expired at `now`, newest first; at most [`MAX_INVITES`].
    async fn invites(&self, room: RoomId, now: Millis) -> Result<Vec<InviteRecord>, StoreError>;

    /// Withdraws an invitation; `false` if it does not exist.
    async fn revoke_invite(&self, room: RoomId, invite: InviteId) -> Result<bool, StoreError>;
}
