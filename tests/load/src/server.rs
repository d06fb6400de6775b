//! Starts server processes on a free port. Dropping a process stops it.

use std::{
    fs::{self, File},
    io::{BufRead, BufReader},
    net::{SocketAddr, TcpListener, TcpStream},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    rc::Rc,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, bail, ensure};
use client::net::Server;
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, setrlimit};
use tempfile::TempDir;

use crate::engine::resources::ResourceProbe;

/// Longest time from starting a server until it accepts connections.
const START: Duration = Duration::from_secs(60);
/// Longest time for a server to stop.
const STOP: Duration = Duration::from_secs(20);

/// The SQLite database in the folder of a [`Build`].
const DATABASE: &str = "data/rookery.db";

/// With tokens that outlast a measurement.
const CONFIGURATION: &str = r#"
[listen]
address = "127.0.0.1:0"
[auth]
access_token_minutes = 600
[admin]
socket = "off"
[log]
level = "warn"
format = "human"
"#;
/// Limits for which no client has to wait.
const HIGH_LIMITS: &str = "
[limits]
connections_per_address = 100000
unidentified_per_address = 100000
sockets_per_user = 100000
user_sends_per_second = 1000
user_sends_burst = 1000000000
frames_per_second = 1000000
frames_burst = 1000000
requests_per_address_per_second = 1000000
requests_per_address_burst = 1000000
requests_per_user_per_second = 1000000
requests_per_user_burst = 1000000
sign_ins_per_address_per_second = 1000000
sign_ins_per_address_burst = 1000000
";

/// A binary of Rookery with its settings, and the folder for its data, which copies of the value share.
#[derive(Debug, Clone)]
pub(crate) struct Build {
    pub(crate) name: String,
    pub(crate) binary: PathBuf,
    /// Configuration keys as `KEY=VALUE`. A later one replaces an earlier one.
    pub(crate) settings: Vec<String>,
    /// `false`: the server keeps its default limits.
    pub(crate) has_high_limits: bool,
    pub(crate) folder: Rc<TempDir>,
    /// The PEM file of its certificate, if it listens with TLS.
    pub(crate) certificate: Option<PathBuf>,
}

/// A running server.
pub(crate) struct ServerProcess {
    child: Child,
    pub(crate) address: SocketAddr,
    /// Its endpoint, if it listens with TLS.
    tls: Option<Server>,
    /// Its database, if that is a process of its own. Its CPU time and memory count as the server's.
    pub(crate) database: Option<Rc<Self>>,
    /// Whether it is stopped by a signal, because it has to end its own child processes, or killed.
    stops_gracefully: bool,
    /// Keeps its data until it has ended.
    folder: Option<Rc<TempDir>>,
}

/// The builds to measure: of the given binaries, or a release build of this workspace.
pub(crate) fn builds(binaries: &[PathBuf], settings: &[String]) -> Result<Vec<Build>> {
    let build = |name, binary| {
        anyhow::Ok(Build {
            name,
            binary,
            settings: settings.to_vec(),
            has_high_limits: true,
            folder: Rc::new(TempDir::new()?),
            certificate: None,
        })
    };
    match binaries {
        [] => Ok(vec![build("Rookery".to_owned(), build_workspace()?)?]),
        [binary] => Ok(vec![build("Rookery".to_owned(), binary.clone())?]),
        several => {
            (1..).zip(several).map(|(n, binary)| build(format!("Rookery {n}"), binary.clone())).collect()
        }
    }
}

fn build_workspace() -> Result<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).context("no workspace")?;
    let built = Command::new("cargo")
        .args(["build", "--release", "--locked", "--package", "rookery"])
        .args(["--message-format", "json-render-diagnostics"])
        .current_dir(root)
        .stderr(Stdio::inherit())
        .output()
        .context("cargo does not start: name the server's binary with --rookery")?;
    ensure!(built.status.success(), "building the server failed");
    let mut artifacts = built.stdout.split(|byte| *byte == b'\n').filter_map(|line| {
        let artifact: serde_json::Value = serde_json::from_slice(line).ok()?;
        Some(PathBuf::from(artifact.get("executable")?.as_str()?))
    });
    artifacts.next_back().context("cargo names no binary")
}

