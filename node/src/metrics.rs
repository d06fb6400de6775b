//! All metrics of a server, read when they are requested. Their names and help texts are defined here and nowhere else.
//!
//! Each file covers a subject and converts the counters of a crate to [`Family`] values; `text` encodes them for Prometheus.
//! `docs/reference/metrics.md` explains each metric; a test compares the names.

mod backups;
mod certificates;
mod cluster;
mod disks;
mod files;
mod gateway;
mod jobs;
mod mail;
mod memory;
mod notifications;
mod process;
#[cfg(test)]
mod public_surface;
mod rooms;
mod store;
mod text;
mod webhooks;

use std::{sync::Arc, time::Duration};

use ::gateway::{Meter, counters::QueueCounters};
use actors::Clock;
use integrations::HookCounters;
use operations::{Operations, file_service::FileAccess};
use push::Notifier;
use telemetry::{
    LogThrottle,
    metrics::{ExportError, Exporter, Family, Period},
};
use tokio::{
    runtime::RuntimeMetrics,
    time::{sleep, timeout},
};

pub(crate) use self::disks::Disks;
use crate::{
    backups::Backups, clock_check::ClockCheck, cluster_view::ClusterView, context::NodeContext,
    scanner_check::ScannerCheck, settings::CertificateFile, stores::OpenStore,
};

/// Time limit for the last export when the server stops. Short, because rooms and clients need the time.
const LAST_EXPORT: Duration = Duration::from_secs(1);

/// The parts of the server that have metrics.
pub(crate) struct Metrics {
    pub(crate) node: NodeContext,
    pub(crate) clock_check: Arc<ClockCheck>,
    pub(crate) backups: Arc<Backups>,
    pub(crate) scanner_check: ScannerCheck,
    pub(crate) meter: Meter,
    pub(crate) read_counters: Arc<QueueCounters>,
    pub(crate) operations: Arc<Operations>,
    pub(crate) files: FileAccess,
    pub(crate) notifier: Option<Arc<Notifier>>,
    pub(crate) hooks: Arc<HookCounters>,
    pub(crate) cluster: ClusterView,
    pub(crate) runtime: RuntimeMetrics,
    pub(crate) disks: Disks,
    pub(crate) repeats: LogThrottle,
    pub(crate) certificates: Vec<CertificateFile>,
}

impl Metrics {
    /// Content type of [`Self::text`].
    pub(crate) const CONTENT_TYPE: &str = prometheus_client::encoding::prometheus_text::CONTENT_TYPE;

    /// Reads all metrics.
    pub(crate) fn read(&self) -> Vec<Family> {
        let Self { node, meter, notifier, .. } = self;
        let (rooms, problems) = (&self.cluster.rooms, self.repeats.counts());
        let queue = &self.operations.jobs;
        let subjects = [
            vec![process::build(), process::clock(node.clock.trusted_now().is_some())],
            gateway::read(&meter.counters, meter.unsent()),
            gateway::read_queue(&self.read_counters),
            vec![gateway::proofs(self.operations.credentials.events())],
            mail::read(
                &self.operations.mailer.as_ref().map(|mailer| mailer.counters().clone()).unwrap_or_default(),
            ),
            jobs::read(queue.backlog(), queue.succeeded.get(), queue.failed.get()),
            self.files.get().map_or_else(Vec::new, |files| files::read(files.counters())),
            rooms::read(rooms.counters(), rooms.waiting(), rooms.unfinished_messages()),
            notifier
                .as_ref()
                .map_or_else(Vec::new, |one| notifications::read(one.counters(), one.under_way())),
            webhooks::read(&self.hooks),
            store::read(&node.opened),
            cluster::read(&self.cluster.snapshot()),
            vec![certificates::read(&self.certificates)],
            vec![process::errors(&problems), process::problems(problems), process::dropped_lines()],
            vec![process::spans(node.tracer.export_counts())],
            process::runtime(&self.runtime),
            process::read(),
            vec![memory::read(meter, rooms, &node.opened)],
            memory::limit(),
            self.disks.read(),
            self.read_backups(),
        ];
        subjects.into_iter().flatten().collect()
    }

    fn read_backups(&self) -> Vec<Family> {
        let NodeContext { config, clock, opened: OpenStore::Sqlite(_), .. } = &self.node else {
            return Vec::new();
        };
        let last = ::store::drivers::folder::last_backup(&config.store.folder);
        let age = last.map(|at| Duration::from_millis(clock.now().saturating_sub(at)));
        backups::read(age, config.backup.interval(), self.backups.failures.get(), &self.backups.problems())
    }

    /// Exports the metrics to a collector at this interval, and a last time when the server stops.
    pub(crate) async fn export(self: Arc<Self>, mut exporter: Exporter, every: Duration) {
        let NodeContext { clock, stop, .. } = &self.node;
        let (since, mut is_away) = (clock.now(), false);
        loop {
            let is_over = stop.run_until_cancelled(sleep(every)).await.is_none();
            let export = exporter.export(self.read(), Period { since, until: clock.now() });
            let sent = if is_over {
                timeout(LAST_EXPORT, export).await.unwrap_or(Err(ExportError::Timeout))
            } else {
                // An export that the stop interrupts is repeated by the last one.
                stop.run_until_cancelled(export).await.unwrap_or(Ok(()))
            };
            if let Err(error) = &sent
                && !is_away
            {
                tracing::warn!(%error, "can't export metrics to the collector: the next export includes them");
            }
            is_away = sent.is_err();
            if is_over {
                return;
            }
        }
    }

    /// All metrics in the text format of Prometheus.
    pub(crate) fn text(&self) -> String {
        text::encode(self.read())
    }
}
