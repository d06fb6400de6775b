//! Users download their own profile, messages and files.

use axum::{
    Json as Answer,
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
};
use http::header;
use operations::SignedIn;
use serde::Serialize;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{AnonymousClient, Path},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(create), Access::of(Permission::SignedIn).for_guests())
        .add(route!(download), Access::of(Permission::Proof).transfer())
}

/// Where your archive is.
#[derive(Serialize, ToSchema)]
struct ExportLink {
    /// A path on this server. It works once, within 5 minutes, and without an access token.
    url: String,
}

/// Get a link to an archive of your profile, messages and files. You can get three at once, and then one an hour.
#[utoipa::path(post, path = "/v1/me/export", tag = "accounts", operation_id = "create_export",
    responses((status = 200, body = ExportLink)))]
async fn create(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<ExportLink>, Problem> {
    Ok(Answer(ExportLink { url: format!("/v1/exports/{}", rest.archives.create_download(caller).await?) }))
}

/// Download the archive of an export by its link. Its file `left-out.json` says what it lacks, such as encrypted messages.
#[utoipa::path(get, path = "/v1/exports/{token}", tag = "accounts", operation_id = "download_export",
    params(("token" = String, Path)),
    responses((status = 200, description = "A zip archive", body = inline(schema::Binary), content_type = "application/octet-stream")),
    security(()))]
async fn download(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Path(token): Path<String>,
) -> Result<Response, Problem> {
    let archive = rest.operations.archives.download(address, &token, &rest.files).await?;
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"rookery-export.zip\""),
        (header::CACHE_CONTROL, "no-store"),
    ];
    Ok((headers, Body::from_stream(archive)).into_response())
}
