//! Reads members whose rows release `8844b0a6` has locked. This version writes no locks.
//!
//! To keep older releases out of encrypted rooms, that release gives every member a mute in direct rooms, and a block in all
//! others. The lock has a timestamp in the year 2255, so no later write replaces it. The column `locked_by` says which of the
//! two restrictions to ignore.

use protocol::{Millis, Seq, UserId, entry::Role};

use super::codec::member_record;
use crate::traits::members::{MemberRecord, MemberState};

/// [`super::codec::MemberColumns`] and `locked_by`.
pub(super) type LockedMember = (UserId, MemberState, Role, Millis, bool, Seq, Seq, u128, Option<String>);

/// The membership without its lock.
pub(super) fn unlocked(row: LockedMember) -> MemberRecord {
    let (user, state, role, muted_until, blocked, joined_seq, changed_seq, invite, locked_by) = row;
    let member =
        member_record(user, ((), state, role, muted_until, blocked, joined_seq, changed_seq, invite));
    match locked_by.as_deref() {
        Some("mute") => MemberRecord { muted_until: None, ..member },
        Some("block") => MemberRecord { blocked: false, ..member },
        Some(_) | None => member,
    }
}
