//! Decrypts notifications, as a browser does.

use data_encoding::BASE64URL_NOPAD;
use p256::{PublicKey, SecretKey};
use ring::{
    aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey},
    hkdf::{HKDF_SHA256, KeyType, Prk, Salt},
};
use serde_json::Value;

/// The private key of the receiver in the example of RFC 8291.
const PRIVATE: &str = "q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94";
/// The receiver's public key: `p256dh` of a subscription.
pub const PUBLIC: &str =
    "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
/// The receiver's authentication secret: `auth` of a subscription.
pub const SECRET: &str = "BTBZMqHH6r4Tts7J_aSIgg";

/// Decodes a key from Base64url.
pub fn bytes(text: &str) -> Vec<u8> {
    BASE64URL_NOPAD.decode(text.as_bytes()).unwrap()
}

struct Length(usize);

impl KeyType for Length {
    fn len(&self) -> usize {
        self.0
    }
}

fn derive<const N: usize>(from: &Prk, info: &[&[u8]]) -> [u8; N] {
    let mut key = [0; N];
    from.expand(info, Length(N)).unwrap().fill(&mut key).unwrap();
    key
}

/// The JSON payload of a notification. Panics unless it is encrypted for this receiver.
pub fn decrypt(body: &[u8]) -> Value {
    let (salt, rest) = body.split_at(16);
    let (sender, record) = rest[5..].split_at(usize::from(rest[4]));
    let private = SecretKey::from_slice(&bytes(PRIVATE)).unwrap();
    let shared = private.diffie_hellman(&PublicKey::from_sec1_bytes(sender).unwrap());
    let both = Salt::new(HKDF_SHA256, &bytes(SECRET)).extract(shared.raw_secret_bytes());
    let own = private.public_key().to_sec1_bytes();
    let input: [u8; 32] = derive(&both, &[b"WebPush: info\0", &own, sender]);
    let keys = Salt::new(HKDF_SHA256, salt).extract(&input);
    let key: [u8; 16] = derive(&keys, &[b"Content-Encoding: aes128gcm\0"]);
    let nonce = Nonce::assume_unique_for_key(derive(&keys, &[b"Content-Encoding: nonce\0"]));
    let mut record = record.to_vec();
    let cipher = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &key).unwrap());
    let payload = cipher.open_in_place(nonce, Aad::empty(), &mut record).unwrap();
    serde_json::from_slice(payload.strip_suffix(&[2]).unwrap()).unwrap()
}
