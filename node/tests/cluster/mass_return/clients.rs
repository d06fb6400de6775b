//! A client of the SDK for each person, which checks the counts in its view, and the REST requests of the web client.
//! They run in several processes.
//! A process reads [`Order`]s, and answers each with a [`Tally`].

use std::{
    io::{BufRead, BufReader, Write},
    net::SocketAddr,
    process::{Child, ChildStdout, Command, Stdio},
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use client::{
    Client, Rest,
    net::{Server as Address, Stream},
    observe::{Observed, Observer},
    rest::{Person, Refusal, SignedIn},
};
use protocol::{ClientFrame, DeviceId, RoomId, ServerFrame};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::{net::TcpStream, sync::Notify, task::JoinSet, time::sleep};
use web_page::{WebPage, view_request};

use super::layout::{ROOMS, Room, user};
use crate::support::Server;

/// Clients in one process, which has one thread. Real clients have processors of their own. With more, these would get too small
/// a share of a busy machine to identify themselves and answer pings in time.
const PER_PROCESS: usize = 2_500;
/// Problems that a process reports.
const PROBLEMS: usize = 5;
/// Wait before a page load continues after its connection has failed.
const RETRY: Duration = Duration::from_secs(1);
/// The bits of all rooms in [`Connection::told`].
const ALL_ROOMS: u64 = (1 << ROOMS) - 1;

#[derive(Serialize, Deserialize)]
enum Order {
    /// The servers, and the tokens of the people from this one on.
    Prepare(Vec<SocketAddr>, usize, Vec<String>),
    /// All connect at once. Those who are connected lose their connection, and resume on the next server.
    Connect,
    /// Only asks.
    Report,
}

/// The state since the clients were last told to connect.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Tally {
    /// People whose room is open, who have the counts of all others, and whose page is loaded.
    pub(super) served: usize,
    /// Their REST requests that have succeeded.
    pub(super) responses: usize,
    /// How often they sent `identify`. A server may turn them away before `welcome`.
    pub(super) attempts: usize,
    /// The first wrong counts, closed sessions and refused requests.
    pub(super) problems: Vec<String>,
}

/// The processes. Killed when dropped.
pub(super) struct ClientProcesses(Vec<(Child, BufReader<ChildStdout>)>);

impl ClientProcesses {
    /// Nobody connects yet.
    pub(super) fn start(servers: &[Server], tokens: &[String]) -> Self {
        let address = |server: &Server| server.url().split_once("//").unwrap().1.parse().unwrap();
        let mut processes = Self(Vec::new());
        for _ in tokens.chunks(PER_PROCESS) {
            let mut command = Command::new(std::env::current_exe().unwrap());
            command.args(["--exact", "--ignored", "--nocapture", "mass_return::clients::a_process"]);
            let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
            let output = BufReader::new(child.stdout.take().unwrap());
            processes.0.push((child, output));
        }
        processes.ask(|number| {
            let tokens = tokens.chunks(PER_PROCESS).nth(number).unwrap().to_vec();
            Order::Prepare(servers.iter().map(address).collect(), number * PER_PROCESS, tokens)
        });
        processes
    }

    /// See [`Order::Connect`].
    pub(super) fn connect(&mut self) {
        self.ask(|_| Order::Connect);
    }

    pub(super) fn tally(&mut self) -> Tally {
        self.ask(|_| Order::Report)
    }

    fn ask(&mut self, order: impl Fn(usize) -> Order) -> Tally {
        for (number, (child, _)) in self.0.iter_mut().enumerate() {
            let line = serde_json::to_string(&order(number)).unwrap();
            writeln!(child.stdin.as_mut().unwrap(), "{line}").unwrap();
        }
        let mut sum = Tally::default();
        for (_, output) in &mut self.0 {
            // The test harness prints lines of its own.
            let answer = output.lines().find_map(|line| serde_json::from_str(&line.unwrap()).ok());
            let Tally { served, responses, attempts, problems } =
                answer.expect("a process of clients has ended");
            sum.served += served;
            sum.responses += responses;
            sum.attempts += attempts;
            sum.problems.extend(problems);
        }
        sum
    }
}

