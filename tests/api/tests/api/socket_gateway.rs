//! The door: who is let in, from where, and how it closes.

use std::{sync::Arc, time::Duration};

use rookery_gateway::{SocketSettings, TlsFiles};
use rustls::pki_types::{CertificateDer, ServerName, pem::PemObject};
use serde_json::json;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::timeout,
};
use tokio_tungstenite::client_async;

use crate::support::{
    PATIENCE, eventually,
    socket::{SocketClient, server, server_with, settings, user},
};

/// Says these bytes on a connection of its own, and gives everything that is answered.
async fn raw(address: std::net::SocketAddr, request: &str) -> String {
    let mut socket = TcpStream::connect(address).await.unwrap();
    socket.write_all(request.as_bytes()).await.unwrap();
    let mut answer = Vec::new();
    // A reset after the answer is an end like any other.
    let _ = timeout(PATIENCE, socket.read_to_end(&mut answer)).await.expect("the connection ends in time");
    String::from_utf8_lossy(&answer).into_owned()
}

#[tokio::test]
async fn the_router_answers_everything_but_websockets() {
    let server = server().await;
    let answer = raw(server.address(), "GET /whoami HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 200") && answer.ends_with("127.0.0.1"), "{answer}");
    assert!(!answer.contains("strict-transport-security"), "without TLS: {answer}");
    let answer =
        raw(server.address(), "GET /v1/socket HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 400"), "{answer}");
}

#[tokio::test]
async fn a_trusted_proxy_names_the_clients_address() {
    let request =
        "GET /whoami HTTP/1.1\r\nhost: a\r\nx-forwarded-for: 192.0.2.9\r\nconnection: close\r\n\r\n";
    let strict = server().await;
    assert!(raw(strict.address(), request).await.ends_with("127.0.0.1"));
    let proxies = vec!["127.0.0.0/8".parse().unwrap()];
    let behind = server_with(SocketSettings { trusted_proxies: proxies, ..settings() }).await;
    assert!(raw(behind.address(), request).await.ends_with("192.0.2.9"));
}

#[tokio::test]
async fn pages_of_other_origins_are_refused() {
    let server =
        server_with(SocketSettings { origins: vec!["https://app.example".into()], ..settings() }).await;
    let own = format!("http://{}", server.address());
    for (origin, status) in
        [("https://app.example", 101), (own.as_str(), 101), ("null", 403), ("https://evil.example", 403)]
    {
        assert_eq!(server.status(server.request(&[("origin", origin)])).await, status, "{origin}");
    }
    assert_eq!(server.gateway.counters().upgrades_refused.get(), 2);
}

#[tokio::test]
async fn the_host_of_files_has_nothing_but_files() {
    let apart = SocketSettings { files_host: Some("files.test".into()), ..settings() };
    let server = server_with(apart).await;
    let status = async |host: &str, path: &str| {
        let request = format!("GET {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n");
        raw(server.address(), &request).await.split(' ').nth(1).unwrap().to_owned()
    };
    for host in ["files.test", "FILES.test:8443"] {
        assert_eq!(status(host, "/v1/files/token/a.png").await, "200", "{host}");
        for path in ["/", "/whoami", "/v1/files", "/v1/socket"] {
            assert_eq!(status(host, path).await, "404", "{host}{path}");
        }
    }
    assert_eq!(server.status(server.request(&[])).await, 101, "the server itself");
    assert_eq!(status("chat.test", "/whoami").await, "200");
    assert_eq!(status("chat.test", "/v1/files/token/a.png").await, "200", "addresses without a host name");
}

#[tokio::test]
async fn headers_have_a_size_and_a_deadline() {
    let header_timeout = Duration::from_millis(200);
    let server = server_with(SocketSettings { header_timeout, ..settings() }).await;
    let long = format!("GET /whoami HTTP/1.1\r\nhost: a\r\nx: {}\r\n\r\n", "x".repeat(33_000));
    assert!(raw(server.address(), &long).await.starts_with("HTTP/1.1 431"));
    let unfinished = raw(server.address(), "GET /whoami HTTP/1.1\r\nhost:").await;
    assert!(unfinished.is_empty() || unfinished.starts_with("HTTP/1.1 408"), "{unfinished}");
    assert_closes(&mut TcpStream::connect(server.address()).await.unwrap()).await;
}

