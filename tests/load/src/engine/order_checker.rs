//! Checks the order of all rooms, from what all users together have sent and received.
//!
//! Each connection checks by itself that the entries of a room are consecutive. This checker finds what only the comparison shows: rooms that
//! differ between users, duplicate messages, and messages of one user in the wrong order.

use std::collections::HashMap;

use protocol::Seq;

/// Nobody has received the entry yet.
const UNKNOWN: u32 = u32::MAX;
/// An entry that is not a message of this run.
const FOREIGN: u32 = u32::MAX - 1;
/// Most entries of one room that are checked, with 4 bytes of memory each. More are an error of the server.
const LONGEST: usize = 50_000_000;
/// Other users may still receive entries this far before the first one that was received.
const BEFORE: Seq = 1_000;

/// A violation of the order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OrderFault {
    /// The message is already in the room.
    Duplicate,
    /// A later message of the same user is in front of an earlier one.
    OutOfOrder,
    /// Another user has received a different entry with this number.
    Mismatch,
}

/// All messages of a run, and their positions.
#[derive(Debug, Default)]
pub(crate) struct OrderChecker {
    /// The number of the first message of this run: rooms may have those of earlier runs.
    first: u32,
    messages: Vec<SentMessage>,
    rooms: Vec<ObservedLog>,
}

#[derive(Debug, Clone, Copy)]
struct SentMessage {
    sender: u32,
    /// The position at which it was received; 0 if it was not.
    received_at: u32,
    /// The position that its `ack` named; 0 without one.
    acked_at: u32,
}

#[derive(Debug, Default)]
struct ObservedLog {
    /// The first sequence number in `lines`.
    first: Option<Seq>,
    /// The message at each sequence number from there on.
    lines: Vec<u32>,
    /// The newest message of each user: its position and number.
    last: HashMap<u32, (Seq, u32)>,
}

impl OrderChecker {
    /// For so many rooms. Messages are numbered from `first`.
    pub(crate) fn new(rooms: usize, first: u32) -> Self {
        Self {
            first,
            messages: Vec::new(),
            rooms: std::iter::repeat_with(ObservedLog::default).take(rooms).collect(),
        }
    }

    /// The number that the next message will have.
    pub(crate) fn next(&self) -> u32 {
        self.first + self.messages.len() as u32
    }

    /// A user sends a message. Returns its number.
    pub(crate) fn sent(&mut self, sender: u32) -> u32 {
        let number = self.next();
        self.messages.push(SentMessage { sender, received_at: 0, acked_at: 0 });
        number
    }

    /// A message was acknowledged at this position.
    pub(crate) fn acked(&mut self, message: u32, seq: Seq) {
        if let Some(message) = self.messages.get_mut(message.wrapping_sub(self.first) as usize) {
            message.acked_at = to_u32(seq);
        }
    }

    /// A user has received an entry.
    ///
    /// # Errors
    /// When it violates the order.
    pub(crate) fn received(&mut self, room: usize, seq: Seq, message: Option<u32>) -> Result<(), OrderFault> {
        let Self { first, messages, rooms } = self;
        let Some(log) = rooms.get_mut(room) else { return Ok(()) };
        let index = message.map(|message| message.wrapping_sub(*first) as usize);
        let index = index.filter(|index| *index < messages.len());
        let what = index.map_or(FOREIGN, |index| index as u32);
        let Some(line) = log.line(seq) else { return Ok(()) };
        if *line != UNKNOWN {
            return if *line == what { Ok(()) } else { Err(OrderFault::Mismatch) };
        }
        *line = what;
        let Some(message) = index.map(|index| &mut messages[index]) else { return Ok(()) };
        if message.received_at != 0 {
            return Err(OrderFault::Duplicate);
        }
        message.received_at = to_u32(seq);
        log.check_sender_order(message.sender, seq, what)
    }

    /// A user has received a message from a server that does not number them. `newest` has the newest message that this user has
    /// received from each sender.
    ///
    /// # Errors
    /// When it violates the order of its sender.
    pub(crate) fn received_unnumbered(
        &self,
        newest: &mut HashMap<u32, u32>,
        message: u32,
    ) -> Result<(), OrderFault> {
        let sent = self.messages.get(message.wrapping_sub(self.first) as usize);
        match sent.and_then(|sent| newest.insert(sent.sender, message)) {
            Some(before) if before == message => Err(OrderFault::Duplicate),
            Some(before) if before > message => Err(OrderFault::OutOfOrder),
            _ => Ok(()),
        }
    }