/// A free address, for servers that can't choose one. Another process could take it before the server does.
pub(crate) fn free_address() -> Result<SocketAddr> {
    Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?)
}

/// Raises the limit of open files as far as allowed; child processes inherit it.
pub(crate) fn raise_descriptor_limit() {
    let limit = getrlimit(Resource::Nofile);
    // If it fails, large measurements run out of file descriptors and report that.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum });
}

/// Syncs the copies, so that a measured server does not wait for them when it syncs its own writes.
fn copy_contents(from: &Path, to: &Path) -> Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (metadata, copy) = (entry.metadata()?, to.join(entry.file_name()));
        if metadata.is_dir() {
            fs::create_dir(&copy)?;
            fs::set_permissions(&copy, metadata.permissions())?;
            copy_contents(&entry.path(), &copy)?;
        } else if metadata.is_file() {
            fs::copy(entry.path(), &copy)?;
            File::open(copy)?.sync_all()?;
        }
    }
    Ok(())
}

impl Build {
    /// The same with more settings.
    pub(crate) fn with(&self, settings: &[&str]) -> Self {
        let mut build = self.clone();
        build.settings.extend(settings.iter().map(|setting| (*setting).to_owned()));
        build
    }

    /// The same with settings that the command line may replace.
    pub(crate) fn with_defaults(&self, settings: &[&str]) -> Self {
        let mut build = self.with(settings);
        build.settings.rotate_right(settings.len());
        build
    }

    /// The same with an empty folder of its own.
    pub(crate) fn apart(&self) -> Result<Self> {
        Ok(Self { folder: Rc::new(TempDir::new()?), ..self.clone() })
    }

    /// The same with an empty folder of its own, and with TLS and a new self-signed certificate.
    pub(crate) fn with_tls(&self) -> Result<Self> {
        let build = self.apart()?;
        let pair = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
        let [certificate, key] = ["certificate.pem", "key.pem"].map(|name| build.folder.path().join(name));
        fs::write(&certificate, pair.cert.pem())?;
        fs::write(&key, pair.signing_key.serialize_pem())?;
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600))?;
        let build = build.with(&[
            &format!("listen.certificate={}", certificate.display()),
            &format!("listen.key={}", key.display()),
        ]);
        Ok(Self { name: format!("{} with TLS", self.name), certificate: Some(certificate), ..build })
    }

    /// The same with a copy of its folder. The server must not be running.
    pub(crate) fn copied(&self) -> Result<Self> {
        let copy = self.apart()?;
        copy_contents(self.folder.path(), copy.folder.path()).context("copying the server's data failed")?;
        Ok(copy)
    }

    /// Starts the server, with the data of its earlier runs.
    pub(crate) fn start(&self) -> Result<ServerProcess> {
        let mut server = ServerProcess::start(self.command("serve")?)
            .with_context(|| format!("{} does not start", self.binary.display()))?;
        server.folder = Some(Rc::clone(&self.folder));
        if let Some(certificate) = &self.certificate {
            server.tls = Some(Server::at_tls(&format!("https://{}", server.address), certificate)?);
        }
        Ok(server)
    }

    /// The SQLite database, if the server has run and has one.
    pub(crate) fn database(&self) -> Option<PathBuf> {
        Some(self.folder.path().join(DATABASE)).filter(|file| file.exists())
    }

    /// The binary's name and version.
    pub(crate) fn version(&self) -> Result<String> {
        let output = Command::new(&self.binary).arg("--version").output()?;
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }

    /// Runs another command of the binary, and returns its output.
    pub(crate) fn run(&self, command: &str, arguments: &[&str]) -> Result<Vec<u8>> {
        let done = self.command(command)?.args(arguments).output()?;
        ensure!(done.status.success(), "{command}: {}", String::from_utf8_lossy(&done.stderr));
        Ok(done.stdout)
    }

    fn command(&self, name: &str) -> Result<Command> {
        let configuration = self.folder.path().join("rookery.toml");
        fs::write(
            &configuration,
            [CONFIGURATION, if self.has_high_limits { HIGH_LIMITS } else { "" }].concat(),
        )?;
        let mut command = Command::new(&self.binary);
        command.arg(name).arg("--config").arg(&configuration);
        command.env("ROOKERY__STORE__FOLDER", self.folder.path().join("data"));
        for setting in &self.settings {
            let (key, value) = setting.split_once('=').context("a setting is KEY=VALUE")?;
            command.env(format!("ROOKERY__{}", key.replace('.', "__").to_uppercase()), value);
        }
        Ok(command)
    }
}

