//! Converts the configuration into options of the other crates. Options without a key keep their default.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, anyhow, bail};
use gateway::{ProxyHeader, SocketSettings, TlsFiles, limits::Rate};
use hyper::Uri;
use operations::{
    Allowed, Policy, Registration,
    credentials::{AuthSettings, Seal},
};
use operator_files::SharedSecret;
use rest::{RestSettings, split_url};
use store::{
    drivers::{
        scylla::{Credentials, ScyllaOptions, TlsOptions},
        sqlite::{SqliteOptions, Synchronous},
    },
    rules::removal::retention::RetentionPolicy,
};
use telemetry::{Collector, Protocol, SamplingConfig, names};

use crate::{
    config,
    config::{Config, reachable},
};

const DAY_MS: u64 = 24 * 60 * 60_000;
/// SQLite pages in a MiB.
const PAGES_PER_MIB: u32 = 256;

/// The certificates that this server presents.
pub(crate) fn certificates(config: &Config) -> Result<Vec<CertificateFile>> {
    let mut links = config.cluster.certificate.clone();
    if !config.cluster.development_tls.as_os_str().is_empty() {
        let own = node_name(&config.cluster)?;
        links = config.cluster.development_tls.join(own).join("certificate.pem");
    }
    let files = [("clients", config.listen.certificate.clone()), ("links", links)];
    let used = files.into_iter().filter(|(_, path)| !path.as_os_str().is_empty());
    Ok(used.map(|(purpose, path)| CertificateFile { purpose, path }).collect())
}

pub(crate) fn sqlite(config: &config::StoreConfig) -> SqliteOptions {
    let synchronous = match config.synchronous {
        config::Synchronous::Full => Synchronous::Full,
        config::Synchronous::Normal => Synchronous::Normal,
    };
    let max_pages = (config.max_mib > 0).then(|| config.max_mib.saturating_mul(PAGES_PER_MIB));
    SqliteOptions { synchronous, readers: config.readers, write_queue: config.write_queue, max_pages }
}

pub(crate) fn scylla(config: &config::ScyllaConfig) -> Result<ScyllaOptions> {
    let milliseconds = |number: u32| Duration::from_millis(number.into());
    let some = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
    let file = |path: &Path| Some(path.to_owned()).filter(|path| !path.as_os_str().is_empty());
    let tls = file(&config.ca_file).map(|ca_file| TlsOptions {
        ca_file,
        certificate_file: file(&config.certificate),
        key_file: file(&config.key),
        server_name: some(&config.server_name),
    });
    let credentials = match some(&config.user) {
        None => None,
        Some(user) => Some(Credentials { user, password: password(config)? }),
    };
    Ok(ScyllaOptions {
        contact_points: config.contact_points.clone(),
        keyspace: config.keyspace.clone(),
        replication: config.replication()?,
        local_data_centre: some(&config.local_data_centre),
        credentials,
        tls,
        connections: config.connections,
        appends_in_flight: config.appends_in_flight,
        connect_timeout: milliseconds(config.connect_timeout_ms),
        conditional_timeout: milliseconds(config.conditional_timeout_ms),
        request_timeout: milliseconds(config.request_timeout_ms),
        ..ScyllaOptions::default()
    })
}

/// The database password, from the file if there is one.
fn password(config: &config::ScyllaConfig) -> Result<String> {
    config::secret("scylla.password_file", &config.password.0, &config.password_file)
}

pub(crate) fn actors(config: &Config) -> actors::environment::ActorSettings {
    let config::RoomsConfig { idle_s, waiting, waiting_kib, offline_after_ms, pacing } = config.rooms;
    actors::environment::ActorSettings {
        room_idle_ms: u64::from(idle_s) * 1000,
        offline_after_ms: offline_after_ms.into(),
        room_waiting: waiting,
        room_waiting_bytes: waiting_kib.saturating_mul(1024),
        user_sessions: config.limits.sockets_per_user,
        user_sends_per_s: config.limits.user_sends_per_second,
        user_sends_burst: config.limits.user_sends_burst,
        pacing,
        retention: retention(Some(config.retention.max_age_days), Some(config.retention.max_entries)),
        ..actors::environment::ActorSettings::default()
    }
}

/// The retention policy with these limits; 0 is no limit, as in the configuration.
pub(crate) fn retention(max_age_days: Option<u32>, max_entries: Option<u64>) -> RetentionPolicy {
    RetentionPolicy {
        max_age_days: max_age_days.filter(|days| *days > 0),
        max_entries: max_entries.filter(|entries| *entries > 0),
    }
}

