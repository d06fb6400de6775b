//! nchan, a module of nginx: connecting to the URL of a room subscribes to it, and what a client sends is published there.

use std::{fs, path::Path, process::Command};

use anyhow::Result;

use crate::{
    engine::dialect::{Dialect, FrameKind, Transport},
    server::{ServerProcess, free_address},
};

/// nginx runs in the foreground, and nchan buffers enough messages for the slowest reader.
const CONFIGURATION: &str = "
user root root;
load_module INSTALLED/usr/lib/nginx/modules/ngx_nchan_module.so;
daemon off;
pid RUN/pid;
error_log stderr crit;
worker_processes auto;
events { worker_connections 10000; }
http {
    access_log off;
    server {
        listen ADDRESS backlog=4096;
        location ~ ^/room/(\\w+)$ {
            nchan_pubsub websocket;
            nchan_channel_id $1;
            nchan_subscriber_first_message newest;
            nchan_message_buffer_length 1000;
        }
    }
}
";

/// Debian's build of the module needs a folder in /var/lib: it gets one in a mount namespace of its own.
const OWN_FOLDER: &str = r#"mount -t tmpfs none /var/lib && mkdir /var/lib/nginx && exec "$@""#;

pub(super) fn start(installed: &Path, run: &Path) -> Result<ServerProcess> {
    let address = free_address()?;
    let text = CONFIGURATION
        .replace("INSTALLED", &installed.to_string_lossy())
        .replace("RUN", &run.to_string_lossy())
        .replace("ADDRESS", &address.to_string());
    let configuration = run.join("nginx.conf");
    fs::write(&configuration, text)?;
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--mount", "sh", "-c", OWN_FOLDER, "-"]);
    command.arg(installed.join("usr/sbin/nginx")).args(["-e", "stderr", "-c"]).arg(configuration);
    ServerProcess::start_at(command, address, &run.join("log"))
}

/// Only messages, without any other frames.
pub(super) const DIALECT: Dialect = Dialect {
    transport: Transport::WebSocket,
    path: |room| format!("/room/{room}"),
    handshake: |_| Vec::new(),
    message: |_, _, body| body.to_owned(),
    classify: |_| FrameKind::Unexpected,
    pong: |_| None,
};
