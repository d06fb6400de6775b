//! Checks a recorded history against everything that the protocol promises.
//!
//! In reading order:
//!
//! * [`invariant`]: the promises, and which finding breaks which;
//! * [`room`]: a room's stored log, its epochs, and who was a member when;
//! * [`receiver`]: what one client received, event by event;
//! * [`presence`]: whether all clients saw at last who is online;
//! * [`story`]: shows a violation with its surroundings.
//!
//! The rules of logs, acks and streams are those of [`client::check`], and those of unread counts are in [`attention`].
//! Clients are read one after another, and each event once.
//! Memory holds the logs and the messages that were sent, but not what was delivered.

pub mod invariant;
mod presence;
mod receiver;
mod room;
pub mod story;

use std::collections::{BTreeMap, HashMap};

use anyhow::{Context, Result};
use client::{
    Record,
    check::{Phase, RoomStreams, Violation},
};

use rookery_test_support::attention;

use crate::history::{At, ClientEvent, Folder, Operation, Run, StoredEntry, lines};

use self::{
    invariant::Invariant,
    presence::PresenceCheck,
    receiver::ReceiverCheck,
    room::RoomFacts,
    story::{Finding, Story, Surroundings},
};

/// Violations of one invariant that are told as stories; the others are only counted.
const MAX_STORIES: usize = 10;

/// Longest time from a message to its answer once the faults are over, in microseconds.
const CALM_ANSWER: u64 = 10_000_000;

/// The events of one client.
pub type ClientEvents<'h> = Box<dyn Iterator<Item = Result<At<ClientEvent>>> + 'h>;

/// A history to check.
pub struct History<'h> {
    /// What stays the same.
    pub run: Run,
    /// What happened to the servers, in order.
    pub operations: Vec<At<Operation>>,
    /// The stored logs; each room's entries in order.
    pub stored: Box<dyn Iterator<Item = Result<StoredEntry>> + 'h>,
    /// For each client of the run, its events.
    pub clients: Box<dyn Iterator<Item = Result<ClientEvents<'h>>> + 'h>,
}

impl History<'static> {
    /// The history in a folder. Files are opened when they are read.
    ///
    /// # Errors
    /// When the folder has no complete history.
    pub fn open(folder: &Folder) -> Result<Self> {
        let run = folder.run()?;
        let operations = lines(&folder.operations())?.collect::<Result<_>>()?;
        let paths: Vec<_> = run.clients.iter().map(|client| folder.client(&client.name)).collect();
        let open =
            |path: std::path::PathBuf| -> Result<ClientEvents<'static>> { Ok(Box::new(lines(&path)?)) };
        let stored = Box::new(lines(&folder.stored())?);
        Ok(Self { run, operations, stored, clients: Box::new(paths.into_iter().map(open)) })
    }
}

/// The result for one invariant.
#[derive(Debug, Clone)]
pub struct Verdict {
    /// The invariant.
    pub invariant: Invariant,
    /// How much was compared. Nothing: the run says nothing about it.
    pub checked: u64,
    /// How often it was broken.
    pub violations: u64,
    /// The first of these, with what happened around them.
    pub stories: Vec<Story>,
}

/// The results for all of them.
#[derive(Debug, Clone)]
pub struct Outcome {
    /// In the order of [`Invariant::ALL`].
    pub verdicts: Vec<Verdict>,
    /// Entries in the logs.
    pub stored: u64,
    /// Deliveries that were compared.
    pub delivered: u64,
    /// Acks that were compared.
    pub acks: u64,
    /// Streams that were resumed.
    pub resumed: u64,
}

impl Outcome {
    /// Whether no invariant was broken.
    pub fn is_sound(&self) -> bool {
        self.verdicts.iter().all(|verdict| verdict.violations == 0)
    }

    /// The invariants about which the history says nothing.
    pub fn not_exercised(&self) -> impl Iterator<Item = Invariant> {
        self.verdicts.iter().filter(|verdict| verdict.checked == 0).map(|verdict| verdict.invariant)
    }
}

/// What was found so far.
#[derive(Default)]
pub(crate) struct Findings {
    checked: BTreeMap<Invariant, u64>,
    found: BTreeMap<Invariant, (u64, Vec<Finding>)>,
}

impl Findings {
    fn checked(&mut self, invariant: Invariant, count: usize) {
        *self.checked.entry(invariant).or_default() += count as u64;
    }

    fn add(&mut self, invariant: Invariant, finding: Finding) {
        let (count, first) = self.found.entry(invariant).or_default();
        *count += 1;
        if first.len() < MAX_STORIES {
            first.push(finding);
        }
    }

    /// Adds violations that the checks of the client library have found.
    fn add_all(&mut self, violations: Vec<Violation>, finding: impl Fn(&Violation) -> Finding) {
        for violation in violations {
            self.add(Invariant::of(&violation), finding(&violation));
        }
    }
}

