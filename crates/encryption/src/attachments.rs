//! The files of a sealed message. Their descriptors have keys, so the server gets only their ids.
//!
//! Clients of release `8844b0a6` would offer the encrypted bytes of `files` for download. So the sealed body has the descriptors in
//! another field, and a note at the end of its text, which later clients remove.

use protocol::{Body, Kind, encryption::SealedFile, files::files_of};
use serde_json::{Map, Value, json};

const FILES: &str = "files";
/// The field that has `files` while the body is sealed.
const HIDDEN: &str = "$files";
const NOTE: &str = "(This message has files. Update your app to open them.)";
const BEFORE_NOTE: &str = "\n\n";

/// The body to seal, and the ids for the server.
pub(crate) fn hide(kind: &Kind, body: &Body) -> (String, Vec<SealedFile>) {
    let ids: Vec<_> = files_of(kind, body).into_iter().map(|id| SealedFile { id }).collect();
    if ids.is_empty() {
        return (body.as_json().to_owned(), ids);
    }
    let mut fields: Map<String, Value> = body.parse().unwrap_or_default();
    let text = match fields.get("text").and_then(Value::as_str) {
        None | Some("") => NOTE.to_owned(),
        Some(text) => [text, BEFORE_NOTE, NOTE].concat(),
    };
    let files = fields.remove(FILES).unwrap_or_default();
    fields.extend([("text".to_owned(), text.into()), (HIDDEN.to_owned(), files)]);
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
    fn older_clients_see_a_note_and_no_files_and_later_ones_see_what_was_written() {
        let id = FileId::from_u128(7);
        for text in ["", "Our plan", "Two lines\n\n", NOTE] {
            let written =
                json!({ "text": text, "files": [{ "id": id, "name": "plan.pdf" }], "thread": true });
            let (hidden, ids) = hide(&Kind::Reply, &Body::new(&written).unwrap());
            let old: Value = serde_json::from_str(&hidden).unwrap();
            assert!(old["text"].as_str().unwrap().ends_with(NOTE) && old.get(FILES).is_none(), "{old}");
            assert_eq!(ids, [SealedFile { id }]);
            assert_eq!(json!(reveal(Body::new(&old).unwrap())), written);
        }
    }
}
