//! Tells by its first bytes whether a photo or video reaches its readers with its metadata, which may include where it was taken.

use pictures::{MAX_PICTURE_BYTES, heif, metadata::PictureKind};

/// Bytes at the beginning of a file that tell its format.
pub(super) const HEAD_BYTES: u64 = 12;
/// The beginnings of TIFF files and of the raw formats of cameras.
const RAW_PHOTOS: [&[u8]; 8] =
    [b"II*\0", b"II+\0", b"IIU\0", b"MM\0*", b"MM\0+", b"IIRO", b"IIRS", b"FUJIFILMCCD"];
/// The beginnings of the brands of MP4 and QuickTime videos. Some raw photos have the same structure, and other brands.
const VIDEO_BRANDS: [&[u8]; 8] = [b"iso", b"mp4", b"avc1", b"dash", b"mmp4", b"MSNV", b"M4V", b"qt"];

/// `size` is that of the source. In a room that is not encrypted, the server cleans videos.
pub(super) fn may_remain(head: &[u8], size: u64, is_encrypted: bool) -> bool {
    match head.get(4..).unwrap_or_default() {
        _ if heif::media_type(head).is_some() => false,
        [b'f', b't', b'y', b'p', b'M', b'4', b'A' | b'B', ..] => false,
        [b'f', b't', b'y', b'p', brand @ ..] => {
            is_encrypted || !VIDEO_BRANDS.iter().any(|video| brand.starts_with(video))
        }
        [b'J', b'X', b'L', b' ', ..] => true,
        _ if PictureKind::of(head).is_some() => size > MAX_PICTURE_BYTES,
        _ => RAW_PHOTOS.iter().any(|start| head.starts_with(start)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_photos_and_videos_that_nobody_cleans_keep_their_location() {
        let cases: [(&[u8], u64, [bool; 2]); 8] = [
            (b"\xff\xd8\xff\xe1", MAX_PICTURE_BYTES, [false, false]),
            (b"\xff\xd8\xff\xe1", MAX_PICTURE_BYTES + 1, [true, true]),
            (b"\0\0\0\x18ftypheic", 99, [false, false]),
            (b"II*\0", 99, [true, true]),
            (b"\0\0\0\x18ftypqt  ", 99, [false, true]),
            (b"\0\0\0\x18ftypM4A ", 99, [false, false]),
            (b"Our plan", MAX_PICTURE_BYTES + 1, [false, false]),
            (b"", 0, [false, false]),
        ];
        for (head, size, expected) in cases {
            assert_eq!(
                [false, true].map(|is_encrypted| may_remain(head, size, is_encrypted)),
                expected,
                "{head:?}"
            );
        }
    }
}
