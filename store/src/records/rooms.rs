//! A room and its members, as of one entry of the log.

use protocol::{
    Body, FileId, InviteId, Millis, RoomId, Seq, UserId,
    entry::{Durability, HistoryAccess, Membership, MembershipChange, Role, RoomChange, Visibility},
    moderation::{Permitted, RoomPermissions},
    unread::joins_with_unread,
};
use serde::{Deserialize, Serialize};

use super::{bots::is_bot, groups};
use crate::StoreError;

/// How much of a room's log to keep. Entries beyond either limit are removed; without limits, everything is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetentionPolicy {
    /// Removes entries older than this. The age of a bucket is that of its newest entry.
    pub max_age_days: Option<u32>,
    /// Keeps at least this many of the newest entries, and less than one bucket more.
    pub max_entries: Option<u64>,
}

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
    /// Whether it is read-only.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub archived: bool,
    /// Who may do what.
    #[serde(default, skip_serializing_if = "RoomPermissions::are_default")]
    pub permissions: RoomPermissions,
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
    /// Null in most rooms.
    pub(crate) fn permissions_column(&self) -> Option<String> {
        (!self.permissions.are_default()).then(|| serde_json::json!(self.permissions).to_string())
    }

    pub(crate) fn permissions_from_column(json: Option<String>) -> Result<RoomPermissions, StoreError> {
        serde_json::from_str(json.as_deref().unwrap_or("{}"))
            .map_err(|error| StoreError::Corrupt(format!("the permissions of a room: {error}")))
    }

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
        self.archived = change.archived.unwrap_or(self.archived);
        self.deleted |= change.deleted;
    }
}

/// The newest commit of a room. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomEncryption {
    /// As [`protocol::encryption::CommitEntry::number`].
    pub number: u64,
    /// As [`protocol::encryption::CommitEntry::key`].
    pub key: String,
    /// As [`protocol::encryption::CommitEntry::id`].
    pub id: u64,
    /// Its entry.
    pub seq: Seq,
    /// The newest entry after which the room needed another key; 0 if there is none.
    pub outdated_seq: Seq,
}

impl RoomEncryption {
    /// Whether somebody may have the key who must not read what follows.
    pub fn needs_commit(&self) -> bool {
        self.outdated_seq >= self.seq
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

impl MemberState {
    /// Whether the user was kicked or banned.
    pub const fn is_removed(self) -> bool {
        matches!(self, Self::Kicked | Self::Banned)
    }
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
    /// The entry from which the user counts as a member: that with which they joined last, or [`Self::FROM_START`]. 0 if never.
    pub joined_seq: Seq,
    /// The entry that led to this state.
    pub changed_seq: Seq,
    /// The invitation used to join last.
    pub invite: Option<InviteId>,
}

impl MemberRecord {
    /// The `joined_seq` of a member who was added with earlier messages unread. The first entry of a log is never a membership.
    pub const FROM_START: Seq = 1;

    /// Whether this member may administer the room. A bot never may, whatever its role.
    pub fn administers(&self) -> bool {
        self.is_joined() && self.role >= Role::Admin && !is_bot(self.user)
    }

    /// Whether this member may do what only administrators may by default, such as pinning.
    pub fn is_among(&self, permitted: Permitted) -> bool {
        self.administers() || (permitted == Permitted::Members && self.is_joined() && !is_bot(self.user))
    }

    /// The membership of a user's bot as it counts for reading and sending: the bot may do no more than its `owner`. A direct room is
    /// the bot's own. A bot that has joined stays joined, because the room removes a bot together with its owner.
    #[must_use]
    pub fn limited_by(self, owner: &Self, room: &RoomRecord) -> Self {
        if room.visibility == Visibility::Direct {
            return self;
        }
        let is_banned = owner.state == MemberState::Banned;
        Self {
            state: if is_banned && !self.is_joined() { MemberState::Banned } else { self.state },
            role: self.role.min(owner.role),
            muted_until: if is_banned { Some(Millis::MAX) } else { self.muted_until.max(owner.muted_until) },
            joined_seq: if owner.is_joined() {
                self.joined_seq.max(owner.joined_seq)
            } else {
                self.joined_seq
            },
            ..self
        }
    }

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

    /// As [`Self::apply`], for a `body` that may say more than `change`.
    pub fn apply_entry(&mut self, change: &MembershipChange, body: &Body, seq: Seq) {
        self.apply(change, seq);
        if joins_with_unread(body) {
            self.joined_seq = Self::FROM_START;
        }
    }

    /// Applies the membership entry `seq`.
    pub fn apply(&mut self, change: &MembershipChange, seq: Seq) {
        self.changed_seq = seq;
        match change.change {
            // A member accepts a direct room. What they have not read there stays unread.
            Membership::Joined if self.is_joined() && change.role == Some(Role::Owner) => {}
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
