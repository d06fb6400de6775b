//! Answers connections beyond a limit, so that their clients know when to come back.

use std::{convert::Infallible, sync::Arc, time::Duration};

use actors::session::Refusal;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use protocol::ErrorCode;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    sync::OwnedSemaphorePermit,
};

use super::Listener;

/// Connections that are answered at the same time. Further ones are closed without an answer.
pub(crate) const MAX_TURNED_AWAY: usize = 256;

/// How long a client may take to send its request and to read the answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// When to try again. By then other connections may have closed.
const RETRY_AFTER_MS: u64 = 10_000;

/// Why a connection is not served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FullReason {
    /// The client's address has as many connections as allowed.
    Address,
    /// The client's address has too many WebSockets that have not identified.
    Unidentified,
    /// The server has as many connections as allowed.
    Server,
}

impl FullReason {
    pub(super) fn refusal(self) -> Refusal {
        let (code, why) = match self {
            Self::Address => (ErrorCode::RateLimited, "too many connections from this address"),
            Self::Unidentified => {
                (ErrorCode::RateLimited, "too many WebSockets from this address that have not identified yet")
            }
            Self::Server => (ErrorCode::Overloaded, "the server has too many connections"),
        };
        Refusal { retry_after_ms: Some(RETRY_AFTER_MS), ..Refusal::new(code, why) }
    }
}

impl Listener {
    /// Answers one request with the reason, and closes the connection.
    pub(super) async fn turn_away(
        self: Arc<Self>,
        socket: TcpStream,
        reason: FullReason,
        _permit: OwnedSemaphorePermit,
    ) {
        let answering = async {
            match self.certificates.clone() {
                None => self.answer(socket, reason).await,
                Some(certificates) => {
                    if let Ok(stream) = certificates.accept(socket).await {
                        self.answer(stream, reason).await;
                    }
                }
            }
        };
        // After that the connection is dropped: the client has not asked, or does not read.
        let _ = tokio::time::timeout(TIMEOUT, answering).await;
    }

    async fn answer<S>(&self, stream: S, reason: FullReason)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let problem = self.context.views.problem;
        let service = service_fn(move |_| async move { Ok::<_, Infallible>(problem(reason.refusal())) });
        // An error concerns only this client, which knows.
        let _ = self.http().keep_alive(false).serve_connection(TokioIo::new(stream), service).await;
    }
}
