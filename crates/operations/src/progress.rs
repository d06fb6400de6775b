//! How a long operation reports what it has done so far.

use async_trait::async_trait;

/// Receives the reports of a long operation, which goes on whether or not anybody reads them.
#[async_trait]
pub trait Progress<T: Send + 'static>: Sync {
    /// Takes the next report.
    async fn report(&self, report: T);
}

/// For jobs, which have no reader.
#[async_trait]
impl<T: Send + 'static> Progress<T> for () {
    async fn report(&self, _: T) {}
}
