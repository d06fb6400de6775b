//! The REST API and the files of the web client, as a router for the [`gateway`].
//! Each folder has the handlers of one subject, and each file declares its routes beside its handlers.
//!
//! In reading order:
//!
//! * [`routes`]: how a route is declared, with who may use it; `guard`, `rates` and `compression`: middleware around every request; `senders`: the
//!   same for webhooks;
//! * `context`: what handlers share; `extract`: their input; `views`, `server_views`, `file_descriptor`, `schema` and `problem`: their output;
//! * the handlers: `accounts`, `sign_in`, `rooms`, `messages`, `files`, `encrypted_rooms`, `integrations`, `backends`, `team`, `administration` and `server`;
//! * `streams`: what `integrations` and `backends` share for streamed messages;
//! * `web`: serves the web client;
//! * [`settings`], [`health`] and [`advice`]: what the node provides.
//!
//! ```text
//!   request ─▶ CORS ─ rate by address ─ deadline ─▶ route ─ authentication ─ rate by user ─▶ handler
//!                                                                                               │
//!                                                                                operations ◀───┘
//! ```

use serde_json::json;
use std::{
    collections::HashMap,
    sync::{Arc, LazyLock},
};

use axum::{
    Router,
    extract::{DefaultBodyLimit, State},
    middleware::from_fn_with_state,
    response::{IntoResponse, Redirect, Response},
};
use gateway::{RestViews, admission::AdmissionQueue, origins::is_listed};
use http::{HeaderName, HeaderValue, Method, StatusCode, header};
use protocol::{ErrorCode, limits};
use tower_http::cors::{AllowHeaders, AllowOrigin, CorsLayer};
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use self::{
    context::{Rest, RestContext, Routes},
    files::uploads,
    problem::Problem,
    rates::RateLimiters,
    routes::Route,
    server::{documents::Api, openapi},
    web::{Sources, WebClient},
};

mod accounts;
mod administration;
pub mod advice;
mod backends;
mod compression;
mod context;
mod encrypted_rooms;
mod extract;
mod file_descriptor;
mod files;
mod guard;
pub mod health;
mod integrations;
mod message_schema;
mod messages;
mod problem;
mod rates;
mod rooms;
pub mod routes;
mod schema;
mod senders;
mod server;
mod server_views;
pub mod settings;
mod sign_in;
mod streams;
mod team;
mod timeline_schema;
mod unknown_fields;
mod views;
mod web;

pub use advice::{Advice, ConnectAdvice, Sockets};
pub use context::{MessageSearch, RestParts};
pub use health::Health;
pub use settings::{RestSettings, split_url};
pub use web::Asset;

/// For the gateway, which sends these in the same form as the REST API.
pub const VIEWS: RestViews = RestViews {
    problem: |refusal| Problem::from(refusal).into_response(),
    profile: |store, user, now| Box::pin(views::profile_json(store, user, now)),
    read_profile: |profile| json!(views::Profile::from(profile)),
    room: |operations, room| {
        Box::pin(async move { Ok(json!(rooms::listed::my_room(&operations, room, &HashMap::new()).await?)) })
    },
    inbox_item: |item| json!(messages::inbox::InboxItemView::from(item)),
    thread: |thread| json!(messages::followed_threads::FollowedThreadView::from(thread)),
    draft: |room, draft| json!(messages::drafts::DraftView::new(room, draft)),
    scheduled: |item| json!(messages::scheduled::ScheduledItem::from(item)),
    notifications: |settings, times, now| {
        json!(accounts::notifications::NotificationSettingsView::new(settings, times, now))
    },
};

/// The REST API and the web client, for the listener.
pub fn router(parts: RestParts) -> Router {
    let prefix = parts.settings.path_prefix().to_owned();
    let openapi = LazyLock::new(Box::new(move || openapi_document(&prefix)) as _);
    let cors = cors(&parts);
    let Routes { router, routes } = all_routes();
    let rest = Rest::new(RestContext {
        routes,
        rates: RateLimiters::new(&parts.settings, &parts.clock),
        read_queue: AdmissionQueue::for_reads(
            parts.settings.concurrent_reads,
            parts.settings.read_wait,
            Arc::clone(&parts.read_counters),
        ),
        web_client: WebClient::new(parts.web_assets),
        parts,
        conversions: Arc::default(),
        huge_payloads: tokio::sync::Semaphore::new(senders::HUGE_PAYLOADS),
        running_additions: tokio::sync::Semaphore::new(streams::RUNNING_ADDITIONS).into(),
        openapi,
    });
    let routes = Router::from(router)
        .route_layer(from_fn_with_state(rest.clone(), compression::compress))
        .route_layer(from_fn_with_state(rest.clone(), guard::authenticate))
        .route_layer(from_fn_with_state(rest.clone(), guard::limit_time))
        .route_layer(from_fn_with_state(rest.clone(), guard::observe))
        .method_not_allowed_fallback(method_not_allowed)
        .layer(DefaultBodyLimit::max(limits::FRAME_BYTES))
        .layer(from_fn_with_state(rest.clone(), guard::throttle))
        .fallback(web_client);
    let routes = match cors {
        Some(cors) => routes.layer(cors),
        None => routes,
    };
    let resources = unknown_fields::Resources(routes.clone().with_state(rest.clone()));
    routes
        .layer(axum::Extension(resources))
        .layer(from_fn_with_state(rest.clone(), uploads::describe))
        .layer(axum::middleware::map_response(add_security_headers))
        .layer(from_fn_with_state(rest.clone(), guard::release_connection))
        .with_state(rest)
}

