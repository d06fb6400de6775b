//! Removes what a picture says besides the picture: where and when it was taken, with which device, by whom, and embedded smaller
//! pictures that may still show what was cut off. The compressed pixels are copied as they are.
//!
//! What is needed to show the picture stays: colour profile, orientation, transparency, animation. Everything unknown goes. High
//! dynamic range goes too, if it is stored as a second picture behind the first.
//!
//! Pure: bytes in, bytes out.

mod gif;
mod jpeg;
mod png;
mod webp;

use image::metadata::Orientation;

/// The kinds of pictures that clients show in place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PictureKind {
    Jpeg,
    Png,
    Gif,
    WebP,
}

/// A picture without metadata.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Cleaned {
    pub(crate) bytes: Vec<u8>,
    /// How the pixels must be turned to be upright. Viewers find it in the picture, too.
    pub(crate) orientation: Orientation,
    pub(crate) is_animated: bool,
}

/// The bytes don't follow the rules of their kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the picture is broken")]
pub(crate) struct Broken;

/// Copies a picture without its metadata.
pub(crate) fn clean(kind: PictureKind, bytes: &[u8]) -> Result<Cleaned, Broken> {
    match kind {
        PictureKind::Jpeg => jpeg::clean(bytes),
        PictureKind::Png => png::clean(bytes),
        PictureKind::Gif => gif::clean(bytes),
        PictureKind::WebP => webp::clean(bytes),
    }
}

/// Whether a stored picture that begins so may move. A GIF says it only later, so each of them may.
pub(crate) fn may_move(head: &[u8]) -> bool {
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
