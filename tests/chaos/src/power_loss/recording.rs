//! Records a real server under load: every write, sync and rename, and everything that it sends, in one order.
//!
//! The server is started by a shell that `strace` watches, so that later servers and commands of operators are in the same order.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{BufRead, BufReader, Write},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, Command, Stdio},
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};
use client::{Client, Rest, Settings, net::Server};
use protocol::{Body, Encoding, Kind, RoomId};
use rookery_test_support::Random;
use rusqlite::Connection;
use tokio::{
    sync::mpsc,
    time::{Instant, timeout},
};

use super::{Phase, Scenario, trace};

/// Longest wait for anything: a traced test build on a busy machine is slow.
const PATIENCE: Duration = Duration::from_secs(120);
/// Lines of the shell that nobody has read yet. When it is full, the shell waits.
const LINES: usize = 64;
/// Without messages for this time, the server merges its write-ahead log into the database.
const PAUSE: Duration = Duration::from_millis(600);
/// Users, who are all in all rooms.
const USERS: usize = 3;
const ROOMS: usize = 2;
/// A file in the folder of a recording.
const LINES_FILE: &str = "trace";

/// A recording on disk.
///
/// | name | has |
/// |---|---|
/// | `disk/` | the folder that the server has used |
/// | `before/` | what it had at the beginning |
/// | `seen-1/`, … | what it had whenever no server was running |
/// | `trace` | the system calls |
#[derive(Debug, Clone)]
pub struct Recording(pub PathBuf);

impl Recording {
    /// Where the server's files were. The system calls name them by this path.
    pub fn root(&self) -> PathBuf {
        self.0.join("disk")
    }

    /// The files at the beginning.
    pub fn before(&self) -> PathBuf {
        self.0.join("before")
    }

    /// The files at a moment without a server; the first is 1.
    pub fn seen(&self, number: usize) -> PathBuf {
        self.0.join(format!("seen-{number}"))
    }

    /// The system calls.
    pub fn trace(&self) -> PathBuf {
        self.0.join(LINES_FILE)
    }

    /// Where the data folder is.
    pub fn data(scenario: Scenario) -> &'static str {
        match scenario {
            Scenario::Upgrade => "data",
            // Neither of the folders exists before the first start.
            Scenario::New => "new/data",
        }
    }
}

/// How to record.
#[derive(Debug, Clone)]
pub struct RecordingOptions {
    /// The program `rookery`.
    pub program: PathBuf,
    /// The value of `store.synchronous`.
    pub synchronous: String,
    /// Messages in each part of the run.
    pub messages: usize,
}

/// Runs a server as the scenario says, and records it into a new folder.
///
/// # Errors
/// When something does not start or answer, or `strace` is missing.
pub async fn record(
    options: &RecordingOptions,
    scenario: Scenario,
    folder: &Path,
    random: &mut Random,
) -> Result<Recording> {
    fs::create_dir_all(folder)?;
    let recording = Recording(folder.canonicalize()?);
    let (root, data) = (recording.root(), recording.root().join(Recording::data(scenario)));
    fs::create_dir(&root)?;
    let mut session = Session { options, recording: &recording, data, url: None, seen: 0, shell: None };
    match scenario {
        Scenario::Upgrade => session.upgrade(random).await?,
        Scenario::New => session.fresh(random).await?,
    }
    Ok(recording)
}

/// A run of a server, with its users.
struct Session<'a> {
    options: &'a RecordingOptions,
    recording: &'a Recording,
    data: PathBuf,
    url: Option<String>,
    seen: usize,
    shell: Option<Shell>,
}

