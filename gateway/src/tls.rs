//! TLS, with a certificate that is loaded again when its files change.

use std::{sync::Arc, time::Duration};

use operator_files::{CredentialError, Identity, Reloading};
use rustls::ServerConfig;
use tokio::{net::TcpStream, time::MissedTickBehavior};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tokio_util::sync::CancellationToken;

use crate::TlsFiles;

/// How often to check whether the files have changed. Certificates are replaced days before they expire.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Why TLS can't be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file can't be used, or the certificate and the key don't match.
    #[error(transparent)]
    File(#[from] CredentialError),
    /// rustls does not support them.
    #[error(transparent)]
    Certificate(#[from] rustls::Error),
}

/// The certificate in use.
pub(crate) struct Certificates(Reloading<Arc<ServerConfig>>);

impl Certificates {
    pub(crate) fn load(files: TlsFiles) -> Result<Arc<Self>, TlsError> {
        let paths = vec![files.certificate.clone(), files.key.clone()];
        Ok(Arc::new(Self(Reloading::new("clients", paths, move || config(&files))?)))
    }

    /// The handshake, with the certificate in use now.
    pub(crate) async fn accept(&self, socket: TcpStream) -> std::io::Result<TlsStream<TcpStream>> {
        TlsAcceptor::from(self.0.get()).accept(socket).await
    }

    /// Loads the files again whenever they change, until it is stopped.
    pub(crate) async fn watch(self: Arc<Self>, stop: CancellationToken) {
        let mut checks = tokio::time::interval(CHECK_INTERVAL);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while stop.run_until_cancelled(checks.tick()).await.is_some() {
            self.0.refresh();
        }
    }

    /// Loads the files now.
    pub(crate) fn reload(&self) {
        self.0.reload();
    }
}

fn config(files: &TlsFiles) -> Result<Arc<ServerConfig>, TlsError> {
    let Identity { chain, key } = Identity::read(&files.certificate, &files.key)?;
    let provider = operator_files::crypto_provider();
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(chain, key)?;
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(Arc::new(config))
}

impl TlsFiles {
    /// Checks that a server can start with them.
    ///
    /// # Errors
    /// When a file can't be used, or the two don't match.
    pub fn check(&self) -> Result<(), TlsError> {
        config(self).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn write_pair(folder: &Path) -> TlsFiles {
        let pair = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
        let files = TlsFiles { certificate: folder.join("certificate.pem"), key: folder.join("key.pem") };
        std::fs::write(&files.certificate, pair.cert.pem()).unwrap();
        std::fs::write(&files.key, pair.signing_key.serialize_pem()).unwrap();
        files
    }

    #[test]
    fn a_replaced_certificate_is_used_and_a_broken_one_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let certificates = Certificates::load(write_pair(folder.path())).unwrap();
        let in_use = || certificates.0.get();
        let first = in_use();
        write_pair(folder.path());
        certificates.reload();
        let second = in_use();
        assert!(!Arc::ptr_eq(&first, &second));
        std::fs::write(folder.path().join("key.pem"), "no key").unwrap();
        certificates.reload();
        assert!(Arc::ptr_eq(&second, &in_use()));
    }

    #[test]
    fn a_missing_file_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let files = write_pair(folder.path());
        std::fs::remove_file(&files.key).unwrap();
        let error = Certificates::load(files).err().unwrap();
        assert!(error.to_string().contains("key.pem"), "{error}");
    }
}
