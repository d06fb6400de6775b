//! A person's secrets as the server keeps them: each of their devices can open them, and so can the recovery code.

use protocol::{DeviceId, Incarnation, UserId};
use serde::{Deserialize, Serialize};

use crate::{
    bytes::{Array, Bytes, Signature, decode, encode},
    contacts::Contacts,
    crypto::{Random, Secret, encrypt_to, is_signed},
    identity::{Certificate, DeviceKeys, Identity},
};

/// A person's devices and sealed secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyBox {
    /// The person.
    pub identity: Identity,
    /// Grows with each change. Devices refuse a lower one than they have seen.
    pub version: u64,
    /// The devices that have the secrets.
    pub devices: Vec<Certificate>,
    /// The key of `sealed`, which is new in each version: encrypted to the recovery code, then to each device.
    pub recipients: Vec<Bytes>,
    /// The secrets.
    pub sealed: Bytes,
    /// Of all other fields, by [`Identity::signing`].
    pub signature: Signature,
}

/// What a key box holds.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PersonSecrets {
    /// The seed of [`Identity::signing`].
    pub(crate) signing: Secret,
    /// They seal the backups of rooms; the newest is first. One is added whenever a device is taken out.
    pub(crate) backup_keys: Vec<Secret>,
    pub(crate) contacts: Contacts,
    /// That of the server when the newest backup key was made. After a restore, devices may have it that the key box has forgotten.
    pub(crate) incarnation: Option<Incarnation>,
}

impl KeyBox {
    pub(crate) fn new(
        identity: Identity,
        version: u64,
        devices: Vec<DeviceKeys>,
        secrets: &PersonSecrets,
        random: &Random,
    ) -> Self {
        let key = random.secret();
        let readers = [identity.recovery].into_iter().chain(devices.iter().map(|device| device.encryption));
        let mut key_box = Self {
            recipients: readers.map(|reader| encrypt_to(&reader, "key box", &key.0, random)).collect(),
            devices: devices
                .into_iter()
                .map(|keys| Certificate::new(&identity, &secrets.signing, keys))
                .collect(),
            sealed: key.seal("key box", &encode(secrets), random),
            signature: Array([0; 64]),
            identity,
            version,
        };
        let signature = secrets.signing.sign("key box", &key_box.signed());
        key_box.signature = signature;
        key_box
    }

    pub(crate) fn is_valid_for(&self, user: UserId) -> bool {
        self.identity.user == user
            && self.identity.is_valid()
            && is_signed(&self.identity.signing, "key box", &self.signed(), &self.signature)
            && self.devices.iter().all(|device| device.identity == self.identity)
    }

    /// The generation counts first: a thief can sign any version of the one that they have.
    pub(crate) fn is_older_than(&self, other: &Self) -> bool {
        let age = |key_box: &Self| (key_box.identity.generation, key_box.version);
        self.identity.root == other.identity.root && age(self) < age(other)
    }

    pub(crate) fn certificate(&self, device: DeviceId) -> Option<&Certificate> {
        self.devices.iter().find(|certificate| certificate.keys.device == device)
    }

    pub(crate) fn has(&self, keys: &DeviceKeys) -> bool {
        self.devices.iter().any(|device| device.keys == *keys)
    }

    /// Opens it with the secret of a device or of the recovery code.
    pub(crate) fn open(&self, reader: &Secret) -> Option<PersonSecrets> {
        let key = self.recipients.iter().find_map(|sealed| reader.decrypt("key box", sealed))?;
        decode(&Secret(key.try_into().ok()?).open("key box", &self.sealed)?).ok()
    }

    fn signed(&self) -> impl Serialize {
        (&self.identity, self.version, &self.devices, &self.recipients, &self.sealed)
    }
}
