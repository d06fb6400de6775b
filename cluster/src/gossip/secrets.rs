//! The secrets that the nodes of a cluster share, and the keys derived from them.

use std::fmt;

use chacha20poly1305::{KeyInit, XChaCha20Poly1305};

/// Minimum length of a secret, in bytes: that of the derived keys.
const MIN_LENGTH: usize = 32;

/// Key derivation context of blake3 for the keys of datagrams. Each use of the secret has another one, so that their
/// keys are independent.
const DATAGRAM_CONTEXT: &str = "rookery 2026-11 gossip datagrams";
/// Key derivation context for fingerprints.
const FINGERPRINT_CONTEXT: &str = "rookery 2026-12 mark of a cluster";

/// A secret of the cluster, with the id that datagrams refer to it by.
#[derive(Clone, PartialEq, Eq)]
pub struct ClusterSecret {
    id: u8,
    bytes: Box<[u8]>,
    decoded: Option<Box<Self>>,
}

/// The secret is too short to be safe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the cluster secret has {0} bytes, but needs at least {MIN_LENGTH}")]
pub struct SecretTooShort(usize);

impl ClusterSecret {
    /// Creates a secret. Two secrets may have the same id; a datagram is then tried with both.
    ///
    /// # Errors
    /// When `bytes` has less than 32 bytes.
    pub fn new(id: u8, bytes: &[u8]) -> Result<Self, SecretTooShort> {
        if bytes.len() < MIN_LENGTH {
            return Err(SecretTooShort(bytes.len()));
        }
        Ok(Self { id, bytes: bytes.into(), decoded: None })
    }

    /// Adds a second form of the same secret: the text of a file that has a byte order mark, CRLF or UTF-16. Nodes that
    /// have either form are members of the cluster.
    #[must_use]
    pub fn with_decoded(self, decoded: Self) -> Self {
        Self { decoded: Some(Box::new(decoded)), ..self }
    }

    /// The second form, if there is one.
    pub fn decoded(&self) -> Option<&Self> {
        self.decoded.as_deref()
    }

    fn key(&self, cluster: &str) -> GossipKey {
        let key = self.derive(DATAGRAM_CONTEXT, cluster);
        GossipKey { id: self.id, cipher: XChaCha20Poly1305::new(&key.into()) }
    }

    /// A fingerprint of the secret and the cluster id, the same on all nodes of the cluster. It doesn't reveal the
    /// secret.
    pub fn fingerprint(&self, cluster: &str) -> u128 {
        let mut fingerprint = [0; 16];
        fingerprint.copy_from_slice(&self.derive(FINGERPRINT_CONTEXT, cluster)[..16]);
        u128::from_le_bytes(fingerprint)
    }

    fn derive(&self, context: &str, cluster: &str) -> [u8; 32] {
        let mut material = Vec::with_capacity(self.bytes.len() + cluster.len() + 9);
        material.extend((self.bytes.len() as u64).to_le_bytes());
        material.extend(&*self.bytes);
        material.push(self.id);
        material.extend(cluster.as_bytes());
        blake3::derive_key(context, &material)
    }
}

impl fmt::Debug for ClusterSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterSecret").field("id", &self.id).finish_non_exhaustive()
    }
}

/// The secrets that a node uses: it encrypts with one and decrypts with both.
///
/// To change the secret without an interruption, update all nodes three times: first with the new secret as `also`,
/// then with the new one as `current` and the old one as `also`, then with the new one alone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterSecrets {
    /// Encrypts outgoing datagrams and decrypts incoming ones.
    pub current: ClusterSecret,
    /// Only decrypts: the previous or the next secret.
    pub also: Option<ClusterSecret>,
}

impl ClusterSecrets {
    /// One secret, without a change in progress.
    pub fn only(current: ClusterSecret) -> Self {
        Self { current, also: None }
    }
}

/// The datagram key derived from one secret for one cluster.
pub(crate) struct GossipKey {
    pub(crate) id: u8,
    pub(crate) cipher: XChaCha20Poly1305,
}

/// The datagram keys that a node currently uses.
pub(crate) struct GossipKeys {
    pub(crate) cluster: Box<str>,
    current: GossipKey,
    also: Option<GossipKey>,
    /// The keys for the decoded forms, if one of the secrets has one.
    decoded: Option<Box<Self>>,
    seals_in_two_forms: bool,
}

impl GossipKeys {
    pub(crate) fn new(cluster: &str, secrets: &ClusterSecrets) -> Self {
        let ClusterSecrets { current, also } = secrets;
        let decoded_also = also.as_ref().and_then(ClusterSecret::decoded);
        let decoded = (current.decoded().is_some() || decoded_also.is_some())
            .then(|| Box::new(Self::of(cluster, current.decoded().unwrap_or(current), decoded_also)));
        let seals_in_two_forms = current.decoded().is_some();
        Self { decoded, seals_in_two_forms, ..Self::of(cluster, current, also.as_ref()) }
    }

    fn of(cluster: &str, current: &ClusterSecret, also: Option<&ClusterSecret>) -> Self {
        Self {
            cluster: cluster.into(),
            current: current.key(cluster),
            also: also.filter(|also| *also != current).map(|secret| secret.key(cluster)),
            decoded: None,
            seals_in_two_forms: false,
        }
    }

    pub(crate) fn decoded(&self) -> Option<&Self> {
        self.decoded.as_deref()
    }

    /// Whether the current secret has a decoded form.
    pub(crate) fn seals_in_two_forms(&self) -> bool {
        self.seals_in_two_forms
    }

    pub(crate) fn sealing(&self) -> &GossipKey {
        &self.current
    }

    pub(crate) fn opening(&self, id: u8) -> impl Iterator<Item = &GossipKey> {
        std::iter::once(&self.current).chain(&self.also).filter(move |key| key.id == id)
    }
}

impl fmt::Debug for GossipKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GossipKeys").field("cluster", &self.cluster).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_secret_is_rejected_and_debug_output_hides_secrets() {
        assert_eq!(ClusterSecret::new(1, &[7; 31]), Err(SecretTooShort(31)));
        let secrets =
            ClusterSecrets::only(ClusterSecret::new(1, b"this must not be seen by anybody").unwrap());
        assert!(!format!("{secrets:?}{:?}", GossipKeys::new("c", &secrets)).contains("116"));
        assert_eq!(format!("{:?}", secrets.current), "ClusterSecret { id: 1, .. }");
    }

    #[test]
    fn a_key_is_found_by_its_id_and_the_current_one_encrypts() {
        let secret = |id| ClusterSecret::new(id, &[id; 32]).unwrap();
        let keys = GossipKeys::new("c", &ClusterSecrets { current: secret(2), also: Some(secret(1)) });
        assert_eq!(keys.sealing().id, 2);
        assert_eq!([1, 2, 3].map(|id| keys.opening(id).count()), [1, 1, 0]);
    }
}
