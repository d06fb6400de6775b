//! Reads from the metrics of servers what they have used.

use anyhow::{Context, Result};
use client::{Rest, net::Server, rest::HttpMethod};
use futures_util::future::try_join_all;
use tokio::time::Instant;

/// What one server has used: since its start, in a second, or for a message.
#[derive(Debug, Clone, Copy)]
pub(super) struct Usage {
    pub(super) cpu_us: f64,
    pub(super) link_messages: f64,
    pub(super) link_bytes: f64,
    pub(super) reads: f64,
    pub(super) writes: f64,
    pub(super) conditional_writes: f64,
}

impl Usage {
    fn of(metrics: &str) -> Self {
        Self {
            cpu_us: sum(metrics, "process_cpu_seconds_total") * 1e6,
            link_messages: sum(metrics, "rookery_link_messages_out_total"),
            link_bytes: sum(metrics, "rookery_link_bytes_out_total"),
            reads: sum(metrics, "rookery_store_reads_total"),
            writes: sum(metrics, "rookery_store_upserts_total"),
            conditional_writes: sum(metrics, "rookery_store_conditional_writes_total"),
        }
    }

    /// The cost of a message at this rate. Reads include those of an idle server, which vary by more than messages add.
    pub(super) fn per_message(self, idle: Self, rate: f64) -> Self {
        self.beyond(Self { reads: 0.0, ..idle }, rate)
    }

    /// The difference to `base`, divided by `count`.
    fn beyond(self, base: Self, count: f64) -> Self {
        Self {
            cpu_us: (self.cpu_us - base.cpu_us) / count,
            link_messages: (self.link_messages - base.link_messages) / count,
            link_bytes: (self.link_bytes - base.link_bytes) / count,
            reads: (self.reads - base.reads) / count,
            writes: (self.writes - base.writes) / count,
            conditional_writes: (self.conditional_writes - base.conditional_writes) / count,
        }
    }
}

/// The sum of a metric over all its labels.
fn sum(metrics: &str, name: &str) -> f64 {
    let lines = metrics
        .lines()
        .filter_map(|line| line.strip_prefix(name))
        .filter(|rest| rest.starts_with([' ', '{']));
    lines.filter_map(|rest| rest.rsplit(' ').next()?.parse::<f64>().ok()).sum()
}

/// The operators' endpoints of some servers.
pub(super) struct Monitor(pub(super) Vec<Server>);

impl Monitor {
    async fn metrics(&self) -> Result<Vec<String>> {
        let read = async |server: &Server| {
            let text = Rest::new(server.clone()).fetch(HttpMethod::GET, "/metrics", None).await;
            text.with_context(|| format!("{} gives no metrics", server.url()))
        };
        try_join_all(self.0.iter().map(read)).await
    }

    /// Whether each server has as many links as there are other servers.
    pub(super) async fn is_whole_cluster(&self) -> Result<bool> {
        Ok(self
            .metrics()
            .await?
            .iter()
            .all(|metrics| sum(metrics, "rookery_link_up") as usize + 1 == self.0.len()))
    }

    /// What each server uses in a second of `interval`, and the result of that.
    pub(super) async fn per_second<T>(&self, interval: impl Future<Output = T>) -> Result<(Vec<Usage>, T)> {
        let (before, began) = (self.metrics().await?, Instant::now());
        let result = interval.await;
        let (after, seconds) = (self.metrics().await?, began.elapsed().as_secs_f64());
        let used = after
            .iter()
            .zip(&before)
            .map(|(after, before)| Usage::of(after).beyond(Usage::of(before), seconds));
        Ok((used.collect(), result))
    }
}

#[cfg(test)]
mod tests {
    use super::Usage;

    #[test]
    fn a_server_that_read_more_while_idle_has_no_negative_reads() {
        let idle = Usage::of("rookery_store_reads_total 30\nrookery_store_upserts_total 5");
        let busy = Usage::of("rookery_store_reads_total 20\nrookery_store_upserts_total 45");
        let each = busy.per_message(idle, 10.0);
        assert_eq!((each.reads, each.writes), (2.0, 4.0));
    }

    #[test]
    fn a_sum_has_all_labels_and_no_longer_name() {
        assert_eq!(super::sum("# up 9\nup{peer=\"a b\"} 1\nup{peer=\"c\"} 2.5\nuptime 7\n", "up"), 3.5);
    }
}
