//! A server process with a folder of its own, and what operators ask of it.

use std::{
    collections::BTreeMap,
    fs::{self, OpenOptions},
    io::{BufRead, BufReader, Write},
    net::SocketAddrV4,
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Output, Stdio},
    sync::mpsc,
    time::{Duration, Instant},
};

use client::{Rest, check::Log, net::Server as Address, rest::HttpMethod};
use protocol::{Incarnation, RoomId};
use serde_json::Value;
use tempfile::TempDir;
use tokio::net::TcpSocket;

use super::{CANARY, PASSWORD, PATIENCE, within};

/// Keys that the first release does not know. Tests don't wait for load balancers.
const NEW_KEYS: &[(&str, &str)] = &[("ROOKERY__LISTEN__STOP_DELAY_S", "0")];

/// A server process with its folder and log. Killed when dropped.
pub(crate) struct Server {
    program: PathBuf,
    folder: TempDir,
    variables: BTreeMap<String, String>,
    child: Option<Child>,
    url: String,
    /// Whether `url` is not the public URL that the server prints.
    keeps_url: bool,
    reserved_port: Option<TcpSocket>,
}

impl Server {
    /// Starts a server on a free port. `variables` are pairs of `SECTION__KEY` and value.
    pub(crate) fn start(variables: &[(&str, &str)]) -> Self {
        let mut server = Self::prepare(variables);
        server.run();
        server
    }

    /// The same without starting the process.
    pub(crate) fn prepare(variables: &[(&str, &str)]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let set = |(key, value): &(&str, &str)| (format!("ROOKERY__{key}"), (*value).to_owned());
        let mut all: BTreeMap<String, String> = variables.iter().map(set).collect();
        let mut default = |key: &str, value: String| {
            all.entry(format!("ROOKERY__{key}")).or_insert(value);
        };
        default("LISTEN__ADDRESS", "127.0.0.1:0".to_owned());
        default("STORE__FOLDER", folder.path().join("data").display().to_string());
        default("LIMITS__SIGN_INS_PER_ADDRESS_BURST", "1000".to_owned());
        default("LIMITS__REQUESTS_PER_ADDRESS_BURST", "5000".to_owned());
        default("LIMITS__REQUESTS_PER_USER_BURST", "5000".to_owned());
        let program = PathBuf::from(env!("CARGO_BIN_EXE_rookery"));
        Self {
            program,
            folder,
            variables: all,
            child: None,
            url: String::new(),
            keeps_url: false,
            reserved_port: None,
        }
    }

    /// Uses another build of `rookery` for commands and from the next start on.
    pub(crate) fn set_program(&mut self, program: &Path) {
        program.clone_into(&mut self.program);
    }

