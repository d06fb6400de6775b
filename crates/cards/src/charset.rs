//! The one rule by which the body of a request, a response or a web page becomes text.
//!
//! A byte order mark decides. Without one, a body is UTF-8 if it is valid UTF-8, because many programs declare Latin-1 for everything.
//! Any other body is in its declared charset. A missing or unknown charset means UTF-8.

use std::borrow::Cow;

use encoding_rs::{Encoding, ISO_2022_JP, UTF_8};

/// The text of a body, without a byte order mark. Invalid bytes become U+FFFD. It has at most three times as many bytes.
pub fn decode<'a>(content_type: Option<&str>, body: &'a [u8]) -> Cow<'a, str> {
    decode_as(declared(content_type), body).0
}

/// For strict parsers: the body in UTF-8 without a byte order mark. An invalid one is unchanged.
pub fn to_utf8<'a>(content_type: Option<&str>, body: &'a [u8]) -> Cow<'a, [u8]> {
    match decode_as(declared(content_type), body) {
        (Cow::Owned(text), _, false) => Cow::Owned(text.into_bytes()),
        (Cow::Borrowed(text), _, false) => Cow::Borrowed(text.as_bytes()),
        (_, _, true) => Cow::Borrowed(body),
    }
}

/// Applies the rule. Returns the text, its encoding, and whether it had invalid bytes.
pub(crate) fn decode_as<'a>(
    declared: Option<&'static Encoding>,
    body: &'a [u8],
) -> (Cow<'a, str>, &'static Encoding, bool) {
    // Two encodings would pass for UTF-8: ISO-2022-JP always, and ASCII in UTF-16 if zero bytes were allowed.
    let applies =
        |declared: &&Encoding| *declared == ISO_2022_JP || body.contains(&0) || str::from_utf8(body).is_err();
    declared.filter(applies).unwrap_or(UTF_8).decode(body)
}

/// The charset that a content type declares.
pub(crate) fn declared(content_type: Option<&str>) -> Option<&'static Encoding> {
    Encoding::for_label_no_replacement(parameter(content_type?, "charset")?.as_bytes())
}

/// The value of a content type's parameter, without its quotation marks. `name` is in lower case.
pub(crate) fn parameter<'a>(content_type: &'a str, name: &str) -> Option<&'a str> {
    let rest = &content_type[content_type.to_ascii_lowercase().find(name)? + name.len()..];
    Some(rest.trim_start().strip_prefix('=')?.split(';').next()?.trim_matches([' ', '"', '\'']))
}
