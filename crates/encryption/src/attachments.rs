//! The files of a sealed message. Their descriptors have keys, so the server gets only their ids.
//!
//! The sealed body has the descriptors in `$files`, so that a client that can't decrypt files does not offer their encrypted bytes for
//! download.

use protocol::{Body, Kind, encryption::SealedFile, files::files_of};
use serde_json::{Map, Value, json};

const FILES: &str = "files";
/// The field that has `files` while the body is sealed.
const HIDDEN: &str = "$files";
/// Ends the text of the messages with files that version 0.4.0 and earlier have sealed.
const NOTE: &str = "(This message has files. Update your app to open them.)";
const BEFORE_NOTE: &str = "\n\n";

/// The body to seal, and the ids for the server.
pub(crate) fn hide(kind: &Kind, body: &Body) -> (String, Vec<SealedFile>) {
    let ids: Vec<_> = files_of(kind, body).into_iter().map(|id| SealedFile { id }).collect();
    if ids.is_empty() {
        return (body.as_json().to_owned(), ids);
    }
    let mut fields: Map<String, Value> = body.parse().unwrap_or_default();
    let files = fields.remove(FILES).unwrap_or_default();
    fields.insert(HIDDEN.to_owned(), files);
    (Value::Object(fields).to_string(), ids)
}

/// The body as its author wrote it.
pub(crate) fn reveal(body: Body) -> Body {
    // Most messages have no files, and need not be parsed.
    if !body.as_json().contains(HIDDEN) {
        return body;
    }
    let mut fields: Map<String, Value> = body.parse().unwrap_or_default();
    let Some(files) = fields.remove(HIDDEN) else { return body };
    fields.insert(FILES.to_owned(), files);
    if let Some(text) = fields.get("text").and_then(|text| text.as_str()?.strip_suffix(NOTE)) {
        let text = json!(text.strip_suffix(BEFORE_NOTE).unwrap_or(text));
        fields.insert("text".to_owned(), text);
    }
    Body::new(&fields.into()).unwrap_or(body)
}

#[cfg(test)]
mod tests {
    use protocol::FileId;

    use super::*;

    #[test]
    fn only_the_field_of_the_files_is_renamed() {
        let id = FileId::from_u128(7);
        let files = json!([{ "id": id, "name": "plan.pdf" }]);
        let written = json!({ "text": "Our plan", "files": files });
        let (hidden, ids) = hide(&Kind::Reply, &Body::new(&written).unwrap());
        let hidden: Value = serde_json::from_str(&hidden).unwrap();
        assert_eq!(hidden, json!({ "text": "Our plan", "$files": files }));
        assert_eq!(ids, [SealedFile { id }]);
        assert_eq!(json!(reveal(Body::new(&hidden).unwrap())), written);
    }

    #[test]
    fn the_note_in_a_stored_message_is_removed() {
        for (stored, text) in [(NOTE.to_owned(), ""), (format!("Our plan\n\n{NOTE}"), "Our plan")] {
            let stored = Body::new(&json!({ "text": stored, "$files": [] })).unwrap();
            assert_eq!(json!(reveal(stored)), json!({ "text": text, "files": [] }));
        }
    }
}
