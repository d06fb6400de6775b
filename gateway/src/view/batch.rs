//! The changes that follow from one event, and how they become frames.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use protocol::{RoomId, ServerFrame, UserId, server, view::ViewChanges};
use serde_json::{Map, Value};

/// A frame ends with the item with which it reaches this size, so that it fits into the smallest outbox.
const FRAME_BYTES: usize = 16 * 1024;
/// The parts of a room's item that change on their own, each with a tag of its own.
const ROOM_PARTS: [(&str, &[&str]); 2] =
    [("#last", &["last", "active_at"]), ("#counts", &["head", "read_seq", "unread", "mentions"])];
/// The items of open rooms. They have no tags, because opening a room sends them again.
pub(super) const UNTAGGED: [&str; 4] = ["open/", "messages/", "quoted/", "replies/"];
/// The fields of items that hold a message.
const MESSAGE_FIELDS: [&str; 4] = ["last", "entry", "target", "root"];

pub(super) type Fields = Map<String, Value>;

#[derive(Default)]
pub(super) struct Batch {
    changes: ViewChanges,
    errors: Vec<server::Error>,
    /// The keys of the items and updates that are messages or have some, each with its room.
    with_messages: BTreeMap<String, RoomId>,
    /// The users whose profiles the items need, each with a room in which that is so.
    pub(super) people: BTreeSet<(UserId, Option<RoomId>)>,
    /// Those of them whose profiles have changed.
    pub(super) renewed: Vec<UserId>,
}

impl Batch {
    pub(super) fn put(&mut self, key: String, item: Value) {
        self.changes.updates.remove(&key);
        self.changes.items.insert(key, item);
    }

    /// For an item that is a message of this room, or has some.
    pub(super) fn put_in(&mut self, room: RoomId, key: String, item: Value) {
        self.with_messages.insert(key.clone(), room);
        self.put(key, item);
    }

    /// `fields` is an object.
    pub(super) fn update_in(&mut self, room: RoomId, key: String, fields: Value) {
        self.with_messages.insert(key.clone(), room);
        match self.changes.items.get_mut(&key) {
            Some(Value::Object(item)) => item.extend(fields_of(fields)),
            Some(_) => {}
            None => self.changes.updates.entry(key).or_default().extend(fields_of(fields)),
        }
    }

    pub(super) fn delete(&mut self, key: String) {
        self.put(key, Value::Null);
    }

    /// Removes the items whose keys begin with this text.
    pub(super) fn remove(&mut self, prefix: String) {
        self.changes.items.retain(|key, _| !key.starts_with(&prefix));
        self.changes.updates.retain(|key, _| !key.starts_with(&prefix));
        self.changes.remove.push(prefix);
    }

    pub(super) fn need_profile(&mut self, user: UserId, room: Option<RoomId>) {
        self.people.insert((user, room));
    }

    pub(super) fn renew_profile(&mut self, user: UserId) {
        self.need_profile(user, None);
        self.renewed.push(user);
    }

    /// The client's request is answered with this batch.
    pub(super) fn complete(&mut self) {
        self.changes.complete = true;
    }

    pub(super) fn refuse(&mut self, error: server::Error) {
        self.errors.push(error);
    }

    /// Calls `visit` with each message in the batch, and its room.
    pub(super) fn visit_messages(&mut self, mut visit: impl FnMut(RoomId, &mut Fields)) {
        let ViewChanges { items, updates, .. } = &mut self.changes;
        for (key, room) in &self.with_messages {
            let Some(item) = items.get_mut(key).and_then(Value::as_object_mut).or(updates.get_mut(key))
            else {
                continue;
            };
            if item.contains_key("from") {
                visit(*room, item);
            } else {
                let messages = item.iter_mut().filter(|(name, _)| MESSAGE_FIELDS.contains(&name.as_str()));
                messages
                    .filter_map(|(_, message)| message.as_object_mut())
                    .for_each(|message| visit(*room, message));
            }
        }
    }

