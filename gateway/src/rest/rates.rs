//! Rate limits of the REST API.

use std::{sync::Arc, time::Duration};

use actors::Clock;

use crate::{
    limits::{KeyedRateLimiter, Rate},
    rest::settings::RestSettings,
};

/// Limits how much clients that are not signed in can write to the activity log of one node. Anything beyond that is
/// only logged as a warning.
const ANONYMOUS_AUDIT: Rate = Rate { per_second: 1, burst: 600 };

pub(crate) struct RateLimiters {
    /// All requests, by address.
    pub(crate) addresses: KeyedRateLimiter,
    /// New accounts and sign-ins, by address.
    pub(crate) anonymous: KeyedRateLimiter,
    /// All requests, by user.
    pub(crate) users: KeyedRateLimiter,
    /// Entries in the activity log by clients that are not signed in, all together.
    pub(crate) anonymous_audit: KeyedRateLimiter,
    /// Mails to reset a password that clients of one network ask for.
    pub(crate) mails_by_network: KeyedRateLimiter,
    /// Mails to confirm an address that one user asks for.
    pub(crate) mails_by_user: KeyedRateLimiter,
    /// Mails to confirm an address, by the address. Not those to reset a password: who may ask for one must not say whether
    /// there is an account with this address.
    pub(crate) mails_to_address: KeyedRateLimiter,
    /// Mails to reset a password, by the account.
    pub(crate) resets_of_user: KeyedRateLimiter,
    /// New rooms and group conversations, by user.
    pub(crate) new_rooms: KeyedRateLimiter,
    /// Invitations by name and new direct rooms, by sender.
    pub(crate) invitations: KeyedRateLimiter,
    /// New invitation links, by user.
    pub(crate) invite_links: KeyedRateLimiter,
    /// Threads that a user follows or reads for the first time without taking part, by user.
    pub(crate) new_threads: KeyedRateLimiter,
    /// Requests to an incoming webhook or a `response_url`, by its token.
    pub(crate) hooks: KeyedRateLimiter,
    /// The same requests, by address.
    pub(crate) senders: KeyedRateLimiter,
    /// New bots, webhooks and commands, by user.
    pub(crate) integrations: KeyedRateLimiter,
    /// Uses of commands, by user.
    pub(crate) commands: KeyedRateLimiter,
    /// Requests for the feed, by user.
    pub(crate) feeds: KeyedRateLimiter,
    /// Links that are fetched for previews, by the reader.
    pub(crate) previews: KeyedRateLimiter,
    /// Changes of a key box, by user. Each may add an entry to all their encrypted rooms.
    pub(crate) key_boxes: KeyedRateLimiter,
    /// Commits, by user. A new device makes one in each encrypted room.
    pub(crate) commits: KeyedRateLimiter,
    /// Their size in KiB, by user: they are kept as long as their room.
    pub(crate) commit_kib: KeyedRateLimiter,
    /// Commits that start a new group, by user.
    pub(crate) group_starts: KeyedRateLimiter,
    /// Requests that use up key packages, by user.
    pub(crate) package_claims: KeyedRateLimiter,
}

impl RateLimiters {
    pub(crate) fn new(settings: &RestSettings, clock: &Arc<dyn Clock>) -> Self {
        let limiter = |rate| KeyedRateLimiter::new(rate, Arc::clone(clock));
        let one_every = |every, burst| KeyedRateLimiter::one_every(every, burst, Arc::clone(clock));
        let daily = |most: u32| one_every(Duration::from_secs(24 * 60 * 60) / most, most);
        Self {
            addresses: limiter(settings.per_address),
            anonymous: limiter(settings.per_stranger),
            users: limiter(settings.per_user),
            anonymous_audit: limiter(ANONYMOUS_AUDIT),
            mails_by_network: one_every(Duration::from_secs(60), 10),
            mails_by_user: one_every(Duration::from_secs(600), 5),
            mails_to_address: one_every(Duration::from_secs(600), 3),
            resets_of_user: one_every(Duration::from_secs(600), 3),
            new_rooms: daily(5_000),
            invitations: daily(5_000),
            invite_links: daily(2_000),
            new_threads: daily(5_000),
            hooks: limiter(settings.per_hook),
            senders: limiter(settings.per_address),
            integrations: daily(200),
            commands: limiter(Rate { per_second: 1, burst: 20 }),
            feeds: limiter(Rate { per_second: 2, burst: 20 }),
            previews: daily(1_000),
            key_boxes: one_every(Duration::from_secs(60), 60),
            commits: limiter(Rate { per_second: 2, burst: 2_000 }),
            commit_kib: daily(512 << 10),
            group_starts: daily(500),
            package_claims: daily(2_000),
        }
    }
}
