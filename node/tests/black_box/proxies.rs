//! The reverse proxies of `deploy/proxy/`, with the configuration that operators copy.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::Duration,
};

use client::{
    Client, Rest,
    net::{Received, Server as Address},
    record::Outcome,
};
use protocol::{Body, Encoding, Kind, RoomId, WriterId};
use tempfile::TempDir;
use tokio::time::sleep;

use crate::support::{PASSWORD, POLL, Server, check, connect, free_port, socket, within};

/// Instead of the proxies' 90 s for a connection without traffic.
const IDLE: Duration = Duration::from_secs(4);
/// Messages while the proxy reads its configuration again.
const MESSAGES: usize = 200;

/// A proxy that was started with a file of `deploy/proxy/`.
struct Proxy {
    folder: TempDir,
    process: Child,
    reload: Vec<String>,
    port: u16,
}

impl Drop for Proxy {
    fn drop(&mut self) {
        // It ends its own processes.
        let _ = Command::new("kill").args(["-s", "TERM", &self.process.id().to_string()]).status();
        let _ = self.process.wait();
    }
}

/// The file `name`, with every `from` replaced by its `to`. Each has to be there.
fn configuration(name: &str, changes: &[(&str, &str)]) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy/proxy").join(name);
    changes.iter().fold(fs::read_to_string(path).unwrap(), |text, (from, to)| {
        assert!(text.contains(from), "{name} has no {from}");
        text.replace(from, to)
    })
}

impl Proxy {
    /// Writes a certificate and its key for 127.0.0.1, apart and together.
    fn certificate(folder: &Path) -> [PathBuf; 3] {
        let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        let (chain, key) = (made.cert.pem(), made.signing_key.serialize_pem());
        [("chain.pem", chain.clone()), ("key.pem", key.clone()), ("both.pem", chain + &key)].map(
            |(name, text)| {
                let path = folder.join(name);
                fs::write(&path, text).unwrap();
                path
            },
        )
    }

    fn nginx(server: &str) -> Self {
        Self::nginx_at(free_port(), server, &[])
    }

    /// With further changes of the configuration.
    fn nginx_at(port: u16, server: &str, changes: &[(&str, &str)]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let [chain, key, _] = Self::certificate(folder.path()).map(|path| path.display().to_string());
        let (listen, idle) = (format!("listen 127.0.0.1:{port}"), format!("{}s", IDLE.as_secs()));
        let own = [
            ("127.0.0.1:8080", server),
            ("listen 443", &listen),
            ("/etc/ssl/chat.example/chain.pem", &chain),
            ("/etc/ssl/chat.example/key.pem", &key),
            ("chat.example", "127.0.0.1"),
            ("90s", &idle),
        ];
        let site = configuration("nginx.conf", &[&own, changes].concat());
        let at = folder.path().display();
        let whole = format!(
            "daemon off; worker_processes 1; pid {at}/pid; error_log stderr; events {{}}\n\
             http {{ access_log off; client_body_temp_path {at}/body; proxy_temp_path {at}/proxy;\n\
             fastcgi_temp_path {at}/a; uwsgi_temp_path {at}/b; scgi_temp_path {at}/c;\n{site}\n}}"
        );
        fs::write(folder.path().join("nginx.conf"), whole).unwrap();
        let file = format!("{at}/nginx.conf");
        Self::run(folder, port, "nginx", &["-p", ".", "-c", &file], |id| {
            vec!["kill".into(), "-HUP".into(), id]
        })
    }

    fn haproxy(server: &str) -> Self {
        let (folder, port) = (tempfile::tempdir().unwrap(), free_port());
        let [_, _, both] = Self::certificate(folder.path()).map(|path| path.display().to_string());
        let text = configuration(
            "haproxy.cfg",
            &[
                ("127.0.0.1:8080", server),
                ("bind :443", &format!("bind 127.0.0.1:{port}")),
                ("/etc/ssl/chat.example/chain-and-key.pem", &both),
                ("90s", &format!("{}s", IDLE.as_secs())),
            ],
        );
        fs::write(folder.path().join("haproxy.cfg"), text).unwrap();
        Self::run(folder, port, "haproxy", &["-W", "-f", "haproxy.cfg"], |id| {
            vec!["kill".into(), "-USR2".into(), id]
        })
    }

