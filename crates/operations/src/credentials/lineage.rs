//! Tells a refresh token that was replaced from one that was made up.
//!
//! Each refresh token is a keyed hash of the one before it (see [`crate::credentials::keys`]). So whoever shows an earlier token
//! shows something from which the accepted ones can be computed, and nobody can find such a text without having been
//! given it.
//!
//! Tokens that were replaced before the last but one rotation of the signing keys can't be recognised any more, nor those
//! from which it takes more steps than the constants below allow. They are refused like made-up ones.

use store::traits::accounts::TokenFamily;

use super::{keys::key::Key, secret::RandomSecret};

/// Keys that are tried, at most. The store usually has two.
const KEYS: usize = 4;
/// How often the device may have refreshed since, at most. A client that is always connected does so every 8 minutes: that
/// makes six weeks.
const STEPS: usize = 8_192;
/// The same if the signing key was rotated meanwhile, nobody knows at which step: then half the square of this number is
/// tried. Nearly three days, and no more work than it takes to check a password.
const STEPS_ACROSS_ROTATION: usize = 512;

/// Whether the accepted tokens of `family` descend from `secret`. `keys` are all signing keys, newest first. It takes some
/// milliseconds of computation.
pub(crate) fn is_ancestor(
    secret: RandomSecret<32>,
    family: &TokenFamily,
    keys: &[std::sync::Arc<Key>],
) -> bool {
    let keys = &keys[..keys.len().min(KEYS)];
    let is_accepted = |secret: &RandomSecret<32>| {
        let hash = secret.hash();
        hash == family.current || family.previous == Some(hash)
    };
    let leads_there = |mut secret: RandomSecret<32>, key: &Key, steps: usize| {
        (0..steps).any(|_| {
            secret = key.successor(&secret);
            is_accepted(&secret)
        })
    };
    let across = |older: &Key, newer: &Key| {
        let mut secret = secret;
        (1..STEPS_ACROSS_ROTATION).any(|step| {
            secret = older.successor(&secret);
            leads_there(secret, newer, STEPS_ACROSS_ROTATION - step)
        })
    };
    keys.iter().any(|key| leads_there(secret, key, STEPS))
        || keys.windows(2).any(|pair| across(&pair[1], &pair[0]))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use ed25519_dalek::SigningKey;

    use super::*;

    fn keys() -> Vec<Arc<Key>> {
        [1, 2].map(|seed| Arc::new(Key::new(SigningKey::from_bytes(&[seed; 32])))).to_vec()
    }

    /// The family after these numbers of refreshes with the older and the newer key.
    fn after(secret: RandomSecret<32>, keys: &[Arc<Key>], older: usize, newer: usize) -> TokenFamily {
        let by = std::iter::repeat_n(&keys[1], older).chain(std::iter::repeat_n(&keys[0], newer));
        let (previous, current) =
            by.fold((None, secret), |(_, secret), key| (Some(secret.hash()), key.successor(&secret)));
        TokenFamily { current: current.hash(), previous, rotated_at: 0 }
    }

    #[test]
    fn a_replaced_token_is_recognised_also_after_a_rotation_of_the_keys() {
        let (keys, secret) = (keys(), RandomSecret::from_bytes([7; 32]));
        for (older, newer) in [(2, 0), (0, 2), (STEPS, 0), (1, 1), (300, 200)] {
            let family = after(secret, &keys, older, newer);
            assert!(is_ancestor(secret, &family, &keys), "{older} and {newer}");
        }
    }

    #[test]
    fn a_made_up_token_and_one_of_another_device_are_not() {
        let (keys, secret) = (keys(), RandomSecret::from_bytes([7; 32]));
        let family = after(secret, &keys, 2, 1);
        assert!(!is_ancestor(RandomSecret::from_bytes([8; 32]), &family, &keys));
        assert!(!is_ancestor(secret, &family, &[]));
    }
}
