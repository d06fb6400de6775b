//! Tinode, which stores every message in PostgreSQL before it acknowledges it. `tests/load/peers/tinode` has both. The CPU time and memory of the
//! database count as the server's.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    rc::Rc,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use data_encoding::BASE64;
use memchr::memmem;
use serde_json::{Value, json};

use super::postgresql;
use crate::{
    engine::{
        dialect::{Dialect, FrameKind, RoomLogin, Transport},
        frame_socket::FrameSocket,
    },
    server::{ServerProcess, free_address},
    target::{RoomLayouts, Target},
};

/// The API key of Tinode's demonstration, signed with the salt below.
const PATH: &str = "/v0/channels?apikey=AQEAAAABAAD_rAp4DJh05a1HAwFT3A6K";
const SALT: &str = "T713/rYYgW7g4m3vG6zGRh7+FM1t0T8j13koXScOAj4=";
/// Keys of 16 and 32 bytes, for a server that runs for some minutes.
const KEYS: [&str; 2] = ["la6YsO+bNX/+XIkOqc5Svw==", "wfaY2RgF2S1OQI/ZlK+LSrp1KB2jwAdGAIHQ7JZn+Kc="];
/// Accounts: Tinode takes 60 ms to hash a password.
const ACCOUNTS: usize = 100;
/// Longest time from the start of the database until it answers.
const PATIENCE: Duration = Duration::from_secs(30);

/// Starts the database, and creates users and rooms.
pub(super) async fn prepare(installed: &Path, rooms: usize) -> Result<Target> {
    let run = tempfile::tempdir()?;
    let database = Rc::new(database(installed, run.path())?);
    let installed = installed.to_owned();
    let start = move || {
        let address = free_address()?;
        let configuration = configure(run.path(), &database, &address.to_string())?;
        let mut command = Command::new(installed.join("server"));
        command.arg("--config").arg(configuration).args(["--static_data", "-"]);
        let mut server = ServerProcess::start_at(command, address, &run.path().join("log"))?;
        server.database = Some(Rc::clone(&database));
        Ok(server)
    };
    let layouts = create_layouts(&start()?, rooms).await?;
    Ok(Target { stored: Some("PostgreSQL, synced"), ..Target::new("Tinode", Some(&DIALECT), layouts, start) })
}

