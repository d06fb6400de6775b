//! What an identified session knows, and the actors that it talks to.

use std::sync::Arc;

use actors::{
    FrameEncoder, Outbox, Session,
    session::{FrameClass, PushOutcome, Refusal},
    users::Allowance,
};
use operations::credentials::Rights;
use protocol::{
    ErrorCode, RoomId, ServerFrame,
    client::Open,
    server::Page,
    view::{MAX_MESSAGES, ViewRequest},
};

use super::{
    gateway_context::GatewayContext,
    messages::{CatchUpFrame, SessionInput, Work},
    one_room,
    send_numbers::SendNumbers,
    state::SessionState,
};
use crate::{Frames, outbox::SocketOutbox, view::ViewHandle};

pub(super) struct SessionContext {
    pub(super) gateway: Arc<GatewayContext>,
    /// The session as the actors know it.
    pub(super) session: Session,
    pub(super) outbox: Arc<SocketOutbox>,
    /// How much the user may send, on all connections together.
    pub(super) allowance: Arc<Allowance>,
    pub(super) state: SessionState,
    pub(super) numbers: SendNumbers,
    pub(super) view: Option<Box<ViewHandle>>,
    #[expect(dead_code, reason = "tells the user's home when it is dropped")]
    pub(super) registration: HomeRegistration,
}

impl Drop for SessionContext {
    fn drop(&mut self) {
        for room in self.state.rooms() {
            self.gateway.rooms.close(room, self.session.id);
        }
    }
}

/// Keeps the session registered with its user's home, which learns of the session's end however it comes.
pub(super) struct HomeRegistration {
    gateway: Arc<GatewayContext>,
    session: Session,
}

impl HomeRegistration {
    pub(super) fn new(gateway: Arc<GatewayContext>, session: Session) -> Self {
        gateway.counters.sessions.enter();
        tracing::debug!(session.id = %session.id, user.id = %session.user, "session started");
        Self { gateway, session }
    }
}

impl Drop for HomeRegistration {
    fn drop(&mut self) {
        self.gateway.users.disconnect(self.session.user, self.session.id);
        self.gateway.counters.sessions.leave();
        tracing::debug!(session.id = %self.session.id, user.id = %self.session.user, "session ended");
    }
}

impl SessionContext {
    /// Pushes a page that the client asked for. If it does not fit, the state reads it again later.
    pub(super) fn push_page(&self, page: Page, work: Work) -> Option<SessionInput> {
        match push(&*self.outbox, &ServerFrame::Page(page)) {
            PushOutcome::Full => Some(SessionInput::PageNotPushed(work)),
            PushOutcome::Taken | PushOutcome::Dead => None,
        }
    }

    /// Pushes missed entries, as many as fit. They acknowledge the client's own sends among them.
    pub(super) fn push_catch_up(&self, room: RoomId, frames: Vec<CatchUpFrame>) -> SessionInput {
        self.gateway.counters.catch_up_pages.add(1);
        let (outbox, mut at) = (self.for_room(room).outbox, 0);
        let mut all = true;
        for frame in frames {
            if push(&*outbox, &frame.frame) != PushOutcome::Taken {
                all = false;
                break;
            }
            at = frame.upto;
            for (writer, n) in frame.own {
                self.outbox.settle(room, writer, n);
            }
        }
        SessionInput::CaughtUp { room, at, all }
    }

    /// The session as a room gets it.
    pub(super) fn for_room(&self, room: RoomId) -> Session {
        let view = self.view.as_ref().filter(|view| view.shows(room));
        view.map_or_else(|| self.session.clone(), |view| view.session(&self.session))
    }

    pub(super) fn change_view(&self, request: ViewRequest) -> Result<(), Refusal> {
        let view = self.view.as_ref().ok_or_else(no_view)?;
        if let Some(limit) = request.exceeded_limit() {
            return Err(Refusal::new(ErrorCode::TooMany, limit));
        }
        view.change(request);
        Ok(())
    }

    /// Returns the request for the room's stream, unless that `is_open`.
    pub(super) fn open_in_view(&mut self, open: Open, is_open: bool) -> Result<Option<Open>, Refusal> {
        let view = self.view.as_mut().ok_or_else(no_view)?;
        let Some(messages) =
            open.messages.filter(|messages| *messages <= MAX_MESSAGES && open.after.is_none())
        else {
            let rule =
                format!("`messages` is at most {MAX_MESSAGES}; `thread` needs it, and `after` excludes it");
            return Err(Refusal::new(ErrorCode::Invalid, rule));
        };
        if is_open && !view.shows(open.room) {
            return Err(Refusal::new(ErrorCode::Conflict, "the room is already open for its entries"));
        }
        view.show(open, messages);
        Ok((!is_open).then_some(Open { messages: None, thread: None, ..open }))
    }
}

/// The session as the actors of users get it.
pub(super) fn for_users(session: &Session, view: Option<&ViewHandle>, rights: Rights) -> Session {
    view.map_or_else(|| one_room::for_users(session, rights.only_room()), |view| view.session(session))
}

fn push(outbox: &dyn Outbox, frame: &ServerFrame) -> PushOutcome {
    outbox.push(&[Frames.encode(frame, outbox.encoding())], FrameClass::Stream)
}

fn no_view() -> Refusal {
    Refusal::new(ErrorCode::Invalid, "this connection has no view: ask for one in `identify`")
}
