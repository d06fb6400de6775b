//! Mutual TLS between nodes. Each node needs a certificate that was signed by the cluster's CA and matches its name.
//!
//! A certificate matches a node if its DNS names contain the node's id (`rookery-0`) or [`ANY_NODE`]. With the latter,
//! all nodes can share one certificate. It must allow both server and client authentication. Only TLS 1.3 is supported,
//! because both ends always run this code. Changed files are reloaded for the next connection; open connections stay.

use std::{path::Path, sync::Arc};

use operator_files::{Identity, Reloading};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, ServerConfig,
    SignatureScheme,
    client::{
        WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_name,
    },
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::{ParsedCertificate, WebPkiClientVerifier},
};

pub use self::files::{NodeTlsFiles, TlsError};

mod development;
mod files;

/// ALPN protocol of a request to relay a connection.
pub(crate) const RELAY_REQUEST: &[u8] = b"rookery/pass-on";

/// ALPN protocol of a relayed connection. It tells the peer that the connection passes through a third node.
pub(crate) const RELAYED: &[u8] = b"rookery/round";

/// A certificate with this DNS name is valid for every node of the cluster. Can't collide with a node id, since these
/// contain no dots.
pub const ANY_NODE: &str = "any.rookery.internal";

/// A node's certificate and key, and the CA, loaded from files and reloaded when these change. Cheap to clone.
#[derive(Debug, Clone)]
pub struct NodeTls(Arc<Reloading<TlsConfigs>>);

/// TLS configurations for accepted and for dialled connections, with the same certificate.
#[derive(Clone)]
pub(crate) struct TlsConfigs {
    pub(crate) server: Arc<ServerConfig>,
    pub(crate) client: Arc<ClientConfig>,
}

impl NodeTls {
    /// Loads the files.
    ///
    /// # Errors
    /// When a file can't be used. The error contains its path and the reason.
    pub fn from_files(files: NodeTlsFiles) -> Result<Self, TlsError> {
        let paths = vec![files.certificate.clone(), files.key.clone(), files.ca.clone()];
        Ok(Self(Arc::new(Reloading::new("links", paths, move || load(&files))?)))
    }

    /// Creates a certificate for the node `id`, signed by a development CA in `folder`: `certificate.pem` in its folder
    /// `id`. Meant for several nodes on one machine. The first node creates the CA, and nodes that start at the same time
    /// agree on one. Anyone who can read the folder can join the cluster.
    ///
    /// # Errors
    /// When the folder can't be written, or contains invalid files.
    pub fn development(folder: &Path, id: &str) -> Result<Self, TlsError> {
        Self::from_files(development::files(folder, id)?)
    }

    /// The configuration for a new connection. Reloads the files if they have changed.
    pub(crate) fn current(&self) -> TlsConfigs {
        self.0.refresh();
        self.0.get()
    }

    /// Loads the files now, and logs the result.
    pub fn reload(&self) {
        self.0.reload();
    }
}

/// The certificate that the other end of a connection presented in the TLS handshake.
pub(crate) struct PeerIdentity(Option<CertificateDer<'static>>);

impl PeerIdentity {
    /// From the certificate chain that was presented in a handshake.
    pub(crate) fn of(presented: Option<&[CertificateDer<'_>]>) -> Self {
        Self(presented.and_then(<[_]>::first).map(|leaf| leaf.clone().into_owned()))
    }

    /// Whether the certificate is valid for the node `id`.
    pub(crate) fn is_valid_for(&self, id: &str) -> bool {
        let parsed = self.0.as_ref().and_then(|leaf| ParsedCertificate::try_from(leaf).ok());
        parsed.is_some_and(|leaf| {
            let has = |name: &ServerName<'_>| verify_server_name(&leaf, name).is_ok();
            [id, ANY_NODE]
                .into_iter()
                .filter_map(|name| ServerName::try_from(name).ok())
                .any(|name| has(&name))
        })
    }
}

fn load(files: &NodeTlsFiles) -> Result<TlsConfigs, TlsError> {
    let Identity { chain, key } = Identity::read(&files.certificate, &files.key)?;
    let provider = operator_files::crypto_provider();
    let unusable =
        |error: &dyn std::fmt::Display| TlsError::Ca { path: files.ca.clone(), reason: error.to_string() };
    let mut roots = RootCertStore::empty();
    for root in operator_files::read_certificates(&files.ca)? {
        roots.add(root).map_err(|error| unusable(&error))?;
    }
    let roots = Arc::new(roots);
    let servers = WebPkiServerVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider))
        .build()
        .map_err(|error| unusable(&error))?;
    let clients = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider))
        .build()
        .map_err(|error| unusable(&error))?;
    let mut server = ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_client_cert_verifier(clients)
        .with_single_cert(chain.clone(), key.clone_key())?;
    server.alpn_protocols = [RELAY_REQUEST, RELAYED].map(<[u8]>::to_vec).into();
    let client = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(NodeCertificateVerifier { servers }))
        .with_client_auth_cert(chain, key)?;
    Ok(TlsConfigs { server: Arc::new(server), client: Arc::new(client) })
}

/// Accepts certificates that the CA signed for the dialled node or for [`ANY_NODE`].
#[derive(Debug)]
struct NodeCertificateVerifier {
    servers: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for NodeCertificateVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        node: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify =
            |name: &ServerName<'_>| self.servers.verify_server_cert(leaf, intermediates, name, ocsp, now);
        match verify(node) {
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) => {
                let any =
                    ServerName::try_from(ANY_NODE).map_err(|error| Error::General(error.to_string()))?;
                verify(&any)
            }
            verified => verified,
        }
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _leaf: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("TLS 1.2 is not supported between nodes".to_owned()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.servers.verify_tls13_signature(message, leaf, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.servers.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests;
