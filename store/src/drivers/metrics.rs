//! Response times and errors of a store. The same for all databases.

use std::time::Instant;

use telemetry::metrics::{Counter, Histogram};

use crate::StoreError;

/// Measurements since the store was opened.
#[derive(Debug, Default)]
pub struct StoreMetrics {
    /// Duration of reads, including the wait for a free thread or connection.
    pub reads: Histogram,
    /// Duration of writes until they are durable.
    pub writes: Histogram,
    errors: [Counter; ErrorClass::ALL.len()],
}

/// Errors, grouped as in [`StoreError`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorClass {
    /// No effect; a retry may succeed.
    Unavailable,
    /// No effect: the disk is full.
    Full,
    /// It may have taken effect.
    Unknown,
    /// Stored data is inconsistent.
    Corrupt,
    /// The request was invalid.
    Invalid,
}

impl ErrorClass {
    /// All classes.
    pub const ALL: [Self; 5] = [Self::Unavailable, Self::Full, Self::Unknown, Self::Corrupt, Self::Invalid];

    /// The name in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unavailable => "unavailable",
            Self::Full => "full",
            Self::Unknown => "unknown",
            Self::Corrupt => "corrupt",
            Self::Invalid => "invalid",
        }
    }
}

impl From<&StoreError> for ErrorClass {
    fn from(error: &StoreError) -> Self {
        match error {
            StoreError::Unavailable(_) | StoreError::InUse(_) => Self::Unavailable,
            StoreError::Full(_) => Self::Full,
            StoreError::Unknown(_) => Self::Unknown,
            StoreError::Corrupt(_) => Self::Corrupt,
            StoreError::NewerSchema { .. }
            | StoreError::OlderSchema { .. }
            | StoreError::OutdatedKeyspace
            | StoreError::MissingTables
            | StoreError::NotFinalised(_)
            | StoreError::Invalid(_) => Self::Invalid,
        }
    }
}

impl StoreMetrics {
    /// Number of failed requests of a class.
    pub fn errors(&self, class: ErrorClass) -> &Counter {
        &self.errors[class as usize]
    }

    /// Records the duration and result of a read, and returns the result.
    pub(crate) fn read<T>(&self, began: Instant, answer: Result<T, StoreError>) -> Result<T, StoreError> {
        self.record(&self.reads, began, answer)
    }

    /// As [`Self::read`], for a write.
    pub(crate) fn write<T>(&self, began: Instant, answer: Result<T, StoreError>) -> Result<T, StoreError> {
        self.record(&self.writes, began, answer)
    }

    fn record<T>(
        &self,
        times: &Histogram,
        began: Instant,
        answer: Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        times.record_time(began.elapsed());
        if let Err(error) = &answer {
            self.errors(error.into()).add(1);
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_recorded_and_errors_counted_by_class() {
        let meter = StoreMetrics::default();
        meter.read(Instant::now(), Ok(1)).unwrap();
        let full = StoreError::Full("the disk".to_owned());
        assert_eq!(meter.write::<()>(Instant::now(), Err(full.clone())), Err(full));
        assert_eq!((meter.reads.read().count(), meter.writes.read().count()), (1, 1));
        let errors = ErrorClass::ALL.map(|class| meter.errors(class).get());
        assert_eq!(errors, [0, 1, 0, 0, 0]);
    }
}
