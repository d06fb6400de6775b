//! Reads one room from both databases. Their logs are the same up to the backup, and have other entries after it.

use protocol::{RoomId, Seq, UserId};
use store::{
    Store,
    rules::{
        owner::derive_again,
        reading::{
            deleted::row_at,
            openings::first_for_member,
            reader::{RoomMembers, room_members_for_owner},
        },
    },
    traits::{log::newest_bucket, members::MemberRecord},
};

use super::Comparison;
use crate::error::Error;

/// The `joined_seq` of a user who joins now.
pub(super) const NEWCOMER: Seq = Seq::MAX;

/// The newest entry that both logs have.
#[derive(Clone, Copy)]
pub(super) struct SharedHead(Seq);

impl SharedHead {
    pub(super) const fn seq(self) -> Seq {
        self.0
    }

    /// The first shared entry that a member reads who has joined with this entry, or the one after them all.
    pub(super) fn first_readable(self, roster: &RoomMembers, joined: Seq) -> Seq {
        self.limit(first_for_member(roster.room.history, &roster.openings, joined))
    }

    pub(super) fn limit(self, first: Seq) -> Seq {
        first.min(self.0 + 1)
    }

    /// The shared entries that are deleted in this database, in order.
    pub(super) async fn deleted(self, store: &dyn Store, room: RoomId) -> Result<Vec<Seq>, Error> {
        Ok(store.deletions(room, 1, self.0).await?.iter().map(|deletion| deletion.target).collect())
    }

    /// Their number, with those that only `other` has deleted, if they can't be read here either. Such a deletion is not repeated.
    pub(super) async fn count_deleted(
        self,
        store: &dyn Store,
        other: &dyn Store,
        room: RoomId,
    ) -> Result<usize, Error> {
        let own = self.deleted(store, room).await?;
        let mut count = own.len();
        for seq in self.deleted(other, room).await? {
            count += usize::from(own.binary_search(&seq).is_err() && is_gone(store, room, seq).await?);
        }
        Ok(count)
    }
}

/// Whether retention or an erasure has removed an entry, or it is deleted with the message that it amends.
pub(super) async fn is_gone(store: &dyn Store, room: RoomId, seq: Seq) -> Result<bool, Error> {
    Ok(row_at(store, room, seq).await?.is_none_or(|(_, is_masked)| is_masked))
}

impl Comparison<'_> {
    /// Usually the head of the backup. It is lower after an earlier restore, and once changes have been repeated.
    pub(super) async fn shared_head(&self, room: RoomId) -> Result<SharedHead, Error> {
        let store = &*self.restored.store;
        let (mut same, mut highest) = (0, head(store, room).await?.min(head(self.replaced, room).await?));
        let mut seq = highest;
        while same < highest {
            let ours = store.rows_after(room, seq - 1, seq, 1).await?;
            let theirs = self.replaced.rows_after(room, seq - 1, seq, 1).await?;
            // An entry that retention has removed counts as the same.
            if ours.iter().zip(&theirs).all(|(ours, theirs)| (ours.at, ours.from) == (theirs.at, theirs.from))
            {
                same = seq;
            } else {
                highest = seq - 1;
            }
            seq = (same + highest).div_ceil(2);
        }
        Ok(SharedHead(same))
    }
}

async fn head(store: &dyn Store, room: RoomId) -> Result<Seq, Error> {
    Ok(store.heads(&[room]).await?.pop().unwrap_or(0))
}

/// A room with its members, as of its newest entry. It also brings the tables up to the log, which a server that crashed may have
/// left behind. A purged room has only its record.
pub(super) async fn roster(store: &dyn Store, room: RoomId) -> Result<Option<RoomMembers>, Error> {
    let Some((_, header)) = newest_bucket(store, room).await? else {
        let record = store.room(room).await?;
        return Ok(record.map(|room| RoomMembers { room, members: Vec::new(), openings: Vec::new() }));
    };
    let roster = room_members_for_owner(store, room, header.member_seq).await?;
    derive_again(store, room, &header).await?;
    Ok(roster)
}

/// The membership of any user.
pub(super) fn member_in(roster: &RoomMembers, user: UserId) -> MemberRecord {
    let found = roster.members.binary_search_by_key(&user, |member| member.user);
    found.map_or(MemberRecord::non_member(user), |index| roster.members[index])
}
