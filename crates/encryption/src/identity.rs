//! Whose a key is: the recovery code signs the person's key, which signs each device's keys, which sign key packages.

use protocol::{DeviceId, Millis, UserId};
use serde::{Deserialize, Serialize};

use crate::{
    bytes::{Bytes, PublicKey, Signature},
    crypto::{Secret, digits, is_signed},
};

/// A person's public keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// The person.
    pub user: UserId,
    /// The signing key of the recovery code. Others know the person by it: another one means "new keys".
    pub root: PublicKey,
    /// The encryption key of the recovery code.
    pub recovery: PublicKey,
    /// Grows when `signing` is replaced because a device was lost.
    pub generation: u32,
    /// The key that signs devices. Each of them has its secret.
    pub signing: PublicKey,
    /// By `root`.
    pub signature: Signature,
}

impl Identity {
    pub(crate) fn new(user: UserId, code: &Secret, generation: u32, person: &Secret) -> Self {
        let (recovery, signing) = (code.encryption_key(), person.signing_key());
        let signature = code.sign("identity", &(user, recovery, generation, signing));
        Self { user, root: code.signing_key(), recovery, generation, signing, signature }
    }

    pub(crate) fn is_valid(&self) -> bool {
        is_signed(
            &self.root,
            "identity",
            &(self.user, self.recovery, self.generation, self.signing),
            &self.signature,
        )
    }

    /// What two people compare: 30 digits for each, the lower ones first.
    pub(crate) fn safety_number(&self, other: UserId, root: PublicKey) -> String {
        let mut halves = [(self.user, self.root), (other, root)].map(|person| {
            [0u8, 1, 2, 3, 4, 5].map(|part| digits("safety number", &(person, part), 5)).join(" ")
        });
        halves.sort();
        halves.join(" ")
    }
}

/// A device's public keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceKeys {
    /// Its sign-in.
    pub device: DeviceId,
    /// Signs its messages and commits.
    pub signing: PublicKey,
    /// For the key box and older room keys.
    pub encryption: PublicKey,
}

impl DeviceKeys {
    pub(crate) fn new(device: DeviceId, secret: &Secret) -> Self {
        Self { device, signing: secret.signing_key(), encryption: secret.encryption_key() }
    }
}

/// Proves that a device is a person's. It is the device's credential in MLS, and part of each of its messages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The person.
    pub identity: Identity,
    /// The device.
    pub keys: DeviceKeys,
    /// By [`Identity::signing`].
    pub signature: Signature,
}

impl Certificate {
    pub(crate) fn new(identity: &Identity, person: &Secret, keys: DeviceKeys) -> Self {
        Self { signature: person.sign("device", &(identity, &keys)), identity: identity.clone(), keys }
    }

    pub(crate) fn is_valid(&self) -> bool {
        let Self { identity, keys, signature } = self;
        identity.is_valid() && is_signed(&identity.signing, "device", &(identity, keys), signature)
    }
}

/// Lets others add a device to one group while it is offline.
///
/// Its end is outside the MLS key package. Inside, it would be checked again by everybody who joins or catches up later.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Package {
    /// The device.
    pub certificate: Certificate,
    /// Nobody uses it from then on.
    pub expires_at: Millis,
    /// The MLS key package.
    pub key_package: Bytes,
    /// By [`DeviceKeys::signing`].
    pub signature: Signature,
}

impl Package {
    pub(crate) fn new(
        certificate: &Certificate,
        device: &Secret,
        key_package: Bytes,
        expires_at: Millis,
    ) -> Self {
        let signature = device.sign("key package", &(expires_at, &key_package));
        Self { certificate: certificate.clone(), expires_at, key_package, signature }
    }

    pub(crate) fn is_valid(&self, now: Millis) -> bool {
        let signed = (self.expires_at, &self.key_package);
        now < self.expires_at
            && is_signed(&self.certificate.keys.signing, "key package", &signed, &self.signature)
    }
}
