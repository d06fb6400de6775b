//! What `check-config` accepts, a server starts with and obeys.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use rookery_test_collector::Collector;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::support::{Server, uploads::ask, within};

#[test]
fn check_config_refuses_what_a_server_refuses_with_the_same_words() {
    let scylla = "store.kind = 'scylla'\nscylla.contact_points = ['127.0.0.1:1']";
    let cluster = format!("{scylla}\n[cluster]\nenabled = true\ncertificate = 'chain'\nca = 'chain'");
    let s3 = "files.store = 's3'\n[s3]\nendpoint = 'http://127.0.0.1:1'\nbucket = 'b'";
    let mail = "listen.public_url = 'https://chat.example'\n[mail]\nserver = '127.0.0.1'\nport = 1\nsender = 'a@chat.example'";
    let telemetry = "[telemetry]\nendpoint = 'http://127.0.0.1:1'";
    let cases = [
        ("[listen]\ncertificate = 'none/chain'\nkey = 'key'".to_owned(), "listen.certificate"),
        ("[listen]\ncertificate = 'chain'\nkey = 'other-key'".to_owned(), "listen.key"),
        ("auth.seal_secret_file = 'short'".to_owned(), "auth.seal_secret_file"),
        ("auth.signing_key_files = ['key']".to_owned(), "auth.signing_key_files"),
        ("[admin]\nlisten = '127.0.0.1:0'\ntoken_file = 'short'".to_owned(), "admin.token_file"),
        ("log.level = 'loud=very'".to_owned(), "log.level"),
        (format!("store.write_queue = {}", i64::MAX), "store.write_queue"),
        ("admin.socket = 'none/socket'".to_owned(), "admin.socket"),
        ("outbound.ca_file = 'none'".to_owned(), "outbound.ca_file"),
        (format!("{scylla}\nscylla.keyspace = 'Chat'"), "keyspace"),
        (format!("{scylla}\nscylla.ca_file = 'short'"), "[scylla]"),
        (
            format!("{scylla}\n[opensearch]\nurl = 'http://127.0.0.1:1'\nuser = 'a'\npassword_file = '.'"),
            "opensearch.password_file",
        ),
        (format!("{cluster}\nkey = 'key'\nsecret_file = 'long'\nnode = 'Node_1'"), "cluster.node"),
        (format!("{cluster}\nkey = 'key'\nsecret_file = 'short'\nnode = 'a'"), "cluster.secret_file"),
        (format!("{cluster}\nkey = 'short'\nsecret_file = 'long'\nnode = 'a'"), "cluster.key"),
        (
            format!("{cluster}\nkey = 'key'\nsecret_file = 'long'\n[admin]\nlisten = '127.0.0.1:7101'"),
            "different ports",
        ),
        (s3.to_owned(), "access key"),
        (format!("{mail}\nuser = 'a'\npassword_file = 'none'"), "mail.password_file"),
        (format!("{telemetry}\nheaders = 'a b=c'"), "telemetry.headers"),
    ];
    let mut server = Server::prepare(&[]);
    let pair = || rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let own = pair();
    server.write_file("chain", &own.cert.pem());
    server.write_file("key", &own.signing_key.serialize_pem());
    server.write_file("other-key", &pair().signing_key.serialize_pem());
    server.write_file("short", "short");
    server.write_file("long", &"s".repeat(32));
    let refuses = |server: &Server, text: &str, named: &str| {
        server.write_file("rookery.toml", text);
        let error = server.error(&["check-config", "rookery.toml"], "");
        assert!(error.contains(named), "{text}\n{error}");
        assert_eq!(server.error(&["serve", "--config", "rookery.toml"], ""), error);
    };
    cases.iter().for_each(|(text, named)| refuses(&server, text, named));
    assert!(!server.data().exists());
    server.set_variable("ROOKERY__STORE__FOLDER", "short/data");
    refuses(&server, "", "store.folder");
}

#[test]
fn only_check_config_can_skip_files_and_only_missing_ones() {
    let server = Server::prepare(&[]);
    server.write_file("plain.toml", "auth.seal_secret_file = 'seal'");
    server.write_file("marked.toml", "# check-config: skip-missing-files\nauth.seal_secret_file = 'seal'");
    for arguments in
        [&["check-config", "--skip-missing-files", "plain.toml"][..], &["check-config", "marked.toml"]]
    {
        let output = server.output(arguments, "");
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(
            output.status.success() && text.contains("warning: auth.seal_secret_file seal does not"),
            "{text}"
        );
    }
    assert!(server.error(&["serve", "--config", "marked.toml"], "").contains("auth.seal_secret_file"));
    server.write_file("seal", "short");
    assert!(server.error(&["check-config", "marked.toml"], "").contains("auth.seal_secret_file"));
}

