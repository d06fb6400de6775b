//! Latency, throughput and unavailability, from the messages of a history.

use std::collections::BTreeMap;

use anyhow::Result;
use protocol::{CloseCode, ErrorCode};

use super::{
    FaultResult,
    connection::ConnectionHistory,
    deadlines::{self, JoinDeliveries},
};
use crate::history::{At, ClientEvent, Folder, Operation, Run, SentMessage, SentOutcome, lines};

/// After a fault, its consequences are looked for so long, in microseconds.
const AFTERMATH: u64 = 3_000_000;

/// The acks of one second.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Second {
    pub(super) acks: u64,
    /// Latencies in milliseconds, from the time at which a message was due.
    pub(super) p50: u64,
    pub(super) p99: u64,
}

/// How long something took, in milliseconds.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Waits {
    /// How often it was measured.
    pub(super) count: usize,
    pub(super) p50: u64,
    pub(super) p99: u64,
    pub(super) max: u64,
}

#[derive(Debug, Default)]
pub(super) struct Measurements {
    pub(super) seconds: Vec<Second>,
    /// For each kind of fault.
    pub(super) unavailability: Vec<(String, Waits)>,
    /// For each kind of fault: how long rooms did not answer that got another owner meanwhile. Messages of clients that were
    /// connected to the failing server say nothing about the room.
    pub(super) moves: Vec<(String, Waits)>,
    /// For each kind of fault: how long after its end rooms with waiting messages answered one.
    pub(super) recoveries: Vec<(String, Waits)>,
    /// For each kind of fault: how long clients were not served whose connection a server had ended.
    pub(super) reconnects: Vec<(String, Waits)>,
    /// For each kind of fault in which servers join: the time from an ack to each delivery, in rooms that move.
    pub(super) delivery_delays: Vec<(String, Waits)>,
    /// The [`deadlines`] that were missed.
    pub(super) missed: Vec<String>,
    /// What clients noticed although the harness did not disturb them, with how often.
    pub(super) noticed: BTreeMap<String, u64>,
}

impl Measurements {
    pub(super) fn collect(
        folder: &Folder,
        run: &Run,
        operations: &[At<Operation>],
        faults: &[FaultResult],
    ) -> Result<Self> {
        // When each message was due and answered, by room.
        let mut answered: Vec<Vec<(u64, u64)>> = vec![Vec::new(); run.rooms.len()];
        // The same with the client. Those without a connection are left out: they say nothing about the room.
        let mut steady: Vec<Vec<(usize, (u64, u64))>> = vec![Vec::new(); run.rooms.len()];
        // When these were sent, and answered: later than due if there was no connection.
        let mut sent_and_answered = answered.clone();
        let mut connections = Vec::new();
        let mut noticed: BTreeMap<String, u64> = BTreeMap::new();
        let mut deliveries = JoinDeliveries::new(faults, operations);
        for client in &run.clients {
            let mut connection = ConnectionHistory::default();
            for event in lines::<At<ClientEvent>>(&folder.client(&client.name))? {
                let At(at, event) = event?;
                connection.note(at, &event);
                deliveries.note(connections.len(), at, &event);
                if let Some(what) = trouble(&event).filter(|_| !connection.is_disturbed((at, at))) {
                    *noticed.entry(what).or_default() += 1;
                }
                let ClientEvent::Message(message) = event else { continue };
                let SentMessage { room, due, sent, settled: Some(settled), outcome, .. } = message else {
                    continue;
                };
                let is_stored = matches!(outcome, SentOutcome::Acked(_) | SentOutcome::Stored(_));
                if is_stored && !connection.is_disturbed((due, settled)) {
                    answered[room].push((due, settled));
                    if !connection.is_interrupted((due, settled)) {
                        steady[room].push((connections.len(), (due, settled)));
                        sent_and_answered[room].extend(sent.map(|sent| (sent, settled)));
                    }
                }
            }
            connections.push(connection);
        }
        // What happens once the next fault has begun is the consequence of that one.
        let window = |fault: &FaultResult| {
            let (began, ended) = fault.time;
            let next = faults.iter().map(|next| next.time.0).filter(|next| *next > ended).min();
            (began, ended + AFTERMATH, next.unwrap_or(u64::MAX))
        };
        let unavailability = by_kind(faults, |fault| {
            let times = steady.iter().map(|room| room.iter().map(|(_, time)| *time).collect::<Vec<_>>());
            times.filter_map(|room| longest_silence(&room, window(fault))).collect()
        });
        // The messages of clients that were not connected to the server of a fault.
        let elsewhere = |fault: &FaultResult, room: usize| -> Vec<(u64, u64)> {
            let was_affected = |client: usize, time| {
                fault.address.as_ref().is_some_and(|address| connections[client].was_on(address, time))
            };
            let messages = steady[room].iter().filter(|(client, time)| !was_affected(*client, *time));
            messages.map(|(_, time)| *time).collect()
        };
        let moves = by_kind(faults, |fault| {
            let claims = operations.iter().filter(|At(at, _)| (fault.time.0..fault.time.1).contains(at));
            let (began, _, next) = window(fault);
            let silence = |At(at, operation): &At<Operation>| match operation {
                Operation::Claimed { room, .. } => {
                    silence_around(&elsewhere(fault, *room), *at, (began, next))
                }
                _ => None,
            };
            claims.filter_map(silence).collect()
        });
        let recoveries = by_kind(faults, |fault| {
            sent_and_answered.iter().filter_map(|room| recovery(room, fault.time.1)).collect()
        });
        let reconnects = by_kind(faults, |fault| {
            let (began, until, next) = window(fault);
            let outages = connections.iter().flat_map(ConnectionHistory::outages);
            let lost = outages.filter(|(lost_at, _)| (began..until.min(next)).contains(lost_at));
            lost.map(|(lost_at, back_at)| back_at - lost_at).collect()
        });
        let mut missed = deadlines::slow_failovers(faults, |fault| {
            let (began, ended) = fault.time;
            let silence = |room| longest_silence(&elsewhere(fault, room), (began, ended, ended));
            (0..steady.len()).filter_map(silence).max().unwrap_or(0)
        });
        missed.extend(deadlines::needless_step_downs(faults, operations));
        missed.extend(deadlines::noticed_restarts(operations));
        missed.extend(deliveries.late(&connections));
        let delivery_delays = by_kind(faults, |fault| deliveries.delays(fault, &connections));
        let seconds = by_second(&answered, run.ended_at);
        Ok(Self { seconds, unavailability, moves, recoveries, reconnects, delivery_delays, missed, noticed })
    }
}

