//! TLS for connections to the database.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use operator_files::{Identity, Reloading};
use rustls::{
    ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    client::{
        ResolvesClientCert, WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    pki_types::{CertificateDer, ServerName, UnixTime},
    sign::CertifiedKey,
};

use super::options::TlsOptions;
use crate::StoreError;

/// The configuration for all connections.
///
/// # Errors
/// [`StoreError::Invalid`] with the invalid file or option.
pub(super) fn config(options: &TlsOptions) -> Result<Arc<ClientConfig>, StoreError> {
    let invalid =
        |error: &dyn std::fmt::Display| StoreError::Invalid(format!("TLS to the database: {error}"));
    let provider = operator_files::crypto_provider();
    let mut roots = RootCertStore::empty();
    for root in operator_files::read_certificates(&options.ca_file).map_err(|error| invalid(&error))? {
        roots.add(root).map_err(|error| in_file(&options.ca_file, &error))?;
    }
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider.clone())
        .build()
        .map_err(|error| in_file(&options.ca_file, &error))?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| invalid(&error))?;
    let builder = match &options.server_name {
        None => builder.with_webpki_verifier(verifier),
        Some(name) => {
            let name = ServerName::try_from(name.clone()).map_err(|error| invalid(&error))?;
            let named = Arc::new(OneName { name, verifier });
            builder.dangerous().with_custom_certificate_verifier(named)
        }
    };
    let config = match (&options.certificate_file, &options.key_file) {
        (Some(chain), Some(key)) => {
            let certificate = ClientCertificate::load(chain.clone(), key.clone());
            builder.with_client_cert_resolver(Arc::new(certificate.map_err(|error| invalid(&error))?))
        }
        (None, None) => builder.with_no_client_auth(),
        (Some(_), None) | (None, Some(_)) => {
            return Err(invalid(&"a certificate and its key are set together or not at all"));
        }
    };
    Ok(Arc::new(config))
}

/// This server's certificate. Changed files are loaded for the next connection.
#[derive(Debug)]
struct ClientCertificate(Reloading<Arc<CertifiedKey>>);

impl ClientCertificate {
    fn load(chain: PathBuf, key: PathBuf) -> Result<Self, String> {
        let paths = vec![chain.clone(), key.clone()];
        let load = move || {
            let identity = Identity::read(&chain, &key).map_err(|error| error.to_string())?;
            identity.certified().map(Arc::new).map_err(|error| error.to_string())
        };
        Reloading::new("database", paths, load).map(Self)
    }
}

impl ResolvesClientCert for ClientCertificate {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.0.refresh();
        Some(self.0.get())
    }

    fn has_certs(&self) -> bool {
        true
    }
}

fn in_file(file: &Path, error: &dyn std::fmt::Display) -> StoreError {
    StoreError::Invalid(format!("TLS to the database: {}: {error}", file.display()))
}

/// Verifies the certificates of all nodes against one host name. The driver only knows their IP addresses.
#[derive(Debug)]
struct OneName {
    name: ServerName<'static>,
    verifier: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for OneName {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _address: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verifier.verify_server_cert(end_entity, intermediates, &self.name, ocsp, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verifier.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verifier.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.verifier.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_connection_has_the_renewed_certificate_once_its_key_is_there() {
        let folder = tempfile::tempdir().unwrap();
        let (chain, key) = (folder.path().join("client.pem"), folder.path().join("client.key"));
        let [old, new] =
            [(); 2].map(|()| rcgen::generate_simple_self_signed(["rookery".to_owned()]).unwrap());
        std::fs::write(&chain, old.cert.pem()).unwrap();
        std::fs::write(&key, old.signing_key.serialize_pem()).unwrap();
        let certificate = ClientCertificate::load(chain.clone(), key.clone()).unwrap();
        let shown = || certificate.resolve(&[], &[]).unwrap().cert[0].clone();
        let replace = |file: &Path, text: String| {
            let next = folder.path().join("next");
            std::fs::write(&next, text).unwrap();
            std::fs::rename(next, file).unwrap();
        };
        replace(&chain, new.cert.pem());
        assert_eq!(shown(), *old.cert.der(), "the key does not fit yet");
        replace(&key, new.signing_key.serialize_pem());
        assert_eq!(shown(), *new.cert.der());
    }
}