    /// Sets an environment variable that is no key of the configuration.
    pub(crate) fn set_variable(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), value.to_owned());
    }

    /// Gives this server the public URL of the first one that is asked, as behind a load balancer. It needs a fixed port.
    pub(crate) fn share_public_url(&mut self, shared: &mut Option<String>) {
        (self.url, self.keeps_url) = (format!("http://{}", self.variables["ROOKERY__LISTEN__ADDRESS"]), true);
        let url = shared.get_or_insert_with(|| self.url.clone());
        self.set_variable("ROOKERY__LISTEN__PUBLIC_URL", url);
    }

    /// The folder that contains the data folder and the log.
    pub(crate) fn folder(&self) -> PathBuf {
        self.folder.path().to_owned()
    }

    /// Writes a file into the server's folder, outside the data folder.
    pub(crate) fn write_file(&self, name: &str, content: &str) -> PathBuf {
        let path = self.folder().join(name);
        fs::write(&path, content).unwrap();
        path
    }

    /// The data folder.
    pub(crate) fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    /// The command `rookery` with this server's configuration and these arguments.
    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.args(arguments).env_clear().current_dir(self.folder.path());
        if self.program == Path::new(env!("CARGO_BIN_EXE_rookery")) {
            command.envs(NEW_KEYS.iter().copied());
        }
        command.envs(&self.variables);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs a command until it ends.
    pub(crate) fn output(&self, arguments: &[&str], input: &str) -> Output {
        let mut child = self.command(arguments).stdin(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }

    /// The output of an admin command that has to succeed: one JSON value for each line.
    pub(crate) fn admin(&self, arguments: &[&str], input: &str) -> Vec<Value> {
        let output = self.output(&[&["admin"], arguments].concat(), input);
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8(output.stdout).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// The error message of an admin command that has to fail.
    pub(crate) fn admin_error(&self, arguments: &[&str], input: &str) -> String {
        self.error(&[&["admin"], arguments].concat(), input)
    }

    /// The error message of a command that has to fail and to print nothing else.
    pub(crate) fn error(&self, arguments: &[&str], input: &str) -> String {
        let output = self.output(arguments, input);
        assert_eq!(output.status.code(), Some(1), "{arguments:?}");
        assert_eq!(String::from_utf8_lossy(&output.stdout), "", "{arguments:?}");
        String::from_utf8(output.stderr).unwrap()
    }

    /// Starts the process and waits until it is ready.
    pub(crate) fn run(&mut self) {
        let receiver = self.spawn();
        let line = receiver.recv_timeout(PATIENCE).unwrap_or_else(|_| panic!("no start:\n{}", self.log()));
        if self.keeps_url {
            return;
        }
        let url = line.strip_prefix("Rookery is at ").and_then(|url| url.strip_suffix('/')).unwrap();
        self.url = url.to_owned();
        let (_, address) = url.split_once("//").unwrap();
        self.variables.insert("ROOKERY__LISTEN__ADDRESS".to_owned(), address.to_owned());
    }

    /// Starts the process; gives the lines of its standard output.
    pub(crate) fn spawn(&mut self) -> mpsc::Receiver<String> {
        let log = OpenOptions::new().create(true).append(true).open(self.log_file()).unwrap();
        let mut child = self.command(&["serve"]).stderr(log).spawn().unwrap();
        let out = BufReader::new(child.stdout.take().unwrap());
        self.child = Some(child);
        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || {
            for line in out.lines().map_while(Result::ok) {
                // Nobody may wait for lines any more, but a full pipe would block the server.
                let _ = sender.send(line);
            }
        });
        receiver
    }

    /// Its URL, without a slash at the end.
    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Its address for clients.
    pub(crate) fn address(&self) -> Address {
        Address::at(&self.url).unwrap()
    }

    /// Makes requests without signing in.
    pub(crate) fn rest(&self) -> Rest {
        Rest::new(self.address())
    }

    /// Creates an account and signs in.
    pub(crate) async fn user(&self, name: &str) -> Rest {
        self.rest().register(name, PASSWORD).await.unwrap()
    }

    /// Kills the process: it can't finish anything.
    pub(crate) fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            child.kill().unwrap();
            child.wait().unwrap();
            self.reserve_port();
        }
    }

    /// Keeps the system from giving the port to another test before a restart. The socket does not listen, so connections are
    /// refused, and a server can still bind the port.
    fn reserve_port(&mut self) {
        let Ok(address) = self.variables["ROOKERY__LISTEN__ADDRESS"].parse::<SocketAddrV4>() else { return };
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        self.reserved_port = socket.bind(address.into()).is_ok().then_some(socket);
    }

    /// The id of the running process.
    pub(crate) fn process_id(&self) -> u32 {
        self.child.as_ref().unwrap().id()
    }

    /// Sends a signal.
    pub(crate) fn signal(&self, name: &str) {
        let id = self.process_id().to_string();
        assert!(Command::new("kill").args(["-s", name, &id]).status().unwrap().success());
    }

    /// Waits for the end of the process; also gives how long it took.
    pub(crate) async fn ended(&mut self) -> (ExitStatus, Duration) {
        let begun = Instant::now();
        let mut child = self.child.take().unwrap();
        let waiting = tokio::task::spawn_blocking(move || child.wait().unwrap());
        let status = within("the end of the process", waiting).await.unwrap();
        self.reserve_port();
        (status, begun.elapsed())
    }

    fn log_file(&self) -> PathBuf {
        self.folder.path().join("server.log")
    }

    /// The log, including earlier runs.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.log_file()).unwrap_or_default()
    }

    /// Asserts that the log contains no panic, password, token or message.
    pub(crate) fn assert_quiet(&self, people: &[Rest]) {
        let log = self.log();
        assert!(!log.contains("panicked"), "{log}");
        let mut secrets = vec![PASSWORD, CANARY];
        for person in people {
            secrets.push(&person.session().access_token);
            secrets.extend(person.session().refresh_token.as_deref());
        }
        for secret in secrets {
            assert!(!log.contains(secret), "the log contains {secret}");
        }
    }

    /// The address of the admin listener.
    pub(crate) fn listener(&self) -> String {
        let log = self.log();
        // The line of the latest run.
        let line = log.lines().rfind(|line| line.contains("health checks and metrics")).unwrap();
        serde_json::from_str::<Value>(line).unwrap()["address"].as_str().unwrap().to_owned()
    }

    /// Status and text of a GET request to the admin listener.
    pub(crate) async fn ask_listener(&self, token: Option<&str>, path: &str) -> (u16, String) {
        let (status, body) = self.ask_listener_for_json(token, path).await;
        (status, body.as_str().unwrap_or_default().to_owned())
    }

    /// The same for a path that answers with JSON.
    pub(crate) async fn ask_listener_for_json(&self, token: Option<&str>, path: &str) -> (u16, Value) {
        let rest = Rest::new(Address::at(&format!("http://{}", self.listener())).unwrap());
        let rest = match token {
            Some(token) => rest.with_token(token),
            None => rest,
        };
        let answer = rest.call(HttpMethod::GET, path, None).await.unwrap();
        (answer.status, answer.body)
    }

    /// The value of a metric; 0 if there is none yet.
    pub(crate) async fn metric(&self, name: &str) -> u64 {
        let (_, metrics) = self.ask_listener(None, "/metrics").await;
        let value = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.map_or(0, |value| value.parse().unwrap())
    }

    /// The process's resident heap and stacks, in KiB. Pages of the program's file don't count: the kernel drops and maps them at any time.
    pub(crate) fn resident_kib(&self) -> u64 {
        let id = self.child.as_ref().unwrap().id();
        let status = fs::read_to_string(format!("/proc/{id}/status")).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }

    /// The log of a room, from `rookery admin export-room`.
    pub(crate) fn export(&self, room: RoomId) -> Log {
        let output = self.output(&["admin", "export-room", &room.to_string()], "");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Log::from_json_lines(Incarnation(1), &String::from_utf8(output.stdout).unwrap()).unwrap()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}
