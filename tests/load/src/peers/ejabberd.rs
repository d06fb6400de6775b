//! ejabberd: XMPP over WebSocket, with multi-user chat rooms whose archive (MAM) is in PostgreSQL.

use std::{fs, path::Path, process::Command, rc::Rc};

use anyhow::Result;
use data_encoding::BASE64;
use memchr::memmem;

use super::{install, postgresql::Database, rival::Rival};
use crate::{
    engine::dialect::{Dialect, FrameKind, RoomLogin, Transport, text_of},
    server::{ServerProcess, free_address},
};

/// One listener on loopback, no connections to other servers, no traffic shapers, and only the modules that the measurement needs.
const CONFIGURATION: &str = "
hosts: [localhost]
loglevel: warning
acme: {auto: false}
s2s_access: none
listen:
  - ip: 127.0.0.1
    port: HTTP_PORT
    backlog: 1024
    module: ejabberd_http
    request_handlers: {/ws: ejabberd_http_ws}
auth_method: sql
default_db: sql
sql_type: pgsql
sql_server: 127.0.0.1
sql_port: SQL_PORT
sql_database: postgres
sql_username: postgres
modules:
  mod_mam: {default: always}
  mod_muc:
    default_room_options: {mam: true, persistent: true}
";
/// Without a node name, Erlang neither starts epmd nor listens for other nodes. `+Bd` lets SIGINT stop it. Idle schedulers don't spin,
/// which would count as the CPU time of messages.
const ERLANG: &str = "+Bd +sbwt none +sbwtdcpu none +sbwtdio none -noinput -s ejabberd";
const PASSWORD: &str = "a long password";

/// Installs it, and creates the users. The first user who enters a room creates it.
pub(crate) fn prepare(people: usize, sizes: &[usize]) -> Result<Rival> {
    let ((version, installed), database) = (install("ejabberd")?, Rc::new(Database::create()?));
    database.run(&fs::read_to_string(installed.join("usr/share/ejabberd/sql/pg.sql"))?)?;
    database.run(&format!(
        "INSERT INTO users (username, password) SELECT 'person' || n, '{PASSWORD}' FROM generate_series(0, {people} - 1) n"
    ))?;
    let login = |person: usize, size: usize| RoomLogin {
        token: format!("person{person}"),
        room: format!("room{size}-{}@conference.localhost", person % (people / size)),
    };
    let logins = sizes.iter().map(|size| (0..people).map(|person| login(person, *size)).collect()).collect();
    let count = "SELECT count(*) FROM archive WHERE txt <> ''";
    let start = move |database: &Database| start(&installed, database);
    Ok(Rival { logins, ..Rival::on_postgresql(("ejabberd", &version), &DIALECT, &database, count, start) })
}

fn start(installed: &Path, database: &Database) -> Result<ServerProcess> {
    let (address, run) = (free_address()?, database.folder.path());
    let text = CONFIGURATION
        .replace("HTTP_PORT", &address.port().to_string())
        .replace("SQL_PORT", &database.process.address.port().to_string());
    fs::write(run.join("ejabberd.yml"), text)?;
    // Debian's scripts `erl` and `ejabberdctl` work only at their installed paths.
    let mut command = Command::new(installed.join("erts/bin/erlexec"));
    command.args(ERLANG.split(' ')).current_dir(run).env_clear();
    command.envs([("EMU", "beam"), ("PROGNAME", "erl"), ("PATH", "/usr/bin:/bin")]).envs([
        ("ROOTDIR", installed.join("usr/lib/erlang")),
        ("BINDIR", installed.join("erts/bin")),
        ("ERL_LIBS", installed.join("libraries")),
        ("LD_LIBRARY_PATH", installed.join("libraries")),
        ("HOME", run.to_owned()),
        ("EJABBERD_CONFIG_PATH", run.join("ejabberd.yml")),
        ("EJABBERD_LOG_PATH", run.join("ejabberd.log")),
    ]);
    ServerProcess::start_at(command, address, &run.join("log"))
}

/// One XML element in each frame.
pub(super) const DIALECT: Dialect = Dialect {
    transport: Transport::Xmpp,
    path: |_| "/ws".to_owned(),
    handshake,
    message: |room, n, body| {
        let text = text_of(body);
        format!(
            "<message xmlns='jabber:client' to='{room}' type='groupchat' id='{n}'><body>{text}</body></message>"
        )
    },
    classify,
    pong: |_| None,
};

fn handshake(RoomLogin { token: name, room }: &RoomLogin) -> Vec<String> {
    let open = "<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='localhost' version='1.0'/>";
    let secret = BASE64.encode(format!("\0{name}\0{PASSWORD}").as_bytes());
    let without_history = "<x xmlns='http://jabber.org/protocol/muc'><history maxstanzas='0'/></x>";
    vec![
        open.to_owned(),
        format!("<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>{secret}</auth>"),
        open.to_owned(),
        "<iq xmlns='jabber:client' type='set' id='bind'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>".to_owned(),
        format!("<presence xmlns='jabber:client' to='{room}/{name}'>{without_history}</presence>"),
    ]
}

fn classify(payload: &[u8]) -> FrameKind {
    let has = |what: &str| memmem::find(payload, what.as_bytes()).is_some();
    if has("type='error'") || has("<failure") || has("<stream:error") {
        FrameKind::Unexpected
    } else if has("<status code='110'") {
        // The user's own presence in the room.
        FrameKind::Subscribed
    } else {
        FrameKind::Ignored
    }
}
