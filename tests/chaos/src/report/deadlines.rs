//! What has to happen in time, or must not happen, during certain faults. Faults that coincide with another are left out.

use std::collections::HashMap;

use protocol::Seq;

use super::{FaultResult, connection::ConnectionHistory};
use crate::{
    check::story::seconds,
    faults::JOIN_FAULTS,
    history::{At, ClientEvent, CrowdRestart, Operation},
};

/// Faults whose server has to give up its rooms, like a silent one.
const FAILOVER_FAULTS: [&str; 2] = ["deaf", "database-cut"];
/// Longest time for which a room may not answer then, in microseconds: 4.5 s, and more for a busy machine.
const FAILOVER: u64 = 8_000_000;
/// Longest time from an ack to a delivery then, in microseconds. A subscription is renewed after 5 s.
const DELIVERY: u64 = 2_000_000;
/// The deadline is for entries that are acknowledged so near to a change of their room's owner, in microseconds.
const AROUND_MOVE: u64 = 5_000_000;
/// For so long after the harness has disturbed a client, it may still read what it has missed, in microseconds.
const CATCH_UP: u64 = 5_000_000;
/// Faults of the database that are the same for all servers.
const OUTAGE_FAULTS: [&str; 2] = ["database-pause", "database-slow"];
/// Longest time from sending a message to its delivery while a server restarts under a crowd, in microseconds: [`DELIVERY`], and as
/// long for the ack.
const CROWD_DELIVERY: u64 = 2 * DELIVERY;
/// Reads that such a restart may cost for each client: 10 when the server leaves, and 10 when it is back.
const READS_PER_CLIENT: u64 = 20;
/// The same for each room: a third of them get a new owner, which reads about 10 times, and each server may read each room again.
const READS_PER_ROOM: u64 = 15;

/// The faults of these kinds that happened alone.
fn alone<'f>(faults: &'f [FaultResult], kinds: &'f [&str]) -> impl Iterator<Item = &'f FaultResult> {
    let overlap =
        |one: &FaultResult, other: &FaultResult| one.time.0 <= other.time.1 && other.time.0 <= one.time.1;
    let is_alone =
        move |fault: &&FaultResult| faults.iter().filter(|other| overlap(fault, other)).count() == 1;
    faults.iter().filter(|fault| kinds.contains(&fault.kind.as_str())).filter(is_alone)
}

fn describe(fault: &FaultResult) -> String {
    format!("{} on {} at {}", fault.kind, fault.on, seconds(fault.time.0))
}

/// Faults in which rooms did not move in time. `silence` is the longest for which one did not answer clients of other servers.
pub(super) fn slow_failovers(faults: &[FaultResult], silence: impl Fn(&FaultResult) -> u64) -> Vec<String> {
    let silences = alone(faults, &FAILOVER_FAULTS).map(|fault| (fault, silence(fault)));
    let slow = silences.filter(|(_, silence)| *silence > FAILOVER);
    slow.map(|(fault, silence)| {
        format!("{}: a room did not answer for {}", describe(fault), seconds(silence))
    })
    .collect()
}

/// Servers that gave up their rooms although no other one had a better database.
pub(super) fn needless_step_downs(faults: &[FaultResult], operations: &[At<Operation>]) -> Vec<String> {
    let during = |fault: &FaultResult| {
        operations.iter().find_map(|At(at, operation)| match operation {
            Operation::SteppedDown { server } if (fault.time.0..fault.time.1).contains(at) => {
                Some(format!("{}: {server} gave up its rooms", describe(fault)))
            }
            _ => None,
        })
    };
    alone(faults, &OUTAGE_FAULTS).filter_map(during).collect()
}

/// What people with many rooms noticed of the restart of another server, and storms of reads.
pub(super) fn noticed_restarts(operations: &[At<Operation>]) -> Vec<String> {
    let mut noticed = Vec::new();
    for At(at, operation) in operations {
        let Operation::CrowdRestart(restart) = operation else { continue };
        let CrowdRestart { lost_connections, wrong_counts, stale_counts, slowest_delivery, reads, .. } =
            *restart;
        // The rest of the workload reads unevenly, and its clients reconnect, too.
        let allowed =
            2 * restart.usual_reads + READS_PER_CLIENT * restart.clients + READS_PER_ROOM * restart.rooms;
        let checks = [
            (lost_connections > 0, format!("{lost_connections} sessions on other servers were closed")),
            (wrong_counts > 0, format!("{wrong_counts} unread counts were wrong")),
            (stale_counts > 0, format!("{stale_counts} unread counts stayed behind")),
            (slowest_delivery > CROWD_DELIVERY, format!("a delivery took {}", seconds(slowest_delivery))),
            (reads > allowed, format!("the other servers read {reads} times, and may {allowed} times")),
        ];
        let failed = checks.into_iter().filter(|(has_failed, _)| *has_failed);
        noticed.extend(failed.map(|(_, what)| format!("crowd-restart until {}: {what}", seconds(*at))));
    }
    noticed
}

