//! Metrics must keep their names, types and labels: dashboards and alerts use them.

use actors::counters::{MailboxDepth, RoomCounters};
use gateway::{Counters, counters::UnsentFrames};
use operations::{credentials::events::AuthCounters, file_service::FileCounters, mail::MailCounters};
use rookery_test_surface::assert_kept;
use store::drivers::{metrics::StoreMetrics, scylla::ScyllaStats, sqlite::SqliteStats};
use telemetry::{
    ProblemCounter, SpanExportCounts,
    metrics::{Family, Labels, Values},
};

use super::{
    CertificateFile, Disks, certificates, cluster, files, gateway as sockets, jobs, mail, memory,
    notifications, process, rooms, store as database,
};
use crate::cluster_view::tests::two;

/// The metrics of every kind of node and store.
fn all() -> Vec<Family> {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let problem = ProblemCounter { target: "here", is_error: true, count: 1 };
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("certificate.pem");
    std::fs::write(&path, rcgen::generate_simple_self_signed([]).unwrap().cert.pem()).unwrap();
    [
        vec![certificates::read(&[CertificateFile { purpose: "clients", path }])],
        vec![process::build(), process::errors(&[]), process::problems(vec![problem])],
        vec![process::spans(SpanExportCounts::default()), process::clock(true), process::dropped_lines()],
        process::read(),
        vec![memory::parts(&[])],
        memory::limit(),
        Disks::of(vec![("store", folder.path().to_owned())]).unwrap().read(),
        process::runtime(&runtime.metrics()),
        sockets::read(&Counters::default(), UnsentFrames::default()),
        sockets::read_queue(&Default::default()),
        vec![sockets::proofs(&AuthCounters::default())],
        mail::read(&MailCounters::default()),
        jobs::read(0, 0, 0),
        super::backups::read(Some(Default::default()), Some(Default::default()), 0, &Default::default()),
        files::read(&FileCounters::default()),
        rooms::read(&RoomCounters::default(), MailboxDepth::default(), 0),
        notifications::read(&push::PushCounters::default(), 0),
        super::webhooks::read(&integrations::HookCounters::default()),
        database::sqlite(SqliteStats::default()),
        database::scylla(ScyllaStats::default()),
        database::both(&StoreMetrics::default()).into(),
        cluster::read(&two()),
    ]
    .concat()
}

fn line(family: Family) -> String {
    fn labels<T>(values: &[(Labels, T)]) -> String {
        let labels = values.first().map(|(labels, _)| labels.iter().map(|(name, _)| *name));
        labels.into_iter().flatten().collect::<Vec<_>>().join(",")
    }
    let (end, labels, kind) = match &family.values {
        Values::Total(values) => ("_total", labels(values), "counter"),
        Values::Gauge(values) => ("", labels(values), "gauge"),
        Values::Histogram(values) => ("", labels(values), "histogram"),
    };
    format!("{}{end}{{{labels}}} {kind}", family.name)
}

#[test]
fn metrics_are_kept_with_types_and_labels() {
    assert_kept("metrics", &all().into_iter().map(line).collect());
}
