//! Decides which room of this server gets the messages of each room of an archive.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use actors::rooms::{GROUP_MEMBERS, NewRoom, direct_room, group_room};
use archive::{
    format::{MemberRole, Room, RoomKind},
    staging::RoomNumber,
};
use protocol::{
    Millis, RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
    limits::{ROOM_NAME_CHARS, TOPIC_CHARS},
    markup::is_blank,
};
use store::{
    rules::{
        people::group_names,
        programs::backends::{Backend, BackendId, OwnData, RoomDetails},
        reading::reader::{RoomMembers, room_members},
    },
    traits::{
        accounts::AccountState,
        log::newest_bucket,
        members::{MemberRecord, MemberState},
    },
};

use super::{
    Import,
    people::{Person, is_erased},
};
use crate::{error::Error, principal::OPERATOR, validate::Validator};

/// Conversations of the same people that are tried, as when a user opens one.
const GROUP_TRIES: u8 = 16;

/// A room to fill.
pub(super) struct Target {
    /// The room, in case it does not exist.
    pub(super) new: NewRoom,
    /// What the report calls it.
    pub(super) label: String,
    pub(super) created_at: Millis,
    pub(super) is_archived: bool,
    pub(super) members: BTreeMap<UserId, Seat>,
    pub(super) authors: BTreeSet<UserId>,
    /// Its place in the staging database.
    pub(super) number: RoomNumber,
    /// Present for a backend's room.
    pub(super) details: Option<RoomDetails>,
}

/// What the archive says about a member.
#[derive(Clone, Copy)]
pub(super) struct Seat {
    pub(super) role: MemberRole,
    /// 0 if they may read everything.
    pub(super) reads_from: Millis,
    /// Whether they could look after the room.
    pub(super) is_active: bool,
}

