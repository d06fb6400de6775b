//! The unfinished messages of a room, and how much of each a member has received.
//!
//! A member always receives the difference between its position and the present text. So a member that joins, or whose outbox was
//! full, needs no special treatment. Members that are behind receive nothing, because they may have been removed.

use std::collections::HashMap;

use protocol::{
    Entry, Seq, ServerFrame, SessionId, StreamedId,
    streamed::{StreamedEnd, StreamedMark, StreamedMessage, StreamedText},
};
use store::rules::programs::streamed::body_with;
use tokio::time::Instant;

use super::{AudienceState, BURST};
use crate::{
    audience::{
        batch::{EncodedFrame, FrameBuilder},
        leaving::Leaving,
    },
    session::{FrameClass, PushOutcome, Session},
    streamed::{FORGOTTEN_AFTER, StreamedUpdate},
};

/// An unfinished message as this node knows it.
pub(super) struct GrowingMessage {
    /// Its body lacks the text.
    message: Box<StreamedMessage>,
    text: String,
    /// Counts the changes of text and status.
    revision: u64,
    end: Option<StreamedEnd>,
    heard_at: Instant,
    /// The members that have received something of it.
    pub(super) positions: HashMap<SessionId, Position>,
    /// The frames of this round, by the length of the text that they follow.
    frames: HashMap<Option<usize>, EncodedFrame>,
}

#[derive(Clone, Copy)]
pub(super) struct Position {
    revision: u64,
    /// `None` if the text was replaced since.
    length: Option<usize>,
}

impl AudienceState {
    /// Applies an update that follows the entry `head`. Nothing may be pending.
    pub(crate) fn update_streamed(&mut self, epoch: u64, head: Seq, update: StreamedUpdate, now: Instant) {
        if epoch != self.epoch {
            return;
        }
        // A lost entry may have removed a member.
        self.head_is(epoch, head);
        match update {
            StreamedUpdate::Whole { message, text } => {
                let growing = self
                    .streamed
                    .entry(message.id)
                    .or_insert_with(|| GrowingMessage::new(message.clone(), now));
                growing.replace(message, text, now);
            }
            StreamedUpdate::Text { id, version, offset, text, status } => {
                if let Some(growing) =
                    self.streamed.get_mut(&id).filter(|growing| growing.message.version == version)
                {
                    growing.append(offset, &text, status);
                }
            }
            StreamedUpdate::End { id, seq } => self.end_streamed(id, seq),
        }
    }

    /// Ends the messages that these entries complete. Their owner may have failed before it said so.
    pub(super) fn end_streamed_by(&mut self, entries: &[Entry]) {
        if self.streamed.is_empty() {
            return;
        }
        for entry in entries {
            let Some(StreamedMark { id, .. }) = entry.body.as_ref().and_then(StreamedMark::of) else {
                continue;
            };
            if self.streamed.get(&id).is_some_and(|growing| growing.message.from == entry.from) {
                self.end_streamed(id, Some(entry.seq));
            }
        }
    }

    fn end_streamed(&mut self, id: StreamedId, seq: Option<Seq>) {
        if let Some(growing) = self.streamed.get_mut(&id) {
            growing.end(seq);
        }
    }

    pub(crate) fn has_streamed(&self) -> bool {
        !self.streamed.is_empty()
    }

    /// Ends the messages whose end this node has missed.
    pub(crate) fn expire_streamed(&mut self, now: Instant) {
        let expired = self.streamed.values_mut().filter(|growing| now >= growing.heard_at + FORGOTTEN_AFTER);
        expired.for_each(|growing| growing.end(None));
    }

    /// Serves [`BURST`] members from the index `first` on. Returns the next index, or `None` when the round is complete.
    pub(in crate::audience) fn push_streamed(&mut self, first: usize, leaving: &Leaving) -> Option<usize> {
        let next = self.members.len().min(first + BURST);
        let members = &self.members[first..next];
        let burst = leaving.begin_burst(members.iter().map(|member| member.session.id));
        for member in members
            .iter()
            .filter(|member| !burst.skips(member.session.id) && member.session.outbox.wants_streamed())
        {
            for growing in
                self.streamed.values_mut().filter(|growing| member.is_live || growing.end.is_some())
            {
                growing.serve(&member.session, &self.frames);
            }
        }
        if next < self.members.len() {
            return Some(next);
        }
        self.streamed.values_mut().for_each(|growing| growing.frames.clear());
        self.streamed.retain(|_, growing| growing.end.is_none());
        None
    }
}

impl GrowingMessage {
    fn new(message: Box<StreamedMessage>, heard_at: Instant) -> Self {
        let (text, positions, frames) = Default::default();
        Self { message, text, revision: 0, end: None, heard_at, positions, frames }
    }

    fn replace(&mut self, message: Box<StreamedMessage>, text: String, now: Instant) {
        self.heard_at = now;
        // A discarded message can be started again.
        self.end = self.end.filter(|end| end.seq.is_some());
        if message.version == self.message.version
            && (text.starts_with(&self.text) || self.text.starts_with(&text))
        {
            return self.append(0, &text, message.status);
        }
        (self.message, self.text) = (message, text);
        self.revision += 1;
        self.positions.values_mut().for_each(|position| position.length = None);
    }

    /// Ignores a text that follows a gap, or that a new owner repeats.
    fn append(&mut self, offset: usize, text: &str, status: Option<String>) {
        let Some(new) = self.text.len().checked_sub(offset).and_then(|known| text.get(known..)) else {
            return;
        };
        self.revision += u64::from(!new.is_empty() || self.message.status != status);
        self.text.push_str(new);
        self.message.status = status;
    }

    fn end(&mut self, seq: Option<Seq>) {
        self.end.get_or_insert(StreamedEnd { room: self.message.room, id: self.message.id, seq });
    }

    fn serve(&mut self, session: &Session, builder: &FrameBuilder) {
        let position = self.positions.get(&session.id);
        let class = match (self.end, position) {
            (Some(_), None) => return,
            (None, Some(position)) if position.revision == self.revision => return,
            // Nothing repeats the end.
            (Some(_), Some(_)) => FrameClass::Answer,
            (None, _) => FrameClass::Ephemeral,
        };
        let (after, encoding) = (position.and_then(|position| position.length), session.outbox.encoding());
        let bytes = self.frames.entry(after).or_default().get(encoding, || {
            let frame = self
                .end
                .map_or_else(|| text_frame(&self.message, &self.text, after), ServerFrame::StreamedEnd);
            builder.encode.encode(&frame, encoding)
        });
        if session.outbox.push(&[bytes], class) == PushOutcome::Taken {
            self.positions
                .insert(session.id, Position { revision: self.revision, length: Some(self.text.len()) });
        }
    }
}

/// The frame for a member that has `after` bytes of the text.
fn text_frame(message: &StreamedMessage, text: &str, after: Option<usize>) -> ServerFrame {
    let StreamedMessage { room, id, .. } = *message;
    match after {
        Some(length) => ServerFrame::StreamedText(StreamedText {
            room,
            id,
            text: text[length..].to_owned(),
            status: message.status.clone(),
        }),
        None => {
            let body = body_with(&message.body, text, None).expect("the room accepts only text that fits");
            ServerFrame::Streamed(StreamedMessage { body, ..message.clone() })
        }
    }
}
