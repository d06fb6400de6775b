//! How the servers are doing, and what an administrator should do about it.

use async_trait::async_trait;
use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};

use crate::mail::Mail;

/// Without a schedule, a backup that is older than this is a problem: a week.
const OLD_BACKUP: Millis = 7 * 24 * 60 * 60_000;
/// A disk with less free space than a tenth of its size, and than this many bytes, is a problem.
const AMPLE_BYTES: u64 = 10 << 30;

/// What only the program around the operations knows.
#[async_trait]
pub trait HealthSource: Send + Sync {
    /// Asks all servers.
    async fn cluster(&self) -> ClusterHealth;

    /// Sends a mail without the queue. The error says why the mail server has not accepted it.
    async fn send_now(&self, mail: Mail) -> Result<(), String>;
}

/// The state of all servers.
#[derive(Debug, Clone, Default)]
pub struct ClusterHealth {
    /// Whether the database is SQLite, of which Rookery makes the backups.
    pub is_embedded: bool,
    /// When the last such backup was made.
    pub last_backup: Option<Millis>,
    /// The time between two backups, if the server makes them itself.
    pub backup_interval: Option<Millis>,
    /// Whether its last attempt has failed.
    pub is_backup_failing: bool,
    /// Whether the server has found a backup of a later state of its database.
    pub has_later_backup: bool,
    /// Whether the server has restored a backup when it started, which repeats no revocations.
    pub was_restored_at_start: bool,
    /// Whether uploaded files were missing in that backup.
    pub lacks_restored_files: bool,
    /// Whether the destination of backups has series that this database no longer needs.
    pub has_obsolete_backups: bool,
    /// Whether scheduled backups contain unencrypted signing keys.
    pub backs_up_unencrypted_keys: bool,
    /// The servers, by name.
    pub servers: Vec<ServerHealth>,
    /// The update from the previous release.
    pub update: UpdateStatus,
    /// The labels of the identity providers that are down.
    pub providers_down: Vec<String>,
    /// Whether anybody can register, although a provider limits who may enter.
    pub is_open_beside_provider: bool,
    /// Whether the settings require single sign-on, although no provider is configured.
    pub is_sso_unenforced: bool,
    /// The first enabled accounts that are linked only to providers which are no longer configured.
    pub accounts_without_provider: Vec<UserId>,
    /// Whether disabled, erased or removed users have secrets of integrations that still work.
    pub has_working_secrets: bool,
    /// When messages will begin to expire in rooms of any size, if that lies ahead.
    pub expiry_begins_at: Option<Millis>,
}

/// How far the update from the previous release has come.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct UpdateStatus {
    /// Whether it is finalised, or why not.
    pub state: UpdateState,
    /// The servers that run an earlier release.
    pub old_servers: Vec<String>,
    /// The servers that ran an earlier release and vanished without leaving. They may still run.
    pub vanished_servers: Vec<String>,
    /// While the state is `Waiting`: the seconds until this server finalises the update. Another server may do that earlier.
    pub finalises_in_s: Option<u64>,
}

/// Whether an update is finalised, or why not.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum UpdateState {
    /// The previous release can no longer start.
    #[default]
    Finalised,
    /// Servers of an earlier release run, or may run.
    Blocked,
    /// All servers run this release, but not for long enough.
    Waiting,
    /// The operator has switched automatic finalisation off.
    Held,
    /// The database has not responded.
    Unknown,
}

/// One server.
#[derive(Debug, Clone, Default)]
pub struct ServerHealth {
    /// `None` outside a cluster.
    pub name: Option<String>,
    /// Whether it is the one that answers.
    pub is_this: bool,
    /// Its state in the cluster, such as `ready`.
    pub state: &'static str,
    /// The version of its program; empty if that is not known.
    pub version: String,
    /// Whether it belongs to the previous release.
    pub is_outdated: bool,
    /// Its active rooms.
    pub rooms: u64,
    /// Its WebSocket connections.
    pub connections: u64,
    /// `None` if it has not answered.
    pub report: Option<ServerReport>,
}

