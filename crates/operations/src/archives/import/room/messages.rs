//! Plans the entries for messages: their parts, edits, deletions, reactions and pins.

use actors::imported::{ImportedContent, ImportedEntry};
use archive::{
    format::{Id, Message, Object},
    staging::StagedMessage,
};
use protocol::{
    Body, Entry, Kind, Millis, Seq, UserId, WriterId,
    entry::Visibility,
    imported::IMPORTED,
    moderation::{PINS, Pins},
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use store::rules::{
    programs::bots::is_bot,
    reading::{pins, pins::MAX_PINS, readable::Readable, timeline::versions},
};

use super::{Plan, RoomImport};
use crate::{
    archives::{
        import::{
            ids::Excluded,
            links::Links,
            parts::{Part, add_mentions, file_name, missing_file, parts_of},
        },
        invalid,
    },
    error::Error,
};

/// By how much the source's clock may be ahead: a day.
const CLOCK_DIFFERENCE: Millis = 24 * 60 * 60_000;
/// Longest emoji of a reaction, in bytes.
const EMOJI_BYTES: usize = 128;
/// Longest reaction that the web client shows, in units of UTF-16.
const SHOWN_EMOJI_UNITS: usize = 32;

/// A pinned message. Pins follow all messages, because their entries name sequence numbers.
pub(super) struct Pin {
    key: WriterId,
    message: WriterId,
    place: String,
}

/// One part of a message, with its author and its key.
struct Draft<'a> {
    staged: &'a StagedMessage,
    part: Part<'a>,
    from: UserId,
    key: WriterId,
    /// The first part, if an edit adds this one after other entries.
    continues: Option<WriterId>,
}