impl Session<'_> {
    /// A database of an older version is migrated and used; the server is killed, stopped and backed up.
    async fn upgrade(&mut self, random: &mut Random) -> Result<()> {
        let messages = self.options.messages;
        self.open_shell(None)?;
        self.serve().await?;
        let users = Users::register(self.url()?, random).await?;
        users.send(messages / 4, 200, random).await?;
        self.end("TERM").await?;
        self.shell = None;
        make_older(&self.data.join("rookery.db"))?;

        copy(&self.recording.root(), &self.recording.before())?;
        self.open_shell(Some(&self.recording.trace()))?;
        self.phase(Phase::Start).await?;
        self.serve().await?;
        self.phase(Phase::Load).await?;
        users.send(messages, 200, random).await?;
        self.phase(Phase::Merge).await?;
        for _ in 0..3 {
            tokio::time::sleep(PAUSE).await;
            users.send(messages / 20, 200, random).await?;
        }
        self.phase(Phase::Backup).await?;
        self.back_up(&users, random).await?;
        self.phase(Phase::Crash).await?;
        users.queue(messages / 20, 200, random)?;
        self.end("KILL").await?;
        self.see().await?;
        self.serve().await?;
        users.settled().await?;
        users.send(messages / 4, 200, random).await?;
        self.phase(Phase::Stop).await?;
        self.end("TERM").await?;
        self.see().await?;
        self.serve().await?;
        users.send(messages / 4, 200, random).await?;
        self.end("KILL").await?;
        self.see().await
    }

    /// A server creates its folder and its database, and gets so many long messages that it has to merge its write-ahead log under
    /// load.
    async fn fresh(&mut self, random: &mut Random) -> Result<()> {
        fs::create_dir(self.recording.before())?;
        self.open_shell(Some(&self.recording.trace()))?;
        self.phase(Phase::Start).await?;
        self.serve().await?;
        self.phase(Phase::Load).await?;
        let users = Users::register(self.url()?, random).await?;
        users.send(self.options.messages, 16_000, random).await?;
        self.end("KILL").await?;
        self.see().await
    }

    fn open_shell(&mut self, trace: Option<&Path>) -> Result<()> {
        let mut variables: BTreeMap<&str, String> =
            VARIABLES.iter().map(|(key, value)| (*key, (*value).to_owned())).collect();
        // Relative, as in the default configuration.
        let folder = self.data.strip_prefix(self.recording.root())?;
        variables.insert("STORE__FOLDER", folder.display().to_string());
        variables.insert("STORE__SYNCHRONOUS", self.options.synchronous.clone());
        if let Some((_, address)) = self.url.as_deref().and_then(|url| url.split_once("//")) {
            variables.insert("LISTEN__ADDRESS", address.to_owned());
        }
        let log = self.recording.0.join("server.log");
        self.shell =
            Some(Shell::start(trace, &self.recording.root(), &log, &self.options.program, &variables)?);
        Ok(())
    }

    fn shell(&mut self) -> Result<&mut Shell> {
        self.shell.as_mut().context("the shell runs")
    }

    fn url(&self) -> Result<&str> {
        self.url.as_deref().context("the server has started")
    }

    async fn phase(&mut self, phase: Phase) -> Result<()> {
        self.shell()?.mark(&format!("phase {}", phase.name())).await
    }

    /// Starts the server. Later ones get its address, so that clients find them.
    async fn serve(&mut self) -> Result<()> {
        let shell = self.shell()?;
        shell.run(r#""$PROGRAM" serve & server=$!"#)?;
        let line = shell.line("Rookery is at ").await?;
        let url = line.trim_end_matches('/').to_owned();
        let (_, address) = url.split_once("//").context("an URL")?;
        shell.run(&format!("export ROOKERY__LISTEN__ADDRESS={address}"))?;
        self.url = Some(url);
        Ok(())
    }

    async fn end(&mut self, signal: &str) -> Result<()> {
        let shell = self.shell()?;
        shell.run(&format!("kill -{signal} $server; wait $server; server="))?;
        shell.mark("ended").await
    }

    /// Keeps the files as they are now that no server runs. The replay has to arrive at the same.
    async fn see(&mut self) -> Result<()> {
        self.seen += 1;
        copy(&self.recording.root(), &self.recording.seen(self.seen))?;
        let mark = format!("seen {}", self.seen);
        self.shell()?.mark(&mark).await
    }

    async fn back_up(&mut self, users: &Users, random: &mut Random) -> Result<()> {
        let messages = self.options.messages / 10;
        let shell = self.shell()?;
        shell.run(&format!(r#""$PROGRAM" admin backup {} >&2 && echo 'backup complete'"#, super::BACKUP))?;
        let complete = shell.line("backup complete");
        let (complete, sent) = tokio::join!(complete, users.send(messages, 200, random));
        sent?;
        complete.map(drop)
    }
}

/// High limits, and no listener or storage for uploads that nobody uses.
const VARIABLES: &[(&str, &str)] = &[
    ("LISTEN__ADDRESS", "127.0.0.1:0"),
    ("LISTEN__STOP_DELAY_S", "0"),
    ("LIMITS__USER_SENDS_PER_SECOND", "20000"),
    ("LIMITS__USER_SENDS_BURST", "40000"),
    ("LIMITS__FRAMES_PER_SECOND", "20000"),
    ("LIMITS__FRAMES_BURST", "40000"),
    ("AUTH__ACCESS_TOKEN_MINUTES", "60"),
    ("FILES__STORE", "off"),
    ("LOG__LEVEL", "warn"),
];

/// A shell that starts processes, perhaps under `strace`. All of them end with it.
struct Shell {
    process: Child,
    input: Option<ChildStdin>,
    lines: mpsc::Receiver<String>,
}

impl Shell {
    fn start(
        trace: Option<&Path>,
        folder: &Path,
        log: &Path,
        program: &Path,
        variables: &BTreeMap<&str, String>,
    ) -> Result<Self> {
        let mut command = match trace {
            None => Command::new("sh"),
            Some(trace) => {
                let mut command = Command::new("strace");
                command.args(["-f", "-y", "-xx", "--seccomp-bpf", "-s", &trace::LONGEST.to_string()]);
                command.args(["-e", &format!("trace={}", trace::CALLS), "-e", "signal=none", "-o"]);
                command.arg(trace).arg("sh");
                command
            }
        };
        command.envs(variables.iter().map(|(key, value)| (format!("ROOKERY__{key}"), value)));
        command.current_dir(folder).env("PROGRAM", program).stdin(Stdio::piped()).stdout(Stdio::piped());
        command.stderr(fs::File::options().create(true).append(true).open(log)?);
        let mut process = command.spawn().context("can't run strace, of the package strace")?;
        let output = BufReader::new(process.stdout.take().context("piped")?);
        let (sender, lines) = mpsc::channel(LINES);
        std::thread::Builder::new().name("shell-output".to_owned()).spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                // Nobody may wait for lines any more, but a full pipe would block the server.
                let _ = sender.blocking_send(line);
            }
        })?;
        let mut shell = Self { input: process.stdin.take(), process, lines };
        shell.run(r#"trap '[ -z "$server" ] || kill -KILL $server' EXIT"#)?;
        Ok(shell)
    }

    fn run(&mut self, command: &str) -> Result<()> {
        let input = self.input.as_mut().context("the shell runs")?;
        writeln!(input, "{command}").context("the shell has ended")
    }

    /// Waits for a line that begins so; gives the rest of it.
    async fn line(&mut self, begins: &str) -> Result<String> {
        let wanted = async {
            while let Some(line) = self.lines.recv().await {
                if let Some(rest) = line.strip_prefix(begins) {
                    return Ok(rest.to_owned());
                }
            }
            bail!("the shell has ended")
        };
        timeout(PATIENCE, wanted).await.with_context(|| format!("{begins:?} was not printed"))?
    }

    /// Prints a line, which is in the recording from then on.
    async fn mark(&mut self, text: &str) -> Result<()> {
        self.run(&format!("echo '{text}'"))?;
        self.line(text).await.map(drop)
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // The shell kills the server when its input ends.
        drop(self.input.take());
        let _ = self.process.wait();
    }
}