pub(crate) fn auth(config: &Config) -> Result<AuthSettings> {
    let by_email = !config.mail.server.is_empty();
    let config = &config.auth;
    Ok(AuthSettings {
        by_email,
        issuer: config.issuer.clone(),
        access_ms: u64::from(config.access_token_minutes) * 60_000,
        sign_in_ms: u64::from(config.sign_in_days) * DAY_MS,
        key_ms: u64::from(config.signing_key_days) * DAY_MS,
        seal: seal(config)?,
        key_files: config.signing_key_files.clone(),
        ..AuthSettings::default()
    })
}

/// The secrets that encrypt signing keys in the database, if there are any.
fn seal(config: &config::AuthConfig) -> Result<Option<Seal>> {
    let current = secret("auth.seal_secret_file", &config.seal_secret_file)?;
    let previous = secret("auth.seal_secret_file_previous", &config.seal_secret_file_previous)?;
    let Some(current) = current else { return Ok(None) };
    // `secret` has checked the length of both, so that its error names the file.
    Ok(Some(Seal::from_secrets(&current, previous.as_ref())?))
}

/// The secret in a file; `None` without a file.
fn secret(key: &str, file: &Path) -> Result<Option<SharedSecret>> {
    if file.as_os_str().is_empty() {
        return Ok(None);
    }
    let secret = SharedSecret::read(file).map_err(|error| anyhow!(error.reason));
    let secret = secret.with_context(|| format!("can't read {key} {}", file.display()))?;
    Seal::from_secrets(&secret, None).with_context(|| format!("{key} {}", file.display()))?;
    Ok(Some(secret))
}

pub(crate) fn sockets(config: &Config) -> Result<SocketSettings> {
    let (listen, limits) = (&config.listen, &config.limits);
    let seconds = |seconds: u32| Duration::from_secs(seconds.into());
    let tls = listen
        .has_tls()
        .then(|| TlsFiles { certificate: listen.certificate.clone(), key: listen.key.clone() });
    let (origin, path) = split_url(&listen.public_url);
    let public = Some(origin.to_owned()).filter(|origin| !origin.is_empty());
    Ok(SocketSettings {
        listen: listen.address(),
        path_prefix: path.trim_end_matches('/').to_owned(),
        tls,
        origins: listen.origins.iter().cloned().chain(public).collect(),
        hosts: listen.hosts.iter().cloned().chain(own_hosts(config)).collect(),
        files_host: files_host(config),
        hsts_max_age: seconds(listen.hsts_max_age_s),
        keep_alive: seconds(listen.keep_alive_s),
        trusted_proxies: listen.trusted_proxies()?,
        proxy_header: match listen.proxy_header {
            config::ProxyHeader::XForwardedFor => ProxyHeader::XForwardedFor,
            config::ProxyHeader::Forwarded => ProxyHeader::Forwarded,
        },
        max_connections: limits.connections,
        max_connections_per_address: limits.connections_per_address,
        max_unidentified_per_address: limits.unidentified_per_address,
        outbox_bytes: limits.outbox_kib.saturating_mul(1024),
        write_deadline: seconds(limits.write_deadline_s),
        heartbeat: seconds(limits.heartbeat_s),
        frames: Rate { per_second: limits.frames_per_second, burst: limits.frames_burst },
        user_sends: Rate { per_second: limits.user_sends_per_second, burst: limits.user_sends_burst },
        return_spread: seconds(limits.return_spread_s),
        ..SocketSettings::default()
    })
}

/// The hosts of the configured URLs of this server.
fn own_hosts(config: &Config) -> impl Iterator<Item = String> {
    let urls = [&config.listen.public_url, &config.cluster.socket_url, &config.files.public_url];
    urls.into_iter().filter_map(|url| host_of(url))
}

/// The host that has only files, unless the application is there, too.
fn files_host(config: &Config) -> Option<String> {
    let others = [public_url(&config.listen), config.cluster.socket_url.clone()];
    host_of(&config.files.public_url)
        .filter(|files| !others.iter().filter_map(|url| host_of(url)).any(|other| other == *files))
}

fn host_of(url: &str) -> Option<String> {
    url.parse::<Uri>().ok()?.host().map(|host| host.trim_end_matches('.').to_ascii_lowercase())
}

