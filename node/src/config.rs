//! The configuration: defaults, overridden by a file, overridden by the environment.
//!
//! Nothing else reads the environment. Unknown keys and invalid values are errors before the server opens anything. [`Config`]
//! mirrors the default file, which explains each field.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail};
use config::{File, FileFormat, Map, Value, ValueKind};
use gateway::limits::Network;
use outbound::Proxy;
use push::FcmUrls;
use serde::Deserialize;

mod admin;
mod backup;
mod checks;
mod cluster;
mod files;
mod integrations;
mod limits;
mod listen;
mod mail;
mod misreadings;
mod names;
mod normalize;
mod otel;
mod paths;
mod redaction;
mod scylla;
mod search;
mod source;
mod sso;
mod telemetry;
#[cfg(test)]
pub(crate) mod tests;
mod variables;

pub(crate) use admin::AdminConfig;
pub(crate) use backup::{BackupConfig, BackupLocation};
use checks::at_least;
pub(crate) use checks::secret;
pub(crate) use cluster::ClusterConfig;
pub(crate) use files::{FileStore, FilesConfig, S3Config};
pub(crate) use integrations::{BotsConfig, PreviewsConfig, WebhooksConfig};
pub(crate) use limits::LimitsConfig;
pub(crate) use listen::{ListenConfig, reachable};
pub(crate) use mail::{MailConfig, Sender};
pub(crate) use names::HostName;
use redaction::Redaction;
pub(crate) use scylla::ScyllaConfig;
pub(crate) use search::{OpenSearchConfig, SearchConfig};
pub(crate) use sso::{ProviderConfig, SsoConfig};
pub(crate) use telemetry::{Destination, TelemetryConfig};
use variables::Variables;

/// Values by key, such as `auth.registration`.
type Values = BTreeMap<String, Value>;

/// The default file, as `rookery config` prints it.
pub(crate) const DEFAULTS: &str = include_str!("../config.default.toml");

/// Keys that hold lists. In the environment, commas separate their items.
const LISTS: &[&str] = &[
    "listen.trusted_proxies",
    "listen.origins",
    "listen.hosts",
    "scylla.contact_points",
    "cluster.seeds",
    "cluster.roles",
    "auth.signing_key_files",
    "admin.hosts",
    "outbound.networks",
    "webhooks.allowed_networks",
    "previews.blocked_domains",
    "files.types",
    "telemetry.attributes",
    "admin.accounts",
    "sso.example.scopes",
    "sso.example.domains",
    "sso.example.groups",
    "sso.example.admin_groups",
    "sso.example.rooms",
];

/// Keys that hold secrets themselves, and not the name of a file.
const SECRETS: &[&str] = &[
    "scylla.password",
    "mail.password",
    "outbound.proxy",
    "s3.secret_key",
    "telemetry.headers",
    "sso.example.client_secret",
];

/// What is shown in place of a secret.
const HIDDEN: &str = "(secret)";

fn is_list(key: &str) -> bool {
    LISTS.contains(&&*sso::generic_key(key))
}

fn is_secret(key: &str) -> bool {
    SECRETS.contains(&&*sso::generic_key(key))
}

/// Minimum length of the admin token.
pub(crate) const TOKEN_CHARS: usize = 32;

/// Defines the type of a key that has a fixed set of values. The error for another value lists them.
macro_rules! choice {
    ($name:ident: $($word:literal = $variant:ident),+) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
        #[serde(try_from = "String")]
        pub(crate) enum $name {
            $($variant),+
        }

        impl TryFrom<String> for $name {
            type Error = String;

            fn try_from(word: String) -> std::result::Result<Self, String> {
                match word.as_str() {
                    $($word => Ok(Self::$variant),)+
                    _ => Err(format!("{word:?}: expected {:?}", [$($word),+])),
                }
            }
        }
    };
}

