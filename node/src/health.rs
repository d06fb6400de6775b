//! Tells the administrators' page how this server and the others are doing.

use std::{
    sync::{Arc, Weak, atomic::Ordering},
    time::Duration,
};

use actors::Clock;
use async_trait::async_trait;
use cluster::gossip::ClusterMember;
use futures_util::future::join_all;
use operations::{
    administration::problems::{ClusterHealth, HealthSource, LoggedError, ServerHealth, ServerReport},
    mail::{Mail, Mailer},
};
use protocol::Millis;
use store::drivers::folder;
use telemetry::LoggedProblem;
use tokio::time::timeout;

use crate::{
    backups::problems::RecoveryProblem, cluster_view::own_load, config::StoreKind, mail, metrics::Metrics,
};

/// The log statements in a report.
const ERRORS: usize = 50;
/// How long a mail or a notification that was given up counts as a problem.
const DROPS_SHOWN: Duration = Duration::from_secs(24 * 60 * 60);
/// Time limit for listing the backups, so that an unreachable bucket does not hold the page up.
const LISTING_TIMEOUT: Duration = Duration::from_secs(2);

/// Lets the operations and the other servers ask this one, as long as `metrics` exists.
pub(crate) fn offer(metrics: &Arc<Metrics>) {
    let weak: Weak<Metrics> = Arc::downgrade(metrics);
    metrics.operations.administration.set_health_source(weak.clone());
    metrics
        .cluster
        .rooms
        .servers()
        .set_reporter(Box::new(move || serde_json::to_vec(&weak.upgrade()?.report()).ok()));
}

#[async_trait]
impl HealthSource for Metrics {
    async fn cluster(&self) -> ClusterHealth {
        let (is_embedded, data) =
            (self.node.config.store.kind == StoreKind::Sqlite, self.node.config.store.folder.clone());
        let last_backup =
            tokio::task::spawn_blocking(move || folder::last_backup(&data).filter(|_| is_embedded));
        let listing = timeout(LISTING_TIMEOUT, Box::pin(self.backups.has_obsolete_series()));
        let (servers, update, has_obsolete_series) =
            tokio::join!(self.servers(), self.cluster.finalisation.status(), listing);
        let recovery = self.backups.problems();
        ClusterHealth {
            is_embedded,
            servers,
            update,
            last_backup: last_backup.await.ok().flatten(),
            backup_interval: self
                .node
                .config
                .backup
                .interval()
                .map(|interval| interval.as_millis() as Millis),
            is_backup_failing: self.backups.is_failing(),
            has_later_backup: recovery.contains(&RecoveryProblem::LaterBackup),
            was_restored_at_start: recovery.contains(&RecoveryProblem::RestoredAtStart),
            lacks_restored_files: recovery.contains(&RecoveryProblem::FilesNotRestored),
            // An unreachable destination shows as a failed backup.
            has_obsolete_backups: matches!(has_obsolete_series, Ok(Ok(true))),
            backs_up_unencrypted_keys: self.node.config.backs_up_unencrypted_keys(),
            ..ClusterHealth::default()
        }
    }

    async fn send_now(&self, mail: Mail) -> Result<(), String> {
        let counters =
            self.operations.mailer.as_ref().map(|mailer| mailer.counters().clone()).unwrap_or_default();
        mail::send_now(&self.node, counters, &mail).await.map_err(|error| format!("{error:#}"))
    }
}

impl Metrics {
    async fn servers(&self) -> Vec<ServerHealth> {
        let Some(view) = self.cluster.cluster.as_ref().map(cluster::Cluster::view) else {
            return vec![self.this_server(None, "ready")];
        };
        let others = view.members.iter().filter(|member| member.name != view.me);
        let mut servers = join_all(others.map(|member| self.other_server(member))).await;
        servers.push(self.this_server(Some(view.me.id().to_owned()), view.state.as_str()));
        let lost = view.lost.iter().map(|name| Some(name.id().to_owned()));
        servers.extend(lost.map(|name| ServerHealth { name, state: "lost", ..ServerHealth::default() }));
        servers.sort_by(|one, other| one.name.cmp(&other.name));
        servers
    }

    fn this_server(&self, name: Option<String>, state: &'static str) -> ServerHealth {
        let load = own_load(&self.cluster.rooms, &self.cluster.users);
        ServerHealth {
            name,
            is_this: true,
            state,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            is_outdated: false,
            rooms: load.rooms,
            connections: load.sessions,
            report: Some(self.report()),
        }
    }

    async fn other_server(&self, member: &ClusterMember) -> ServerHealth {
        let report = self.cluster.rooms.servers().report_of(member.name.peer()).await;
        ServerHealth {
            name: Some(member.name.id().to_owned()),
            is_this: false,
            state: member.state.as_str(),
            version: member.meta.build.clone(),
            is_outdated: member.meta.messages < actors::peers::KNOWN_MESSAGES,
            rooms: member.load.rooms,
            connections: member.load.sessions,
            report: report.and_then(|report| serde_json::from_slice(&report).ok()),
        }
    }

    fn report(&self) -> ServerReport {
        let now = self.node.clock.now();
        let error = |LoggedProblem { is_error, at, message, times, ago }| LoggedError {
            is_error,
            message,
            source: at,
            times,
            at: now.saturating_sub(ago.as_millis() as Millis),
        };
        let mail = self.operations.mailer.as_ref().map(Mailer::counters);
        let push = self.notifier.as_ref().map(|notifier| notifier.counters());
        ServerReport {
            job_backlog: self.operations.jobs.backlog() as u64,
            is_clock_ahead: self.clock_check.is_far_ahead(),
            is_mail_failing: mail.is_some_and(|mail| mail.is_failing.load(Ordering::Relaxed)),
            has_dropped_mail: mail.is_some_and(|mail| mail.last_drop.is_within(DROPS_SHOWN)),
            has_dropped_notifications: push.is_some_and(|push| push.last_drop.is_within(DROPS_SHOWN)),
            scanner_passes_unscanned: self.scanner_check.passes_unscanned(),
            disks: self.disks.latest(),
            errors: self.repeats.problems().into_iter().take(ERRORS).map(error).collect(),
        }
    }
}