/// A new database, with Tinode's tables.
fn database(installed: &Path, run: &Path) -> Result<ServerProcess> {
    let native = installed.join("postgresql/native");
    let database = postgresql::start(&native.join("bin"), &native.join("lib"), run)?;
    let configuration = configure(run, &database, "")?;
    let deadline = Instant::now() + PATIENCE;
    loop {
        // The database accepts connections before it answers.
        let made = Command::new(installed.join("tinode-db")).arg("--config").arg(&configuration).output()?;
        if made.status.success() {
            return Ok(database);
        }
        ensure!(Instant::now() < deadline, "no tables: {}", String::from_utf8_lossy(&made.stderr));
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Tinode's sample configuration, with larger rooms and without unused features.
fn configure(run: &Path, database: &ServerProcess, address: &str) -> Result<PathBuf> {
    let configuration = json!({
        "listen": address,
        "api_path": "/",
        "api_key_salt": SALT,
        "max_message_size": 131_072,
        "max_subscriber_count": 10_000,
        "max_tag_count": 16,
        "push": [],
        "auth_config": {
            "basic": { "min_login_length": 4, "min_password_length": 6 },
            "token": { "expire_in": 1_209_600, "serial_num": 1, "key": KEYS[1] },
        },
        "store_config": {
            "uid_key": KEYS[0],
            "max_results": 1_024,
            "use_adapter": "postgres",
            "adapters": { "postgres": {
                "User": "postgres",
                "Passwd": "postgres",
                "Host": "127.0.0.1",
                "Port": database.address.port().to_string(),
                "DBName": "tinode",
                "max_open_conns": 50,
                "max_idle_conns": 50,
                "conn_max_lifetime": 60,
                "sql_timeout": 10,
            } },
        },
    });
    let path = run.join("tinode.conf");
    fs::write(&path, configuration.to_string())?;
    Ok(path)
}

/// Registers users, and creates a room for each and one for all.
async fn create_layouts(server: &ServerProcess, rooms: usize) -> Result<RoomLayouts> {
    let (mut users, mut own_rooms, mut shared_room) = (Vec::new(), Vec::new(), Vec::new());
    for number in 0..ACCOUNTS.min(rooms) {
        users.push(TinodeUser::register(server, number).await?);
    }
    let all = users[0].subscribe("new").await?;
    for user in &mut users {
        user.subscribe(&all).await?;
        shared_room.push(RoomLogin { token: user.token.clone(), room: all.clone() });
    }
    for number in 0..rooms {
        let count = users.len();
        let user = &mut users[number % count];
        let room = user.subscribe(&format!("new{number}")).await?;
        own_rooms.push(RoomLogin { token: user.token.clone(), room });
    }
    Ok(RoomLayouts { own_rooms, shared_room })
}

/// A user with a connection.
struct TinodeUser {
    socket: FrameSocket,
    token: String,
}

impl TinodeUser {
    async fn register(server: &ServerProcess, number: usize) -> Result<Self> {
        let socket = FrameSocket::connect(&server.endpoint(), PATH).await?;
        let mut user = Self { socket, token: String::new() };
        user.request("hi", json!({ "ver": "0.25" })).await?;
        let secret = BASE64.encode(format!("person{number}:a long password").as_bytes());
        let account = json!({ "user": "new", "scheme": "basic", "secret": secret, "login": true });
        let answer = user.request("acc", account).await?;
        user.token = answer["params"]["token"].as_str().context("no token")?.to_owned();
        Ok(user)
    }

    /// Subscribes to a room, or creates one if the name begins with `new`. Returns its name.
    async fn subscribe(&mut self, room: &str) -> Result<String> {
        let answer = self.request("sub", json!({ "topic": room })).await?;
        Ok(answer["topic"].as_str().context("no topic")?.to_owned())
    }

    /// Sends a request and returns the answer, unless it is a refusal.
    async fn request(&mut self, what: &str, mut request: Value) -> Result<Value> {
        request["id"] = json!(what);
        self.socket.send(&json!({ what: request }).to_string());
        let pick = |payload: &[u8]| {
            let frame: Value = serde_json::from_slice(payload).ok()?;
            frame.get("ctrl").filter(|answer| answer["id"] == what).cloned()
        };
        let answer = self.socket.find(pick).await?;
        ensure!(answer["code"].as_u64().is_some_and(|code| code < 400), "{what}: {answer}");
        Ok(answer)
    }
}

/// JSON objects with one field, which names the type.
pub(super) const DIALECT: Dialect = Dialect {
    transport: Transport::WebSocket,
    path: |_| PATH.to_owned(),
    handshake: |RoomLogin { token, room }| {
        vec![
            r#"{"hi":{"id":"hi","ver":"0.25"}}"#.to_owned(),
            format!(r#"{{"login":{{"id":"login","scheme":"token","secret":"{token}"}}}}"#),
            format!(r#"{{"sub":{{"id":"sub","topic":"{room}"}}}}"#),
        ]
    },
    message: |room, n, body| format!(r#"{{"pub":{{"id":"{n}","topic":"{room}","content":{body}}}}}"#),
    classify,
    pong: |_| None,
};

fn classify(payload: &[u8]) -> FrameKind {
    let has = |what: &str| memmem::find(payload, what.as_bytes()).is_some();
    if has(r#""code":503,"text":"locked""#) {
        // Another client has just made the server load this room.
        FrameKind::Retry
    } else if has(r#""code":4"#) || has(r#""code":5"#) {
        FrameKind::Unexpected
    } else if has(r#"{"ctrl":{"id":"sub""#) {
        FrameKind::Subscribed
    } else {
        FrameKind::Ignored
    }
}
