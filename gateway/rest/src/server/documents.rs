//! The OpenAPI and AsyncAPI documents, and the public keys that verify access tokens.

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use http::header;
use utoipa::{
    Modify, OpenApi,
    openapi::{
        self,
        security::{ApiKey, ApiKeyValue, HttpAuthScheme, HttpBuilder, SecurityScheme},
    },
};

use crate::{
    accounts::cookies,
    context::{Rest, Routes},
    message_schema::{HookMessage, HookVerdict, MessageBody},
    problem,
    routes::{Access, Permission, route},
};

const ASYNCAPI: &str = include_str!("../../../../docs/asyncapi.yaml");

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(openapi_json), Access::of(Permission::Anyone).compressed())
        .add(route!(asyncapi), Access::of(Permission::Anyone))
        .add(route!(jwks), Access::of(Permission::Anyone))
}

/// The document without its paths, which the routes add.
#[derive(OpenApi)]
#[openapi(
    info(title = "Rookery", description = "The REST API of Rookery. /v1/asyncapi.yaml describes the WebSocket API.",
        license(name = "Apache-2.0", identifier = "Apache-2.0")),
    components(schemas(problem::Details, MessageBody, HookMessage, HookVerdict)),
    security(("access_token" = [])),
    modifiers(&Schemes),
    tags(
        (name = "accounts", description = "Your own account"),
        (name = "sessions", description = "Sign in, sign out, refresh tokens"),
        (name = "sign-in", description = "Single sign-on, second factors and device codes"),
        (name = "users", description = "Other users, and blocking them"),
        (name = "rooms", description = "Create, find and change rooms"),
        (name = "members", description = "Join and leave rooms, manage their members"),
        (name = "entries", description = "Read and write the messages of a room"),
        (name = "threads", description = "Replies beside the room"),
        (name = "reports", description = "Report messages, and review reports"),
        (name = "files", description = "Upload files, send and open them; pictures of users and rooms"),
        (name = "invites", description = "Invitation links"),
        (name = "notifications", description = "What you are notified of, and in which browsers"),
        (name = "search", description = "Find messages"),
        (name = "encryption", description = "Keys and commits of encrypted rooms, which the SDKs manage. Binary values are Base64"),
        (name = "bots", description = "Accounts and tokens of programs; answering each message once"),
        (name = "webhooks", description = "Messages from other programs, and entries for them"),
        (name = "commands", description = "Commands such as /deploy, which other programs answer"),
        (name = "previews", description = "Previews of links"),
        (name = "team", description = "The meeting service for calls, user groups and custom emoji"),
        (name = "backends", description = "Users, rooms, messages and the feed of another product, for its backend. Ids in these paths are the product's own"),
        (name = "administration", description = "Users, invitations, rooms, settings and health, for administrators of this server"),
        (name = "activity", description = "The activity log, for administrators of this server"),
        (name = "gateway", description = "Where to open a WebSocket"),
        (name = "documents", description = "API documents and public keys"),
        (name = "health", description = "Health checks of this server"),
    )
)]
pub(crate) struct Api;

struct Schemes;

impl Modify for Schemes {
    fn modify(&self, api: &mut openapi::OpenApi) {
        let components = api.components.get_or_insert_default();
        let token = HttpBuilder::new().scheme(HttpAuthScheme::Bearer).bearer_format("JWT").build();
        components.add_security_scheme("access_token", SecurityScheme::Http(token));
        let key = HttpBuilder::new()
            .scheme(HttpAuthScheme::Bearer)
            .description(Some("The API key of a backend"))
            .build();
        components.add_security_scheme("api_key", SecurityScheme::Http(key));
        let cookie = SecurityScheme::ApiKey(ApiKey::Cookie(ApiKeyValue::new(cookies::REFRESH)));
        components.add_security_scheme("refresh_cookie", cookie);
    }
}

/// Get this OpenAPI document.
#[utoipa::path(get, path = "/v1/openapi.json", tag = "documents", operation_id = "get_openapi_document",
    responses((status = 200, description = "This document", body = serde_json::Value)),
    security(()))]
async fn openapi_json(State(rest): State<Rest>) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], rest.openapi.clone()).into_response()
}

/// Get the AsyncAPI document of the WebSocket API.
#[utoipa::path(get, path = "/v1/asyncapi.yaml", tag = "documents", operation_id = "get_asyncapi_document",
    responses((status = 200, description = "The document", body = String, content_type = "application/yaml")),
    security(()))]
async fn asyncapi() -> Response {
    ([(header::CONTENT_TYPE, "application/yaml")], ASYNCAPI).into_response()
}

/// Get the public keys that verify access tokens.
#[utoipa::path(get, path = "/.well-known/jwks.json", tag = "documents", operation_id = "get_public_keys",
    responses((status = 200, description = "A JSON Web Key Set (RFC 7517)", body = serde_json::Value)),
    security(()))]
async fn jwks(State(rest): State<Rest>) -> Json<serde_json::Value> {
    Json(rest.credentials.jwks())
}