pub(crate) fn rest(config: &Config) -> RestSettings {
    let (listen, limits) = (&config.listen, &config.limits);
    RestSettings {
        public_url: public_url(listen),
        allowed_origins: listen.origins.clone(),
        files_url: Some(config.files.public_url.trim_end_matches('/').to_owned())
            .filter(|url| !url.is_empty()),
        secure_cookies: uses_https(listen),

        per_address: Rate {
            per_second: limits.requests_per_address_per_second,
            burst: limits.requests_per_address_burst,
        },
        per_stranger: Rate {
            per_second: limits.sign_ins_per_address_per_second,
            burst: limits.sign_ins_per_address_burst,
        },
        per_user: Rate {
            per_second: limits.requests_per_user_per_second,
            burst: limits.requests_per_user_burst,
        },
        per_hook: Rate {
            per_second: config.webhooks.incoming_per_second,
            burst: config.webhooks.incoming_burst,
        },
        ..RestSettings::default()
    }
}

/// What operations allow.
pub(crate) fn policy(config: &Config) -> Policy {
    Policy {
        public_url: public_url(&config.listen),
        passwords: config.auth.passwords,
        provider_grace: u64::from(config.auth.provider_grace_s) * 1_000,
        registration: match config.auth.registration {
            _ if !config.auth.passwords => Some(Registration::Closed),
            config::Registration::Unset => None,
            config::Registration::Open => Some(Registration::Open),
            config::Registration::Invited => Some(Registration::Invited),
            config::Registration::Closed => Some(Registration::Closed),
        },
        is_reachable_by_others: config.listen.is_reachable_by_others(),
        deleted_room_days: config.retention.deleted_room_days,
        digest_interval: u64::from(config.mail.digest_hours) * 60 * 60_000,
        administrators: config.admin.accounts.clone(),
        bot_creators: config.chosen.contains_key("bots.creators").then_some(match config.bots.creators {
            config::BotCreators::Everybody => Allowed::Everybody,
            config::BotCreators::Administrators => Allowed::Administrators,
        }),
        retention: actors(config).retention,
    }
}

/// Whether browsers reach this server over HTTPS. The `Host` header says nothing about that: a proxy may send its own.
fn uses_https(listen: &config::ListenConfig) -> bool {
    listen.has_tls() || listen.behind_proxy || public_url(listen).starts_with("https://")
}

/// The collector for traces or for metrics.
pub(crate) fn collector(config: &Config, destination: &config::Destination) -> Result<Collector> {
    let telemetry = &config.telemetry;
    let mut resource = vec![
        (names::SERVICE_NAME.to_owned(), telemetry.service_name.clone()),
        (names::SERVICE_VERSION.to_owned(), env!("CARGO_PKG_VERSION").to_owned()),
    ];
    if config.cluster.enabled {
        resource.push((names::SERVICE_INSTANCE_ID.to_owned(), node_name(&config.cluster)?));
    }
    resource.extend(telemetry.attributes()?);
    Ok(Collector {
        endpoint: destination.endpoint.clone(),
        protocol: match destination.protocol {
            config::OtlpProtocol::Grpc => Protocol::Grpc,
            config::OtlpProtocol::Http => Protocol::Http,
        },
        headers: match &destination.headers {
            Some(headers) => headers.iter().map(|(name, value)| (name.clone(), value.0.clone())).collect(),
            None => telemetry.headers()?,
        },
        timeout: Duration::from_millis(destination.timeout_ms.into()),
        resource,
        queue: telemetry.queue,
    })
}

/// Which messages are traced.
pub(crate) fn sampling(config: &config::TelemetryConfig) -> SamplingConfig {
    SamplingConfig {
        ratio: config.ratio,
        extra_per_second: config.extra_per_second,
        slow: Duration::from_millis(config.slow_ms.into()),
        parent_based: config.parent_based,
    }
}

/// The URL under which browsers reach this server, without a slash at the end.
pub(crate) fn public_url(listen: &config::ListenConfig) -> String {
    if !listen.public_url.is_empty() {
        return listen.public_url.trim_end_matches('/').to_owned();
    }
    let scheme = if listen.has_tls() { "https" } else { "http" };
    format!("{scheme}://{}", reachable(listen.address()))
}

/// The name of this server in the cluster.
pub(crate) fn node_name(config: &config::ClusterConfig) -> Result<String> {
    if config.node.is_empty() { host_name() } else { Ok(config.node.clone()) }
}

fn host_name() -> Result<String> {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let name = name.trim().split('.').next().unwrap_or_default().to_ascii_lowercase();
    if name.is_empty() {
        bail!("cluster.node is empty, and this host has no name");
    }
    Ok(name)
}

/// A file with certificates, and what they are used for.
pub(crate) struct CertificateFile {
    pub(crate) purpose: &'static str,
    pub(crate) path: PathBuf,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn defaults() -> Config {
        Config::load(None).unwrap()
    }

    /// Compares the default configuration with the defaults of another crate.
    fn agrees(ours: impl std::fmt::Debug, theirs: impl std::fmt::Debug) {
        assert_eq!(format!("{ours:#?}"), format!("{theirs:#?}"));
    }

