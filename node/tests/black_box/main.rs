//! The real program, seen from outside: by its clients, its operators and its attackers.
//!
//! * [`crash`]: killed at random moments under load, it loses, doubles and reorders nothing that was acknowledged;
//! * [`sends`]: what writer ids and counters mean; [`view`]: the items that the server keeps current for a client;
//! * [`costs`]: requests to the database for what a web client does;
//! * [`overload`]: the order in which a server sheds load;
//! * [`stopped`]: a client that reads nothing while 100 MB pass;
//! * [`invalid_input`]: input that no correct client sends;
//! * [`lifecycle`]: start, stop, TLS; [`start`]: with few open files, and before the database;
//! * [`signals`]: reloading, and a log that nobody reads; [`server_files`]: encodings, owners and paths;
//! * [`configuration`]: what `check-config` accepts, a server starts with and obeys;
//! * [`mail`]: confirming an e-mail address and resetting a password;
//! * [`erased_names`]: names of erased users in group conversations;
//! * [`proxies`]: nginx, HAProxy and Caddy in front of a server;
//! * [`backup`]: a copy of a server in use, and a server from that copy; [`manual`]: the commands for that, as they are documented;
//! * [`scheduled_backups`]: those that a server makes by itself; [`pipes`]: backups and archives without files;
//! * [`revocations`]: what a restore repeats although the backup shows no difference in an account or a member;
//! * [`copy_store`]: moving from SQLite into a database;
//! * [`import`]: history moves in and out;
//! * [`files`]: people upload, open and delete files;
//! * [`push`]: notifications for people who are not connected;
//! * [`encrypted_rooms`]: what the server has of them, and what they outlast;
//! * [`registration`]: who can create an account, and host names;
//! * [`released`]: data folders of released servers;
//! * [`rust_sdk`]: bots, and the examples in its README; [`encrypted_clients`]: the same SDK in encrypted rooms;
//! * [`webhooks`]: Alertmanager, a flood, and deliveries through kills;
//! * [`bots`]: a bot that is killed at random moments answers each message exactly once;
//! * [`streamed`]: messages that grow, on the Rust SDK;
//! * [`terminal`]: the commands for scripts;
//! * [`traces`]: the spans of a message, from its sender to its receivers;
//! * [`admin`]: admin commands; [`diagnostics`]: those about sockets, memory and deleted rooms;
//! * [`administrators`]: the setup link, their commands, and the health of a server;
//! * [`retention`]: deleting old messages and erasing users;
//! * [`clocks`]: a clock that is set back, or far ahead;
//! * [`support`]: what these tests share with those of clusters.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

mod admin;
mod administrators;
mod backup;
mod bots;
mod clocks;
mod configuration;
mod copy_store;
mod costs;
mod crash;
mod diagnostics;
mod encrypted_clients;
mod encrypted_rooms;
mod erased_names;
mod files;
mod import;
mod invalid_input;
mod lifecycle;
mod mail;
mod manual;
mod overload;
mod pipes;
mod proxies;
mod push;
mod registration;
mod released;
mod restore;
mod retention;
mod rust_sdk;
mod scheduled_backups;
mod sends;
mod server_files;
mod signals;
mod start;
mod stopped;
mod streamed;
#[path = "../support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the tests of clusters use the rest")]
mod support;
#[cfg(feature = "terminal")]
mod terminal;
mod traces;
mod view;
mod webhooks;
