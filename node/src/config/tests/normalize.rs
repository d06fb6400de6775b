use super::*;

/// The value of a key after loading, and the warnings.
fn loaded(key: &str, value: &str) -> (String, Vec<String>) {
    let variable = format!("ROOKERY__{}", key.replace('.', "__"));
    let config = load("", &[(&variable, value)]).unwrap();
    let value = match key {
        "listen.origins" => config.listen.origins.concat(),
        "listen.public_url" => config.listen.public_url,
        "files.public_url" => config.files.public_url,
        "listen.hosts" => config.listen.hosts.concat(),
        "admin.hosts" => config.admin.hosts.concat(),
        "scylla.contact_points" => config.scylla.contact_points.concat(),
        "cluster.seeds" => config.cluster.seeds.concat(),
        "files.types" => config.files.types.concat(),
        _ => panic!("{key}"),
    };
    (value, config.warnings)
}

#[test]
fn values_get_the_form_in_which_they_are_compared() {
    for (key, written, meant) in [
        ("listen.origins", "HTTPS://App.Example:443/", "https://app.example"),
        ("listen.origins", "http://app.example:80", "http://app.example"),
        ("listen.origins", "http://app.example:443", "http://app.example:443"),
        ("listen.origins", "https://Bücher.example:08443", "https://xn--bcher-kva.example:8443"),
        ("listen.origins", "http://[0:0:0:0:0:0:0:1]:3000", "http://[::1]:3000"),
        ("listen.public_url", "https://Chat.Example:443/Team/", "https://chat.example/Team"),
        ("files.public_url", "https://Files.Example:443", "https://files.example"),
        ("listen.hosts", "Chat.Example.", "chat.example"),
        ("listen.hosts", "bücher.example", "xn--bcher-kva.example"),
        ("admin.hosts", "http://Ops.Example:9090/", "ops.example:9090"),
        ("scylla.contact_points", "[::1]", "::1"),
        ("scylla.contact_points", "db_1:9042", "db_1:9042"),
        ("cluster.seeds", "10.0.0.1", "10.0.0.1:7100"),
        ("cluster.seeds", "fd00::1", "[fd00::1]:7100"),
        ("cluster.seeds", "udp://nodes.example.:7000", "nodes.example.:7000"),
        ("files.types", "Image/JPG", "image/jpeg"),
        ("files.types", "audio/x-wav", "audio/wav"),
        ("files.types", "application/pdf", "application/pdf"),
        ("files.types", "video/*", "video/*"),
    ] {
        assert_eq!(loaded(key, written), (meant.to_owned(), Vec::new()), "{key} {written}");
    }
}

#[test]
fn a_value_that_can_never_match_is_refused() {
    for (key, written) in [
        ("listen.origins", "https://app-*.example.com"),
        ("listen.origins", "https://app.example:port"),
        ("listen.hosts", "*.example.com"),
        ("admin.hosts", "*"),
        ("scylla.contact_points", "one two"),
        ("cluster.seeds", "node:70000"),
        ("files.types", "text/csv"),
        ("files.types", "images/*"),
    ] {
        let variable = format!("ROOKERY__{}", key.replace('.', "__"));
        names_all(&refusal("", &[(&variable, written)]), &[key, written, "never matches"]);
    }
}

#[test]
fn the_admin_address_knows_its_hosts_and_loopback_where_it_listens_there() {
    let admin = load("[admin]\nhosts = [\"Ops.Example:9090\", \"any.example\", \"web.example:80\"]", &[])
        .unwrap()
        .admin;
    let knows = |address: &str, host: &str| {
        let hosts = admin.hosts(address.parse().unwrap());
        HostName::parse(host).is_some_and(|host| hosts.iter().any(|known| known.covers(&host)))
    };
    for host in ["10.0.0.1:9090", "ops.example:9090", "OPS.example.:9090", "any.example:1", "web.example"] {
        assert!(knows("10.0.0.1:9090", host), "{host}");
    }
    for host in ["localhost:9090", "LocalHost:19090", "localhost", "127.0.0.1:9090", "[::1]:9090"] {
        for address in ["127.0.0.1:9090", "[::1]:9090", "0.0.0.0:9090", "[::]:9090"] {
            assert!(knows(address, host), "{address} {host}");
        }
        assert!(!knows("10.0.0.1:9090", host), "{host}");
    }
    for host in [
        "ops.example:1",
        "localhost.example:9090",
        "a.localhost:9090",
        "127.0.0.1.example:9090",
        "a@localhost",
        "",
    ] {
        assert!(!knows("127.0.0.1:9090", host), "{host}");
    }
}
