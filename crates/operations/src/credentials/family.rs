//! Decides what happens to a refresh token that a client uses: rotation with reuse detection.
//!
//! The refresh tokens of one sign-in are a *family*; one of them is current. Using it replaces it by its successor. A
//! client may use the previous token again in two cases:
//!
//! * within a minute, because two browser tabs refresh together: it gets the same successor again;
//! * later, if the response was lost, so that neither the successor nor its access token has been used. It then gets the
//!   token *after* the successor. If a thief has got that response, the thief's token is an old one from then on.
//!
//! Any other old token has been copied. Nobody can say whether the owner or a thief uses it, so the whole sign-in ends.
//!
//! That goes for tokens that the server has issued ([`crate::credentials::lineage`]). Made-up ones change nothing: otherwise
//! whoever knows the id of a device could sign it out.

use protocol::Millis;
use store::traits::accounts::{SignIn, TokenFamily};

/// How long a replaced token gets the same successor again, in milliseconds.
pub const REPEAT_MS: Millis = 60_000;

/// What to do with a refresh token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// It is current: replace it by its successor.
    Rotate,
    /// It was replaced a moment ago: return the same successor again.
    Repeat,
    /// The response with its successor has not arrived: replace that successor, too.
    Reissue,
    /// It is old: end the sign-in and close its sockets.
    Reuse,
    /// It is neither the current token nor the one before: an older one, or made up.
    Unrecognised,
}

/// Decides about the token whose hash is `shown`.
///
/// Whether the successor is unused needs no flag: using it rotates it, and then `shown` is no longer the previous
/// token. If this clock is behind the one that wrote `rotated_at`, no time has passed.
pub fn decide(sign_in: &SignIn, shown: [u8; 32], now: Millis) -> Decision {
    let family = &sign_in.tokens;
    if shown == family.current {
        Decision::Rotate
    } else if family.previous != Some(shown) {
        Decision::Unrecognised
    } else if now.saturating_sub(family.rotated_at) <= REPEAT_MS {
        Decision::Repeat
    } else if is_unused(sign_in) {
        Decision::Reissue
    } else {
        Decision::Reuse
    }
}

/// Whether no access token of the last rotation has been used: the last use is from before it. Release `8844b0a6` stores the
/// same time for both, so its rotations count as used.
pub fn is_unused(sign_in: &SignIn) -> bool {
    sign_in.last_used_at < sign_in.tokens.rotated_at
}

/// What an access token says about the refresh token that was issued with it: the start of its hash.
pub fn mark(hash: [u8; 32]) -> u32 {
    u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]])
}

/// The family after a rotation.
pub fn rotated(shown: [u8; 32], successor: [u8; 32], now: Millis) -> TokenFamily {
    TokenFamily { current: successor, previous: Some(shown), rotated_at: now }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: [u8; 32] = [1; 32];
    const B: [u8; 32] = [2; 32];
    const C: [u8; 32] = [3; 32];
    const THEN: Millis = 1_000_000;

    fn fresh() -> TokenFamily {
        TokenFamily { current: A, previous: None, rotated_at: THEN }
    }

    fn sign_in(tokens: TokenFamily, last_used_at: Millis) -> SignIn {
        let (device, user) = (protocol::DeviceId::from_u128(1), protocol::UserId::from_u128(2));
        SignIn {
            device,
            user,
            label: String::new(),
            created_at: 0,
            last_used_at,
            expires_at: Millis::MAX,
            tokens,
        }
    }

    /// For a family whose access token has been used.
    fn decide(family: &TokenFamily, shown: [u8; 32], now: Millis) -> Decision {
        super::decide(&sign_in(*family, THEN), shown, now)
    }

    #[test]
    fn the_token_before_an_unused_one_is_accepted_at_any_time() {
        let unused = sign_in(rotated(A, B, THEN), THEN - 1);
        assert_eq!(super::decide(&unused, A, THEN + REPEAT_MS), Decision::Repeat);
        assert_eq!(super::decide(&unused, A, THEN + 29 * 86_400_000), Decision::Reissue);
    }

    #[test]
    fn the_current_token_rotates_however_old_it_is() {
        assert_eq!(decide(&fresh(), A, THEN), Decision::Rotate);
        assert_eq!(decide(&fresh(), A, THEN + 30 * 86_400_000), Decision::Rotate);
    }

    #[test]
    fn the_token_before_it_is_repeated_for_a_minute_and_not_longer() {
        let family = rotated(A, B, THEN);
        assert_eq!(decide(&family, A, THEN), Decision::Repeat);
        assert_eq!(decide(&family, A, THEN + REPEAT_MS), Decision::Repeat);
        assert_eq!(decide(&family, A, THEN + REPEAT_MS + 1), Decision::Reuse);
    }

    #[test]
    fn once_the_successor_was_used_the_old_token_is_not_repeated() {
        let family = rotated(B, C, THEN);
        assert_eq!(decide(&family, A, THEN), Decision::Unrecognised);
        assert_eq!(decide(&family, B, THEN), Decision::Repeat);
        assert_eq!(decide(&family, C, THEN), Decision::Rotate);
    }

    #[test]
    fn an_unknown_token_is_no_reuse_by_itself() {
        assert_eq!(decide(&fresh(), C, THEN), Decision::Unrecognised);
    }

    #[test]
    fn a_clock_that_is_behind_does_not_sign_users_out() {
        assert_eq!(decide(&rotated(A, B, THEN), A, THEN - 5_000), Decision::Repeat);
    }
}
