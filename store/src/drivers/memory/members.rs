//! Rooms, members and invitations in memory.

use async_trait::async_trait;
use protocol::{InviteId, Millis, RoomId, Seq, UserId, entry::Visibility};

use super::{MemoryStore, State, log::Log};
use crate::{
    Listing, Members, StoreError,
    rules::{
        people::search::RoomSearch,
        reading::openings::{MAX_OPENINGS, Opening},
        removal::retention::RetentionPolicy,
    },
    traits::{
        listing,
        marks::AuthorMark,
        members::{
            DeletionRecord, DerivedUpdates, InviteRecord, MemberRecord, MemberState, RoomRecord, UserRoom,
        },
    },
};

impl State {
    pub(super) fn put_derived(&mut self, room: RoomId, derived: &DerivedUpdates) {
        if let Some(record) = &derived.room
            && self.rooms.get(&room).is_none_or(|kept| {
                // A repeated write must not bring back the texts of a purged room.
                kept.applied_seq < record.applied_seq
                    || (kept.applied_seq == record.applied_seq && !kept.deleted)
            })
        {
            let history = crate::records::groups::history_of(room, record.history);
            self.rooms.insert(room, RoomRecord { history, ..record.clone() });
        }
        for member in &derived.members {
            let kept = self.members.entry((room, member.user)).or_insert(*member);
            if kept.changed_seq <= member.changed_seq {
                *kept = *member;
            }
            self.rooms_of.insert((member.user, room));
        }
        for deletion in &derived.deletions {
            let by = self.deletions.entry((room, deletion.target)).or_insert(deletion.by);
            *by = deletion.by.max(*by);
        }
        self.mentions
            .extend(derived.mentions.iter().map(|mention| ((mention.user, room, mention.seq), *mention)));
        derived.inbox.iter().for_each(|update| self.put_inbox_update(room, update));
        derived.participants.iter().for_each(|reply| self.put_participants(room, reply));
        self.thread_entries.extend(derived.thread_entries.iter().map(|entry| (room, *entry)));
        for AuthorMark { user, seq } in derived.read_marks(room) {
            self.put_read_mark(user, room, seq);
        }
        self.file_uses.extend(derived.file_uses.iter().map(|used| (room, *used)));
        for opening in &derived.openings {
            self.openings.insert((room, opening.seq), opening.to);
        }
        for (invite, uses) in &derived.invites {
            if let Some(kept) = self.invites.get_mut(&(room, *invite)) {
                kept.uses = kept.uses.max(*uses);
            }
        }
        if !derived.marks.is_empty() {
            self.logs.entry(room).or_default().put_marks(&derived.marks);
        }
    }

    fn joined_rooms(&self, user: UserId) -> impl Iterator<Item = RoomId> {
        let rooms =
            self.rooms_of.range((user, RoomId::from_u128(0))..).take_while(move |(who, _)| *who == user);
        rooms.map(|(_, room)| *room).filter(move |room| {
            self.members.get(&(*room, user)).is_some_and(MemberRecord::is_joined)
                && self.rooms.get(room).is_some_and(|room| !room.deleted)
        })
    }
}

/// The first id after a cursor, where the next page begins. All kinds of ids have the same text.
fn id_after(cursor: Option<&str>) -> Result<u128, StoreError> {
    let after: Option<RoomId> = listing::parse_cursor(cursor)?;
    Ok(after.map_or(0, |id| id.as_u128().saturating_add(1)))
}

#[async_trait]
impl Members for MemoryStore {
    async fn room(&self, room: RoomId) -> Result<Option<RoomRecord>, StoreError> {
        Ok(self.state().rooms.get(&room).cloned())
    }

    async fn rooms(&self, rooms: &[RoomId]) -> Result<Vec<RoomRecord>, StoreError> {
        let mut state = self.state();
        state.accesses += rooms.len().saturating_sub(1);
        Ok(rooms.iter().filter_map(|room| state.rooms.get(room).cloned()).collect())
    }

