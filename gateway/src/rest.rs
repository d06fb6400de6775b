//! The REST API: accounts, sessions, rooms, members and history. Each file has the routes of one topic.
//!
//! In reading order:
//!
//! * [`routes`]: all routes and their permissions; [`scopes`]: those that bots may use;
//! * [`guard`] and [`mod@rates`]: middleware around every request;
//! * [`context`]: what handlers share; [`extract`] and [`validate`]: their input; [`views`],
//!   [`file_descriptor`] and [`problem`]: their output;
//! * [`accounts`] (with [`registration`]), [`sessions`] (with [`cookies`] and [`origin`]), [`users`];
//! * [`emails`] and [`password_reset`], with [`mail_links`]; [`digests`]; [`preferences`];
//! * [`rooms`] (with [`access`]), [`members`], [`entries`], [`messages`], [`unread`], [`invites`] (with [`strangers`]), [`notifications`];
//! * [`uploads`], [`file_links`], [`downloads`], [`avatars`]: files in messages, and pictures of users and rooms;
//! * [`keys`] and [`room_keys`] (with [`key_schema`]): encrypted rooms;
//! * [`mod@search`]: search in messages;
//! * [`bots`] (with [`bot_accounts`] and [`bot_tokens`]), [`answers`], [`feed`]: programs with an account;
//! * [`hooks`] (with [`senders`]), [`outgoing_hooks`], [`commands`] (with [`command_runs`]), [`previews`]: other servers;
//! * [`documents`] (with [`schema`] and [`openapi`]), [`status`] (with [`health`] and [`advice`]);
//! * [`audit`] writes the activity log, and [`activity`] reads it.
//!
//! ```text
//!   request ─▶ CORS ─ rate by address ─ deadline ─▶ route ─ authentication ─ rate by user ─▶ handler
//!                                                                                               │
//!                                                                       store · rooms · users ◀─┘
//! ```

use std::sync::{Arc, LazyLock};

use axum::{
    Router,
    extract::{DefaultBodyLimit, State},
    middleware::from_fn_with_state,
    response::{IntoResponse, Redirect, Response},
};
use http::{HeaderName, HeaderValue, Method, StatusCode, header};
use protocol::{ErrorCode, limits};
use tower_http::cors::CorsLayer;
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use self::{
    context::{Rest, RestContext, Routes},
    documents::Api,
    problem::Problem,
    rates::RateLimiters,
    routes::Route,
};
use crate::web::{self, Sources};

mod accounts;
mod activity;
pub mod advice;
mod answers;
mod avatars;
mod bans;
mod bot_tokens;
mod bots;
mod command_runs;
mod commands;
mod context;
mod cookies;
mod digests;
mod documents;
mod downloads;
mod emails;
mod entries;
mod extract;
mod feed;
mod file_descriptor;
mod file_links;
mod followed_threads;
mod groups;
mod guard;
pub mod health;
mod hooks;
mod invites;
mod key_schema;
mod keys;
mod members;
mod messages;
mod notifications;
mod openapi;
mod origin;
mod outgoing_hooks;
mod password_reset;
mod pins;
mod preferences;
mod previews;
pub(crate) mod problem;
mod rates;
mod registration;
mod reports;
mod room_keys;
mod rooms;
pub mod routes;
mod schema;
mod search;
pub(crate) mod senders;
mod sessions;
pub mod settings;
mod status;
mod strangers;
mod threads;
mod unread;
mod uploads;
mod users;
mod views;

pub use advice::{Advice, ConnectAdvice, Sockets};
pub use context::{MessageSearch, RestParts};
pub use health::Health;
pub use settings::{RestSettings, split_url};

/// The REST API and the web client, for the listener.
pub fn router(parts: RestParts) -> Router {
    let prefix = parts.settings.path_prefix().to_owned();
    let openapi = LazyLock::new(Box::new(move || openapi_document(&prefix)) as _);
    let cors = cors(&parts);
    let Routes { router, routes } = all_routes();
    let rest = Rest::new(RestContext {
        routes,
        rates: RateLimiters::new(&parts.settings, &parts.clock),
        stranger_limits: store::strangers::StrangerLimits::new(Arc::clone(&parts.store)),
        parts,
        pins: tokio::sync::RwLock::default(),
        reporting: tokio::sync::Mutex::default(),
        conversions: Arc::default(),
        huge_payloads: tokio::sync::Semaphore::new(senders::HUGE_PAYLOADS),
        openapi,
    });
    let routes = Router::from(router)
        .route_layer(from_fn_with_state(rest.clone(), guard::authenticate))
        .route_layer(from_fn_with_state(rest.clone(), guard::observe))
        .method_not_allowed_fallback(method_not_allowed)
        .layer(DefaultBodyLimit::max(limits::FRAME_BYTES))
        .layer(from_fn_with_state(rest.clone(), guard::limit_time))
        .layer(from_fn_with_state(rest.clone(), guard::throttle))
        .fallback(web_client);
    let routes = match cors {
        Some(cors) => routes.layer(cors),
        None => routes,
    };
    routes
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
        .merge(status::routes())
        .merge(documents::routes())
        .merge(accounts::routes())
        .merge(registration::routes())
        .merge(emails::routes())
        .merge(password_reset::routes())
        .merge(digests::routes())
        .merge(preferences::routes())
        .merge(sessions::routes())
        .merge(users::routes())
        .merge(rooms::routes())
        .merge(groups::routes())
        .merge(members::routes())
        .merge(entries::routes())
        .merge(messages::routes())
        .merge(pins::routes())
        .merge(notifications::routes())
        .merge(unread::routes())
        .merge(invites::routes())
        .merge(reports::routes())
        .merge(followed_threads::routes())
        .merge(threads::routes())
        .merge(uploads::routes())
        .merge(file_links::routes())
        .merge(downloads::routes())
        .merge(avatars::routes())
        .merge(activity::routes())
        .merge(search::routes())
        .merge(bots::routes())
        .merge(bot_tokens::routes())
        .merge(answers::routes())
        .merge(feed::routes())
        .merge(hooks::routes())
        .merge(outgoing_hooks::routes())
        .merge(commands::routes())
        .merge(command_runs::routes())
        .merge(previews::routes())
        .merge(keys::routes())
        .merge(room_keys::routes())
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
    let origins: Vec<_> = origins.filter_map(|origin| HeaderValue::from_str(origin).ok()).collect();
    let methods = [Method::GET, Method::HEAD, Method::POST, Method::PUT, Method::PATCH, Method::DELETE];
    let headers = [
        header::AUTHORIZATION,
        header::CONTENT_TYPE,
        header::RANGE,
        HeaderName::from_static("traceparent"),
        HeaderName::from_static("tracestate"),
    ];
    let shown = [header::RETRY_AFTER, header::CONTENT_RANGE];
    (!origins.is_empty()).then(|| {
        CorsLayer::new()
            .allow_origin(origins)
            .allow_methods(methods)
            .allow_headers(headers.into_iter().chain(uploads::REQUEST_HEADERS).collect::<Vec<_>>())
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
    web::serve(path, &headers, Sources { sockets: &(rest.sockets)(), files })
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