/// What an event says about servers that fail. Advice to reconnect is none, nor are answers that the workload asks for.
fn trouble(event: &ClientEvent) -> Option<String> {
    match event {
        ClientEvent::Lost { code: None } => Some("connections lost without advice to reconnect".to_owned()),
        ClientEvent::Lost { code: Some(code) } if *code != CloseCode::GoingAway.code() => {
            Some(format!("connections closed with {code}"))
        }
        ClientEvent::Error { code, .. } if code.is_transient() || *code == ErrorCode::Internal => {
            Some(format!("errors {code}"))
        }
        _ => None,
    }
}

/// What was measured in all faults of each kind.
fn by_kind(faults: &[FaultResult], measure: impl Fn(&FaultResult) -> Vec<u64>) -> Vec<(String, Waits)> {
    let mut waits: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    for fault in faults {
        waits.entry(&fault.kind).or_default().extend(measure(fault));
    }
    let waits = waits.into_iter().filter(|(_, waits)| !waits.is_empty());
    waits.map(|(kind, waits)| (kind.to_owned(), Waits::of(waits))).collect()
}

impl Waits {
    fn of(mut waits: Vec<u64>) -> Self {
        waits.sort_unstable();
        let [p50, p99, max] = [50, 99, 100].map(|percent| percentile(&waits, percent) / 1_000);
        Self { count: waits.len(), p50, p99, max }
    }
}

/// The longest time for which messages waited in a room and none was answered, for messages that were due within a window.
/// Waits are only measured up to `end`. `None` without messages.
fn longest_silence(messages: &[(u64, u64)], (from, until, end): (u64, u64, u64)) -> Option<u64> {
    let mut within: Vec<(u64, u64)> = messages
        .iter()
        .filter(|(due, settled)| *settled >= from && *due <= until.min(end))
        .map(|(due, settled)| (*due, end.min(*settled)))
        .collect();
    within.sort_unstable_by_key(|(_, settled)| *settled);
    // The earliest message that was still waiting after each answer.
    let mut earliest = u64::MAX;
    let mut waiting: Vec<u64> = within
        .iter()
        .rev()
        .map(|(due, _)| {
            earliest = earliest.min(*due);
            earliest
        })
        .collect();
    waiting.reverse();
    let mut last = from;
    let silences = within.iter().zip(&waiting).map(|((_, settled), earliest)| {
        let silence = settled.saturating_sub(last.max(*earliest));
        last = *settled;
        silence
    });
    silences.max()
}

