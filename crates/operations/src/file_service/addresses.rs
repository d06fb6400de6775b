//! Addresses of files that work without signing in, for a few minutes: browsers can't add a token to the pictures of a page.
//!
//! ```text
//!   /v1/files/{token}/{name}
//!              └─ base64url: size · file · who asked · end · grant, signed with a key that all servers share
//! ```
//!
//! Within [`PERIOD`], the same device gets the same address for the same file, so that browsers find it in their cache.

use data_encoding::BASE64URL_NOPAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use protocol::{DeviceId, FileId, Millis, UserId};

use super::transfers::part_of;
use crate::file_grants::{Basis, Grant};

/// Addresses end after one or two of these, in milliseconds.
const PERIOD: Millis = 150_000;
/// Bytes of a signature.
const SIGNATURE: usize = 16;
/// The longest name in an address, in bytes. It is for people: the server does not read it.
const NAME_BYTES: usize = 100;
/// What an address may have besides letters and digits.
const PLAIN: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// Which form of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Size {
    /// As it was uploaded.
    Original,
    /// A picture of about 320 pixels.
    Thumbnail,
    /// A picture of about 1,280 pixels.
    Preview,
}

impl Size {
    const ALL: [Self; 3] = [Self::Original, Self::Thumbnail, Self::Preview];
}

/// What an address leads to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Target {
    /// The file.
    pub file: FileId,
    /// The original, or a smaller picture.
    pub size: Size,
    /// Who has asked for the address, to limit what they load at once. It is a part of their id.
    pub user: u32,
    /// When the address ends.
    pub expires_at: Millis,
    /// Who may load it, and why.
    pub grant: Grant,
}

/// Signs addresses, and checks them.
pub struct Addresses {
    key: [u8; 32],
}

impl Addresses {
    pub(crate) fn new(key: [u8; 32]) -> Self {
        Self { key }
    }

    /// The path of a file for somebody who may read it now, and when it ends.
    pub fn path(&self, file: FileId, size: Size, name: &str, to: Grant, now: Millis) -> (String, Millis) {
        let end = now / PERIOD + 2;
        let mut token = vec![size as u8];
        token.extend(file.to_bytes());
        token.extend(part_of(to.user).to_be_bytes());
        token.extend(u32::try_from(end).unwrap_or(u32::MAX).to_be_bytes());
        token.extend(to.user.to_bytes());
        token.extend(to.device.to_bytes());
        token.push(to.basis as u8);
        let signature = self.sign(&token);
        token.extend(signature);
        let name = &name[..name.floor_char_boundary(NAME_BYTES)];
        // Browsers take these for steps between folders. Older servers have kept such names.
        let name = if matches!(name, "" | "." | "..") { "file" } else { name };
        let path =
            format!("/v1/files/{}/{}", BASE64URL_NOPAD.encode(&token), utf8_percent_encode(name, PLAIN));
        (path, end * PERIOD)
    }

    /// What a token leads to; `None` if it was made up or has ended.
    pub fn target(&self, token: &str, now: Millis) -> Option<Target> {
        let token = BASE64URL_NOPAD.decode(token.as_bytes()).ok()?;
        let (signed, signature) = token.split_last_chunk::<SIGNATURE>()?;
        // Comparing numbers takes the same time for all.
        let is_ours = u128::from_be_bytes(*signature) == u128::from_be_bytes(self.sign(signed));
        let (size, rest) = signed.split_first()?;
        let (file, rest) = rest.split_first_chunk::<16>()?;
        let (user, rest) = rest.split_first_chunk::<4>()?;
        let (end, rest) = rest.split_first_chunk::<4>()?;
        let expires_at = Millis::from(u32::from_be_bytes(*end)) * PERIOD;
        let grant = decode_grant(rest)?;
        let size = *Size::ALL.get(usize::from(*size))?;
        let target = Target {
            file: FileId::from_bytes(*file),
            size,
            user: u32::from_be_bytes(*user),
            expires_at,
            grant,
        };
        (is_ours && expires_at > now).then_some(target)
    }

