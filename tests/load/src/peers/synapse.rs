//! Synapse, a Matrix server, as one process with PostgreSQL, jemalloc and larger caches. Its rooms are not encrypted.

use std::{fs, path::Path, process::Command, rc::Rc};

use anyhow::{Context, Result};
use client::{Rest, net::Server};
use data_encoding::BASE64_NOPAD;
use serde_json::{Value, json};

use super::{install, postgresql::Database, rival::Rival};
use crate::{
    engine::{
        accounts::{all, post},
        dialect::{Dialect, FrameKind, RoomLogin, Transport, text_of},
    },
    server::{ServerProcess, free_address},
};

const API: &str = "/_matrix/client/v3";
/// Only warnings: by default, each request is logged.
const LOGGING: &str = "
version: 1
disable_existing_loggers: false
handlers: {console: {class: logging.StreamHandler}}
root: {level: WARNING, handlers: [console]}
";

/// Installs it, and creates users, each in one room of each size.
pub(crate) async fn prepare(people: usize, sizes: &[usize]) -> Result<Rival> {
    let ((version, installed), database) = (install("synapse")?, Rc::new(Database::create()?));
    let count = "SELECT count(*) FROM events JOIN event_json USING (event_id) WHERE type = 'm.room.message'";
    let start = move |database: &Database| start(&installed, database);
    let mut rival = Rival::on_postgresql(("Synapse", &version), &DIALECT, &database, count, start);
    let server = rival.target.server()?;
    // A new database gets some of its indexes after the start.
    database.wait_until("NOT EXISTS (SELECT FROM background_updates)")?;
    let endpoint = server.endpoint();
    let tokens = all("accounts", (0..people).map(|number| register(&endpoint, number))).await?;
    for size in sizes {
        rival.logins.push(fill_rooms(&endpoint, &tokens, people / size).await?);
    }
    database.run("ANALYZE")?;
    Ok(rival)
}

fn start(installed: &Path, database: &Database) -> Result<ServerProcess> {
    let (address, run) = (free_address()?, database.folder.path());
    let configuration = configuration(address.port(), database.process.address.port());
    fs::write(run.join("homeserver.yaml"), configuration.to_string())?;
    fs::write(run.join("logging.yaml"), LOGGING)?;
    let mut command = Command::new("/usr/bin/python3");
    // -S: without the system's packages.
    command.args(["-S", "-m", "synapse.app.homeserver", "--config-path", "homeserver.yaml"]).current_dir(run);
    command.env("PYTHONPATH", installed.join("python"));
    command.env("LD_PRELOAD", installed.join("libraries/libjemalloc.so.2"));
    ServerProcess::start_at(command, address, &run.join("log"))
}

fn configuration(port: u16, database_port: u16) -> Value {
    let unlimited = json!({ "per_second": 1_000_000, "burst_count": 1_000_000 });
    let listener = json!({
        "type": "http", "bind_addresses": ["127.0.0.1"], "port": port, "resources": [{ "names": ["client"] }],
    });
    let database = json!({
        "host": "127.0.0.1", "port": database_port, "user": "postgres", "dbname": "postgres", "cp_min": 5, "cp_max": 10,
    });
    json!({
        "server_name": "localhost",
        "listeners": [listener],
        "database": { "name": "psycopg2", "args": database },
        "log_config": "logging.yaml",
        "signing_key": format!("ed25519 bench {}", BASE64_NOPAD.encode(&[7; 32])),
        "macaroon_secret_key": "a secret of a measurement on one machine",
        // It contacts no other server.
        "report_stats": false,
        "trusted_key_servers": [],
        "federation_domain_whitelist": [],
        "enable_media_repo": false,
        // The clients of the other servers don't follow presence either.
        "presence": { "enabled": false },
        "caches": { "global_factor": 2 },
        "rc_message": unlimited,
        // The rest only shortens the preparation.
        "rc_registration": unlimited,
        "rc_room_creation": unlimited,
        "rc_joins": { "local": unlimited },
        "rc_joins_per_room": unlimited,
        "enable_registration": true,
        "enable_registration_without_verification": true,
        "bcrypt_rounds": 4,
        "background_updates": { "sleep_enabled": false },
    })
}

/// Returns the access token.
async fn register(server: &Server, number: usize) -> Result<String> {
    let name = format!("person{number}");
    let account =
        json!({ "username": name, "password": "a long password", "auth": { "type": "m.login.dummy" } });
    let response = post(&Rest::new(server.clone()), &format!("{API}/register"), account).await?;
    Ok(response["access_token"].as_str().context("no token")?.to_owned())
}

/// Creates so many rooms, and lets each user join one of them in turn.
async fn fill_rooms(server: &Server, tokens: &[String], rooms: usize) -> Result<Vec<RoomLogin>> {
    let enter = async |token: &String, path: String, body: Value| {
        let response = post(&Rest::new(server.clone()).with_token(token), &path, body).await?;
        let room = response["room_id"].as_str().context("no room")?.to_owned();
        Ok(RoomLogin { token: token.clone(), room })
    };
    let create = |token| enter(token, format!("{API}/createRoom"), json!({ "preset": "public_chat" }));
    let owners = all("rooms", tokens[..rooms].iter().map(create)).await?;
    let join = |person: usize| {
        enter(&tokens[person], format!("{API}/join/{}", owners[person % rooms].room), json!({}))
    };
    let others = all("members", (rooms..tokens.len()).map(join)).await?;
    Ok([owners, others].concat())
}

/// Contents of events go out, and responses of `/sync` come in. Errors have an HTTP status, and end the connection.
pub(super) const DIALECT: Dialect = Dialect {
    transport: Transport::Matrix,
    path: |room| format!("{API}/rooms/{room}/send/m.room.message"),
    handshake: |_| Vec::new(),
    message: |_, _, body| format!(r#"{{"msgtype":"m.text","body":"{}"}}"#, text_of(body)),
    classify: |_| FrameKind::Ignored,
    pong: |_| None,
};