/// When entries were acknowledged and delivered while servers joined.
#[derive(Debug)]
pub(super) struct JoinDeliveries<'f> {
    /// Each with the begin of the next fault.
    faults: Vec<(&'f FaultResult, u64)>,
    /// When rooms were claimed.
    claims: Vec<(usize, u64)>,
    /// The first ack of each entry during a fault, with the index of that.
    acks: HashMap<(usize, Seq), (u64, usize)>,
    /// Since when a client receives a room, and the room's head at that time.
    opened: HashMap<(usize, usize), (u64, Seq)>,
    deliveries: Vec<Delivery>,
}

#[derive(Debug)]
struct Delivery {
    client: usize,
    entry: (usize, Seq),
    opened_at: u64,
    at: u64,
}

impl<'f> JoinDeliveries<'f> {
    pub(super) fn new(faults: &'f [FaultResult], operations: &[At<Operation>]) -> Self {
        let claims = operations.iter().filter_map(|At(at, operation)| match operation {
            Operation::Claimed { room, epoch, .. } if *epoch > 1 => Some((*room, *at)),
            _ => None,
        });
        let claims = claims.collect();
        let next =
            |fault: &FaultResult| faults.iter().map(|next| next.time.0).filter(|at| *at > fault.time.1).min();
        let faults =
            alone(faults, &JOIN_FAULTS).map(|fault| (fault, next(fault).unwrap_or(u64::MAX))).collect();
        Self { faults, claims, acks: HashMap::new(), opened: HashMap::new(), deliveries: Vec::new() }
    }

    /// Takes the events of one client after the other, each in their order.
    pub(super) fn note(&mut self, client: usize, at: u64, event: &ClientEvent) {
        match event {
            ClientEvent::Connected { .. } => self.opened.retain(|(other, _), _| *other != client),
            ClientEvent::Opened { room, head, .. } => {
                _ = self.opened.entry((client, *room)).or_insert((at, *head))
            }
            ClientEvent::Closed { room, .. } => _ = self.opened.remove(&(client, *room)),
            ClientEvent::Acked { room, seq, .. } => {
                if let Some(fault) =
                    self.faults.iter().position(|(fault, _)| (fault.time.0..fault.time.1).contains(&at))
                {
                    let first = self.acks.entry((*room, *seq)).or_insert((at, fault));
                    *first = (at, fault).min(*first);
                }
            }
            ClientEvent::Entries { room, entries } | ClientEvent::Page { room, entries, fills: true, .. } => {
                let is_relevant = self.faults.iter().any(|(fault, next)| (fault.time.0..*next).contains(&at));
                let Some((opened_at, head)) =
                    self.opened.get(&(client, *room)).copied().filter(|_| is_relevant)
                else {
                    return;
                };
                let delivery = |seq| Delivery { client, entry: (*room, seq), opened_at, at };
                // Earlier entries are history for this client, even if their senders get the acks later.
                let new = entries.iter().map(|entry| entry.0).filter(|seq| *seq > head);
                self.deliveries.extend(new.map(delivery));
            }
            _ => {}
        }
    }

    /// The times from ack to delivery in rooms that move during a fault, for clients that received them all the while.
    pub(super) fn delays(&self, fault: &FaultResult, connections: &[ConnectionHistory]) -> Vec<u64> {
        let delay = |delivery: &Delivery| {
            let (acked_at, index) = *self.acks.get(&delivery.entry)?;
            let is_near =
                |(room, at): &&(usize, u64)| *room == delivery.entry.0 && at.abs_diff(acked_at) < AROUND_MOVE;
            self.claims.iter().find(is_near)?;
            let is_steady = delivery.opened_at <= acked_at
                && !connections[delivery.client]
                    .is_disturbed((acked_at.saturating_sub(CATCH_UP), delivery.at));
            (is_steady && self.faults[index].0.time == fault.time)
                .then(|| delivery.at.saturating_sub(acked_at))
        };
        self.deliveries.iter().filter_map(delay).collect()
    }

