//! Rate limits of the REST API.

use std::{sync::Arc, time::Duration};

use actors::Clock;
use gateway::limits::Rate;
use operations::rate_limits::KeyedRateLimiter;

use crate::settings::RestSettings;

pub(crate) struct RateLimiters {
    /// All requests, by address.
    pub(crate) addresses: KeyedRateLimiter,
    /// New accounts and sign-ins, by address.
    pub(crate) anonymous: KeyedRateLimiter,
    /// All requests, by user.
    pub(crate) users: KeyedRateLimiter,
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
    /// Uses of commands, by user.
    pub(crate) commands: KeyedRateLimiter,
    /// Requests for the feed, by user.
    pub(crate) feeds: KeyedRateLimiter,
    /// Links that are fetched for previews, by the reader.
    pub(crate) previews: KeyedRateLimiter,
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
            new_rooms: daily(5_000),
            invitations: daily(5_000),
            invite_links: daily(2_000),
            new_threads: daily(5_000),
            hooks: limiter(settings.per_hook),
            senders: limiter(settings.per_address),
            commands: limiter(Rate { per_second: 1, burst: 20 }),
            feeds: limiter(Rate { per_second: 2, burst: 20 }),
            previews: daily(1_000),
        }
    }
}
