//! Keeps releases before `8844b0a6` from writing in encrypted rooms, where they would take messages in the clear.
//!
//! To them, every member has a restriction that nobody can lift in that kind of room: a mute in direct rooms, and a block in all
//! others. The column `locked_by` tells this version which of the two to ignore.

use protocol::{
    Millis, Seq, UserId,
    entry::{Role, Visibility},
};

use super::{
    Core,
    codec::{limit, member_record},
    write_each,
};
use crate::{
    StoreError,
    members::{MemberRecord, MemberState, RoomRecord},
};

/// Rows per query.
const PAGE_ROWS: usize = 1000;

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

impl Core {
    /// Locks all members that are not locked yet, also those who are invited or have left.
    pub(super) async fn lock_members(&self, record: &RoomRecord) -> Result<(), StoreError> {
        let lock = match record.visibility {
            Visibility::Direct => &self.statements.lock_by_mute,
            Visibility::Private | Visibility::Public => &self.statements.lock_by_block,
        };
        let (room, mut next) = (record.room.to_bytes(), Some(Vec::new()));
        while let Some(after) = next {
            let rows: Vec<LockedMember> =
                self.rows(&self.statements.members, (room, after, limit(PAGE_ROWS))).await?;
            next = rows.get(PAGE_ROWS - 1).map(|(user, ..)| user.to_bytes().to_vec());
            let open =
                rows.into_iter().filter_map(|(user, .., locked_by)| locked_by.is_none().then_some(user));
            write_each(open.collect(), |user| self.upsert(lock, (room, user.to_bytes()))).await?;
        }
        Ok(())
    }
}
