use super::*;

mod misreadings;
mod normalize;
mod otel;
mod redaction;
mod sso;

fn load(text: &str, environment: &[(&str, &str)]) -> Result<Config> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("rookery.toml");
    std::fs::write(&file, text).unwrap();
    let variables = environment.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    Config::merge(Some(&file), &variables.collect())
}

fn refusal(text: &str, environment: &[(&str, &str)]) -> String {
    format!("{:#}", load(text, environment).expect_err("the configuration is refused"))
}

fn names_all(error: &str, parts: &[&str]) {
    for part in parts {
        assert!(error.contains(part), "{part:?} is not in {error:?}");
    }
}

/// All keys of the default file, such as `listen.address`, with their values.
pub(crate) fn default_keys() -> Vec<(String, toml::Value)> {
    fn below((name, value): (String, toml::Value)) -> Vec<(String, toml::Value)> {
        let toml::Value::Table(table) = value else { return vec![(name, value)] };
        table.into_iter().flat_map(below).map(|(key, value)| (format!("{name}.{key}"), value)).collect()
    }
    DEFAULTS.parse::<toml::Table>().unwrap().into_iter().flat_map(below).collect()
}

#[test]
fn the_default_file_has_every_field_and_no_other() {
    // Fields have no defaults, and structs refuse unknown fields: parsing succeeds only if both have the same keys.
    let config: Config = toml::from_str(DEFAULTS).unwrap();
    config.check().unwrap();
}

#[test]
fn every_key_of_the_default_file_is_explained_above_it() {
    let mut explained = false;
    for line in DEFAULTS.lines() {
        if line.contains(" = ") && !line.starts_with('#') {
            // The second key of a pair shares the comment with the first.
            assert!(explained, "nothing explains {line:?}");
        } else {
            explained = line.starts_with('#');
        }
    }
}

#[test]
fn every_list_can_be_given_in_the_environment() {
    let lists: Vec<String> =
        default_keys().into_iter().filter_map(|(key, value)| value.is_array().then_some(key)).collect();
    assert_eq!(lists.len(), LISTS.len());
    assert!(lists.iter().all(|list| LISTS.contains(&list.as_str())), "{lists:?}");
}

#[test]
fn a_file_goes_over_the_defaults_and_the_environment_over_both() {
    let text = "[listen]\naddress = \"127.0.0.1:1\"\n[rooms]\nidle_s = 7\n";
    let config = load(text, &[("ROOKERY__LISTEN__ADDRESS", "127.0.0.1:2")]).unwrap();
    assert_eq!(config.listen.address(), "127.0.0.1:2".parse().unwrap());
    assert_eq!((config.rooms.idle_s, config.rooms.waiting), (7, 4096));
}

#[test]
fn lists_come_from_the_environment_too() {
    let config =
        load("", &[("ROOKERY__LISTEN__TRUSTED_PROXIES", "10.0.0.0/8,127.0.0.1,proxy.example")]).unwrap();
    assert_eq!(config.listen.trusted_proxies().unwrap().len(), 3);
}

#[test]
fn values_of_the_environment_are_taken_as_they_are_written() {
    let config = load(
        "",
        &[
            ("ROOKERY__STORE__FOLDER", "0100"),
            ("ROOKERY__SCYLLA__PASSWORD", "007"),
            ("ROOKERY__AUTH__ISSUER", "true"),
            ("ROOKERY__LISTEN__ORIGINS", "https://a.example, https://b.example,"),
            ("ROOKERY__LISTEN__HOSTS", ""),
            ("ROOKERY__CLUSTER__INTERVAL_MS", "0100"),
            ("ROOKERY__TELEMETRY__RATIO", "1"),
            ("rookery__listen__behind_proxy", "true"),
            ("ROOKERY__LISTEN__TRUSTED_PROXIES", "::1"),
        ],
    );
    let config = config.unwrap();
    assert_eq!(config.store.folder, Path::new("0100"));
    assert_eq!((config.scylla.password.0.as_str(), config.auth.issuer.as_str()), ("007", "true"));
    assert_eq!(config.listen.origins, ["https://a.example", "https://b.example"]);
    assert!(config.listen.hosts.is_empty() && config.listen.behind_proxy);
    assert_eq!((config.cluster.interval_ms, config.telemetry.ratio), (100, 1.0));
    names_all(&refusal("", &[("ROOKERY__ROOMS__IDLE_S", "long")]), &["rooms.idle_s", "long", "integer"]);
}

