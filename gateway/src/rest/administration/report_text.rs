//! What a report keeps of a message.

use protocol::{Entry, encryption::is_sealed, files};
use serde_json::{Map, Value};

/// All words of a message, or its whole body if that has no text. Cards, the sender's name and the names of files follow the text, each in a
/// line, because clients show them instead of the text or beside it.
pub(super) fn text_of(message: &Entry) -> String {
    let Some(body) = message.body.as_ref().filter(|body| !is_sealed(body)) else { return String::new() };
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
