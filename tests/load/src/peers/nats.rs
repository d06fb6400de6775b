//! NATS server, on its WebSocket listener, without JetStream: it stores no messages.

use std::{fs, path::Path, process::Command};

use anyhow::Result;

use crate::{
    engine::dialect::{Dialect, FrameKind, RoomLogin, Transport},
    server::{ServerProcess, free_address},
};

pub(super) fn start(installed: &Path, run: &Path) -> Result<ServerProcess> {
    let address = free_address()?;
    let configuration = run.join("nats.conf");
    let text = format!("listen: \"127.0.0.1:-1\"\nwebsocket {{ listen: \"{address}\", no_tls: true }}\n");
    fs::write(&configuration, text)?;
    let mut command = Command::new(installed.join("bin/nats-server"));
    command.arg("--config").arg(configuration);
    ServerProcess::start_at(command, address, &run.join("log"))
}

/// Text lines; messages follow their length. A frame may have several.
pub(super) const DIALECT: Dialect = Dialect {
    transport: Transport::WebSocket,
    path: |_| "/".to_owned(),
    handshake: |RoomLogin { token, room }| {
        let connect = format!(r#"CONNECT {{"verbose":false,"auth_token":"{token}","protocol":1}}"#);
        vec![format!("{connect}\r\nSUB {room} 1\r\nPING\r\n")]
    },
    message: |room, _, body| format!("PUB {room} {}\r\n{body}\r\n", body.len()),
    classify,
    pong: |payload| {
        (payload.starts_with(b"PING\r\n") || payload.ends_with(b"\r\nPING\r\n")).then_some("PONG\r\n")
    },
};

fn classify(payload: &[u8]) -> FrameKind {
    if payload.starts_with(b"PONG") {
        FrameKind::Subscribed
    } else if payload.starts_with(b"INFO") {
        FrameKind::Ignored
    } else {
        FrameKind::Unexpected
    }
}
