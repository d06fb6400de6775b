//! Shows a violation with its surroundings: the entries beside it, and the faults and claims shortly before.

use std::{collections::BTreeMap, fmt};

use client::check::Log;
use protocol::{RoomId, Seq};

use crate::history::{At, Operation};

/// How far before a violation its cause is looked for, in microseconds.
const BEFORE: u64 = 15_000_000;
/// The same after it: a client may notice something before the harness writes it down.
const AFTER: u64 = 1_000_000;
/// Entries on each side.
const BESIDE: Seq = 2;
/// Operations that a story names at most; the nearest ones.
const OPERATIONS: usize = 12;

/// A violation.
#[derive(Debug, Clone, Default)]
pub(crate) struct Finding {
    /// When it was seen, in microseconds since the run began.
    pub(crate) at: Option<u64>,
    /// The room, by index.
    pub(crate) room: Option<usize>,
    /// The entry.
    pub(crate) seq: Option<Seq>,
    /// Who saw it.
    pub(crate) client: Option<String>,
    /// What is wrong.
    pub(crate) text: String,
}

/// The same for a reader.
#[derive(Debug, Clone)]
pub struct Story {
    /// What is wrong.
    pub text: String,
    /// What happened around it, a line each.
    pub around: Vec<String>,
}

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
        self.around.iter().try_for_each(|line| write!(f, "\n    {line}"))
    }
}

/// Where to look.
pub(super) struct Surroundings<'a> {
    pub(super) operations: &'a [At<Operation>],
    pub(super) logs: &'a [(RoomId, BTreeMap<RoomId, Log>)],
}

impl Surroundings<'_> {
    pub(super) fn tell(&self, finding: Finding) -> Story {
        let Finding { at, room, seq, client, text } = finding;
        let mut around = Vec::new();
        if let (Some((id, logs)), Some(seq)) = (room.and_then(|room| self.logs.get(room)), seq) {
            for near in seq.saturating_sub(BESIDE)..=seq + BESIDE {
                around.extend(logs[id].describe(near).map(|entry| format!("the log has {entry}")));
            }
        }
        if let Some(at) = at {
            let by = client.map(|client| format!(" by {client}")).unwrap_or_default();
            around.push(format!("seen at {}{by}", seconds(at)));
            around.extend(self.operations_near(at, room));
        }
        Story { text, around }
    }

    fn operations_near(&self, at: u64, room: Option<usize>) -> Vec<String> {
        let near = self
            .operations
            .iter()
            .filter(|At(then, _)| (then.saturating_sub(AFTER)..=then + BEFORE).contains(&at));
        let mut told: Vec<String> = near
            .filter_map(|At(then, operation)| {
                let what = match operation {
                    Operation::FaultBegan { kind, on, .. } => format!("{kind} began on {on}"),
                    Operation::FaultEnded { number, .. } => format!("{} ended", self.fault(*number)),
                    Operation::Claimed { room: of, server, epoch } if Some(*of) == room => {
                        format!("{server} claimed the room in epoch {epoch}")
                    }
                    Operation::Fenced { room: of, server } if Some(*of) == room => {
                        format!("{server} noticed that another server owns the room")
                    }
                    Operation::SteppedDown { server } => format!("{server} gave up its rooms"),
                    Operation::Claimed { .. }
                    | Operation::Fenced { .. }
                    | Operation::Usage { .. }
                    | Operation::CrowdRestart(_) => {
                        return None;
                    }
                };
                Some(format!("{}: {what}", seconds(*then)))
            })
            .collect();
        told.split_off(told.len().saturating_sub(OPERATIONS))
    }

    fn fault(&self, wanted: usize) -> &str {
        let began = self.operations.iter().find_map(|At(_, operation)| match operation {
            Operation::FaultBegan { number, kind, .. } if *number == wanted => Some(kind.as_str()),
            _ => None,
        });
        began.unwrap_or("a fault")
    }
}

/// A time of the run, as reports show it.
pub(crate) fn seconds(at: u64) -> String {
    format!("{:.3} s", at as f64 / 1e6)
}
