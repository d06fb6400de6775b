//! Extractors of the handlers, whose errors are [`Problem`]s.

use std::{convert::Infallible, net::IpAddr};

use axum::{
    body::Bytes,
    extract::{DefaultBodyLimit, FromRequest, FromRequestParts, Request, rejection::BytesRejection},
};
use gateway::ClientAddress;
use http::{HeaderMap, StatusCode, Uri, header, request::Parts};
use operations::{SignedIn, backends::BackendCaller, credentials::Identity, rate_limits::network_of};
use protocol::{ErrorCode, input, limits};
use serde::{
    Deserialize, Deserializer,
    de::{DeserializeOwned, Error as _},
};
use serde_json::{Map, Value};
use tokio::time::timeout;
use utoipa::ToSchema;

use crate::{
    context::Rest,
    problem::Problem,
    routes::Route,
    unknown_fields::{Operation, with_unknown},
};

/// A JSON body, which needs the content type `application/json`. It is read by the rules of [`input`], and has no
/// [unknown fields](crate::unknown_fields).
pub(crate) struct Json<T>(pub(crate) T);

impl<T: DeserializeOwned + Send> FromRequest<Rest> for Json<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, rest: &Rest) -> Result<Self, Problem> {
        let reader = JsonReader::of(&request);
        let bytes = Bytes::from_request(request, rest).await.map_err(unreadable)?;
        reader.parse(&bytes).await.map(Self)
    }
}

/// The same, but the body may be empty or `null`.
pub(crate) struct MaybeJson<T>(pub(crate) T);

impl<T: DeserializeOwned + Default + Send> FromRequest<Rest> for MaybeJson<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, rest: &Rest) -> Result<Self, Problem> {
        let reader = JsonReader::of(&request);
        let bytes = Bytes::from_request(request, rest).await.map_err(unreadable)?;
        if bytes.is_empty() || (reader.content_type.is_some() && bytes.trim_ascii() == b"null") {
            return Ok(Self(T::default()));
        }
        reader.parse(&bytes).await.map(Self)
    }
}

/// The confirmation of a grave action.
#[derive(Default, Deserialize, ToSchema)]
pub(crate) struct Confirmation {
    /// Your own password, unless this device has confirmed with a passkey or a provider in the last 5 minutes.
    pub(crate) password: Option<String>,
}

/// A JSON body of up to `MOST` bytes, and its size.
pub(crate) struct LargeJson<T, const MOST: usize>(pub(crate) T, pub(crate) usize);

impl<T: DeserializeOwned + Send, const MOST: usize> FromRequest<Rest> for LargeJson<T, MOST> {
    type Rejection = Problem;

    async fn from_request(mut request: Request, rest: &Rest) -> Result<Self, Problem> {
        let reader = JsonReader::of(&request);
        DefaultBodyLimit::max(MOST).apply(&mut request);
        let read = timeout(rest.settings.request_timeout, Bytes::from_request(request, rest)).await;
        let read = read.map_err(|_| Problem::new(ErrorCode::Unavailable, "the body came too slowly"))?;
        let bytes = read.map_err(|rejection| unreadable_within(&rejection, MOST))?;
        Ok(Self(reader.parse(&bytes).await?, bytes.len()))
    }
}

/// Whether the request declares a JSON body. Pages of other origins can do so only after a CORS preflight.
pub(crate) fn is_json_declared(headers: &HeaderMap) -> bool {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let essence = kind.split(';').next().unwrap_or_default().trim();
    essence.eq_ignore_ascii_case("application/json")
}

pub(crate) fn not_json() -> Problem {
    Problem::new(ErrorCode::Invalid, "the content type must be application/json")
        .with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE)
}

/// What reading a JSON body needs from the head of its request.
struct JsonReader {
    /// `None` unless it is that of JSON.
    content_type: Option<header::HeaderValue>,
    operation: Operation,
}

impl JsonReader {
    fn of(request: &Request) -> Self {
        let headers = request.headers();
        let content_type = headers.get(header::CONTENT_TYPE).filter(|_| is_json_declared(headers)).cloned();
        Self { content_type, operation: Operation::of(request) }
    }

    async fn parse<T: DeserializeOwned + Send>(self, bytes: &[u8]) -> Result<T, Problem> {
        let content_type = self.content_type.ok_or_else(not_json)?;
        let bytes = cards::charset::to_utf8(content_type.to_str().ok(), bytes);
        self.operation.parse(&bytes).await
    }
}

/// Refuses the fields of a request to change something whose handler reads no body.
pub(crate) async fn refuse_unread_body(route: &Route, request: Request) -> Result<Request, Problem> {
    #[derive(Deserialize)]
    struct NoFields {}
    if route.has_body
        || route.access.is_transfer
        || route.method.is_safe()
        || !is_json_declared(request.headers())
    {
        return Ok(request);
    }
    let operation = Operation::of(&request);
    let (head, body) = request.into_parts();
    let json = Bytes::from_request(Request::from_parts(head.clone(), body), &()).await.map_err(unreadable)?;
    if !matches!(json.trim_ascii(), b"" | b"null") {
        operation.parse::<NoFields>(&json).await?;
    }
    Ok(Request::from_parts(head, json.into()))
}

