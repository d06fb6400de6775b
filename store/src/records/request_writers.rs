//! Writers that the server creates for one request, such as a post to a webhook. Only the server repeats such a request, for seconds,
//! so the marks of these writers expire. The id itself says so, because marks are also derived again from the rows of the log.

use std::ops::RangeInclusive;

use protocol::{Millis, WriterId};

/// The first 48 bits of such an id.
const PREFIX: u128 = 0x9c4e_51d7_a3b6;
const RANDOM_BITS: u32 = 80;

/// The ids of all request writers. Clients may not use them.
pub const REQUEST_WRITERS: RangeInclusive<WriterId> = request_writer(0)..=request_writer(u128::MAX);

/// How long their marks stay at least: a day, because a server may be paused while it holds a repeat.
pub const REQUEST_MARK_MS: Millis = 24 * 60 * 60_000;

/// A new writer for one request. Never store it for a later attempt.
pub const fn request_writer(random: u128) -> WriterId {
    WriterId::from_u128(PREFIX << RANDOM_BITS | random & ((1 << RANDOM_BITS) - 1))
}