    #[test]
    fn the_default_file_says_what_the_parts_do_by_themselves() {
        let config = defaults();
        agrees(sqlite(&config.store), SqliteOptions::default());
        agrees(scylla(&config.scylla).unwrap(), ScyllaOptions::default());
        agrees(actors(&config), actors::environment::ActorSettings::default());
        agrees(auth(&config).unwrap(), AuthSettings::default());
        agrees(sockets(&config).unwrap(), SocketSettings::default());
        agrees(rest(&config), RestSettings::default());
    }

    #[test]
    fn a_seal_is_made_of_the_files_and_a_short_secret_is_refused_without_showing_it() {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, text).unwrap();
            path
        };
        let seal_of = |current, previous| {
            let mut config = defaults().auth;
            (config.seal_secret_file, config.seal_secret_file_previous) = (current, previous);
            seal(&config)
        };
        let good = file("good", &format!("{}\n", "s".repeat(32)));
        assert!(seal_of(good.clone(), Path::new("").into()).unwrap().is_some());
        assert!(seal_of(good.clone(), good.clone()).unwrap().is_some());
        // Surrounding white space does not count.
        let short = file("short", &format!("{}\n ", "s".repeat(31)));
        for (key, current, previous) in [
            ("auth.seal_secret_file ", short.clone(), good.clone()),
            ("auth.seal_secret_file_previous ", good.clone(), short.clone()),
            ("auth.seal_secret_file ", folder.path().join("missing"), good.clone()),
        ] {
            let error = format!("{:#}", seal_of(current, previous).unwrap_err());
            assert!(error.contains(key) && !error.contains("sss"), "{error}");
        }
    }

    #[test]
    fn the_refresh_cookie_is_secure_wherever_browsers_use_https() {
        let is_secure = |change: fn(&mut config::ListenConfig)| {
            let mut config = defaults();
            change(&mut config.listen);
            rest(&config).secure_cookies
        };
        assert!(!is_secure(|_| {}), "http://127.0.0.1:8080/");
        assert!(!is_secure(|listen| listen.public_url = "http://chat.lan".into()));
        assert!(is_secure(|listen| listen.public_url = "https://chat.example".into()));
        assert!(is_secure(|listen| listen.certificate = "c.pem".into()));
        assert!(is_secure(|listen| listen.behind_proxy = true));
    }

    #[test]
    fn the_hosts_of_the_configured_urls_are_known() {
        let mut config = defaults();
        config.listen.hosts = vec!["other.example".into()];
        config.listen.public_url = "https://chat.example:8443".into();
        config.cluster.socket_url = "wss://a.chat.example/v1/socket".into();
        assert_eq!(sockets(&config).unwrap().hosts, ["other.example", "chat.example", "a.chat.example"]);
    }

    #[test]
    fn files_have_a_host_of_their_own_unless_the_application_is_there() {
        let files_host = |files: &str| {
            let mut config = defaults();
            config.listen.public_url = "https://chat.example".into();
            config.cluster.socket_url = "wss://a.chat.example/v1/socket".into();
            config.files.public_url = files.into();
            sockets(&config).unwrap().files_host
        };
        assert_eq!(files_host("https://Files.example:8443/x").as_deref(), Some("files.example"));
        for shared in ["", "https://CHAT.example:8443", "https://a.chat.example"] {
            assert_eq!(files_host(shared), None, "{shared}");
        }
    }

    #[test]
    fn the_public_url_is_the_address_unless_told() {
        let mut listen = defaults().listen;
        listen.settle(|_| Ok("0.0.0.0:81".parse()?)).unwrap();
        assert_eq!(public_url(&listen), "http://127.0.0.1:81");
        listen.settle(|_| Ok("[::1]:82".parse()?)).unwrap();
        listen.certificate = "c.pem".into();
        assert_eq!(public_url(&listen), "https://[::1]:82");
        for url in ["https://chat.example", "https://chat.example/"] {
            listen.public_url = url.into();
            assert_eq!(public_url(&listen), "https://chat.example");
        }
    }

    #[test]
    fn a_public_url_with_a_path_names_an_origin_and_a_path() {
        for url in ["https://example.com/team/chat", "https://example.com/team/chat/"] {
            let mut config = defaults();
            config.listen.public_url = url.into();
            let sockets = sockets(&config).unwrap();
            assert_eq!(
                (&*sockets.path_prefix, &*sockets.origins),
                ("/team/chat", &["https://example.com".to_owned()][..])
            );
            assert_eq!(rest(&config).public_url, "https://example.com/team/chat");
        }
    }
}
