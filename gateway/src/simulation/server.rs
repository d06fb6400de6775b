//! A server of the simulation: the real actors and sessions, on the simulated network and database.

use std::{
    net::{IpAddr, Ipv4Addr},
    sync::{Arc, Mutex},
    time::Duration,
};

use actors::{Actors, ClusterHandler, Environment, Rooms, environment::ActorSettings};
use async_trait::async_trait;
use bytes::Bytes;
use cluster::NodeName;
use operations::credentials::{Credential, Identifier, Identity};
use protocol::{DeviceId, Encoding, ErrorCode, Millis, UserId};
use rookery_test_fakes::START;
use rookery_test_support::Random;
use tokio::time::Instant;
use tokio_tungstenite::{
    accept_hdr_async,
    tungstenite::handshake::server::{ErrorResponse, Request, Response},
};
use tokio_util::sync::CancellationToken;

use super::{
    connection::{Connection, End},
    database::{Database, DatabaseClient},
    network::Network,
    peer::{Peer, Stage},
    process::{Activity, Process},
    random::{Ids, WallClock},
};
use crate::{
    Counters, Frames, SocketSettings,
    admission::AdmissionQueue,
    heartbeat::TimerWheel,
    limits::{AddressLimiter, Rate},
    send_tracer::SendTracer,
    session,
    session::{GatewayContext, SessionRegistry, UpgradedSocket},
    stream::Transport,
};

/// Clocks of servers differ by up to this many milliseconds.
const SKEW_MS: u64 = 2_000;
/// No rate that a client of the simulation reaches.
const ANY_RATE: Rate = Rate { per_second: 100_000, burst: 100_000 };
/// How long a server that stops waits for its rooms to move, and then for its clients to go.
const DRAIN: Duration = Duration::from_secs(5);
const GOODBYE: Duration = Duration::from_secs(1);

/// A token is `<user>.<device>`.
struct Tokens;

#[async_trait]
impl Identifier for Tokens {
    async fn prove(&self, credential: Credential<'_>) -> Result<Identity, ErrorCode> {
        let (Credential::Token(text) | Credential::Ticket(text)) = credential;
        let (user, device) = text.split_once('.').ok_or(ErrorCode::Unauthenticated)?;
        let number = |text: &str| text.parse().map_err(|_| ErrorCode::Unauthenticated);
        let (user, device) = (UserId::from_u128(number(user)?), DeviceId::from_u128(number(device)?));
        Ok(Identity {
            refresh_mark: None,
            api_key: None,
            user,
            device,
            expires_at: START + Millis::from(u32::MAX),
            rights: operations::credentials::Rights::default(),
        })
    }

    async fn check_sign_in(&self, _: Identity) -> Result<(), ErrorCode> {
        Ok(())
    }
}

/// A server from its start to its end.
pub(super) struct Server {
    pub(super) peer: Arc<Peer>,
    pub(super) rooms: Rooms,
    gateway: Arc<GatewayContext>,
    actors: Mutex<Option<Actors>>,
    connections: Mutex<Vec<Connection>>,
    stop: CancellationToken,
}

impl Server {
    /// Starts a server on a machine. `number` is another one for each start.
    pub(super) async fn start(
        place: usize,
        number: usize,
        random: &mut Random,
        (network, database): (&Arc<Network>, &Arc<Database>),
        began: Instant,
    ) -> Arc<Self> {
        let process = Arc::new(Process::new(number));
        let clock = Arc::new(WallClock::new(began, random.below(SKEW_MS)));
        let name = NodeName::new(&format!("server-{place}"), number as u64 + 1).expect("a valid name");
        let peer = Peer::new(name, place, Arc::clone(&process), Arc::clone(&clock), network);
        let ids = Arc::new(Ids(Mutex::new(random.fork())));
        let environment = Environment {
            clock: clock.clone(),
            random: ids.clone(),
            store: Arc::new(DatabaseClient { database: Arc::clone(database), process }),
            encode: Arc::new(Frames),
            peers: Some(peer.clone()),
            tracer: telemetry::Tracer::off(),
            settings: Arc::new(ActorSettings {
                room_idle_ms: 4_000,
                user_idle_ms: 2_000,
                user_sends_per_s: ANY_RATE.per_second,
                user_sends_burst: ANY_RATE.burst,
                pacing: 0, // it follows the time that passes outside
                ..ActorSettings::default()
            }),
        };
        let actors = Actors::start(environment).await.expect("actors start");
        peer.set_inbound(Some(actors.inbound.clone()));
        network.add(Arc::clone(&peer));
        let counters = Arc::<Counters>::default();
        let timers = TimerWheel::new(counters.uptime);
        let stop = CancellationToken::new();
        tokio::spawn(timers.clone().run(stop.clone()));
        let gateway = Arc::new(GatewayContext {
            rooms: actors.rooms.clone(),
            users: actors.users.clone(),
            identifier: Arc::new(Tokens),
            operations: None,
            view_sources: None,
            views: crate::RestViews {
                problem: |_| unreachable!("there is no listener"),
                profile: |_, _, _| unreachable!("nobody asks for authors"),
                read_profile: |_| unreachable!("nobody has a view"),
                room: |_, _| unreachable!("nobody has a view"),
                inbox_item: |_| unreachable!("nobody has a view"),
                thread: |_| unreachable!("nobody has a view"),
                draft: |_, _| unreachable!("nobody has a view"),
                scheduled: |_| unreachable!("nobody has a view"),
                notifications: |_, _, _| unreachable!("nobody has a view"),
            },
            clock,
            random: ids,
            settings: Arc::new(settings()),
            send_tracer: Arc::new(SendTracer::new(telemetry::Tracer::off(), counters.clone())),
            scheduler: Arc::clone(actors.rooms.scheduler()),
            start_queue: AdmissionQueue::for_sessions(&settings(), &counters),
            uptime: counters.uptime,
            counters,
            timers,
            registry: Arc::<SessionRegistry>::default(),
        });
        let (rooms, actors) = (actors.rooms.clone(), Mutex::new(Some(actors)));
        Arc::new(Self { peer, rooms, gateway, actors, connections: Mutex::default(), stop })
    }

