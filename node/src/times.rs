//! Readable times, for commands whose output people read.

use jiff::Timestamp;
use protocol::Millis;

/// A time in UTC, in the format of RFC 3339.
pub(crate) fn readable_time(at: Millis) -> String {
    Timestamp::from_second((at / 1_000).cast_signed())
        .map_or_else(|_| at.to_string(), |time| time.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_in_utc_and_impossible_ones_stay_numbers() {
        assert_eq!(readable_time(1_709_175_845_999), "2024-02-29T03:04:05Z");
        assert_eq!(readable_time(Millis::MAX), Millis::MAX.to_string());
    }
}
