//! The servers of a run: real processes, whose logs say who owns which room.

use std::{
    collections::{BTreeMap, HashMap},
    fs::{self, File},
    io::{BufRead, BufReader, Write},
    net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket},
    os::unix::process::ExitStatusExt,
    path::{Path, PathBuf},
    process::{Child, ExitStatus, Stdio},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};
use protocol::RoomId;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{Instant, sleep, timeout},
};

use crate::{
    history::{Operation, Recorder, RoomInfo},
    network::{Network, Plug},
};

/// Longest time until a server is ready.
const START: Duration = Duration::from_secs(90);
/// Longest time that a server takes to stop.
const STOP: Duration = Duration::from_secs(40);
/// Before a process that has ended is started again.
const AGAIN: Duration = Duration::from_secs(1);
/// Between two looks at something that can only be polled.
const POLL: Duration = Duration::from_millis(100);
/// Longest wait for the answer of a health check.
const HEALTH: Duration = Duration::from_secs(1);

/// The rooms of a run, by the ids that the logs of servers have.
#[derive(Debug, Default)]
pub struct RoomIndexes {
    indexes: HashMap<RoomId, usize>,
    /// Claims of rooms that were not known yet: server and epoch.
    early: Vec<(RoomId, String, u64)>,
}

impl RoomIndexes {
    /// The rooms exist now. Gives the claims that were noted before.
    pub fn set(&mut self, rooms: &[RoomInfo]) -> Vec<Operation> {
        self.indexes = rooms.iter().enumerate().map(|(index, room)| (room.id, index)).collect();
        let early = std::mem::take(&mut self.early).into_iter();
        early
            .filter_map(|(id, server, epoch)| {
                Some(Operation::Claimed { room: *self.indexes.get(&id)?, server, epoch })
            })
            .collect()
    }
}

/// What all servers of a run share.
#[derive(Clone)]
pub struct Common {
    /// Where they are connected.
    pub network: Network,
    /// Has a folder for each server.
    pub folder: PathBuf,
    /// The program.
    pub program: PathBuf,
    /// Configuration as environment variables without their prefix.
    pub variables: BTreeMap<String, String>,
    /// Gets what the logs say.
    pub operations: Recorder,
    /// The rooms of the run.
    pub rooms: Arc<Mutex<RoomIndexes>>,
}

/// A server.
pub struct Server {
    /// Its name.
    pub name: String,
    /// Its place in the network.
    pub plug: Plug,
    common: Common,
    listen: SocketAddr,
    variables: BTreeMap<String, String>,
    child: Option<Child>,
    is_ready: Arc<AtomicBool>,
}

impl Server {
    /// A server that does not run yet. `number` begins at 1.
    ///
    /// # Errors
    /// When the network or the folder can't be prepared.
    pub fn prepare(common: &Common, number: u8) -> Result<Self> {
        let (name, plug) = (format!("node-{number}"), common.network.plug(number)?);
        let folder = common.folder.join(&name);
        fs::create_dir_all(&folder)?;
        let ports = match common.network {
            Network::Namespaces => [8080, 7100, 7101],
            Network::Loopback => [free_port()?, free_port()?, free_port()?],
        };
        let [listen, gossip, link] = ports.map(|port| SocketAddr::from((plug.address, port)));
        let mut variables = common.variables.clone();
        let mut set = |key: &str, value: String| _ = variables.insert(key.to_owned(), value);
        set("LISTEN__ADDRESS", listen.to_string());
        set("LISTEN__STOP_DELAY_S", "1".to_owned());
        set("AUTH__REGISTRATION", "open".to_owned());
        if common.network == Network::Namespaces {
            set("LISTEN__BEHIND_PROXY", "true".to_owned());
            set("LISTEN__TRUSTED_PROXIES", common.network.harness().to_string());
        }
        set("STORE__FOLDER", folder.join("data").display().to_string());
        set("CLUSTER__NODE", name.clone());
        set("CLUSTER__GOSSIP", gossip.to_string());
        set("CLUSTER__LINK", link.to_string());
        let common = common.clone();
        Ok(Self { name, plug, common, listen, variables, child: None, is_ready: Arc::default() })
    }

    /// Where clients connect.
    pub fn address(&self) -> SocketAddr {
        self.listen
    }

    /// Where the other servers find it.
    pub fn gossip(&self) -> &str {
        &self.variables["CLUSTER__GOSSIP"]
    }