/// How long messages waited in a room and none was answered when it got an owner at this time. Waits before `from` and after `end`
/// belong to other faults, and don't count. `None` without later messages.
fn silence_around(messages: &[(u64, u64)], at: u64, (from, end): (u64, u64)) -> Option<u64> {
    let later = || messages.iter().filter(|(due, settled)| *settled >= at && *due < end);
    let first = later().map(|(_, settled)| *settled).min()?;
    let earliest = later().map(|(due, _)| *due).min()?;
    let last = messages.iter().map(|(_, settled)| *settled).filter(|settled| *settled < at).max();
    Some(first.min(end).saturating_sub(earliest.max(last.unwrap_or(0)).max(from)))
}

/// How long after this time a room answered a message that was waiting then. `None` if none was.
fn recovery(messages: &[(u64, u64)], ended: u64) -> Option<u64> {
    let waiting = messages.iter().filter(|(sent, settled)| *sent < ended && *settled >= ended);
    waiting.map(|(_, settled)| settled - ended).min()
}

fn by_second(rooms: &[Vec<(u64, u64)>], ended_at: u64) -> Vec<Second> {
    let mut latencies: Vec<Vec<u64>> = vec![Vec::new(); (ended_at / 1_000_000) as usize + 1];
    for (due, settled) in rooms.iter().flatten() {
        if let Some(second) = latencies.get_mut((due / 1_000_000) as usize) {
            second.push(settled.saturating_sub(*due));
        }
    }
    let second = |mut latencies: Vec<u64>| {
        latencies.sort_unstable();
        let [p50, p99] = [50, 99].map(|percent| percentile(&latencies, percent) / 1_000);
        Second { acks: latencies.len() as u64, p50, p99 }
    };
    latencies.into_iter().map(second).collect()
}

/// Of sorted values; 0 without any.
fn percentile(sorted: &[u64], percent: usize) -> u64 {
    let rank = (sorted.len() * percent).div_ceil(100).max(1);
    sorted.get(rank - 1).copied().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_room_is_silent_while_messages_wait_and_none_is_answered() {
        // Nothing was sent from 20 to 50, so the room was not silent then.
        let messages = [(10, 12), (15, 20), (50, 90), (60, 91)];
        assert_eq!(longest_silence(&messages, (0, 100, 200)), Some(40));
        assert_eq!(longest_silence(&messages, (0, 30, 200)), Some(5));
        assert_eq!(longest_silence(&messages, (200, 300, 400)), None);
        assert_eq!(longest_silence(&messages, (0, 100, 70)), Some(20), "the next fault begins");
    }

    #[test]
    fn a_room_that_moves_is_silent_until_its_next_owner_answers() {
        let messages = [(10, 12), (15, 60), (30, 40), (100, 103)];
        assert_eq!(silence_around(&messages, 20, (0, 200)), Some(25));
        assert_eq!(silence_around(&messages, 70, (0, 200)), Some(3), "nothing waited");
        assert_eq!(silence_around(&messages, 104, (0, 200)), None);
        assert_eq!((recovery(&messages, 35), recovery(&messages, 70)), (Some(5), None));
    }

    #[test]
    fn the_silence_of_a_room_that_moves_leaves_out_the_previous_and_the_next_fault() {
        // The database fails at 10, and the room answers again at 60.
        let messages = [(1, 2), (11, 60)];
        assert_eq!(silence_around(&messages, 59, (10, 200)), Some(49), "it moves during that fault");
        assert_eq!(silence_around(&messages, 59, (57, 200)), Some(3), "it moves during the next fault");
        assert_eq!(silence_around(&messages, 5, (4, 10)), None, "it moved earlier, and nothing was sent");
        assert_eq!(silence_around(&[(8, 60)], 5, (4, 10)), Some(2), "it moved earlier, and a message waited");
    }

    #[test]
    fn only_what_a_failing_server_causes_is_trouble() {
        let error = |code| ClientEvent::Error { code, message: String::new() };
        let lost = |code: Option<CloseCode>| ClientEvent::Lost { code: code.map(CloseCode::code) };
        for event in [lost(None), lost(Some(CloseCode::Overloaded)), error(ErrorCode::Unavailable)] {
            assert!(trouble(&event).is_some(), "{event:?}");
        }
        for event in [lost(Some(CloseCode::GoingAway)), error(ErrorCode::NotAMember)] {
            assert_eq!(trouble(&event), None, "{event:?}");
        }
    }

    #[test]
    fn percentiles_are_values_that_occurred() {
        let values: Vec<u64> = (1..=200).collect();
        assert_eq!([50, 99, 100].map(|percent| percentile(&values, percent)), [100, 198, 200]);
        assert_eq!(percentile(&[], 99), 0);
    }
}
