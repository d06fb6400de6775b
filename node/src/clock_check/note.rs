//! The time that servers note in the database, and the rules by which a clock is trusted. Has no clock and no I/O.
//!
//! All servers share one note. It lists the clocks that they have shown: servers whose clocks agree within a day share an
//! item, so there is usually one.
//!
//! | a clock that is | |
//! |---|---|
//! | within a day of a trusted one, or behind it | is trusted: by an earlier time, less is deleted |
//! | more than a day ahead, or the first one | waits until it has moved on by a week, or is confirmed |
//! | waiting, and less than a week further | was stopped, and goes on waiting |
//!
//! Dates of messages and other records are not looked at: a wrong clock writes those, too.

use protocol::Millis;
use serde::{Deserialize, Serialize};

const MINUTE: Millis = 60_000;
pub(super) const DAY: Millis = 24 * 60 * MINUTE;
const WEEK: Millis = 7 * DAY;
/// The noted time is replaced when it is this far off.
const PRECISION: Millis = 10 * MINUTE;
/// In a cluster, a wait ends this long after a stop at the earliest. What looks like a stop may be one server's jump, and
/// the others contradict it within this time.
const AFTER_STOP: Millis = 5 * MINUTE;
/// Most items. Beyond them the oldest is forgotten, which at worst makes its servers wait.
const MAX_CLOCKS: usize = 8;

/// What a server's clock shows.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading<'a> {
    /// The server's name in its cluster; `None` for a single server.
    pub(super) server: Option<&'a str>,
    pub(super) now: Millis,
    /// What the same process has recorded last.
    pub(super) previous: Option<Millis>,
}

/// Whether deletions for age may use a clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Trusted,
    /// `ahead`: how far it is ahead of the trusted time, if there is one.
    Waiting {
        until: Millis,
        ahead: Option<Millis>,
    },
}

/// Stored as JSON. Servers of two versions share it: only add optional fields.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Note {
    clocks: Vec<NotedClock>,
}

#[derive(Debug, Serialize, Deserialize)]
struct NotedClock {
    /// What it has shown last.
    at: Millis,
    /// The server that has noted that.
    by: Option<String>,
    /// `None` if it is trusted.
    wait: Option<Wait>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Wait {
    until: Millis,
    ahead: Option<Millis>,
}

impl Note {
    /// A note that can't be read counts as none.
    pub(super) fn decode(bytes: Option<&[u8]>) -> Self {
        bytes.and_then(|bytes| serde_json::from_slice(bytes).ok()).unwrap_or_default()
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("numbers and texts have a JSON form")
    }

    /// Notes a reading, and judges it.
    pub(super) fn record(&mut self, reading: Reading<'_>) -> Verdict {
        self.apply(reading, false)
    }

    /// Notes a reading that an operator has confirmed.
    pub(super) fn confirm(&mut self, reading: Reading<'_>) {
        self.apply(reading, true);
    }

    fn apply(&mut self, reading: Reading<'_>, is_confirmed: bool) -> Verdict {
        let Reading { server, now, .. } = reading;
        let index = self.find(now).or_else(|| self.resume(reading)).unwrap_or_else(|| self.add(reading));
        let clock = &mut self.clocks[index];
        if clock.at.abs_diff(now) >= PRECISION {
            (clock.at, clock.by) = (now, server.map(str::to_owned));
        }
        clock.wait = clock.wait.filter(|wait| now < wait.until && !is_confirmed);
        let (at, wait) = (clock.at, clock.wait);
        // The server has left its earlier clocks: otherwise short starts with the same wrong one would add up to a week.
        // While it waits, it may still return to the trusted one.
        self.clocks.retain(|other| {
            other.at == at || other.by.as_deref() != server || (wait.is_some() && other.wait.is_none())
        });
        wait.map_or(Verdict::Trusted, |Wait { until, ahead }| Verdict::Waiting { until, ahead })
    }

    /// The clock that shows this time, a trusted one first.
    fn find(&self, now: Millis) -> Option<usize> {
        let near = self.clocks.iter().enumerate().filter(|(_, clock)| clock.at.abs_diff(now) <= DAY);
        near.min_by_key(|(_, clock)| (clock.wait.is_some(), clock.at.abs_diff(now))).map(|(index, _)| index)
    }

    /// The waiting clock that this one continues after a stop of less than a week.
    fn resume(&mut self, Reading { server, now, previous }: Reading<'_>) -> Option<usize> {
        let index = self.clocks.iter().position(|clock| {
            let is_own = previous.is_none_or(|previous| previous.abs_diff(clock.at) <= DAY);
            clock.wait.is_some() && is_own && (clock.at..clock.at.saturating_add(WEEK)).contains(&now)
        })?;
        if let (Some(wait), Some(_)) = (&mut self.clocks[index].wait, server) {
            wait.until = wait.until.max(now + AFTER_STOP);
        }
        Some(index)
    }

    /// Adds a clock that no server has shown. It contradicts all that are ahead of it.
    fn add(&mut self, Reading { server, now, .. }: Reading<'_>) -> usize {
        let ahead = self.trusted_time().map(|trusted| now.saturating_sub(trusted));
        let wait = ahead.is_none_or(|ahead| ahead > DAY).then_some(Wait { until: now + WEEK, ahead });
        self.clocks.retain(|clock| clock.at < now);
        if self.clocks.len() >= MAX_CLOCKS {
            self.clocks.remove(0);
        }
        self.clocks.push(NotedClock { at: now, by: server.map(str::to_owned), wait });
        self.clocks.len() - 1
    }

    /// The earliest trusted time. It has moved on as far as waiting clocks have since their jump.
    fn trusted_time(&self) -> Option<Millis> {
        let trusted = self.clocks.iter().filter(|clock| clock.wait.is_none()).map(|clock| clock.at).min()?;
        let moved_on = self.clocks.iter().filter_map(|clock| clock.at.checked_sub(clock.wait?.ahead?));
        Some(moved_on.fold(trusted, Millis::max))
    }
}

#[cfg(test)]
mod tests;