#[tokio::test]
async fn large_cookies_of_other_applications_are_no_obstacle() {
    let (server, cookie) = (server().await, format!("other={}", "x".repeat(30_000)));
    let request = format!("GET /whoami HTTP/1.1\r\nhost: a\r\ncookie: {cookie}\r\nconnection: close\r\n\r\n");
    assert!(raw(server.address(), &request).await.starts_with("HTTP/1.1 200"));
    assert_eq!(server.status(server.request(&[("cookie", &cookie)])).await, 101);
}

/// Sends a request, reads its response, and leaves the connection open.
async fn ask_on(socket: &mut TcpStream) {
    socket.write_all(b"GET /whoami HTTP/1.1\r\nhost: a\r\n\r\n").await.unwrap();
    let mut answer = Vec::new();
    while !answer.ends_with(b"127.0.0.1") {
        assert_ne!(timeout(PATIENCE, socket.read_buf(&mut answer)).await.unwrap().unwrap(), 0);
    }
}

async fn used_connection(address: std::net::SocketAddr) -> TcpStream {
    let mut socket = TcpStream::connect(address).await.unwrap();
    ask_on(&mut socket).await;
    socket
}

async fn assert_closes(socket: &mut TcpStream) {
    let _ = timeout(PATIENCE, socket.read_to_end(&mut Vec::new())).await.expect("the connection ends");
}

/// A long pause between requests, and a short time for headers.
fn patient() -> SocketSettings {
    SocketSettings { header_timeout: Duration::from_millis(500), keep_alive: PATIENCE * 10, ..settings() }
}

#[tokio::test]
async fn an_idle_connection_outlasts_the_deadline_for_headers_but_not_a_stop() {
    let server = server_with(patient()).await;
    let mut idle = used_connection(server.address()).await;
    let mut slow = used_connection(server.address()).await;
    // Its end shows that the deadline has passed.
    assert_closes(&mut TcpStream::connect(server.address()).await.unwrap()).await;
    slow.write_all(b"GET /who").await.unwrap();
    assert_closes(&mut slow).await;
    ask_on(&mut idle).await;
    timeout(PATIENCE, server.gateway.stop(PATIENCE * 10)).await.expect("the stop does not wait");
    assert_closes(&mut idle).await;
}

#[tokio::test]
async fn an_idle_connection_ends_after_its_time() {
    let server = server_with(SocketSettings { keep_alive: Duration::from_millis(700), ..patient() }).await;
    assert_closes(&mut used_connection(server.address()).await).await;
}

#[tokio::test]
async fn idle_connections_make_room_unless_they_are_a_proxy_s() {
    for crowded in [
        SocketSettings { max_connections_per_address: 1, ..patient() },
        SocketSettings { max_connections: 1, ..patient() },
    ] {
        let server = server_with(crowded).await;
        assert_closes(&mut used_connection(server.address()).await).await;
    }
    let trusted_proxies = vec!["127.0.0.1".parse().unwrap()];
    let server = server_with(SocketSettings { max_connections: 2, trusted_proxies, ..patient() }).await;
    let mut idle = used_connection(server.address()).await;
    assert_closes(&mut TcpStream::connect(server.address()).await.unwrap()).await;
    ask_on(&mut idle).await;
}

