//! The header `Retry-After` (RFC 9110, section 10.2.3).

use std::time::{Duration, UNIX_EPOCH};

use http::{HeaderMap, header};

/// How long a response asks to wait, in seconds or until a date. A date is compared with that of the response, which is from the same
/// clock, or else with `now`, in milliseconds since 1970.
pub fn retry_after(headers: &HeaderMap, now: u64) -> Option<Duration> {
    let text = |name| Some(headers.get(name)?.to_str().ok()?.trim());
    let date = |name| httpdate::parse_http_date(text(name)?).ok();
    if let Ok(seconds) = text(header::RETRY_AFTER)?.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let now = date(header::DATE).unwrap_or(UNIX_EPOCH + Duration::from_millis(now));
    date(header::RETRY_AFTER)?.duration_since(now).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_is_given_in_seconds_or_as_a_date() {
        let seconds = |headers: &[(header::HeaderName, &str)]| {
            let headers = headers.iter().map(|(name, value)| (name.clone(), value.parse().unwrap()));
            retry_after(&headers.collect(), 10_000).map(|wait| wait.as_secs())
        };
        let later = (header::RETRY_AFTER, "Thu, 01 Jan 1970 00:01:10 GMT");
        assert_eq!(seconds(&[(header::RETRY_AFTER, " 7")]), Some(7));
        assert_eq!(seconds(std::slice::from_ref(&later)), Some(60));
        assert_eq!(seconds(&[later, (header::DATE, "Thu, 01 Jan 1970 00:01:00 GMT")]), Some(10));
        assert_eq!(seconds(&[(header::RETRY_AFTER, "soon")]), None);
    }
}
