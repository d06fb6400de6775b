//! The result of a run: whether it has passed, and how servers behaved meanwhile. `report.html` is for people, `report.json` for
//! programs.

mod connection;
mod deadlines;
mod measurements;
mod page;

use std::{collections::BTreeSet, fmt, fs::File};

use anyhow::Result;
use serde_json::{Value, json};

use self::measurements::{Measurements, Waits};
use crate::{
    check::{Outcome, invariant::Invariant, story::seconds},
    history::{At, CrowdRestart, Folder, Operation, Run, lines},
};

/// A fault that was injected.
#[derive(Debug, Clone)]
pub struct FaultResult {
    /// Its name.
    pub kind: String,
    /// The server, or `all`.
    pub on: String,
    /// Where clients connect to that server, if it is known.
    pub address: Option<String>,
    /// Its begin and end in microseconds.
    pub time: (u64, u64),
    /// How the harness saw that it had an effect.
    pub proof: Option<String>,
}

/// Everything that a run says.
#[derive(Debug)]
pub struct Report {
    run: Run,
    outcome: Outcome,
    faults: Vec<FaultResult>,
    operations: Vec<At<Operation>>,
    measurements: Measurements,
}

impl Report {
    /// Adds the measurements to the result of a check.
    ///
    /// # Errors
    /// When the history can't be read.
    pub fn new(folder: &Folder, outcome: Outcome) -> Result<Self> {
        let run = folder.run()?;
        let operations: Vec<At<Operation>> = lines(&folder.operations())?.collect::<Result<_>>()?;
        let faults = faults(&operations, run.ended_at);
        let measurements = Measurements::collect(folder, &run, &operations, &faults)?;
        Ok(Self { run, outcome, faults, operations, measurements })
    }

    /// Whether no promise was broken.
    pub fn is_sound(&self) -> bool {
        self.outcome.is_sound()
    }

    /// Whether every promise was exercised and holds, no deadline was missed, and every fault had an effect.
    pub fn is_passed(&self) -> bool {
        self.outcome.is_sound() && self.measurements.missed.is_empty() && self.not_exercised().is_empty()
    }

    /// How many errors clients saw, and connections that they lost without advice to reconnect.
    pub fn noticed(&self) -> u64 {
        self.measurements.noticed.values().sum()
    }

    /// What the run says nothing about.
    pub fn not_exercised(&self) -> Vec<String> {
        let is_checkable =
            |invariant: &Invariant| !self.run.unchecked.iter().any(|name| name == invariant.name());
        let promises = self
            .outcome
            .not_exercised()
            .filter(is_checkable)
            .map(|invariant| format!("{}: nothing was compared", invariant.name()));
        let silent = self.faults.iter().filter(|fault| fault.proof.is_none());
        let faults = silent.map(|fault| format!("{} on {} had no effect", fault.kind, fault.on));
        let replaces = self.faults.iter().any(|fault| ["pause", "unplug"].contains(&fault.kind.as_str()));
        // A single server is replaced by nobody.
        let owners: BTreeSet<&str> = self.claims().collect();
        let fencing = (replaces && owners.len() > 1 && self.fenced() == 0)
            .then(|| "fencing: no server noticed that another one had taken over its room".to_owned());
        promises.chain(faults).chain(fencing).collect()
    }

    /// How often a server found out that another one owns its room.
    fn fenced(&self) -> usize {
        self.operations
            .iter()
            .filter(|At(_, operation)| matches!(operation, Operation::Fenced { .. }))
            .count()
    }

    /// For each claim of a room, the server.
    fn claims(&self) -> impl Iterator<Item = &str> {
        self.operations.iter().filter_map(|At(_, operation)| match operation {
            Operation::Claimed { server, .. } => Some(server.as_str()),
            _ => None,
        })
    }