impl RoomImport<'_> {
    pub(super) fn has_new_message(&self, page: &[StagedMessage]) -> Result<bool, Error> {
        for StagedMessage { message, .. } in page {
            let may_arrive = self.author(&message.from).is_ok() && self.obstacle(message).is_none();
            if may_arrive && self.stored(self.keys.of_part(&message.room, &message.id, 0))?.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub(super) async fn plan_messages(
        &mut self,
        page: &[StagedMessage],
        links: &Links<'_>,
    ) -> Result<Plan, Error> {
        let mut plan = Plan::default();
        for staged in page {
            self.plan_message(staged, links, &mut plan).await?;
        }
        Ok(plan)
    }

    async fn plan_message(
        &mut self,
        staged: &StagedMessage,
        links: &Links<'_>,
        plan: &mut Plan,
    ) -> Result<(), Error> {
        let StagedMessage { message, place, .. } = staged;
        let first = self.keys.of_part(&message.room, &message.id, 0);
        let stored = self.stored(first)?;
        plan.counts.existing_messages += u64::from(stored.is_some());
        let from = match (self.author(&message.from), stored, self.obstacle(message)) {
            (_, Some(seq), _) if self.is_removed(seq)? => return Ok(()),
            (Err(reason), ..) | (_, None, Some(reason)) => {
                plan.notes.left_out(reason, place);
                return Ok(());
            }
            (Ok(from), ..) => from,
        };
        plan.counts.messages += u64::from(stored.is_none());
        let report = |text: &str| {
            if stored.is_none() {
                plan.notes.note(text, place);
            }
        };
        let parts =
            parts_of(message, &links.rewritten(staged, &report)?, &self.import.people.renamed, &report);
        match stored {
            None => {
                for (index, part) in parts.into_iter().enumerate() {
                    let key =
                        if index == 0 { first } else { self.keys.of_part(&message.room, &message.id, index) };
                    self.plan_new(&Draft { staged, part, from, key, continues: None }, plan).await?;
                }
            }
            Some(_) if message.deleted => plan.counts.changed_messages += 1,
            Some(seq) => {
                let before = plan.entries.len();
                self.plan_update(staged, parts, (from, seq), plan).await?;
                plan.counts.changed_messages += u64::from(plan.entries.len() > before);
            }
        }
        if message.deleted {
            return self.plan_deletion(message, from, plan);
        }
        if message.pinned {
            self.pins.push(Pin {
                key: self.key(&["pin", &first.to_string()]),
                message: first,
                place: place.clone(),
            });
        }
        self.plan_reactions(staged, first, plan)
    }

    /// Why a message that the log does not have is left out.
    fn obstacle(&self, message: &Message) -> Option<&'static str> {
        let has_data = message.data.is_some()
            || message.trusted.is_some()
            || message.fields.keys().any(|name| name != "sender");
        if !self.excluded.is_empty()
            && self.excluded.contains(&Excluded::Message(self.keys.of_part(&message.room, &message.id, 0)))
        {
            Some("a message that was deleted here before a restore")
        } else if message.at.0 <= self.removed_upto || self.forecast.would_outlast_limit(message.at.0) {
            Some("a message from a time that retention has removed from its room")
        } else if message.at.0 > self.import.operations.clock.now() + CLOCK_DIFFERENCE {
            Some("a message from the future")
        } else if message.text.trim().is_empty() && message.files.is_empty() && !has_data && !message.deleted
        {
            Some("a message without content")
        } else if self
            .keys
            .of_post(&message.room, &message.id)
            .is_some_and(|key| self.ambiguous_posts.contains(&key))
        {
            Some("a changed post that can't be told from others of the same author and millisecond")
        } else {
            None
        }
    }

    fn author(&self, id: &Id) -> Result<UserId, &'static str> {
        let user = self.import.people.get(id).ok_or("a message or reaction of a user who was left out")?.user;
        let is_stranger = !self.target.members.contains_key(&user) && !is_bot(user);
        if !self.live_authors.contains(&user) {
            Err("a message or reaction of a user who was erased here")
        } else if is_stranger && self.target.new.visibility == Visibility::Direct {
            Err("a message or reaction of a third person in a direct room")
        } else {
            Ok(user)
        }
    }

    async fn plan_new(&mut self, draft: &Draft<'_>, plan: &mut Plan) -> Result<(), Error> {
        let StagedMessage { message, place, .. } = draft.staged;
        let (mut fields, _) = self.content(draft, Vec::new(), plan).await?;
        let edit = message.edited_at.filter(|_| !message.deleted).map(|time| (time.0, fields.clone()));
        let mut parent = message.reply_to.as_ref().map(|id| self.keys.of_part(&message.room, id, 0));
        if let Some(key) = parent
            && !self.has(key, plan)?
        {
            plan.notes.note("a reply whose parent is missing is shown in the room", place);
            parent = None;
        }
        for (flag, is_set) in
            [("thread", message.thread), ("also_in_room", message.thread && message.also_in_room)]
        {
            fields.extend((is_set && parent.is_some()).then(|| (flag.to_owned(), true.into())));
        }
        if draft.continues.is_some() {
            plan.notes.note("an edit has made a message too long, so its rest follows as a reply", place);
            parent = parent.filter(|_| message.thread).or(draft.continues);
        }
        if !add_mentions(&mut fields, &self.import.people.named) {
            plan.notes.note(
                "the names in a message stay text, because it mentions too many people or is too long",
                place,
            );
        }
        let kind = if parent.is_some() { Kind::Reply } else { Kind::Message };
        plan.push(
            ImportedEntry {
                at: message.at.0,
                ..post(draft.key, draft.from, kind, fields.into(), message.at.0)?
            },
            parent,
        );
        // Clients know from such an entry that a message is edited.
        if let Some((at, fields)) = edit {
            plan.push(
                post(self.edit_key(draft.key, at), draft.from, Kind::Edit, fields.into(), at)?,
                Some(draft.key),
            );
        }
        Ok(())
    }

    /// Changes, adds and deletes the parts of the message that begins at `seq`.
    async fn plan_update(
        &mut self,
        staged: &StagedMessage,
        parts: Vec<Part<'_>>,
        (from, seq): (UserId, Seq),
        plan: &mut Plan,
    ) -> Result<(), Error> {
        let (message, mut parts) = (&staged.message, Vec::from_iter(parts.into_iter().enumerate()));
        let (first, mut continues) = (self.current_key(message, 0)?, None);
        if let Some(edited_at) = message.edited_at {
            let is_new_edit = self.stored(self.edit_key(first, edited_at.0))?.is_none();
            continues = (is_new_edit && seq < self.known_upto).then_some(first);
            self.plan_surplus(message, &mut parts, (from, seq), plan).await?;
        }
        for (index, part) in parts {
            let draft = Draft { staged, part, from, key: self.current_key(message, index)?, continues };
            if let Some(own) = self.stored(draft.key)? {
                self.plan_change(&draft, own, plan).await?;
            } else if self.replaceable(message, from, seq).await?.is_some() {
                self.plan_new(&draft, plan).await?;
            }
        }
        Ok(())
    }

    /// Deletes the parts that an edit has made needless. One with files is added to `parts` instead, and only loses its text, because
    /// the files may not be available again.
    async fn plan_surplus(
        &self,
        message: &Message,
        parts: &mut Vec<(usize, Part<'_>)>,
        (from, first): (UserId, Seq),
        plan: &mut Plan,
    ) -> Result<(), Error> {
        let (needed, count) = (parts.len(), self.part_count(message, plan)?);
        if count <= needed || self.replaceable(message, from, first).await?.is_none() {
            return Ok(());
        }
        for index in needed..count {
            let key = self.current_key(message, index)?;
            let Some(seq) = self.stored(key)? else { continue };
            let Some(newest) = self.replaceable(message, from, seq).await? else { continue };
            let present: Vec<Value> = field_of(&newest, "files");
            let is_present = |name: String| present.iter().any(|file| file["name"] == name);
            let holder = parts[..needed]
                .iter_mut()
                .find(|(_, part)| !part.text.is_empty() && part.files.iter().map(file_name).any(is_present));
            match holder.map(|(_, part)| std::mem::take(&mut part.files)) {
                Some(files) => parts.push((index, Part { files, ..Part::default() })),
                None => self.delete_part(key, from, plan)?,
            }
        }
        Ok(())
    }

    /// `None` if the message is deleted.
    pub(super) async fn newest_version(&self, seq: Seq) -> Result<Option<Entry>, Error> {
        let Some(log) = Readable::unrestricted(&*self.import.operations.store, self.id).await? else {
            return Ok(None);
        };
        Ok(versions(&log, seq, Seq::MAX).await?.0.pop())
    }

    /// The newest version of a part, unless it was changed here or by a newer archive.
    async fn replaceable(&self, message: &Message, from: UserId, seq: Seq) -> Result<Option<Entry>, Error> {
        let (at, newest) = (message.edited_at.unwrap_or(message.at).0, self.newest_version(seq).await?);
        Ok(newest.filter(|newest| newest.is_imported() && newest.written_at() <= at && newest.from == from))
    }

    /// Adds the source's newer text, and files that an earlier import could not get, unless the message was changed here.
    async fn plan_change(&mut self, draft: &Draft<'_>, seq: Seq, plan: &mut Plan) -> Result<(), Error> {
        let message = &draft.staged.message;
        let at = message.edited_at.unwrap_or(message.at).0;
        let is_edited = message.edited_at.is_some() && self.stored(self.edit_key(draft.key, at))?.is_none();
        if !is_edited && draft.part.files.is_empty() {
            return Ok(());
        }
        let Some(newest) = self.replaceable(message, draft.from, seq).await? else { return Ok(()) };
        let present: Vec<Value> = field_of(&newest, "files");
        let before = present.len();
        let (fields, files) = self.content(draft, present, plan).await?;
        let key = if is_edited {
            self.edit_key(draft.key, at)
        } else {
            self.key(&["files", &draft.key.to_string(), &files.to_string()])
        };
        if (is_edited || files > before) && !self.has(key, plan)? {
            plan.push(post(key, draft.from, Kind::Edit, fields.into(), at)?, Some(draft.key));
        }
        Ok(())
    }

    /// The fields of a body, and the number of its files. Those that are `present` are not stored again.
    async fn content(
        &mut self,
        draft: &Draft<'_>,
        mut present: Vec<Value>,
        plan: &mut Plan,
    ) -> Result<(Object, usize), Error> {
        let (mut text, mut fields, mut files) =
            (draft.part.text.clone(), draft.part.fields.clone(), Vec::new());
        let are_all_present = present.len() == draft.part.files.len();
        for (index, file) in draft.part.files.iter().enumerate() {
            // If one of two files with the same name is missing, nothing says which.
            let name = file_name(file);
            let is_clear = are_all_present
                || draft.part.files.iter().filter(|other| file_name(other) == name).count() == 1;
            let earlier = present.iter().position(|present| present["name"] == name);
            if let Some(earlier) = earlier.filter(|_| is_clear) {
                files.push(present.remove(earlier));
                continue;
            }
            let stored = match self.stored_files.remove(&(draft.key, index)) {
                Some(stored) => stored,
                None => Box::pin(self.import.store_file(file, self.id, draft.from)).await?,
            };
            match &stored {
                Ok(descriptor) => {
                    plan.counts.files += u64::from(earlier.is_none());
                    files.push(descriptor.clone());
                }
                Err(reason) => {
                    plan.notes.left_out(
                        &format!("a file: {reason}"),
                        format_args!("{} {name}", draft.staged.place),
                    );
                    text.extend([if text.is_empty() { "" } else { "\n" }, &missing_file(file)]);
                }
            }
            self.stored_files.insert((draft.key, index), stored);
        }
        let count = files.len();
        fields.insert("text".to_owned(), text.into());
        fields.extend((count > 0).then(|| ("files".to_owned(), files.into())));
        Ok((fields, count))
    }

    pub(super) fn plan_deletion(
        &self,
        message: &Message,
        from: UserId,
        plan: &mut Plan,
    ) -> Result<(), Error> {
        // The first part last: once that is deleted, no import looks at the others.
        for index in (0..self.part_count(message, plan)?).rev() {
            self.delete_part(self.current_key(message, index)?, from, plan)?;
        }
        Ok(())
    }

    fn delete_part(&self, part: WriterId, from: UserId, plan: &mut Plan) -> Result<(), Error> {
        let key = self.deletion_key(part);
        if self.has(part, plan)? && !self.has(key, plan)? {
            let content = ImportedContent::Post { kind: Kind::Deletion, target: None, body: Body::empty() };
            plan.push(ImportedEntry { key, from, at: 0, content }, Some(part));
        }
        Ok(())
    }

    fn plan_reactions(
        &self,
        StagedMessage { message, place, .. }: &StagedMessage,
        target: WriterId,
        plan: &mut Plan,
    ) -> Result<(), Error> {
        for (emoji, user) in
            message.reactions.iter().flat_map(|one| one.users.iter().map(|user| (&one.emoji, user)))
        {
            let key = self.key(&["reaction", &target.to_string(), user, emoji]);
            match self.author(user) {
                _ if self.has(key, plan)? => {}
                _ if !(1..=EMOJI_BYTES).contains(&emoji.len()) => {
                    plan.notes.left_out("a reaction that is empty or too long", place)
                }
                Err(reason) => plan.notes.left_out(reason, place),
                Ok(from) => {
                    let short = shortened_name(emoji);
                    if short.is_some() {
                        plan.notes.note("the long name of a custom emoji is shortened in a reaction", place);
                    }
                    let emoji = short.as_ref().unwrap_or(emoji);
                    plan.counts.reactions += 1;
                    plan.push(
                        post(key, from, Kind::Reaction, json!({ "emoji": emoji }), message.at.0)?,
                        Some(target),
                    );
                }
            }
        }
        Ok(())
    }

    pub(super) async fn plan_pins(&self) -> Result<Plan, Error> {
        let (store, mut plan) = (&*self.import.operations.store, Plan::default());
        if self.pins.is_empty() {
            return Ok(plan);
        }
        let mut pins = pins::read(store, self.id).await?;
        for Pin { key, message, place } in &self.pins {
            let (Some(changed), false) = (self.stored(*message)?, self.has(*key, &plan)?) else { continue };
            pins.retain(|pinned| *pinned != changed);
            if pins.len() >= MAX_PINS {
                plan.notes.left_out(&format!("a pin beyond the {MAX_PINS} that a room can have"), place);
                continue;
            }
            pins.insert(0, changed);
            plan.counts.pins += 1;
            let fields = json!(Pins { pins: pins.clone(), changed });
            plan.push(
                post(*key, self.target.new.by, Kind::from_name(PINS), fields, self.target.created_at)?,
                None,
            );
        }
        Ok(plan)
    }

    fn has(&self, key: WriterId, plan: &Plan) -> Result<bool, Error> {
        Ok(plan.keys.contains(&key) || self.stored(key)?.is_some())
    }

    /// The most parts that a message has ever had.
    pub(super) fn part_count(&self, message: &Message, plan: &Plan) -> Result<usize, Error> {
        let mut count = 1;
        while self.has(self.keys.of_part(&message.room, &message.id, count), plan)? {
            count += 1;
        }
        Ok(count)
    }

    /// A part that an import has deleted gets a new key, because the source's next edit may need it again.
    pub(super) fn current_key(&self, message: &Message, index: usize) -> Result<WriterId, Error> {
        let mut key = self.keys.of_part(&message.room, &message.id, index);
        while index > 0 && self.stored(self.deletion_key(key))?.is_some() {
            key = self.key(&["successor", &key.to_string()]);
        }
        Ok(key)
    }

    fn deletion_key(&self, part: WriterId) -> WriterId {
        self.key(&["deletion", &part.to_string()])
    }

    fn edit_key(&self, part: WriterId, at: Millis) -> WriterId {
        self.key(&["edit", &part.to_string(), &at.to_string()])
    }
}