    /// Faults with deliveries that came too late.
    pub(super) fn late(&self, connections: &[ConnectionHistory]) -> Vec<String> {
        let late = |(fault, _): &(&FaultResult, u64)| {
            let mut delays = self.delays(fault, connections);
            delays.retain(|delay| *delay > DELIVERY);
            let longest = seconds(*delays.iter().max()?);
            Some(format!(
                "{}: {} deliveries came up to {longest} after their ack",
                describe(fault),
                delays.len()
            ))
        };
        self.faults.iter().filter_map(late).collect()
    }
}

#[cfg(test)]
mod tests {
    use protocol::{Incarnation, WriterId};

    use super::*;
    use crate::history::Received;

    const SECOND: u64 = 1_000_000;

    fn fault(kind: &str, from: u64, until: u64) -> FaultResult {
        let time = (from * SECOND, until * SECOND);
        FaultResult { kind: kind.into(), on: "node-1".into(), address: None, time, proof: None }
    }

    #[test]
    fn a_room_has_to_answer_in_time_unless_faults_coincide() {
        let faults = [
            fault("deaf", 0, 12),
            fault("database-cut", 20, 32),
            fault("kill", 20, 22),
            fault("loss", 40, 52),
        ];
        assert_eq!(slow_failovers(&faults, |_| FAILOVER), [""; 0]);
        assert_eq!(
            slow_failovers(&faults, |_| 12 * SECOND),
            ["deaf on node-1 at 0.000 s: a room did not answer for 12.000 s"]
        );
    }

    #[test]
    fn no_server_may_step_down_while_the_database_is_away_for_all() {
        let faults = [fault("database-pause", 0, 9), fault("database-cut", 20, 32)];
        let at = |second| [At(second * SECOND, Operation::SteppedDown { server: "node-2".into() })];
        assert_eq!([5, 25].map(|second| needless_step_downs(&faults, &at(second)).len()), [1, 0]);
    }

    #[test]
    fn people_on_other_servers_may_notice_nothing_of_a_restart() {
        let noticed = |restart| noticed_restarts(&[At(SECOND, Operation::CrowdRestart(restart))]);
        let quiet = CrowdRestart {
            clients: 30,
            rooms: 60,
            slowest_delivery: CROWD_DELIVERY,
            reads: 3_500,
            usual_reads: 1_000,
            ..CrowdRestart::default()
        };
        assert_eq!(noticed(quiet), [""; 0]);
        for (restart, what) in [
            (CrowdRestart { lost_connections: 2, ..quiet }, "2 sessions on other servers were closed"),
            (CrowdRestart { wrong_counts: 3, ..quiet }, "3 unread counts were wrong"),
            (CrowdRestart { stale_counts: 4, ..quiet }, "4 unread counts stayed behind"),
            (CrowdRestart { slowest_delivery: 5 * SECOND, ..quiet }, "a delivery took 5.000 s"),
            (CrowdRestart { reads: 3_501, ..quiet }, "the other servers read 3501 times, and may 3500 times"),
        ] {
            assert_eq!(noticed(restart), [format!("crowd-restart until 1.000 s: {what}")]);
        }
    }

    #[test]
    fn a_delivery_is_late_only_in_a_room_that_moved_and_that_the_client_had_open() {
        let faults = [fault("joins", 10, 20)];
        let late_after = |head: Seq, opened_at: u64, moved_at: u64, delivered_at: u64| {
            let opened =
                ClientEvent::Opened { room: 0, asked: None, after: 0, head, incarnation: Incarnation(1) };
            let acked = ClientEvent::Acked { room: 0, writer: WriterId::from_u128(1), n: 1, seq: 1, at: 0 };
            let entries = ClientEvent::Entries { room: 0, entries: vec![Received(1, 0, None, None)] };
            let moved =
                At(moved_at * SECOND, Operation::Claimed { room: 0, server: "node-2".into(), epoch: 2 });
            let mut deliveries = JoinDeliveries::new(&faults, &[moved]);
            for (client, at, event) in [(0, opened_at, opened), (0, delivered_at, entries), (1, 11, acked)] {
                deliveries.note(client, at * SECOND, &event);
            }
            deliveries.late(&[ConnectionHistory::default(), ConnectionHistory::default()]).len()
        };
        let late = |opened_at, moved_at, delivered_at| late_after(0, opened_at, moved_at, delivered_at);
        assert_eq!([late(1, 10, 12), late(1, 10, 15), late(14, 10, 15), late(1, 19, 15)], [0, 1, 0, 0]);
        assert_eq!(late_after(1, 10, 10, 15), 0, "the entry was stored before the client opened the room");
    }
}
