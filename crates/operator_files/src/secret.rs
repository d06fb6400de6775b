//! Secrets that all servers share: text or random bytes.

use std::path::Path;

use encoding_rs::{UTF_8, UTF_16BE, UTF_16LE};

use crate::{
    CredentialError,
    text::{BOM, decode, normalised},
};

/// A secret from a file. Files with the same text hold the same secret, however an editor has encoded them.
///
/// Stored keys, and the gossip of earlier releases, are protected with [`Self::literal`]. The other forms are accepted, too.
pub struct SharedSecret {
    content: Vec<u8>,
    text: Option<String>,
}

impl SharedSecret {
    /// Reads the file.
    ///
    /// # Errors
    /// When it can't be read.
    pub fn read(path: &Path) -> Result<Self, CredentialError> {
        Ok(Self::new(&crate::read(path)?))
    }

    /// The secret in a file with this content.
    pub fn new(content: &[u8]) -> Self {
        let text = decode(content).ok().map(|text| trimmed(&text));
        Self { content: content.to_vec(), text }
    }

    /// The bytes of the file without surrounding white space.
    pub fn literal(&self) -> &[u8] {
        self.content.trim_ascii()
    }

    /// The text in UTF-8 with LF, if the file has it in another encoding.
    pub fn decoded(&self) -> Option<&[u8]> {
        self.text.as_deref().map(str::as_bytes).filter(|text| *text != self.literal())
    }

    /// The encoding and the text of a file that reads like UTF-16 without a byte order mark. A caller that can't try
    /// [`Self::other_encodings`] has to refuse such a file, because other servers may use its text as the secret.
    pub fn unmarked_utf16(&self) -> Option<(&'static str, String)> {
        [UTF_16LE, UTF_16BE].into_iter().filter(|_| self.text.is_none()).find_map(|encoding| {
            let text = encoding.decode_without_bom_handling_and_without_replacement(&self.content)?;
            // Most random bytes are valid UTF-16, too, but have hardly any ASCII.
            let is_mostly_ascii = 2 * text.chars().filter(char::is_ascii).count() >= text.chars().count();
            (is_mostly_ascii && !text.contains('\0')).then(|| (encoding.name(), trimmed(&text)))
        })
    }

    /// What [`Self::literal`] is for other files with the same text.
    ///
    /// Without a byte order mark, UTF-16 can't be told from random bytes. So this covers every valid reading of the file, and the
    /// caller finds out which one decrypts its data.
    pub fn other_encodings(&self) -> Vec<Vec<u8>> {
        let texts = [UTF_8, UTF_16LE, UTF_16BE].into_iter().filter_map(|encoding| {
            encoding.decode_without_bom_handling_and_without_replacement(&self.content)
        });
        let files = texts.flat_map(|text| encodings(&trimmed(&text)));
        let mut others: Vec<Vec<u8>> = files.map(|file| file.trim_ascii().to_vec()).collect();
        others.retain(|other| other != self.literal());
        others.sort_unstable();
        others.dedup();
        others
    }
}

fn trimmed(text: &str) -> String {
    normalised(text).trim_ascii().to_owned()
}

/// The bytes that editors and shells commonly save for this text.
fn encodings(text: &str) -> Vec<Vec<u8>> {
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
    fn a_secret_of_a_windows_editor_keeps_its_literal_bytes_and_has_its_text() {
        let plain = SharedSecret::new(b"a\nb\n");
        assert_eq!((plain.literal(), plain.decoded()), (&b"a\nb"[..], None));
        for (file, literal) in [
            (&b"\xef\xbb\xbfa\nb\n"[..], &b"\xef\xbb\xbfa\nb"[..]),
            (b"a\r\nb\r\n", b"a\r\nb"),
            (b"\xff\xfea\0\n\0b\0\r\0\n\0", b"\xff\xfea\0\n\0b\0\r\0\n\0"),
            (b"\xfe\xff\0a\0\n\0b\0\n", b"\xfe\xff\0a\0\n\0b\0"),
        ] {
            let saved = SharedSecret::new(file);
            assert_eq!((saved.literal(), saved.decoded()), (literal, Some(plain.literal())));
            assert!(plain.other_encodings().contains(&literal.to_vec()), "{file:?}");
            assert!(saved.other_encodings().contains(&plain.literal().to_vec()), "{file:?}");
        }
    }

    #[test]
    fn utf16_without_a_mark_keeps_its_literal_bytes_and_opens_what_its_text_has_encrypted() {
        for (file, literal) in [(&b"a\0b\0\n\0"[..], &b"a\0b\0\n\0"[..]), (b"\0a\0b\0\n", b"\0a\0b\0")] {
            let secret = SharedSecret::new(file);
            assert_eq!((secret.literal(), secret.decoded()), (literal, None));
            assert_eq!(secret.unmarked_utf16().unwrap().1, "ab");
            assert!(secret.other_encodings().contains(&b"ab".to_vec()), "{file:?}");
            assert!(SharedSecret::new(b"ab\n").other_encodings().contains(&literal.to_vec()), "{file:?}");
        }
    }

    #[test]
    fn random_bytes_are_used_as_they_are_also_if_they_begin_like_text() {
        for file in
            [&b"\xef\xbb\xbf\x9c\r\n\xa2\x55"[..], b"\xff\xfe\x31\x9c\x07\x4e\xa2\x55", b"\x9c\0\r\n\xa2"]
        {
            let secret = SharedSecret::new(file);
            assert_eq!((secret.literal(), secret.unmarked_utf16()), (file, None));
        }
        assert_eq!(SharedSecret::new(b"\xef\xbb\xbf\x9c\r\n\xa2\x55").decoded(), None);
    }
}