/// A field of an entry's body; empty if it is missing.
pub(super) fn field_of<T: DeserializeOwned + Default>(entry: &Entry, name: &str) -> T {
    let field = entry.body.as_ref().and_then(|body| body.parse::<Object>().ok()?.remove(name));
    field.and_then(|field| serde_json::from_value(field).ok()).unwrap_or_default()
}

/// A `:name:` without its middle, if it is too long to be shown. Similar names often differ at the end.
fn shortened_name(emoji: &str) -> Option<String> {
    let half = SHOWN_EMOJI_UNITS / 2;
    (emoji.starts_with(':') && emoji.encode_utf16().count() > SHOWN_EMOJI_UNITS).then(|| {
        let (head, tail) =
            (emoji.floor_char_boundary(half), emoji.ceil_char_boundary(emoji.len() + 1 - half));
        format!("{}…{}", &emoji[..head], &emoji[tail..])
    })
}

/// An entry that gets the time of the one before it, so that it does not push later messages off their own times.
fn post(
    key: WriterId,
    from: UserId,
    kind: Kind,
    mut fields: Value,
    written_at: Millis,
) -> Result<ImportedEntry, Error> {
    fields[IMPORTED] = json!({ "at": written_at });
    let body = Body::new(&fields).map_err(invalid)?;
    Ok(ImportedEntry { key, from, at: 0, content: ImportedContent::Post { kind, target: None, body } })
}
