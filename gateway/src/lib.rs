//! The listener and the WebSockets, with authentication and limits. Other requests go to the router of the REST API, which is the crate
//! in `rest/`. It knows no database driver and no cluster.
//!
//! In reading order:
//!
//! * [`gateway`]: starts and stops everything;
//! * [`listener`]: accepts connections, speaks TLS ([`tls`]) and HTTP, and tells upgrades from other requests;
//!   [`request`]: what it tells the router; [`proxies`]: who may name a client's IP address;
//! * [`session`]: one WebSocket, from `identify` to its close;
//! * [`view`]: the finished items of a client that lets the server keep its state;
//! * [`outbox`]: the write half of a socket, which the actors write to directly; [`stream`]: the read half, under [`web_socket`];
//! * [`send_window`]: the sends that no room has answered yet;
//! * [`frames`]: encodes frames for sockets;
//! * [`rest_views`]: what it sends in the forms of the REST API; [`origins`]: the pages that may use the server;
//! * [`admission`]: the queues in which new sessions and `GET` requests wait for the database;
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

pub mod admission;
pub mod counters;
pub mod frames;
pub mod gateway;
mod heartbeat;
pub mod limits;
pub mod listener;
pub mod origins;
pub mod outbox;
pub mod proxies;
pub mod request;
pub mod rest_views;
mod send_tracer;
mod send_window;
pub mod session;
pub mod settings;
#[cfg(test)]
mod simulation;
mod stream;
pub mod tls;
mod uptime;
mod view;
mod web_socket;

pub use counters::Counters;
pub use frames::Frames;
pub use gateway::{Gateway, GatewayParts, GatewayStartError};
pub use proxies::TrustedProxy;
pub use request::ClientAddress;
pub use rest_views::RestViews;
pub use session::Meter;
pub use settings::{ProxyHeader, SocketSettings, TlsFiles};
