//! Compresses the large responses of routes that [ask for it](crate::routes::Access::compressed).

use std::io::{self, Write};

use axum::{
    body::{Body, Bytes, HttpBody, to_bytes},
    extract::{MatchedPath, Request, State},
    middleware::Next,
    response::Response,
};
use flate2::{Compression, write::GzEncoder};
use http::{HeaderValue, header};
use protocol::ErrorCode;
use tokio::task::spawn_blocking;

use super::{context::Rest, problem::Problem, routes};
use crate::web::takes_gzip;

/// A smaller response fits into one packet anyway.
const SMALLEST_BYTES: u64 = 1024;
/// A larger one takes more than about a millisecond, so another thread compresses it.
const INLINE_BYTES: usize = 64 * 1024;
/// Higher levels take much longer, and gain a few percent.
const LEVEL: Compression = Compression::new(3);

/// The middleware.
pub(super) async fn compress(
    State(rest): State<Rest>,
    matched: MatchedPath,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let route = routes::find(&rest.routes, request.method(), matched.as_str());
    if !route.is_some_and(|route| route.access.is_compressed) {
        return Ok(next.run(request).await);
    }
    let is_wanted = takes_gzip(request.headers());
    let (mut head, body) = next.run(request).await.into_parts();
    head.headers.append(header::VARY, HeaderValue::from_static("accept-encoding"));
    if !is_wanted || body.size_hint().exact().is_none_or(|bytes| bytes < SMALLEST_BYTES) {
        return Ok(Response::from_parts(head, body));
    }
    let failed = || Problem::new(ErrorCode::Internal, "the response could not be compressed");
    let plain = to_bytes(body, usize::MAX).await.map_err(|_| failed())?;
    let compressed =
        if plain.len() <= INLINE_BYTES { gzip(&plain) } else { spawn_blocking(move || gzip(&plain)).await? };
    head.headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    head.headers.remove(header::CONTENT_LENGTH);
    Ok(Response::from_parts(head, Body::from(compressed.map_err(|_| failed())?)))
}

fn gzip(plain: &Bytes) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), LEVEL);
    encoder.write_all(plain)?;
    encoder.finish()
}