    /// The newest known entry of a room.
    pub(crate) fn head(&self, room: usize) -> Seq {
        let log = &self.rooms[room];
        log.first.map_or(0, |first| first + log.lines.len() as Seq - 1)
    }

    /// The number of acknowledged messages that nobody has received where the `ack` says.
    pub(crate) fn unreceived(&self) -> u64 {
        let unreceived =
            |message: &&SentMessage| message.acked_at != 0 && message.acked_at != message.received_at;
        self.messages.iter().filter(unreceived).count() as u64
    }
}

impl ObservedLog {
    /// The message at `seq`. `None` long before the first received entry, and absurdly far behind it.
    fn line(&mut self, seq: Seq) -> Option<&mut u32> {
        let first = *self.first.get_or_insert(seq.saturating_sub(BEFORE));
        let index = usize::try_from(seq.checked_sub(first)?).ok().filter(|index| *index < LONGEST)?;
        if index >= self.lines.len() {
            self.lines.resize(index + 1, UNKNOWN);
        }
        self.lines.get_mut(index)
    }

    /// Checks that the messages of a user are in the order in which they were sent.
    fn check_sender_order(&mut self, sender: u32, seq: Seq, message: u32) -> Result<(), OrderFault> {
        let last = self.last.entry(sender).or_insert((seq, message));
        let is_in_order = (seq >= last.0) == (message >= last.1);
        if seq > last.0 {
            *last = (seq, message);
        }
        if is_in_order { Ok(()) } else { Err(OrderFault::OutOfOrder) }
    }
}

/// Positions are kept in 32 bits; 0 means none.
fn to_u32(seq: Seq) -> u32 {
    u32::try_from(seq).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two rooms, and five messages of the users 1, 1, 2, 2 and 1.
    fn checker() -> OrderChecker {
        let mut checker = OrderChecker::new(2, 100);
        assert_eq!([1, 1, 2, 2, 1].map(|sender| checker.sent(sender)), [100, 101, 102, 103, 104]);
        checker
    }

    #[test]
    fn a_complete_room_has_no_faults_for_any_number_of_users() {
        let mut checker = checker();
        for _ in 0..3 {
            for (seq, message) in [(7, None), (8, Some(100)), (9, Some(102)), (10, Some(101)), (11, Some(3))]
            {
                assert_eq!(checker.received(0, seq, message), Ok(()));
            }
        }
        assert_eq!(checker.head(0), 11);
    }

    #[test]
    fn a_message_that_is_stored_twice_is_a_duplicate() {
        let mut checker = checker();
        assert_eq!(checker.received(0, 1, Some(100)), Ok(()));
        assert_eq!(checker.received(0, 2, Some(100)), Err(OrderFault::Duplicate));
    }

    #[test]
    fn a_later_message_before_an_earlier_one_is_out_of_order() {
        let mut checker = checker();
        assert_eq!(checker.received(0, 1, Some(101)), Ok(()));
        assert_eq!(checker.received(0, 2, Some(102)), Ok(()));
        assert_eq!(checker.received(0, 3, Some(100)), Err(OrderFault::OutOfOrder));
    }

    #[test]
    fn users_who_receive_different_entries_are_noticed() {
        let mut checker = checker();
        assert_eq!(checker.received(0, 1, Some(100)), Ok(()));
        assert_eq!(checker.received(0, 1, Some(102)), Err(OrderFault::Mismatch));
        assert_eq!(checker.received(0, 1, None), Err(OrderFault::Mismatch));
    }

    #[test]
    fn an_acknowledged_message_that_nobody_received_is_missing() {
        let mut checker = checker();
        checker.acked(100, 1);
        checker.acked(101, 2);
        assert_eq!(checker.received(0, 1, Some(100)), Ok(()));
        assert_eq!(checker.unreceived(), 1);
        assert_eq!(checker.received(0, 3, Some(101)), Ok(()));
        assert_eq!(checker.unreceived(), 1);
    }

    #[test]
    fn unnumbered_messages_are_checked_for_each_sender() {
        let (checker, mut newest) = (checker(), HashMap::new());
        let faults =
            [102, 101, 101, 100, 7].map(|message| checker.received_unnumbered(&mut newest, message).err());
        assert_eq!(faults, [None, None, Some(OrderFault::Duplicate), Some(OrderFault::OutOfOrder), None]);
    }

    #[test]
    fn an_absurd_sequence_number_allocates_nothing() {
        let mut checker = checker();
        assert_eq!(checker.received(0, 1, None), Ok(()));
        assert_eq!(checker.received(0, 1 << 52, None), Ok(()));
        assert_eq!(checker.head(0), 1);
    }
}