#[test]
fn a_secret_can_come_through_a_pipe() {
    let mut server = Server::prepare(&[("AUTH__SEAL_SECRET_FILE", "pipe")]);
    let pipe = server.folder().join("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    std::thread::spawn(move || fs::write(pipe, "s".repeat(32)).unwrap());
    server.run();
}

#[test]
fn the_configuration_can_come_through_a_pipe() {
    let server = Server::prepare(&[]);
    let (check, text) = (["check-config", "/dev/stdin"], "auth.seal_secret_file = 'seal'");
    assert!(server.error(&check, text).contains("auth.seal_secret_file"));
    assert!(server.output(&check, &format!("# check-config: skip-missing-files\n{text}")).status.success());
    assert!(server.error(&["check-config", "/dev/zero"], "").contains("larger than 4 MiB"));
}

#[test]
fn a_secret_in_place_of_its_file_is_not_shown() {
    let server = Server::prepare(&[]);
    for secret in ["7Qx/canary+Zk=", r"-----BEGIN PRIVATE KEY-----\ncanary\n"] {
        server.write_file("rookery.toml", &format!("auth.seal_secret_file = \"{secret}\""));
        let error = server.error(&["check-config", "rookery.toml"], "");
        assert!(error.contains("auth.seal_secret_file") && !error.contains("canary"), "{error}");
    }
}

fn toml_files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let files = paths.flat_map(|path| if path.is_dir() { toml_files(&path) } else { vec![path] });
    files.filter(|path| path.extension().is_some_and(|extension| extension == "toml")).collect()
}

#[test]
fn every_shipped_configuration_passes() {
    let files = toml_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy"));
    assert!(files.len() >= 4, "{files:?}");
    for file in files {
        let output = Server::prepare(&[]).command(&["check-config"]).arg(&file).output().unwrap();
        assert!(output.status.success(), "{file:?}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

#[tokio::test]
async fn an_origin_matches_however_it_is_written() {
    let server = Server::start(&[(
        "LISTEN__ORIGINS",
        "https://App.Example:443,https://*.Shop.example/,capacitor://localhost",
    )]);
    for origin in ["https://app.example", "https://eu.shop.example", "capacitor://localhost"] {
        let answer = ask(&server, ("GET", "/v1/registration"), &[("origin", origin)], b"").await;
        assert_eq!(answer.headers["access-control-allow-origin"], origin);
    }
}

#[tokio::test]
async fn the_admin_address_answers_head_and_localhost() {
    let server = Server::start(&[("ADMIN__LISTEN", "127.0.0.1:0")]);
    for (request, host, status) in [
        ("HEAD /healthz/live", "any.example", "200"),
        ("HEAD /healthz/ready", "any.example", "200"),
        ("HEAD /metrics", "localhost:9090", "200"),
        ("GET /", "localhost:9090", "200"),
        ("HEAD /metrics", "localhost.example:9090", "421"),
    ] {
        let mut socket = TcpStream::connect(server.listener()).await.unwrap();
        socket.write_all(format!("{request} HTTP/1.1\r\nhost: {host}\r\n\r\n").as_bytes()).await.unwrap();
        let mut answer = String::new();
        within("the answer", socket.read_to_string(&mut answer)).await.unwrap();
        assert_eq!(answer.split(' ').nth(1), Some(status), "{request} {host}");
        assert_eq!(answer.ends_with("\r\n\r\n"), request.starts_with("HEAD"), "{answer}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_signal_reaches_the_collector_of_its_variables() {
    let (traces, metrics) = (Collector::start(), Collector::start());
    let mut server = Server::prepare(&[]);
    for (name, value) in [
        ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", (traces.http() + "/v1/traces").as_str()),
        ("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "x-key=a%20b"),
        ("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT", metrics.grpc().as_str()),
        ("OTEL_METRIC_EXPORT_INTERVAL", "1000"),
        ("OTEL_TRACES_SAMPLER", "always_on"),
        ("OTEL_PROPAGATORS", "b3"),
        ("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "0"),
    ] {
        server.set_variable(name, value);
    }
    server.run();
    ask(&server, ("GET", "/v1/registration"), &[], b"").await;
    let spans = traces.until("a span", |spans| !spans.is_empty()).await;
    assert_eq!(spans[0].attribute("http.request.method"), "GET");
    assert!(traces.headers().contains(&("x-key".to_owned(), "a b".to_owned())));
    metrics.metrics().await;
    assert!(metrics.spans().is_empty() && metrics.headers().iter().all(|(name, _)| name != "x-key"));
    let log = server.log();
    assert!(log.contains("no effect: OTEL_PROPAGATORS, OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT"), "{log}");
    assert_eq!(log.matches("OTEL_").count(), 2, "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_configured_collector_does_not_get_the_credentials_of_another() {
    for protocol in ["grpc", "http"] {
        let collector = Collector::start();
        let endpoint = if protocol == "grpc" { collector.grpc() } else { collector.http() };
        let mut server = Server::prepare(&[
            ("TELEMETRY__ENDPOINT", &endpoint),
            ("TELEMETRY__PROTOCOL", protocol),
            ("TELEMETRY__HEADERS", "x-key=own"),
            ("TELEMETRY__RATIO", "1"),
        ]);
        server.set_variable("OTEL_EXPORTER_OTLP_HEADERS", "x-key=other,x-other=other");
        server.run();
        ask(&server, ("GET", "/v1/registration"), &[], b"").await;
        collector.until("a span", |spans| !spans.is_empty()).await;
        let mut headers = collector.headers();
        headers.retain(|(name, _)| name.starts_with("x-"));
        assert_eq!(headers, [("x-key".to_owned(), "own".to_owned())], "{protocol}");
    }
}
