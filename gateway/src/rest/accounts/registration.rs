//! Who may create an account.

use axum::{Json, extract::State};
use operations::Registration;
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::rest::{
    context::{Rest, Routes},
    routes::{Access, Permission},
    schema,
};

/// How to get an account.
#[derive(Serialize, ToSchema)]
struct RegistrationInfo {
    /// `open`: everybody can create an account; `invited`: with an invitation link; `closed`: only administrators.
    #[schema(value_type = schema::RegistrationMode)]
    registration: Registration,
    /// Whether this server sends mail, so that people can reset a forgotten password.
    mail: bool,
}

pub(super) fn routes() -> Routes {
    Routes::default().add(routes!(registration), Access::of(Permission::Anyone))
}

/// Get who may create an account on this server, and whether it sends mail.
#[utoipa::path(get, path = "/v1/registration", tag = "accounts", operation_id = "get_registration",
    responses((status = 200, body = RegistrationInfo)), security(()))]
async fn registration(State(rest): State<Rest>) -> Json<RegistrationInfo> {
    Json(RegistrationInfo { registration: rest.policy.registration, mail: rest.mailer.is_some() })
}
