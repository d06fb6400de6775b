//! Which frames the token of a bot allows. Without the scope `read` it has no socket at all.

use actors::session::Refusal;
use operations::credentials::Rights;
use protocol::{ClientFrame, ErrorCode, RoomId};
use store::rules::programs::bots::Scope;

use crate::session::messages::{SessionAction, refused_frame};

/// The answer to a frame that these rights don't allow.
pub(super) fn refusal(rights: Rights, frame: &ClientFrame) -> Option<SessionAction> {
    let writes = |room: RoomId| rights.require(Scope::Write).and_then(|()| rights.require_room(Some(room)));
    let (id, room, allowed) = match frame {
        ClientFrame::Send(send) => {
            // Not definite: a connection with another token may have tried the same counter.
            let refusal = Refusal { definite: false, ..writes(send.room).err()? };
            return Some(SessionAction::SendFrame(refused_frame(send.room, send.writer, send.n, refusal)));
        }
        ClientFrame::Typing(typing) => (None, Some(typing.room), writes(typing.room)),
        ClientFrame::Open(open) => (Some(open.id), Some(open.room), rights.require_room(Some(open.room))),
        ClientFrame::History(page) => (Some(page.id), Some(page.room), rights.require_room(Some(page.room))),
        ClientFrame::Read(read) => (None, Some(read.room), rights.require_room(Some(read.room))),
        ClientFrame::Watch(_) => (None, None, rights.require_room(None)),
        // `authors` needs an open room.
        ClientFrame::Authors(_)
        | ClientFrame::Identify(_)
        | ClientFrame::Close(_)
        | ClientFrame::Unwatch(_)
        | ClientFrame::Status(_)
        | ClientFrame::Refresh(_)
        | ClientFrame::Ping(_) => return None,
        // A new frame is refused until it has a rule here.
        _ => (None, None, Err(Refusal::new(ErrorCode::Forbidden, "this token does not allow this frame"))),
    };
    allowed.err().map(|refusal| SessionAction::error(id, room, refusal))
}
