//! Text as editors save it: UTF-8 or UTF-16, with or without a byte order mark (BOM), with LF or CRLF.

use std::path::Path;

use crate::CredentialError;

const BOM: char = '\u{feff}';

/// The text of a file: see [`decode`].
///
/// # Errors
/// When the file can't be read, or is not text.
pub fn read_text(path: &Path) -> Result<String, CredentialError> {
    decode(&crate::read(path)?).ok_or_else(|| CredentialError::new(path, "is not text in UTF-8 or UTF-16"))
}

/// The text without byte order marks, and with LF as the line ending. `None` if the bytes are not text.
pub fn decode(bytes: &[u8]) -> Option<String> {
    let text = from_utf16(bytes, u16::from_le_bytes)
        .or_else(|| from_utf16(bytes, u16::from_be_bytes))
        .or_else(|| String::from_utf8(bytes.to_vec()).ok())?;
    // Files that were concatenated have a BOM in the middle.
    Some(text.replace(BOM, "").replace("\r\n", "\n"))
}

/// Most random bytes are valid UTF-16, too. So at least half of the characters have to be ASCII.
fn from_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, []) = bytes.as_chunks::<2>() else { return None };
    let text: String = char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().ok()?;
    let ascii = text.chars().filter(char::is_ascii).count();
    (ascii * 2 >= text.chars().count() && !text.contains('\0')).then_some(text)
}

/// The bytes that editors and shells commonly save for this text.
pub(crate) fn encodings(text: &str) -> Vec<Vec<u8>> {
    let mut all = Vec::new();
    for lines in [text.to_owned(), text.replace('\n', "\r\n")] {
        for end in ["", "\n", "\r\n", " \r\n", "\r\n\r\n"] {
            for saved in [format!("{lines}{end}"), format!("{BOM}{lines}{end}")] {
                all.push(saved.encode_utf16().flat_map(u16::to_le_bytes).collect());
                all.push(saved.encode_utf16().flat_map(u16::to_be_bytes).collect());
                all.push(saved.into_bytes());
            }
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_gives_the_same_text() {
        for text in ["a-password", "two\nlines", "größer als 😀"] {
            for bytes in encodings(text) {
                assert_eq!(decode(&bytes).unwrap().trim_end(), text, "{bytes:?}");
            }
        }
        assert_eq!(decode(b"\xff\xfea\0\r\0\n\0b\0").unwrap(), "a\nb");
        assert_eq!(decode(b"\xef\xbb\xbfa\r\n\xef\xbb\xbfb").unwrap(), "a\nb");
    }

    #[test]
    fn random_bytes_that_begin_like_utf16_are_not_text() {
        assert_eq!(decode(b"\xff\xfe\x31\x9c\x07\x4e\xa2\x55\x13\x88"), None);
    }
}