#[test]
fn what_was_chosen_can_be_shown_without_secrets() {
    let text =
        "[scylla]\npassword = \"canary\"\nuser = \"me\"\n[listen]\norigins = [\"https://a.example\"]\n";
    let config = load(text, &[("ROOKERY__TELEMETRY__HEADERS", "x=canary"), ("ROOKERY__ROOMS__IDLE_S", "7")]);
    let chosen = config.unwrap().chosen;
    assert_eq!(chosen.len(), 5, "{chosen:?}");
    assert_eq!((chosen["rooms.idle_s"].as_str(), chosen["scylla.user"].as_str()), ("7", "me"));
    assert!(chosen["listen.origins"].contains("https://a.example"), "{chosen:?}");
    assert!(!format!("{chosen:?}").contains("canary"), "{chosen:?}");
    // Every other key with such a name is a file.
    for (key, _) in default_keys().into_iter().filter(|(_, value)| value.is_str()) {
        let names = ["password", "headers", "proxy", "secret", "secret_key", "client_secret", "token"];
        assert_eq!(names.contains(&key.rsplit('.').next().unwrap()), is_secret(&key), "{key}");
    }
}

#[test]
fn a_file_is_utf8_or_has_a_byte_order_mark() {
    let merge = |bytes: &[u8]| {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), bytes).unwrap();
        Config::merge(Some(file.path()), &Variables::new()).map_err(|error| format!("{error:#}"))
    };
    let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    let (clean, marked) = ("[auth]\nissuer = \"café\"\n", "\u{feff}[auth]\r\nissuer = \"café\"\r\n");
    for bytes in [clean.into(), marked.into(), utf16(marked)] {
        assert_eq!(merge(&bytes).unwrap().auth.issuer, "café");
    }
    names_all(&merge(&utf16("[rooms]\n")).unwrap_err(), &["line 1", "save it as UTF-8"]);
    names_all(&merge(b"[auth]\nissuer = \"caf\xe9\"\n").unwrap_err(), &["line 2", "save it as UTF-8"]);
}

#[test]
fn an_unknown_key_is_named_with_its_value_and_what_is_allowed() {
    let parts = &["listen.adress", "127.0.0.1:1", "address", "behind_proxy"];
    names_all(&refusal("[listen]\nadress = \"127.0.0.1:1\"\n", &[]), parts);
    names_all(&refusal("", &[("ROOKERY__LISTEN__ADRESS", "127.0.0.1:1")]), parts);
    names_all(&refusal("[lisen]\naddress = \"x\"\n", &[]), &["lisen", "listen", "rooms"]);
}

#[test]
fn a_wrong_value_is_named_with_its_key_and_what_is_allowed() {
    names_all(&refusal("[rooms]\nidle_s = \"long\"\n", &[]), &["rooms.idle_s", "long", "integer"]);
    names_all(&refusal("[listen]\naddress = \"here\"\n", &[]), &["listen.address", "here", "127.0.0.1:8080"]);
    names_all(&refusal("[store]\nkind = \"floppy\"\n", &[]), &["floppy", "sqlite"]);
    names_all(&refusal("[limits]\noutbox_kib = 1\n", &[]), &["limits.outbox_kib", "1", "128"]);
    names_all(&refusal("[limits]\nthreads = 5000\n", &[]), &["limits.threads", "5000", "1024"]);
    let proxies = "[listen]\ntrusted_proxies = [\"ten\"]\n";
    names_all(&refusal(proxies, &[]), &["listen.trusted_proxies", "ten", "10.0.0.0/8"]);
    let origins = "[listen]\norigins = [\"https://chat.example/path\"]\n";
    names_all(&refusal(origins, &[]), &["listen.origins", "https://chat.example/path", "without a path"]);
}

#[test]
fn others_can_reach_a_server_with_a_public_url_or_an_open_address() {
    for (settings, expected) in [
        ("", false),
        ("public_url = 'http://localhost:8080'", false),
        ("public_url = 'https://chat.example'", true),
        ("address = '0.0.0.0:8080'\nbehind_proxy = true\ntrusted_proxies = ['10.0.0.1']", true),
    ] {
        assert_eq!(
            load(&format!("[listen]\n{settings}"), &[]).unwrap().listen.is_reachable_by_others(),
            expected,
            "{settings}"
        );
    }
}

#[test]
fn the_public_url_may_have_a_plain_path() {
    let url = |url: &str| format!("[listen]\npublic_url = \"{url}\"\n");
    for good in
        ["https://example.com", "https://example.com/", "https://example.com/chat", "http://a:81/b/c.d/"]
    {
        load(&url(good), &[]).unwrap();
    }
    for bad in
        ["example.com/chat", "https:///chat", "https://example.com//", "https://a/b//c", "https://a/../b"]
    {
        names_all(&refusal(&url(bad), &[]), &["listen.public_url", bad, "https://example.com/chat"]);
    }
    for bad in [
        "https://a/chat?x",
        "https://a/chat#x",
        "https://a/a b",
        "https://a/%2e",
        "https://a/b;c",
        "https://a/ü",
    ] {
        names_all(&refusal(&url(bad), &[]), &["listen.public_url", "optionally with a path"]);
    }
    names_all(&refusal(&url("https://example.com/v1/chat"), &[]), &["listen.public_url", "/v1"]);
}

