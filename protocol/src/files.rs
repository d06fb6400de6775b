//! Files in messages: the field `files` in the body of messages, replies and edits.

use serde::Deserialize;

use crate::{Body, FileId, Kind};

/// Most files of one message. Servers refuse more.
pub const MAX_FILES: usize = 10;

/// The files that an entry shows. What its body says about them besides their ids is only a hint for clients.
///
/// ```
/// use rookery_protocol::{Body, FileId, Kind, files::files_of};
/// use serde_json::json;
///
/// let file = FileId::from_u128(7);
/// let body = Body::new(&json!({ "text": "Our plan", "files": [{ "id": file, "name": "plan.pdf" }] })).unwrap();
/// assert_eq!(files_of(&Kind::Message, &body), [file]);
/// assert_eq!(files_of(&Kind::Reaction, &body), []);
/// ```
pub fn files_of(kind: &Kind, body: &Body) -> Vec<FileId> {
    let mut ids: Vec<FileId> = Vec::new();
    for id in listed_files(kind, body).into_iter().take(MAX_FILES) {
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    ids
}

/// Whether an entry lists more than [`MAX_FILES`].
pub fn has_too_many_files(kind: &Kind, body: &Body) -> bool {
    listed_files(kind, body).len() > MAX_FILES
}

fn listed_files(kind: &Kind, body: &Body) -> Vec<FileId> {
    #[derive(Deserialize)]
    struct Files {
        files: Vec<File>,
    }
    #[derive(Deserialize)]
    struct File {
        id: FileId,
    }
    // Most messages have no such field, and need not be parsed.
    let may_have = kind.is_message() || *kind == Kind::Edit;
    if !may_have || !body.as_json().contains("\"files\"") {
        return Vec::new();
    }
    let Ok(Files { files }) = body.fields() else { return Vec::new() };
    files.into_iter().map(|file| file.id).collect()
}

/// What a message or edit says, for places that show only text: its text, or if that is empty, the names of its files. `None` if it
/// has no text.
///
/// ```
/// use rookery_protocol::{Body, FileId, files::text_of};
/// use serde_json::json;
///
/// let files = json!([{ "id": FileId::from_u128(7), "name": "plan.pdf" }, { "id": FileId::from_u128(8), "name": "map.png" }]);
/// let text = |text: &str| text_of(&Body::new(&json!({ "text": text, "files": files })).unwrap());
/// assert_eq!(text("Our plan").as_deref(), Some("Our plan"));
/// assert_eq!(text("").as_deref(), Some("plan.pdf, map.png"));
/// ```
pub fn text_of(body: &Body) -> Option<String> {
    #[derive(Deserialize)]
    struct Text {
        text: String,
    }
    #[derive(Deserialize)]
    struct Files {
        files: Vec<File>,
    }
    #[derive(Deserialize)]
    struct File {
        name: String,
    }
    let Text { text } = body.fields().ok()?;
    if !text.is_empty() {
        return Some(text);
    }
    let files = body.fields::<Files>().map_or_else(|_| Vec::new(), |Files { files }| files);
    let names: Vec<String> = files.into_iter().take(MAX_FILES).map(|file| file.name).collect();
    Some(names.join(", "))
}
