//! PostgreSQL on loopback, for the servers that store messages. With its default settings, it syncs every commit.

use std::{
    path::{Path, PathBuf},
    process::Command,
    rc::Rc,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use tempfile::TempDir;

use super::install;
use crate::server::{ServerProcess, free_address};

/// Longest wait for a condition.
const PATIENCE: Duration = Duration::from_secs(120);

/// Creates a database in `run` and starts it. It accepts connections before it answers.
pub(super) fn start(programs: &Path, libraries: &Path, run: &Path) -> Result<ServerProcess> {
    let (address, data) = (free_address()?, run.join("data"));
    // PostgreSQL refuses to run as root, so it gets another user id in a namespace.
    let as_other = |program: &str| {
        let mut command = Command::new("unshare");
        command.args(["--user", "--map-user=1000"]).arg(programs.join(program));
        command.arg("-D").arg(&data).env("LD_LIBRARY_PATH", libraries);
        command
    };
    let made =
        as_other("initdb").args(["-U", "postgres", "-A", "trust", "--no-locale", "-E", "UTF8"]).output()?;
    ensure!(made.status.success(), "no database: {}", String::from_utf8_lossy(&made.stderr));
    let mut command = as_other("postgres");
    command.args(["-p", &address.port().to_string()]);
    command.args(["-c", "listen_addresses=127.0.0.1", "-c", "unix_socket_directories="]);
    ServerProcess::start_at(command, address, &run.join("postgresql.log"))
}

/// Debian's PostgreSQL, running. Its user and its database are called `postgres`.
pub(super) struct Database {
    pub(super) version: String,
    pub(super) process: Rc<ServerProcess>,
    installed: PathBuf,
    /// Also for the files of the server that uses it.
    pub(super) folder: TempDir,
}

impl Database {
    pub(super) fn create() -> Result<Self> {
        let ((version, installed), folder) = (install("postgresql")?, TempDir::new()?);
        let process = start(&installed.join("programs"), &installed.join("libraries"), folder.path())?;
        let database = Self { version, process: Rc::new(process), installed, folder };
        database
            .wait_until("current_setting('fsync') = 'on' AND current_setting('synchronous_commit') = 'on'")?;
        Ok(database)
    }

    /// Runs statements, and returns the result as text.
    pub(super) fn run(&self, sql: &str) -> Result<String> {
        let done = Command::new(self.installed.join("programs/psql"))
            .env_clear()
            .env("LD_LIBRARY_PATH", self.installed.join("libraries"))
            .args(["--no-psqlrc", "--tuples-only", "--command", sql])
            .arg(format!("postgresql://postgres@{}/postgres", self.process.address))
            .output()?;
        ensure!(done.status.success(), "PostgreSQL: {}", String::from_utf8_lossy(&done.stderr));
        Ok(String::from_utf8(done.stdout)?.trim().to_owned())
    }

    /// Waits until an SQL expression is true.
    pub(super) fn wait_until(&self, condition: &str) -> Result<()> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.run(&format!("SELECT {condition}")) {
                Ok(result) if result == "t" => return Ok(()),
                other => ensure!(Instant::now() < deadline, "{condition} is still {other:?}"),
            }
            std::thread::sleep(Duration::from_millis(250));
        }
    }
}