#[test]
fn an_address_that_others_reach_needs_encryption() {
    let open = "[listen]\naddress = \"0.0.0.0:80\"\n";
    names_all(
        &refusal(open, &[]),
        &["listen.address", "0.0.0.0:80", "listen.certificate", "listen.behind_proxy"],
    );
    names_all(&refusal(&format!("{open}behind_proxy = true\n"), &[]), &["listen.trusted_proxies"]);
    load(&format!("{open}behind_proxy = true\ntrusted_proxies = [\"10.0.0.1\"]\n"), &[]).unwrap();
    load(&format!("{open}certificate = \"c.pem\"\nkey = \"k.pem\"\n"), &[]).unwrap();
    names_all(
        &refusal(&format!("{open}certificate = \"c.pem\"\n"), &[]),
        &["listen.certificate", "listen.key"],
    );
}

#[test]
fn a_cluster_needs_a_database_a_secret_and_certificates() {
    let on = "[cluster]\nenabled = true\n";
    names_all(&refusal(on, &[]), &["cluster.enabled", "sqlite", "scylla"]);
    let scylla = "[store]\nkind = \"scylla\"\n";
    names_all(&refusal(&format!("{scylla}{on}"), &[]), &["cluster.secret_file", "32"]);
    let secret = format!("{scylla}{on}secret_file = \"s\"\n");
    names_all(&refusal(&secret, &[]), &["cluster.certificate", "cluster.development_tls"]);
    load(&format!("{secret}development_tls = \"d\"\n"), &[]).unwrap();
    load(&format!("{secret}certificate = \"c\"\nkey = \"k\"\nca = \"a\"\n"), &[]).unwrap();
    let everywhere = format!("{secret}development_tls = \"d\"\ngossip = \"0.0.0.0:7100\"\n");
    names_all(&refusal(&everywhere, &[]), &["cluster.advertise"]);
    let url = |url: &str| format!("{secret}development_tls = \"d\"\nsocket_url = \"{url}\"\n");
    for good in ["wss://a.chat.example/v1/socket", "wss://a:8443/v1/socket", "ws://[::1]:8081/v1/socket"] {
        load(&url(good), &[]).unwrap();
    }
    for bad in [
        "https://a.chat.example/v1/socket",
        "ws://a.chat.example/v1/socket",
        "wss://a.chat.example",
        "wss://a.chat.example/v1/socket?x=1",
        "wss://a.chat.example/v1/socket#x",
        "wss://me@a.chat.example/v1/socket",
        "wss:///v1/socket",
        "/v1/socket",
    ] {
        names_all(&refusal(&url(bad), &[]), &["cluster.socket_url", bad, "wss://a.chat.example/v1/socket"]);
    }
    names_all(&refusal(&format!("{secret}roles = [\"cook\"]\n"), &[]), &["cook", "gateway"]);
}

#[test]
fn signing_keys_are_sealed_in_the_store_or_come_from_files() {
    let load = |text: &str| load(&format!("[auth]\n{text}\n"), &[]);
    let refusal = |text: &str| refusal(&format!("[auth]\n{text}\n"), &[]);
    load("seal_secret_file = \"new\"\nseal_secret_file_previous = \"old\"").unwrap();
    names_all(
        &refusal("seal_secret_file_previous = \"old\""),
        &["auth.seal_secret_file_previous", "needs auth.seal_secret_file"],
    );
    assert_eq!(load("signing_key_files = [\"1\", \"2\"]").unwrap().auth.signing_key_files.len(), 2);
    load("signing_key_files = [\"1\"]\nseal_secret_file = \"new\"").unwrap();
    names_all(&refusal("signing_key_files = [\"\"]"), &["auth.signing_key_files", "paths"]);
}

#[test]
fn an_admin_address_that_others_reach_needs_a_token() {
    let open = "[admin]\nlisten = \"0.0.0.0:9090\"\n";
    names_all(&refusal(open, &[]), &["admin.listen", "0.0.0.0:9090", "admin.token_file"]);
    load(&format!("{open}token_file = \"secret\"\n"), &[]).unwrap();
}

#[test]
fn the_admin_socket_lies_in_the_data_folder_unless_told() {
    let socket = |text: &str| load(text, &[]).unwrap().admin_socket();
    assert_eq!(socket("[store]\nfolder = \"/d\"\n"), Some("/d/admin.sock".into()));
    assert_eq!(socket("[admin]\nsocket = \"/run/rookery\"\n"), Some("/run/rookery".into()));
    assert_eq!(socket("[admin]\nsocket = \"off\"\n"), None);
}