/// What a server says about itself. Servers exchange its JSON.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ServerReport {
    /// Jobs that are overdue, or wait for another attempt.
    pub job_backlog: u64,
    /// Whether its clock has jumped ahead, so that deletions for age wait for the operator.
    pub is_clock_ahead: bool,
    /// Whether the last attempt to send a mail has failed.
    pub is_mail_failing: bool,
    /// Whether it has given up a mail in the last day.
    pub has_dropped_mail: bool,
    /// The same for push notifications.
    pub has_dropped_notifications: bool,
    /// Whether its virus scanner reports files as clean that it has not read completely.
    pub scanner_passes_unscanned: bool,
    /// The file systems that it writes to.
    pub disks: Vec<Disk>,
    /// Its latest warnings and errors, the newest first.
    pub errors: Vec<LoggedError>,
}

/// A file system.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Disk {
    /// `store` or `files`.
    pub folder: String,
    /// What can still be written.
    pub free_bytes: u64,
    /// Its size.
    pub size_bytes: u64,
}

/// What one log statement has reported.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LoggedError {
    /// Whether it is an error; otherwise a warning.
    pub is_error: bool,
    /// The message, without the values that were logged with it.
    pub message: String,
    /// The place in the code.
    pub source: String,
    /// How often since the server has started.
    pub times: u64,
    /// When last, within some seconds.
    pub at: Millis,
}

macro_rules! problems {
    ($($problem:ident = $code:literal, $text:literal, $advice:literal;)*) => {
        /// Something that needs attention.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Problem {
            $(#[doc = $text] $problem,)*
        }

        impl Problem {
            /// Its public code, what is wrong, and what to do.
            pub const fn describe(self) -> (&'static str, &'static str, &'static str) {
                match self { $(Self::$problem => ($code, $text, $advice),)* }
            }
        }
    };
}

problems! {
    NoBackup = "no_backup", "No backup has been made.", "Set `backup.to` in the configuration to a bucket, or to a folder on another disk.";
    OldBackup = "old_backup", "The last backup is too old.", "Check `backup.to` in the configuration, or the scheduled task that runs `rookery admin backup`.";
    BackupFailing = "backup_failing", "The last backup has failed.", "The server tries again by itself. To see the reason, run `rookery admin back-up-now`.";
    LaterBackup = "later_backup", "There is a backup that is newer than this database, so a snapshot may have been put back.", "If so, stop the server and run `rookery admin --offline expire-sessions`. Otherwise, another server uses a copy of this data folder: stop it, and run `rookery admin dismiss-problem later_backup`.";
    RestoredAtStart = "restored_at_start", "The server has started from a backup, so everything that was erased or revoked after that backup is back.", "Repeat those erasures, and disable accounts, remove members and revoke keys again. Then run `rookery admin dismiss-problem restored_at_start`.";
    FilesNotRestored = "files_not_restored", "Uploaded files were missing or damaged in the backup from which the server has started.", "Restore another backup. If the files are lost for good, run `rookery admin dismiss-problem files_not_restored`.";
    ObsoleteBackups = "obsolete_backups", "There are earlier series of backups, which are never removed and still contain erased data.", "Once you no longer need them, delete their folders in `backup.to`: `rookery admin list-backups` shows them. If another server writes there, give it a location of its own.";
    UnencryptedKeys = "unencrypted_keys", "The backups contain unencrypted keys, so whoever reads one can forge access tokens.", "Set `auth.seal_secret_file` in the configuration, and keep a copy of that secret apart from the backups.";
    ScannerIncomplete = "scanner_incomplete", "The virus scanner reports large files as clean without scanning all of them, so only pictures can be uploaded.", "Start clamd with the settings in `deploy/clamd.conf`. The server tests it again within a minute.";
    FailingWebhooks = "failing_webhooks", "Outgoing webhooks are failing.", "Ask their creators to repair the receivers, or switch the webhooks off.";
    ProviderDown = "provider_down", "An identity provider is unreachable or refuses this server, so its users can't sign in.", "Test it in the settings. Its client secret may have expired. Its users' sessions last for 24 more hours at most.";
    OpenRegistration = "open_registration", "Anybody can register with a password, although an identity provider limits who may enter.", "In the settings, allow registration only by invitation, or require single sign-on.";
    SsoUnenforced = "sso_unenforced", "Single sign-on is required, but no identity provider is configured.", "Configure the provider again, or switch the requirement off. `rookery admin sign-in-link` lets an administrator in.";
    ProviderRemoved = "provider_removed", "Accounts are linked to an identity provider that is no longer configured, so their users can't sign in.", "Configure the provider again, or unlink or disable these accounts.";
    WorkingSecrets = "working_secrets", "Users who are disabled or erased have secrets of integrations that a hand-over has kept.", "Renew the URLs of the incoming webhooks. Revoke the old tokens of the bots, and switch the outgoing webhooks and commands off.";
    ExpiryBegins = "expiry_begins", "A week after the update was finalised, all messages beyond the limit of age will be removed, also those that quiet rooms have kept so far.", "To keep them, raise `retention.max_age_days` or the limits of single rooms before then. `rookery admin retain` prints the time.";
    Unreachable = "server_unreachable", "The server does not answer.", "Check that it runs, and that the other servers can reach it.";
    Outdated = "outdated_server", "The server runs the previous release.", "Update it.";
    OldServerVanished = "old_server_vanished", "The server vanished while it ran the previous release, so the update can't be finalised.", "Start it with this version, or make sure that it has stopped and run `rookery admin confirm-stopped NAME`.";
    UpdatePending = "update_pending", "The update is not finalised, so some new features are waiting.", "That happens automatically once all servers have run this version for a while. Once no older server is left, you can also run `rookery admin finalise-update`.";
    UpdateHeld = "update_held", "The update is held back, so some new features are waiting.", "Once you no longer need the way back, run `rookery admin finalise-update`.";
    DiskFull = "disk_full", "A disk is almost full.", "Enlarge it, or set a retention for large rooms.";
    JobBacklog = "job_backlog", "Background jobs are overdue or have failed.", "They are repeated automatically. If this lasts, look at the server's errors and at the database.";
    MailFailing = "mail_failing", "The last mail could not be sent.", "Send a test mail to see the reason, and check the section `mail` of the configuration.";
    MailDropped = "mail_dropped", "Mails were given up in the last 24 hours.", "Check the mail server. Users have to ask for their links again, and invitations have to be sent again.";
    NotificationsDropped = "notifications_dropped", "Push notifications were given up in the last 24 hours.", "The server's log has the reason. The messages are still unread for their recipients.";
    ClockUntrusted = "clock_untrusted", "The clock has jumped ahead, so nothing is deleted for its age.", "Check the server's clock, and run `rookery admin confirm-time` with today's date.";
}