choice!(ProxyHeader: "x-forwarded-for" = XForwardedFor, "forwarded" = Forwarded);
choice!(StoreKind: "sqlite" = Sqlite, "scylla" = Scylla);
choice!(FileStoreKind: "" = Automatic, "folder" = Folder, "s3" = S3, "off" = Off);
choice!(ServerRole: "rooms" = Rooms, "gateway" = Gateway);
choice!(Synchronous: "full" = Full, "normal" = Normal);
choice!(OtlpProtocol: "grpc" = Grpc, "http" = Http);
choice!(Registration: "" = Unset, "open" = Open, "invited" = Invited, "closed" = Closed);
choice!(BotCreators: "everybody" = Everybody, "administrators" = Administrators);
choice!(MailEncryption: "starttls" = StartTls, "tls" = Tls, "none" = None);
choice!(LogFormat: "auto" = Auto, "human" = Human, "json" = Json);

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    pub(crate) listen: ListenConfig,
    pub(crate) store: StoreConfig,
    pub(crate) backup: BackupConfig,
    pub(crate) scylla: ScyllaConfig,
    pub(crate) cluster: ClusterConfig,
    pub(crate) auth: AuthConfig,
    pub(crate) sso: SsoConfig,
    pub(crate) mail: MailConfig,
    pub(crate) files: FilesConfig,
    pub(crate) s3: S3Config,
    pub(crate) limits: LimitsConfig,
    pub(crate) rooms: RoomsConfig,
    pub(crate) retention: RetentionConfig,
    pub(crate) search: SearchConfig,
    pub(crate) opensearch: OpenSearchConfig,
    pub(crate) admin: AdminConfig,
    pub(crate) outbound: OutboundConfig,
    pub(crate) push: PushConfig,
    pub(crate) bots: BotsConfig,
    pub(crate) webhooks: WebhooksConfig,
    pub(crate) previews: PreviewsConfig,
    pub(crate) log: LogConfig,
    pub(crate) telemetry: TelemetryConfig,
    /// What the file and the environment say, without secrets, by key.
    #[serde(skip)]
    pub(crate) chosen: BTreeMap<String, String>,
    /// What may be meant otherwise than it is used, or was not checked.
    #[serde(skip)]
    pub(crate) warnings: Vec<String>,
    /// Removes secrets from messages that quote values.
    #[serde(skip)]
    pub(crate) redaction: Redaction,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StoreConfig {
    pub(crate) kind: StoreKind,
    pub(crate) folder: PathBuf,
    pub(crate) synchronous: Synchronous,
    pub(crate) readers: usize,
    pub(crate) write_queue: usize,
    pub(crate) max_mib: u32,
}

/// A text that debug output hides.
#[derive(Clone, Deserialize)]
#[serde(transparent)]
pub(crate) struct HiddenText(pub(crate) String);

