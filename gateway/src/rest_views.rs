//! What the gateway sends in the forms of the REST API. That crate depends on this one, and provides the functions.

use std::sync::Arc;

use actors::session::Refusal;
use axum::response::Response;
use futures_util::future::BoxFuture;
use protocol::{Millis, UserId};
use serde_json::Value;
use store::{Store, StoreError};

/// The reading of a user's profile, which gives `None` for an unknown user.
pub type ProfileRead = BoxFuture<'static, Result<Option<Value>, StoreError>>;

/// The functions that make these forms.
#[derive(Clone, Copy)]
pub struct RestViews {
    /// The response to a request that the listener refuses.
    pub problem: fn(Refusal) -> Response,
    /// A user's profile at this time, as others see it.
    pub profile: fn(Arc<dyn Store>, UserId, Millis) -> ProfileRead,
}
