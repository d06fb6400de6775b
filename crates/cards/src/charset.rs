//! Reads a body in the charset that its content type declares.
//!
//! A byte order mark overrides the declaration. So does valid UTF-8: many libraries declare Latin-1 for everything, while hardly any
//! text in another encoding is valid UTF-8 by chance. A missing or unknown charset means UTF-8.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// The text of a body, without a byte order mark. Invalid bytes become U+FFFD. It has at most three times as many bytes.
pub fn decode<'a>(content_type: Option<&str>, body: &'a [u8]) -> Cow<'a, str> {
    decode_as(declared(content_type), body)
}

/// Like [`decode`], for the many fields of one form.
pub(crate) fn decode_as<'a>(declared: Option<&'static Encoding>, body: &'a [u8]) -> Cow<'a, str> {
    encoding_of(declared, body).decode(body).0
}

/// The charset that a content type declares.
pub(crate) fn declared(content_type: Option<&str>) -> Option<&'static Encoding> {
    charset_in(&content_type?.to_ascii_lowercase())
}

/// For strict parsers: the body in UTF-8. It is unchanged unless it is valid in another declared charset.
pub fn to_utf8<'a>(content_type: Option<&str>, body: &'a [u8]) -> Cow<'a, [u8]> {
    let encoding = encoding_of(declared(content_type), body);
    if encoding != UTF_8
        && let (text, _, false) = encoding.decode(body)
    {
        return Cow::Owned(text.into_owned().into_bytes());
    }
    Cow::Borrowed(body)
}

fn encoding_of(declared: Option<&'static Encoding>, body: &[u8]) -> &'static Encoding {
    let Some(declared) = declared else {
        return UTF_8;
    };
    let is_utf16 = declared == UTF_16LE || declared == UTF_16BE;
    let is_utf8 = valid_utf8(body).is_some_and(|valid| {
        // UTF-16 can be valid UTF-8, but then it has control characters.
        if is_utf16 { valid.iter().all(|byte| *byte >= b'\t') } else { !valid.is_ascii() }
    });
    if is_utf8 { UTF_8 } else { declared }
}

/// The bytes if they are UTF-8, without a last character that was cut off.
pub(crate) fn valid_utf8(bytes: &[u8]) -> Option<&[u8]> {
    match std::str::from_utf8(bytes) {
        Ok(_) => Some(bytes),
        Err(error) => error.error_len().is_none().then(|| &bytes[..error.valid_up_to()]),
    }
}

/// The charset that a content type in lower case declares.
pub(crate) fn charset_in(content_type: &str) -> Option<&'static Encoding> {
    let value = content_type.split_once("charset")?.1.trim_start().strip_prefix('=')?;
    Encoding::for_label_no_replacement(value.split(';').next()?.trim_matches([' ', '"', '\'']).as_bytes())
}
