//! Files in messages: uploads them, and gets those of others.
//!
//! ```no_run
//! use rookery_client::{Client, Rest, files::{Download, Upload, body_with, files_of}, protocol::{Kind, RoomId}};
//! # async fn run(rest: Rest, client: Client, room: RoomId) -> anyhow::Result<()> {
//! let file = Upload::open(room, "plan.pdf").await?.finish(&rest).await?;
//! client.try_send(room, Kind::Message, None, body_with("Our plan", &[file])?)?;
//!
//! let mut entries = client.entries(room, None);
//! loop {
//!     let entry = entries.wait_next().await?;
//!     for file in entry.body.iter().flat_map(files_of) {
//!         let mut bytes = Vec::new(); // or a tokio::fs::File
//!         Download::of(room, entry.seq, &file)?.finish(&rest, &mut bytes).await?;
//!     }
//! }
//! # }
//! ```
//!
//! Both go on after a broken connection, for as long as it takes: set a deadline. They refresh an expired access token.
//! For an encrypted room, call [`Upload::encrypted`] before [`Upload::finish`].

mod cipher;
mod download;
mod encrypter;
mod location;
mod retries;
mod upload;

pub use download::Download;
use protocol::{Body, FileId, entry::BodyError, files::MAX_FILES};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
pub use upload::Upload;

/// Longest name, in characters.
const NAME: usize = 255;

/// A file as messages name it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FileInfo {
    /// Its id.
    pub id: FileId,
    /// The name that it was uploaded with.
    #[serde(default)]
    pub name: String,
    /// The media type, such as `image/png`.
    #[serde(rename = "type", default)]
    pub media_type: String,
    /// Its length in bytes.
    #[serde(default)]
    pub size: u64,
    /// Further fields, such as `width`, `height` and `preview`. `encrypted` has the key of an encrypted file.
    #[serde(flatten)]
    pub more: Map<String, Value>,
}

/// The body of a message with a text, which can be empty, and files.
///
/// # Errors
/// When it is too large.
pub fn body_with(text: &str, files: &[FileInfo]) -> Result<Body, BodyError> {
    Body::new(&json!({ "text": text, "files": files }))
}

/// The files that a body shows. Anybody may have written it: the names are such that they can be shown, and contain no folder. Size
/// and type are only hints.
pub fn files_of(body: &Body) -> Vec<FileInfo> {
    #[derive(Deserialize)]
    struct Files {
        files: Vec<Value>,
    }
    if !body.as_json().contains("\"files\"") {
        return Vec::new();
    }
    let Ok(Files { files }) = body.parse() else { return Vec::new() };
    let files = files.into_iter().take(MAX_FILES).filter_map(|file| serde_json::from_value(file).ok());
    files.map(|file: FileInfo| FileInfo { name: harmless(&file.name), ..file }).collect()
}

/// A name that is what it looks like, and stays in its folder.
fn harmless(name: &str) -> String {
    let is_deceptive = |char: &char| {
        char.is_control()
            || matches!(char, '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
    };
    let name: String = name.chars().filter(|char| !is_deceptive(char)).take(NAME).collect();
    let name = name.replace(['/', '\\'], "_");
    let name = name.trim();
    if name.trim_matches('.').is_empty() { "file".to_owned() } else { name.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_from_others_stay_in_their_folder_and_hide_nothing() {
        for (name, shown) in [
            ("plan.pdf", "plan.pdf"),
            ("../../.bashrc", ".._.._.bashrc"),
            ("..", "file"),
            (" ", "file"),
            ("\u{202e}gnp.exe\n", "gnp.exe"),
            ("c:\\windows", "c:_windows"),
        ] {
            assert_eq!(harmless(name), shown);
        }
    }

    #[test]
    fn what_is_no_file_is_left_out_and_unknown_fields_stay() {
        let file = json!({ "id": FileId::from_u128(7), "name": "a.png", "type": "image/png", "size": 5, "width": 3 });
        let body = Body::new(&json!({ "files": [{ "id": "x" }, 7, file] })).unwrap();
        let [found] = &files_of(&body)[..] else { panic!("one file") };
        assert_eq!(serde_json::to_value(found).unwrap(), file);
        assert_eq!(files_of(&Body::text("\"files\"").unwrap()), []);
    }
}
