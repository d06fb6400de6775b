//! What a file is, judged by its bytes. Names and announcements of clients don't count.

use pictures::metadata::PictureKind;

/// Bytes at the beginning of a file that are looked at.
pub(crate) const HEAD_BYTES: u64 = 8 * 1024;
/// The type of a file about which nothing is known, or that is not what it seems.
pub(crate) const UNKNOWN: &str = "application/octet-stream";

/// Types that browsers may show as part of a page, because they can't contain scripts.
const SHOWN_IN_PLACE: &[&str] = &[
    "image/jpeg",
    "image/png",
    "image/gif",
    "image/webp",
    "audio/aac",
    "audio/flac",
    "audio/mp4",
    "audio/mpeg",
    "audio/ogg",
    "audio/wav",
    "audio/webm",
    "video/mp4",
    "video/quicktime",
    "video/webm",
];
/// Beginnings of documents that browsers might run if they guess the type of a file.
const MARKUP: &[&str] =
    &["<!doctype", "<html", "<head", "<body", "<script", "<svg", "<iframe", "<?xml", "<?php"];

/// How a file is treated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Picture(PictureKind),
    /// HEIC or AVIF, with its media type.
    Heif(&'static str),
    /// MP4 and its relatives: video or sound.
    Mp4,
    /// Sound or video that is stored as it is.
    Media(&'static str),
    /// Only offered for download.
    Other(&'static str),
}

/// Whether clients may show a file of this type in place: raster pictures, sound and video. Anything else is only offered for
/// download.
///
/// The type must be the one that [`FileStorage::finish`](crate::FileStorage::finish) found. A picture that can't be decoded has
/// another type, so it is not shown.
pub fn is_shown_in_place(media_type: &str) -> bool {
    SHOWN_IN_PLACE.contains(&media_type)
}

/// The name under which files of a media type are found, such as `image/jpeg` for `image/jpg`. `None` if the bytes of no file show
/// this type: a `text/csv` is only text. A group such as `image/*` stays as it is.
pub fn detected_type(media_type: &str) -> Option<&str> {
    Some(match media_type {
        "image/jpg" | "image/pjpeg" => "image/jpeg",
        "image/heic" => "image/heif",
        "image/x-icon" => "image/vnd.microsoft.icon",
        "audio/mp3" => "audio/mpeg",
        "audio/wav" | "audio/wave" | "audio/vnd.wave" | "audio/x-wav" => "audio/wav",
        "audio/flac" | "audio/x-flac" => "audio/flac",
        "audio/opus" => "audio/ogg",
        "audio/mp4" | "audio/m4a" | "audio/x-m4a" => "audio/mp4",
        "video/x-m4v" => "video/mp4",
        "application/xml" => "text/xml",
        "application/x-gzip" => "application/gzip",
        "application/x-rar-compressed" => "application/vnd.rar",
        "application/x-zip-compressed" => "application/zip",
        "application/*" | "audio/*" | "image/*" | "text/*" | "video/*" | "text/plain" | UNKNOWN => media_type,
        known if infer::is_mime_supported(known) => known,
        _ => return None,
    })
}

/// What a file is that begins so.
pub(crate) fn detect(head: &[u8]) -> Kind {
    if let Some(media_type) = pictures::heif::media_type(head) {
        return Kind::Heif(media_type);
    }
    let Some(found) = infer::get(head) else { return Kind::Other(text(head)) };
    match found.mime_type() {
        "image/jpeg" => Kind::Picture(PictureKind::Jpeg),
        "image/png" => Kind::Picture(PictureKind::Png),
        "image/gif" => Kind::Picture(PictureKind::Gif),
        "image/webp" => Kind::Picture(PictureKind::WebP),
        "video/mp4" | "video/x-m4v" | "video/quicktime" | "audio/m4a" => Kind::Mp4,
        // Three bytes are enough to seem a sound, and what follows may be anything.
        media if is_media(media) && has_markup(head) => Kind::Other(UNKNOWN),
        "audio/x-wav" => Kind::Media("audio/wav"),
        "audio/x-flac" => Kind::Media("audio/flac"),
        "audio/opus" => Kind::Media("audio/ogg"),
        media if is_media(media) => Kind::Media(media),
        other => Kind::Other(other),
    }
}

fn is_media(media_type: &str) -> bool {
    media_type.starts_with("audio/") || media_type.starts_with("video/")
}

fn has_markup(head: &[u8]) -> bool {
    let text = String::from_utf8_lossy(head).to_lowercase();
    MARKUP.iter().any(|tag| text.contains(tag))
}

fn text(head: &[u8]) -> &'static str {
    let is_control = |byte: &u8| *byte < 0x20 && !matches!(byte, b'\t' | b'\n' | b'\r' | 0x0c | 0x1b);
    let is_text = match std::str::from_utf8(head) {
        Ok(_) => true,
        // The last character is cut off.
        Err(error) => error.error_len().is_none(),
    };
    if is_text && !head.is_empty() && !head.iter().any(is_control) { "text/plain" } else { UNKNOWN }
}
