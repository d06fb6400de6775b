//! What a report keeps of a message.

use protocol::{Entry, files};
use serde_json::{Map, Value};

/// Precedes each version in the stored text of a verified report, and appears nowhere else in a report.
const VERSION: char = '\u{1e}';
/// Most bytes of all earlier versions together.
const EARLIER_BYTES: usize = 64 * 1024;

/// What is stored of a message that the server can read.
pub(super) fn text_of(message: &Entry) -> String {
    words_of(message).replace(VERSION, " ")
}

/// What is stored of the decrypted versions of a message. Earlier versions are cut to equal lengths if they are too long together.
pub(super) fn text_of_versions(versions: &[Entry]) -> String {
    let mut stored = String::new();
    for (place, text) in versions.iter().map(text_of).enumerate() {
        let most = if place + 1 == versions.len() { text.len() } else { EARLIER_BYTES / versions.len() };
        stored.push(VERSION);
        stored.push_str(&text[..text.floor_char_boundary(most)]);
    }
    stored
}

/// The versions in a stored text, oldest first; `None` if it is not from [`text_of_versions`].
pub(super) fn versions_in(stored: &str) -> Option<Vec<String>> {
    Some(stored.strip_prefix(VERSION)?.split(VERSION).map(str::to_owned).collect())
}

/// All words of a message, or its whole body if that has no text. Cards, the sender's name and the names of files follow the text, each in a
/// line, because clients show them instead of the text or beside it.
fn words_of(message: &Entry) -> String {
    let Some(body) = &message.body else { return String::new() };
    let Some(mut text) = files::text_of(body) else { return body.as_json().to_owned() };
    let mut fields: Map<String, Value> = body.parse().unwrap_or_default();
    fields.remove("mentions");
    for file in fields.get_mut("files").and_then(Value::as_array_mut).into_iter().flatten() {
        *file = file.get("name").cloned().unwrap_or_default();
    }
    fields.values().for_each(|value| add_words(&mut text, value));
    text
}

/// Appends the strings of `value` that `text` lacks.
fn add_words(text: &mut String, value: &Value) {
    match value {
        Value::String(words) if !text.contains(words) => text.extend(["\n", words]),
        Value::Array(items) => items.iter().for_each(|item| add_words(text, item)),
        Value::Object(fields) => {
            fields.iter().filter(|(key, _)| *key != "colour").for_each(|(_, field)| add_words(text, field))
        }
        _ => {}
    }
}
