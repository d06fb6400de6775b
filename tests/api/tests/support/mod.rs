//! What the tests of this crate share.
//!
//! * [`backends`]: API keys, and the tokens that they sign;
//! * [`empty_index`]: for servers on which nobody searches;
//! * [`other_servers`]: receivers and pages on loopback, and the clients that may reach them;
//! * [`programs`]: bots and incoming webhooks;
//! * [`rest`]: the REST API without sockets;
//! * [`socket`]: a gateway that listens, and its clients.
#![allow(dead_code, unreachable_pub, reason = "each test file uses its part")]
#![allow(clippy::unwrap_used, reason = "a test that panics says where")]

use std::time::Duration;

use tokio::time::timeout;

pub mod administrators;
pub mod backends;
pub mod empty_index;
pub mod other_servers;
pub mod programs;
mod requests;
pub mod rest;
pub mod socket;

/// Everybody who may call the server, for tables of what they may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caller {
    Anonymous,
    NonMember,
    /// No member, but the room's owner has opened a direct room with them, which they have not accepted.
    DirectOnly,
    /// An administrator who was removed from the room.
    RemovedAdmin,
    Member,
    /// A member whom the others have blocked.
    Blocked,
    Muted,
    Banned,
    Admin,
    Owner,
    Disabled,
}

impl Caller {
    pub const ALL: [Self; 11] = [
        Self::Anonymous,
        Self::NonMember,
        Self::DirectOnly,
        Self::RemovedAdmin,
        Self::Member,
        Self::Blocked,
        Self::Muted,
        Self::Banned,
        Self::Admin,
        Self::Owner,
        Self::Disabled,
    ];
}

/// Longest wait for anything: a test that reaches it fails.
pub const PATIENCE: Duration = Duration::from_secs(20);

/// Waits until something holds.
pub async fn eventually(what: &str, holds: impl Fn() -> bool) {
    eventually_async(what, async || holds()).await;
}

/// The same for a condition that needs a request.
pub async fn eventually_async(what: &str, holds: impl AsyncFn() -> bool) {
    let waited = timeout(PATIENCE, async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    assert!(waited.await.is_ok(), "{what}");
}
