//! Limits guesses of short codes. The count is stored, so it holds for all servers together, and after a restart.

use actors::session::Refusal;
use protocol::{ErrorCode, Millis};
use serde::{Deserialize, Serialize};

/// Wrong codes before the first wait.
const FREE: u32 = 5;
/// It doubles with each further wrong code, up to [`LONGEST_WAIT`].
const FIRST_WAIT: Millis = 30_000;
const LONGEST_WAIT: Millis = 60 * 60_000;

/// The wrong codes for one account. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CodeGuesses {
    failures: u32,
    last_at: Millis,
}

impl CodeGuesses {
    /// Counts a guess as wrong, or refuses it as `rate_limited`.
    pub(crate) fn count(&mut self, now: Millis) -> Result<(), Refusal> {
        let wait = self
            .failures
            .checked_sub(FREE)
            .map_or(0, |extra| FIRST_WAIT.saturating_mul(2_u64.saturating_pow(extra)));
        // Servers share no monotonic clock. With the absolute difference, a clock that was set back locks nobody out.
        let left = wait.min(LONGEST_WAIT).saturating_sub(now.abs_diff(self.last_at));
        if left > 0 {
            return Err(Refusal::new(ErrorCode::RateLimited, "too many wrong codes").retry_after(left));
        }
        *self = Self { failures: self.failures.saturating_add(1), last_at: now };
        Ok(())
    }

    /// The guess that was counted last was right.
    pub(crate) const fn take_back(&mut self) {
        self.failures = self.failures.saturating_sub(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_allows_few_guesses() {
        let mut guesses = CodeGuesses::default();
        let mut of_day = |day: u64| {
            (0..86_400).filter(|second| guesses.count((day * 86_400 + second) * 1000).is_ok()).count()
        };
        assert_eq!([of_day(0), of_day(1)], [34, 24]);
    }
}
