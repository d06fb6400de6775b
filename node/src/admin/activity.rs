//! Shows the activity log.

use anyhow::{Result, bail};
use clap::Args;
use serde::{Deserialize, Serialize};
use serde_json::json;
use store::{
    Listing,
    audit::{AuditQuery, AuditRecord, audit_names_of},
};

use super::service::{AdminService, OutputSender, PAGE, send_item};

const MINUTE: u64 = 60_000;
const DAY: u64 = 24 * 60 * MINUTE;

/// Selects entries of the activity log.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub(crate) struct ActivityFilter {
    /// Maximum number of entries.
    #[arg(long, default_value_t = 100)]
    limit: usize,
    /// Only actions with this prefix, such as `session.` or `room.deleted`.
    #[arg(long, default_value = "")]
    action: String,
    /// Only entries that involve this user, room or device: a user name, or an id.
    #[arg(long)]
    about: Option<String>,
    /// Only entries newer than this age, such as 90m, 24h or 7d.
    #[arg(long, value_parser = span)]
    since: Option<u64>,
    /// Only entries older than this age.
    #[arg(long, value_parser = span)]
    until: Option<u64>,
    /// Continue an earlier listing: the value of `next` in its last line.
    #[arg(long)]
    cursor: Option<String>,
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

impl AdminService {
    /// Sends entries, newest first; if there are more than the limit, also the cursor for the next ones.
    pub(super) async fn audit(&self, filter: ActivityFilter, output: &OutputSender) -> Result<()> {
        let ActivityFilter { limit, action, about, since, until, mut cursor } = filter;
        let about = match about {
            Some(about) => audit_names_of(&*self.store, &about).await?,
            None => Vec::new(),
        };
        let now = self.clock.now();
        let since = since.map_or(0, |ago| now.saturating_sub(ago));
        let until = until.map_or(u64::MAX, |ago| now.saturating_sub(ago));
        let acts = AuditQuery { action, about, since, until };
        let mut left = limit;
        while left > 0 {
            let Listing { items, next } = acts.find(&*self.store, cursor.as_deref(), left.min(PAGE)).await?;
            left -= items.len().min(left);
            for act in items {
                let AuditRecord { at, actor, action, subject, address, detail } = act;
                let line = json!({
                    "at": at, "actor": actor, "action": action, "subject": subject, "address": address,
                    "detail": detail,
                });
                send_item(output, line).await?;
            }
            cursor = next;
            if cursor.is_none() {
                return Ok(());
            }
        }
        send_item(output, json!({ "next": cursor })).await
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
