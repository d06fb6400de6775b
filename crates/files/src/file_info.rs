//! What is known of a file when its upload is finished.

pub use pictures::{Dimensions, Picture};
use serde::{Deserialize, Serialize};

use crate::ContentKey;

/// A complete, checked and stored file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FinishedFile {
    /// Where its bytes are.
    pub content: ContentKey,
    /// BLAKE3 hash of the stored bytes. Files with equal hashes are equal: keep one, and delete the other.
    pub hash: [u8; 32],
    /// Stored bytes. Fewer than were uploaded if metadata was removed.
    pub size: u64,
    /// MIME type, found in the bytes. See [`is_shown_in_place`](crate::is_shown_in_place).
    pub media_type: String,
    /// Width and height of a picture or video.
    pub dimensions: Option<Dimensions>,
    /// For pictures that clients show in place.
    pub picture: Option<Picture>,
    /// Length of a sound or video in milliseconds, if the file says it.
    pub duration_ms: Option<u64>,
}

/// The versions in which a content is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Variant {
    /// The file itself. Of an avatar, the square with 256 pixels.
    Original,
    /// At most 1,280 pixels on the longer side.
    Large,
    /// At most 320 pixels on the longer side. Of an avatar, the square with 64 pixels.
    Small,
}

impl Variant {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::Original, Self::Large, Self::Small];

    /// What is served if a picture was too small to have this variant.
    pub(crate) const fn larger(self) -> Option<Self> {
        match self {
            Self::Original => None,
            Self::Large => Some(Self::Original),
            Self::Small => Some(Self::Large),
        }
    }
}
