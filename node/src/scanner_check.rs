//! Tests whether the virus scanner passes files that it has not read completely. Its protocol can't report its settings.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use files::ScannerAddress;
use tokio::time::sleep;

use crate::{context::NodeContext, file_storage};

/// Between two probes of a scanner that has passed the test. Long, because the scanner logs each one as a finding.
const INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);
/// Between two probes of a scanner that has failed the test, or is unreachable.
const RETRY: Duration = Duration::from_secs(30);

/// The result of the last probe that the scanner has answered.
#[derive(Clone, Default)]
pub(crate) struct ScannerCheck(Arc<AtomicBool>);

impl ScannerCheck {
    /// Probes the configured scanner, if there is one, until the server stops.
    pub(crate) fn start(node: &NodeContext) -> Self {
        let check = Self(Arc::clone(&node.scanner_passes_unscanned));
        if let Some(scanner) = file_storage::scanner(&node.config.files) {
            node.spawn_until_stop(check.clone().run(scanner));
        }
        check
    }

    pub(crate) fn passes_unscanned(&self) -> bool {
        self.0.load(Relaxed)
    }

    async fn run(self, scanner: ScannerAddress) {
        loop {
            let result = scanner.passes_unscanned().await;
            match result {
                Ok(true) if !self.passes_unscanned() => tracing::warn!(
                    "the virus scanner reports large files as clean without scanning all of them, so only pictures can be uploaded: \
                     start clamd with the settings in deploy/clamd.conf"
                ),
                // The scanner may still be loading its signatures. Uploads report an outage.
                Err(ref error) => tracing::debug!(%error, "can't test the virus scanner"),
                Ok(_) => {}
            }
            if let Ok(passes_unscanned) = result {
                self.0.store(passes_unscanned, Relaxed);
            }
            sleep(if result == Ok(false) { INTERVAL } else { RETRY }).await;
        }
    }
}
