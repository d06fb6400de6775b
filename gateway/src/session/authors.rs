//! Answers `authors`. Unlike a REST request, it needs no read to authenticate the reader.

use actors::{
    FrameEncoder, Session,
    session::{FrameClass, PushOutcome, Refusal},
};
use protocol::{ErrorCode, ServerFrame, client::Authors, server::Profiles};

use super::gateway_context::GatewayContext;
use crate::Frames;

/// Pushes the profiles to a session that has the room open.
pub(super) async fn answer(
    gateway: &GatewayContext,
    session: &Session,
    request: Authors,
) -> Result<(), Refusal> {
    let (mut profiles, now) = (Profiles { id: request.id, users: Vec::new() }, gateway.clock.now());
    let read = gateway.views.profile;
    for user in request.users {
        let profile = gateway.users.author_profile(request.room, user, move |store| read(store, user, now));
        profiles.users.extend(profile.await?);
    }
    let bytes = Frames.encode(&ServerFrame::Profiles(profiles), session.outbox.encoding());
    // It may be larger than the reserve for answers.
    match session.outbox.push(&[bytes], FrameClass::Stream) {
        PushOutcome::Taken | PushOutcome::Dead => Ok(()),
        PushOutcome::Full => Err(Refusal::new(
            ErrorCode::Overloaded,
            "the profiles don't fit into the connection's buffer: use REST",
        )),
    }
}
