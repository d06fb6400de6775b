//! All machines with their servers, and the load balancer before them.

use std::{
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use actors::rooms::RoomCommand;
use protocol::{ErrorCode, RoomId, UserId};
use rookery_test_support::Random;
use tokio::time::{Instant, sleep};

use super::{
    connection::{Connection, End},
    database::Database,
    network::Network,
    process::Activity,
    server::Server,
};

/// Machines.
pub(super) const PLACES: usize = 3;
/// Before a command is repeated.
const AGAIN: Duration = Duration::from_millis(100);

/// The servers.
pub(super) struct Servers {
    pub(super) network: Arc<Network>,
    pub(super) database: Arc<Database>,
    began: Instant,
    started: AtomicUsize,
    state: Mutex<ServersState>,
}

struct ServersState {
    random: Random,
    running: [Option<Arc<Server>>; PLACES],
    /// Catch-ups of sessions on servers that have ended.
    catch_ups: u64,
}

impl Servers {
    pub(super) fn new(random: &mut Random) -> Arc<Self> {
        let state = ServersState { random: random.fork(), running: Default::default(), catch_ups: 0 };
        Arc::new(Self {
            network: Network::new(random.draw()),
            database: Database::new(random.draw()),
            began: Instant::now(),
            started: AtomicUsize::new(0),
            state: Mutex::new(state),
        })
    }

    fn state(&self) -> MutexGuard<'_, ServersState> {
        self.state.lock().expect("no holder panics")
    }

    /// Starts a server on a machine that has none.
    pub(super) async fn start(&self, place: usize) {
        if self.at(place).is_some() {
            return;
        }
        let number = self.started.fetch_add(1, Ordering::Relaxed);
        let mut random = self.state().random.fork();
        let around = (&self.network, &self.database);
        let server = Server::start(place, number, &mut random, around, self.began).await;
        self.state().running[place] = Some(server);
    }

    pub(super) fn at(&self, place: usize) -> Option<Arc<Server>> {
        self.state().running[place].clone()
    }

    /// Takes a server that is about to end out of service.
    pub(super) fn take(&self, place: usize) -> Option<Arc<Server>> {
        let mut state = self.state();
        let server = state.running[place].take()?;
        state.catch_ups += server.catch_ups();
        Some(server)
    }

    pub(super) fn all(&self) -> Vec<Arc<Server>> {
        self.state().running.iter().flatten().cloned().collect()
    }

    pub(super) fn catch_ups(&self) -> u64 {
        let running: u64 = self.all().iter().map(|server| server.catch_ups()).sum();
        running + self.state().catch_ups
    }

    /// A new connection to a server that is ready, or now and then to another one, because health checks are late.
    pub(super) fn connect(&self) -> Option<(Connection, End)> {
        let server = self.choose()?;
        Some(server.connect())
    }

    pub(super) fn choose(&self) -> Option<Arc<Server>> {
        let mut all = self.all();
        all.retain(|server| server.peer.process.activity() != Activity::HasEnded);
        let mut state = self.state();
        let is_late = state.random.percent(10);
        let ready: Vec<_> = all.into_iter().filter(|server| is_late || server.is_ready()).collect();
        if ready.is_empty() { None } else { Some(Arc::clone(&ready[state.random.index(ready.len())])) }
    }

    /// Gives a command as REST does, until its outcome is known. Whether it was carried out.
    pub(super) async fn command(&self, room: RoomId, by: UserId, command: RoomCommand) -> bool {
        for _ in 0..300 {
            let Some(server) = self.choose() else {
                sleep(AGAIN).await;
                continue;
            };
            let answer = tokio::select! {
                answer = server.rooms.command(room, by, command.clone()) => answer,
                () = server.peer.process.ended() => continue,
            };
            if server.peer.process.activity() != Activity::Runs {
                sleep(AGAIN).await; // the answer does not arrive
                continue;
            }
            match answer {
                Ok(_) => return true,
                Err(refusal) if refusal.code.is_transient() || refusal.code == ErrorCode::Unknown => {
                    sleep(AGAIN).await;
                }
                Err(_) => return false,
            }
        }
        false
    }
}
