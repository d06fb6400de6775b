//! Requests of this server to other programs. The REST API for them, and for what programs send, is in the gateway.
//!
//! In reading order:
//!
//! * [`receivers`]: programs that get signed requests; [`signature`]: how they are signed;
//! * [`outgoing`]: delivers the entries of rooms to webhooks, from the log;
//! * [`feed`]: the entries of all rooms of a backend, for its requests and its webhook;
//! * [`message_hooks`]: asks a backend about a message before it is stored;
//! * [`commands`]: passes a command to its program;
//! * [`previews`]: fetches pages and pictures that messages name;
//! * [`counters`]: for metrics.
//!
//! ```text
//!   log ──▶ outgoing ──┐
//!   REST ─▶ commands ──┴▶ receivers ─▶ outbound: public addresses, and the operator's list
//!   REST ─▶ previews ────────────────▶ outbound: public addresses only
//! ```

pub mod commands;
pub mod counters;
pub mod feed;
mod imported;
pub mod message_hooks;
pub mod outgoing;
pub mod previews;
pub mod receivers;
pub mod signature;

use std::sync::Arc;

pub use counters::HookCounters;
pub use feed::Feeds;
pub use message_hooks::MessageHooks;
pub use outgoing::{OutgoingHooks, OutgoingParts, RetryPolicy};
pub use previews::{PreviewParts, Previews};
pub use receivers::Receivers;

/// What the REST API needs of this crate. Cheap to clone.
#[derive(Clone)]
pub struct Integrations {
    /// Calls the programs of webhooks and commands.
    pub receivers: Receivers,
    /// Delivers to outgoing webhooks.
    pub outgoing: Arc<OutgoingHooks>,
    /// Keeps the feeds of backends.
    pub feeds: Feeds,
    /// `None` if this server fetches no pages.
    pub previews: Option<Arc<Previews>>,
    /// For metrics.
    pub counters: Arc<HookCounters>,
}

/// How this server calls itself in its requests.
const USER_AGENT: &str = concat!("Rookery/", env!("CARGO_PKG_VERSION"), " (bot)");
