//! The options that select entries of the activity log.

use anyhow::{Result, bail};
use clap::Args;
use serde::{Deserialize, Serialize};

const MINUTE: u64 = 60_000;
const DAY: u64 = 24 * 60 * MINUTE;

/// Selects entries of the activity log.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub(crate) struct ActivityFilter {
    /// Maximum number of entries.
    #[arg(long, default_value_t = 100)]
    pub(super) limit: usize,
    /// Only actions with this prefix, such as `session.` or `room.deleted`.
    #[arg(long, default_value = "")]
    pub(super) action: String,
    /// Only entries that involve this user, room or device: a user name, or an id.
    #[arg(long)]
    pub(super) about: Option<String>,
    /// Only entries newer than this age, such as 90m, 24h or 7d.
    #[arg(long, value_parser = span)]
    pub(super) since: Option<u64>,
    /// Only entries older than this age.
    #[arg(long, value_parser = span)]
    pub(super) until: Option<u64>,
    /// Continue an earlier listing: the value of `next` in its last line.
    #[arg(long)]
    pub(super) cursor: Option<String>,
}

/// Parses a duration such as `24h` into milliseconds.
fn span(text: &str) -> Result<u64> {
    let units = [('m', MINUTE), ('h', 60 * MINUTE), ('d', DAY)];
    let spans =
        units.iter().filter_map(|(unit, ms)| text.strip_suffix(*unit)?.parse::<u64>().ok()?.checked_mul(*ms));
    match spans.max() {
        Some(ms) => Ok(ms),
        None => bail!("expected minutes, hours or days, such as 90m, 24h or 7d"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_are_minutes_hours_and_days() {
        assert_eq!(["90m", "24h", "1d"].map(|text| span(text).unwrap()), [90 * MINUTE, DAY, DAY]);
        for bad in ["", "7", "d", "-1d", "1w", "99999999999999999999d", "999999999999999999d"] {
            assert!(span(bad).is_err(), "{bad}");
        }
    }
}
