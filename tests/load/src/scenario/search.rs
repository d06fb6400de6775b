//! Finds the highest load that a server can handle: raises it until a step fails, then narrows the range.

/// Factor of each step, until one fails.
const STEP: f64 = 1.5;
/// The search ends when the lowest failed load is at most this multiple of the highest one that passed.
const PRECISION: f64 = 1.1;
/// A step that is within the precision.
const SMALL_STEP: f64 = 1.09;
/// Most steps of a search.
const STEPS: usize = 20;

/// The state of a search.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct LoadSearch {
    level: f64,
    steps: usize,
    /// Factor of the next step, until the limit is between two loads.
    factor: f64,
    /// The highest load that passed.
    pub(crate) best: Option<f64>,
    /// The lowest load that failed.
    pub(crate) worst: Option<f64>,
}

impl LoadSearch {
    pub(crate) fn new(first: f64) -> Self {
        Self { level: first, steps: 0, factor: STEP, best: None, worst: None }
    }

    /// For a limit that is probably near this load: begins with small steps.
    pub(crate) fn near(first: f64) -> Self {
        Self { factor: SMALL_STEP, ..Self::new(first) }
    }

    /// The next load to try; `None` when the search has ended.
    pub(crate) fn level(&self) -> Option<f64> {
        let is_close = self.best.zip(self.worst).is_some_and(|(best, worst)| worst / best < PRECISION);
        (!is_close && self.steps < STEPS && self.level >= 1.0).then_some(self.level)
    }

    /// Records whether the current load has passed.
    pub(crate) fn record(&mut self, passed: bool) {
        *(if passed { &mut self.best } else { &mut self.worst }) = Some(self.level);
        self.steps += 1;
        self.level = match (self.best, self.worst) {
            (Some(best), Some(worst)) => (best * worst).sqrt(),
            (Some(best), None) => best * self.factor,
            (None, _) => self.level / self.factor,
        };
        self.factor = self.factor.powi(2).min(STEP);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Searches the limit of a server.
    fn search(first: f64, limit: f64) -> (LoadSearch, usize) {
        let (mut search, mut steps) = (LoadSearch::new(first), 0);
        while let Some(level) = search.level() {
            search.record(level <= limit);
            steps += 1;
        }
        (search, steps)
    }

    #[test]
    fn the_limit_is_found_from_below_and_from_above() {
        for (first, limit) in [(50.0, 1_234.0), (425.0, 600.0), (5_000.0, 70.0), (100.0, 100.0)] {
            let (search, steps) = search(first, limit);
            let best = search.best.unwrap();
            assert!(best <= limit && limit < best * PRECISION, "{best} for {limit}");
            assert!(steps <= 15, "{steps} steps to {limit} from {first}");
        }
    }

    #[test]
    fn a_good_guess_takes_two_steps_and_a_bad_one_still_finds_the_limit() {
        for (limit, most_steps) in [(105.0, 2), (95.0, 2), (1_000.0, 12), (10.0, 12)] {
            let mut search = LoadSearch::near(100.0);
            while let Some(level) = search.level() {
                search.record(level <= limit);
            }
            let best = search.best.unwrap();
            assert!(best <= limit && limit < best * PRECISION && search.steps <= most_steps, "{search:?}");
        }
    }

    #[test]
    fn the_search_ends_if_every_step_fails_or_passes() {
        assert_eq!(search(50.0, 0.0).0.best, None);
        assert_eq!(search(50.0, f64::MAX).1, STEPS);
    }
}