/// The clients, and their rooms.
struct Users {
    clients: Vec<Client>,
    rooms: Vec<RoomId>,
}

impl Users {
    async fn register(url: &str, random: &mut Random) -> Result<Self> {
        let rest = Rest::new(Server::at(url)?);
        let mut people = Vec::new();
        for number in 0..USERS {
            people.push(rest.register(&format!("user-{number}"), "a long password").await?);
        }
        let mut rooms = Vec::new();
        for number in 0..ROOMS {
            let room = people[0].create_room(&format!("room {number}")).await?;
            for person in &people[1..] {
                person.join(room).await?;
            }
            rooms.push(room);
        }
        let begun = Instant::now();
        let clients = people.into_iter().enumerate().map(|(number, person)| {
            let backoff = (Duration::from_millis(20), Duration::from_millis(400));
            let encoding = Encoding::ALL[number % 2];
            Client::start(Settings { encoding, backoff, ..Settings::new(person, random.writer()) }, begun)
        });
        let users = Self { clients: clients.collect(), rooms };
        for client in &users.clients {
            users.rooms.iter().for_each(|room| client.open(*room));
        }
        Ok(users)
    }

    /// Queues messages with up to so many characters.
    fn queue(&self, messages: usize, longest: u64, random: &mut Random) -> Result<()> {
        for _ in 0..messages {
            let length = random.between(1, longest) as usize;
            let text: String = (0..length / 16 + 1).map(|_| format!("{:016x}", random.draw())).collect();
            let (client, room) = (random.pick(&self.clients), random.pick(&self.rooms));
            client.try_send(*room, Kind::Message, None, Body::text(&text[..length])?)?;
        }
        Ok(())
    }

