//! Decides which room of this server gets the messages of each room of an archive.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use actors::rooms::{GROUP_MEMBERS, NewRoom, direct_room, group_room};
use archive::{
    format::{Id, MemberRole, Room, RoomKind},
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
        programs::backends::{Backend, BackendId, ExternalId, OwnData, RoomDetails},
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
    /// The rooms of the archive whose messages it gets.
    pub(super) ids: Vec<Id>,
    /// Whether the operator has chosen an existing room.
    pub(super) is_chosen: bool,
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
                first.ids.extend(target.ids);
                for (user, seat) in target.members {
                    first.members.entry(user).or_insert(seat);
                }
                // The stricter rules count.
                if target.new.visibility != Visibility::Public {
                    first.new.visibility = target.new.visibility;
                }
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
        if self.is_skipped(room).await? {
            self.archive.notes.left_out("a room that a plan skips", self.label_of(room));
            return Ok(None);
        }
        let members = self.seats(room, backend, is_conversation);
        let authors =
            staged.into_iter().flat_map(|staged| &staged.authors).filter_map(|id| self.people.get(id));
        let times =
            room.created_at.map(|time| time.0).into_iter().chain(staged.map(|staged| staged.first_at));
        let mut target = Target {
            new: self.new_room(room, &label, &members),
            ids: vec![room.id.clone()],
            is_chosen: false,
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
        let chosen = self.choices.rooms.get(&room.id);
        if let Some(existing) = chosen {
            target.new = NewRoom {
                room: existing.room,
                visibility: existing.visibility,
                history: existing.history,
                ..target.new
            };
        }
        let id = self.assign_id(&["room", &room.id], target.new.room.as_u128(), chosen.is_some()).await?;
        (target.new.room, target.is_chosen) = (id.room(), id.is_chosen);
        if id.is_chosen {
            // The room has its own owners, and stays writable.
            target.is_archived = false;
            target.members.retain(|_, seat| seat.role != MemberRole::Banned);
            target.members.values_mut().for_each(|seat| seat.role = MemberRole::Member);
        }
        Ok(self.unless_origin(room, target))
    }

    /// Remembers what a plan says about that, for imports without a plan.
    async fn is_skipped(&self, room: &Room) -> Result<bool, Error> {
        let (parts, is_skipped) = (["skipped room", &room.id], self.choices.skipped.contains(&room.id));
        if is_skipped {
            self.assign_id(&parts, 0, false).await?;
        } else if self.options.plan.is_some() {
            self.forget_id(&parts).await?;
        }
        Ok(is_skipped)
    }

    /// The name of a room, or the people of a conversation.
    pub(super) fn label_of(&self, room: &Room) -> String {
        let name = |id: &Id| {
            self.archive.users.get(id).map(|user| user.name.clone()).filter(|name| !name.is_empty())
        };
        let names =
            Vec::from_iter(room.members.iter().take(GROUP_MEMBERS).filter_map(|member| name(&member.user)));
        [room.name.clone(), names.join(", ")]
            .into_iter()
            .find(|label| !is_blank(label))
            .unwrap_or(room.id.0.clone())
    }

    /// The id of a room that belongs to a backend.
    pub(super) fn room_of_backend(&self, room: &Room) -> Option<RoomId> {
        let id = ExternalId::new(room.external_id.as_ref().unwrap_or(&room.id).0.clone()).ok()?;
        Some(self.backend(room.backend.as_ref())?.room(&id))
    }

    /// The existing room `id`, with the messages of these rooms of the archive, and without members to add.
    pub(super) fn existing_target(&self, rooms: &[&Room], id: RoomId) -> Result<Target, Error> {
        let staging = &self.archive.staging;
        let mut numbers =
            rooms.iter().filter_map(|room| staging.rooms().get(&room.id)).map(|staged| staged.number);
        // No room of the archive has the number 0.
        let number = numbers.next().unwrap_or(0);
        numbers.try_for_each(|other| staging.merge(other, number))?;
        let (ids, label, members, authors) = Default::default();
        let new = NewRoom { room: id, ..self.new_room(&Room::default(), "", &members) };
        Ok(Target {
            new,
            ids,
            is_chosen: false,
            label,
            created_at: 0,
            is_archived: false,
            members,
            authors,
            number,
            details: None,
        })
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
        let is_public = room.kind == RoomKind::Public;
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
        target.details = Some(RoomDetails::new(target.new.room, id.to_string(), own));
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
