//! Random secrets of clients: sent as text, stored as a hash.

use std::str::FromStr;

use actors::SecureRandom;
use data_encoding::BASE64URL_NOPAD;
use protocol::DeviceId;

/// `N` random bytes. Not `Debug`, so that they are never logged. They are compared by their hashes, in the store.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct RandomSecret<const N: usize>([u8; N]);

/// The secret of a ticket.
pub type TicketSecret = RandomSecret<32>;

/// The secret of the link that ends mails about unread messages.
pub type EndSecret = RandomSecret<16>;

/// The secret of an invitation link.
pub type InviteSecret = RandomSecret<16>;

impl<const N: usize> RandomSecret<N> {
    /// A new secret.
    pub fn random(random: &dyn SecureRandom) -> Self {
        let mut bytes = [0; N];
        for chunk in bytes.chunks_mut(16) {
            chunk.copy_from_slice(&random.bits().to_be_bytes()[..chunk.len()]);
        }
        Self(bytes)
    }

    /// The secret with these bytes.
    pub const fn from_bytes(bytes: [u8; N]) -> Self {
        Self(bytes)
    }

    /// The bytes.
    pub const fn bytes(&self) -> &[u8; N] {
        &self.0
    }

    /// The text for clients: base64url without padding.
    pub fn text(&self) -> String {
        BASE64URL_NOPAD.encode(&self.0)
    }

    /// The inverse of [`Self::text`]; `None` for anything else.
    pub fn parse(text: &str) -> Option<Self> {
        // The length first: long texts are not decoded.
        if text.len() != BASE64URL_NOPAD.encode_len(N) {
            return None;
        }
        BASE64URL_NOPAD.decode(text.as_bytes()).ok()?.try_into().ok().map(Self)
    }

    /// The BLAKE3 hash for the store. Unlike a password, 128 random bits need no slow hash.
    pub fn hash(&self) -> [u8; 32] {
        *blake3::hash(&self.0).as_bytes()
    }
}

/// The key of a record, to look it up, and a secret: the token of a bot, of a webhook or of a command's answers.
#[derive(Clone, Copy)]
pub struct KeyedSecret([u128; 3]);

impl KeyedSecret {
    /// A new secret for this record.
    pub fn new((parent, id): (u128, u128), random: &dyn SecureRandom) -> Self {
        Self([parent, id, random.bits()])
    }

    /// The key of the record.
    pub const fn key(&self) -> (u128, u128) {
        (self.0[0], self.0[1])
    }

    /// The text for clients.
    pub fn text(&self) -> String {
        BASE64URL_NOPAD.encode(self.0.map(u128::to_be_bytes).as_flattened())
    }

    /// The inverse of [`Self::text`]; `None` for anything else.
    pub fn parse(text: &str) -> Option<Self> {
        let whole = RandomSecret::<48>::parse(text)?;
        let parts: [[u8; 16]; 3] = whole.0.as_chunks().0.try_into().ok()?;
        Some(Self(parts.map(u128::from_be_bytes)))
    }

    /// The hash that the record has.
    pub fn hash(&self) -> [u8; 32] {
        *blake3::hash(self.0.map(u128::to_be_bytes).as_flattened()).as_bytes()
    }
}

/// A refresh token: the id of the sign-in, to look it up, and a secret.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct RefreshToken {
    /// The sign-in.
    pub device: DeviceId,
    /// The secret, of which the store has a hash.
    pub secret: RandomSecret<32>,
}

impl RefreshToken {
    /// The text for clients.
    pub fn text(&self) -> String {
        format!("{}.{}", self.device, self.secret.text())
    }

    /// The inverse of [`Self::text`]; `None` for anything else.
    pub fn parse(text: &str) -> Option<Self> {
        let (device, secret) = text.split_once('.')?;
        Some(Self { device: DeviceId::from_str(device).ok()?, secret: RandomSecret::parse(secret)? })
    }
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    #[test]
    fn tickets_keep_the_format_that_released_versions_read_and_write() {
        let fixture: serde_json::Value =
            serde_json::from_str(include_str!("../../fixtures/ticket.json")).unwrap();
        let ticket = TicketSecret::parse(fixture["ticket"].as_str().unwrap()).unwrap();
        assert_eq!(ticket.text(), fixture["ticket"]);
        assert_eq!(HEXLOWER.encode(&ticket.hash()), fixture["hash"]);
    }

    #[test]
    fn a_refresh_token_is_read_back_from_its_text() {
        let token =
            RefreshToken { device: DeviceId::from_u128(7), secret: RandomSecret::from_bytes([9; 32]) };
        let read = RefreshToken::parse(&token.text()).unwrap();
        assert_eq!(read.device, token.device);
        assert_eq!(read.secret.hash(), token.secret.hash());
    }

    #[test]
    fn other_texts_are_not_refresh_tokens() {
        let device = DeviceId::from_u128(7);
        for text in [String::new(), ".".into(), format!("{device}."), format!("{device}.{}", "A".repeat(44))]
        {
            assert!(RefreshToken::parse(&text).is_none(), "{text}");
        }
    }
}
