//! The name, logo and colour of the server.

use axum::{Json, extract::State};
use utoipa_axum::routes;

use crate::rest::{
    context::{Rest, Routes},
    problem::Problem,
    routes::{Access, Permission},
    server_views::ServerInfo,
};

pub(super) fn routes() -> Routes {
    Routes::default().add(routes!(show), Access::of(Permission::Anyone))
}

/// Get the name, logo and colour of this server.
#[utoipa::path(get, path = "/v1/server", tag = "accounts", operation_id = "get_server",
    responses((status = 200, body = ServerInfo)), security(()))]
async fn show(State(rest): State<Rest>) -> Result<Json<ServerInfo>, Problem> {
    Ok(Json(ServerInfo::from(&rest.operations.settings().await?)))
}
