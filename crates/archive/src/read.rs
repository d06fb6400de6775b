//! Recognises the format of an archive, and reads all of it.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    path::Path,
};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{
    container::{ArchiveInput, Container},
    error::{ArchiveError, refused, unreadable},
    format::{Emoji, FILES_FOLDER, Header, Id, Message, Record, Room, User, UserGroup, VERSION},
    json::{Fields, first_value, read_lines, read_list},
    mattermost::{Mattermost, UserIds},
    notes::{EXPORT_LEFT_OUT, INVALID, Notes, Skipped},
    post_id::PostId,
    slack::{MESSAGE_MIB, RECORD_MIB, ROOM_FILES, Slack, UPLOADS_FOLDER, USER_FILES},
    staging::{Position, Staging},
    writer::LEFT_OUT_FILE,
};

const DUPLICATE: &str = "a record with the id of an earlier one";

/// The program that has written an archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Format {
    /// Rookery, or any program that writes its format.
    Rookery,
    /// Slack.
    Slack,
    /// Mattermost.
    Mattermost,
}

/// The checked content of an archive.
pub struct Archive {
    /// What it was recognised as.
    pub format: Format,
    /// Its source and backend.
    pub header: Header,
    /// Its users. Rooms and messages may name others.
    pub users: BTreeMap<Id, User>,
    /// Its rooms.
    pub rooms: BTreeMap<Id, Room>,
    /// Its user groups, by name.
    pub user_groups: BTreeMap<Id, UserGroup>,
    /// Its custom emoji, by name.
    pub emoji: BTreeMap<Id, Emoji>,
    /// Its messages.
    pub staging: Staging,
    /// The records and files that were skipped.
    pub notes: Notes,
}

type Tick<'a> = &'a dyn Fn() -> Result<(), ArchiveError>;

impl Archive {
    /// Reads a zip archive, a folder or a file of JSON Lines, with temporary data in the folder `scratch`. `goes_on` is called for each
    /// file and record.
    ///
    /// # Errors
    /// When the archive as a whole is wrong, damaged or too large, and when `goes_on` returns `false`.
    pub fn read(
        input: &ArchiveInput,
        scratch: &Path,
        goes_on: &dyn Fn() -> bool,
    ) -> Result<(Self, Container), ArchiveError> {
        Self::read_with_ids(input, scratch, goes_on, UserIds::new())
    }

