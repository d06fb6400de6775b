//! Secrets that all servers share: text or random bytes.

use std::path::Path;

use crate::{CredentialError, text};

/// A secret from a file. Files with the same text hold the same secret, however an editor has encoded them.
///
/// Stored keys, and the gossip of earlier releases, are protected with [`Self::literal`]. The other forms are accepted, too.
pub struct SharedSecret {
    literal: Vec<u8>,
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
        let text = text::decode(content).map(|text| text.trim_ascii().to_owned());
        Self { literal: content.trim_ascii().to_vec(), text }
    }

    /// The bytes of the file without surrounding white space.
    pub fn literal(&self) -> &[u8] {
        &self.literal
    }

    /// The text in UTF-8 with LF, if the file has it in another encoding.
    pub fn decoded(&self) -> Option<&[u8]> {
        self.text.as_deref().map(str::as_bytes).filter(|text| *text != self.literal)
    }

    /// What [`Self::literal`] is for other files with the same text.
    pub fn other_encodings(&self) -> Vec<Vec<u8>> {
        let files = self.text.as_deref().map(text::encodings).unwrap_or_default();
        let mut others: Vec<Vec<u8>> = files.iter().map(|file| file.trim_ascii().to_vec()).collect();
        others.retain(|other| *other != self.literal);
        others.sort_unstable();
        others.dedup();
        others
    }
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
            assert!(saved.other_encodings().contains(&plain.literal), "{file:?}");
        }
    }

    #[test]
    fn random_bytes_have_one_form() {
        let secret = SharedSecret::new(b"\xef\xbb\xbf\x9c\r\n\xa2\x55");
        assert_eq!((secret.literal().len(), secret.decoded()), (8, None));
        assert!(secret.other_encodings().is_empty());
    }
}
