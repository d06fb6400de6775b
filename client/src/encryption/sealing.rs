//! Prepares queued messages: finds out whether their room is encrypted, and seals them shortly before they are sent.

use std::convert::Infallible;

use encryption::Error;
use futures_util::{StreamExt, stream::FuturesUnordered};
use protocol::{ErrorCode, RoomId};

use super::{Encryption, host::failure};
use crate::{
    shared::ClientShared,
    state::sealing::{SealBatch, SealStep},
};

pub(super) async fn run(shared: &ClientShared, encryption: &Encryption) -> Infallible {
    // At most one for each room, so that a room without keys holds up no other.
    let mut rooms = FuturesUnordered::new();
    loop {
        tokio::select! {
            room = shared.until(|state| state.claim_unprepared_room()) => rooms.push(prepare(shared, encryption, room)),
            Some(()) = rooms.next() => {}
        }
    }
}

async fn prepare(shared: &ClientShared, encryption: &Encryption, room: RoomId) {
    let mut retries = encryption.retries();
    loop {
        let Some(step) = shared.state().next_seal_step(room) else { return };
        let (message, done) = match step {
            SealStep::LookUp => (None, look_up(shared, encryption, room).await),
            SealStep::Seal(batch) => (Some(batch.drafts[0].0), seal(shared, encryption, room, batch).await),
        };
        if let Err(error) = done {
            tracing::warn!(%room, %error, "a message can't be sealed");
            match lasting_refusal(&error) {
                Some(code) => shared.state().refuse_unsealable(room, message, code, shared.now()),
                None => retries.wait().await,
            }
        }
        shared.wake.notify_one();
        shared.notify_changed();
    }
}

async fn look_up(shared: &ClientShared, encryption: &Encryption, room: RoomId) -> Result<(), Error> {
    let is_encrypted = encryption.is_encrypted(room).await.map_err(failure)?;
    shared.state().learn_encryption(room, is_encrypted);
    Ok(())
}

/// An error is about the first message. A later one that fails is the first of a later batch.
async fn seal(
    shared: &ClientShared,
    encryption: &Encryption,
    room: RoomId,
    batch: SealBatch,
) -> Result<(), Error> {
    let mut device = encryption.lock().await?;
    let mut bodies = Vec::new();
    for (_, draft) in &batch.drafts {
        match Box::pin(device.seal(room, draft, batch.refresh && bodies.is_empty())).await {
            Ok(body) => bodies.push(body),
            Err(error) if bodies.is_empty() => return Err(error),
            Err(_) => break,
        }
    }
    shared.state().sealed(room, batch, bodies);
    Ok(())
}

/// The code to refuse a message with, if neither keys nor patience help.
pub(crate) fn lasting_refusal(error: &Error) -> Option<ErrorCode> {
    match error {
        Error::TooLarge => Some(ErrorCode::TooLarge),
        Error::Invalid(_) => Some(ErrorCode::Invalid),
        Error::Refused { code, .. } => [400, 403, 404].contains(&code.http_status()).then_some(*code),
        _ => None,
    }
}
