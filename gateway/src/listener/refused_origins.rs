//! Logs the origins that are not allowed. Browsers hide the refusal from the page, so the log is where people can find it.

use std::{
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use http::{Request, header};

use super::upgrade::is_allowed_origin;
use crate::SocketSettings;

/// An origin is logged once in this time.
const PERIOD: Duration = Duration::from_secs(60);
/// Most origins that are logged in one period. Anybody can send any origin; further ones are left out.
const ORIGINS: usize = 5;
/// Longer origins are cut, in bytes.
const ORIGIN_BYTES: usize = 200;

/// The origins that were logged in the present period, and when it began.
#[derive(Debug, Default)]
pub(crate) struct RefusedOrigins(Mutex<Option<(Instant, Vec<String>)>>);

impl RefusedOrigins {
    /// Logs the origin of a request to the API, if it is not allowed.
    pub(super) fn log<B>(&self, request: &Request<B>, settings: &SocketSettings) {
        let Some(origin) = request.headers().get(header::ORIGIN) else { return };
        if !request.uri().path().starts_with("/v1/") || is_allowed_origin(request.headers(), settings) {
            return;
        }
        let origin = String::from_utf8_lossy(&origin.as_bytes()[..origin.len().min(ORIGIN_BYTES)]);
        if self.is_due(&origin, Instant::now()) {
            tracing::warn!(
                origin = &*origin,
                "a page of this origin is not allowed to use the server: if it is yours, add it to listen.origins"
            );
        }
    }

    fn is_due(&self, origin: &str, now: Instant) -> bool {
        let mut period = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        period.take_if(|(begun, _)| now.duration_since(*begun) >= PERIOD);
        let (_, logged) = period.get_or_insert_with(|| (now, Vec::new()));
        let is_due = logged.len() < ORIGINS && !logged.iter().any(|known| known == origin);
        if is_due {
            logged.push(origin.to_owned());
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_origin_is_logged_once_in_a_period_and_only_a_few_are() {
        let (origins, now) = (RefusedOrigins::default(), Instant::now());
        assert!(origins.is_due("https://app.example", now));
        assert!(!origins.is_due("https://app.example", now + PERIOD / 2));
        let others = (0..100).filter(|n| origins.is_due(&format!("https://{n}.example"), now));
        assert_eq!(others.count(), ORIGINS - 1);
        assert!(origins.is_due("https://app.example", now + PERIOD));
    }
}
