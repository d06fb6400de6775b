//! A real OpenSearch for tests, with one node, which ends with its test process.
//!
//! ```no_run
//! let server = rookery_test_opensearch::OpenSearch::start()?;
//! // … a client of server.url() …
//! server.pause()?;
//! // … it gets no answer …
//! server.resume()?;
//! # Ok::<(), rookery_test_opensearch::HarnessError>(())
//! ```
//!
//! A [`Proxy`] before it answers chosen requests itself.
//!
//! A node takes 700 MB of memory and starts in about 10 s. Before the first start on a machine, 47 MB are downloaded.

mod proxy;

use std::{
    fs,
    io::{self, BufRead, BufReader, Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    process::{Child, Command, Stdio},
    sync::{Mutex, PoisonError},
    thread,
    time::{Duration, Instant},
};

use tempfile::TempDir;

pub use self::proxy::Proxy;

/// How long the node may take to start.
const START_PATIENCE: Duration = Duration::from_secs(180);
/// How often it is asked whether it answers.
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// The script that fetches it.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/opensearch");
/// Runs the node until nobody holds the other end of its input: until it is stopped, or the test process ends in any way.
const GUARD: &str = r#""$@" >log 2>&1 </dev/null & echo $! >pid; read -r _; kill -KILL $!; wait"#;
/// It refuses to run as root.
const AS_NOBODY: [&str; 4] = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"];
/// Small, and quick to start.
const RUNTIME: [&str; 5] = [
    "-Xms512m",
    "-Xmx512m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Dlog4j.shutdownHookEnabled=false",
];
const LOGGING: &str = "appender.c.type = Console
appender.c.name = c
appender.c.layout.type = PatternLayout
appender.c.layout.pattern = %d %-5p %c{1.} %m%n
rootLogger.level = info
rootLogger.appenderRef.c.ref = c
";

/// Why there is no server.
#[derive(Debug, thiserror::Error)]
pub enum HarnessError {
    /// It can't be fetched. The text says why.
    #[error("OpenSearch can't be fetched: {0}")]
    Setup(String),
    /// It does not answer. The text is its log.
    #[error("OpenSearch does not answer:\n{0}")]
    NotReady(String),
    /// The operating system refused something.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// A running node. It ends when it is dropped, and its files are gone then.
#[derive(Debug)]
pub struct OpenSearch {
    command: Vec<String>,
    guard: Mutex<Option<Child>>,
    address: SocketAddr,
    folder: TempDir,
}

impl OpenSearch {
    /// Starts an empty node, and returns when it answers.
    ///
    /// # Errors
    /// When it can't be fetched or does not start.
    pub fn start() -> Result<Self, HarnessError> {
        let output = Command::new("sh").arg(SCRIPT).stdin(Stdio::null()).output()?;
        if !output.status.success() {
            return Err(HarnessError::Setup(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
        }
        let output = String::from_utf8_lossy(&output.stdout).into_owned();
        let (java, program) = output.trim().split_once('\n').unwrap_or_default();
        let folder = tempfile::Builder::new().prefix("rookery-opensearch-").tempdir()?;
        let [http, transport] = [free_port()?, free_port()?];
        let path = folder.path();
        for part in ["config", "tmp"] {
            fs::create_dir(path.join(part))?;
        }
        fs::write(path.join("config/log4j2.properties"), LOGGING)?;
        let settings = format!(
            "network.host: {}\nhttp.port: {}\ntransport.port: {}\ndiscovery.type: single-node\n\
             cluster.routing.allocation.disk.threshold_enabled: false\n",
            http.ip(),
            http.port(),
            transport.port()
        );
        fs::write(path.join("config/opensearch.yml"), settings)?;
        // The user `nobody` can't read other people's caches.
        run(Command::new("cp").arg("-r").arg(format!("{program}/.")).arg(path))?;
        let is_root =
            fs::metadata("/proc/self").map(|process| std::os::unix::fs::MetadataExt::uid(&process))? == 0;
        let mut command: Vec<String> = Vec::new();
        if is_root {
            run(Command::new("chown").args(["-R", "nobody"]).arg(path))?;
            command.extend(AS_NOBODY.map(str::to_owned));
        }
        command.push(java.to_owned());
        command.extend(RUNTIME.map(str::to_owned));
        let path = path.display();
        command.extend([
            format!("-Djava.io.tmpdir={path}/tmp"),
            format!("-Dopensearch.path.home={path}"),
            format!("-Dopensearch.path.conf={path}/config"),
            "-cp".to_owned(),
            format!("{path}/lib/*"),
            "org.opensearch.bootstrap.OpenSearch".to_owned(),
        ]);
        let server = Self { command, guard: Mutex::new(None), address: http, folder };
        server.restart()?;
        Ok(server)
    }

    /// Its URL, which stays the same when it is restarted.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Sends a request without a body, such as `DELETE /messages`, and returns the first line of the answer.
    ///
    /// # Errors
    /// When there is no answer.
    pub fn ask(&self, request: &str) -> io::Result<String> {
        self.send(request, "")
    }

    /// The same with a body in JSON.
    ///
    /// # Errors
    /// When there is no answer.
    pub fn send(&self, request: &str, body: &str) -> io::Result<String> {
        let mut answer = String::new();
        BufReader::new(send(self.address, request, body.as_bytes())?.take(1_024)).read_line(&mut answer)?;
        Ok(answer)
    }

    /// Starts a proxy before it.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn proxy(&self) -> io::Result<Proxy> {
        Proxy::start(self.address)
    }

    /// Ends it as a loss of power would.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn stop(&self) -> Result<(), HarnessError> {
        let guard = self.guard.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(mut guard) = guard {
            drop(guard.stdin.take());
            guard.wait()?;
        }
        Ok(())
    }

    /// Starts it again with the files it had, and returns when it answers.
    ///
    /// # Errors
    /// When it does not start.
    pub fn restart(&self) -> Result<(), HarnessError> {
        self.stop()?;
        let path = self.folder.path();
        let guard = Command::new("sh")
            .args(["-c", GUARD, "sh"])
            .args(&self.command)
            .current_dir(path)
            .stdin(Stdio::piped())
            .spawn()?;
        *self.guard.lock().unwrap_or_else(PoisonError::into_inner) = Some(guard);
        let deadline = Instant::now() + START_PATIENCE;
        // It listens a little earlier.
        while !self.ask("GET /_cluster/health").is_ok_and(|answer| answer.starts_with("HTTP/1.1 200")) {
            if Instant::now() > deadline {
                return Err(HarnessError::NotReady(fs::read_to_string(path.join("log")).unwrap_or_default()));
            }
            thread::sleep(LOOK_EVERY);
        }
        Ok(())
    }

    /// Suspends it with its connections open: what a client sees of a server that hangs.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn pause(&self) -> Result<(), HarnessError> {
        self.signal("-STOP")
    }

    /// Lets it go on.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn resume(&self) -> Result<(), HarnessError> {
        self.signal("-CONT")
    }

    fn signal(&self, signal: &str) -> Result<(), HarnessError> {
        let process = fs::read_to_string(self.folder.path().join("pid"))?;
        run(Command::new("kill").args([signal, process.trim()]))
    }
}