    /// Makes this batch, which has all items, replace a view of which the client has these tags.
    pub(super) fn make_snapshot(&mut self, known: Vec<String>) {
        let (changes, mut unused) = (&mut self.changes, HashSet::<String>::from_iter(known));
        changes.remove =
            if unused.is_empty() { vec![String::new()] } else { UNTAGGED.map(str::to_owned).into() };
        changes.items.retain(|key, item| {
            let tags = tags_of(key, item);
            let is_known = !tags.is_empty() && tags.iter().all(|(_, tag)| unused.contains(tag));
            if is_known {
                tags.iter().for_each(|(_, tag)| _ = unused.remove(tag));
            }
            !is_known && !item.is_null()
        });
        (changes.outdated, changes.complete) = (unused.into_iter().collect(), true);
    }

    pub(super) fn into_errors(self) -> Vec<ServerFrame> {
        self.errors.into_iter().map(ServerFrame::Error).collect()
    }

    pub(super) fn into_frames(mut self, has_tags: bool) -> Vec<ServerFrame> {
        let ViewChanges { outdated, remove, items, updates, complete, .. } =
            std::mem::take(&mut self.changes);
        let (mut frames, mut bytes) = (self.into_errors(), 0);
        let mut frame = ViewChanges { outdated, remove, ..ViewChanges::default() };
        // A profile comes before the items that need it.
        let (profiles, others): (Vec<_>, Vec<_>) =
            items.into_iter().partition(|(key, _)| key.starts_with("users/"));
        let items = profiles.into_iter().chain(others).map(|(key, item)| (key, item, false));
        for (key, item, is_update) in
            items.chain(updates.into_iter().map(|(key, fields)| (key, fields.into(), true)))
        {
            if bytes >= FRAME_BYTES {
                frames.push(ServerFrame::View(Box::new(std::mem::take(&mut frame))));
                bytes = 0;
            }
            bytes += key.len() + item.to_string().len();
            frame.tags.extend(if has_tags { tags_of(&key, &item) } else { Vec::new() });
            if is_update {
                frame.updates.insert(key, fields_of(item));
            } else {
                frame.items.insert(key, item);
            }
        }
        frame.complete = complete;
        frames.extend((frame != ViewChanges::default()).then(|| ServerFrame::View(Box::new(frame))));
        frames
    }
}

pub(super) fn fields_of(object: Value) -> Fields {
    if let Value::Object(fields) = object { fields } else { Fields::new() }
}

/// The tags of an item or an update, with their names. An update of a room has whole parts. Any other gets a tag that no item has.
fn tags_of(key: &str, item: &Value) -> Vec<(String, String)> {
    if item.is_null() || UNTAGGED.iter().any(|prefix| key.starts_with(prefix)) {
        return Vec::new();
    }
    let tagged = |name: String, content: &Value| {
        let tag = format!("{:012x}", digest(&name, content) >> 16);
        (name, tag)
    };
    let Some(fields) = item.as_object().filter(|_| key.starts_with("rooms/")) else {
        return vec![tagged(key.to_owned(), item)];
    };
    let mut parts: BTreeMap<&str, BTreeMap<&String, &Value>> = BTreeMap::new();
    for (name, value) in fields {
        let part =
            ROOM_PARTS.iter().find(|(_, names)| names.contains(&name.as_str())).map_or("", |(part, _)| part);
        parts.entry(part).or_default().insert(name, value);
    }
    parts
        .into_iter()
        .map(|(part, fields)| tagged(format!("{key}{part}"), &serde_json::json!(fields)))
        .collect()
}

/// The same on all servers.
pub(super) fn digest(key: &str, content: &Value) -> u64 {
    let hash = blake3::Hasher::new().update(key.as_bytes()).update(content.to_string().as_bytes()).finalize();
    u64::from_be_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"))
}
