//! Which server a client should connect to.

use std::sync::Arc;

use serde::Serialize;
use utoipa::ToSchema;

/// The server that the next client should connect to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = RecommendedServer)]
pub struct Advice {
    /// The URL to open a WebSocket to. A path without a host is on the server that answered.
    #[schema(example = "wss://a.chat.example/v1/socket")]
    pub url: String,
    /// The number of servers that were available.
    pub nodes: usize,
}

/// Chooses a server for one more client; `None` without a choice. It must not block.
pub type ConnectAdvice = Arc<dyn Fn() -> Option<Advice> + Send + Sync>;

/// The WebSocket URLs of all servers that may be chosen. It must not block.
pub type Sockets = Arc<dyn Fn() -> Vec<String> + Send + Sync>;
