//! What somebody needs to know who helps from afar.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::service::{AdminService, OutputSender, send_item};

impl AdminService {
    /// Sends versions, configuration, problems, the state of the cluster and metrics: no secrets, no messages, and nothing about
    /// users.
    pub(super) async fn support_bundle(&self, output: &OutputSender) -> Result<()> {
        let metrics = self.metrics.as_ref().context("this command needs a running server")?;
        let now = self.clock.now();
        let kernel = std::fs::read_to_string("/proc/version").unwrap_or_default();
        let cores = std::thread::available_parallelism().map_or(0, usize::from);
        let about = json!({
            "version": env!("CARGO_PKG_VERSION"), "at": now, "kernel": kernel.trim_end(), "cores": cores,
        });
        send_item(output, json!({ "server": about })).await?;
        send_item(output, json!({ "configuration": self.node.config.chosen })).await?;
        let problems = metrics.repeats.problems().into_iter().map(|problem| {
            json!({
                "level": if problem.is_error { "error" } else { "warn" }, "at": problem.at,
                "message": problem.message, "times": problem.times, "s_ago": problem.ago.as_secs(),
            })
        });
        send_item(output, json!({ "problems": problems.collect::<Vec<Value>>() })).await?;
        send_item(output, json!({ "cluster": self.cluster()?.snapshot().page(now) })).await?;
        send_item(output, json!({ "metrics": metrics.text() })).await
    }
}