impl ServerProcess {
    /// Starts a server that prints its URL in the first line.
    pub(crate) fn start(mut command: Command) -> Result<Self> {
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
        let output = child.stdout.take().context("no output")?;
        let mut line = String::new();
        // A server that fails closes its output.
        BufReader::new(output).read_line(&mut line)?;
        let address = line.trim().rsplit_once("://").map(|(_, rest)| rest.trim_end_matches('/'));
        match address.and_then(|address| address.parse().ok()) {
            Some(address) => {
                Ok(Self { child, address, tls: None, database: None, stops_gracefully: false, folder: None })
            }
            None => {
                let _ = child.kill(); // it may have ended already
                let _ = child.wait();
                bail!("it printed {line:?} instead of its address")
            }
        }
    }

    /// Starts a server with a given address, and waits until it accepts connections. Its output goes to the file `log`.
    pub(crate) fn start_at(mut command: Command, address: SocketAddr, log: &Path) -> Result<Self> {
        let said = File::create(log)?;
        let child = command.stdin(Stdio::null()).stdout(said.try_clone()?).stderr(said).spawn()?;
        let mut server =
            Self { child, address, tls: None, database: None, stops_gracefully: true, folder: None };
        let deadline = Instant::now() + START;
        while TcpStream::connect(address).is_err() {
            if server.child.try_wait()?.is_some() || Instant::now() > deadline {
                let said = fs::read_to_string(log)?;
                bail!("it did not start: {}", said.lines().last().unwrap_or_default());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(server)
    }

    /// Where clients connect to.
    pub(crate) fn endpoint(&self) -> Server {
        let plain = || Server::at(&format!("http://{}", self.address));
        self.tls.clone().map_or_else(plain, Ok).expect("a socket address is a host and a port")
    }

    /// Rookery's SQLite database.
    pub(crate) fn database_file(&self) -> Option<PathBuf> {
        self.folder.as_ref().map(|folder| folder.path().join(DATABASE))
    }

    /// Measures its CPU time and memory.
    pub(crate) fn probe(&self) -> ResourceProbe {
        ResourceProbe(
            [self].into_iter().chain(self.database.as_deref()).map(|process| process.child.id()).collect(),
        )
    }

    /// Stops it, and waits until it has ended.
    pub(crate) fn stop(&mut self) -> Result<()> {
        if self.child.try_wait()?.is_some() {
            return Ok(());
        }
        let pid = Pid::from_raw(i32::try_from(self.child.id())?).context("no process")?;
        // Unlike SIGTERM, it does not make a server wait until load balancers have noticed.
        kill_process(pid, Signal::INT)?;
        let deadline = Instant::now() + STOP;
        while self.child.try_wait()?.is_none() {
            ensure!(Instant::now() < deadline, "the server did not stop in time");
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        if self.stops_gracefully {
            let _ = self.stop(); // if that fails, it is killed
        }
        // It may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_copy_begins_with_the_original_data() {
        let original = builds(&["rookery".into()], &[]).unwrap().remove(0);
        fs::create_dir(original.folder.path().join("data")).unwrap();
        fs::write(original.folder.path().join("data/rookery.db"), "accounts").unwrap();

        let first = original.copied().unwrap();
        fs::write(first.database().unwrap(), "accounts and messages").unwrap();

        let next = original.copied().unwrap();
        assert_eq!(fs::read_to_string(next.database().unwrap()).unwrap(), "accounts");
    }
}