impl ClusterHealth {
    /// The problems, each with the name of the server that has it.
    pub fn problems(&self, has_failing_webhooks: bool, now: Millis) -> Vec<(Problem, Option<&str>)> {
        let max_backup_age = self.backup_interval.map_or(OLD_BACKUP, |interval| 2 * interval);
        let general = [
            (Problem::NoBackup, self.is_embedded && self.last_backup.is_none()),
            (Problem::OldBackup, self.last_backup.is_some_and(|at| at + max_backup_age < now)),
            (Problem::BackupFailing, self.is_backup_failing),
            (Problem::LaterBackup, self.has_later_backup),
            (Problem::RestoredAtStart, self.was_restored_at_start),
            (Problem::FilesNotRestored, self.lacks_restored_files),
            (Problem::ObsoleteBackups, self.has_obsolete_backups),
            (Problem::UnencryptedKeys, self.backs_up_unencrypted_keys),
            (Problem::FailingWebhooks, has_failing_webhooks),
            (Problem::ProviderDown, !self.providers_down.is_empty()),
            (Problem::OpenRegistration, self.is_open_beside_provider),
            (Problem::SsoUnenforced, self.is_sso_unenforced),
            (Problem::ProviderRemoved, !self.accounts_without_provider.is_empty()),
            (Problem::WorkingSecrets, self.has_working_secrets),
            (Problem::ExpiryBegins, self.expiry_begins_at.is_some()),
            (
                Problem::UpdatePending,
                matches!(self.update.state, UpdateState::Blocked | UpdateState::Waiting),
            ),
            (Problem::UpdateHeld, self.update.state == UpdateState::Held),
        ];
        let of_servers = self.servers.iter().flat_map(|server| {
            server.problems().into_iter().map(|problem| (problem, server.name.as_deref()))
        });
        let vanished =
            self.update.vanished_servers.iter().map(|name| (Problem::OldServerVanished, Some(name.as_str())));
        of_servers
            .chain(vanished)
            .chain(present(general).into_iter().map(|problem| (problem, None)))
            .collect()
    }
}

