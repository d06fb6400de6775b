//! When an interrupted transfer goes on.

use std::{io, time::Duration};

use anyhow::{Error, Result};
use protocol::ErrorCode;
use tokio::time::sleep;

use crate::{backoff::ReconnectBackoff, builder::random_writer, rest::Refusal};

/// Upper bounds of the wait before the first retry, and before any.
const WAITS: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(10));
/// Failures in a row after which the server will not take the request at all. Without a connection there is no limit.
const FAILURES: u32 = 8;

/// The file on this computer can't be read, written or decrypted: another attempt is of no use.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct LocalFile(#[from] io::Error);

/// The failures of one transfer.
#[derive(Debug)]
pub(super) struct Retries {
    waits: ReconnectBackoff,
    failures: u32,
}

impl Retries {
    pub(super) fn new() -> Self {
        Self { waits: ReconnectBackoff::new(WAITS, random_writer().as_u128() as u64), failures: 0 }
    }

    /// Something has arrived.
    pub(super) fn reset(&mut self) {
        self.waits.reset();
        self.failures = 0;
    }

    /// Waits before the next attempt, or returns the error if there should be none.
    pub(super) async fn after(&mut self, error: Error) -> Result<()> {
        let refusal = error.downcast_ref::<Refusal>();
        if error.downcast_ref::<LocalFile>().is_some()
            || refusal.is_some_and(|refusal| self.is_final(refusal))
        {
            return Err(error);
        }
        self.failures += u32::from(refusal.is_some());
        let asked = refusal.and_then(|refusal| refusal.retry_after).unwrap_or_default();
        sleep(self.waits.wait().max(asked)).await;
        Ok(())
    }

    fn is_final(&self, refusal: &Refusal) -> bool {
        if refusal.code.is_some_and(ErrorCode::is_transient) && refusal.status != 422 {
            return false;
        }
        let may_pass = refusal.status >= 500 || [408, 409, 423, 425, 429].contains(&refusal.status);
        !may_pass || self.failures >= FAILURES
    }
}
