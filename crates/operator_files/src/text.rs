//! The one rule for text that an operator or a user of the terminal supplies: it is UTF-8, unless a byte order mark (BOM) says that
//! it is UTF-16. Other bytes are refused, because they don't say which letters they stand for.

use std::{
    io::{self, ErrorKind, Read, stdin},
    path::Path,
    sync::{LazyLock, Mutex, PoisonError},
};

use encoding_rs::{Decoder, UTF_8};

use crate::CredentialError;

pub(crate) const BOM: char = '\u{feff}';

/// Bytes are not text. The message continues a sentence that begins with the name of their file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "is not text in UTF-8 (line {line}): save it as UTF-8, or convert it with `iconv -f ENCODING -t UTF-8`, where ENCODING is its \
     present encoding, such as UTF-16LE or WINDOWS-1251"
)]
pub struct NotText {
    /// The line of the first wrong character, counted from 1.
    pub line: usize,
}

/// The text without its BOM.
///
/// # Errors
/// When the bytes are invalid, or are UTF-16 without a BOM.
pub fn decode(bytes: &[u8]) -> Result<String, NotText> {
    let (text, _, is_invalid) = UTF_8.decode(bytes);
    match text.find(|char| is_half_of_utf16(char) || is_invalid && char == char::REPLACEMENT_CHARACTER) {
        Some(wrong) => Err(NotText { line: text[..wrong].split('\n').count() }),
        None => Ok(text.into_owned()),
    }
}

/// In UTF-16, one byte of each Latin, Greek, Cyrillic, Hebrew or Arabic letter is one of these, and would pass for UTF-8.
const fn is_half_of_utf16(char: char) -> bool {
    char <= '\u{6}'
}

/// The text of a file, without any BOM, and with LF as the line ending.
///
/// # Errors
/// When the file can't be read, or [`decode`] refuses it.
pub fn read_text(path: &Path) -> Result<String, CredentialError> {
    let text = decode(&crate::read(path)?).map_err(|error| CredentialError::new(path, error))?;
    Ok(normalised(&text))
}

/// Files that were concatenated have a BOM in the middle.
pub(crate) fn normalised(text: &str) -> String {
    text.replace(BOM, "").replace("\r\n", "\n")
}

/// The next line of standard input with its line ending, or the text in its next `most` bytes. It is empty at the end of the input.
///
/// # Errors
/// When the input can't be read, or is not text by the rule of [`decode`].
pub fn read_line(most: u64) -> io::Result<String> {
    /// Only the first line has the BOM.
    static DECODER: LazyLock<Mutex<Decoder>> = LazyLock::new(|| Mutex::new(UTF_8.new_decoder()));
    next_line(stdin().lock().take(most), &mut DECODER.lock().unwrap_or_else(PoisonError::into_inner))
}

/// Decodes byte by byte, so that it neither waits for the next line nor takes a part of it.
fn next_line(input: impl io::BufRead, decoder: &mut Decoder) -> io::Result<String> {
    let (mut bytes, mut line) = (input.bytes(), String::new());
    loop {
        let byte = bytes.next().transpose()?;
        // The decoder writes only into spare capacity. One byte completes at most a few characters.
        line.reserve(16);
        let (_, _, is_invalid) = decoder.decode_to_string(byte.as_slice(), &mut line, byte.is_none());
        if byte.is_none() {
            // A decoder panics if it is used after the end of its input.
            *decoder = decoder.encoding().new_decoder();
        }
        if is_invalid || line.ends_with(is_half_of_utf16) {
            return Err(io::Error::new(
                ErrorKind::InvalidData,
                "standard input is not text in UTF-8: give it as UTF-8",
            ));
        } else if byte.is_none() || line.ends_with('\n') {
            return Ok(line.replace(BOM, ""));
        }
    }
}

#[cfg(test)]
mod tests {
    use encoding_rs::WINDOWS_1251;

    use super::*;

    /// In UTF-16LE, UTF-16BE and UTF-8.
    fn saved(text: &str) -> [Vec<u8>; 3] {
        let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        [utf16(u16::to_le_bytes), utf16(u16::to_be_bytes), text.into()]
    }

    fn lines(mut input: &[u8]) -> io::Result<[String; 4]> {
        let mut decoder = UTF_8.new_decoder();
        let mut next = || next_line(&mut input, &mut decoder);
        Ok([next()?, next()?, next()?, next()?])
    }

    #[test]
    fn a_file_with_a_byte_order_mark_gives_the_same_text_as_a_clean_one() {
        for text in ["", "a-password", "two\r\nlines", "größer als 😀", "Новини", "\u{fffd}"] {
            assert_eq!(decode(text.as_bytes()).unwrap(), text);
            for bytes in saved(&format!("{BOM}{text}")) {
                assert_eq!(decode(&bytes).unwrap(), text, "{bytes:?}");
            }
        }
    }

    #[test]
    fn other_encodings_are_refused_with_the_line_and_the_remedy() {
        let [little, big, _] = saved("a-password\n");
        let cyrillic = WINDOWS_1251.encode("name\nНовини\n").0.into_owned();
        let [without_zeros, ..] = saved("пароль");
        for (bytes, line) in
            [(little, 1), (big, 1), (without_zeros, 1), (cyrillic, 2), (b"\xff\xfea\0\n\0b".into(), 2)]
        {
            assert_eq!(decode(&bytes), Err(NotText { line }), "{bytes:?}");
            assert!(lines(&bytes).is_err(), "{bytes:?}");
        }
        assert!(NotText { line: 2 }.to_string().contains("(line 2): save it as UTF-8"));
    }

    #[test]
    fn the_text_of_a_file_has_no_marks_and_one_line_ending() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for bytes in saved("\u{feff}a\r\n\u{feff}b\n") {
            std::fs::write(file.path(), bytes).unwrap();
            assert_eq!(read_text(file.path()).unwrap(), "a\nb\n");
        }
    }

    #[test]
    fn all_lines_of_an_input_have_the_encoding_of_the_first() {
        // In UTF-16, Ċ has the byte of a line feed.
        for bytes in saved("\u{feff}Ċ 😀\r\n123456").into_iter().chain(["Ċ 😀\r\n123456".into()]) {
            assert_eq!(lines(&bytes).unwrap(), ["Ċ 😀\r\n", "123456", "", ""], "{bytes:?}");
        }
        assert!(lines(b"caf\xe9").is_err(), "the last byte is not dropped");
    }
}
