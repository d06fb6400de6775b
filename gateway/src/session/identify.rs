//! Identifies the client of a new socket. Until then the socket accepts no other frame and costs almost nothing.

use actors::session::Refusal;
use operations::credentials::{Credential, Identifier, Identity, refusals::refusal_text};
use protocol::{ClientFrame, CloseCode, ErrorCode, client::Identify, limits};
use store::rules::programs::bots::{Scope, is_bot};

use super::{
    messages::{SocketEnd, error_frame},
    socket::{SessionSocket, SocketEvent},
};
use crate::limits::AddressPermit;

/// Control frames that a client may send before it identifies.
const EARLY_CONTROLS: usize = 8;

/// A socket whose client has not identified. Identification consumes it.
pub(super) struct UnidentifiedSocket {
    pub(super) socket: Box<SessionSocket>,
    /// From the upgrade's address; never logged.
    pub(super) ticket: Option<String>,
    /// Counts against the unidentified sockets that an address may have.
    pub(super) permit: AddressPermit,
}

/// A socket whose client is known.
pub(super) struct IdentifiedSocket {
    pub(super) socket: Box<SessionSocket>,
    pub(super) identity: Identity,
    /// The client's frame: its request id and the rooms that it resumes.
    pub(super) request: Identify,
}

/// A socket that is to be closed, and why.
pub(super) type ClosingSocket = (Box<SessionSocket>, SocketEnd);

impl UnidentifiedSocket {
    /// Waits for the first frame and checks its credentials.
    ///
    /// # Errors
    /// The socket with the reason to close it. The client has got an `error` frame.
    pub(super) async fn identify(
        mut self,
        identifier: &dyn Identifier,
    ) -> Result<IdentifiedSocket, ClosingSocket> {
        let deadline = self.socket.settings().identify_timeout;
        let identified = tokio::time::timeout(deadline, self.first_identify(identifier)).await;
        match identified.unwrap_or(Err(SocketEnd::Close(CloseCode::IdentifyTimeout))) {
            Ok((identity, request)) => {
                drop(self.permit);
                Ok(IdentifiedSocket { socket: self.socket, identity, request })
            }
            Err(ending) => Err((self.socket, ending)),
        }
    }

    async fn first_identify(
        &mut self,
        identifier: &dyn Identifier,
    ) -> Result<(Identity, Identify), SocketEnd> {
        let request = self.first_frame().await?;
        if request.resume.len() > limits::RESUME_ROOMS {
            let message = format!("at most {} rooms can be resumed", limits::RESUME_ROOMS);
            self.refuse(request.id, ErrorCode::TooMany, message);
            return Err(SocketEnd::Close(CloseCode::ProtocolError));
        }
        if let Some(limit) = request.view.as_ref().and_then(|view| view.exceeded_limit()) {
            self.refuse(request.id, ErrorCode::TooMany, limit);
            return Err(SocketEnd::Close(CloseCode::ProtocolError));
        }
        match self.check(&request, identifier).await {
            Ok(identity) if request.view.is_some() && is_bot(identity.user) => {
                self.refuse(request.id, ErrorCode::Forbidden, "a bot has no view".to_owned());
                Err(SocketEnd::Close(CloseCode::ProtocolError))
            }
            Ok(identity) => Ok((identity, request)),
            Err(code) => {
                self.refuse(request.id, code, refusal_text(code).to_owned());
                Err(refused_end(code))
            }
        }
    }

    /// Nothing but an `identify` may come first.
    async fn first_frame(&mut self) -> Result<Identify, SocketEnd> {
        let mut controls = 0;
        loop {
            match self.socket.next().await {
                SocketEvent::Frame(Ok(ClientFrame::Identify(request))) => return Ok(*request),
                SocketEvent::Frame(_) => return Err(SocketEnd::Close(CloseCode::ProtocolError)),
                SocketEvent::Control | SocketEvent::Pong(_) if controls < EARLY_CONTROLS => controls += 1,
                SocketEvent::Control | SocketEvent::Pong(_) => {
                    return Err(SocketEnd::Close(CloseCode::Flood));
                }
                SocketEvent::Stop(_) => return Err(SocketEnd::Close(CloseCode::GoingAway)),
                SocketEvent::Ended(ending) => return Err(ending),
                SocketEvent::Tick | SocketEvent::Report | SocketEvent::Notice(_) => {}
            }
        }
    }

    async fn check(&self, request: &Identify, identifier: &dyn Identifier) -> Result<Identity, ErrorCode> {
        let [token, ticket, in_address] = [&request.token, &request.ticket, &self.ticket]
            .map(|text| text.as_deref().filter(|text| !text.is_empty()));
        let credential = match (token, ticket, in_address) {
            (Some(token), _, _) => Credential::Token(token),
            (None, Some(ticket), _) | (None, None, Some(ticket)) => Credential::Ticket(ticket),
            (None, None, None) => return Err(ErrorCode::Unauthenticated),
        };
        let (Credential::Token(text) | Credential::Ticket(text)) = credential;
        if text.len() > limits::TOKEN_BYTES {
            return Err(ErrorCode::Unauthenticated);
        }
        let identity = identifier.prove(credential).await?;
        if identity.rights.has(Scope::Read) { Ok(identity) } else { Err(ErrorCode::Forbidden) }
    }

    fn refuse(&self, id: Option<u64>, code: ErrorCode, message: String) {
        self.socket.send(&error_frame(id, None, Refusal::new(code, message)));
    }
}

/// The end of a socket whose client was not accepted.
pub(super) fn refused_end(code: ErrorCode) -> SocketEnd {
    if code == ErrorCode::Internal {
        tracing::warn!(
            "closing a connection with 4003: an error, logged before, kept the server from accepting it"
        );
    }
    SocketEnd::Close(match code {
        ErrorCode::Expired => CloseCode::TokenExpired,
        ErrorCode::Disabled => CloseCode::Disabled,
        ErrorCode::TooMany => CloseCode::TooManyConnections,
        ErrorCode::Overloaded | ErrorCode::Unavailable | ErrorCode::RateLimited => CloseCode::Overloaded,
        ErrorCode::Internal => CloseCode::Internal,
        _ => CloseCode::Unauthenticated,
    })
}
