//! What the protocol promises, each as a sentence that a history can break.

use client::check::Violation;
use protocol::{Seq, WriterId};
use rookery_test_support::attention::Promise;

/// A promise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "`promise` says what each means")]
pub enum Invariant {
    NotLost,
    NoDuplicate,
    Dense,
    NotInvented,
    OneOrder,
    NoGap,
    RealTime,
    SenderOrder,
    ReadYourWrites,
    Durable,
    OneWriter,
    Progress,
    Presence,
    Bounded,
    SameLog,
    ReadMarks,
    Unread,
    StaysNew,
    FirstCounts,
    MarksAnnounced,
    ReadsOnlyShown,
    TicksFinal,
    ChangesAnnounced,
    Removed,
    Deleted,
}

impl Invariant {
    /// All of them.
    pub const ALL: [Self; 25] = [
        Self::NotLost,
        Self::NoDuplicate,
        Self::Dense,
        Self::NotInvented,
        Self::OneOrder,
        Self::NoGap,
        Self::RealTime,
        Self::SenderOrder,
        Self::ReadYourWrites,
        Self::Durable,
        Self::OneWriter,
        Self::Progress,
        Self::Presence,
        Self::Bounded,
        Self::SameLog,
        Self::ReadMarks,
        Self::Unread,
        Self::StaysNew,
        Self::FirstCounts,
        Self::MarksAnnounced,
        Self::ReadsOnlyShown,
        Self::TicksFinal,
        Self::ChangesAnnounced,
        Self::Removed,
        Self::Deleted,
    ];

    /// A short name for reports and scripts.
    pub fn name(self) -> &'static str {
        match self {
            Self::NotLost => "acked-not-lost",
            Self::NoDuplicate => "no-duplicate",
            Self::Dense => "no-holes",
            Self::NotInvented => "nothing-invented",
            Self::OneOrder => "one-order",
            Self::NoGap => "gaps-named",
            Self::RealTime => "real-time-order",
            Self::SenderOrder => "sender-order",
            Self::ReadYourWrites => "read-your-writes",
            Self::Durable => "durable-before-delivery",
            Self::OneWriter => "one-writer",
            Self::Progress => "progress",
            Self::Presence => "presence",
            Self::Bounded => "bounded-memory",
            Self::SameLog => "same-log",
            Self::ReadMarks => "read-marks",
            Self::Unread => "unread-counts",
            Self::StaysNew => "stays-new",
            Self::FirstCounts => "first-counts",
            Self::MarksAnnounced => "marks-announced",
            Self::ReadsOnlyShown => "reads-only-shown",
            Self::TicksFinal => "ticks-final",
            Self::ChangesAnnounced => "changes-announced",
            Self::Removed => "removed-members",
            Self::Deleted => "deleted-bodies",
        }
    }

    /// The promise.
    pub fn promise(self) -> &'static str {
        match self {
            Self::NotLost => {
                "Every acknowledged message is in the log, where the ack says and with the content that was sent."
            }
            Self::NoDuplicate => {
                "Each message is in the log once, and each client receives it once, however often it was sent."
            }
            Self::Dense => "The log has the sequence numbers 1, 2, 3, … without holes.",
            Self::NotInvented => {
                "The log has nothing that nobody sent, and nothing that was definitely refused."
            }
            Self::OneOrder => "Everybody sees the same entry under a sequence number, always.",
            Self::NoGap => "A stream continues where the client was. Entries that it leaves out are named.",
            Self::RealTime => "A message that was sent after another was acknowledged stands behind it.",
            Self::SenderOrder => "The messages of a sender are in the order in which they were sent.",
            Self::ReadYourWrites => {
                "No answer to a client is older than what it had sent or received before it asked."
            }
            Self::Durable => "What was delivered is in the log.",
            Self::OneWriter => "Each epoch of a room has one owner, and epochs never go back.",
            Self::Progress => {
                "Once the faults are over, each message is answered within 10 s and each stream reaches the end of the log."
            }
            Self::Presence => "In the end, everybody sees who is online and who is not.",
            Self::Bounded => "No server uses more memory than it may.",
            Self::SameLog => "The API shows the same log as the database has.",
            Self::ReadMarks => "Read marks never move back, and none that the server has confirmed is lost.",
            Self::Unread => {
                "Every count and preview follows from a head, a read mark and deletions that each existed, and is current 15 s after the last fault."
            }
            Self::StaysNew => {
                "A mention or direct message stays new until its recipient has done something about it."
            }
            Self::FirstCounts => {
                "A connection has its first counts within 10 s, not counting the time of faults."
            }
            Self::MarksAnnounced => "Every connected device learns of its user's new read mark.",
            Self::ReadsOnlyShown => {
                "A message moves its author's read mark only past messages that they had been shown."
            }
            Self::TicksFinal => "An inbox item that was ticked off is not new again until its user says so.",
            Self::ChangesAnnounced => "Every connected device learns of each change of its user's own state.",
            Self::Removed => "Who was removed from a room receives nothing that happened after that.",
            Self::Deleted => {
                "The content of a deleted message is not shown to clients that may know of the deletion, and nothing else is withheld."
            }
        }
    }

    /// The promise that a finding of the client library breaks.
    pub(crate) fn of(violation: &Violation) -> Self {
        match violation {
            Violation::AckedLost { .. }
            | Violation::AckedElsewhere { .. }
            | Violation::OtherContent { .. } => Self::NotLost,
            Violation::Twice { .. } | Violation::Doubled { .. } | Violation::Repeated { .. } => {
                Self::NoDuplicate
            }
            Violation::Hole { .. } => Self::Dense,
            Violation::Invented { .. } | Violation::RefusedStored { .. } => Self::NotInvented,
            Violation::Differs { .. } => Self::OneOrder,
            Violation::SilentGap { .. }
            | Violation::WrongGap { .. }
            | Violation::ResumedElsewhere { .. }
            | Violation::NeedlessReset { .. }
            | Violation::Unasked { .. }
            | Violation::PageHole { .. } => Self::NoGap,
            Violation::OutOfTime { .. } => Self::RealTime,
            Violation::SenderOrder { .. } | Violation::Skipped { .. } => Self::SenderOrder,
            Violation::NotInLog { .. } => Self::Durable,
            Violation::Unanswered { .. } | Violation::Behind { .. } | Violation::GapLeft { .. } => {
                Self::Progress
            }
            Violation::MaskedWithoutReason { .. }
            | Violation::Unmasked { .. }
            | Violation::Restored { .. }
            | Violation::RosterErased { .. } => Self::Deleted,
        }
    }
}

