//! Messages as they are now, for places that show them apart from their room's log.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{Body, Entry, Kind, Millis, encryption::is_sealed, files, imported::IMPORTED, markup};

/// Most messages that one request reads.
pub const MAX_MESSAGES: usize = 100;

/// The field of a body that only a backend can write in its rooms. An edit without it keeps that of the message.
pub const TRUSTED: &str = "trusted";

/// The field of a body that a backend's message hook has replaced. It has `original`, a keyed hash by which the server recognises a
/// repeat, and may have a `reason` for the author.
pub const REPLACED: &str = "replaced";

/// Fields of a body that no edit changes. If a body becomes too large, the last ones are left out first.
pub const UNEDITABLE: [&str; 3] = ["thread", "also_in_room", "mentions"];

/// A message or reply after its edits and its deletion.
///
/// ```
/// use rookery_protocol::{Body, Entry, Kind, current::CurrentMessage};
/// use serde_json::json;
///
/// let sent = json!({ "seq": 7, "at": 1, "from": rookery_protocol::UserId::from_u128(1), "kind": "message", "body": { "text": "At 8" } });
/// let message: Entry = serde_json::from_value(sent).unwrap();
/// let edit = Entry { seq: 9, at: 2, kind: Kind::Edit, target: Some(7), body: Body::text("At **9**").ok(), ..message.clone() };
/// let now = CurrentMessage::from(message).edited(&edit).unwrap();
/// assert_eq!((now.entry.seq, now.edited_at, now.plain_text().as_deref()), (7, Some(2), Some("At 9")));
/// ```
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CurrentMessage {
    /// The message. Its body is that of the newest edit, with the message's own mentions and place in a thread.
    #[serde(flatten)]
    pub entry: Entry,
    /// When it was edited last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edited_at: Option<Millis>,
}

impl From<Entry> for CurrentMessage {
    fn from(entry: Entry) -> Self {
        Self { entry, edited_at: None }
    }
}

impl CurrentMessage {
    /// The message after an edit. `None` if that is no edit of it by its author, or one of the two is deleted.
    pub fn edited(&self, edit: &Entry) -> Option<Self> {
        let message = &self.entry;
        if edit.kind != Kind::Edit || edit.target != Some(message.seq) || edit.from != message.from {
            return None;
        }
        let (old, new) = (message.body.as_ref()?, edit.body.as_ref()?);
        let body = merged(old, new).unwrap_or_else(|| new.clone());
        Some(Self { entry: Entry { body: Some(body), ..message.clone() }, edited_at: Some(edit.at) })
    }

    /// What it says, in one line and without markup; the names of its files if its text is empty. `None` if it is sealed.
    pub fn plain_text(&self) -> Option<String> {
        #[derive(Deserialize)]
        struct Text {
            text: String,
        }
        let body = self.entry.body.as_ref().filter(|body| !is_sealed(body))?;
        let Text { text } = body.parse().ok()?;
        if text.is_empty() { files::text_of(body) } else { Some(markup::plain(&text)) }
    }
}

fn merged(old: &Body, new: &Body) -> Option<Body> {
    let (mut old, mut new): (Map<String, Value>, Map<String, Value>) = (old.parse().ok()?, new.parse().ok()?);
    if !new.contains_key(TRUSTED) {
        new.extend(old.remove_entry(TRUSTED));
    }
    for field in UNEDITABLE.into_iter().chain([IMPORTED]) {
        new.remove(field);
        new.extend(old.remove_entry(field));
    }
    for field in [IMPORTED].into_iter().chain(UNEDITABLE).rev() {
        if let Ok(body) = Body::new(&Value::Object(new.clone())) {
            return Some(body);
        }
        new.remove(field);
    }
    Body::new(&Value::Object(new)).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{UserId, limits};

    fn entry(seq: u64, kind: &str, body: &Value) -> Entry {
        let from = UserId::from_u128(1);
        let entry = json!({ "seq": seq, "at": seq, "from": from, "kind": kind, "target": 3, "body": body });
        serde_json::from_value(entry).unwrap()
    }

    fn edited(message: &Value, edit: &Value) -> Value {
        let now = CurrentMessage::from(entry(3, "reply", message)).edited(&entry(5, "edit", edit)).unwrap();
        let encoded = serde_json::to_string(&now).unwrap();
        assert_eq!(serde_json::from_str::<CurrentMessage>(&encoded).unwrap(), now);
        now.entry.body.unwrap().parse().unwrap()
    }

    #[test]
    fn an_edit_changes_text_and_files_but_not_mentions_and_thread() {
        let message = json!({ "text": "a", "files": [{}], "thread": true, "mentions": { "room": true } });
        let edit = json!({ "text": "b", "also_in_room": true, "mentions": { "users": [] } });
        assert_eq!(
            edited(&message, &edit),
            json!({ "text": "b", "thread": true, "mentions": { "room": true } })
        );
    }

    #[test]
    fn an_edited_body_stays_within_the_limit() {
        let text = "x".repeat(limits::BODY_BYTES - 30);
        let message = json!({ "text": "a", "thread": true, "mentions": { "room": true } });
        assert_eq!(edited(&message, &json!({ "text": text })), json!({ "text": text, "thread": true }));
    }

    #[test]
    fn only_the_author_edits() {
        let edit = Entry { from: UserId::from_u128(2), ..entry(5, "edit", &json!({ "text": "b" })) };
        assert_eq!(CurrentMessage::from(entry(3, "reply", &json!({ "text": "a" }))).edited(&edit), None);
    }
}
