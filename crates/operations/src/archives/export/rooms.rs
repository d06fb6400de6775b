//! Exports one room, up to the entry that was its newest at the start.

use std::collections::BTreeMap;

use archive::format::{
    Attachment, Id, Member, MemberRole, Message, Object, Reaction, Record, Room, RoomKind, Time,
};
use protocol::{
    Kind, Millis, RoomId, Seq, UserId,
    client::HistoryFrom,
    current::{MAX_MESSAGES, TRUSTED},
    encryption::is_sealed,
    entry::{Durability, HistoryAccess, Role, Visibility},
    files::files_of,
    timeline::{TimelineItem, TimelineQuery},
};
use store::{
    records::groups::is_group,
    rules::{
        programs::backends::BackendId,
        reading::{
            openings::{first_for_member, in_force},
            pins,
            readable::Readable,
            reader::{RoomMembers, room_members},
            timeline,
        },
    },
    traits::{
        log::newest_bucket,
        members::{MemberRecord, MemberState, RoomRecord},
    },
};

use super::{Export, polls};
use crate::{archives::RESERVED_FIELDS, directory::is_named, error::Error};

/// For each entry from which some member reads: the time of the newest message between the previous such entry and this one.
type Horizons = BTreeMap<Seq, Option<Millis>>;