impl Import<'_> {
    /// Conversations of the same people become one.
    pub(super) async fn targets(&self) -> Result<Vec<Target>, Error> {
        let (mut targets, mut places) = (Vec::<Target>::new(), HashMap::new());
        for (room, unused) in
            self.archive.rooms.values().zip(self.archive.staging.rooms().len() as RoomNumber + 1..)
        {
            let Some(target) = self.target(room, unused).await? else { continue };
            let place = *places.entry(target.new.room).or_insert(targets.len());
            if let Some(first) = targets.get_mut(place) {
                self.archive.staging.merge(target.number, first.number)?;
                first.created_at = first.created_at.min(target.created_at);
                first.authors.extend(target.authors);
            } else {
                targets.push(target);
            }
        }
        Ok(targets)
    }

    async fn target(&self, room: &Room, unused: RoomNumber) -> Result<Option<Target>, Error> {
        let (staged, backend) =
            (self.archive.staging.rooms().get(&room.id), self.backend(room.backend.as_ref()));
        let is_conversation = backend.is_none() && matches!(room.kind, RoomKind::Direct | RoomKind::Group);
        let label = if is_blank(&room.name) { room.id.0.clone() } else { room.name.clone() };
        if is_conversation && staged.is_none() {
            self.archive.notes.left_out("a conversation without messages", label);
            return Ok(None);
        }
        let members = self.seats(room, backend, is_conversation);
        let authors =
            staged.into_iter().flat_map(|staged| &staged.authors).filter_map(|id| self.people.get(id));
        let times =
            room.created_at.map(|time| time.0).into_iter().chain(staged.map(|staged| staged.first_at));
        let mut target = Target {
            new: self.new_room(room, &label, &members),
            label,
            created_at: times.min().unwrap_or_else(|| self.operations.clock.now()),
            is_archived: room.archived && !is_conversation,
            members,
            authors: authors.filter(|author| !is_erased(author.state)).map(|author| author.user).collect(),
            number: staged.map_or(unused, |staged| staged.number),
            details: None,
        };
        if let Some(backend) = backend {
            return Ok(self.for_backend(backend, room, target));
        }
        if is_conversation {
            self.shape_conversation(room.kind, &mut target).await?;
        }
        target.new.room =
            RoomId::from_u128(self.assign_id(&["room", &room.id], target.new.room.as_u128()).await?);
        Ok(self.unless_origin(room, target))
    }

    fn seats(&self, room: &Room, backend: Option<&Backend>, is_conversation: bool) -> BTreeMap<UserId, Seat> {
        let mut seats = BTreeMap::new();
        for member in &room.members {
            let Some(Person { user, kind, state }) = self.people.get(&member.user) else { continue };
            let is_banned = member.role == MemberRole::Banned;
            let belongs = if is_conversation { !is_banned } else { kind.is_person() && !is_erased(state) };
            if BackendId::of_user(user).is_some_and(|own| Some(own) != backend.map(|backend| backend.id)) {
                self.archive
                    .notes
                    .left_out("the membership of a backend's user in a room of others", &member.user.0);
            } else if belongs {
                if backend.is_some() && BackendId::of_user(user).is_none() && !is_banned {
                    let text =
                        "a member of a backend's room is its staff only after `rookery admin add-staff`";
                    self.archive.notes.note(text, &member.user.0);
                }
                let role = if is_conversation { MemberRole::Owner } else { member.role };
                let is_active = state == AccountState::Active && !kind.is_restricted() && !is_banned;
                seats.insert(
                    user,
                    Seat { role, reads_from: member.reads_from.unwrap_or_default().0, is_active },
                );
            }
        }
        seats
    }

    fn new_room(&self, room: &Room, label: &str, members: &BTreeMap<UserId, Seat>) -> NewRoom {
        let fit = |text: &str, most| {
            if text.chars().count() > most {
                self.archive.notes.note("the name or the topic of a room is shortened", label);
            }
            Validator::shortened(text, most)
        };
        let is_public = room.kind == RoomKind::Public && !self.options.is_private;
        let has_late_members = members.values().any(|seat| seat.reads_from > 0);
        NewRoom {
            room: RoomId::from_u128(self.operations.random.bits()),
            by: members
                .iter()
                .max_by_key(|(_, seat)| seat.role == MemberRole::Owner)
                .map_or(OPERATOR, |(user, _)| *user),
            peer: None,
            name: fit(label, ROOM_NAME_CHARS),
            topic: fit(&room.topic, TOPIC_CHARS),
            visibility: if is_public { Visibility::Public } else { Visibility::Private },
            durability: Durability::Durable,
            history: if has_late_members {
                HistoryAccess::SinceJoined
            } else {
                room.history.unwrap_or(HistoryAccess::All)
            },
        }
    }

    fn for_backend(&self, backend: &Backend, room: &Room, mut target: Target) -> Option<Target> {
        let own = OwnData { data: room.data.clone(), trusted: room.trusted.clone() };
        let (id, by) = (
            self.external_id(room.external_id.as_ref().unwrap_or(&room.id), &own)?,
            backend.id.system_user(),
        );
        target.new = NewRoom { room: backend.room(&id), by, visibility: Visibility::Private, ..target.new };
        for seat in target.members.values_mut().filter(|seat| seat.role == MemberRole::Owner) {
            seat.role = MemberRole::Admin;
        }
        target.members.insert(by, Seat { role: MemberRole::Owner, reads_from: 0, is_active: true });
        target.details = Some(RoomDetails { room: target.new.room, id: id.to_string(), own });
        self.unless_origin(room, target)
    }

    fn unless_origin(&self, room: &Room, target: Target) -> Option<Target> {
        if room.origin == Some(target.new.room) {
            self.archive.notes.left_out("a room that would be imported into itself", target.label);
            return None;
        }
        Some(target)
    }

    async fn shape_conversation(
        &self,
        kind: RoomKind,
        Target { new, members, label, .. }: &mut Target,
    ) -> Result<(), Error> {
        let people = Vec::from_iter(members.keys().copied());
        let has_one_history = members.values().all(|seat| seat.reads_from == 0);
        match people[..] {
            [one, other] if kind == RoomKind::Direct && has_one_history => {
                (new.room, new.visibility, new.history) =
                    (direct_room(one, other), Visibility::Direct, HistoryAccess::All);
                (new.name, new.topic) = Default::default();
                return Ok(());
            }
            [_, _, _, ..] if has_one_history && let Some(room) = self.group_of(&people).await? => {
                new.room = room;
                new.name = group_names::first_name(&self.operations.store.users(&people).await?);
            }
            _ => {
                // Not the names of its people, which an erasure removes only from group conversations.
                new.name = if people.len() == 1 { "Notes" } else { "Conversation" }.to_owned();
                self.archive
                    .notes
                    .note("a conversation becomes a private room, because of its members", label);
            }
        }
        new.history = HistoryAccess::SinceJoined;
        Ok(())
    }

    async fn group_of(&self, people: &[UserId]) -> Result<Option<RoomId>, Error> {
        let people = BTreeSet::from_iter(people.iter().copied());
        for room in (0..GROUP_TRIES)
            .filter(|_| people.len() <= GROUP_MEMBERS)
            .map(|number| group_room(&people, number))
        {
            let fits = |roster: RoomMembers| {
                !roster.room.deleted && roster.room.encryption.is_none() && present(&roster) == people
            };
            if self.roster(room).await?.is_none_or(fits) {
                return Ok(Some(room));
            }
        }
        Ok(None)
    }

    /// A room with its members, according to its log.
    pub(super) async fn roster(&self, room: RoomId) -> Result<Option<RoomMembers>, Error> {
        let store = &*self.operations.store;
        let Some((_, header)) = newest_bucket(store, room).await? else { return Ok(None) };
        Ok(room_members(store, room, header.member_seq).await?)
    }
}

/// Members and invited users.
pub(super) fn present(roster: &RoomMembers) -> BTreeSet<UserId> {
    let is_present =
        |member: &&MemberRecord| matches!(member.state, MemberState::Joined | MemberState::Invited);
    roster.members.iter().filter(is_present).map(|member| member.user).collect()
}