    fn caddy(server: &str) -> Self {
        let (folder, port, admin) = (tempfile::tempdir().unwrap(), free_port(), free_port());
        let site = format!("https://127.0.0.1:{port} {{\n\ttls chain.pem key.pem");
        Self::certificate(folder.path());
        let text = configuration(
            "Caddyfile",
            &[("127.0.0.1:8080", server), ("\nchat.example {", &format!("\n{site}"))],
        );
        let options = format!("{{\n\tadmin 127.0.0.1:{admin}\n\tauto_https disable_redirects\n}}\n");
        fs::write(folder.path().join("Caddyfile"), options + &text).unwrap();
        let reload = ["caddy", "reload", "--force", "--config", "Caddyfile", "--address"];
        let reload = reload.map(str::to_owned).into_iter().chain([format!("127.0.0.1:{admin}")]).collect();
        Self::run(folder, port, "caddy", &["run", "--config", "Caddyfile"], |_| reload)
    }

    fn run(
        folder: TempDir,
        port: u16,
        program: &str,
        arguments: &[&str],
        reload: impl FnOnce(String) -> Vec<String>,
    ) -> Self {
        let log = fs::File::create(folder.path().join("log")).unwrap();
        let process = Command::new(program)
            .args(arguments)
            .current_dir(folder.path())
            .envs([
                ("HOME", folder.path()),
                ("XDG_DATA_HOME", folder.path()),
                ("XDG_CONFIG_HOME", folder.path()),
            ])
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn()
            .unwrap_or_else(|error| panic!("{program}: {error}"));
        let reload = reload(process.id().to_string());
        Self { folder, process, reload, port }
    }

    fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap()
    }

    fn url(&self) -> String {
        format!("https://127.0.0.1:{}", self.port)
    }

    fn address(&self) -> Address {
        Address::at_tls(&self.url(), &self.folder.path().join("chain.pem")).unwrap()
    }

    /// Has it read its configuration again.
    fn reload(&self) {
        let done =
            Command::new(&self.reload[0]).args(&self.reload[1..]).current_dir(self.folder.path()).output();
        let done = done.unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    }

    /// The headers and the body of the answer to a request of `curl`.
    fn curl(&self, arguments: &[&str]) -> String {
        let output = Command::new("curl")
            .args(["--silent", "--show-error", "--cacert", "chain.pem", "--include"])
            .args(arguments)
            .current_dir(self.folder.path())
            .output()
            .unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    /// The status of a sign-in with a wrong password, from another address of this machine.
    fn sign_in_from(&self, from: &str) -> String {
        let output = Command::new("curl")
            .args(["--silent", "--show-error", "--cacert", "chain.pem", "--interface", from, "--write-out"])
            .args(["%{http_code}", "--output", "answer", "--header", "content-type: application/json"])
            .args([
                "--header",
                "x-forwarded-for: 192.0.2.7",
                "--data",
                r#"{"name":"nobody","password":"wrong password"}"#,
            ])
            .arg(format!("{}/v1/sessions", self.url()))
            .current_dir(self.folder.path())
            .output()
            .unwrap();
        String::from_utf8(output.stdout).unwrap()
    }
}

/// `keeps_sockets`: whether open WebSockets live on when the proxy reads its configuration again.
async fn people_chat_through(proxy: impl FnOnce(&str) -> Proxy, keeps_sockets: bool) {
    let server = Server::start(&[
        ("LISTEN__BEHIND_PROXY", "true"),
        ("LISTEN__TRUSTED_PROXIES", "127.0.0.1"),
        ("AUTH__REGISTRATION", "open"),
        ("LIMITS__HEARTBEAT_S", "1"),
        ("LIMITS__SIGN_INS_PER_ADDRESS_BURST", "5"),
    ]);
    let (_, behind) = server.url().split_once("//").unwrap();
    let proxy = proxy(behind);
    let rest = Rest::new(proxy.address());
    within("the proxy", async {
        while rest.gateway().await.is_err() {
            sleep(POLL).await;
        }
    })
    .await;
    let alice =
        rest.register("alice", PASSWORD).await.unwrap_or_else(|error| panic!("{error:#}\n{}", proxy.log()));

    // Limits count each client's own address, whatever it says of itself.
    let told: Vec<String> = (0..8).map(|_| proxy.sign_in_from("127.0.0.2")).collect();
    assert!(told[0] == "401" && told[7] == "429", "{told:?}");
    assert_eq!(proxy.sign_in_from("127.0.0.3"), "401");

    // The server's pings keep a connection open on which nobody says anything.
    let (mut idle, _) = socket(&alice, Encoding::Json, BTreeMap::new()).await;
    let idle = tokio::spawn(async move { while !matches!(idle.receive().await, Received::End(_)) {} });
    sleep(IDLE * 2).await;
    assert!(!idle.is_finished());

    let room = alice.create_room("a room").await.unwrap();
    let clients = [1, 2].map(|number| connect(&alice, Encoding::Json, WriterId::from_u128(number)));
    clients.iter().for_each(|client| client.open(room));
    for message in 0..MESSAGES {
        send(&clients[0], room, message);
        if message == MESSAGES / 2 {
            proxy.reload();
        }
        sleep(Duration::from_millis(5)).await;
    }
    within("all messages", async {
        clients[0].wait_settled().await.unwrap();
        let Outcome::Acked(head) = clients[0].outcome(MESSAGES - 1) else { panic!("not stored") };
        for client in &clients {
            client.wait_caught_up(room, head).await.unwrap();
        }
    })
    .await;
    let report = check(&server, &[room], &clients);
    assert!(report.violations.is_empty(), "{report}");
    assert!(!keeps_sockets || !idle.is_finished(), "the proxy has closed a connection");
}