    /// The same for an export of Mattermost in which users are renamed.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn read_with_ids(
        input: &ArchiveInput,
        scratch: &Path,
        goes_on: &dyn Fn() -> bool,
        ids: UserIds,
    ) -> Result<(Self, Container), ArchiveError> {
        let tick = &|| goes_on().then_some(()).ok_or(ArchiveError::Interrupted);
        let mut files = Container::open(input, tick)?;
        let (format, header, main) = recognise(&mut files)?;
        let (users, rooms, user_groups, emoji, notes) = Default::default();
        let mut archive =
            Self { format, header, users, rooms, user_groups, emoji, staging: Staging::new(scratch)?, notes };
        match format {
            Format::Rookery => archive.read_own(&mut files, &main, tick)?,
            Format::Slack => archive.read_slack(&mut files, tick)?,
            Format::Mattermost => archive.read_mattermost(Mattermost::new(ids), &mut files, &main, tick)?,
        }
        if archive.users.is_empty() && archive.rooms.is_empty() && archive.emoji.is_empty() {
            return refused(format!(
                "the archive has neither users nor rooms: {}",
                json!(archive.notes.take().first())
            ));
        }
        archive.staging.order_replies()?;
        archive.note_messages_without_room()?;
        archive.note_remaining_files(&mut files, tick)?;
        Ok((archive, files))
    }

    fn read_own(&mut self, files: &mut Container, main: &str, tick: Tick<'_>) -> Result<(), ArchiveError> {
        let others = files
            .names()
            .filter(|name| *name != main && name.ends_with(".jsonl") && !name.starts_with(FILES_FOLDER));
        for name in Vec::from_iter([main].into_iter().chain(others).map(str::to_owned)) {
            read_lines(files, &name, &mut |place, line| {
                match line.and_then(|line| own_record(line, place, &self.notes)) {
                    Ok(Record::Archive(header)) if header == self.header => {}
                    Ok(Record::Archive(_)) => {
                        return refused(format!("{place} is the header of another archive"));
                    }
                    Ok(Record::User(user)) => {
                        add_once(self.users.entry(user.id.clone()), user, place, &self.notes)
                    }
                    Ok(Record::Room(room)) => {
                        add_once(self.rooms.entry(room.id.clone()), room, place, &self.notes)
                    }
                    Ok(Record::UserGroup(group)) => {
                        add_once(self.user_groups.entry(Id::new(&group.name)), group, place, &self.notes)
                    }
                    Ok(Record::Emoji(emoji)) => {
                        add_once(self.emoji.entry(Id::new(&emoji.name)), emoji, place, &self.notes)
                    }
                    Ok(Record::Message(message)) => self.add_message(message, place)?,
                    Err(skipped) => self.notes.skipped(&skipped, place),
                }
                tick()
            })?;
        }
        Ok(())
    }

    fn read_slack(&mut self, files: &mut Container, tick: Tick<'_>) -> Result<(), ArchiveError> {
        let mut slack = Slack::new(files.names());
        // The export of an organisation has the lists of each workspace in `teams/NAME/`.
        let lists = |files: &Container, wanted: &str| {
            let is_list =
                |name: &&str| split(name).1 == wanted && (*name == wanted || name.starts_with("teams/"));
            Vec::from_iter(files.names().filter(is_list).map(str::to_owned))
        };
        for name in USER_FILES.map(|name| lists(files, name)).concat() {
            read_list(files, &name, RECORD_MIB, &mut |place, user| {
                user.and_then(|user| slack.user(&user))
                    .unwrap_or_else(|skipped| self.notes.skipped(&skipped, place));
                tick()
            })?;
        }
        for (list, kind) in ROOM_FILES {
            for name in lists(files, list) {
                read_list(files, &name, RECORD_MIB, &mut |place, room| {
                    match room.and_then(|room| slack.room(&room, kind, split(&name).0)) {
                        Ok(room) => add_once(self.rooms.entry(room.id.clone()), room, place, &self.notes),
                        Err(skipped) => self.notes.skipped(&skipped, place),
                    }
                    tick()
                })?;
            }
        }
        self.rooms.values_mut().for_each(|room| room.topic = slack.topic(&room.id));
        let is_day = |name: &&str| {
            name.ends_with(".json")
                && !name.starts_with(UPLOADS_FOLDER)
                && split(name).1.starts_with(|first: char| first.is_ascii_digit())
        };
        for name in Vec::from_iter(files.names().filter(is_day).map(str::to_owned)) {
            files.account_for(&name);
            let room = slack.room_of_folder(split(&name).0.trim_end_matches('/'));
            let Ok(room) = room.inspect_err(|skipped| self.notes.skipped(skipped, &name)) else { continue };
            read_list(files, &name, MESSAGE_MIB, &mut |place, record| {
                match record.and_then(|record| slack.message(&room, split(&name).0, &record)) {
                    Ok(message) => self.add_message(message, place)?,
                    Err(skipped) => self.notes.skipped(&skipped, place),
                }
                tick()
            })?;
        }
        self.users.extend(slack.into_users().map(|user| (user.id.clone(), user)));
        Ok(())
    }

    fn read_mattermost(
        &mut self,
        mut mattermost: Mattermost,
        files: &mut Container,
        main: &str,
        tick: Tick<'_>,
    ) -> Result<(), ArchiveError> {
        read_lines(files, main, &mut |place, line| {
            let thread =
                line.and_then(|line| mattermost.line(&line)).unwrap_or_else(|skipped| vec![Err(skipped)]);
            let mut root = None;
            for post in thread {
                match post {
                    Ok(post) => {
                        let mut post = Message { thread: root.is_some(), reply_to: root.clone(), ..post };
                        post.id = PostId::of(&post).to_id();
                        root.get_or_insert_with(|| post.id.clone());
                        self.add_message(post, place)?;
                    }
                    Err(skipped) => self.notes.skipped(&skipped, place),
                }
            }
            tick()
        })?;
        let (users, rooms) = mattermost.finish(&self.notes);
        self.users.extend(users.map(|user| (user.id.clone(), user)));
        self.rooms.extend(rooms.map(|room| (room.id.clone(), room)));
        Ok(())
    }

    fn add_message(&mut self, mut message: Message, place: &str) -> Result<(), ArchiveError> {
        if !self.staging.add(&mut message, place)? {
            self.notes.left_out(DUPLICATE, place);
        }
        Ok(())
    }

    /// Reports the files that were not read as records, and that no record refers to.
    fn note_remaining_files(&self, files: &mut Container, tick: Tick<'_>) -> Result<(), ArchiveError> {
        if self.format == Format::Rookery && files.account_for(LEFT_OUT_FILE) {
            for line in first_value(files, LEFT_OUT_FILE)?.as_array().into_iter().flatten() {
                let Some(reason) = line["left_out"].as_str() else { continue };
                let places = line["where"].as_array().map_or(&[Value::Null][..], Vec::as_slice);
                for place in places {
                    self.notes
                        .note(&format!("{EXPORT_LEFT_OUT}: {reason}"), place.as_str().unwrap_or_default());
                }
            }
        }
        let mut account_for = |path: &str| {
            // Mattermost's paths are relative to this folder, or to the archive.
            if self.format != Format::Mattermost || !files.account_for(&format!("data/{path}")) {
                files.account_for(path);
            }
        };
        self.users.values().filter_map(|user| user.picture.as_deref()).for_each(&mut account_for);
        self.emoji.values().map(|emoji| emoji.picture.as_str()).for_each(&mut account_for);
        self.staging.visit_messages_with_paths(|message| {
            if !message.deleted && self.rooms.contains_key(&message.room) {
                message.files.iter().filter_map(|file| file.path.as_deref()).for_each(&mut account_for);
            }
            tick()
        })?;
        files.note_remaining(&self.notes);
        Ok(())
    }

    fn note_messages_without_room(&self) -> Result<(), ArchiveError> {
        for (_, room) in self.staging.rooms().iter().filter(|(id, _)| !self.rooms.contains_key(id)) {
            let mut page = self.staging.page(room.number, Position::default())?;
            while let Some(last) = page.last() {
                page.iter().for_each(|one| {
                    self.notes.left_out("a message whose room is not in the archive", &one.place)
                });
                page = self.staging.page(room.number, last.position)?;
            }
        }
        Ok(())
    }
}

