//! A periodic timer that sleeps while it has no work.

use std::time::Duration;

use tokio::{
    sync::Notify,
    task::JoinHandle,
    time::{Instant, sleep},
};

/// Ticks at the multiples of a period, but only after a request. So work is batched as with an interval.
pub(crate) struct Ticks {
    requested: Notify,
    began: Instant,
    period: Duration,
}

impl Ticks {
    pub(crate) fn every(period: Duration) -> Self {
        Self { requested: Notify::new(), began: Instant::now(), period }
    }

    /// To be called after adding work.
    pub(crate) fn request(&self) {
        self.requested.notify_one();
    }

    /// Waits for the first tick after a request.
    pub(crate) async fn next(&self) {
        self.requested.notified().await;
        sleep(
            self.period - Duration::from_nanos_u128(self.began.elapsed().as_nanos() % self.period.as_nanos()),
        )
        .await;
    }
}

/// A task that ends when this is dropped.
pub(crate) struct PeriodicTask(pub(crate) JoinHandle<()>);

impl Drop for PeriodicTask {
    fn drop(&mut self) {
        self.0.abort();
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn requests_share_the_next_tick_and_no_other_follows() {
        let ticks = Ticks::every(Duration::from_secs(1));
        sleep(Duration::from_millis(7_300)).await;
        ticks.request();
        ticks.request();
        ticks.next().await;
        assert_eq!(ticks.began.elapsed(), Duration::from_secs(8));
        assert!(timeout(Duration::from_secs(60), ticks.next()).await.is_err());
    }
}
