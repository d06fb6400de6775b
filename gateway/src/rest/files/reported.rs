//! The files of a reported encrypted message, for the administrators of the server.

use std::collections::BTreeSet;

use axum::{Json as Answer, extract::State};
use operations::{SignedIn, file_service::addresses::Size};
use protocol::{Entry, FileId, Millis, RoomId, Seq, files::MAX_FILES};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::files::FileState;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::rest::{
    context::{Rest, Routes},
    extract::Path,
    problem::Problem,
    routes::{Access, Permission},
};

/// Most files that are listed: those of the oldest versions.
const LISTED: usize = 100;

pub(super) fn routes() -> Routes {
    Routes::default().add(routes!(list), Access::of(Permission::Administrator))
}

/// The files of a report.
#[derive(Serialize, ToSchema)]
struct ReportedFileList {
    /// At most 100, from the oldest version on.
    items: Vec<ReportedFile>,
}

/// A file that a report has the key of.
#[derive(Serialize, ToSchema)]
struct ReportedFile {
    /// Its descriptor with its key, as the author has signed it. Check the type of each field.
    #[schema(value_type = Object)]
    file: Value,
    /// Its encrypted bytes: a path on this server, or a whole URL.
    url: String,
    /// When the address ends, in milliseconds since 1970.
    expires_at: Millis,
}

/// List the files of a reported encrypted message, while its report is open. They are deleted with the message.
#[utoipa::path(get, path = "/v1/reports/{room}/{seq}/files", tag = "reports", operation_id = "list_reported_files",
    params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 200, body = ReportedFileList)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((room, seq)): Path<(RoomId, Seq)>,
) -> Result<Answer<ReportedFileList>, Problem> {
    let versions = rest.reported_versions(caller.into(), room, seq).await?;
    let Some(author) = versions.first().map(|version| version.from).filter(|_| !rest.files.is_off()) else {
        return Ok(Answer(ReportedFileList { items: Vec::new() }));
    };
    let (files, mut seen) = (rest.file_service()?, BTreeSet::new());
    let described = versions.iter().flat_map(descriptors).filter(|(id, _)| seen.insert(*id));
    let (ids, descriptors): (Vec<FileId>, Vec<Value>) = described.take(LISTED).unzip();
    let records = files.store.files(&ids).await?;
    let items = descriptors.into_iter().zip(records).filter_map(|(file, record)| {
        // An author can name any id, but a message shows only the author's files of its room.
        let record = record.filter(|record| (record.room, record.user) == (room, author))?;
        let FileState::Ready(_) = record.state else { return None };
        let (path, expires_at) =
            files.addresses.path(record.file, Size::Original, &record.name, caller.user, rest.clock.now());
        Some(ReportedFile { file, url: format!("{}{path}", rest.settings.files_prefix()), expires_at })
    });
    Ok(Answer(ReportedFileList { items: items.collect() }))
}

fn descriptors(version: &Entry) -> Vec<(FileId, Value)> {
    #[derive(Deserialize)]
    struct Files {
        files: Vec<Value>,
    }
    let found = version.body.as_ref().and_then(|body| body.parse::<Files>().ok());
    let files = found.into_iter().flat_map(|Files { files }| files).take(MAX_FILES);
    files.filter_map(|file| Some((FileId::deserialize(&file["id"]).ok()?, file))).collect()
}