#[tokio::test]
async fn an_address_has_a_maximum_number_of_open_connections() {
    let server = server_with(SocketSettings { max_connections_per_address: 2, ..settings() }).await;
    let first = server.client(1).await;
    let _second = server.client(2).await;
    let turned_away = raw(server.address(), "GET /whoami HTTP/1.1\r\nhost: a\r\n\r\n").await;
    assert!(turned_away.starts_with("HTTP/1.1 429") && turned_away.contains("\r\nretry-after: 10\r\n"));
    assert!(turned_away.contains(r#""code":"rate_limited""#), "{turned_away}");
    assert_eq!(server.status(server.request(&[])).await, 429);
    assert_eq!(server.gateway.counters().turned_away.get(), 2);
    drop(first);
    eventually("it is given back", || server.gateway.counters().connections.get() == 1).await;
    server.client(1).await;
}

#[tokio::test]
async fn a_full_server_says_so() {
    let server = server_with(SocketSettings { max_connections: 1, ..settings() }).await;
    let _client = server.client(1).await;
    assert_eq!(server.status(server.request(&[])).await, 503);
}

#[tokio::test]
async fn a_stop_sends_goodbye_with_the_time_to_reconnect() {
    let server = server().await;
    let mut clients = Vec::new();
    for number in 1..=4 {
        clients.push(server.client(number).await);
    }
    let mut stranger = server.connect().await;
    let address = server.address();
    let counters = server.gateway.counters();
    let stopping = tokio::spawn(server.gateway.stop(PATIENCE));
    let mut times = Vec::new();
    for client in &mut clients {
        let goodbye = client.receive("goodbye").await;
        assert_eq!((&goodbye["code"], &goodbye["reconnect"]), (&json!(4000), &json!(true)));
        times.push(goodbye["after_ms"].as_u64().unwrap());
        assert_eq!(client.close_code().await, 4000);
    }
    assert_eq!(stranger.close_code().await, 4000);
    times.sort_unstable();
    times.dedup();
    assert_eq!(times.len(), 4, "not all at the same time: {times:?}");
    drop((clients, stranger));
    stopping.await.unwrap();
    assert_eq!((counters.sessions.get(), counters.connections.get()), (0, 0));
    assert!(TcpStream::connect(address).await.is_err());
}

#[tokio::test]
async fn a_client_that_ignores_the_stop_is_disconnected() {
    let server = server_with(SocketSettings { close_timeout: PATIENCE, ..settings() }).await;
    let _client = server.client(1).await;
    let stopping = server.gateway.stop(Duration::from_millis(200));
    timeout(PATIENCE / 2, stopping).await.expect("the stop has a deadline");
}

#[tokio::test]
async fn over_tls_everything_is_the_same() {
    let folder = tempfile::tempdir().unwrap();
    let pair = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
    let files =
        TlsFiles { certificate: folder.path().join("certificate.pem"), key: folder.path().join("key.pem") };
    std::fs::write(&files.certificate, pair.cert.pem()).unwrap();
    std::fs::write(&files.key, pair.signing_key.serialize_pem()).unwrap();
    let certificate = CertificateDer::from_pem_file(&files.certificate).unwrap();
    let tls_handshake = Duration::from_millis(300);
    let server = server_with(SocketSettings { tls: Some(files), tls_handshake, ..settings() }).await;
    server.create_room(1, &[2]).await;
    assert_eq!(raw(server.address(), "").await, "", "a handshake has a deadline");

    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate).unwrap();
    let provider = operator_files::crypto_provider();
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
    let socket = TcpStream::connect(server.address()).await.unwrap();
    let mut stream = connector.connect(ServerName::try_from("localhost").unwrap(), socket).await.unwrap();
    stream.write_all(b"GET /whoami HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n").await.unwrap();
    let mut answer = Vec::new();
    let _ = timeout(PATIENCE, stream.read_to_end(&mut answer)).await.expect("the connection ends in time");
    let answer = String::from_utf8_lossy(&answer).to_lowercase();
    assert!(answer.contains("\r\nstrict-transport-security: max-age=86400\r\n"), "{answer}");
    let mut clients = Vec::new();
    for number in 1..=2_u128 {
        let socket = TcpStream::connect(server.address()).await.unwrap();
        let name = ServerName::try_from("localhost").unwrap();
        let stream = connector.connect(name, socket).await.unwrap();
        let (socket, _) = client_async("wss://localhost/v1/socket", stream).await.unwrap();
        let mut client = SocketClient::new(socket, number);
        client.send_frame(json!({ "type": "identify", "token": number.to_string() })).await;
        assert_eq!(client.next().await["user"], json!(user(number)));
        client.open(1, Some(3)).await;
        clients.push(client);
    }
    let [alice, bob] = &mut clients[..] else { unreachable!("two were made") };
    let text = "x".repeat(15_000);
    for n in 1..=40 {
        alice.send_message(1, n, &text).await;
        alice.receive("ack").await;
    }
    assert_eq!(bob.entries_upto(43).await, (4..=43).collect::<Vec<_>>());
    let stopping = tokio::spawn(server.gateway.stop(PATIENCE));
    assert_eq!(alice.close_code().await, 4000);
    assert_eq!(bob.close_code().await, 4000);
    drop(clients);
    stopping.await.unwrap();
}