impl ServerHealth {
    fn problems(&self) -> Vec<Problem> {
        let Some(report) = &self.report else {
            return vec![Problem::Unreachable];
        };
        present([
            (Problem::Outdated, self.is_outdated),
            (
                Problem::DiskFull,
                report.disks.iter().any(|disk| disk.free_bytes < AMPLE_BYTES.min(disk.size_bytes / 10)),
            ),
            (Problem::JobBacklog, report.job_backlog > 0),
            (Problem::MailFailing, report.is_mail_failing),
            (Problem::MailDropped, report.has_dropped_mail),
            (Problem::NotificationsDropped, report.has_dropped_notifications),
            (Problem::ClockUntrusted, report.is_clock_ahead),
            (Problem::ScannerIncomplete, report.scanner_passes_unscanned),
        ])
    }
}

fn present<const N: usize>(checks: [(Problem, bool); N]) -> Vec<Problem> {
    checks.into_iter().filter_map(|(problem, is_present)| is_present.then_some(problem)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(name: &str, report: Option<ServerReport>) -> ServerHealth {
        ServerHealth { name: Some(name.into()), report, ..ServerHealth::default() }
    }

    fn with_disk(free_gib: u64, size_gib: u64) -> Option<ServerReport> {
        let disks =
            vec![Disk { folder: "store".into(), free_bytes: free_gib << 30, size_bytes: size_gib << 30 }];
        Some(ServerReport { disks, ..ServerReport::default() })
    }

    #[test]
    fn the_report_of_a_server_of_0_4_0_is_written_as_it_was_read() {
        let sent = include_str!("../../fixtures/server-report.json");
        let report: ServerReport = serde_json::from_str(sent).unwrap();
        let written = serde_json::to_value(report).unwrap();
        // Later versions may add fields, which 0.4.0 ignores.
        for (field, value) in serde_json::from_str::<serde_json::Map<_, _>>(sent).unwrap() {
            assert_eq!(written[&field], value, "{field}");
        }
    }

    #[test]
    fn each_problem_names_its_server() {
        let troubled = ServerReport {
            job_backlog: 1,
            is_clock_ahead: true,
            is_mail_failing: true,
            has_dropped_mail: true,
            has_dropped_notifications: true,
            ..ServerReport::default()
        };
        let servers = vec![
            server("full", with_disk(9, 100)),
            server("huge", with_disk(90, 1_000)),
            server("silent", None),
            ServerHealth { is_outdated: true, ..server("old", with_disk(50, 100)) },
            server("troubled", Some(troubled)),
        ];
        let expected = [
            (Problem::DiskFull, Some("full")),
            (Problem::Unreachable, Some("silent")),
            (Problem::Outdated, Some("old")),
            (Problem::JobBacklog, Some("troubled")),
            (Problem::MailFailing, Some("troubled")),
            (Problem::MailDropped, Some("troubled")),
            (Problem::NotificationsDropped, Some("troubled")),
            (Problem::ClockUntrusted, Some("troubled")),
            (Problem::FailingWebhooks, None),
        ];
        assert_eq!(ClusterHealth { servers, ..ClusterHealth::default() }.problems(true, 0), expected);
    }

    #[test]
    fn the_embedded_database_needs_a_backup_from_the_last_week() {
        let health =
            |last_backup| ClusterHealth { is_embedded: true, last_backup, ..ClusterHealth::default() };
        assert_eq!(health(None).problems(false, 0), [(Problem::NoBackup, None)]);
        assert_eq!(health(Some(0)).problems(false, OLD_BACKUP), []);
        assert_eq!(health(Some(0)).problems(false, OLD_BACKUP + 1), [(Problem::OldBackup, None)]);
    }

    #[test]
    fn a_scheduled_backup_is_too_old_after_two_intervals() {
        let health =
            ClusterHealth { last_backup: Some(0), backup_interval: Some(50), ..ClusterHealth::default() };
        assert_eq!(health.problems(false, 100), []);
        assert_eq!(health.problems(false, 101), [(Problem::OldBackup, None)]);
    }
}
