//! All metrics of a server, read when they are requested. Their names and help texts are defined here and nowhere else.
//!
//! Each file covers a subject and converts the counters of a crate to [`Family`] values; `text` encodes them for Prometheus.
//! `docs/monitoring.md` explains each metric; a test compares the names.

mod certificates;
mod cluster;
mod disks;
mod files;
mod gateway;
mod mail;
mod memory;
mod notifications;
mod process;
#[cfg(test)]
mod public_surface;
mod rooms;
mod store;
mod text;

use std::{sync::Arc, time::Duration};

use ::gateway::{Meter, auth::Auth, file_service::FileAccess, mail::MailCounters};
use actors::{Clock, Rooms};
use push::Notifier;
use telemetry::{
    LogThrottle, Tracer,
    metrics::{ExportError, Exporter, Family, Period},
};
use tokio::{
    runtime::Handle,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use self::memory::MemoryUsers;
pub(crate) use self::{certificates::CertificateFile, disks::Disks};
use crate::{cluster_view::ClusterSnapshot, stores::OpenStore};

/// Time limit for the last export when the server stops. Short, because rooms and clients need the time.
const LAST_EXPORT: Duration = Duration::from_secs(1);

/// All metrics of a server.
pub(crate) struct Metrics(Vec<Source>);

/// Reads the metrics of one subject.
type Source = Box<dyn Fn() -> Vec<Family> + Send + Sync>;

/// The parts of the server that have metrics.
pub(crate) struct MetricSources {
    pub(crate) gateway: Meter,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) auth: Arc<Auth>,
    pub(crate) mail: Arc<MailCounters>,
    pub(crate) files: FileAccess,
    pub(crate) rooms: Rooms,
    pub(crate) notifier: Option<Arc<Notifier>>,
    pub(crate) store: OpenStore,
    pub(crate) disks: Disks,
    pub(crate) repeats: LogThrottle,
    pub(crate) tracer: Tracer,
    pub(crate) take_snapshot: TakeSnapshot,
    pub(crate) certificates: Vec<CertificateFile>,
}

/// Gives the current state of this server and its cluster.
pub(crate) type TakeSnapshot = Box<dyn Fn() -> ClusterSnapshot + Send + Sync>;

impl Metrics {
    /// Content type of [`Self::text`].
    pub(crate) const CONTENT_TYPE: &str = prometheus_client::encoding::prometheus_text::CONTENT_TYPE;

    /// Must be called within the runtime whose metrics it exports.
    pub(crate) fn new(parts: MetricSources) -> Self {
        let MetricSources {
            gateway: meter,
            clock,
            auth,
            mail,
            files: file_access,
            rooms,
            notifier,
            store,
            disks,
            repeats,
            tracer,
            take_snapshot,
            certificates,
        } = parts;
        let runtime = Handle::current().metrics();
        let memory = MemoryUsers { meter: meter.clone(), rooms: rooms.clone(), store: store.clone() };
        Self(vec![
            Box::new(|| vec![process::build()]),
            Box::new(move || vec![process::clock(clock.trusted_now().is_some())]),
            Box::new(move || gateway::read(&meter.counters, meter.unsent())),
            Box::new(move || vec![gateway::proofs(auth.events())]),
            Box::new(move || mail::read(&mail)),
            Box::new(move || file_access.get().map_or_else(Vec::new, |files| files::read(files.counters()))),
            Box::new(move || rooms::read(rooms.counters(), rooms.waiting())),
            Box::new(move || {
                notifier
                    .as_ref()
                    .map_or_else(Vec::new, |one| notifications::read(one.counters(), one.under_way()))
            }),
            Box::new(move || store::read(&store)),
            Box::new(move || cluster::read(&take_snapshot())),
            Box::new(move || vec![certificates::read(&certificates)]),
            Box::new(move || {
                let counts = repeats.counts();
                vec![process::errors(&counts), process::problems(counts), process::dropped_lines()]
            }),
            Box::new(move || vec![process::spans(tracer.export_counts())]),
            Box::new(move || process::runtime(&runtime)),
            Box::new(process::read),
            Box::new(move || vec![memory.read()]),
            Box::new(memory::limit),
            Box::new(move || disks.read()),
        ])
    }

    /// Reads all metrics.
    pub(crate) fn read(&self) -> Vec<Family> {
        self.0.iter().flat_map(|source| source()).collect()
    }

    /// Exports the metrics to a collector at this interval, and a last time when the server stops.
    pub(crate) async fn export(
        self: Arc<Self>,
        mut exporter: Exporter,
        clock: Arc<dyn Clock>,
        every: Duration,
        stop: CancellationToken,
    ) {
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