/// For `deserialize_with` of an optional object: it is absent if none of its fields has a value.
pub(crate) fn unless_empty<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    let fields: Map<String, Value> = input::or_default(deserializer)?;
    if fields.values().all(|value| value.is_null() || value.as_str() == Some("") || value.as_u64() == Some(0))
    {
        return Ok(None);
    }
    let (value, unknown) = with_unknown(Value::Object(fields)).map_err(D::Error::custom)?;
    match unknown.first() {
        Some(path) => Err(D::Error::custom(format_args!("unknown field `{:.64}`", path.join(".")))),
        None => Ok(Some(value)),
    }
}

pub(crate) fn unreadable(rejection: BytesRejection) -> Problem {
    unreadable_within(&rejection, limits::FRAME_BYTES)
}

fn unreadable_within(rejection: &BytesRejection, most: usize) -> Problem {
    if rejection.status() == StatusCode::PAYLOAD_TOO_LARGE {
        return Problem::new(ErrorCode::TooLarge, format!("the body is larger than {} KiB", most / 1024));
    }
    Problem::new(ErrorCode::Invalid, "the body can't be read")
}

/// Marks a request whose path names something that the guard has checked.
#[derive(Clone)]
pub(super) struct GuardedPath;

pub(super) fn misdeclared(wanted: &str) -> Problem {
    tracing::error!(wanted, "a route does not match its access rule: its requests are refused");
    Problem::new(ErrorCode::Internal, "this route does not match its access rule")
}

/// The parameters of the path. Not for routes whose room, bot or upload the guard checks: see [`crate::guard::Checked`].
pub(crate) struct Path<T>(pub(crate) T);

impl<T: DeserializeOwned + Send> FromRequestParts<Rest> for Path<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, rest: &Rest) -> Result<Self, Problem> {
        if parts.extensions.get::<GuardedPath>().is_some() {
            return Err(misdeclared("the path"));
        }
        let path = axum::extract::Path::from_request_parts(parts, rest).await;
        Ok(Self(path.map_err(|rejection| Problem::new(ErrorCode::Invalid, rejection.body_text()))?.0))
    }
}

/// The parameters of the query. Those without a value are absent.
pub(crate) struct Query<T>(pub(crate) T);

impl<T: DeserializeOwned> FromRequestParts<Rest> for Query<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Rest) -> Result<Self, Problem> {
        let has_value = |pair: &&str| pair.split_once('=').is_some_and(|(_, value)| !value.is_empty());
        let pairs: Vec<&str> = parts.uri.query().unwrap_or_default().split('&').filter(has_value).collect();
        let uri = Uri::try_from(format!("/?{}", pairs.join("&")))
            .map_err(|error| Problem::new(ErrorCode::Invalid, error.to_string()))?;
        let query = axum::extract::Query::try_from_uri(&uri);
        Ok(Self(query.map_err(|rejection| Problem::new(ErrorCode::Invalid, rejection.body_text()))?.0))
    }
}

/// [`crate::guard`] provides the caller for every route that needs one.
impl FromRequestParts<Rest> for SignedIn {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Rest) -> Result<Self, Problem> {
        let missing = || Problem::new(ErrorCode::Unauthenticated, "sign in first");
        let &Identity { user, device, rights, .. } = parts.extensions.get().ok_or_else(missing)?;
        Ok(Self { user, device, rights, address: address(&parts.extensions) })
    }
}

/// [`crate::guard`] provides the backend for every route that needs one.
impl FromRequestParts<Rest> for BackendCaller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Rest) -> Result<Self, Problem> {
        parts
            .extensions
            .remove()
            .ok_or_else(|| Problem::new(ErrorCode::Unauthenticated, "the API key is missing"))
    }
}

/// The client's IP address.
pub(crate) struct Address(pub(crate) IpAddr);

impl FromRequestParts<Rest> for Address {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &Rest) -> Result<Self, Infallible> {
        Ok(Self(address(&parts.extensions)))
    }
}

/// A client that is not signed in and asks for something expensive. It has a lower rate limit.
pub(crate) struct AnonymousClient(pub(crate) IpAddr);

impl FromRequestParts<Rest> for AnonymousClient {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, rest: &Rest) -> Result<Self, Problem> {
        let address = address(&parts.extensions);
        rest.rates.anonymous.take(&network_of(address))?;
        Ok(Self(address))
    }
}

/// The client's address, which the listener has found out.
pub(crate) fn address(extensions: &http::Extensions) -> IpAddr {
    extensions.get::<ClientAddress>().map_or(IpAddr::from([0, 0, 0, 0]), |address| address.0)
}

/// The token of an `Authorization: Bearer` header.
pub(crate) fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}
