//! The process, from its start to the moment it answers.

use std::{
    fs,
    io::{self, BufRead, BufReader, Read, Write},
    net::TcpStream,
    path::PathBuf,
    process::{Child, Command, Stdio},
    sync::{Mutex, OnceLock, PoisonError},
    thread,
    time::{Duration, Instant},
};

use rookery_test_support::{
    ANY_LOOPBACK_PORT, BackgroundRuntime,
    relay::{Gate, Relay, RelayOptions},
};
use tempfile::TempDir;

use crate::faults::{Faults, PlannedFault, RequestFault};

/// The name of the bucket, which exists.
pub const BUCKET: &str = "rookery";
/// Public half of the credentials.
pub const ACCESS_KEY: &str = "test";
/// Secret half.
pub const SECRET_KEY: &str = "test-secret";

/// How long the server may take to start.
const START_PATIENCE: Duration = Duration::from_secs(60);
/// How often it is asked whether it answers.
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// The script that builds the server.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/s3");
/// Runs the server until nobody holds the other end of its input: until it is stopped, or the test process ends in any way.
const GUARD: &str = r#""$@" >log 2>&1 </dev/null & read -r _; kill -KILL $!; wait"#;

/// Why there is no server.
#[derive(Debug, thiserror::Error)]
pub enum HarnessError {
    /// It can't be built here. The text says why.
    #[error("the S3 server can't be built: {0}")]
    Setup(String),
    /// It does not answer. The text is its log.
    #[error("the S3 server does not answer:\n{0}")]
    NotReady(String),
    /// The operating system refused something.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// A running server. It ends when it is dropped, and its files are gone then.
#[derive(Debug)]
pub struct S3Server {
    program: String,
    guard: Mutex<Option<Child>>,
    relay: Relay,
    faults: Faults,
    /// Runs the relay, because a shared server outlives the runtime of each test.
    _runtime: BackgroundRuntime,
    folder: TempDir,
}

impl S3Server {
    /// Starts a server with an empty bucket, and returns when it answers.
    ///
    /// # Errors
    /// When it can't be built or does not start.
    pub fn start() -> Result<Self, HarnessError> {
        let output = Command::new("sh").arg(SCRIPT).stdin(Stdio::null()).output()?;
        if !output.status.success() {
            return Err(HarnessError::Setup(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
        }
        let program = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        let folder = tempfile::Builder::new().prefix("rookery-s3-").tempdir()?;
        fs::create_dir_all(folder.path().join("data").join(BUCKET))?;
        fs::create_dir(folder.path().join("versions"))?;
        let (runtime, faults) = (BackgroundRuntime::start("s3-relay")?, Faults::default());
        let relay = start_relay(&runtime, folder.path().join("socket"), faults.clone())?;
        let server = Self { program, guard: Mutex::new(None), relay, faults, _runtime: runtime, folder };
        server.restart()?;
        Ok(server)
    }

    /// Its URL, which stays the same when it is restarted. The bucket is part of the path.
    pub fn endpoint(&self) -> String {
        format!("http://{}", self.relay.address())
    }

    /// The folder with the objects, one file each.
    pub fn objects(&self) -> PathBuf {
        self.folder.path().join("data").join(BUCKET)
    }

    /// Ends it as a loss of power would. Connections are refused until [`restart`](Self::restart).
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn stop(&self) -> Result<(), HarnessError> {
        let guard = self.guard.lock().unwrap_or_else(PoisonError::into_inner).take();
        self.relay.set(Gate::REFUSE);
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
        let _ = fs::remove_file(path.join("socket"));
        let guard = Command::new("sh")
            .args(["-c", GUARD, "sh", &self.program, "--port"])
            .arg(path.join("socket"))
            .args(["--access", ACCESS_KEY, "--secret", SECRET_KEY, "--quiet", "posix", "--versioning-dir"])
            .arg(path.join("versions"))
            .arg("data")
            .current_dir(path)
            .stdin(Stdio::piped())
            .spawn()?;
        *self.guard.lock().unwrap_or_else(PoisonError::into_inner) = Some(guard);
        self.relay.set(Gate::OPEN);
        let deadline = Instant::now() + START_PATIENCE;
        while !answers(&self.relay)? {
            if Instant::now() > deadline {
                return Err(HarnessError::NotReady(fs::read_to_string(path.join("log")).unwrap_or_default()));
            }
            thread::sleep(LOOK_EVERY);
        }
        Ok(())
    }

    /// Holds back all bytes in both directions, with the connections open: what a client sees of a server that hangs.
    pub fn pause(&self) {
        self.relay.set(Gate::HOLD);
    }

    /// Lets them pass again.
    pub fn resume(&self) {
        self.relay.set(Gate::OPEN);
    }

    /// Breaks all connections that are open now.
    pub fn disconnect(&self) {
        self.relay.cut();
    }

    /// Lets the next request with this method fail whose path or query contains `target`, after the faults that were planned earlier.
    pub fn fail_once(&self, method: &'static str, target: &'static str, fault: RequestFault) {
        self.faults.planned().push_back(PlannedFault { method, target, fault });
    }

    /// How many faults of [`fail_once`](Self::fail_once) have not happened yet.
    pub fn planned_faults(&self) -> usize {
        self.faults.planned().len()
    }

    /// Enables or suspends the versioning of the bucket, which the server reads from an attribute of its folder.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn set_versioning(&self, is_enabled: bool) -> Result<(), HarnessError> {
        let flags = rustix::fs::XattrFlags::empty();
        rustix::fs::setxattr(self.objects(), "user.versioning", &[u8::from(is_enabled)], flags)
            .map_err(|error| HarnessError::Io(error.into()))
    }
}

impl Drop for S3Server {
    fn drop(&mut self) {
        // What can't be stopped ends with this process.
        let _ = self.stop();
    }
}

/// The server that all tests of a process share, started when the first asks for it. Each test takes a prefix of its own, and none
/// stops the server. It ends with the test process.
///
/// # Errors
/// As [`S3Server::start`], the same for all who ask.
pub fn shared() -> Result<&'static S3Server, &'static HarnessError> {
    static SHARED: OnceLock<Result<S3Server, HarnessError>> = OnceLock::new();
    SHARED.get_or_init(S3Server::start).as_ref()
}

fn start_relay(runtime: &BackgroundRuntime, socket: PathBuf, faults: Faults) -> io::Result<Relay> {
    let _context = runtime.handle().enter();
    Relay::start(ANY_LOOPBACK_PORT, RelayOptions::default(), move || faults.clone().connect(socket.clone()))
}

/// Whether it answers a request, which it refuses because it is not signed.
fn answers(relay: &Relay) -> io::Result<bool> {
    let mut connection = TcpStream::connect(relay.address())?;
    connection.set_read_timeout(Some(Duration::from_secs(5)))?;
    let asked = connection.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    let mut answer = String::new();
    let read = BufReader::new(connection.take(1_024)).read_line(&mut answer);
    Ok(asked.is_ok() && read.is_ok() && answer.starts_with("HTTP/1.1 "))
}
