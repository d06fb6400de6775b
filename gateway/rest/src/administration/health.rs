//! How the servers are doing.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{
    SignedIn,
    administration::{
        problems as health,
        problems::{Disk, LoggedError, ServerHealth, ServerReport, UpdateState, UpdateStatus},
    },
};
use protocol::Millis;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::integrations::{self, IntegrationView, WorkingSecretView};
use crate::{
    context::{Rest, Routes},
    extract::Json,
    problem::Problem,
    routes::{Access, Permission, route},
    views::Profile,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(show), Access::of(Permission::Administrator).unqueued())
        .add(route!(test_mail), Access::of(Permission::Administrator))
}

/// The state of the installation.
#[derive(Serialize, ToSchema)]
struct ClusterHealth {
    /// The version of the server that answers.
    version: &'static str,
    /// `sqlite` or `cql`.
    database: &'static str,
    /// When the last backup has succeeded, in milliseconds since 1970. Only for SQLite.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_backup: Option<Millis>,
    /// The most jobs that one server knows to be overdue, or to wait for another attempt.
    job_backlog: u64,
    /// The outgoing webhooks whose last attempt has failed.
    failing_webhooks: Vec<IntegrationView>,
    /// The labels of the identity providers that are down.
    providers_down: Vec<String>,
    /// The first 100 enabled accounts whose identity providers are no longer configured.
    accounts_without_provider: Vec<Profile>,
    /// The secrets that still work of users who are disabled, erased, or removed from their room.
    working_secrets: Vec<WorkingSecretView>,
    /// Whether a mail server is configured.
    mail: bool,
    /// The servers, by name.
    servers: Vec<ServerState>,
    /// What needs attention.
    problems: Vec<HealthProblem>,
    /// The update from the previous release.
    update: ClusterUpdate,
}

/// How far the update from the previous release has come.
#[derive(Serialize, ToSchema)]
struct ClusterUpdate {
    /// `finalised`, `blocked` by older servers, `waiting` for the automatic finalisation, `held` by the operator, or `unknown`.
    #[schema(value_type = String)]
    state: UpdateState,
    /// The servers that run an earlier release.
    old_servers: Vec<String>,
    /// The servers that ran an earlier release and vanished without leaving.
    vanished_servers: Vec<String>,
    /// While it is `waiting`: the most seconds until it is finalised.
    #[serde(skip_serializing_if = "Option::is_none")]
    finalises_in_s: Option<u64>,
}

/// One server.
#[derive(Serialize, ToSchema)]
struct ServerState {
    /// Its name. Absent outside a cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    /// Whether it is the one that answers.
    this: bool,
    /// Its state in the cluster, such as `ready`, `draining` or `lost`.
    state: &'static str,
    /// The version of its program. Empty if it is lost.
    version: String,
    /// Its active rooms.
    rooms: u64,
    /// Its WebSocket connections.
    connections: u64,
    /// Whether it has sent its disks and errors.
    answered: bool,
    /// The file systems that it writes to.
    disks: Vec<ServerDisk>,
    /// Its last 50 kinds of warnings and errors, the newest first.
    errors: Vec<ServerError>,
}

/// A file system.
#[derive(Serialize, ToSchema)]
struct ServerDisk {
    /// `store` for the data folder, or `files`.
    folder: String,
    /// What can still be written.
    free_bytes: u64,
    /// Its size.
    size_bytes: u64,
}

/// What one log statement has reported. The server's log has the details.
#[derive(Serialize, ToSchema)]
struct ServerError {
    /// `error` or `warning`.
    level: &'static str,
    /// The message.
    message: String,
    /// The place in the code.
    source: String,
    /// How often since the server has started.
    times: u64,
    /// When last, in milliseconds since 1970.
    at: Millis,
}

/// Something that needs attention.
#[derive(Serialize, ToSchema)]
struct HealthProblem {
    /// Which problem it is, such as `no_backup`. Later versions may add codes.
    code: &'static str,
    /// The name of the server that has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    server: Option<String>,
    /// What is wrong, in English.
    text: &'static str,
    /// What to do, in English.
    advice: &'static str,
}

/// The recipient of a test mail.
#[derive(Deserialize, ToSchema)]
struct TestMail {
    /// An e-mail address.
    to: String,
}

impl From<ServerHealth> for ServerState {
    fn from(
        ServerHealth { name, is_this, state, version, rooms, connections, report, .. }: ServerHealth,
    ) -> Self {
        let (answered, ServerReport { disks, errors, .. }) = (report.is_some(), report.unwrap_or_default());
        let disk = |Disk { folder, free_bytes, size_bytes }| ServerDisk { folder, free_bytes, size_bytes };
        let error = |LoggedError { is_error, message, source, times, at }| ServerError {
            level: if is_error { "error" } else { "warning" },
            message,
            source,
            times,
            at,
        };
        let (disks, errors) =
            (disks.into_iter().map(disk).collect(), errors.into_iter().map(error).collect());
        Self { name, this: is_this, state, version, rooms, connections, answered, disks, errors }
    }
}

/// Get the state of all servers, and what needs attention.
#[utoipa::path(get, path = "/v1/admin/health", tag = "administration", operation_id = "get_cluster_health",
    responses((status = 200, body = ClusterHealth)))]
async fn show(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<ClusterHealth>, Problem> {
    let (cluster, failing, secrets) = rest.administration.cluster_health(caller.into()).await?;
    let problem = |(problem, server): (health::Problem, Option<&str>)| {
        let (code, text, advice) = problem.describe();
        HealthProblem { code, server: server.map(str::to_owned), text, advice }
    };
    let problems = cluster.problems(!failing.is_empty(), rest.clock.now()).into_iter().map(problem).collect();
    let backlogs = cluster.servers.iter().filter_map(|server| Some(server.report.as_ref()?.job_backlog));
    let job_backlog = backlogs.max().unwrap_or(0);
    let accounts = rest.directory.accounts(&cluster.accounts_without_provider).await?;
    let UpdateStatus { state, old_servers, vanished_servers, finalises_in_s } = cluster.update;
    Ok(Answer(ClusterHealth {
        version: env!("CARGO_PKG_VERSION"),
        database: if cluster.is_embedded { "sqlite" } else { "cql" },
        last_backup: cluster.last_backup,
        job_backlog,
        failing_webhooks: integrations::views(&rest, failing).await?,
        providers_down: cluster.providers_down,
        accounts_without_provider: accounts.into_iter().map(Profile::from).collect(),
        working_secrets: integrations::secret_views(&rest, secrets).await?,
        mail: rest.mailer.is_some(),
        servers: cluster.servers.into_iter().map(ServerState::from).collect(),
        problems,
        update: ClusterUpdate { state, old_servers, vanished_servers, finalises_in_s },
    }))
}

/// Send a test mail, and wait until the mail server has accepted it. Otherwise the answer is `conflict`, with the reason.
#[utoipa::path(post, path = "/v1/admin/test-mail", tag = "administration", operation_id = "send_test_mail",
    request_body = TestMail, responses((status = 204)))]
async fn test_mail(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<TestMail>,
) -> Result<StatusCode, Problem> {
    rest.administration.send_test_mail(caller.into(), &request.to).await?;
    Ok(StatusCode::NO_CONTENT)
}