fn send(client: &Client, room: RoomId, message: usize) {
    client.try_send(room, Kind::Message, None, Body::text(&format!("message {message}")).unwrap()).unwrap();
}

#[tokio::test]
#[ignore = "needs nginx: make proxy-test"]
async fn people_chat_through_nginx() {
    people_chat_through(Proxy::nginx, true).await;
}

/// `pass`: the directive of nginx that passes the path on, or removes it.
async fn people_chat_under_a_path_of_nginx(pass: &str) {
    let (port, server) = (free_port(), format!("127.0.0.1:{}", free_port()));
    let url = format!("https://127.0.0.1:{port}/chat");
    let _server = Server::start(&[
        ("LISTEN__ADDRESS", &server),
        ("LISTEN__PUBLIC_URL", &url),
        ("LISTEN__BEHIND_PROXY", "true"),
        ("LISTEN__TRUSTED_PROXIES", "127.0.0.1"),
        ("AUTH__REGISTRATION", "open"),
    ]);
    let changes = [("location / {", "location /chat/ {"), ("proxy_pass http://rookery;", pass)];
    let proxy = Proxy::nginx_at(port, &server, &changes);
    let rest = Rest::new(Address::at_tls(&url, &proxy.folder.path().join("chain.pem")).unwrap());
    let advised = within("the proxy", async {
        loop {
            match rest.gateway().await {
                Ok(server) => return server,
                Err(_) => sleep(POLL).await,
            }
        }
    });
    assert_eq!(advised.await.url(), url);

    let alice = rest.register("alice", PASSWORD).await.unwrap();
    let room = alice.create_room("a room").await.unwrap();
    let clients = [1, 2].map(|number| connect(&alice, Encoding::Json, WriterId::from_u128(number)));
    clients.iter().for_each(|client| client.open(room));
    send(&clients[0], room, 1);
    within("the message", async {
        clients[0].wait_settled().await.unwrap();
        let Outcome::Acked(head) = clients[0].outcome(0) else { panic!("not stored") };
        clients[1].wait_caught_up(room, head).await.unwrap();
    })
    .await;

    assert!(proxy.curl(&[url.as_str()]).contains(&format!("{url}/\r\n")), "the page needs the slash");
    assert!(proxy.curl(&[format!("{url}/").as_str()]).contains("text/html"));
    assert!(proxy.curl(&[format!("{url}/.well-known/jwks.json").as_str()]).contains("\"keys\""));
    let sign_in = format!(r#"{{"name":"alice","password":"{PASSWORD}","client":"web"}}"#);
    let json = ["--header", "content-type: application/json", "--data", &sign_in];
    let sessions = format!("{url}/v1/sessions");
    let signed_in = proxy.curl(&[&json[..], &[sessions.as_str()]].concat());
    let cookies: Vec<_> = signed_in.lines().filter(|line| line.starts_with("set-cookie")).collect();
    let is_under = |line: &&str| line.contains("Path=/chat/v1/sessions;") && line.ends_with("; Secure");
    assert!(cookies.len() == 2 && cookies.iter().all(is_under), "{signed_in}");
}

#[tokio::test]
#[ignore = "needs nginx: make proxy-test"]
async fn people_chat_through_nginx_that_passes_a_path_on() {
    people_chat_under_a_path_of_nginx("proxy_pass http://rookery;").await;
}

#[tokio::test]
#[ignore = "needs nginx: make proxy-test"]
async fn people_chat_through_nginx_that_removes_a_path() {
    people_chat_under_a_path_of_nginx("proxy_pass http://rookery/;").await;
}

#[tokio::test]
#[ignore = "needs HAProxy: make proxy-test"]
async fn people_chat_through_haproxy() {
    people_chat_through(Proxy::haproxy, true).await;
}

#[tokio::test]
#[ignore = "needs Caddy: make proxy-test"]
async fn people_chat_through_caddy() {
    people_chat_through(Proxy::caddy, false).await;
}
