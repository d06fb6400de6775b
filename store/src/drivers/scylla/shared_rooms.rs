//! Finds out who shares a room with a user, with a few requests for all who are asked about.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use protocol::{RoomId, UserId, entry::Visibility};

use super::{
    Core,
    codec::{Id, MemberColumns, member_record},
    listed_users,
    members::PAGE_ROWS,
    read_each,
};
use crate::{StoreError, rules::programs::backends::is_system_user, traits::members::RoomRecord};

/// A room that two users have joined, and whether both have accepted it. That matters in direct rooms only.
type CommonRoom = (RoomId, bool);

impl Core {
    /// See [`crate::Members::sharing_a_room`]. The user has blocked `blocked`.
    pub(super) async fn sharing_a_room(
        &self,
        user: UserId,
        others: &[UserId],
        blocked: &[UserId],
    ) -> Result<Vec<UserId>, StoreError> {
        let (own, blockers) = tokio::try_join!(self.joined_rooms(user), self.blockers(user, others))?;
        let is_unblocked = |other: &UserId| !blocked.contains(other) && !blockers.contains(other);
        // A system user is in all rooms of its backend, which would be read here, and has no presence.
        let unblocked: Vec<UserId> =
            others.iter().copied().filter(is_unblocked).filter(|other| !is_system_user(*other)).collect();
        let mut sharing = BTreeSet::new();
        // One list at a time, because all memberships of its users are in memory.
        for ids in listed_users(&unblocked) {
            sharing.extend(self.with_valid_room(self.common_rooms(&own, ids).await?).await?);
        }
        Ok(others.iter().copied().filter(|other| sharing.contains(other)).collect())
    }

    /// All rooms that a user has joined, including deleted ones, each with whether the user has accepted it.
    async fn joined_rooms(&self, user: UserId) -> Result<HashMap<RoomId, bool>, StoreError> {
        let (mut joined, mut after) = (HashMap::new(), Vec::new());
        loop {
            let part = self.rooms_after(user, &after, PAGE_ROWS).await?;
            let is_last = part.len() < PAGE_ROWS;
            after = part.last().map_or_else(Vec::new, |(room, _)| room.to_bytes().to_vec());
            let part = part.into_iter().filter(|(_, member)| member.is_joined());
            joined.extend(part.map(|(room, member)| (room, member.has_accepted())));
            if is_last {
                return Ok(joined);
            }
        }
    }

    /// Those of `others` who have blocked the user.
    async fn blockers(&self, user: UserId, others: &[UserId]) -> Result<Vec<UserId>, StoreError> {
        let read = |ids: Vec<Id>| self.rows::<(UserId,)>(&self.statements.blockers, (ids, user.to_bytes()));
        Ok(read_each(listed_users(others), read).await?.into_iter().flatten().map(|(other,)| other).collect())
    }

    /// Which of the user's own rooms each of the others has joined.
    async fn common_rooms(
        &self,
        own: &HashMap<RoomId, bool>,
        others: Vec<Id>,
    ) -> Result<BTreeMap<UserId, Vec<CommonRoom>>, StoreError> {
        let mut common: BTreeMap<UserId, Vec<CommonRoom>> = BTreeMap::new();
        for row in self.paged_rows(&self.statements.memberships, (others,)).await? {
            let (other, room, state, role, muted_until, blocked, joined_seq, changed_seq, invite) = row;
            let columns: MemberColumns<RoomId> =
                (room, state, role, muted_until, blocked, joined_seq, changed_seq, invite);
            let theirs = member_record(other, columns);
            if let Some(has_accepted) = own.get(&room).filter(|_| theirs.is_joined()) {
                common.entry(other).or_default().push((room, *has_accepted && theirs.has_accepted()));
            }
        }
        Ok(common)
    }

    /// Those with a common room that counts. The room that most of them share is read first, which usually decides for all.
    async fn with_valid_room(
        &self,
        mut common: BTreeMap<UserId, Vec<CommonRoom>>,
    ) -> Result<Vec<UserId>, StoreError> {
        let mut sharers: HashMap<RoomId, usize> = HashMap::new();
        common.values().flatten().for_each(|(room, _)| *sharers.entry(*room).or_default() += 1);
        common.values_mut().for_each(|rooms| rooms.sort_by_key(|(room, _)| (sharers[room], *room)));
        let mut valid = Vec::new();
        while !common.is_empty() {
            let next: BTreeSet<RoomId> = common.values().filter_map(|rooms| Some(rooms.last()?.0)).collect();
            let records = self.rooms(&Vec::from_iter(next)).await?;
            common.retain(|other, rooms| {
                let Some((room, is_accepted)) = rooms.pop() else { return false };
                let counts = |record: &RoomRecord| {
                    record.room == room
                        && !record.deleted
                        && (is_accepted || record.visibility != Visibility::Direct)
                };
                let is_valid = records.iter().any(counts);
                valid.extend(is_valid.then_some(*other));
                !is_valid
            });
        }
        Ok(valid)
    }
}
