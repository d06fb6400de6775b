//! Checks the entries that one connection receives of one room: none may be missing or arrive twice.

use protocol::{Incarnation, RoomId, Seq};

/// The entries of a room, as one connection receives them.
#[derive(Debug)]
pub(crate) struct RoomStream {
    /// The index of the room in the plan.
    pub(crate) room_index: usize,
    pub(crate) room: RoomId,
    /// The id, as text in frames.
    pub(crate) name: [u8; 32],
    pub(crate) phase: StreamPhase,
    position: Option<(Seq, Incarnation)>,
    /// Entries up to here existed before the room was opened: they are part of catching up.
    backlog_upto: Seq,
    /// Gaps that are not filled yet: the last entry before, and the last one inside.
    gaps: Vec<(Seq, Seq)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StreamPhase {
    /// The room is being opened.
    Opening,
    /// The room is open.
    Open,
    /// The user is leaving the room, which may be closed at any time.
    Leaving,
}

/// How an entry continues the stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Continuity {
    /// The next entry, live.
    Live,
    /// The next entry, which existed before the room was opened.
    Backlog,
    /// So many entries are missing before it, and no `gap` has named them.
    Missing(u64),
    /// It was received before.
    Duplicate,
}

impl RoomStream {
    pub(crate) fn new(room_index: usize, room: RoomId) -> Self {
        let name = room.to_string().into_bytes().try_into().expect("an id has 32 digits");
        Self {
            room_index,
            room,
            name,
            phase: StreamPhase::Opening,
            position: None,
            backlog_upto: 0,
            gaps: Vec::new(),
        }
    }

    /// The position for a resume.
    pub(crate) fn position(&self) -> Option<(Seq, Incarnation)> {
        self.position
    }

    /// The room is open, its stream begins behind `after`, and its newest entry is `head`. Returns how many entries were skipped.
    pub(crate) fn opened(&mut self, after: Seq, head: Seq, incarnation: Incarnation) -> u64 {
        let before = self.position.map_or(after, |(at, _)| at);
        self.position = Some((after, incarnation));
        self.backlog_upto = head;
        if self.phase == StreamPhase::Opening {
            self.phase = StreamPhase::Open;
        }
        after.saturating_sub(before)
    }

    /// Handles a live entry.
    pub(crate) fn entry(&mut self, seq: Seq) -> Continuity {
        let Some((at, _)) = &mut self.position else { return Continuity::Duplicate };
        if seq <= *at {
            return Continuity::Duplicate;
        }
        let missing = seq - *at - 1;
        *at = seq;
        match missing {
            0 if seq > self.backlog_upto => Continuity::Live,
            0 => Continuity::Backlog,
            missing => Continuity::Missing(missing),
        }
    }

    /// Handles a `gap`. Returns how many entries are missing before it.
    pub(crate) fn gap(&mut self, after: Seq, upto: Seq) -> u64 {
        let Some((at, _)) = &mut self.position else { return 0 };
        let missing = after.saturating_sub(*at);
        *at = upto.max(*at);
        self.gaps.push((after, upto));
        missing
    }

    /// The position behind which the next gap has to be filled.
    pub(crate) fn next_gap(&self) -> Option<Seq> {
        self.gaps.first().map(|(after, _)| *after)
    }

    /// Handles an entry of a page that fills the gap.
    pub(crate) fn filled(&mut self, seq: Seq) -> Continuity {
        let Some((after, upto)) = self.gaps.first_mut().filter(|(_, upto)| seq <= *upto) else {
            return Continuity::Backlog; // behind the gap: it arrives live
        };
        let missing = seq.saturating_sub(*after + 1);
        let is_again = seq <= *after;
        *after = seq.max(*after);
        if after >= upto {
            self.gaps.remove(0);
        }
        match missing {
            0 if is_again => Continuity::Duplicate,
            0 => Continuity::Backlog,
            missing => Continuity::Missing(missing),
        }
    }

    /// How many entries are missing, if the room ends at `head`.
    pub(crate) fn behind(&self, head: Seq) -> u64 {
        let Some((at, _)) = self.position else { return 0 };
        let gaps: Seq = self.gaps.iter().map(|(after, upto)| upto - after).sum();
        head.saturating_sub(at) + gaps
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stream() -> RoomStream {
        let mut stream = RoomStream::new(0, RoomId::from_u128(1));
        assert_eq!(stream.opened(10, 12, Incarnation(1)), 0);
        stream
    }

    #[test]
    fn entries_are_live_behind_the_head_at_opening() {
        let mut stream = stream();
        assert_eq!(
            [11, 12, 13, 14].map(|seq| stream.entry(seq)),
            [Continuity::Backlog, Continuity::Backlog, Continuity::Live, Continuity::Live]
        );
        assert_eq!(stream.behind(14), 0);
    }

    #[test]
    fn skipped_entries_are_missing() {
        let mut stream = stream();
        assert_eq!(stream.entry(14), Continuity::Missing(3));
        assert_eq!(stream.entry(15), Continuity::Live);
    }

    #[test]
    fn an_entry_that_arrives_twice_or_late_is_a_duplicate() {
        let mut stream = stream();
        assert_eq!(
            [11, 11, 12, 11].map(|seq| stream.entry(seq)),
            [Continuity::Backlog, Continuity::Duplicate, Continuity::Backlog, Continuity::Duplicate]
        );
    }

    #[test]
    fn a_stream_without_the_newest_entries_is_behind() {
        let mut stream = stream();
        stream.entry(11);
        assert_eq!(stream.behind(15), 4);
    }

    #[test]
    fn a_resumed_stream_continues_at_its_position() {
        let mut stream = stream();
        stream.entry(11);
        assert_eq!(stream.opened(11, 20, Incarnation(1)), 0);
        assert_eq!(stream.entry(12), Continuity::Backlog);
        assert_eq!(stream.opened(15, 20, Incarnation(1)), 3);
    }

    #[test]
    fn a_filled_gap_is_no_loss() {
        let mut stream = stream();
        assert_eq!(stream.gap(10, 13), 0);
        assert_eq!(stream.entry(14), Continuity::Live);
        assert_eq!((stream.next_gap(), stream.behind(14)), (Some(10), 3));
        assert_eq!([11, 12, 13, 14].map(|seq| stream.filled(seq)), [Continuity::Backlog; 4]);
        assert_eq!((stream.next_gap(), stream.behind(14)), (None, 0));
    }

    #[test]
    fn entries_that_a_page_or_gap_leaves_out_are_missing() {
        let mut stream = stream();
        assert_eq!(stream.gap(12, 15), 2);
        assert_eq!(stream.filled(14), Continuity::Missing(1));
        assert_eq!(stream.filled(14), Continuity::Duplicate);
    }
}
