//! What happens to a picture before others get it. The server does this for most rooms, and clients do it for encrypted ones.
//!
//! * [`metadata`]: removes what a picture says besides what it shows; [`heif`]: the same for HEIC and AVIF;
//! * `thumbnails`, with the feature of that name: smaller and blurred copies.
//!
//! Pure: bytes in, bytes out. `crates/files/tests/pictures.rs` has the tests.

pub mod heif;
pub mod metadata;
#[cfg(feature = "thumbnails")]
pub mod thumbnails;

use serde::{Deserialize, Serialize};

/// Largest picture that is loaded into memory. Larger ones are treated as ordinary files.
pub const MAX_PICTURE_BYTES: u64 = 32 * 1024 * 1024;

/// Pixels of a picture or video when it is upright.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dimensions {
    /// From left to right.
    pub width: u32,
    /// From top to bottom.
    pub height: u32,
}

/// What clients need to show a picture soon.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Picture {
    /// ThumbHash: about 25 bytes that show a blurred picture until a real one is loaded.
    pub preview: Vec<u8>,
    /// Whether there is a large thumbnail, because the original is clearly larger.
    pub has_large: bool,
    /// Whether there is a small thumbnail, because the original is clearly larger.
    pub has_small: bool,
    /// Whether it moves. Thumbnails show the first frame.
    pub is_animated: bool,
}
