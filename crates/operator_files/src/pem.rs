//! Certificates and private keys in PEM format.

use std::path::Path;

use encoding_rs::UTF_8;
use rustls::{
    Error,
    pki_types::{
        CertificateDer, PrivateKeyDer,
        pem::{self, PemObject},
    },
    sign::CertifiedKey,
};

use crate::{CredentialError, text::normalised};

/// A certificate chain and its private key.
#[derive(Debug)]
pub struct Identity {
    /// The own certificate, followed by intermediate ones.
    pub chain: Vec<CertificateDer<'static>>,
    /// The key of the first certificate.
    pub key: PrivateKeyDer<'static>,
}

impl Identity {
    /// Reads both files.
    ///
    /// # Errors
    /// When a file can't be used, or the key does not belong to the certificate.
    pub fn read(certificate: &Path, key: &Path) -> Result<Self, CredentialError> {
        let identity = Self { chain: read_certificates(certificate)?, key: read_key(key)? };
        match identity.certified() {
            Ok(_) => Ok(identity),
            Err(Error::InconsistentKeys(_)) => Err(CredentialError::new(
                key,
                format!("is not the key of the first certificate in {}", certificate.display()),
            )),
            Err(error @ Error::InvalidCertificate(_)) => {
                Err(CredentialError::new(certificate, format!("holds an invalid certificate ({error})")))
            }
            Err(error) => Err(CredentialError::new(key, format!("holds an unsupported key ({error})"))),
        }
    }

    /// The same in the form that signs handshakes.
    ///
    /// # Errors
    /// When the key is not supported, or does not belong to the certificate.
    pub fn certified(&self) -> Result<CertifiedKey, Error> {
        let provider = crate::crypto_provider();
        CertifiedKey::from_der(self.chain.clone(), self.key.clone_key(), &provider)
    }
}

/// The certificates in a file; at least one.
///
/// # Errors
/// When the file can't be read, is damaged or holds no certificate.
pub fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, CredentialError> {
    let text = read_pem(path)?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    match found {
        Ok(found) if !found.is_empty() => Ok(found),
        Ok(_) => Err(missing(path, &text, "certificate")),
        Err(_) => Err(damaged(path)),
    }
}

fn read_key(path: &Path) -> Result<PrivateKeyDer<'static>, CredentialError> {
    let text = read_pem(path)?;
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| match error {
        _ if text.contains("ENCRYPTED") => {
            CredentialError::new(path, "holds a key that needs a password: save it without one")
        }
        pem::Error::NoItemsFound => missing(path, &text, "private key"),
        _ => damaged(path),
    })
}

/// The text of a PEM file. Its sections are ASCII, so invalid bytes are harmless in the comments between them, and are not refused.
///
/// # Errors
/// When the file can't be read, or has sections in both UTF-8 and UTF-16, of which only some would be found.
pub fn read_pem(path: &Path) -> Result<String, CredentialError> {
    let bytes = crate::read(path)?;
    if [b"-----", b"-\0-\0-"].iter().all(|dashes| bytes.windows(5).any(|part| part == *dashes)) {
        return Err(CredentialError::new(
            path,
            "joins files in UTF-8 and UTF-16: save each as UTF-8, and join them again",
        ));
    }
    // Files without a final line break may have been concatenated.
    Ok(normalised(&UTF_8.decode(&bytes).0).replace("----------BEGIN", "-----\n-----BEGIN"))
}

fn missing(path: &Path, text: &str, what: &str) -> CredentialError {
    let cause = match text.trim_ascii() {
        "" => ": the file is empty",
        text if text.contains('\0') => " in PEM format: save it as PEM in UTF-8",
        _ => " in PEM format",
    };
    CredentialError::new(path, format!("holds no {what}{cause}"))
}

/// Without the parser's error, which may quote a line of a key.
fn damaged(path: &Path) -> CredentialError {
    CredentialError::new(path, "is not valid PEM: it is damaged or incomplete")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn pair() -> (String, String) {
        let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        (pair.cert.pem(), pair.signing_key.serialize_pem())
    }

    fn read(certificate: impl AsRef<[u8]>, key: impl AsRef<[u8]>) -> Result<Identity, CredentialError> {
        let folder = tempfile::tempdir().unwrap();
        let paths = ["chain.pem", "key.pem"].map(|name| folder.path().join(name));
        fs::write(&paths[0], certificate).unwrap();
        fs::write(&paths[1], key).unwrap();
        Identity::read(&paths[0], &paths[1])
    }

    #[test]
    fn files_of_windows_editors_are_read() {
        let (certificate, key) = pair();
        let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        let windows = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
        read(windows(&certificate), windows(&key)).unwrap();
        read(utf16(&windows(&certificate)), utf16(&windows(&key))).unwrap();
        read([b"# Z\xfcrich\n", certificate.as_bytes()].concat(), &key).unwrap();
        let error = read(utf16(&certificate), &key).unwrap_err().to_string();
        assert!(error.ends_with("save it as PEM in UTF-8"), "{error}");
        let chain = format!("\u{feff}{certificate}\u{feff}{}", pair().0);
        assert_eq!(read(chain, &key).unwrap().chain.len(), 2);
        assert_eq!(read(certificate.trim_end().to_owned() + &pair().0, &key).unwrap().chain.len(), 2);
        let (narrow, wide) = (certificate.as_bytes(), utf16(&windows(&certificate)));
        for mixed in [[narrow, &wide].concat(), [&wide, narrow].concat()] {
            assert!(read(mixed, &key).unwrap_err().to_string().contains("joins files in UTF-8 and UTF-16"));
        }
    }

    #[test]
    fn errors_name_the_file_and_the_cause() {
        let ((certificate, key), (_, other)) = (pair(), pair());
        let (certificate, key) = (certificate.as_str(), key.as_str());
        let encrypted = key.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
        let invalid = key.replace("PRIVATE KEY", "CERTIFICATE");
        for (certificate, key, expected) in [
            ("", key, "chain.pem: holds no certificate: the file is empty"),
            (key, certificate, "chain.pem: holds no certificate in PEM format"),
            (&certificate[..100], key, "chain.pem: is not valid PEM"),
            (invalid.as_str(), key, "chain.pem: holds an invalid certificate"),
            (certificate, "\n", "key.pem: holds no private key: the file is empty"),
            (certificate, "-----BEGIN PRIVATE KEY-- canary\n", "key.pem: is not valid PEM"),
            (certificate, encrypted.as_str(), "key.pem: holds a key that needs a password"),
            (certificate, other.as_str(), "key.pem: is not the key of the first certificate in"),
        ] {
            let error = read(certificate, key).unwrap_err().to_string();
            assert!(error.contains(expected) && !error.contains("canary"), "{error}");
        }
    }
}
