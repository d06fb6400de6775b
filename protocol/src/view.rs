//! The view: what a client shows, as finished items by key. The server keeps it current, so the client applies no rule of the chat.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{RoomId, Seq, input};

/// Most rooms that a view begins with.
pub const MAX_ROOMS: usize = 1_000;
/// Most inbox items that a view begins with, and most threads.
pub const MAX_LISTED: usize = 100;
/// Most messages that an open room or thread begins with.
pub const MAX_MESSAGES: usize = 500;
/// Most open threads of one connection.
pub const MAX_OPEN_THREADS: usize = 20;

/// What a client shows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewRequest {
    /// So many of the most recently active rooms, and each room that has news later. At most [`MAX_ROOMS`].
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub rooms: usize,
    /// So many of the newest inbox items, and all that have a state. At most [`MAX_LISTED`].
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub inbox: usize,
    /// So many followed threads, those with unread replies first. At most [`MAX_LISTED`].
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub threads: usize,
    /// Whether a snapshot leaves out the threads without unread replies.
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub only_unread_threads: bool,
    /// The user's drafts.
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub drafts: bool,
    /// Scheduled messages and reminders.
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub later: bool,
    /// Preferences, notification settings and blocks.
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub settings: bool,
    /// Whether a `read` leaves the inbox items that are kept new, because the client ticks them off itself.
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub keeps: bool,
    /// The [tags](ViewChanges::tags) of the items that the client has, which are not sent again. Without this list, the client gets no
    /// tags.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known: Option<Vec<String>>,
}

impl ViewRequest {
    /// The limit that the request exceeds, as a sentence.
    pub fn exceeded_limit(&self) -> Option<String> {
        let limits = [
            ("rooms", self.rooms, MAX_ROOMS),
            ("inbox", self.inbox, MAX_LISTED),
            ("threads", self.threads, MAX_LISTED),
        ];
        let (name, _, most) = limits.into_iter().find(|(_, asked, most)| asked > most)?;
        Some(format!("`{name}` of a view is at most {most}"))
    }
}

/// Changes to a view. They apply in the order of the fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewChanges {
    /// The items that have one of these tags are removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "input::or_default")]
    pub outdated: Vec<String>,
    /// The items whose keys begin with one of these texts are removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "input::or_default")]
    pub remove: Vec<String>,
    /// New items, and those that replace earlier ones. `null` removes the item with exactly this key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "input::or_default")]
    pub items: BTreeMap<String, Value>,
    /// New values of some fields of items.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "input::or_default")]
    pub updates: BTreeMap<String, Map<String, Value>>,
    /// New tags, each named by the key of its item, which `#` and the name of a part may follow. A tag stands for that content.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "input::or_default")]
    pub tags: BTreeMap<String, String>,
    /// Whether this frame completes what the client has asked for.
    #[serde(default, skip_serializing_if = "is_default", deserialize_with = "input::or_default")]
    pub complete: bool,
}

impl ViewChanges {
    /// The rooms whose newest entries these changes name.
    pub fn heads(&self) -> impl Iterator<Item = (RoomId, Seq)> {
        let items = self.items.iter().map(|(key, item)| (key, item.get("head")));
        let updates = self.updates.iter().map(|(key, fields)| (key, fields.get("head")));
        items
            .chain(updates)
            .filter_map(|(key, head)| Some((key.strip_prefix("rooms/")?.parse().ok()?, head?.as_u64()?)))
    }
}

/// A client's copy of its view.
///
/// ```
/// use rookery_protocol::view::{View, ViewChanges};
/// use serde_json::{from_value, json};
///
/// let mut view = View::default();
/// view.apply(from_value(json!({ "items": { "rooms/1": { "name": "Garden", "unread": 2 } } })).unwrap());
/// view.apply(from_value(json!({ "updates": { "rooms/1": { "unread": 0 } } })).unwrap());
/// assert_eq!(view.items["rooms/1"], json!({ "name": "Garden", "unread": 0 }));
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct View {
    /// By key.
    pub items: BTreeMap<String, Value>,
    tags: BTreeMap<String, String>,
}

impl View {
    /// Applies a frame.
    pub fn apply(&mut self, ViewChanges { outdated, remove, items, updates, tags, .. }: ViewChanges) {
        for (name, _) in self.tags.iter().filter(|(_, tag)| outdated.contains(tag)) {
            self.items.remove(key_of(name));
        }
        self.items.retain(|key, _| !remove.iter().any(|prefix| key.starts_with(prefix)));
        self.items.extend(items);
        self.items.retain(|_, item| !item.is_null());
        for (key, fields) in updates {
            if let Some(Value::Object(item)) = self.items.get_mut(&key) {
                item.extend(fields);
            }
        }
        self.tags.extend(tags);
        self.tags.retain(|name, _| self.items.contains_key(key_of(name)));
    }

    /// The items whose keys begin with this text.
    pub fn under<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = &'a Value> {
        self.items.iter().filter(move |(key, _)| key.starts_with(prefix)).map(|(_, item)| item)
    }

    /// [`ViewRequest::known`] for the next connection.
    pub fn known(&self) -> Vec<String> {
        self.tags.values().cloned().collect()
    }
}

fn key_of(tag_name: &str) -> &str {
    tag_name.split_once('#').map_or(tag_name, |(key, _)| key)
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