impl From<Promise> for Invariant {
    fn from(promise: Promise) -> Self {
        match promise {
            Promise::Counts => Self::Unread,
            Promise::StaysNew => Self::StaysNew,
            Promise::FirstCounts => Self::FirstCounts,
            Promise::MarksAnnounced => Self::MarksAnnounced,
            Promise::ReadsOnlyShown => Self::ReadsOnlyShown,
            Promise::TicksFinal => Self::TicksFinal,
            Promise::ChangesAnnounced => Self::ChangesAnnounced,
            Promise::Removed => Self::Removed,
        }
    }
}

/// The entry that a violation is about.
pub(crate) fn seq(violation: &Violation) -> Option<Seq> {
    match *violation {
        Violation::Hole { found: seq, .. }
        | Violation::Twice { seq, .. }
        | Violation::SenderOrder { seq, .. }
        | Violation::Skipped { seq, .. }
        | Violation::AckedLost { seq, .. }
        | Violation::AckedElsewhere { seq, .. }
        | Violation::OtherContent { seq, .. }
        | Violation::RefusedStored { seq, .. }
        | Violation::Doubled { seq, .. }
        | Violation::Invented { seq, .. }
        | Violation::OutOfTime { seq, .. }
        | Violation::NotInLog { seq, .. }
        | Violation::Differs { seq, .. }
        | Violation::MaskedWithoutReason { seq, .. }
        | Violation::Unmasked { seq, .. }
        | Violation::Restored { seq, .. }
        | Violation::RosterErased { seq, .. }
        | Violation::SilentGap { seq, .. }
        | Violation::Repeated { seq, .. }
        | Violation::WrongGap { after: seq, .. }
        | Violation::ResumedElsewhere { after: seq, .. }
        | Violation::NeedlessReset { head: seq, .. }
        | Violation::Unasked { seq, .. }
        | Violation::PageHole { seq, .. }
        | Violation::Behind { at: seq, .. }
        | Violation::GapLeft { after: seq, .. } => Some(seq),
        Violation::Unanswered { .. } => None,
    }
}

/// The message that a violation is about.
pub(crate) fn sent(violation: &Violation) -> Option<(WriterId, u64)> {
    match *violation {
        Violation::Twice { writer, n, .. }
        | Violation::SenderOrder { writer, n, .. }
        | Violation::Skipped { writer, n, .. }
        | Violation::AckedLost { writer, n, .. }
        | Violation::AckedElsewhere { writer, n, .. }
        | Violation::OtherContent { writer, n, .. }
        | Violation::Invented { writer, n, .. }
        | Violation::Unanswered { writer, n, .. } => Some((writer, n)),
        _ => None,
    }
}