impl Drop for ClientProcesses {
    fn drop(&mut self) {
        for (child, _) in &mut self.0 {
            // It may have ended already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "other tests start it in a process of its own"]
async fn a_process() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).unwrap();
    let (tally, round) = (Arc::new(Mutex::new(Tally::default())), Arc::new(AtomicUsize::new(0)));
    let (mut waiting, mut clients) = (Vec::new(), Vec::<Client>::new());
    let mut pages = JoinSet::new();
    for line in std::io::stdin().lines() {
        match serde_json::from_str(&line.unwrap()).unwrap() {
            Order::Prepare(servers, first, tokens) => {
                for (person, token) in (first..).zip(tokens) {
                    let server = balancer(servers.clone(), person, round.clone());
                    waiting.push((person, rest(person, token, server)));
                }
            }
            Order::Connect => {
                let mut counts = tally.lock().unwrap();
                (counts.served, counts.responses, counts.attempts) = (0, 0, 0);
                round.fetch_add(1, Relaxed);
                drop(counts);
                clients.iter().for_each(Client::cut);
                for (person, rest) in waiting.drain(..) {
                    let tab = Arc::new(Tab {
                        person,
                        tally: tally.clone(),
                        connection: Mutex::default(),
                        resumed: Notify::new(),
                    });
                    pages.spawn(load_pages(tab.clone(), rest.clone()));
                    let builder =
                        Client::builder(rest).view(view_request()).observer(observer(tab, round.clone()));
                    let client = builder.start().unwrap();
                    client.open(Room::opened_by(person).id());
                    clients.push(client);
                }
            }
            Order::Report => {}
        }
        println!("\n{}", serde_json::to_string(&*tally.lock().unwrap()).unwrap());
    }
}

/// Leads to another server in each round, so that none has the person's counts from their last connection.
fn balancer(servers: Vec<SocketAddr>, person: usize, round: Arc<AtomicUsize>) -> Address {
    Address::through(move || {
        let server = servers[(person + round.load(Relaxed)) % servers.len()];
        Box::pin(async move {
            let stream = TcpStream::connect(server).await?;
            stream.set_nodelay(true)?;
            anyhow::Ok(Box::new(stream) as Box<dyn Stream>)
        })
    })
}

fn rest(person: usize, access_token: String, server: Address) -> Rest {
    let user = Person { id: user(person), name: String::new() };
    let session = SignedIn { user, device: DeviceId::from_u128(0), access_token, refresh_token: None };
    Rest::new(server).signed_in(session)
}

/// What a client knows of its present connection.
#[derive(Default)]
struct Connection {
    /// The round in which it got `welcome`.
    welcomed: Option<usize>,
    /// A bit for each room that the server has told the truth about.
    told: u64,
    /// Whether the REST requests that belong to it are answered.
    has_page: bool,
}

impl Connection {
    fn is_served(&self) -> bool {
        self.told == ALL_ROOMS && self.has_page
    }
}

/// What the socket and the REST requests of a person share.
struct Tab {
    person: usize,
    tally: Arc<Mutex<Tally>>,
    connection: Mutex<Connection>,
    /// A connection after the first one has received `welcome`.
    resumed: Notify,
}

impl Tab {
    /// Applies a change, which may find a problem, and counts the person if they are served now.
    fn update(&self, change: impl FnOnce(&mut Connection, &mut Tally) -> Option<String>) {
        let (mut tally, mut connection) = (self.tally.lock().unwrap(), self.connection.lock().unwrap());
        let was_served = connection.is_served();
        let problem = change(&mut connection, &mut tally);
        tally.served += usize::from(!was_served && connection.is_served());
        if tally.problems.len() < PROBLEMS {
            tally.problems.extend(problem.map(|problem| format!("person {}: {problem}", self.person)));
        }
    }
}

/// Makes the web client's requests: those of a page load at once, and those of a reconnect after each resume.
async fn load_pages(tab: Arc<Tab>, rest: Rest) {
    let mut page = WebPage::new(Room::opened_by(tab.person).id());
    loop {
        let problem = match page.load(&rest, || tab.tally.lock().unwrap().responses += 1).await {
            Ok(()) => None,
            Err(error) if error.is::<Refusal>() => Some(format!("{error:#}")),
            Err(_) => {
                sleep(RETRY).await;
                continue;
            }
        };
        tab.update(|connection, _| {
            connection.has_page = problem.is_none();
            problem
        });
        tab.resumed.notified().await;
    }
}

/// Whether an item of a view has the head, the read mark and the counts of a person's room.
fn is_right(item: &Value, room: Room, person: usize) -> bool {
    let (head, unread) = (room.head(), room.unread(person));
    let expected = [("head", head), ("read_seq", head - unread), ("unread", unread), ("mentions", 0)];
    expected.into_iter().all(|(name, value)| item.get(name).is_none_or(|told| told == value))
}

fn observer(tab: Arc<Tab>, round: Arc<AtomicUsize>) -> Observer {
    let person = tab.person;
    let rooms: Vec<RoomId> = (0..ROOMS).map(|slot| Room::of(person, slot).id()).collect();
    let room_of =
        move |id: RoomId| rooms.iter().position(|room| *room == id).map(|slot| Room::of(person, slot));
    let observe = move |observed: Observed<'_>, tab: &Tab, connection: &mut Connection, tally: &mut Tally| {
        let round = Some(round.load(Relaxed));
        let mut problem = None;
        match observed {
            Observed::Sent(ClientFrame::Identify(_)) => tally.attempts += 1,
            Observed::Received(ServerFrame::Welcome(_)) => {
                (connection.welcomed, connection.told) = (round, 0);
                if round > Some(1) {
                    connection.has_page = false;
                    tab.resumed.notify_one();
                }
            }
            // It was turned away, or the test has cut it.
            _ if connection.welcomed != round => {}
            Observed::Lost => {
                connection.welcomed = None;
                problem = Some("the session was closed".to_owned());
            }
            Observed::Received(ServerFrame::Closed(closed)) => problem = Some(format!("{closed:?}")),
            Observed::Received(ServerFrame::Opened(opened)) => match room_of(opened.room) {
                Some(room) if opened.head == room.head() => connection.told |= 1 << room.slot,
                _ => problem = Some(format!("{opened:?} is wrong")),
            },
            Observed::Received(ServerFrame::View(changes)) => {
                let updates = changes.updates.iter().map(|(key, fields)| (key, fields.clone().into()));
                for (key, item) in changes.items.iter().map(|(key, item)| (key, item.clone())).chain(updates)
                {
                    let Some(id) = key.strip_prefix("rooms/") else { continue };
                    match room_of(id.parse().unwrap()) {
                        Some(room) if is_right(&item, room, person) => {
                            let is_closed = room.slot != Room::opened_by(person).slot;
                            connection.told |= u64::from(is_closed && item["head"].is_u64()) << room.slot;
                        }
                        _ => problem = Some(format!("{item} is wrong")),
                    }
                }
            }
            _ => {}
        }
        problem
    };
    Observer::new(move |observed| tab.update(|connection, tally| observe(observed, &tab, connection, tally)))
}
