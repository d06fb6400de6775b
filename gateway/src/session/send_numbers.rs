//! Numbers the messages that came without `writer` and `n`.

use std::collections::BTreeMap;

use protocol::{RoomId, WriterId, client::Send};

/// The connection's writers: one for each room, until a message is refused. The refused number would be missing, so the
/// next message begins with a new writer.
#[derive(Debug, Default)]
pub(super) struct SendNumbers(BTreeMap<RoomId, (WriterId, u64)>);

impl SendNumbers {
    /// Numbers the message if the client has not. `random` makes the id of a new writer.
    pub(super) fn number(&mut self, send: &mut Send, random: impl FnOnce() -> u128) {
        if !send.is_unnumbered() {
            return;
        }
        let (writer, n) = self.0.entry(send.room).or_insert_with(|| (WriterId::from_u128(random()), 0));
        *n += 1;
        (send.writer, send.n) = (*writer, *n);
    }

    /// A message of this writer was refused.
    pub(super) fn refused(&mut self, room: RoomId, writer: WriterId) {
        if self.0.get(&room).is_some_and(|(known, _)| *known == writer) {
            self.0.remove(&room);
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::{Body, Kind};

    use super::*;

    fn numbered(numbers: &mut SendNumbers, room: u128, random: u128) -> (u128, u64) {
        let mut send = Send {
            room: RoomId::from_u128(room),
            writer: Send::NO_WRITER,
            n: 0,
            kind: Kind::Message,
            target: None,
            body: Body::text("a").unwrap(),
            traceparent: None,
            seen: None,
            is_keyed: false,
        };
        numbers.number(&mut send, || random);
        (send.writer.as_u128(), send.n)
    }

    #[test]
    fn each_room_counts_from_one_and_a_refusal_begins_anew() {
        let mut numbers = SendNumbers::default();
        assert_eq!([numbered(&mut numbers, 1, 7), numbered(&mut numbers, 1, 8)], [(7, 1), (7, 2)]);
        assert_eq!(numbered(&mut numbers, 2, 9), (9, 1));
        numbers.refused(RoomId::from_u128(1), WriterId::from_u128(9));
        assert_eq!(numbered(&mut numbers, 1, 8), (7, 3));
        numbers.refused(RoomId::from_u128(1), WriterId::from_u128(7));
        assert_eq!(numbered(&mut numbers, 1, 8), (8, 1));
    }
}