/// All routes except the files of the web client and the WebSocket.
pub fn route_list() -> Vec<Route> {
    all_routes().routes
}

fn all_routes() -> Routes {
    Routes { router: OpenApiRouter::with_openapi(Api::openapi()), routes: Vec::new() }
        .merge(server::routes())
        .merge(accounts::routes())
        .merge(sign_in::routes())
        .merge(rooms::routes())
        .merge(messages::routes())
        .merge(files::routes())
        .merge(encrypted_rooms::routes())
        .merge(integrations::routes())
        .merge(backends::routes())
        .merge(team::routes())
        .merge(administration::routes())
}

fn openapi_document(path_prefix: &str) -> bytes::Bytes {
    let mut api = all_routes().router.into_openapi();
    if !path_prefix.is_empty() {
        api.servers = Some(vec![utoipa::openapi::Server::new(path_prefix)]);
    }
    openapi::finish(&api).to_string().into()
}

/// Lets pages of other origins read responses, if the operator has named any.
fn cors(parts: &RestParts) -> Option<CorsLayer> {
    let settings = &parts.settings;
    // This server's own pages are of another origin than its files.
    let own = settings.files_url.is_some().then(|| split_url(&settings.public_url).0);
    let origins = settings.allowed_origins.iter().map(String::as_str).chain(own);
    let origins: Vec<String> = origins.map(str::to_owned).collect();
    let methods = [Method::GET, Method::HEAD, Method::POST, Method::PUT, Method::PATCH, Method::DELETE];
    let shown = [header::RETRY_AFTER, header::CONTENT_RANGE];
    (!origins.is_empty()).then(|| {
        let is_allowed = move |origin: &HeaderValue, _: &_| {
            origin.to_str().is_ok_and(|origin| is_listed(origin, &origins))
        };
        CorsLayer::new()
            .allow_origin(AllowOrigin::predicate(is_allowed))
            .allow_methods(methods)
            // Each tracing library adds its own headers, and one that is not allowed blocks the whole request.
            .allow_headers(AllowHeaders::mirror_request())
            .expose_headers(shown.into_iter().chain(uploads::RESPONSE_HEADERS).collect::<Vec<_>>())
            .allow_credentials(true)
    })
}

/// Serves the web client where there is no route.
async fn web_client(
    State(rest): State<Rest>,
    method: Method,
    uri: http::Uri,
    headers: http::HeaderMap,
) -> Response {
    let path = uri.path();
    let is_api = ["/v1/", "/healthz/", "/.well-known/"].iter().any(|root| path.starts_with(root));
    if is_api || path == "/v1" {
        return Problem::new(ErrorCode::NotFound, "no such route").into_response();
    }
    if !matches!(method, Method::GET | Method::HEAD) {
        return method_not_allowed().await;
    }
    let prefix = rest.settings.path_prefix();
    if !prefix.is_empty() && path == prefix {
        // The page's files have relative addresses, so it needs the slash at the end.
        return Redirect::temporary(&format!("{path}/")).into_response();
    }
    let files = rest.settings.files_url.as_deref().map(|url| split_url(url).0);
    web::serve(&rest.web_client, path, &headers, Sources { sockets: &(rest.sockets)(), files })
        .unwrap_or_else(|| Problem::new(ErrorCode::NotFound, "no such page").into_response())
}

async fn method_not_allowed() -> Response {
    let problem = Problem::new(ErrorCode::Unsupported, "this route does not support this method");
    problem.with_status(StatusCode::METHOD_NOT_ALLOWED).into_response()
}

/// Adds security headers for browsers, unless the response has its own.
async fn add_security_headers(mut response: Response) -> Response {
    const HEADERS: [(HeaderName, &str); 6] = [
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CONTENT_SECURITY_POLICY, "default-src 'none'; frame-ancestors 'none'"),
        (header::X_FRAME_OPTIONS, "DENY"),
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    for (name, value) in HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}
