//! What the gateway sends in the forms of the REST API. That crate depends on this one, and provides the functions.

use std::sync::Arc;

use actors::{rooms::ListedRoom, session::Refusal};
use axum::response::Response;
use futures_util::future::BoxFuture;
use operations::{
    Error, Operations, drafts::Draft, messages::followed_threads::ListedThread, profiles::FullProfile,
    scheduled::Scheduled,
};
use protocol::{Millis, RoomId, UserId};
use serde_json::Value;
use store::{
    Store, StoreError,
    rules::notifications::{inbox::InboxItem, quiet_times::QuietTimes},
    traits::notifications::NotificationSettings,
};

/// The reading of a user's profile, which gives `None` for an unknown user.
pub type ProfileRead = BoxFuture<'static, Result<Option<Value>, StoreError>>;

/// The reading of what a room's item has besides its record.
pub type RoomRead = BoxFuture<'static, Result<Value, Error>>;

/// The functions that make these forms.
#[derive(Clone, Copy)]
pub struct RestViews {
    /// The response to a request that the listener refuses.
    pub problem: fn(Refusal) -> Response,
    /// A user's profile at this time, as others see it.
    pub profile: fn(Arc<dyn Store>, UserId, Millis) -> ProfileRead,
    /// The same, of a profile that was read.
    pub read_profile: fn(FullProfile) -> Value,
    /// A room of the user's list, without the profiles of its people.
    pub room: fn(Arc<Operations>, ListedRoom) -> RoomRead,
    /// An item of the inbox.
    pub inbox_item: fn(InboxItem) -> Value,
    /// A followed thread.
    pub thread: fn(ListedThread) -> Value,
    /// A draft in this room.
    pub draft: fn(RoomId, Draft) -> Value,
    /// A scheduled message or a reminder.
    pub scheduled: fn(Scheduled) -> Value,
    /// The notification settings at this time.
    pub notifications: fn(NotificationSettings, QuietTimes, Millis) -> Value,
}
