//! Health checks for orchestrators and load balancers, and the choice of a server for a client.

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use gateway::request::SOCKET_PATH;
use http::StatusCode;

use crate::{
    advice::Advice,
    context::{Rest, Routes},
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(live), Access::of(Permission::Anyone))
        .add(route!(ready), Access::of(Permission::Anyone))
        .add(route!(started), Access::of(Permission::Anyone))
        .add(route!(gateway), Access::of(Permission::Anyone))
}

/// Check that the process is alive.
#[utoipa::path(get, path = "/healthz/live", tag = "health", operation_id = "check_liveness",
    responses((status = 200, description = "Alive")), security(()))]
async fn live() -> Response {
    health(true)
}

/// Check that this server takes clients and requests.
#[utoipa::path(get, path = "/healthz/ready", tag = "health", operation_id = "check_readiness",
    responses((status = 200, description = "Ready"), (status = 503, description = "Not ready")),
    security(()))]
async fn ready(State(rest): State<Rest>) -> Response {
    health(rest.health.is_ready())
}

/// Check that this server has finished its start.
#[utoipa::path(get, path = "/healthz/started", tag = "health", operation_id = "check_startup",
    responses((status = 200, description = "Started"), (status = 503, description = "Still starting")),
    security(()))]
async fn started(State(rest): State<Rest>) -> Response {
    health(rest.health.is_started())
}

fn health(ok: bool) -> Response {
    let status = if ok { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, Json(serde_json::json!({ "ok": ok }))).into_response()
}

/// Get the WebSocket URL to connect to.
///
/// Ask again before each connection: every answer places one client.
#[utoipa::path(get, path = "/v1/gateway", tag = "gateway", operation_id = "get_gateway",
    responses((status = 200, body = Advice)), security(()))]
async fn gateway(State(rest): State<Rest>) -> Json<Advice> {
    let own = || Advice { url: rest.settings.path_prefix().to_owned() + SOCKET_PATH, nodes: 1 };
    Json((rest.advise)().unwrap_or_else(own))
}