#[test]
fn a_collector_has_an_address_and_headers_that_nobody_sees() {
    let telemetry = |text: &str| format!("[telemetry]\n{text}\n");
    let config = load(
        &telemetry("endpoint = \"https://otlp.example/x\"\nheaders = \"a=canary, b = c==\"\nratio = 1"),
        &[("ROOKERY__TELEMETRY__ATTRIBUTES", "a.b=c,d=e")],
    );
    let config = config.unwrap().telemetry;
    assert!(!format!("{config:?}").contains("canary"));
    let pairs = |pairs: &[(&str, &str)]| -> Vec<(String, String)> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    };
    assert_eq!(config.headers().unwrap(), pairs(&[("a", "canary"), ("b", "c==")]));
    assert_eq!(config.attributes().unwrap(), pairs(&[("a.b", "c"), ("d", "e")]));
    for (text, parts) in [
        ("endpoint = \"127.0.0.1:4317\"", ["telemetry.endpoint", "http://127.0.0.1:4317"]),
        ("protocol = \"smoke\"", ["smoke", "grpc"]),
        ("ratio = 1.5", ["telemetry.ratio is 1.5", "0 to 1"]),
        ("metrics_s = 60", ["telemetry.metrics_s is 60", "telemetry.endpoint"]),
        ("attributes = [\"lonely\"]", ["telemetry.attributes", "lonely"]),
        ("headers = \"a=b\"\nheaders_file = \"f\"", ["telemetry.headers", "not both"]),
    ] {
        names_all(&refusal(&telemetry(text), &[]), &parts);
    }
    let secret = refusal(&telemetry("headers = \"canary\""), &[]);
    assert!(secret.contains("telemetry.headers") && !secret.contains("canary"), "{secret}");
}

#[test]
fn opensearch_is_for_shared_databases_and_gets_messages_only_encrypted() {
    let shared = |text: &str| format!("[store]\nkind = \"scylla\"\n[opensearch]\n{text}\n");
    let near = "url = \"http://127.0.0.1:9200\"";
    load(&shared(near), &[]).unwrap();
    load(&shared("url = \"http://search:9200\"\nallow_http = true"), &[]).unwrap();
    names_all(&refusal(&format!("[opensearch]\n{near}\n"), &[]), &["opensearch.url", "SQLite"]);
    for (text, parts) in [
        ("url = \"http://search:9200\"", ["opensearch.url", "allow_http"]),
        ("url = \"search:9200\"", ["opensearch.url", "scheme"]),
        ("url = \"https://search\"\nprefix = \"Chat\"", ["opensearch.prefix", "lower-case"]),
        ("url = \"https://search\"\nuser = \"chat\"", ["opensearch.user", "opensearch.password_file"]),
    ] {
        names_all(&refusal(&shared(text), &[]), &parts);
    }
}

#[test]
fn a_mail_server_needs_a_sender_and_a_public_url() {
    let mail = |text: &str| {
        format!(
            "[listen]\npublic_url = \"https://chat.example\"\n[mail]\nserver = \"mail.example\"\n\
             sender = \"chat@example.com\"\n{text}\n"
        )
    };
    load(&mail(""), &[]).unwrap();
    let sender = |text: &str| load(&mail(""), &[("ROOKERY__MAIL__SENDER", text)])?.mail.sender();
    let named = sender("Example Chat <chat@example.com>").unwrap();
    assert_eq!(
        (named.name.as_str(), named.address.to_string().as_str()),
        ("Example Chat", "chat@example.com")
    );
    assert_eq!(sender("chat@example.com").unwrap().name, "");
    for bad in ["", "chat", "Chat <chat>", "Caf\u{e9} <chat@example.com>", "a\r\nBcc: b <chat@example.com>"] {
        names_all(&format!("{:#}", sender(bad).unwrap_err()), &["mail.sender", "chat@example.com"]);
    }
    for (text, parts) in [
        ("encryption = \"none\"\nuser = \"chat\"", ["mail.encryption", "mail.user"]),
        ("encryption = \"some\"", ["some", "starttls"]),
        ("password = \"canary\"\npassword_file = \"f\"", ["mail.password", "not both"]),
    ] {
        let error = refusal(&mail(text), &[]);
        names_all(&error, &parts);
        assert!(!error.contains("canary"), "{error}");
    }
    names_all(
        &refusal("[mail]\nserver = \"mail.example\"\nsender = \"chat@example.com\"\n", &[]),
        &["listen.public_url", "links in mails"],
    );
    names_all(&refusal(&mail(""), &[("ROOKERY__MAIL__SERVER", "mail.example:25")]), &["mail.server"]);
}
