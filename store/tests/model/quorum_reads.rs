//! A model of a reader who finds the end of a log by quorum reads, while an append of three rows reaches three replicas one by one.
//!
//! The append is answered once a quorum has it. A quorum read merges two replicas, and copies to both what it has selected. Others read
//! the header or single rows at any time, so a replica can have any part of the append.

use std::collections::HashSet;

/// The parts of the append, as bits.
type Parts = u8;
const HEADER: Parts = 0b1000;
const NEWEST_ROW: Parts = 0b0100;
const OLDER_ROWS: Parts = 0b0011;
const ALL: Parts = 0b1111;

const QUORUMS: [[usize; 2]; 3] = [[0, 1], [0, 2], [1, 2]];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Variant {
    Protocol,
    /// The reader trusts the header.
    HeaderOnly,
    /// The reader trusts the header if the newest row comes with it.
    NewestRowOnly,
    /// Reads copy nothing.
    NoReadRepair,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Reader {
    Idle,
    /// It has seen the header, and has yet to see these rows.
    Checking(Parts),
    /// It falls back to a serial read.
    Serial,
    /// Its head includes the append.
    After,
    /// Its head is before the append.
    Before {
        was_answered: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct State {
    replicas: [Parts; 3],
    reader: Reader,
}

#[derive(Debug, PartialEq, Eq)]
enum Violation {
    /// A page would lack rows below its head, and clients would take them for removed.
    MissingRows,
    MissedAnsweredAppend,
}

impl State {
    fn sees(self, [one, other]: [usize; 2]) -> Parts {
        self.replicas[one] | self.replicas[other]
    }

    fn with(mut self, replicas: &[usize], parts: Parts) -> Self {
        replicas.iter().for_each(|replica| self.replicas[*replica] |= parts);
        self
    }

    /// The state after a quorum read, and what that has found.
    fn read(self, quorum: [usize; 2], selected: Parts, variant: Variant) -> (Self, Parts) {
        let found = self.sees(quorum) & selected;
        (if variant == Variant::NoReadRepair { self } else { self.with(&quorum, found) }, found)
    }

    fn after_reader(self, quorum: [usize; 2], variant: Variant) -> Self {
        let (state, reader) = match self.reader {
            Reader::Idle => {
                let was_answered = self.replicas.iter().filter(|parts| **parts == ALL).count() >= 2;
                let selected = if variant == Variant::HeaderOnly { HEADER } else { HEADER | NEWEST_ROW };
                let unread = if matches!(variant, Variant::HeaderOnly | Variant::NewestRowOnly) {
                    0
                } else {
                    OLDER_ROWS
                };
                match self.read(quorum, selected, variant) {
                    (state, found) if found & HEADER == 0 => (state, Reader::Before { was_answered }),
                    (state, found) => (state, Reader::Checking(selected & !found | unread)),
                }
            }
            Reader::Checking(rows) => {
                let (state, found) = self.read(quorum, rows, variant);
                (state, if found == rows { Reader::After } else { Reader::Serial })
            }
            Reader::Serial => (self.with(&quorum, ALL), Reader::After),
            Reader::After | Reader::Before { .. } => (self, self.reader),
        };
        Self { reader, ..state }
    }

    fn successors(self, variant: Variant) -> Vec<Self> {
        let mut next = Vec::from_iter((0..3).map(|replica| self.with(&[replica], ALL)));
        for quorum in QUORUMS {
            next.push(self.after_reader(quorum, variant));
            next.extend((0..4).map(|bit| self.read(quorum, 1 << bit, variant).0));
        }
        next
    }

    fn check(self) -> Result<(), Violation> {
        match self.reader {
            Reader::After if QUORUMS.iter().any(|quorum| self.sees(*quorum) != ALL) => {
                Err(Violation::MissingRows)
            }
            Reader::Before { was_answered: true } => Err(Violation::MissedAnsweredAppend),
            _ => Ok(()),
        }
    }
}

/// Checks all reachable states, and returns them.
fn explore(variant: Variant) -> Result<HashSet<State>, Violation> {
    let mut open = vec![State { replicas: [0; 3], reader: Reader::Idle }];
    let mut seen = HashSet::from([open[0]]);
    while let Some(state) = open.pop() {
        state.check()?;
        open.extend(state.successors(variant).into_iter().filter(|next| seen.insert(*next)));
    }
    Ok(seen)
}

#[test]
fn a_reader_sees_each_answered_append_and_all_rows_up_to_its_head() {
    let states = explore(Variant::Protocol).unwrap();
    for reader in [Reader::Serial, Reader::After, Reader::Before { was_answered: false }] {
        assert!(states.iter().any(|state| state.reader == reader), "{reader:?}");
    }
}

#[test]
fn a_reader_who_leaves_a_row_unchecked_or_unrepaired_may_miss_it() {
    for variant in [Variant::HeaderOnly, Variant::NewestRowOnly, Variant::NoReadRepair] {
        assert_eq!(explore(variant).err(), Some(Violation::MissingRows), "{variant:?}");
    }
}