impl fmt::Debug for HiddenText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("…")
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AuthConfig {
    pub(crate) registration: Registration,
    pub(crate) passwords: bool,
    pub(crate) provider_check_s: u32,
    pub(crate) provider_grace_s: u32,
    pub(crate) issuer: String,
    pub(crate) access_token_minutes: u32,
    pub(crate) sign_in_days: u32,
    pub(crate) signing_key_days: u32,
    pub(crate) seal_secret_file: PathBuf,
    pub(crate) seal_secret_file_previous: PathBuf,
    pub(crate) signing_key_files: Vec<PathBuf>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RoomsConfig {
    pub(crate) idle_s: u32,
    pub(crate) waiting: usize,
    pub(crate) waiting_kib: usize,
    pub(crate) offline_after_ms: u32,
    pub(crate) pacing: u32,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RetentionConfig {
    pub(crate) max_age_days: u32,
    pub(crate) max_entries: u64,
    pub(crate) activity_days: u32,
    pub(crate) deleted_room_days: u32,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct OutboundConfig {
    networks: Vec<String>,
    proxy: HiddenText,
    pub(crate) ca_file: PathBuf,
    pub(crate) requests_per_host_per_second: u32,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PushConfig {
    pub(crate) enabled: bool,
    pub(crate) contact: String,
    pub(crate) fcm_url: String,
    pub(crate) fcm_token_url: String,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LogConfig {
    pub(crate) level: String,
    pub(crate) format: LogFormat,
}

impl Config {
    /// Loads the configuration of this process.
    ///
    /// # Errors
    /// When a key is unknown or has an invalid value. The message names the key, its value and what is allowed.
    pub(crate) fn load(file: Option<&Path>) -> Result<Self> {
        Self::merge(file, &variables::read()?)
    }

    /// The same without the environment.
    pub(crate) fn of_file(file: &Path) -> Result<Self> {
        Self::merge(Some(file), &Variables::new())
    }

    fn merge(file: Option<&Path>, variables: &Variables) -> Result<Self> {
        let mut chosen = config::Config::builder();
        if let Some(file) = file {
            chosen = chosen.add_source(source::ConfigFile::read(file)?);
        }
        for (key, value) in variables::of_keys(variables) {
            chosen = chosen.set_override(&key, value).with_context(|| format!("unknown key {key}"))?;
        }
        let chosen = chosen.build()?;
        let redaction = Redaction::of(&misreadings::flatten(&chosen.cache));
        let mut config = Self::with_defaults(chosen, variables).map_err(|error| redaction.error(error))?;
        for text in config.warnings.iter_mut().chain(config.chosen.values_mut()) {
            *text = redaction.text(text);
        }
        Ok(Self { redaction, ..config })
    }

    fn with_defaults(chosen: config::Config, variables: &Variables) -> Result<Self> {
        let defaults = File::from_str(&sso::defaults_for(&chosen)?, FileFormat::Toml);
        let known = config::Config::builder().add_source(defaults.clone()).build()?;
        refuse_unknown("", &known.cache, &chosen.cache)?;
        let told = misreadings::flatten(&chosen.cache);
        let known = misreadings::flatten(&known.cache);
        misreadings::check_types(&known, &told)?;
        misreadings::check_paths(&told)?;
        let corrections = paths::corrections(&told);
        let mut merged = config::Config::builder().add_source(defaults).add_source(chosen);
        for wrong in &corrections {
            merged = merged.set_override(&wrong.key, wrong.used.clone())?;
        }
        let merged = merged.build()?;
        misreadings::check_variables(variables, &misreadings::flatten(&merged.cache))?;
        let mut config: Self = merged.try_deserialize()?;
        config.warnings.extend(corrections.into_iter().map(|wrong| wrong.warning));
        config.warnings.extend(misreadings::quoted_variables(variables).chain(config.sso.warnings()));
        config.chosen = told.into_iter().map(without_secret).collect();
        config.normalize()?;
        let unused = otel::apply(&mut config.telemetry, &config.chosen, variables);
        if !unused.is_empty() {
            config
                .warnings
                .push(format!("these environment variables have no effect: {}", unused.join(", ")));
        }
        config.check()?;
        Ok(config)
    }

    /// Checks ranges, and values that depend on each other.
    fn check(&self) -> Result<()> {
        self.listen.check()?;
        self.admin.check()?;
        at_least("store.readers", self.store.readers, 1)?;
        at_least("store.write_queue", self.store.write_queue, 1)?;
        self.scylla.check()?;
        self.cluster.check(self.store.kind)?;
        self.auth.check()?;
        self.sso.check(self.auth.passwords)?;
        self.mail.check(&self.listen.public_url)?;
        self.files.check(self.cluster.enabled)?;
        self.backup.check(self.store.kind)?;
        self.s3.check(self.file_store() == FileStore::S3, self.backup.uses_bucket())?;
        self.opensearch.check(self.store.kind)?;
        self.limits.check()?;
        self.telemetry.check()?;
        self.outbound.check()?;
        self.push.check()?;
        self.webhooks.check()?;
        self.previews.blocked()?;
        at_least("rooms.waiting", self.rooms.waiting, 1)?;
        at_least("rooms.waiting_kib", self.rooms.waiting_kib, 1)
    }

    /// Path of the admin socket; `None` if it is switched off.
    pub(crate) fn admin_socket(&self) -> Option<PathBuf> {
        match self.admin.socket.to_str() {
            Some("off") => None,
            Some("") => Some(self.store.folder.join("admin.sock")),
            _ => Some(self.admin.socket.clone()),
        }
    }
}

impl AuthConfig {
    fn check(&self) -> Result<()> {
        at_least("auth.access_token_minutes", self.access_token_minutes, 1)?;
        at_least("auth.provider_check_s", self.provider_check_s, 1)?;
        at_least("auth.provider_grace_s", self.provider_grace_s, 1)?;
        at_least("auth.sign_in_days", self.sign_in_days, 1)?;
        at_least("auth.signing_key_days", self.signing_key_days, 1)?;
        let has_seal = !self.seal_secret_file.as_os_str().is_empty();
        if !has_seal && !self.seal_secret_file_previous.as_os_str().is_empty() {
            bail!("auth.seal_secret_file_previous needs auth.seal_secret_file");
        }
        if self.signing_key_files.iter().any(|file| file.as_os_str().is_empty()) {
            bail!("auth.signing_key_files contains \"\": expected paths of files");
        }
        Ok(())
    }
}

impl OutboundConfig {
    /// Networks that may be reached besides public addresses.
    pub(crate) fn networks(&self) -> Result<Vec<Network>> {
        let parse =
            |text: &String| text.parse().with_context(|| format!("outbound.networks contains {text:?}"));
        self.networks.iter().map(parse).collect()
    }

    pub(crate) fn proxy(&self) -> Result<Option<Proxy>> {
        (!self.proxy.0.is_empty()).then(|| self.proxy.0.parse().context("outbound.proxy")).transpose()
    }

    fn check(&self) -> Result<()> {
        self.proxy()?;
        self.networks()?;
        at_least("outbound.requests_per_host_per_second", self.requests_per_host_per_second, 1)
    }
}

impl PushConfig {
    fn check(&self) -> Result<()> {
        let Self { contact, .. } = self;
        let is_url = contact.starts_with("mailto:") || contact.starts_with("https://");
        if !contact.is_empty() && !is_url {
            bail!("push.contact is {contact:?}: expected a URL such as \"mailto:admin@chat.example\"");
        }
        self.fcm_urls().map(drop)
    }

    /// `None` if this server sends nothing to FCM.
    pub(crate) fn fcm_urls(&self) -> Result<Option<FcmUrls>> {
        if self.fcm_url.is_empty() && self.fcm_token_url.is_empty() {
            return Ok(None);
        }
        let Some(urls) = FcmUrls::new(&self.fcm_url, &self.fcm_token_url) else {
            bail!(
                "push.fcm_url and push.fcm_token_url must both be https URLs without a query, or both be empty"
            );
        };
        Ok(Some(urls))
    }
}

fn refuse_unknown(path: &str, known: &Value, chosen: &Value) -> Result<()> {
    let ValueKind::Table(known) = &known.kind else { return Ok(()) };
    let ValueKind::Table(table) = &chosen.kind else {
        bail!("{path}{} is a section, and can't have a value: its keys are {}", place(chosen), names(known));
    };
    let path_of = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
    for (key, value) in table {
        let Some(default) = known.get(key) else {
            // The value may be a secret, unless the key is a misspelling of one that holds none.
            let meant = known.keys().find(|name| letters(name) == letters(key)).map(|name| path_of(name));
            let is_public = !path.is_empty()
                && !matches!(value.kind, ValueKind::Table(_) | ValueKind::Array(_))
                && meant.is_some_and(|meant| !is_secret(&meant) && !paths::is_path(&meant));
            let shown =
                if is_public { format!(" with value {:?}", value.to_string()) } else { String::new() };
            bail!("unknown key {}{shown}{}: known keys are {}", path_of(key), place(value), names(known));
        };
        refuse_unknown(&path_of(key), default, value)?;
    }
    Ok(())
}

/// What stays the same if letters of a name are swapped or doubled.
fn letters(name: &str) -> BTreeSet<char> {
    name.chars().collect()
}

fn without_secret((key, value): (String, Value)) -> (String, String) {
    let text = if is_secret(&key) { HIDDEN.to_owned() } else { value.to_string() };
    (key, text)
}

fn place(value: &Value) -> String {
    value.origin().map(|origin| format!(" (in {origin})")).unwrap_or_default()
}

fn names(table: &Map<String, Value>) -> String {
    let mut names: Vec<&str> = table.keys().map(String::as_str).collect();
    names.sort_unstable();
    names.join(", ")
}
