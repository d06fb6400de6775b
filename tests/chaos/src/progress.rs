//! What a person sees while a run goes on.

use tokio::time::Instant;

use crate::{faults::Planned, workload::Workload};

/// Prints a line.
pub fn say(line: &str) {
    eprintln!("{line}");
}

/// Prints how far a run is.
pub(crate) struct Progress {
    began: Instant,
    last: (Instant, u64),
}

impl Progress {
    pub(crate) fn new(began: Instant) -> Self {
        Self { began, last: (Instant::now(), 0) }
    }

    /// After a step with these faults.
    pub(crate) fn tell(&mut self, step: &str, workload: &Workload, faults: &[Planned]) {
        let (acked, waiting) = workload.progress();
        let (before, acked_before) = std::mem::replace(&mut self.last, (Instant::now(), acked));
        let rate = (acked - acked_before) as f64 / before.elapsed().as_secs_f64().max(0.001);
        let names: Vec<_> = faults.iter().map(|planned| planned.fault.name()).collect();
        let time = self.began.elapsed().as_secs();
        say(&format!(
            "{time:>5} s  {step}: {}; {rate:.0} acks/s, {waiting} messages wait",
            names.join(" and ")
        ));
    }
}
