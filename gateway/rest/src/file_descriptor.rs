//! The JSON of a file, in responses and in the bodies of messages.

use protocol::FileId;
use serde::Serialize;
use store::traits::files::{FileContent, FileRecord};
use utoipa::ToSchema;

/// A file as messages name it: an item of the list `files` in a message's body.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct FileDescriptor {
    /// The file's id.
    #[schema(value_type = String)]
    id: FileId,
    /// The name that it was uploaded with.
    name: String,
    /// The media type.
    #[serde(rename = "type")]
    media_type: String,
    /// Its length in bytes.
    size: u64,
    /// Pixels of a picture or video.
    #[serde(skip_serializing_if = "Option::is_none")]
    width: Option<u32>,
    /// Pixels of a picture or video.
    #[serde(skip_serializing_if = "Option::is_none")]
    height: Option<u32>,
    /// A blurred picture of a few bytes, to show until the real one is loaded: a ThumbHash in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    preview: Option<String>,
    /// The length of sound or video.
    #[serde(skip_serializing_if = "Option::is_none")]
    duration_ms: Option<u64>,
}

impl FileDescriptor {
    pub(crate) fn new(file: &FileRecord, content: &FileContent) -> Self {
        Self {
            id: file.file,
            name: file.name.clone(),
            media_type: content.media_type.clone(),
            size: file.size,
            width: content.dimensions.map(|dimensions| dimensions.width),
            height: content.dimensions.map(|dimensions| dimensions.height),
            preview: content.picture.as_ref().map(|picture| picture.preview.clone()),
            duration_ms: content.duration_ms,
        }
    }
}
