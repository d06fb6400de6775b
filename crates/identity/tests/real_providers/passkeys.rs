//! Authenticators that change their flags.

use ring::{
    digest::{SHA256, digest},
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_ASN1_SIGNING as ES256, EcdsaKeyPair, KeyPair},
};
use rookery_identity::passkeys::{Assertion, Passkey, RelyingParty};
use serde_json::{Value, json};

use crate::mock::encode;

const ORIGIN: &str = "http://localhost";
const ID: [u8; 16] = [1; 16];
const VERIFIED: u8 = 0x05;
const ELIGIBLE: u8 = 0x08;
const BACKED_UP: u8 = 0x10;
const HAS_KEY: u8 = 0x40;

#[test]
fn a_passkey_signs_in_after_its_backup_flags_have_changed() {
    let (party, random) = (RelyingParty::at(ORIGIN).unwrap(), SystemRandom::new());
    let secret = EcdsaKeyPair::generate_pkcs8(&ES256, &random).unwrap();
    let key = EcdsaKeyPair::from_pkcs8(&ES256, secret.as_ref(), &random).unwrap();
    let mut passkey = register(&party, &key);
    for flags in [ELIGIBLE | BACKED_UP, 0, ELIGIBLE] {
        let (options, state) = party.begin_authentication();
        let (data, client) = (authenticator_data(flags), client_data("webauthn.get", &options));
        let signed = [&data, digest(&SHA256, client.as_bytes()).as_ref()].concat();
        let response = json!({
            "authenticatorData": encode(data), "clientDataJSON": encode(client),
            "signature": encode(key.sign(&random, &signed).unwrap()), "userHandle": encode(7u128.to_be_bytes()),
        });
        party
            .finish_authentication(&Assertion::parse(&credential(&response)).unwrap(), state, &mut passkey)
            .unwrap();
        assert_eq!(json!(passkey)["cred"]["backup_eligible"], flags != 0);
    }
}

fn register(party: &RelyingParty, key: &EcdsaKeyPair) -> Passkey {
    let (options, state) = party.begin_registration(7, "ann", "Ann", [].iter()).unwrap();
    let (x, y) = key.public_key().as_ref()[1..].split_at(32);
    let cose_key = [b"\xa5\x01\x02\x03\x26\x20\x01\x21\x58\x20", x, b"\x22\x58\x20", y].concat();
    let data = [&authenticator_data(HAS_KEY)[..], &[0; 16], &[0, 16], &ID, &cose_key].concat();
    let cbor =
        [&b"\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58"[..], &[data.len() as u8], &data].concat();
    let client = client_data("webauthn.create", &options);
    let response = json!({ "attestationObject": encode(cbor), "clientDataJSON": encode(client) });
    party.finish_registration(&credential(&response), &state).unwrap()
}

fn authenticator_data(flags: u8) -> Vec<u8> {
    [digest(&SHA256, b"localhost").as_ref(), &[VERIFIED | flags], &[0; 4]].concat()
}

fn client_data(kind: &str, options: &Value) -> String {
    json!({ "type": kind, "challenge": options["challenge"], "origin": ORIGIN }).to_string()
}

fn credential(response: &Value) -> Value {
    json!({ "id": encode(ID), "rawId": encode(ID), "type": "public-key", "response": response })
}