    fn sign(&self, signed: &[u8]) -> [u8; SIGNATURE] {
        let mut signature = [0; SIGNATURE];
        signature.copy_from_slice(&blake3::keyed_hash(&self.key, signed).as_bytes()[..SIGNATURE]);
        signature
    }
}

fn decode_grant(bytes: &[u8]) -> Option<Grant> {
    let (user, rest) = bytes.split_first_chunk()?;
    let (device, rest) = rest.split_first_chunk()?;
    let basis = [Basis::Room, Basis::Report].into_iter().find(|basis| rest == [*basis as u8])?;
    Some(Grant { user: UserId::from_bytes(*user), device: DeviceId::from_bytes(*device), basis })
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: FileId = FileId::from_u128(7 << 100);
    const ADA: Grant = grant(9 << 96);
    const NOW: Millis = 1_800_000_000_000;

    const fn grant(id: u128) -> Grant {
        Grant { user: UserId::from_u128(id), device: DeviceId::from_u128(3), basis: Basis::Report }
    }

    fn token(path: &str) -> &str {
        path.split('/').nth(3).unwrap()
    }

    #[test]
    fn an_address_leads_to_its_file_until_it_ends() {
        let addresses = Addresses::new([1; 32]);
        let (path, expires_at) = addresses.path(FILE, Size::Preview, "plän 1/2.pdf", ADA, NOW);
        assert!(path.ends_with("/pl%C3%A4n%201%2F2.pdf"), "{path}");
        assert!((NOW + PERIOD..=NOW + 2 * PERIOD).contains(&expires_at));
        let target = Target { file: FILE, size: Size::Preview, user: 9, expires_at, grant: ADA };
        assert_eq!(addresses.target(token(&path), expires_at - 1), Some(target));
        assert_eq!(addresses.target(token(&path), expires_at), None);
    }

    #[test]
    fn addresses_are_the_same_for_a_while_and_differ_for_each_file_size_and_user() {
        let addresses = Addresses::new([1; 32]);
        let begin = NOW / PERIOD * PERIOD;
        let path = |file, size, user, now| addresses.path(file, size, "a", user, now).0;
        let first = path(FILE, Size::Original, ADA, begin);
        assert_eq!(path(FILE, Size::Original, ADA, begin + PERIOD - 1), first);
        for other in [
            path(FILE, Size::Original, ADA, begin + PERIOD),
            path(FILE, Size::Thumbnail, ADA, begin),
            path(FileId::from_u128(1), Size::Original, ADA, begin),
            path(FILE, Size::Original, grant(1), begin),
        ] {
            assert_ne!(other, first);
        }
    }

    /// During an update, one server makes an address and a server of another version gets the request.
    #[test]
    fn an_address_is_the_same_as_in_the_previous_release() {
        let addresses = Addresses::new([1; 32]);
        let paths = Size::ALL.map(|size| addresses.path(FILE, size, "a", ADA, NOW).0);
        assert!(include_str!("../../fixtures/file-addresses.txt").lines().eq(&paths), "{paths:?}");
    }

    #[test]
    fn made_up_tokens_lead_nowhere() {
        let addresses = Addresses::new([1; 32]);
        let (path, _) = addresses.path(FILE, Size::Original, "a", ADA, NOW);
        let good = BASE64URL_NOPAD.decode(token(&path).as_bytes()).unwrap();
        for place in 0..good.len() {
            let mut bad = good.clone();
            bad[place] ^= 1;
            assert_eq!(addresses.target(&BASE64URL_NOPAD.encode(&bad), NOW), None, "byte {place}");
        }
        for bad in ["", "a", "ä", &token(&path)[1..], &BASE64URL_NOPAD.encode(&[0; 100])] {
            assert_eq!(addresses.target(bad, NOW), None, "{bad}");
        }
        assert_eq!(Addresses::new([2; 32]).target(token(&path), NOW), None, "signed with another key");
    }
}
