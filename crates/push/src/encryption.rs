//! Encrypts a notification for one browser (RFC 8291), as a single record of the content coding `aes128gcm` (RFC 8188).
//!
//! ```text
//!  0     16           20  21                     86
//!  salt  record size  65  public key of sender   payload and the byte 2, encrypted with AES-128-GCM; 16-byte tag
//! ```

use ring::{
    aead::{AES_128_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey},
    agreement::{ECDH_P256, EphemeralPrivateKey, UnparsedPublicKey, agree_ephemeral},
    error::Unspecified,
    hkdf::{HKDF_SHA256, KeyType, Prk, Salt},
    rand::{SecureRandom, SystemRandom},
};

/// Every push service takes so many bytes.
const RECORD_BYTES: u32 = 4096;
/// Longest payload: header, tag and the last byte are taken off.
pub(crate) const MAX_PAYLOAD_BYTES: usize = RECORD_BYTES as usize - 86 - 16 - 1;
/// Marks the last record.
const LAST: u8 = 2;

/// Whom a notification is for.
pub(crate) struct Receiver<'a> {
    /// The browser's public key: an uncompressed point of the curve P-256.
    pub(crate) public_key: &'a [u8],
    /// The secret that it shares with this server.
    pub(crate) secret: &'a [u8],
}

/// Encrypts a payload of at most [`MAX_PAYLOAD_BYTES`], with a new key each time. Fails if the browser's key is invalid.
pub(crate) fn encrypt(payload: &[u8], receiver: &Receiver<'_>) -> Result<Vec<u8>, Unspecified> {
    let random = SystemRandom::new();
    let sender = EphemeralPrivateKey::generate(&ECDH_P256, &random)?;
    let public_key = sender.compute_public_key()?;
    let mut salt = [0; 16];
    random.fill(&mut salt)?;
    let peer = UnparsedPublicKey::new(&ECDH_P256, receiver.public_key);
    agree_ephemeral(sender, &peer, |shared| {
        encrypt_record(payload, receiver, shared, public_key.as_ref(), salt)
    })?
}

fn encrypt_record(
    payload: &[u8],
    receiver: &Receiver<'_>,
    shared: &[u8],
    sender: &[u8],
    salt: [u8; 16],
) -> Result<Vec<u8>, Unspecified> {
    let both = Salt::new(HKDF_SHA256, receiver.secret).extract(shared);
    let input: [u8; 32] = derive(&both, &[b"WebPush: info\0", receiver.public_key, sender])?;
    let keys = Salt::new(HKDF_SHA256, &salt).extract(&input);
    let key: [u8; 16] = derive(&keys, &[b"Content-Encoding: aes128gcm\0"])?;
    let nonce: [u8; NONCE_LEN] = derive(&keys, &[b"Content-Encoding: nonce\0"])?;
    let mut record = [payload, &[LAST]].concat();
    let cipher = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &key)?);
    // Key and salt are new each time, so the nonce is, too.
    cipher.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut record)?;
    let length = u8::try_from(sender.len()).map_err(|_| Unspecified)?;
    Ok([&salt[..], &RECORD_BYTES.to_be_bytes(), &[length], sender, &record].concat())
}

struct Length(usize);

impl KeyType for Length {
    fn len(&self) -> usize {
        self.0
    }
}

fn derive<const N: usize>(from: &Prk, info: &[&[u8]]) -> Result<[u8; N], Unspecified> {
    let mut key = [0; N];
    from.expand(info, Length(N))?.fill(&mut key)?;
    Ok(key)
}

#[cfg(test)]
mod tests {
    use data_encoding::BASE64URL_NOPAD;

    use super::*;

    fn bytes(text: &str) -> Vec<u8> {
        BASE64URL_NOPAD.decode(text.as_bytes()).unwrap()
    }

    #[test]
    fn the_example_of_rfc_8291_is_encrypted_as_there() {
        let receiver = Receiver {
            public_key: &bytes(
                "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
            ),
            secret: &bytes("BTBZMqHH6r4Tts7J_aSIgg"),
        };
        let sender =
            bytes("BP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A8");
        let shared = bytes("kyrL1jIIOHEzg3sM2ZWRHDRB62YACZhhSlknJ672kSs");
        let salt = bytes("DGv6ra1nlYgDCS1FRnbzlw").try_into().unwrap();
        let payload = b"When I grow up, I want to be a watermelon";
        let encrypted = encrypt_record(payload, &receiver, &shared, &sender, salt).unwrap();
        assert_eq!(
            BASE64URL_NOPAD.encode(&encrypted),
            "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8w\
             EqKK6PBru3jl7A_yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
        );
    }

    #[test]
    fn the_longest_payload_fills_a_record_and_an_invalid_key_is_refused() {
        let random = SystemRandom::new();
        let browser = EphemeralPrivateKey::generate(&ECDH_P256, &random).unwrap();
        let public_key = browser.compute_public_key().unwrap();
        let receiver = Receiver { public_key: public_key.as_ref(), secret: &[7; 16] };
        let encrypted = encrypt(&[0; MAX_PAYLOAD_BYTES], &receiver).unwrap();
        assert_eq!(encrypted.len(), RECORD_BYTES as usize);
        assert!(encrypt(b"", &Receiver { public_key: &[4; 65], secret: &[7; 16] }).is_err());
    }
}