    async fn search_rooms(
        &self,
        text: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomRecord>, StoreError> {
        let (search, limit) = (RoomSearch::new(text), listing::clamp_limit(limit));
        let state = self.state();
        let place = |room: &RoomRecord| (listing::name_key(&room.name), room.room);
        let after: Option<RoomId> = listing::parse_cursor(cursor)?;
        let after = after
            .map(|room| state.rooms.get(&room).map(place).ok_or_else(listing::invalid_cursor))
            .transpose()?;
        let shown = |room: &&RoomRecord| room.visibility == Visibility::Public && !room.deleted;
        let wanted = state.rooms.values().filter(shown).filter(|room| search.finds(room));
        let mut found: Vec<_> = wanted.map(|room| (place(room), room)).collect();
        found.retain(|(place, _)| after.as_ref().is_none_or(|after| place > after));
        found.sort_by(|one, other| one.0.cmp(&other.0));
        let items = found.into_iter().take(limit + 1).map(|(_, room)| room.clone()).collect();
        Ok(listing::paginate(items, limit, |room: &RoomRecord| room.room.to_string()))
    }

    async fn all_rooms(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<RoomRecord>, StoreError> {
        let from = RoomId::from_u128(id_after(cursor)?);
        let state = self.state();
        let rooms = state.rooms.range(from..).map(|(_, room)| room.clone());
        Ok(listing::first_page(rooms, limit, |room| room.room.to_string()))
    }

    async fn retention_policy(&self, room: RoomId) -> Result<Option<RetentionPolicy>, StoreError> {
        Ok(self.state().retention.get(&room).copied())
    }

    async fn erase_room_texts(&self, record: &RoomRecord) -> Result<(), StoreError> {
        if let Some(stored) = self.state().rooms.get_mut(&record.room) {
            (stored.name, stored.topic) = Default::default();
        }
        Ok(())
    }

    async fn set_retention_policy(
        &self,
        room: RoomId,
        policy: Option<RetentionPolicy>,
    ) -> Result<(), StoreError> {
        let mut state = self.state();
        match policy {
            Some(policy) => _ = state.retention.insert(room, policy),
            None => _ = state.retention.remove(&room),
        }
        Ok(())
    }

    async fn member(&self, room: RoomId, user: UserId) -> Result<Option<MemberRecord>, StoreError> {
        Ok(self.state().members.get(&(room, user)).copied())
    }

    async fn members(
        &self,
        room: RoomId,
        state: Option<MemberState>,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<MemberRecord>, StoreError> {
        let after: Option<UserId> = listing::parse_cursor(cursor)?;
        let store = self.state();
        let members =
            store.members.range((room, after.unwrap_or_default())..).take_while(|((of, _), _)| *of == room);
        let items = members
            .map(|(_, member)| *member)
            .filter(|member| Some(member.user) > after)
            .filter(|member| state.is_none_or(|state| member.state == state));
        Ok(listing::first_page(items, limit, |member| member.user.to_string()))
    }

    async fn rooms_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRoom>, StoreError> {
        let from = RoomId::from_u128(id_after(cursor)?);
        let state = self.state();
        let rooms = state.rooms_of.range((user, from)..).take_while(|(who, _)| *who == user);
        let rooms = rooms.filter_map(|(_, room)| {
            let member = state.members.get(&(*room, user))?;
            let room = state.rooms.get(room)?;
            let listed = matches!(member.state, MemberState::Joined | MemberState::Invited) && !room.deleted;
            listed.then(|| UserRoom { room: room.clone(), member: *member })
        });
        Ok(listing::first_page(rooms, limit, |room| room.room.room.to_string()))
    }

    async fn memberships_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<(RoomId, MemberRecord)>, StoreError> {
        let from = RoomId::from_u128(id_after(cursor)?);
        let state = self.state();
        let rooms = state.rooms_of.range((user, from)..).take_while(|(who, _)| *who == user);
        let memberships = rooms.filter_map(|(_, room)| {
            let member = state.members.get(&(*room, user))?;
            matches!(member.state, MemberState::Joined | MemberState::Invited).then_some((*room, *member))
        });
        Ok(listing::first_page(memberships, limit, |(room, _)| room.to_string()))
    }

    async fn rooms_ever_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomId>, StoreError> {
        let from = RoomId::from_u128(id_after(cursor)?);
        let state = self.state();
        let rooms = state.rooms_of.range((user, from)..).take_while(|(who, _)| *who == user);
        Ok(listing::first_page(rooms.map(|(_, room)| *room), limit, RoomId::to_string))
    }

    async fn sharing_a_room(&self, user: UserId, others: &[UserId]) -> Result<Vec<UserId>, StoreError> {
        let state = self.state();
        let counts = |room: RoomId, who: UserId| {
            let is_direct =
                state.rooms.get(&room).is_some_and(|record| record.visibility == Visibility::Direct);
            let member = state.members.get(&(room, who));
            member.is_some_and(|member| if is_direct { member.has_accepted() } else { member.is_joined() })
        };
        let is_blocked =
            |other: UserId| state.blocks.contains(&(user, other)) || state.blocks.contains(&(other, user));
        let sharing = |other: &UserId| {
            !is_blocked(*other)
                && state.joined_rooms(user).any(|room| counts(room, user) && counts(room, *other))
        };
        Ok(others.iter().copied().filter(sharing).collect())
    }

    async fn deletions(&self, room: RoomId, from: Seq, upto: Seq) -> Result<Vec<DeletionRecord>, StoreError> {
        let state = self.state();
        let range = (from <= upto).then(|| state.deletions.range((room, from)..=(room, upto)));
        let deletions = range.into_iter().flatten();
        Ok(deletions.map(|((_, target), by)| DeletionRecord { target: *target, by: *by }).collect())
    }

    async fn openings(&self, room: RoomId) -> Result<Vec<Opening>, StoreError> {
        let state = self.state();
        let openings = state.openings.range((room, 0)..=(room, Seq::MAX));
        let newest = openings.rev().take(MAX_OPENINGS).map(|((_, seq), to)| Opening { seq: *seq, to: *to });
        let mut openings: Vec<Opening> = newest.collect();
        openings.reverse();
        Ok(openings)
    }

    async fn deletions_upto(&self, room: RoomId) -> Result<Seq, StoreError> {
        // Deletions are written together with the rows.
        Ok(self.state().logs.get(&room).map_or(0, Log::head))
    }

    async fn create_invite(&self, invite: &InviteRecord) -> Result<(), StoreError> {
        self.state().invites.entry((invite.room, invite.invite)).or_insert_with(|| invite.clone());
        Ok(())
    }

    async fn invite(&self, room: RoomId, invite: InviteId) -> Result<Option<InviteRecord>, StoreError> {
        Ok(self.state().invites.get(&(room, invite)).cloned())
    }

    async fn invite_by_secret(
        &self,
        room: RoomId,
        secret_hash: [u8; 32],
    ) -> Result<Option<InviteRecord>, StoreError> {
        let state = self.state();
        let found =
            state.invites.values().find(|invite| invite.room == room && invite.secret_hash == secret_hash);
        Ok(found.cloned())
    }

    async fn invites(&self, room: RoomId, now: Millis) -> Result<Vec<InviteRecord>, StoreError> {
        let state = self.state();
        let good = |invite: &&InviteRecord| invite.room == room && !invite.revoked && invite.expires_at > now;
        let mut found: Vec<_> = state.invites.values().filter(good).cloned().collect();
        found.sort_by_key(|invite| (std::cmp::Reverse(invite.created_at), invite.invite));
        found.truncate(1000);
        Ok(found)
    }

    async fn revoke_invite(&self, room: RoomId, invite: InviteId) -> Result<bool, StoreError> {
        let mut state = self.state();
        let found = state.invites.get_mut(&(room, invite));
        Ok(found.map(|invite| invite.revoked = true).is_some())
    }
}
