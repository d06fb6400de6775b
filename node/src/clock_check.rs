//! Compares the clock with the time that servers note in the database, and says whether deletions for age may use it
//! ([`Clock::trusted_now`]). [`note`] has the rules; [`generation`] lets a node restart after its clock was corrected.

mod generation;
mod note;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use actors::{Clock, Now};
use anyhow::{Result, bail};
use jiff::Timestamp;
use protocol::Millis;
use store::{Store, traits::notifications::CLOCK_NOTE};
use tokio::{sync::Mutex, time::sleep};

use self::{
    generation::Generation,
    note::{DAY, Note, Reading, Verdict},
};
use crate::{
    config::ClusterConfig,
    environment::{MAX_UNCHECKED_JUMP, SteadyClock, jump},
    settings::node_name,
};

/// Between two looks whether the clock has jumped.
const POLL: Duration = Duration::from_secs(10);
/// Between two reads of the note while the clock is trusted.
const TRUSTED_INTERVAL: Duration = Duration::from_secs(60);
/// The same while it is not: an operator may confirm the time at another server.
const WAITING_INTERVAL: Duration = Duration::from_secs(10);
/// Attempts to change the note while other servers change it, too.
const ATTEMPTS: usize = 5;
/// The farthest that a time zone is from UTC, in milliseconds.
const MAX_ZONE: Millis = 14 * 60 * 60_000;

/// Decides whether a server's clock is trusted.
pub(crate) struct ClockCheck {
    store: Arc<dyn Store>,
    clock: Arc<SteadyClock>,
    /// The name of this server in its cluster.
    server: Option<String>,
    /// `None` outside a cluster.
    generation: Option<Generation>,
    /// The last check that has reached the database. Locked during a check.
    last: Mutex<Option<(Now, Verdict)>>,
    is_far_ahead: AtomicBool,
}

impl ClockCheck {
    pub(crate) async fn new(
        store: Arc<dyn Store>,
        clock: Arc<SteadyClock>,
        cluster: &ClusterConfig,
    ) -> Result<Arc<Self>> {
        let server = cluster.enabled.then(|| node_name(cluster)).transpose()?;
        let generation = match &server {
            Some(node) => Some(Generation::next(&*store, node, clock.now()).await?),
            None => None,
        };
        Ok(Arc::new(Self {
            store,
            clock,
            server,
            generation,
            last: Mutex::default(),
            is_far_ahead: AtomicBool::new(false),
        }))
    }

    /// The time by which other nodes tell this start from earlier ones.
    pub(crate) fn started_at(&self) -> Millis {
        self.generation.as_ref().map_or_else(|| self.clock.now(), |generation| generation.started_at)
    }

    /// Whether deletions wait because the clock has jumped ahead, and not only because the database is new.
    pub(crate) fn is_far_ahead(&self) -> bool {
        self.is_far_ahead.load(Ordering::Relaxed) && self.clock.trusted_now().is_none()
    }

    /// For commands without a server: checks the clock once, and notes nothing.
    pub(crate) async fn check_only(&self) -> Result<()> {
        let mut note = Note::decode(self.store.server_key(CLOCK_NOTE).await?.as_deref());
        let now = self.clock.read();
        let verdict = note.record(self.reading(now, None));
        self.clock.set_trusted((verdict == Verdict::Trusted).then_some(now));
        Ok(())
    }

    /// Checks the clock and notes the time. If that fails, the last result stands until the clock jumps ahead.
    pub(crate) async fn check(&self) {
        let checked = async {
            if let Some(generation) = &self.generation {
                generation.keep(&*self.store).await?;
            }
            self.update(|note, reading| Ok(note.record(reading))).await
        };
        if let Err(error) = checked.await {
            tracing::warn!(%error, "can't note the time in the database: trying again");
        }
    }

    /// Repeats the check at intervals, and at once after a jump.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut checked = self.last.lock().await.map_or_else(|| self.clock.read(), |(now, _)| now);
        loop {
            sleep(POLL).await;
            let now = self.clock.read();
            let interval =
                if self.clock.trusted_now().is_some() { TRUSTED_INTERVAL } else { WAITING_INTERVAL };
            if now.uptime >= checked.uptime + interval || jump(checked, now).abs() > MAX_UNCHECKED_JUMP {
                checked = now;
                self.check().await;
            }
        }
    }

    /// Ends the wait, if the clock shows the date that the operator has named.
    pub(crate) async fn confirm(&self, today: &str) -> Result<()> {
        self.update(|note, reading| {
            let now = reading.now;
            if ![now.saturating_sub(MAX_ZONE), now, now + MAX_ZONE].iter().any(|at| date(*at) == today) {
                bail!("the server's clock says {}, not {today}: correct the clock or the date", date(now));
            }
            note.confirm(reading);
            Ok(Verdict::Trusted)
        })
        .await
    }

    async fn update(&self, change: impl Fn(&mut Note, Reading<'_>) -> Result<Verdict>) -> Result<()> {
        let mut last = self.last.lock().await;
        for _ in 0..ATTEMPTS {
            let old = self.store.server_key(CLOCK_NOTE).await?;
            let (mut note, now) = (Note::decode(old.as_deref()), self.clock.read());
            let verdict = change(&mut note, self.reading(now, last.map(|(now, _)| now.wall)))?;
            let new = note.encode();
            let written = match old {
                Some(old) if old == new => Ok(true),
                old => self.store.replace_server_key(CLOCK_NOTE, old.as_deref(), &new).await,
            };
            if written == Ok(false) {
                continue;
            }
            // Also if the write has failed: with a full disk, deletions are what helps.
            self.clock.set_trusted((verdict == Verdict::Trusted).then_some(now));
            self.is_far_ahead
                .store(matches!(verdict, Verdict::Waiting { ahead: Some(_), .. }), Ordering::Relaxed);
            log_change(last.replace((now, verdict)).map(|(_, before)| before), verdict, now.wall);
            written?;
            return Ok(());
        }
        bail!("other servers change the note of the time at this moment")
    }

    fn reading(&self, now: Now, previous: Option<Millis>) -> Reading<'_> {
        Reading { server: self.server.as_deref(), now: now.wall, previous }
    }
}

fn log_change(before: Option<Verdict>, verdict: Verdict, now: Millis) {
    let today = date(now);
    match verdict {
        _ if before == Some(verdict) => {}
        Verdict::Trusted if before.is_none() => {}
        Verdict::Trusted => tracing::info!(today, "the clock is trusted: deletions for age go on"),
        Verdict::Waiting { until, ahead: None } => tracing::info!(
            today,
            until = date(until),
            "the database has no trusted note of the time: deletions for age wait for a week, or for `rookery admin confirm-time`"
        ),
        Verdict::Waiting { until, ahead: Some(ahead) } => tracing::warn!(
            today,
            until = date(until),
            days_ahead = ahead / DAY,
            "the clock is far ahead of the time noted in the database: deletions for age wait for a week, or for `rookery admin confirm-time`"
        ),
    }
}

/// The date in UTC, such as 2026-12-24.
fn date(at: Millis) -> String {
    let time = Timestamp::from_second((at / 1_000).cast_signed());
    time.map_or_else(|_| "a year after 9999".to_owned(), |time| time.strftime("%F").to_string())
}