    /// Whether it answered the last health check; a load balancer would send clients there.
    pub fn ready_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.is_ready)
    }

    /// Sets a configuration key from the next start on.
    pub fn set(&mut self, key: &str, value: impl Into<String>) {
        self.variables.insert(key.to_owned(), value.into());
    }

    /// A configuration key that was set; otherwise empty.
    pub fn variable(&self, key: &str) -> String {
        self.variables.get(key).cloned().unwrap_or_default()
    }

    /// The folder with its log and data.
    pub fn folder(&self) -> PathBuf {
        self.common.folder.join(&self.name)
    }

    fn command(&self, program: &Path, argument: &str) -> std::process::Command {
        let mut command = self.plug.command(program);
        command.arg(argument).stdin(Stdio::null()).current_dir(self.folder());
        for (key, value) in &self.variables {
            // Variables of the system, such as LD_PRELOAD, have no sections.
            let prefix = if key.contains("__") { "ROOKERY__" } else { "" };
            command.env(format!("{prefix}{key}"), value);
        }
        command
    }

    /// Creates the tables of the database with this program.
    ///
    /// # Errors
    /// When `rookery migrate` fails.
    pub fn migrate(&self, program: &Path) -> Result<()> {
        let output = self.command(program, "migrate").output()?;
        ensure!(output.status.success(), "rookery migrate: {}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    /// Starts the process and waits until it is ready.
    ///
    /// # Errors
    /// When it ends or is not ready in time.
    pub async fn start(&mut self) -> Result<()> {
        let program = self.common.program.clone();
        self.start_program(&program).await
    }

    /// The same with another build of `rookery`. A process that ends, because it can't reach the database yet, is started again,
    /// as a service manager does.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub async fn start_program(&mut self, program: &Path) -> Result<()> {
        let deadline = Instant::now() + START;
        self.spawn(program)?;
        while !is_healthy(self.listen).await {
            let ended = self.child.as_mut().and_then(|child| child.try_wait().ok().flatten());
            if Instant::now() > deadline {
                let log = self.folder().join("server.log");
                bail!("{} is not ready after {START:?}, {ended:?}; see {}", self.name, log.display());
            }
            if ended.is_some() {
                sleep(AGAIN).await;
                self.spawn(program)?;
            }
            sleep(POLL).await;
        }
        self.is_ready.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Starts the process, and does not wait until it is ready.
    pub(crate) fn spawn_again(&mut self) -> Result<()> {
        self.spawn(&self.common.program.clone())
    }

    /// What an admin command prints that has to succeed.
    pub(crate) async fn admin(&self, arguments: &[&str]) -> Result<Vec<Value>> {
        let (lines, error) = self.admin_output(arguments).await?;
        ensure!(error.is_none(), "rookery admin {arguments:?}: {}", error.unwrap_or_default());
        Ok(lines)
    }

    /// Its metrics in Prometheus's text format.
    pub(crate) async fn metrics(&self) -> Result<String> {
        let items = self.admin(&["support-bundle"]).await?;
        Ok(items.iter().filter_map(|item| item["metrics"].as_str()).collect())
    }

    /// What an admin command prints, and its error if it fails.
    pub(crate) async fn admin_output(&self, arguments: &[&str]) -> Result<(Vec<Value>, Option<String>)> {
        let mut command = self.command(&self.common.program, "admin");
        command.args(arguments);
        let output = tokio::task::spawn_blocking(move || command.output()).await??;
        let lines =
            serde_json::Deserializer::from_slice(&output.stdout).into_iter().collect::<Result<_, _>>()?;
        Ok((lines, (!output.status.success()).then(|| String::from_utf8_lossy(&output.stderr).into_owned())))
    }

    fn spawn(&mut self, program: &Path) -> Result<()> {
        let mut child =
            self.command(program, "serve").stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        let log = child.stderr.take().context("the log is piped")?;
        let file = File::options().create(true).append(true).open(self.folder().join("server.log"))?;
        let (name, common) = (self.name.clone(), self.common.clone());
        std::thread::Builder::new()
            .name(format!("log-{name}"))
            .spawn(move || read_log(log, file, &name, &common))?;
        self.child = Some(child);
        Ok(())
    }

    /// The process id.
    ///
    /// # Errors
    /// When it does not run.
    pub fn pid(&self) -> Result<Pid> {
        let child = self.child.as_ref().with_context(|| format!("{} does not run", self.name))?;
        Ok(Pid::from_child(child))
    }

    /// Sends a signal.
    ///
    /// # Errors
    /// When it does not run.
    pub fn signal(&self, signal: Signal) -> Result<()> {
        Ok(kill_process(self.pid()?, signal)?)
    }

    /// Kills the process; gives the signal that ended it.
    ///
    /// # Errors
    /// When it does not run.
    pub fn kill(&mut self) -> Result<Option<i32>> {
        let mut child = self.child.take().with_context(|| format!("{} does not run", self.name))?;
        self.is_ready.store(false, Ordering::Relaxed);
        child.kill()?;
        Ok(child.wait()?.signal())
    }

    /// Asks the process to stop, and waits for its end.
    ///
    /// # Errors
    /// When it does not run, or does not end in time.
    pub async fn stop(&mut self) -> Result<ExitStatus> {
        self.signal(Signal::TERM)?;
        let deadline = Instant::now() + STOP;
        loop {
            let child = self.child.as_mut().context("signalled just now")?;
            if let Some(status) = child.try_wait()? {
                self.child = None;
                self.is_ready.store(false, Ordering::Relaxed);
                return Ok(status);
            }
            ensure!(Instant::now() < deadline, "{} does not stop", self.name);
            sleep(POLL).await;
        }
    }

    /// Whether the process runs.
    pub fn runs(&self) -> bool {
        self.child.is_some()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.kill();
    }
}

/// Copies the log into a file, and notes which rooms the server claims and loses.
fn read_log(log: impl std::io::Read, mut file: File, name: &str, common: &Common) {
    for line in BufReader::new(log).lines().map_while(Result::ok) {
        // Without its log file, the run still says whom it is about.
        let _ = writeln!(file, "{line}");
        if let Some(operation) = operation(&line, name, &common.rooms) {
            common.operations.record(operation);
        }
    }
}

fn operation(line: &str, server: &str, rooms: &Mutex<RoomIndexes>) -> Option<Operation> {
    if line.contains("this node is no longer ready") {
        return Some(Operation::SteppedDown { server: server.to_owned() });
    }
    let is_claim = line.contains("room claimed");
    if !is_claim && !line.contains("another owner has the room") {
        return None;
    }
    let line: Value = serde_json::from_str(line).ok()?;
    let id: RoomId = serde_json::from_value(line["room.id"].clone()).ok()?;
    let mut rooms = rooms.lock().expect("no holder panics");
    let server = server.to_owned();
    if let (true, true) = (is_claim, rooms.indexes.is_empty()) {
        rooms.early.push((id, server, line["epoch"].as_u64()?));
        return None;
    }
    let room = *rooms.indexes.get(&id)?;
    Some(match is_claim {
        true => Operation::Claimed { room, server, epoch: line["epoch"].as_u64()? },
        false => Operation::Fenced { room, server },
    })
}

/// Whether a server answers that it is ready.
pub async fn is_healthy(address: SocketAddr) -> bool {
    ask(address, "/healthz/ready").await.is_ok_and(|answer| answer.starts_with("HTTP/1.1 200"))
}

/// The answer to a request without credentials, with its headers.
///
/// # Errors
/// When there is none within a second.
pub async fn ask(address: SocketAddr, path: &str) -> Result<String> {
    let asked = async {
        let mut server = TcpStream::connect(address).await?;
        let request = format!("GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n");
        server.write_all(request.as_bytes()).await?;
        let mut answer = Vec::new();
        server.read_to_end(&mut answer).await?;
        anyhow::Ok(String::from_utf8_lossy(&answer).into_owned())
    };
    timeout(HEALTH, asked).await?
}

/// Keeps the flags of servers up to date, as a load balancer does with its health checks.
pub async fn watch_health(servers: Vec<(SocketAddr, Arc<AtomicBool>)>) {
    loop {
        for (address, is_ready) in &servers {
            is_ready.store(is_healthy(*address).await, Ordering::Relaxed);
        }
        sleep(POLL * 2).await;
    }
}

/// A port on the loopback interface that is free for UDP and TCP. It lies below those that the system uses for outgoing
/// connections, so that none of them takes it while a server is down.
fn free_port() -> Result<u16> {
    static NEXT: std::sync::atomic::AtomicU16 = std::sync::atomic::AtomicU16::new(0);
    let first = (std::process::id() % 300) as u16 * 64;
    for _ in 0..10_000 {
        let port = 12_000 + (first + NEXT.fetch_add(1, Ordering::Relaxed)) % 20_000;
        let place = (Ipv4Addr::LOCALHOST, port);
        if TcpListener::bind(place).is_ok() && UdpSocket::bind(place).is_ok() {
            return Ok(port);
        }
    }
    bail!("no port is free")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_says_who_owns_a_room() {
        let id = RoomId::from_u128(7);
        let rooms = Mutex::new(RoomIndexes::default());
        let line =
            format!(r#"{{"level":"DEBUG","message":"room claimed","room.id":"{id}","epoch":5,"head":9}}"#);
        assert_eq!(operation(&line, "node-1", &rooms), None, "the room is not known yet");
        let claimed = Operation::Claimed { room: 0, server: "node-1".into(), epoch: 5 };
        let early = rooms.lock().unwrap().set(&[RoomInfo { id, name: "a room".into() }]);
        assert_eq!(early, std::slice::from_ref(&claimed));
        assert_eq!(operation(&line, "node-1", &rooms), Some(claimed));
        let line = format!(r#"{{"message":"another owner has the room","room.id":"{id}"}}"#);
        assert_eq!(
            operation(&line, "node-1", &rooms),
            Some(Operation::Fenced { room: 0, server: "node-1".into() })
        );
        assert_eq!(operation("room claimed", "node-1", &rooms), None);
    }
}