    async fn settled(&self) -> Result<()> {
        for client in &self.clients {
            let settled = timeout(PATIENCE, client.wait_settled()).await;
            ensure!(settled == Ok(Ok(())), "no answer to all messages: {}", client.waiting());
        }
        Ok(())
    }

    /// Sends messages, and waits for their answers.
    async fn send(&self, messages: usize, longest: u64, random: &mut Random) -> Result<()> {
        self.queue(messages, longest, random)?;
        self.settled().await
    }
}

/// Turns a database into one of schema 4, by dropping whatever the fixture of release `a36f68c` lacks.
fn make_older(file: &Path) -> Result<()> {
    /// Each returns the statements that drop all indexes, tables or columns.
    const DROPS: [&str; 3] = [
        "SELECT 'DROP INDEX ' || name FROM sqlite_schema WHERE type = 'index' AND sql IS NOT NULL",
        "SELECT 'DROP TABLE ' || name FROM sqlite_schema WHERE type = 'table'",
        "SELECT 'ALTER TABLE ' || tables.name || ' DROP COLUMN ' || columns.name
         FROM sqlite_schema AS tables JOIN pragma_table_info(tables.name) AS columns WHERE tables.type = 'table'",
    ];
    let (db, released) = (Connection::open(file)?, Connection::open_in_memory()?);
    released.execute_batch(include_str!("../../../../store/fixtures/a36f68c/sqlite.sql"))?;
    for query in DROPS {
        let statements = |db: &Connection| -> rusqlite::Result<BTreeSet<String>> {
            db.prepare(query)?.query_map([], |row| row.get(0))?.collect()
        };
        for statement in statements(&db)?.difference(&statements(&released)?) {
            db.execute_batch(statement)?;
        }
    }
    Ok(db.execute_batch("UPDATE schema_version SET version = 4")?)
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (kind, to) = (entry.file_type()?, to.join(entry.file_name()));
        if kind.is_dir() {
            copy(&entry.path(), &to)?;
        } else if kind.is_file() {
            fs::copy(entry.path(), to)?;
        }
    }
    Ok(())
}
