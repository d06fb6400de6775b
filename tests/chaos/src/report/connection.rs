//! When a client had a connection, and when the harness disturbed it.

use crate::history::ClientEvent;

/// For how long the harness still affects a client whose connection it has let go, in microseconds.
const DISTURBANCE: u64 = 1_000_000;

/// The connections of one client, from its events in their order. All times in microseconds.
#[derive(Debug, Default)]
pub(super) struct ConnectionHistory {
    /// When the client says nothing about servers.
    disturbed: Vec<(u64, u64)>,
    /// Whether the harness has ended the connection, and there is no other one yet.
    is_cut: bool,
    /// When a server ended the connection, and when the next one served the client.
    outages: Vec<(u64, u64)>,
    lost_at: Option<u64>,
    /// The servers that the client had, with the beginning of each connection.
    servers: Vec<(u64, String)>,
    /// The servers of its REST requests, with the end of each request.
    requests: Vec<(u64, String)>,
}

impl ConnectionHistory {
    pub(super) fn note(&mut self, at: u64, event: &ClientEvent) {
        if let ClientEvent::Connected { server } = event {
            self.servers.push((at, server.clone()));
        }
        match event {
            ClientEvent::Requested { server } => self.requests.push((at, server.clone())),
            ClientEvent::Disturbed { until } => {
                self.disturbed.push((at, until + DISTURBANCE));
                // How long the client would have been without a connection is not known.
                self.is_cut |= self.lost_at.take().is_some();
            }
            ClientEvent::Lost { .. } if self.is_disturbed((at, at)) => self.is_cut = true,
            ClientEvent::Lost { .. } => _ = self.lost_at.get_or_insert(at),
            ClientEvent::Connected { .. } if self.is_cut => {
                self.is_cut = false;
                let (_, until) = self.disturbed.last_mut().expect("the harness has cut it");
                *until = (at + DISTURBANCE).max(*until);
            }
            ClientEvent::Opened { .. } | ClientEvent::Acked { .. } => {
                self.outages.extend(self.lost_at.take().map(|lost_at| (lost_at, at)));
            }
            _ => {}
        }
    }

    pub(super) fn is_disturbed(&self, time: (u64, u64)) -> bool {
        overlaps(&self.disturbed, time)
    }

    /// Whether a server ended the connection in this time, or there was none.
    pub(super) fn is_interrupted(&self, time: (u64, u64)) -> bool {
        overlaps(&self.outages, time)
    }

    /// Whether the client was connected to this server at some time.
    pub(super) fn was_on(&self, server: &str, (from, until): (u64, u64)) -> bool {
        let ends = self.servers.iter().skip(1).map(|(at, _)| *at).chain([u64::MAX]);
        let mut connections = self.servers.iter().zip(ends);
        connections.any(|((begin, on), end)| on == server && *begin <= until && from < end)
            || self.requests.iter().any(|(at, to)| (from..=until).contains(at) && to == server)
    }

    pub(super) fn outages(&self) -> &[(u64, u64)] {
        &self.outages
    }
}

fn overlaps(spans: &[(u64, u64)], (from, until): (u64, u64)) -> bool {
    spans.iter().any(|(begin, end)| from < *end && until >= *begin)
}

#[cfg(test)]
mod tests {
    use protocol::Incarnation;

    use super::*;

    #[test]
    fn a_request_is_attributed_to_its_own_server_only() {
        let mut history = ConnectionHistory::default();
        history.note(10, &ClientEvent::Requested { server: "deaf".to_owned() });
        history.note(30, &ClientEvent::Requested { server: "healthy".to_owned() });
        assert!(history.was_on("deaf", (0, 11)));
        assert!(!history.was_on("deaf", (20, 31)));
    }

    #[test]
    fn only_what_a_server_ended_is_an_outage() {
        let connected = || ClientEvent::Connected { server: String::new() };
        let opened =
            || ClientEvent::Opened { room: 0, asked: None, after: 0, head: 0, incarnation: Incarnation(1) };
        let lost = || ClientEvent::Lost { code: None };
        let mut history = ConnectionHistory::default();
        for (at, event) in [
            (10, connected()),
            (20, lost()),
            (30, connected()),
            (40, opened()),
            (50, ClientEvent::Disturbed { until: 60 }),
            (60, lost()),
            (3_000_000, connected()),
            (3_000_010, opened()),
        ] {
            history.note(at, &event);
        }
        assert_eq!(history.outages(), [(20, 40)]);
        assert!(
            history.was_on("", (15, 16)) && !history.was_on("", (0, 5)) && !history.was_on("other", (15, 16))
        );
        assert!(history.is_interrupted((0, 25)) && !history.is_interrupted((40, 50)));
        assert!(!history.is_disturbed((0, 49)));
        assert!(history.is_disturbed((2_900_000, 2_900_001)), "until it is connected again");
        assert!(!history.is_disturbed((4_000_000, 4_000_001)));
    }
}