impl Export<'_> {
    pub(super) async fn write_room(&mut self, id: RoomId) -> Result<(), Error> {
        let store = &*self.operations.store;
        // The members after the head, so that none of them was removed before one of the messages.
        let (log, newest) = (Readable::unrestricted(store, id).await?, newest_bucket(store, id).await?);
        let Some((log, (_, header))) = log.zip(newest) else { return Ok(()) };
        let Some(roster) = room_members(store, id, header.member_seq).await? else { return Ok(()) };
        if roster.room.deleted {
            self.notes.left_out("a deleted room", "");
            return Ok(());
        }
        if roster.room.durability == Durability::Ephemeral {
            self.notes.left_out("a room that stores no messages", label_of(&roster.room));
            return Ok(());
        }
        let mut horizons =
            Horizons::from_iter(roster.members.iter().map(|member| (first_readable(&roster, member), None)));
        let before = self.totals.messages;
        self.write_messages(&log, &mut horizons).await?;
        let room = match self.only_user() {
            None => self.room(&roster, horizons).await?,
            Some(_) if self.totals.messages == before => return Ok(()),
            Some(user) => self.own_room(&roster, user),
        };
        self.totals.rooms += 1;
        self.write(&Record::Room(room)).await
    }

    /// A room in a user's own archive. A conversation has the people who were in it with them.
    fn own_room(&mut self, RoomMembers { room, members, .. }: &RoomMembers, user: UserId) -> Room {
        let own = members.iter().find(|member| member.user == user);
        let left_at = own.filter(|member| !member.is_joined()).map_or(Seq::MAX, |member| member.changed_seq);
        let is_partner = |member: &&MemberRecord| {
            let has_met = room.visibility == Visibility::Direct || (1..left_at).contains(&member.joined_seq);
            member.user != user && !is_named(room) && has_met
        };
        let people = [user].into_iter().chain(members.iter().filter(is_partner).map(|member| member.user));
        Room {
            id: Id::new(room.room),
            kind: if is_named(room) { RoomKind::Private } else { kind_of(room) },
            // The room may have got another name since the user has left it.
            name: if left_at == Seq::MAX && own.is_some() { room.name.clone() } else { String::new() },
            members: people.map(|user| Member { user: self.name(user), ..Member::default() }).collect(),
            origin: Some(room.room),
            ..Room::default()
        }
    }

    async fn write_messages(&mut self, log: &Readable<'_>, horizons: &mut Horizons) -> Result<(), Error> {
        let (pins, mut next) = (pins::read(&*self.operations.store, log.room()).await?, Some(0));
        while let Some(after) = next {
            let query = TimelineQuery {
                from: Some(HistoryFrom::After(after)),
                limit: MAX_MESSAGES,
                replies: true,
                ..TimelineQuery::default()
            };
            let Some(page) = timeline::page(log, query).await? else { break };
            // Only an imported edit itself has its original time.
            let imported = page.items.iter().filter(|item| item.entry.is_imported());
            let seqs = Vec::from_iter(imported.filter_map(|item| item.edit_seq));
            let edits = if seqs.is_empty() { BTreeMap::new() } else { log.entries(&seqs).await? };
            for item in &page.items {
                let Some(mut message) = self.message(log.room(), item).await? else { continue };
                let parent =
                    item.entry.target.and_then(|seq| page.all_items().find(|other| other.entry.seq == seq));
                message.reply_to = parent.map(id_of);
                if let Some(edit) = item.edit_seq.and_then(|seq| edits.get(&seq)) {
                    message.edited_at = Some(Time(edit.written_at()));
                }
                message.pinned = pins.contains(&item.entry.seq) && self.only_user().is_none();
                if let Some((_, newest)) = horizons.range_mut(item.entry.seq + 1..).next() {
                    *newest = Some(message.at.0).max(*newest);
                }
                self.totals.messages += 1;
                self.write(&Record::Message(message)).await?;
            }
            next = page.newer;
        }
        Ok(())
    }

    async fn message(&mut self, room: RoomId, item: &TimelineItem) -> Result<Option<Message>, Error> {
        let (entry, only) = (&item.entry, self.only_user());
        if only.is_some_and(|user| user != entry.from) {
            return Ok(None);
        }
        let has_sealed_edit = item.changes.iter().any(|change| change.kind == Kind::Edit);
        if has_sealed_edit || entry.body.as_ref().is_some_and(is_sealed) {
            self.notes.left_out("an encrypted message, which the server can't read", "");
            return Ok(None);
        }
        let (id, from, at) = (id_of(item), self.name(entry.from), Time(entry.written_at()));
        let mut message =
            Message { id, room: Id::new(room), from, at, thread: item.thread_only, ..Message::default() };
        // It stays as the parent of its replies, and tells a later import to delete its copy.
        let Some(body) = &entry.body else { return Ok(Some(Message { deleted: true, ..message })) };
        let mut fields: Object = body.parse().unwrap_or_default();
        let is_set = |flag| entry.target.is_some() && fields.get(flag).is_some_and(|value| *value == true);
        (message.thread, message.also_in_room) = (is_set("thread"), is_set("also_in_room"));
        message.text = fields.get("text").and_then(|text| text.as_str()).unwrap_or_default().to_owned();
        let mut object =
            |name: &str| fields.get(name)?.as_object().cloned().inspect(|_| _ = fields.remove(name));
        (message.data, message.trusted) = (object("data"), object(TRUSTED));
        fields.retain(|name, _| !RESERVED_FIELDS.contains(&name.as_str()));
        for file in files_of(&entry.kind, body) {
            let written = self.write_file(file, |file| (file.room, file.user) == (room, entry.from)).await?;
            message.files.push(
                written
                    .map(|(name, path)| Attachment { name, path: Some(path), url: None })
                    .unwrap_or_default(),
            );
        }
        let poll = polls::poll_of(item);
        for (emoji, users) in
            polls::reactors(&item.reactions, poll.as_ref()).into_iter().filter(|_| only.is_none())
        {
            message
                .reactions
                .push(Reaction { emoji, users: users.into_iter().map(|user| self.name(user)).collect() });
        }
        fields.extend(poll.map(|poll| (polls::POLL.to_owned(), poll)));
        if only.is_none() && (item.reactions_truncated || !item.changes.is_empty()) {
            self.notes
                .left_out("reactions that are encrypted or too large", format_args!("{room}:{}", entry.seq));
        }
        Ok(Some(Message { fields, edited_at: item.edited_at.map(Time), ..message }))
    }

    /// Names the rights and protections in a room that the format has no field for.
    fn note_lost_rights(&self, roster: &RoomMembers) {
        let (record, now) = (&roster.room, self.operations.clock.now());
        if !record.permissions.are_default() || record.slow_mode_s > 0 {
            self.notes.left_out(
                "the permissions of a room, which get their defaults in an import",
                label_of(record),
            );
        }
        if record.history == HistoryAccess::All && !in_force(&roster.openings).is_empty() {
            let text =
                "a room was opened after its first messages, so an import hides its history from new readers";
            self.notes.note(text, label_of(record));
        }
        for member in &roster.members {
            let lost = [
                (member.muted_until.is_some_and(|until| until > now), "a mute"),
                (member.blocked, "a block in a direct room"),
                (member.state == MemberState::Invited, "an invitation of a user to a room"),
            ];
            for (_, reason) in lost.into_iter().filter(|(applies, _)| *applies) {
                self.notes.left_out(reason, format_args!("{} in {}", member.user, record.room));
            }
            if record.visibility == Visibility::Direct && member.state == MemberState::Left {
                let text = "a user has left a direct conversation, and is its member again if it is imported";
                self.notes.note(text, format_args!("{} in {}", member.user, record.room));
            }
        }
    }

    async fn room(&mut self, roster: &RoomMembers, mut horizons: Horizons) -> Result<Room, Error> {
        let (record, mut members, mut newest) = (&roster.room, Vec::new(), None);
        for horizon in horizons.values_mut() {
            newest = newest.max(*horizon);
            *horizon = newest;
        }
        let kind = kind_of(record);
        for member in &roster.members {
            let role = match (member.state, member.role) {
                (MemberState::Banned, _) => MemberRole::Banned,
                (MemberState::Joined, Role::Owner) => MemberRole::Owner,
                (MemberState::Joined, Role::Admin) => MemberRole::Admin,
                (state, _) if state == MemberState::Joined || kind == RoomKind::Direct => MemberRole::Member,
                _ => continue,
            };
            let hidden = horizons[&first_readable(roster, member)].filter(|_| role != MemberRole::Banned);
            members.push(Member {
                user: self.name(member.user),
                role,
                reads_from: hidden.map(|at| Time(at + 1)),
            });
        }
        self.note_lost_rights(roster);
        if record.encryption.is_some() {
            let text = if is_named(record) {
                "the encryption of a room, which arrives archived so that nobody writes plain text by mistake"
            } else {
                "the encryption of a conversation, which continues in a plain room"
            };
            self.notes.left_out(text, label_of(record));
        }
        if record.avatar.is_some() {
            self.notes.left_out("the picture of a room", label_of(record));
        }
        if self.operations.store.retention_policy(record.room).await?.is_some() {
            self.notes.left_out("the retention of a room", label_of(record));
        }
        let details = self.operations.directory.room_details(record.room).await?;
        let (external_id, own) =
            details.map(|details| (Some(Id(details.id)), details.own)).unwrap_or_default();
        Ok(Room {
            id: Id::new(record.room),
            kind,
            is_public_in_source: false,
            name: record.name.clone(),
            topic: record.topic.clone(),
            created_at: Some(Time(record.created_at)),
            archived: record.archived || record.encryption.is_some(),
            // What was written before a room was opened must stay hidden from those who join later.
            history: Some(if in_force(&roster.openings).is_empty() {
                record.history
            } else {
                HistoryAccess::SinceJoined
            }),
            members,
            origin: Some(record.room),
            backend: BackendId::of_room(record.room)
                .and_then(|id| Some(self.backends.get(&id)?.name.clone())),
            external_id,
            data: own.data,
            trusted: own.trusted,
        })
    }
}

/// Names a room in the report.
fn label_of(record: &RoomRecord) -> String {
    format!("{} {}", record.room, record.name).trim_end().to_owned()
}

fn kind_of(record: &RoomRecord) -> RoomKind {
    match record.visibility {
        Visibility::Direct => RoomKind::Direct,
        _ if is_group(record.room) => RoomKind::Group,
        Visibility::Private => RoomKind::Private,
        Visibility::Public => RoomKind::Public,
    }
}

fn first_readable(roster: &RoomMembers, member: &MemberRecord) -> Seq {
    first_for_member(roster.room.history, &roster.openings, member.joined_seq)
}

/// With the time: after a backup was restored, a sequence number may belong to another entry.
fn id_of(item: &TimelineItem) -> Id {
    Id(format!("{}-{}", item.entry.seq, item.entry.at))
}
