//! Middleware around every route: authentication, permissions, admission, rate limits, deadlines and tracing.

mod checked;
mod permissions;

use std::{borrow::Cow, net::IpAddr, time::Duration};

use axum::{
    extract::{MatchedPath, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use gateway::{admission::Place, request::UndeclaredProxy};
use http::{HeaderMap, HeaderValue, Method, header};
use operations::{
    backends::BackendCaller,
    credentials::{Credential, Identity, api_keys::is_api_key, refusals::refusal_text},
    rate_limits::network_of,
};
use protocol::{ErrorCode, UserId};
use store::rules::programs::{backends::KeyScope, bots::is_bot};
use tokio::time::timeout;
use tokio_util::task::TaskTracker;
use tracing::Instrument;

pub(crate) use self::checked::{Checked, Item};
use crate::{
    context::Rest,
    extract::{address, bearer, refuse_unread_body},
    problem::{FailureReason, Problem},
    routes,
    routes::{Permission, Route},
    unknown_fields,
};

/// Authenticates the caller, unless the route is open to everybody, and enforces the route's permission.
pub(crate) async fn authenticate(
    State(rest): State<Rest>,
    matched: MatchedPath,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let Some(route) = routes::find(&rest.routes, request.method(), matched.as_str()) else {
        tracing::error!(path = matched.as_str(), "this route has no access rule: its requests are refused");
        return Err(Problem::new(ErrorCode::Internal, "the server has no access rule for this route"));
    };
    if request.extensions().get::<UndeclaredProxy>().is_some() {
        rest.server_rights.note_proxied_request();
    }
    // Held until the handler has responded.
    let _place = match route.access.permission {
        Permission::Anyone | Permission::Proof => None,
        Permission::Backend(scope) => {
            let scopes = [Some(scope), route.access.second_scope];
            let caller =
                admit_backend(&rest, scopes, request.headers(), address(request.extensions())).await?;
            let user = caller.id.system_user();
            request.extensions_mut().insert(caller);
            if route.is_queued() { Some(wait_to_read(&rest, user).await?) } else { None }
        }
        _ => {
            let (identity, place) = admit_user(&rest, route, request.uri().path(), request.headers()).await?;
            request.extensions_mut().insert(identity);
            place
        }
    };
    let request = permissions::enforce(&rest, route.access, request).await?;
    unknown_fields::refuse_unknown_parameters(route, request.uri())?;
    Ok(next.run(refuse_unread_body(route, request).await?).await)
}

async fn admit_user(
    rest: &Rest,
    route: &Route,
    path: &str,
    headers: &HeaderMap,
) -> Result<(Identity, Option<Place>), Problem> {
    let token = bearer(headers)
        .ok_or_else(|| Problem::new(ErrorCode::Unauthenticated, "the access token is missing"))?;
    if is_api_key(token) {
        return Err(Problem::new(ErrorCode::Unauthenticated, "an API key works only under /v1/backend"));
    }
    let proven = rest.credentials.begin_identify(Credential::Token(token)).await.map_err(not_identified)?;
    let place = if route.is_queued() { Some(wait_to_read(rest, proven.user()).await?) } else { None };
    let identity = rest.credentials.finish_identify(proven).await.map_err(not_identified)?;
    let (user, permission) = (identity.user, route.access.permission);
    rest.rates.users.take(&user)?;
    if is_bot(user) {
        route.admit_bot(identity.rights, path)?;
    }
    if identity.rights.is_restricted() {
        route.admit_restricted(user)?;
        if let Some(room) = route.room_in(path) {
            let room =
                room.parse().map_err(|_| Problem::new(ErrorCode::Invalid, "this is no id of a room"))?;
            rest.people.require_own_room(user, room, permission == Permission::Leave).await?;
        }
    }
    Ok((identity, place))
}

/// Refuses as `unavailable`, like a request that has timed out, so that clients of all releases retry.
pub(crate) async fn wait_to_read(rest: &Rest, user: UserId) -> Result<Place, Problem> {
    rest.read_queue.enter(user).await.ok_or_else(|| {
        let pause = rest.read_queue.pause(rest.random.bits());
        Problem::new(ErrorCode::Unavailable, "too many requests wait for the database: try again")
            .retry_after(pause.as_millis() as u64)
    })
}

/// A backend speaks for all its users, so only the limit for its address applies.
async fn admit_backend(
    rest: &Rest,
    scopes: [Option<KeyScope>; 2],
    headers: &HeaderMap,
    address: IpAddr,
) -> Result<BackendCaller, Problem> {
    let text =
        bearer(headers).ok_or_else(|| Problem::new(ErrorCode::Unauthenticated, "the API key is missing"))?;
    let (backend, key) = rest.credentials.identify_backend(text).await?;
    if let Some(scope) = scopes.into_iter().flatten().find(|scope| !key.scopes.contains(scope)) {
        return Err(Problem::new(
            ErrorCode::Forbidden,
            format!("this key lacks the scope `{}`", scope.name()),
        ));
    }
    Ok(BackendCaller { backend: backend.into(), key: key.id, address })
}

fn not_identified(code: ErrorCode) -> Problem {
    let problem = Problem::new(code, refusal_text(code));
    match code {
        ErrorCode::Expired | ErrorCode::Disabled | ErrorCode::Unauthenticated => problem,
        _ => problem.retry_after(1_000),
    }
}

/// Ends kept connections while the server is not ready: the next request may go to another server.
pub(crate) async fn release_connection(State(rest): State<Rest>, request: Request, next: Next) -> Response {
    let mut response = next.run(request).await;
    if !rest.health.is_ready() {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// Limits the rate of requests from one address.
pub(crate) async fn throttle(
    State(rest): State<Rest>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if let Some(token) = gateway::request::sender_token(request.uri().path()).map(Cow::into_owned) {
        return Ok(rest.serve_sender(token, request, next).await);
    }
    rest.rates.addresses.take(&network_of(address(request.extensions())))?;
    Ok(next.run(request).await)
}

/// Limits how long a request may take. Requests that change something run in a task of their own and go on after the
/// deadline: neither it nor a client that disconnects may leave a change half done. Transfers of files have deadlines of their own.
pub(crate) async fn limit_time(State(rest): State<Rest>, request: Request, next: Next) -> Response {
    let matched = request.extensions().get::<MatchedPath>();
    let route = matched.and_then(|matched| routes::find(&rest.routes, request.method(), matched.as_str()));
    if route.is_some_and(|route| route.access.is_transfer) {
        return next.run(request).await;
    }
    let deadline = rest.settings.request_timeout;
    if matches!(*request.method(), Method::GET | Method::HEAD | Method::OPTIONS) {
        read_within(deadline, next.run(request)).await
    } else {
        change_within(deadline, &rest.tasks, next.run(request)).await
    }
}

async fn read_within(deadline: Duration, work: impl Future<Output = Response>) -> Response {
    timeout(deadline, work).await.unwrap_or_else(|_| {
        Problem::new(ErrorCode::Unavailable, "the request took too long: try again")
            .retry_after(1_000)
            .into_response()
    })
}

async fn change_within(
    deadline: Duration,
    tasks: &TaskTracker,
    work: impl Future<Output = Response> + Send + 'static,
) -> Response {
    match timeout(deadline, tasks.spawn(work.in_current_span())).await {
        Ok(Ok(response)) => response,
        Ok(Err(panic)) => Problem::from(panic).into_response(),
        Err(_) => Problem::new(ErrorCode::Unknown, "the request takes too long; it may still take effect")
            .into_response(),
    }
}

/// Traces the request. Query, headers and body are left out, because they hold secrets.
pub(crate) async fn observe(State(rest): State<Rest>, request: Request, next: Next) -> Response {
    // They come every few seconds, and 503 is a normal answer.
    if request.uri().path().starts_with("/healthz/") {
        return next.run(request).await;
    }
    let (method, matched) = (request.method().clone(), request.extensions().get::<MatchedPath>().cloned());
    let route = matched.as_ref().map_or("none", MatchedPath::as_str);
    let span = rest.tracer.request(&telemetry::Request {
        method: method.as_str(),
        route,
        server: &rest.settings.public_url,
        traceparent: request.headers().get("traceparent").and_then(|header| header.to_str().ok()),
    });
    let response = next.run(request).instrument(span.span.clone()).await;
    let status = response.status();
    if status.is_server_error() {
        let reason = response.extensions().get().map(|FailureReason(reason)| &**reason);
        span.span.in_scope(
            || tracing::warn!(%method, route, status = status.as_u16(), reason, "a request failed"),
        );
    }
    span.answered(status.as_u16());
    response
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use http::StatusCode;
    use tokio::sync::oneshot;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(30);

    #[tokio::test(start_paused = true)]
    async fn reading_ends_at_the_deadline() {
        let response = read_within(DEADLINE, pending()).await;
        assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
    }

    #[tokio::test(start_paused = true)]
    async fn a_change_goes_on_after_the_deadline_and_the_response_says_so() {
        let tasks = TaskTracker::new();
        let (go_on, wait) = oneshot::channel::<()>();
        let (done, is_done) = oneshot::channel();
        let work = async move {
            _ = wait.await;
            _ = done.send(());
            StatusCode::OK.into_response()
        };
        let response = change_within(DEADLINE, &tasks, work).await;
        assert_eq!(response.status(), StatusCode::INTERNAL_SERVER_ERROR, "unknown");
        go_on.send(()).unwrap();
        assert_eq!(is_done.await, Ok(()));
    }

    #[tokio::test]
    async fn a_panic_is_an_internal_error() {
        let response = change_within(DEADLINE, &TaskTracker::new(), async { panic!("as asked") }).await;
        assert_eq!(response.status(), StatusCode::INTERNAL_SERVER_ERROR);
    }
}
