//! Signs requests by [Standard Webhooks](https://www.standardwebhooks.com) and as Slack does, with the same secret.

use actors::SecureRandom;
use data_encoding::{BASE64, HEXLOWER};
use ring::hmac;

const PREFIX: &str = "whsec_";

/// A new secret.
pub fn new_secret(random: &dyn SecureRandom) -> String {
    let bytes = [random.bits(), random.bits()].map(u128::to_be_bytes).concat();
    format!("{PREFIX}{}", BASE64.encode(&bytes))
}

/// Whether this is `whsec_` and 24 to 64 bytes in base64.
pub fn is_secret(secret: &str) -> bool {
    key(secret).is_some_and(|key| (24..=64).contains(&key.len()))
}

fn key(secret: &str) -> Option<Vec<u8>> {
    BASE64.decode(secret.strip_prefix(PREFIX)?.as_bytes()).ok()
}

/// The headers of both schemes for a request at this time, in seconds since 1970.
pub fn headers(secret: &str, id: &str, seconds: u64, body: &[u8]) -> [(&'static str, String); 5] {
    let standard = sign(&key(secret).unwrap_or_default(), &format!("{id}.{seconds}."), body);
    // Slack's libraries take the whole text as the key.
    let slack = sign(secret.as_bytes(), &format!("v0:{seconds}:"), body);
    [
        ("webhook-id", id.to_owned()),
        ("webhook-timestamp", seconds.to_string()),
        ("webhook-signature", format!("v1,{}", BASE64.encode(standard.as_ref()))),
        ("x-slack-request-timestamp", seconds.to_string()),
        ("x-slack-signature", format!("v0={}", HEXLOWER.encode(slack.as_ref()))),
    ]
}

fn sign(key: &[u8], prefix: &str, body: &[u8]) -> hmac::Tag {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), &[prefix.as_bytes(), body].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYX";

    /// The expected values are from Python's `hmac`.
    #[test]
    fn both_signatures_are_those_that_receivers_compute() {
        let headers = headers(SECRET, "msg_1", 1_800_000_000, "{\"text\":\"Grüße\"}".as_bytes());
        assert_eq!(headers[2].1, "v1,Cg85nvFmi+xmYawN+Dn0QmLkeV0m0+/d75mi/YUfmvA=");
        assert_eq!(headers[4].1, "v0=3699dd491c6cd7d0432d120149f18da8897af7b67830fa69a065c0422fa87fe1");
    }

    #[test]
    fn a_secret_has_the_prefix_and_enough_bytes() {
        assert!(is_secret(SECRET));
        for wrong in [&SECRET[PREFIX.len()..], "whsec_AAEC", "whsec_not base64 and long enough for it"] {
            assert!(!is_secret(wrong), "{wrong}");
        }
    }
}