    fn verdict(&self) -> &'static str {
        match (
            self.outcome.is_sound() && self.measurements.missed.is_empty(),
            self.not_exercised().is_empty(),
        ) {
            (false, _) => "FAILED",
            (true, false) => "NOT EXERCISED",
            (true, true) => "PASSED",
        }
    }

    /// Writes both files into the folder of the run.
    ///
    /// # Errors
    /// When they can't be written.
    pub fn write(&self, folder: &Folder) -> Result<()> {
        std::fs::write(folder.0.join("report.html"), page::page(self))?;
        serde_json::to_writer_pretty(File::create(folder.0.join("report.json"))?, &self.summary())?;
        Ok(())
    }

    fn summary(&self) -> Value {
        let promises = self.outcome.verdicts.iter().map(|verdict| {
            let stories: Vec<_> = verdict.stories.iter().map(ToString::to_string).collect();
            let (name, checked, violations) = (verdict.invariant.name(), verdict.checked, verdict.violations);
            json!({ "name": name, "checked": checked, "violations": violations, "stories": stories })
        });
        let faults = self.faults.iter().map(|fault| {
            let FaultResult { kind, on, time: (began, ended), proof, .. } = fault;
            json!({ "kind": kind, "on": on, "began_us": began, "ended_us": ended, "proof": proof })
        });
        let waits = |counted: &str, kinds: &[(String, Waits)]| -> Vec<Value> {
            let waits = kinds.iter().map(|(kind, Waits { count, p50, p99, max })| {
                json!({ "after": kind, counted: count, "p50_ms": p50, "p99_ms": p99, "max_ms": max })
            });
            waits.collect()
        };
        let Measurements { unavailability, moves, recoveries, reconnects, noticed, .. } = &self.measurements;
        json!({
            "verdict": self.verdict(),
            "seed": self.run.seed,
            "version": self.run.version,
            "seconds": self.run.ended_at / 1_000_000,
            "stored": self.outcome.stored,
            "delivered": self.outcome.delivered,
            "acks": self.outcome.acks,
            "resumed": self.outcome.resumed,
            "claims": self.claims().count(),
            "fenced": self.fenced(),
            "not_exercised": self.not_exercised(),
            "missed_deadlines": self.measurements.missed,
            "left_out": self.run.left_out,
            "promises": promises.collect::<Vec<_>>(),
            "faults": faults.collect::<Vec<_>>(),
            "unavailability": waits("rooms", unavailability),
            "moves": waits("rooms", moves),
            "recoveries": waits("rooms", recoveries),
            "reconnects": waits("clients", reconnects),
            "delivery_delays": waits("deliveries", &self.measurements.delivery_delays),
            "noticed": noticed,
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for verdict in self.outcome.verdicts.iter().filter(|verdict| verdict.violations > 0) {
            writeln!(
                f,
                "{}: {} violations. {}",
                verdict.invariant.name(),
                verdict.violations,
                verdict.invariant.promise()
            )?;
            verdict.stories.iter().take(3).try_for_each(|story| writeln!(f, "  {story}"))?;
        }
        for missed in &self.measurements.missed {
            writeln!(f, "missed deadline: {missed}")?;
        }
        for missing in self.not_exercised() {
            writeln!(f, "not exercised: {missing}")?;
        }
        let Measurements { unavailability, moves, recoveries, reconnects, .. } = &self.measurements;
        for (what, kinds) in [
            ("rooms did not answer", unavailability),
            ("rooms that got another owner did not answer", moves),
            ("after the fault, rooms with waiting messages did not answer", recoveries),
            ("clients whose connection a server had ended were not served", reconnects),
            (
                "acknowledged messages of rooms that moved were not delivered",
                &self.measurements.delivery_delays,
            ),
        ] {
            for (kind, Waits { count, p50, p99, max }) in kinds {
                writeln!(
                    f,
                    "{kind}: {what} for {p50} ms (median), {p99} ms (p99), {max} ms (max of {count})"
                )?;
            }
        }
        for At(_, operation) in &self.operations {
            if let Operation::CrowdRestart(CrowdRestart { slowest_delivery, reads, usual_reads, .. }) =
                operation
            {
                let slowest = seconds(*slowest_delivery);
                writeln!(
                    f,
                    "crowd-restart: {reads} reads, usually {usual_reads}; deliveries took up to {slowest}"
                )?;
            }
        }
        for (what, count) in &self.measurements.noticed {
            writeln!(f, "clients noticed: {count} {what}")?;
        }
        let Outcome { stored, delivered, acks, resumed, .. } = self.outcome;
        let (faults, fenced) = (self.faults.len(), self.fenced());
        write!(
            f,
            "{}: seed {}, {}; {faults} faults, {acks} acks, {stored} stored entries, {delivered} deliveries, \
             {resumed} resumed streams, {fenced} times fenced",
            self.verdict(),
            self.run.seed,
            seconds(self.run.ended_at),
        )
    }
}

/// Each fault with its end.
fn faults(operations: &[At<Operation>], ended_at: u64) -> Vec<FaultResult> {
    let mut faults = Vec::new();
    for At(began, operation) in operations {
        let Operation::FaultBegan { number, kind, on, address } = operation else { continue };
        let end = operations.iter().find_map(|At(at, operation)| match operation {
            Operation::FaultEnded { number: ended, proof } if ended == number => Some((*at, proof.clone())),
            _ => None,
        });
        let (ended, proof) = end.unwrap_or((ended_at, None));
        let (kind, on, address) = (kind.clone(), on.clone(), address.clone());
        faults.push(FaultResult { kind, on, address, time: (*began, ended), proof });
    }
    faults
}