/// Finds the export, which may be within folders, and makes its folder the root. Returns the name of its first file, too.
fn recognise(files: &mut Container) -> Result<(Format, Header, String), ArchiveError> {
    let is_single = files.names().nth(1).is_none();
    let may_begin = |name: &&str| is_single || name.ends_with(".jsonl") || name.ends_with(".json");
    let mut candidates = Vec::from_iter(
        files.names().filter(may_begin).map(|name| (name.matches('/').count(), name.to_owned())),
    );
    candidates.sort();
    for level in candidates.chunk_by(|one, next| one.0 == next.0) {
        let mut found = Vec::new();
        for (_, path) in level {
            found.extend(header_of(files, path)?.map(|(format, header)| (format, header, split(path))));
        }
        found.dedup_by(|next, one| (one.0, one.2.0) == (next.0, next.2.0) && one.0 != Format::Mattermost);
        let Some((format, header, (folder, name))) = found.pop() else { continue };
        if let Some((_, _, (other_folder, other))) = found.pop() {
            return refused(format!(
                "{other_folder}{other} and {folder}{name} are separate exports: import one at a time"
            ));
        }
        files.enter(folder);
        if format == Format::Slack
            && !files.names().any(|name| ROOM_FILES.iter().any(|(list, _)| split(name).1 == *list))
        {
            return refused("this looks like an export of Slack, but channels.json is missing");
        }
        return Ok((format, header, name.to_owned()));
    }
    refused(
        "this is no known export: it has neither Slack's users.json, nor a file of JSON Lines in UTF-8 that begins with Mattermost's `version` \
         or Rookery's `archive`",
    )
}

fn header_of(files: &mut Container, path: &str) -> Result<Option<(Format, Header)>, ArchiveError> {
    let named = |source: &str| Header { version: VERSION, source: source.to_owned(), backend: None };
    if USER_FILES.contains(&split(path).1) {
        return Ok(Some((Format::Slack, named("slack"))));
    }
    let first = first_value(files, path)?;
    match first.text("type") {
        "archive" | "version" if first["version"] != VERSION => refused(format!(
            "{path} has the version {}, but this program reads only version {VERSION}",
            first["version"]
        )),
        "archive" => {
            Ok(Some((Format::Rookery, Header::deserialize(&first).map_err(|error| unreadable(path, error))?)))
        }
        "version" => Ok(Some((Format::Mattermost, named("mattermost")))),
        _ => Ok(None),
    }
}

/// Reads a line of Rookery's format, in which null is the same as a missing field.
fn own_record(mut line: Value, place: &str, notes: &Notes) -> Result<Record, Skipped> {
    let fields = line.as_object_mut().ok_or("a line that is no JSON object")?;
    fields.retain(|_, value| !value.is_null());
    for item in fields.values_mut().filter_map(Value::as_array_mut).flatten().filter_map(Value::as_object_mut)
    {
        item.retain(|_, value| !value.is_null());
    }
    let is_known = fields.keys().all(|name| KNOWN_FIELDS.contains(&name.as_str()));
    let record =
        Record::deserialize(line).map_err(|error| Skipped::Invalid(format!("{INVALID}: {error}")))?;
    if !is_known {
        notes.left_out("unknown fields of a record", place);
    }
    Ok(record)
}

/// The fields of all records, so that a misspelt one is reported.
const KNOWN_FIELDS: &[&str] = &[
    "type",
    "id",
    "room",
    "from",
    "at",
    "text",
    "reply_to",
    "thread",
    "also_in_room",
    "edited_at",
    "deleted",
    "pinned",
    "reactions",
    "files",
    "data",
    "trusted",
    "fields",
    "name",
    "display_name",
    "full_name",
    "title",
    "time_zone",
    "email",
    "kind",
    "disabled",
    "administrator",
    "picture",
    "backend",
    "external_id",
    "topic",
    "description",
    "created_at",
    "archived",
    "history",
    "members",
    "origin",
    "version",
    "source",
];

fn add_once<T>(entry: Entry<'_, Id, T>, record: T, place: &str, notes: &Notes) {
    match entry {
        Entry::Vacant(free) => _ = free.insert(record),
        Entry::Occupied(_) => notes.left_out(DUPLICATE, place),
    }
}

/// The folder with its slash, and the name.
fn split(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |slash| slash + 1))
}
