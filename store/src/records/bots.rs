//! The ids of bots.

use protocol::UserId;

/// The first 48 bits of a bot's id.
const MARK: u128 = 0xb07a_cc00_17ed;
const RANDOM_BITS: u32 = 80;

/// The id of a new bot.
pub const fn bot_id(random: u128) -> UserId {
    UserId::from_u128(MARK << RANDOM_BITS | random & ((1 << RANDOM_BITS) - 1))
}

/// Whether an account is a bot.
pub const fn is_bot(user: UserId) -> bool {
    user.as_u128() >> RANDOM_BITS == MARK
}
