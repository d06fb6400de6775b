//! What a report reveals of a message.

use protocol::{Kind, RoomId, Seq, current::CurrentMessage};

use super::{Device, messages::MessageList, room::Room};
use crate::{
    bytes::Array,
    error::Error,
    host::Host,
    message::SealedBody,
    status::{Evidence, Opened},
};

/// Reports.
impl<H: Host> Device<H> {
    /// The versions of a message that this device can read, oldest first. Show them to the user before you send their keys in a report.
    ///
    /// # Errors
    /// `not_found` if the message is deleted.
    pub async fn evidence(&mut self, room: RoomId, seq: Seq) -> Result<Vec<Evidence>, Error> {
        let MessageList { mut items } = self.get(format!("/v1/rooms/{room}/entries/{seq}/versions")).await?;
        // The server must not get the keys of other messages in this way.
        let author = items.first().map(|message| message.entry.from);
        items.retain(|one| is_version_of(one, seq) && Some(one.entry.from) == author);
        let opened = Box::pin(self.open(room, &items)).await?;
        let room = self.load_room(room).await?;
        let evidence = items.into_iter().zip(opened).filter_map(|(version, opened)| {
            let (key, body) = match opened {
                Opened::Decrypted { body, .. } => (Some(key_of(&version, &room)?), body),
                Opened::Unchanged => (None, version.entry.body?),
                Opened::Waiting | Opened::Withheld | Opened::Rejected { .. } => return None,
            };
            Some(Evidence { seq: version.entry.seq, at: version.entry.at, key, body })
        });
        Ok(evidence.collect())
    }
}

fn is_version_of(CurrentMessage { entry, edited_at }: &CurrentMessage, message: Seq) -> bool {
    let is_message = entry.kind.is_message() && entry.seq == message;
    let is_edit = entry.kind == Kind::Edit && entry.target == Some(message);
    edited_at.is_none() && (is_message || is_edit)
}

fn key_of(version: &CurrentMessage, room: &Room) -> Option<Array<32>> {
    let sealed: SealedBody = version.entry.body.as_ref()?.parse().ok()?;
    let room_key = room.keyring.key(room.keyring.commit(sealed.commit)?)?;
    Some(Array(sealed.message_key(room_key, version.entry.from).ok()?.0))
}
