//! Removes what a picture says besides the picture: where and when it was taken, with which device, by whom, and embedded smaller
//! pictures that may still show what was cut off. The compressed pixels are copied as they are.
//!
//! What is needed to show the picture stays: colour profile, orientation, transparency, animation. Everything unknown goes. High
//! dynamic range goes too, if it is stored as a second picture behind the first.

mod gif;
mod jpeg;
mod png;
mod webp;

use image::metadata::Orientation;

/// The kinds of pictures that clients show in place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PictureKind {
    /// JPEG.
    Jpeg,
    /// PNG, also animated.
    Png,
    /// GIF.
    Gif,
    /// WebP.
    WebP,
}

impl PictureKind {
    /// The kind of a file that begins with these bytes.
    pub fn of(head: &[u8]) -> Option<Self> {
        match head {
            [0xff, 0xd8, 0xff, ..] => Some(Self::Jpeg),
            [0x89, b'P', b'N', b'G', ..] => Some(Self::Png),
            [b'G', b'I', b'F', ..] => Some(Self::Gif),
            _ => (head.get(8..12) == Some(b"WEBP")).then_some(Self::WebP),
        }
    }

    /// Its media type.
    pub const fn media_type(self) -> &'static str {
        match self {
            Self::Jpeg => "image/jpeg",
            Self::Png => "image/png",
            Self::Gif => "image/gif",
            Self::WebP => "image/webp",
        }
    }
}

/// A picture without metadata.
#[derive(Debug, PartialEq, Eq)]
pub struct Cleaned {
    /// The picture.
    pub bytes: Vec<u8>,
    /// How the pixels must be turned to be upright. Viewers find it in the picture, too.
    pub orientation: Orientation,
    /// Whether it moves.
    pub is_animated: bool,
}

/// The bytes don't follow the rules of their kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the picture is broken")]
pub struct Broken;

/// Copies a picture without its metadata.
pub fn clean(kind: PictureKind, bytes: &[u8]) -> Result<Cleaned, Broken> {
    match kind {
        PictureKind::Jpeg => jpeg::clean(bytes),
        PictureKind::Png => png::clean(bytes),
        PictureKind::Gif => gif::clean(bytes),
        PictureKind::WebP => webp::clean(bytes),
    }
}

/// Whether a stored picture that begins so may move. A GIF says it only later, so each of them may.
pub fn may_move(head: &[u8]) -> bool {
    webp::announces_animation(head) || png::announces_animation(head) == Ok(true) || head.starts_with(b"GIF")
}

/// Reads a picture from its beginning to its end.
struct Cursor<'a>(&'a [u8]);

impl<'a> Cursor<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8], Broken> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or(Broken)?;
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Broken> {
        let (taken, rest) = self.0.split_first_chunk().ok_or(Broken)?;
        self.0 = rest;
        Ok(*taken)
    }

    fn byte(&mut self) -> Result<u8, Broken> {
        self.array().map(|[byte]| byte)
    }
}

/// EXIF data that have the orientation and nothing else.
fn exif(orientation: Orientation) -> [u8; 26] {
    let mut exif = *b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x01\0\0\0\0\0\0\0";
    exif[18] = orientation.to_exif();
    exif
}
