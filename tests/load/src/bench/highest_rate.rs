//! Finds the highest rate of messages within a latency limit. The users stay connected, so that a step takes only seconds.

use std::{fmt, time::Duration};

use anyhow::{Result, ensure};
use clap::Args;
use futures_util::FutureExt;
use tokio::time::sleep;

use crate::{
    engine::{
        crowd::{Crowd, Measurement},
        resources::ResourceProbe,
        virtual_user::UserCommand,
    },
    progress,
    scenario::search::LoadSearch,
};

/// Load before each step is measured.
const LEAD_IN: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(super) struct RateOptions {
    /// Searches for the highest rate.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Seconds for which each rate is measured.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..))]
    step_seconds: u64,
    /// Latency limit for 95 % of the deliveries, in milliseconds.
    #[arg(long, default_value_t = 250)]
    bound_ms: u32,
}

impl RateOptions {
    pub(super) fn step_time(&self) -> Duration {
        Duration::from_secs(self.step_seconds)
    }
}

impl fmt::Display for RateOptions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rounds, step_seconds, bound_ms } = self;
        write!(
            formatter,
            "{rounds} searches for the highest rate with p95 within {bound_ms} ms, in steps of {step_seconds} s"
        )
    }
}

/// The measurement of one rate.
#[derive(Debug, Clone, Copy)]
pub(super) struct Step {
    pub(super) measured: Measurement,
    /// The servers' memory afterwards.
    pub(super) mib: f64,
    /// Without refusals and errors, and within the latency limit.
    has_passed: bool,
}

impl Step {
    /// Acknowledged messages a second.
    pub(super) fn rate(&self) -> f64 {
        self.measured.counts.answered as f64 / self.measured.cpu.seconds
    }

    /// Microseconds of the servers' CPU for each message.
    pub(super) fn cpu_us(&self) -> f64 {
        self.measured.cpu.server_micros() / self.measured.counts.answered as f64
    }
}

pub(super) struct RateSearch<'a> {
    /// Users whose planned rate is one message a second, all together.
    pub(super) crowd: &'a Crowd,
    pub(super) probe: &'a ResourceProbe,
    pub(super) options: &'a RateOptions,
}

impl RateSearch<'_> {
    /// The highest step that passed in each round, if any did. Later rounds begin at the previous result.
    pub(super) async fn rounds(&self, first_rate: f64) -> Result<Vec<Option<Step>>> {
        let (mut search, mut rounds) = (LoadSearch::new(first_rate.max(1.0)), Vec::new());
        for _ in 0..self.options.rounds {
            let mut best = None;
            while let Some(rate) = search.level() {
                let step = self.step(rate, self.options.step_time()).await?;
                search.record(step.has_passed);
                best = Some(step).filter(|step| step.has_passed).or(best);
            }
            ensure!(search.worst.is_some(), "the search has ended below the limit");
            rounds.push(best);
            search = search.best.map_or(LoadSearch::new(1.0), LoadSearch::near);
        }
        Ok(rounds)
    }

    /// Sends so many messages a second, and then waits until the servers have caught up.
    pub(super) async fn step(&self, rate: f64, time: Duration) -> Result<Step> {
        let Self { crowd, probe, options } = self;
        let before = crowd.counts();
        crowd.run.recorder.borrow_mut().stats.reset_latencies();
        crowd.command(UserCommand::Restart { from: crowd.run.now(), speed: rate });
        sleep(LEAD_IN).await;
        let mut measured = crowd.measure(probe, sleep(time).map(Ok)).await?;
        // The slowest deliveries arrive after the end.
        measured.latency = crowd.measure(probe, crowd.drain()).await?.latency;
        self.check()?;
        let (counts, Measurement { latency, cpu, .. }) = (crowd.counts() - before, measured);
        let failures = counts.refused + counts.errors;
        let has_passed =
            failures == 0 && measured.counts.answered > 0 && latency.p95 <= options.bound_ms.into();
        progress(&format!(
            "  {rate:.0} messages/s: p95 {:.0} ms, {:.2} cores, {failures} refusals and errors",
            latency.p95, cpu.server
        ));
        Ok(Step { measured, mib: probe.resident_kib()? as f64 / 1_024.0, has_passed })
    }

    /// Ends the load, and checks that nothing is missing.
    pub(super) async fn finish(&self) -> Result<()> {
        self.crowd.finish().await;
        self.check()
    }

    /// An overloaded server may refuse messages, but not lose, repeat or reorder them.
    fn check(&self) -> Result<()> {
        let counts = self.crowd.counts();
        ensure!(
            !counts.is_broken() && counts.lost_connections == 0,
            self.crowd.problems().unwrap_or_default()
        );
        Ok(())
    }
}