/// Checks a history.
///
/// # Errors
/// When a part of it can't be read.
pub fn check(history: History<'_>) -> Result<Outcome> {
    let History { run, operations, stored, clients } = history;
    let mut findings = Findings::default();
    let rooms = RoomFacts::collect(&run, stored)?;
    for room in &rooms {
        room.check_epochs(&operations, &mut findings);
    }
    check_usage(&run, &operations, &mut findings);

    let mut streams: Vec<_> = rooms.iter().map(|room| RoomStreams::new(room.id, room.log())).collect();
    let mut presence = PresenceCheck::default();
    let times = times(&run, &operations);
    // For each room, what its senders have sent and were answered.
    let mut senders: Vec<Vec<Record>> = rooms.iter().map(|_| Vec::new()).collect();
    for (info, events) in run.clients.iter().zip(clients) {
        let mut receiver = ReceiverCheck::new(info, &run, &rooms, &times);
        for event in events.with_context(|| format!("client {}", info.name))? {
            let At(at, event) = event.with_context(|| format!("client {}", info.name))?;
            receiver.step(at, &event, &mut streams, &mut findings);
        }
        let sent = receiver.finish(&mut streams, &mut presence, &mut findings);
        for (room, record) in sent {
            senders[room].push(record);
        }
    }
    presence.finish(&run, &mut findings);

    let mut outcome = Outcome { verdicts: Vec::new(), stored: 0, delivered: 0, acks: 0, resumed: 0 };
    for streams in streams {
        let report = streams.report;
        outcome.delivered += report.delivered as u64;
        outcome.resumed += report.resumed as u64;
        for invariant in [Invariant::OneOrder, Invariant::Durable, Invariant::NoGap, Invariant::Deleted] {
            findings.checked(invariant, report.delivered);
        }
    }
    let logs: Vec<_> = rooms.into_iter().map(RoomFacts::into_parts).collect();
    for (index, ((id, log), records)) in logs.iter().zip(senders).enumerate() {
        let times = sent_times(&records);
        let report = client::check::check(log, &records, Phase::Settled);
        outcome.stored += report.lines as u64;
        outcome.acks += report.acks as u64;
        for invariant in [Invariant::Dense, Invariant::NotInvented, Invariant::SenderOrder] {
            findings.checked(invariant, report.lines);
        }
        for invariant in [Invariant::NotLost, Invariant::NoDuplicate, Invariant::RealTime] {
            findings.checked(invariant, report.acks);
        }
        findings.add_all(report.violations, |violation| Finding {
            at: invariant::sent(violation).and_then(|sent| times.get(&sent).copied()),
            room: Some(index),
            seq: invariant::seq(violation),
            client: None,
            text: violation.to_string().replace(&id.to_string(), &run.rooms[index].name),
        });
    }
    let surroundings = Surroundings { operations: &operations, logs: &logs };
    outcome.verdicts = Invariant::ALL
        .into_iter()
        .map(|invariant| {
            if run.unchecked.iter().any(|name| name == invariant.name()) {
                return Verdict { invariant, checked: 0, violations: 0, stories: Vec::new() };
            }
            let (violations, found) = findings.found.remove(&invariant).unwrap_or_default();
            let stories = found.into_iter().map(|finding| surroundings.tell(finding)).collect();
            let checked = findings.checked.get(&invariant).copied().unwrap_or(0);
            Verdict { invariant, checked, violations, stories }
        })
        .collect();
    Ok(outcome)
}

fn times(run: &Run, operations: &[At<Operation>]) -> attention::Times {
    let mut faults = BTreeMap::new();
    for At(at, operation) in operations {
        match operation {
            Operation::FaultBegan { number, .. } => _ = faults.insert(*number, (*at, run.calm_from)),
            Operation::FaultEnded { number, .. } => {
                _ = faults.entry(*number).and_modify(|(_, ended)| *ended = *at)
            }
            _ => {}
        }
    }
    attention::Times {
        faults: faults.into_values().collect(),
        calm_from: run.calm_from,
        quiet_from: run.quiet_from,
    }
}

/// When each message was sent or answered last, in microseconds.
fn sent_times(records: &[Record]) -> HashMap<(protocol::WriterId, u64), u64> {
    let messages = records.iter().flat_map(|record| &record.messages);
    let time = |message: &client::record::Message| message.settled_at.or(message.asked_at);
    messages
        .filter_map(|message| Some(((message.writer, message.n), time(message)?.as_micros() as u64)))
        .collect()
}

/// No server needs more memory than it may.
fn check_usage(run: &Run, operations: &[At<Operation>], findings: &mut Findings) {
    for At(at, operation) in operations {
        let Operation::Usage { process, memory_kib, .. } = operation else { continue };
        if process.starts_with("database") {
            continue;
        }
        findings.checked(Invariant::Bounded, 1);
        if *memory_kib > run.memory_limit_kib {
            let limit = run.memory_limit_kib;
            let text = format!("{process} uses {memory_kib} KiB of memory, and may use {limit}");
            findings.add(Invariant::Bounded, Finding { at: Some(*at), text, ..Finding::default() });
        }
    }
}
