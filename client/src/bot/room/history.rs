//! Leaves out the messages from before a bot's first start in a room.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Result, anyhow};
use protocol::{
    Entry, Kind, Millis, Seq,
    entry::{Membership, MembershipChange},
    server::Page,
};

use super::RoomBot;
use crate::rest::HttpMethod;

/// A first start handles messages up to this age. A user may write as soon as the bot has joined, before its program knows the room.
const RECENT: Duration = Duration::from_mins(10);

/// A first start that happens now leaves out the entries from before this time.
#[expect(clippy::disallowed_methods, reason = "entries have the time of day")]
pub(super) fn history_end() -> Millis {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    since_epoch.saturating_sub(RECENT).as_secs() * 1_000
}

impl RoomBot<'_> {
    /// If the position `after` is still where the bot has joined, moves it past the history. Returns the last entry of the history.
    pub(super) async fn skip_history(&self, after: Seq) -> Result<Option<(Seq, Millis)>> {
        if !self.is_own_join(after).await? {
            return Ok(None);
        }
        let mut query = String::new();
        let (seq, at) = loop {
            let mut entries = self.page(&query).await?;
            entries.retain(|entry| entry.seq > after);
            if let Some(last) = entries.iter().rfind(|entry| entry.at < self.history_end) {
                break (last.seq, last.at);
            }
            let Some(first) = entries.first() else { return Ok(None) };
            query = format!("?before={}", first.seq);
        };
        self.progress().move_to(seq, at);
        self.save().await?;
        self.report_skipped(
            None,
            anyhow!("the entries {} to {seq} are from before the first start", after + 1),
        );
        Ok(Some((seq, at)))
    }

    /// The first members of a room have joined at 0.
    async fn is_own_join(&self, seq: Seq) -> Result<bool> {
        let Some(before) = seq.checked_sub(1) else { return Ok(true) };
        let entry = self.page(&format!("?limit=1&after={before}")).await?.pop();
        let body = entry
            .filter(|entry| entry.seq == seq && entry.kind == Kind::Membership)
            .and_then(|entry| entry.body);
        let change = body.and_then(|body| body.parse::<MembershipChange>().ok());
        Ok(change.is_some_and(|change| change.user == self.me && change.change == Membership::Joined))
    }

    async fn page(&self, query: &str) -> Result<Vec<Entry>> {
        let page: Page =
            self.request(HttpMethod::GET, &self.path(&format!("entries{query}")), None, None).await?;
        Ok(page.entries)
    }
}
