//! What a server finds at its start: a low limit of open files, a database that is not there yet.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::Path,
};

use client::net::Socket;
use protocol::Encoding;
use rookery_test_cassandra::shared;
use rookery_test_support::relay::Relay;
use tokio::task::spawn_blocking;

use crate::support::{HIGH_LIMITS, PATIENCE, Server, free_port, until, within};

const WAITING: &str = "waiting for the database";

#[tokio::test]
async fn a_server_takes_more_connections_than_its_soft_limit_of_open_files() {
    let mut server = Server::prepare(HIGH_LIMITS);
    // The shell takes the command for the name of a script.
    server.write_file("serve", &format!("ulimit -Sn 64 && exec '{}' serve", env!("CARGO_BIN_EXE_rookery")));
    server.set_program(Path::new("/bin/sh"));
    server.run();
    let (address, mut sockets) = (server.address(), Vec::new());
    for _ in 0..100 {
        sockets.push(within("a connection", Socket::connect(&address, Encoding::Json, "")).await.unwrap());
    }
    let log = server.log();
    assert!(
        log.lines().any(|line| line.contains("limit of open files") && line.contains(r#""before":64"#)),
        "{log}"
    );
}

/// A server whose database is at this address, where nothing listens.
fn without_database(address: SocketAddr) -> Server {
    let address = address.to_string();
    Server::prepare(&[
        ("STORE__KIND", "scylla"),
        ("SCYLLA__CONTACT_POINTS", &address),
        ("SCYLLA__KEYSPACE", "late"),
    ])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_waits_for_a_database_that_starts_later() {
    let database = spawn_blocking(shared).await.unwrap().unwrap().contact_points()[0];
    // The driver asks the database for its address, and keeps the port.
    let relay = SocketAddr::new(database.ip(), free_port());
    let mut server = without_database(relay);
    let mut migrate = server.command(&["migrate"]);
    migrate.env("ROOKERY__SCYLLA__CONTACT_POINTS", database.to_string());
    assert!(spawn_blocking(move || migrate.output()).await.unwrap().unwrap().status.success());

    let lines = server.spawn();
    until("a second attempt", || server.log().matches(WAITING).count() >= 2).await;
    let _relay = Relay::to(relay, database).unwrap();
    let line = spawn_blocking(move || lines.recv_timeout(PATIENCE)).await.unwrap();
    assert!(line.is_ok_and(|line| line.starts_with("Rookery is at ")), "{}", server.log());
}

#[tokio::test]
async fn a_server_that_waits_for_its_database_stops_on_a_signal() {
    let mut server = without_database((Ipv4Addr::LOCALHOST, free_port()).into());
    let _lines = server.spawn();
    until("an attempt", || server.log().contains(WAITING)).await;
    server.signal("TERM");
    assert!(server.ended().await.0.success(), "{}", server.log());
}

/// By default, systemd leaves a service stopped after five starts within 10 s.
#[test]
fn systemd_never_gives_up_starting_the_server() {
    let unit = include_str!("../../../deploy/systemd/rookery.service");
    let has = |section: &str, setting: &str| {
        let lines = unit.lines().skip_while(|line| *line != section).skip(1);
        lines.take_while(|line| !line.starts_with('[')).any(|line| line == setting)
    };
    assert!(has("[Unit]", "StartLimitIntervalSec=0"), "systemd ignores it in other sections");
    assert!(has("[Service]", "Restart=on-failure"));
}
