//! How a handler receives what the guard has checked.

use std::{any::type_name, str::FromStr};

use axum::extract::{FromRequestParts, RawPathParams};
use http::request::Parts;
use protocol::ErrorCode;

use crate::{
    context::Rest,
    extract::{GuardedPath, misdeclared},
    problem::Problem,
};

/// What the guard has checked. The route's permission determines `T`:
///
/// | permission | `T` |
/// |---|---|
/// | `See`, `Read`, `Send`, `Admin`, `Owner` | `RoomId`, `RoomAccess` |
/// | `Member` | `RoomId`, `MemberRecord` |
/// | `Enter`, `Leave`, and deferred routes | `DeferredRoom` |
/// | `Own` | `Bot`, `FileRecord`, `CommandRun` or `RoomAccess` |
///
/// Any other type is an internal error, which the test of all routes finds.
pub(crate) struct Checked<T>(pub(crate) T);

/// Private, so that only the guard can add one to a request.
#[derive(Clone)]
struct Granted<T>(T);

pub(super) fn grant<T: Clone + Send + Sync + 'static>(parts: &mut Parts, value: T) {
    parts.extensions.insert(Granted(value));
    parts.extensions.insert(GuardedPath);
}

impl<T: Send + Sync + 'static> FromRequestParts<Rest> for Checked<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Rest) -> Result<Self, Problem> {
        let Granted(value) = parts.extensions.remove().ok_or_else(|| misdeclared(type_name::<T>()))?;
        Ok(Self(value))
    }
}

/// The second parameter of the path: an item of the checked room or bot, such as a member or a token.
pub(crate) struct Item<T>(pub(crate) T);

impl<T: FromStr> FromRequestParts<Rest> for Item<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Rest) -> Result<Self, Problem> {
        let all = parameters(parts).await?;
        let item = all.iter().nth(1).filter(|(name, _)| *name != "room");
        parse(item.ok_or_else(|| misdeclared("an item"))?).map(Self)
    }
}

pub(super) async fn parameter<T: FromStr>(parts: &mut Parts, wanted: &str) -> Result<T, Problem> {
    let all = parameters(parts).await?;
    parse(all.iter().find(|(name, _)| *name == wanted).ok_or_else(|| misdeclared(wanted))?)
}

async fn parameters(parts: &mut Parts) -> Result<RawPathParams, Problem> {
    let all = RawPathParams::from_request_parts(parts, &()).await;
    all.map_err(|rejection| Problem::new(ErrorCode::Invalid, rejection.body_text()))
}

fn parse<T: FromStr>((name, text): (&str, &str)) -> Result<T, Problem> {
    text.parse().map_err(|_| Problem::new(ErrorCode::Invalid, format!("`{name}` in the path is invalid")))
}
