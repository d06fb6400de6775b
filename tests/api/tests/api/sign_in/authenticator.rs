//! A passkey in software, which can also misbehave. The browser tests use Chromium's authenticator.

use data_encoding::BASE64URL_NOPAD;
use ring::{
    digest::{SHA256, digest},
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair},
};
use serde_json::{Value, json};

use crate::support::rest::SECURE_ORIGIN;

const PRESENT: u8 = 0x01;
const VERIFIED: u8 = 0x04;
const HAS_KEY: u8 = 0x40;

pub(super) struct Authenticator {
    key: EcdsaKeyPair,
    user: Value,
    pub(super) origin: &'static str,
    pub(super) verifies_user: bool,
    pub(super) counter: u32,
}

impl Authenticator {
    /// Returns the credential, too.
    pub(super) fn create(options: &Value) -> (Self, Value) {
        let (algorithm, random) = (&ECDSA_P256_SHA256_ASN1_SIGNING, SystemRandom::new());
        let key = EcdsaKeyPair::from_pkcs8(
            algorithm,
            EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap().as_ref(),
            &random,
        )
        .unwrap();
        let new = Self {
            key,
            user: options["user"]["id"].clone(),
            origin: SECURE_ORIGIN,
            verifies_user: true,
            counter: 0,
        };
        let (x, y) = new.key.public_key().as_ref()[1..].split_at(32);
        // CBOR: the key in COSE's form, and an attestation of the format "none".
        let cose = [b"\xa5\x01\x02\x03\x26\x20\x01\x21\x58\x20", x, b"\x22\x58\x20", y].concat();
        let data = [&new.data(HAS_KEY)[..], &[0; 16], &[0, 16], new.id(), &cose].concat();
        let attestation =
            [&b"\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58"[..], &[data.len() as u8], &data].concat();
        let client = new.client_data("webauthn.create", options);
        let credential = new
            .credential(json!({ "attestationObject": text(&attestation), "clientDataJSON": text(&client) }));
        (new, credential)
    }

    /// The request that answers a challenge of the server.
    pub(super) fn answer(&mut self, challenge: &Value) -> Value {
        self.counter += 1;
        let (data, client) = (self.data(0), self.client_data("webauthn.get", &challenge["options"]));
        let signature = self
            .key
            .sign(&SystemRandom::new(), &[&data, digest(&SHA256, &client).as_ref()].concat())
            .unwrap();
        let response = json!({
            "authenticatorData": text(&data), "clientDataJSON": text(&client), "signature": text(signature.as_ref()), "userHandle": self.user,
        });
        json!({ "challenge": challenge["challenge"], "credential": self.credential(response) })
    }

    fn id(&self) -> &[u8] {
        &self.key.public_key().as_ref()[1..17]
    }

    fn data(&self, flags: u8) -> Vec<u8> {
        let flags = flags | PRESENT | if self.verifies_user { VERIFIED } else { 0 };
        [digest(&SHA256, b"chat.test").as_ref(), &[flags], &self.counter.to_be_bytes()].concat()
    }

    fn client_data(&self, kind: &str, options: &Value) -> Vec<u8> {
        json!({ "type": kind, "challenge": options["challenge"], "origin": self.origin })
            .to_string()
            .into_bytes()
    }

    fn credential(&self, response: Value) -> Value {
        json!({ "id": text(self.id()), "rawId": text(self.id()), "type": "public-key", "response": response, "clientExtensionResults": {} })
    }
}

fn text(bytes: &[u8]) -> String {
    BASE64URL_NOPAD.encode(bytes)
}
