//! The files of a reported message, for the administrators of the server.

use axum::{Json as Answer, extract::State};
use operations::{
    SignedIn,
    file_grants::{Basis, Grant},
    file_service::addresses::Size,
};
use protocol::{Millis, RoomId, Seq};
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Path,
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(list), Access::of(Permission::Administrator))
}

/// The files of a report.
#[derive(Serialize, ToSchema)]
struct ReportedFileList {
    /// At most 100, from the oldest version on.
    items: Vec<ReportedFile>,
}

/// A file of a reported message.
#[derive(Serialize, ToSchema)]
struct ReportedFile {
    /// Its descriptor as the author has sent it, with the key if it is encrypted. Check the type of each field.
    #[schema(value_type = Object)]
    file: Value,
    /// Its bytes, as they were uploaded: a path on this server, or a whole URL.
    url: String,
    /// When the address ends, in milliseconds since 1970.
    expires_at: Millis,
}

/// List the files of a reported message, while its report is open. They outlast the message and its room.
#[utoipa::path(get, path = "/v1/reports/{room}/{seq}/files", tag = "reports", operation_id = "list_reported_files",
    params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 200, body = ReportedFileList)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((room, seq)): Path<(RoomId, Seq)>,
) -> Result<Answer<ReportedFileList>, Problem> {
    let kept = rest.reports.reported_files(caller.into(), room, seq).await?;
    if kept.is_empty() || rest.files.is_off() {
        return Ok(Answer(ReportedFileList { items: Vec::new() }));
    }
    let files = rest.file_service()?;
    let grant = Grant::of(caller, Basis::Report);
    let items = kept.into_iter().map(|(file, record)| {
        let (path, expires_at) =
            files.addresses.path(record.file, Size::Original, &record.name, grant, rest.clock.now());
        ReportedFile { file, url: format!("{}{path}", rest.settings.files_prefix()), expires_at }
    });
    Ok(Answer(ReportedFileList { items: items.collect() }))
}