impl Drop for OpenSearch {
    fn drop(&mut self) {
        // What can't be stopped ends with this process.
        let _ = self.stop();
    }
}

fn run(command: &mut Command) -> Result<(), HarnessError> {
    let status = command.status()?;
    if status.success() { Ok(()) } else { Err(HarnessError::Setup(format!("{command:?}: {status}"))) }
}

/// A port at a loopback address of this process's own. On 127.0.0.1, an outgoing connection could take it before the node does.
fn free_port() -> io::Result<SocketAddr> {
    let [_, _, high, low] = std::process::id().to_be_bytes();
    TcpListener::bind((Ipv4Addr::new(127, 78, high, low), 0))?.local_addr()
}

/// Sends a request on a connection of its own, from which the answer can be read.
fn send(address: SocketAddr, request: &str, body: &[u8]) -> io::Result<TcpStream> {
    let mut connection = TcpStream::connect(address)?;
    connection.set_read_timeout(Some(Duration::from_secs(30)))?;
    let headers = "Host: localhost\r\nConnection: close\r\nContent-Type: application/json";
    let head = format!("{request} HTTP/1.1\r\n{headers}\r\nContent-Length: {}\r\n\r\n", body.len());
    connection.write_all(&[head.as_bytes(), body].concat())?;
    Ok(connection)
}
