//! The real program, seen from outside: by its clients, its operators and its attackers.
//!
//! * [`crash`]: killed at random moments under load, it loses, doubles and reorders nothing that was acknowledged;
//! * [`sends`]: what writer ids and counters mean;
//! * [`overload`]: the order in which a server sheds load;
//! * [`stopped`]: a client that reads nothing while 100 MB pass;
//! * [`invalid_input`]: input that no correct client sends;
//! * [`lifecycle`]: start, stop, TLS; [`start`]: with few open files, and before the database;
//! * [`mail`]: confirming an e-mail address and resetting a password;
//! * [`proxies`]: nginx, HAProxy and Caddy in front of a server;
//! * [`backup`]: a copy of a server in use, and a server from that copy;
//! * [`copy_store`]: moving from SQLite into a database;
//! * [`files`]: people upload, open and delete files;
//! * [`push`]: notifications for people who are not connected;
//! * [`registration`]: who can create an account, and host names;
//! * [`released`]: data folders of released servers;
//! * [`terminal`]: the commands for scripts;
//! * [`traces`]: the spans of a message, from its sender to its receivers;
//! * [`admin`]: admin commands;
//! * [`retention`]: deleting old messages and erasing users;
//! * [`clocks`]: a clock that is set back, or far ahead;
//! * [`support`]: what these tests share with those of clusters.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

mod admin;
mod backup;
mod clocks;
mod copy_store;
mod crash;
mod files;
mod invalid_input;
mod lifecycle;
mod mail;
mod overload;
mod proxies;
mod push;
mod registration;
mod released;
mod retention;
mod sends;
mod start;
mod stopped;
#[path = "../support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the tests of clusters use the rest")]
mod support;
#[cfg(feature = "terminal")]
mod terminal;
mod traces;
