//! The name, logo and colour of the server.

use axum::{Json, extract::State};

use crate::{
    context::{Rest, Routes},
    problem::Problem,
    routes::{Access, Permission, route},
    server_views::ServerInfo,
};

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(show), Access::of(Permission::Anyone))
}

/// Get the name, logo and colour of this server.
#[utoipa::path(get, path = "/v1/server", tag = "accounts", operation_id = "get_server",
    responses((status = 200, body = ServerInfo)), security(()))]
async fn show(State(rest): State<Rest>) -> Result<Json<ServerInfo>, Problem> {
    Ok(Json(ServerInfo::from(&rest.operations.server_rights.settings().await?)))
}
