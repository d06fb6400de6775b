//! The notations of time in payloads.

use jiff::{Timestamp, tz::Offset};
use protocol::Millis;

/// As seconds, this would be beyond the year 5000. A larger time is in milliseconds.
const LATEST_S: f64 = 1e11;

/// A time in seconds or milliseconds since 1970, or as in `2026-03-28T08:00:00.5+01:00`. Without an offset, it is in UTC.
pub(super) fn parse(text: &str) -> Option<Millis> {
    let text = text.trim();
    let number: f64 = text.parse().ok().or_else(|| seconds_of_date(text))?;
    let seconds = if number < LATEST_S { number } else { number / 1e3 };
    (1.0..LATEST_S).contains(&seconds).then(|| (seconds * 1e3).round() as Millis)
}

/// A time as in `2026-03-28 08:00 UTC`.
pub(super) fn format(at: Millis) -> Option<String> {
    Some(Timestamp::from_millisecond(at.try_into().ok()?).ok()?.strftime("%F %R UTC").to_string())
}

fn seconds_of_date(text: &str) -> Option<f64> {
    // Ruby and Git write a space before the offset.
    let text = text.replace(" +", "+").replace(" -", "-");
    let time = text.parse().or_else(|_| Offset::UTC.to_timestamp(text.parse()?)).ok()?;
    Some(time.as_duration().as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_a_number_or_a_date_that_exists() {
        for text in [
            "1774684800",
            "1774684800000",
            "2026-03-28T08:00:00Z",
            "2026-03-28T08:00:00.0000000",
            "2026-03-28T09:00:00+01:00",
            "2026-03-28 06:30:00 -0130",
        ] {
            assert_eq!(parse(text), Some(1_774_684_800_000), "{text}");
        }
        for text in [
            "2026-02-31T08:00:00Z",
            "2026-02-29T08:00:00",
            "2026-03-28T25:00:00Z",
            "1969-01-01T00:00:00Z",
            "soon",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
