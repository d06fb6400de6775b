//! Rate limits of the REST API.

use std::sync::Arc;

use actors::Clock;
use operations::rate_limits::KeyedRateLimiter;

use crate::settings::RestSettings;

pub(crate) struct RateLimiters {
    /// All requests, by address.
    pub(crate) addresses: KeyedRateLimiter,
    /// New accounts and sign-ins, by address.
    pub(crate) anonymous: KeyedRateLimiter,
    /// All requests, by user.
    pub(crate) users: KeyedRateLimiter,
    /// Requests to an incoming webhook or a `response_url`, by its token.
    pub(crate) hooks: KeyedRateLimiter,
    /// The same requests, by address.
    pub(crate) senders: KeyedRateLimiter,
    /// Links that are fetched for previews, by the reader.
    pub(crate) previews: KeyedRateLimiter,
}

impl RateLimiters {
    pub(crate) fn new(settings: &RestSettings, clock: &Arc<dyn Clock>) -> Self {
        let limiter = |rate| KeyedRateLimiter::new(rate, Arc::clone(clock));
        Self {
            addresses: limiter(settings.per_address),
            anonymous: limiter(settings.per_stranger),
            users: limiter(settings.per_user),
            hooks: limiter(settings.per_hook),
            senders: limiter(settings.per_address),
            previews: KeyedRateLimiter::daily(1_000, Arc::clone(clock)),
        }
    }
}
