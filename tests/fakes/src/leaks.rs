//! Looks for what a server must not have. Devices give no key away, so each is picked from their storage by its public half or
//! its id.

use data_encoding::{BASE64, HEXLOWER};
use encryption::api::{GroupState, OwnKeys};
use protocol::RoomId;
use ring::{
    digest::{SHA256, digest},
    hkdf::{HKDF_SHA256, Salt},
    signature::{Ed25519KeyPair, KeyPair},
};

use crate::devices::TestDevice;

/// Secrets with what they are.
pub struct Secrets(Vec<(&'static str, Vec<u8>)>);

impl Secrets {
    /// The text, the devices' own keys and recovery codes, and all keys of the room.
    pub async fn of(text: &str, devices: &[&TestDevice], room: RoomId) -> Self {
        let mut secrets = vec![("text", text.into())];
        for device in devices {
            let keys: OwnKeys = serde_json::from_value(device.get("/v1/me/keys").await).unwrap();
            let own = keys.key_box.unwrap().devices.into_iter().find(|one| one.keys.device == device.device);
            let public = own.unwrap().keys.signing.0;
            secrets.push(("device key", pick(&device.storage(), |seed| signing_key(seed) == public)));
            secrets.push(("recovery code", device.recovery_code.clone().into()));
        }
        let storage: Vec<u8> = devices.iter().flat_map(|device| device.storage()).collect();
        let group: GroupState =
            serde_json::from_value(devices[0].get(&format!("/v1/rooms/{room}/group")).await).unwrap();
        for commit in group.commits {
            let epoch = vec![commit.epoch.group as u8, commit.epoch.epoch as u8];
            let prefix = [labelled(&["room key id", &room.to_string()]), epoch].concat();
            let has_id =
                |key: &[u8]| digest(&SHA256, &[&prefix, key].concat()).as_ref()[..16] == commit.key.0;
            secrets.push(("room key", pick(&storage, has_id)));
        }
        secrets.retain(|(_, secret)| !secret.is_empty());
        let secrets = Self(secrets);
        assert!(
            secrets.found_in(BASE64.encode(&storage).as_bytes()).contains(&"room key"),
            "the search works"
        );
        secrets
    }

    /// Which of them are in these bytes, in any usual encoding.
    pub fn found_in(&self, bytes: &[u8]) -> Vec<&'static str> {
        let text = latin1(bytes);
        let found =
            self.0.iter().filter(|(_, secret)| encodings(secret).iter().any(|form| text.contains(form)));
        found.map(|(what, _)| *what).collect()
    }
}

fn pick(storage: &[u8], is_key: impl Fn(&[u8]) -> bool) -> Vec<u8> {
    storage.windows(32).find(|bytes| is_key(bytes)).expect("a device has stored the key").to_vec()
}

fn labelled(parts: &[&str]) -> Vec<u8> {
    ["rookery 1"]
        .iter()
        .chain(parts)
        .flat_map(|part| [&[part.len() as u8], part.as_bytes()].concat())
        .collect()
}

fn signing_key(seed: &[u8]) -> Vec<u8> {
    let (info, mut key) = (labelled(&["signing key"]), [0; 32]);
    Salt::new(HKDF_SHA256, &[]).extract(seed).expand(&[&info], HKDF_SHA256).unwrap().fill(&mut key).unwrap();
    Ed25519KeyPair::from_seed_unchecked(&key).unwrap().public_key().as_ref().to_vec()
}

fn latin1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

fn encodings(secret: &[u8]) -> Vec<String> {
    let numbers: Vec<_> = secret.iter().map(u8::to_string).collect();
    // Inside other Base64, it may begin at any of three places of a group.
    let base64 = (0..3).map(|skip| BASE64.encode(&secret[skip..][..(secret.len() - skip) / 3 * 3]));
    base64.chain([latin1(secret), HEXLOWER.encode(secret), numbers.join(","), numbers.join(", ")]).collect()
}
