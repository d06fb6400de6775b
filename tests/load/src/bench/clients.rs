//! The plan of a benchmark's clients, each of which is in one room; and the round that most benchmarks measure with them.

use std::{collections::HashMap, rc::Rc, time::Duration};

use anyhow::Result;
use futures_util::FutureExt;
use protocol::RoomId;
use tokio::time::sleep;

use crate::{
    engine::{
        accounts::Account,
        crowd::{Crowd, Measurement},
        dialect::{Dialect, RoomLogin},
        scan::MessageFormat,
        schedule::{ArrivalPattern, SEND_ONLY},
        session::{Checks, PeerAdapter, UserSession},
        virtual_user::{Pace, RunContext, UserPlan},
    },
    print,
    server::ServerProcess,
    target::{Seating, Target},
};

/// Load before a round is measured.
pub(super) const WARM_UP: Duration = Duration::from_secs(2);
/// The messages of all benchmarks.
pub(super) const MESSAGES: MessageFormat = MessageFormat { chars: 120, padding: 'x', mention: None };
/// Latency counts from sending, since clients are late while they receive for a large room. A message that is later than so many
/// microseconds has waited for the server, in a full send window.
const GRACE: u64 = 100_000;
/// In a closed loop, only every so many clients measure latencies.
const SAMPLE_EVERY: usize = 25;

/// How the clients send.
#[derive(Debug, Clone, Copy)]
pub(super) enum Workload {
    /// The first client of each room sends in each [`Crowd::exchange`], and otherwise nobody.
    OnCommand,
    /// So many messages a second, whether they are answered or not: in all rooms in turn, by the first client of each.
    OpenLoop { per_second: f64 },
    /// All clients send in turn, one message a second together, for a [`RateSearch`](super::highest_rate::RateSearch).
    InTurn,
    /// So many clients of each room keep so many messages on their way.
    ClosedLoop { senders: usize, window: usize },
}

/// The clients of a running server.
#[derive(Clone)]
pub(super) struct Clients {
    pub(super) name: String,
    pub(super) server: Rc<ServerProcess>,
    pub(super) dialect: Option<&'static Dialect>,
    /// One for each client.
    pub(super) logins: Vec<RoomLogin>,
    pub(super) format: MessageFormat,
    /// Only every so many clients measure latencies, which costs CPU.
    pub(super) sample_every: usize,
    /// Most new connections a second.
    pub(super) per_second: f64,
}

/// Seconds that a round lasts, warm-up included, if so many of them are measured.
pub(super) fn round_seconds(seconds: u32) -> f64 {
    f64::from(seconds) + WARM_UP.as_secs_f64()
}

impl Clients {
    /// Clients in the target's rooms. If its server is stopped, it runs as long as they exist.
    pub(super) fn seated(target: &Target, seating: Seating) -> Result<Self> {
        Self::new(target, target.layouts.logins(seating))
    }

    /// The same for other rooms.
    pub(super) fn new(target: &Target, logins: Vec<RoomLogin>) -> Result<Self> {
        let (name, server, dialect) = (target.name.clone(), target.server()?, target.dialect);
        Ok(Self {
            name,
            server,
            dialect,
            logins,
            format: MESSAGES,
            sample_every: 1,
            per_second: f64::INFINITY,
        })
    }

    /// Connects all clients, and waits until they have subscribed to their rooms. A lost connection stays lost.
    pub(super) async fn connect(&self, workload: Workload) -> Result<Crowd> {
        // The index of each client's room, and how many clients are in it before.
        let (mut rooms, mut seats) = (HashMap::new(), Vec::new());
        for login in &self.logins {
            let next = rooms.len();
            let (room, clients) = rooms.entry(&login.room).or_insert((next, 0));
            seats.push((*room, *clients));
            *clients += 1;
        }
        let user = |(number, (room, place)): (usize, (usize, usize))| {
            let pace = match workload {
                Workload::OnCommand if place == 0 => Pace::OnCommand,
                Workload::OpenLoop { per_second } if place == 0 => {
                    let (rate, phase) =
                        (per_second / rooms.len() as f64, (room as f64 + 0.5) / rooms.len() as f64);
                    Pace::at_rate(rate, ArrivalPattern::Regular, phase, SEND_ONLY)
                }
                Workload::InTurn => {
                    let count = self.logins.len() as f64;
                    Pace::at_rate(1.0 / count, ArrivalPattern::Regular, number as f64 / count, SEND_ONLY)
                }
                Workload::ClosedLoop { senders, window } if place < senders => Pace::ClosedLoop { window },
                _ => Pace::Silent,
            };
            self.user(number, room, pace)
        };
        let users = seats.into_iter().enumerate().map(user).collect();
        let mut run = RunContext { reconnects: false, ..RunContext::new(rooms.len(), 0) };
        // A latency limit also applies to the wait for sending.
        if !matches!(workload, Workload::InTurn) {
            run.grace = GRACE;
        }
        Crowd::connect(run, users, self.per_second).await
    }

    fn user(&self, number: usize, room: usize, pace: Pace) -> UserPlan {
        let login = &self.logins[number];
        // Another server may name its rooms in another way; its dialect takes the name from the login.
        let id = login.room.parse().unwrap_or(RoomId::from_u128(0));
        let mut session = UserSession::new(number as u32, self.format, &[(room, id)]);
        session.peer = self.dialect.map(|dialect| PeerAdapter::new(dialect, login.clone()));
        session.checks =
            if number.is_multiple_of(self.sample_every) { Checks::All } else { Checks::SequenceOnly };
        let account = Rc::new(Account::with_token(self.server.endpoint(), &login.token));
        UserPlan { account, session, pace, seed: 0 }
    }

    /// Connects, warms up, and measures for so many seconds. Prints what the server should not have done.
    pub(super) async fn round(&self, workload: Workload, seconds: u32) -> Result<Measurement> {
        let sample_every = if matches!(workload, Workload::ClosedLoop { .. }) { SAMPLE_EVERY } else { 1 };
        let crowd = Self { sample_every, ..self.clone() }.connect(workload).await?;
        crowd.start();
        sleep(WARM_UP).await;
        let measured =
            crowd.measure(&self.server.probe(), sleep(Duration::from_secs(seconds.into())).map(Ok)).await?;
        crowd.finish().await;
        self.print_problems(&crowd);
        Ok(measured)
    }

    pub(super) fn print_problems(&self, crowd: &Crowd) {
        if let Some(problems) = crowd.problems() {
            print(&format!("{}: {problems}", self.name));
        }
    }
}
