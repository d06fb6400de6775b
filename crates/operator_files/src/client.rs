//! Which servers a TLS client trusts.

use std::path::Path;

use rustls::{ClientConfig, RootCertStore};

use crate::{CredentialError, read_certificates};

/// The configuration of a client that trusts the certificate authorities of the system, and those in `ca_file`.
///
/// # Errors
/// When the file can't be read, or has no usable certificate.
pub fn client_config(ca_file: Option<&Path>) -> Result<ClientConfig, CredentialError> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if let Some(path) = ca_file {
        for certificate in read_certificates(path)? {
            roots.add(certificate).map_err(|error| CredentialError::new(path, error))?;
        }
    }
    let builder = ClientConfig::builder_with_provider(crate::crypto_provider());
    let builder =
        builder.with_safe_default_protocol_versions().expect("ring has ciphers for the default versions");
    Ok(builder.with_root_certificates(roots).with_no_client_auth())
}
