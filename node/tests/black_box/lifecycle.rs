//! Start, stop, TLS.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::{fs::PermissionsExt, net::UnixDatagram},
    time::Duration,
};

use client::{
    Rest,
    net::{Server as Address, Socket},
    rest::HttpMethod,
};
use protocol::{
    ClientFrame, CloseCode, Encoding, ServerFrame,
    client::{Identify, Ping},
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{PASSWORD, PATIENCE, POLL, Server, end, frame, frame_that, socket, within};

/// Time after which a stopping server ends whatever is still running. Without such leftovers, a busy machine needs less, too.
const FORCED_STOP: Duration = Duration::from_secs(10);

#[tokio::test]
async fn a_server_is_ready_when_it_says_so_and_ends_in_time() {
    let mut server = Server::start(&[]);
    assert!(is_ready(&server).await);
    server.signal("TERM");
    let (status, took) = server.ended().await;
    assert_eq!(status.code(), Some(0), "{}", server.log());
    assert!(took < FORCED_STOP, "{took:?}");
    assert!(!server.data().join("admin.sock").exists(), "the admin socket is left behind");
}

#[tokio::test]
async fn a_service_manager_learns_when_the_server_is_ready_and_when_it_stops() {
    let mut server = Server::prepare(&[]);
    let path = server.folder().join("notify");
    let manager = UnixDatagram::bind(&path).unwrap();
    manager.set_read_timeout(Some(PATIENCE)).unwrap();
    let told = || {
        let mut text = [0; 64];
        let length = manager.recv(&mut text).unwrap();
        String::from_utf8(text[..length].to_vec()).unwrap()
    };
    server.set_variable("NOTIFY_SOCKET", path.to_str().unwrap());
    server.run();
    assert_eq!(told(), "READY=1");
    server.signal("INT");
    assert_eq!(told(), "STOPPING=1");
    assert_eq!(server.ended().await.0.code(), Some(0));
}

#[tokio::test]
async fn a_command_tells_whether_the_server_is_ready() {
    let mut server = Server::prepare(&[("LISTEN__STOP_DELAY_S", "600")]);
    assert!(server.error(&["health"], "").contains("no server is listening"));
    server.run();
    assert!(server.output(&["health"], "").status.success());
    server.signal("TERM");
    within("the end of readiness", async {
        while server.output(&["health"], "").status.success() {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    assert!(server.error(&["health"], "").contains("not ready"));
}

#[tokio::test]
async fn clients_are_told_to_reconnect_before_a_server_stops() {
    let mut server = Server::start(&[]);
    let alice = server.user("alice").await;
    let (mut socket, _) = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    server.signal("INT");
    let (code, told) = end(&mut socket).await;
    assert_eq!(code, Some(CloseCode::GoingAway.code()));
    let goodbye =
        told.iter().any(|frame| matches!(frame, ServerFrame::Goodbye(goodbye) if goodbye.reconnect));
    assert!(goodbye, "{told:?}");
    let (status, took) = server.ended().await;
    assert_eq!(status.code(), Some(0));
    assert!(took < FORCED_STOP, "{took:?}");
    server.assert_quiet(&[alice]);
}

/// Whether the server reports to load balancers that it is ready.
async fn is_ready(server: &Server) -> bool {
    server.rest().call(HttpMethod::GET, "/healthz/ready", None).await.unwrap().status == 200
}

#[tokio::test]
async fn a_terminated_server_is_not_ready_but_open_until_load_balancers_have_noticed() {
    let mut server = Server::start(&[("LISTEN__STOP_DELAY_S", "600")]);
    let alice = server.user("alice").await;
    let (mut earlier, _) = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    server.signal("TERM");
    within("the end of readiness", async {
        while is_ready(&server).await {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    alice.create_room("late").await.unwrap();
    let mut kept = server.address().connect().await.unwrap();
    kept.write_all(b"GET /v1/gateway HTTP/1.1\r\nhost: test\r\n\r\n").await.unwrap();
    let mut answer = String::new();
    kept.read_to_string(&mut answer).await.unwrap();
    assert!(answer.contains("connection: close"), "the next request may go to another server: {answer}");
    let (mut late, _) = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    for socket in [&mut earlier, &mut late] {
        socket.send(&ClientFrame::Ping(Ping { id: Some(7) })).await.unwrap();
        frame_that(socket, |frame| matches!(frame, ServerFrame::Pong(_)).then_some(())).await;
    }
    server.signal("TERM");
    assert_eq!(server.ended().await.0.code(), Some(0));
}

#[tokio::test]
async fn an_interrupted_server_does_not_wait_for_load_balancers() {
    let mut server = Server::start(&[("LISTEN__STOP_DELAY_S", "600")]);
    server.signal("INT");
    assert_eq!(server.ended().await.0.code(), Some(0));
    assert!(!server.log().contains("another signal: ending at once"));
}

#[tokio::test]
async fn a_second_signal_ends_a_server_at_once() {
    let mut server = Server::start(&[]);
    let alice = server.user("alice").await;
    // A client that never closes its socket delays a graceful stop.
    let _socket = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    // Both signals arrive while the process is suspended, so that it can't stop between them.
    ["STOP", "TERM", "INT", "CONT"].into_iter().for_each(|signal| server.signal(signal));
    assert_eq!(server.ended().await.0.code(), Some(0));
    let log = server.log();
    assert!(log.contains("another signal: ending at once"), "{log}");
}

#[tokio::test]
async fn messages_are_still_there_after_a_restart() {
    let mut server = Server::start(&[]);
    let alice = server.user("alice").await;
    let room = alice.create_room("kept").await.unwrap();
    let before = alice.log(room).await.unwrap();
    server.signal("TERM");
    server.ended().await;
    server.run();
    assert_eq!(alice.log(room).await.unwrap(), before);
    assert!(server.rest().sign_in("alice", PASSWORD).await.is_ok());
}

#[test]
fn a_second_server_on_the_same_folder_is_refused() {
    let server = Server::start(&[]);
    let folder = server.data().display().to_string();
    let second = Server::prepare(&[("STORE__FOLDER", &folder)]);
    let error = second.error(&["serve"], "");
    assert!(error.contains("store.folder") && error.contains(&folder) && error.contains("in use"), "{error}");
}

#[test]
fn a_folder_that_can_not_be_written_is_refused() {
    let server = Server::prepare(&[]);
    // A file in place of its parent: not even root can create the folder.
    let file = server.write_file("occupied", "");
    let folder = file.join("data").display().to_string();
    let error = Server::prepare(&[("STORE__FOLDER", &folder)]).error(&["serve"], "");
    assert!(error.contains("store.folder") && error.contains(&folder), "{error}");
}

#[test]
fn an_address_in_use_is_refused() {
    let server = Server::start(&[]);
    let (_, address) = server.url().split_once("//").unwrap();
    let error = Server::prepare(&[("LISTEN__ADDRESS", address)]).error(&["serve"], "");
    assert!(error.contains(address), "{error}");
    assert_eq!(error.matches("os error").count(), 1, "{error}");
}

#[test]
fn an_open_address_without_encryption_is_refused() {
    let server = Server::prepare(&[("LISTEN__ADDRESS", "0.0.0.0:0")]);
    let error = server.error(&["serve"], "");
    assert!(error.contains("listen.address is 0.0.0.0:0") && error.contains("listen.certificate"), "{error}");
    assert!(!server.data().exists(), "nothing is opened before the configuration is good");
}

#[test]
fn a_wrong_log_level_is_refused() {
    let error = Server::prepare(&[("LOG__LEVEL", "loud=very")]).error(&["serve"], "");
    assert!(error.contains("log.level is \"loud=very\""), "{error}");
}

#[test]
fn a_configuration_is_printed_and_checked() {
    let server = Server::prepare(&[]);
    let printed = server.output(&["config"], "");
    assert!(printed.status.success());
    let file = server.write_file("whole.toml", &String::from_utf8(printed.stdout).unwrap());
    assert!(server.output(&["check-config", file.to_str().unwrap()], "").status.success());
    let file = server.write_file("wrong.toml", "[rooms]\nidle_seconds = 5\n");
    let error = server.error(&["check-config", file.to_str().unwrap()], "");
    assert!(error.contains("rooms.idle_seconds") && error.contains("idle_s"), "{error}");
}

#[tokio::test]
async fn a_server_speaks_tls_with_the_certificate_it_is_given() {
    let certified = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let (certificate, key) = (folder.path().join("chain.pem"), folder.path().join("key.pem"));
    fs::write(&certificate, certified.cert.pem()).unwrap();
    fs::write(&key, certified.signing_key.serialize_pem()).unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    // With TLS, an address that others can reach is allowed.
    let server = Server::start(&[
        ("LISTEN__ADDRESS", "0.0.0.0:0"),
        ("LISTEN__CERTIFICATE", certificate.to_str().unwrap()),
        ("LISTEN__KEY", key.to_str().unwrap()),
        ("AUTH__REGISTRATION", "open"),
    ]);
    let address = Address::at_tls(server.url(), &certificate).unwrap();
    let alice = Rest::new(address.clone()).register("alice", PASSWORD).await.unwrap();
    let mut socket = Socket::connect(&address, Encoding::Json, "").await.unwrap();
    let token = Some(alice.session().access_token.clone());
    let identify = Identify { token, ..Identify::default() };
    socket.send(&ClientFrame::Identify(Box::new(identify))).await.unwrap();
    assert!(matches!(frame(&mut socket).await, ServerFrame::Welcome(_)));
    let plain = Address::at(&server.url().replace("https://", "http://")).unwrap();
    let answer = within("the end", Rest::new(plain).sign_in("alice", PASSWORD)).await;
    assert!(answer.is_err(), "plain HTTP on the TLS port is not answered");
    server.assert_quiet(&[alice]);
}
