//! Signals that don't stop a server, renewed certificates, and a log that nobody reads.

use std::{
    fs::{self, OpenOptions},
    io::{ErrorKind, Read, Write},
    os::{fd::OwnedFd, unix::net::UnixStream},
    path::Path,
    process::{Child, Stdio},
};

use client::{Rest, net::Server as Address, rest::HttpMethod};
use rcgen::{KeyPair, PKCS_ED25519};

use crate::support::{PASSWORD, PATIENCE, POLL, Server, free_port, until, windows_text, within};

/// Writes a new certificate and its key as a Windows editor does; gives an address that trusts only this certificate.
fn renew(folder: &Path, url: &str) -> Address {
    let pair = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    fs::write(folder.join("chain.pem"), windows_text::utf8(&pair.cert.pem())).unwrap();
    fs::write(folder.join("key.pem"), windows_text::utf16(&pair.signing_key.serialize_pem())).unwrap();
    fs::write(folder.join("trusted.pem"), pair.cert.pem()).unwrap();
    Address::at_tls(url, &folder.join("trusted.pem")).unwrap()
}

#[tokio::test]
async fn sighup_reads_certificates_and_keys_again_and_other_signals_are_logged() {
    let mut server = Server::prepare(&[
        ("LISTEN__CERTIFICATE", "chain.pem"),
        ("LISTEN__KEY", "key.pem"),
        ("AUTH__SIGNING_KEY_FILES", "signing.pem"),
        ("AUTH__SEAL_SECRET_FILE", "seal"),
    ]);
    server.write_file("seal", &"0123456789abcdef".repeat(4));
    let folder = server.folder();
    let renew_signing_key = || {
        let key = KeyPair::generate_for(&PKCS_ED25519).unwrap().serialize_pem();
        fs::write(folder.join("signing.pem"), windows_text::utf16(&key)).unwrap();
    };
    let public_keys = async |address: Address| {
        Rest::new(address).call(HttpMethod::GET, "/.well-known/jwks.json", None).await.unwrap().body
    };
    renew(&folder, "https://127.0.0.1");
    renew_signing_key();
    server.run();
    let before = public_keys(Address::at_tls(server.url(), &folder.join("trusted.pem")).unwrap()).await;

    let renewed = renew(&folder, server.url());
    renew_signing_key();
    server.signal("HUP");
    until("the reload", || server.log().contains("SIGHUP: ")).await;
    assert_ne!(public_keys(renewed.clone()).await, before);

    server.write_file("chain.pem", "");
    server.signal("HUP");
    until("the reload", || server.log().matches("SIGHUP: ").count() == 2).await;
    assert!(server.log().contains("chain.pem: holds no certificate: the file is empty"), "{}", server.log());
    server.signal("XFSZ");
    for name in ["USR1", "USR2", "ALRM"] {
        server.signal(name);
        until(name, || server.log().contains(&format!("SIG{name}"))).await;
    }
    Rest::new(renewed).register("alice", PASSWORD).await.unwrap();
}

#[test]
fn systemd_reloads_with_sighup() {
    let unit = include_str!("../../../deploy/systemd/rookery.service");
    assert!(unit.lines().any(|line| line == "ExecReload=/bin/sh -c 'kill -HUP ${MAINPID}'"));
}

#[tokio::test]
async fn warning_means_warn() {
    let server = Server::start(&[("LOG__LEVEL", "warning")]);
    server.signal("USR1");
    until("a warning", || server.log().contains("SIGUSR1")).await;
    assert!(!server.log().contains("\"INFO\"") && !server.log().contains("log.level"), "{}", server.log());
}

/// A server whose standard output and standard error a test chooses. Killed when dropped.
struct Redirected {
    child: Child,
    clients: Rest,
    admin: Rest,
    _files: Server,
}

impl Redirected {
    async fn start(output: OwnedFd) -> Self {
        let [listen, admin] = [free_port(), free_port()].map(|port| format!("127.0.0.1:{port}"));
        let files = Server::prepare(&[("LISTEN__ADDRESS", &listen), ("ADMIN__LISTEN", &admin)]);
        let mut command = files.command(&["serve"]);
        let child = command.stdout(output.try_clone().unwrap()).stderr(Stdio::from(output)).spawn().unwrap();
        let [clients, admin] =
            [listen, admin].map(|address| Rest::new(Address::at(&format!("http://{address}")).unwrap()));
        let server = Self { child, clients, admin, _files: files };
        let ask = || server.admin.call(HttpMethod::GET, "/healthz/ready", None);
        within("the start", async {
            while !ask().await.is_ok_and(|answer| answer.status == 200) {
                tokio::time::sleep(POLL).await;
            }
        })
        .await;
        server
    }

    async fn stop(&mut self) {
        let process = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(process, rustix::process::Signal::TERM).unwrap();
        until("the end", || self.child.try_wait().unwrap().is_some()).await;
        assert!(self.child.wait().unwrap().success());
    }
}

impl Drop for Redirected {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[tokio::test]
async fn a_closed_pipe_or_a_full_disk_costs_only_log_lines() {
    let closed = std::io::pipe().unwrap().1;
    let full = OpenOptions::new().write(true).open("/dev/full").unwrap();
    for output in [OwnedFd::from(closed), OwnedFd::from(full)] {
        let mut server = Redirected::start(output).await;
        server.clients.register("alice", PASSWORD).await.unwrap();
        let metrics = server.admin.call(HttpMethod::GET, "/metrics", None).await.unwrap().body;
        let mut lines = metrics.as_str().unwrap().lines();
        let dropped = lines.find_map(|line| line.strip_prefix("rookery_log_lines_dropped_total ")).unwrap();
        assert_ne!(dropped, "0");
        server.stop().await;
    }
}

#[tokio::test]
async fn a_stalled_reader_stops_neither_the_server_nor_its_end() {
    let (_reader, mut writer) = UnixStream::pair().unwrap();
    writer.set_nonblocking(true).unwrap();
    let full = std::iter::repeat_with(|| writer.write(b"\n")).find_map(Result::err).unwrap();
    assert_eq!(full.kind(), ErrorKind::WouldBlock);
    writer.set_nonblocking(false).unwrap();
    let mut server = Redirected::start(writer.into()).await;
    server.clients.register("alice", PASSWORD).await.unwrap();
    server.stop().await;
}

#[tokio::test]
async fn a_working_reader_gets_the_last_lines() {
    let (mut reader, writer) = UnixStream::pair().unwrap();
    reader.set_read_timeout(Some(PATIENCE)).unwrap();
    Redirected::start(writer.into()).await.stop().await;
    let mut text = String::new();
    reader.read_to_string(&mut text).unwrap();
    assert!(text.contains("Rookery is at ") && text.contains("\"message\":\"stopped\""), "{text}");
}
