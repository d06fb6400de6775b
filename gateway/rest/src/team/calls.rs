//! The meeting service. The server never contacts it.

use axum::{Json as Answer, extract::State};
use serde::Serialize;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(show), Access::of(Permission::SignedIn).for_guests())
}

/// Where calls take place.
#[derive(Serialize, ToSchema)]
struct CallService {
    /// The URL of a call, with `{room}` in place of its name. Absent until an administrator sets it.
    #[serde(skip_serializing_if = "Option::is_none")]
    call_url: Option<String>,
}

/// Get the meeting service for calls.
#[utoipa::path(get, path = "/v1/call-service", tag = "team", operation_id = "get_call_service",
    responses((status = 200, body = CallService)))]
async fn show(State(rest): State<Rest>) -> Result<Answer<CallService>, Problem> {
    Ok(Answer(CallService { call_url: rest.operations.server_rights.settings().await?.call_url }))
}
