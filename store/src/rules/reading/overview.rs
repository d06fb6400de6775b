//! What a list of rooms shows of one room. It is the same for all members, apart from the right to its last message.

use protocol::{
    RoomId, UserId,
    current::CurrentMessage,
    entry::{Durability, Visibility},
};

use crate::{
    Store, StoreError,
    records::groups::is_group,
    rules::reading::{openings::first_for_member, readable::Readable},
    traits::{
        log::newest_bucket,
        members::{AccessRules, MemberRecord, MemberState, RoomRecord},
    },
};

/// Memberships of a conversation that are read, those of former members included.
const MAX_MEMBERS: usize = 1_000;

/// A room as of its newest entry. The derived tables had all memberships up to that entry when this was made.
#[derive(Debug, Clone, PartialEq)]
pub struct RoomOverview {
    /// The room, and what decides how far back its members may read.
    pub rules: AccessRules,
    /// The newest message that the room shows, as it is now and as its author sees it. Always `None` in an ephemeral room.
    pub last: Option<CurrentMessage>,
    /// See [`people_of`].
    pub people: Vec<UserId>,
}

impl RoomOverview {
    /// Reads the overview of a room. `None` if there is no such room, or its tables lag behind its log.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn read(store: &dyn Store, room: RoomId) -> Result<Option<Self>, StoreError> {
        let Some((_, header)) = newest_bucket(store, room).await? else { return Ok(None) };
        let rules = store.access_rules(room, header.member_seq).await?;
        let Some(rules) = rules.filter(|rules| rules.record.applied_seq == header.member_seq) else {
            return Ok(None);
        };
        let last = match rules.record.durability {
            Durability::Durable => Readable::whole(store, room, &header).last_message().await?,
            Durability::Ephemeral => None,
        };
        let people = read_people(store, &rules.record).await?;
        Ok(Some(Self { rules, last, people }))
    }

    /// The last message, if this member may read it. The membership must have been read after the overview was made.
    pub fn last_for(&self, member: &MemberRecord) -> Option<CurrentMessage> {
        let AccessRules { record, openings } = &self.rules;
        let first = first_for_member(record.history, openings, member.joined_seq);
        let mut last = self.last.clone().filter(|last| member.is_joined() && last.entry.seq >= first)?;
        if last.entry.from != member.user {
            (last.entry.writer, last.entry.n) = (None, None);
        }
        Some(last)
    }

    /// Roughly the memory that it takes.
    pub fn bytes(&self) -> usize {
        let AccessRules { record, openings } = &self.rules;
        let body = self.last.as_ref().and_then(|last| last.entry.body.as_ref());
        size_of::<Self>()
            + record.name.len()
            + record.topic.len()
            + size_of_val(&openings[..])
            + size_of_val(&self.people[..])
            + body.map_or(0, |body| body.as_json().len())
    }
}

/// The people after whom a room is named, by id: both users of a direct room, or the members and invited users of a group
/// conversation. Other rooms have none.
pub fn people_of<'a>(room: &RoomRecord, members: impl Iterator<Item = &'a MemberRecord>) -> Vec<UserId> {
    if !is_conversation(room) {
        return Vec::new();
    }
    let is_named = |member: &&MemberRecord| {
        room.visibility == Visibility::Direct
            || matches!(member.state, MemberState::Joined | MemberState::Invited)
    };
    let mut people: Vec<UserId> = members.filter(is_named).map(|member| member.user).collect();
    people.sort_unstable();
    people
}

/// Reads [`people_of`] a room.
///
/// # Errors
/// When the store fails.
pub async fn read_people(store: &dyn Store, room: &RoomRecord) -> Result<Vec<UserId>, StoreError> {
    if !is_conversation(room) {
        return Ok(Vec::new());
    }
    Ok(people_of(room, store.members(room.room, None, None, MAX_MEMBERS).await?.items.iter()))
}

fn is_conversation(room: &RoomRecord) -> bool {
    room.visibility == Visibility::Direct || is_group(room.room)
}
