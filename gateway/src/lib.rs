//! Everything that clients can reach: WebSockets, the REST API and the web client, with authentication and limits. It
//! knows no database driver and no cluster.
//!
//! In reading order:
//!
//! * [`gateway`]: starts and stops everything;
//! * [`listener`]: accepts connections, speaks TLS ([`tls`]) and HTTP, and tells upgrades from other requests;
//!   [`request`]: what it tells the router;
//! * [`session`]: one WebSocket, from `identify` to its close;
//! * [`outbox`]: the write half of a socket, which the actors write to directly; [`stream`]: the read half, under [`web_socket`];
//! * [`send_window`]: the sends that no room has answered yet;
//! * [`frames`]: encodes frames for sockets;
//! * [`auth`]: passwords, sign-ins and tokens; [`mail`]: mails to users, and [`digest`]: those about unread messages;
//! * [`file_service`]: files and pictures that users upload; [`key_service`]: public keys and commits of encrypted rooms;
//! * [`rest`]: the REST API, and [`web`]: the web client;
//! * [`settings`], [`limits`], [`counters`], [`uptime`], [`heartbeat`] (timers), [`send_tracer`] (tracing): what all
//!   sockets share.
//!
//! Modules import each other in one direction only, which `node/tests/repository/modules.rs` checks.
//!
//! ```text
//!   accept ─ TLS ─ HTTP ─┬─ router (REST, web client)
//!                        └─ upgrade ─▶ session ──open, send, …──▶ actors
//!                                       ▲   │ flush                 │ push
//!                                  read │   ▼                       ▼
//!                                       socket ◀──────────────── outbox
//! ```

pub mod auth;
pub mod counters;
pub mod digest;
#[cfg(test)]
mod fakes;
pub mod file_service;
pub mod frames;
pub mod gateway;
mod heartbeat;
pub mod key_service;
pub mod limits;
pub mod listener;
pub mod mail;
pub mod outbox;
mod request;
pub mod rest;
mod send_tracer;
mod send_window;
pub mod session;
pub mod settings;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod stored_documents;
mod stream;
pub mod tls;
mod uptime;
mod web;
mod web_socket;

pub use auth::Identifier;
pub use counters::Counters;
pub use frames::Frames;
pub use gateway::{Gateway, GatewayParts, GatewayStartError};
pub use request::ClientAddress;
pub use session::Meter;
pub use settings::{ProxyHeader, SocketSettings, TlsFiles};