    /// Whether a load balancer sends clients here.
    pub(super) fn is_ready(&self) -> bool {
        self.peer.stage() == Stage::Ready && self.peer.process.activity() == Activity::Runs
    }

    pub(super) fn users(&self) -> &actors::Users {
        &self.gateway.users
    }

    /// How often a session had to catch up from the log.
    pub(super) fn catch_ups(&self) -> u64 {
        self.gateway.counters.catch_ups.get()
    }

    /// A new connection: the simulation's hand on it, and the client's end.
    pub(super) fn connect(&self) -> (Connection, End) {
        let connection = Connection::default();
        let (client, server) = connection.ends();
        if self.peer.process.activity() == Activity::StandsStill {
            connection.stall();
        }
        {
            let mut connections = self.connections.lock().expect("no holder panics");
            connections.retain(|connection| !connection.is_over());
            connections.push(connection.clone());
        }
        let gateway = Arc::clone(&self.gateway);
        tokio::spawn(async move {
            let Some((transport, encoding)) = upgrade(server).await else { return };
            let address = IpAddr::V4(Ipv4Addr::LOCALHOST);
            let permit = AddressLimiter::new(1).admit(address).expect("the first one");
            let upgraded = UpgradedSocket { transport, early: Bytes::new(), encoding, ticket: None, permit };
            session::run(gateway, upgraded).await;
        });
        (connection, client)
    }

    fn connections(&self) -> Vec<Connection> {
        self.connections.lock().expect("no holder panics").clone()
    }

    /// Stands still for so long.
    pub(super) async fn pause(&self, time: Duration) {
        if self.peer.process.activity() != Activity::Runs {
            return;
        }
        self.peer.process.set(Activity::StandsStill);
        self.connections().iter().for_each(Connection::stall);
        tokio::time::sleep(time).await;
        // Also those that were made meanwhile: `connect` has stalled them.
        self.connections().iter().for_each(Connection::release);
        if self.peer.process.activity() == Activity::StandsStill {
            self.peer.process.set(Activity::Runs);
        }
    }

    /// Ends at once. If the machine goes, too, nobody is told.
    pub(super) fn kill(&self, network: &Arc<Network>, with_machine: bool) {
        self.peer.process.set(Activity::HasEnded);
        let end = if with_machine { Connection::stall } else { Connection::cut };
        self.connections().iter().for_each(end);
        network.remove(&self.peer, !with_machine);
        self.end();
    }

    /// Stops as a server does that is asked to: hands its rooms over, sends its clients away, and ends.
    pub(super) async fn stop(&self, network: &Arc<Network>) {
        self.peer.leave();
        let deadline = Instant::now() + DRAIN;
        while self.rooms.active() > 0 && Instant::now() < deadline {
            // Every other server doesn't wait for its appends, like one that is cut off from the database.
            if self.peer.process.number() % 2 == 1 {
                self.actors
                    .lock()
                    .expect("no holder panics")
                    .iter()
                    .for_each(|actors| actors.inbound.database_lost());
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        self.gateway.registry.stop(Duration::from_millis(100));
        tokio::time::sleep(GOODBYE).await;
        if self.peer.process.activity() != Activity::HasEnded {
            self.kill(network, false);
        }
    }

    /// Frees what it holds. Nothing that it still does reaches anybody.
    pub(super) fn end(&self) {
        self.stop.cancel();
        self.peer.set_inbound(None);
        if let Some(actors) = self.actors.lock().expect("no holder panics").take() {
            tokio::spawn(actors.stop(Duration::from_millis(1)));
        }
    }
}

fn settings() -> SocketSettings {
    SocketSettings {
        outbox_bytes: 128 * 1024,
        write_deadline: Duration::from_secs(10),
        heartbeat: Duration::from_secs(5),
        frames: ANY_RATE,
        pings: ANY_RATE,
        history: ANY_RATE,
        opens: ANY_RATE,
        ..SocketSettings::default()
    }
}

/// Answers the client's request for a WebSocket.
async fn upgrade(end: End) -> Option<(Transport, Encoding)> {
    let mut encoding = Encoding::Json;
    let answer = |request: &Request, mut response: Response| -> Result<Response, ErrorResponse> {
        let wanted = request.headers().get("sec-websocket-protocol").expect("clients name their encoding");
        let known = Encoding::ALL.into_iter().find(|known| wanted == known.subprotocol());
        encoding = known.expect("an encoding of this version");
        response.headers_mut().insert("sec-websocket-protocol", wanted.clone());
        Ok(response)
    };
    let socket = accept_hdr_async(end, answer).await.ok()?;
    Some((Transport::Plain(Arc::new(socket.into_inner())), encoding))
}
