//! The check of the configuration that `serve` and `check-config` share: its values, and the files that it names.
//!
//! It calls the code that a server starts with, but opens no port and no connection, and creates nothing.

use std::{
    io::ErrorKind,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail};
use rustix::fs::{Access, AtFlags, CWD};
use telemetry::LogFilter;

use crate::{
    admin, backups, cluster_join,
    config::{BackupLocation, Config, FileStore, StoreKind},
    file_storage, mail, message_search, notifications, settings,
};

/// A comment with which a configuration file says that it is for another machine, such as a container.
const SKIP_COMMENT: &str = "# check-config: skip-missing-files";

/// What a file means that the configuration names, but that does not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MissingFiles {
    Refuse,
    Skip,
}

impl MissingFiles {
    /// For `check-config`: as its option or the file's comment says.
    pub(crate) fn of(file: &Path, is_asked: bool) -> Self {
        let text = operator_files::read_text(file).unwrap_or_default();
        if is_asked || text.lines().any(|line| line.trim() == SKIP_COMMENT) {
            Self::Skip
        } else {
            Self::Refuse
        }
    }
}

/// Loads the configuration of a server, and checks it.
///
/// # Errors
/// When a server can't start with it.
pub(crate) fn load(file: Option<&Path>, missing: MissingFiles) -> Result<Config> {
    let mut config = Config::load(file)?;
    let warnings = check(&config, missing).map_err(|error| config.redaction.error(error))?;
    for warning in warnings {
        config.warnings.push(config.redaction.text(&warning));
    }
    Ok(config)
}

/// Returns the warnings.
fn check(config: &Config, missing: MissingFiles) -> Result<Vec<String>> {
    let level = &config.log.level;
    LogFilter::parse(level).with_context(|| {
        format!("log.level is {level:?}: expected a level, or a list such as \"info,scylla=warn\"")
    })?;
    let mut preflight = Preflight { config, missing, warnings: Vec::new() };
    preflight.ports()?;
    preflight.queues()?;
    preflight.folders()?;
    preflight.backups()?;
    preflight.clients()?;
    preflight.cluster()?;
    preflight.services()?;
    Ok(preflight.warnings)
}

struct Preflight<'a> {
    config: &'a Config,
    missing: MissingFiles,
    warnings: Vec<String>,
}

impl Preflight<'_> {
    /// Runs a check that reads the files of these keys, unless one is missing and may be, or is a pipe: that has its content once.
    fn with_files<T>(&mut self, files: &[(&str, &PathBuf)], check: impl FnOnce() -> Result<T>) -> Result<()> {
        let mut can_check = true;
        for (key, path) in files.iter().filter(|(_, path)| !path.as_os_str().is_empty()) {
            match path.metadata() {
                Ok(found) => can_check &= found.is_file() || found.is_dir(),
                Err(error) if error.kind() == ErrorKind::NotFound && self.missing == MissingFiles::Skip => {
                    self.warnings.push(format!("{key} {} does not exist here: not checked", path.display()));
                    can_check = false;
                }
                Err(error) => {
                    return Err(error).with_context(|| format!("can't read {key} {}", path.display()));
                }
            }
        }
        if can_check { check().map(drop) } else { Ok(()) }
    }

    fn ports(&self) -> Result<()> {
        let Config { listen, admin, cluster, .. } = self.config;
        let mut tcp: Vec<(&str, SocketAddr)> = vec![("listen.address", listen.address())];
        tcp.extend(admin.address().map(|address| ("admin.listen", address)));
        tcp.extend(cluster.enabled.then(|| ("cluster.link", cluster.link())));
        for (place, (key, one)) in tcp.iter().enumerate() {
            for (other_key, other) in &tcp[place + 1..] {
                let is_any = one.ip().is_unspecified() || other.ip().is_unspecified();
                let overlap = one.ip() == other.ip() || is_any && one.is_ipv4() == other.is_ipv4();
                if overlap && one.port() == other.port() && one.port() != 0 {
                    bail!("{key} is {one}, and {other_key} is {other}: expected different ports");
                }
            }
        }
        Ok(())
    }

    /// The memory of these queues is reserved at the start, and the process aborts if that fails.
    fn queues(&self) -> Result<()> {
        let Config { store, telemetry, .. } = self.config;
        for (key, is_used, items, item_bytes) in [
            ("store.write_queue", store.kind == StoreKind::Sqlite, store.write_queue, 24),
            ("telemetry.queue", telemetry.traces.is_some(), telemetry.queue, 368),
        ] {
            let mut memory = Vec::<u8>::new();
            if is_used && memory.try_reserve_exact(items.saturating_mul(item_bytes)).is_err() {
                bail!("{key} is {items}, which needs more memory than there is: expected thousands");
            }
            std::hint::black_box(memory);
        }
        Ok(())
    }

    fn folders(&mut self) -> Result<()> {
        let folder = &self.config.store.folder;
        let existing = folder.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
        if !existing.is_dir() {
            bail!("store.folder is {folder:?}, but {existing:?} is not a folder");
        }
        if let Err(error) = rustix::fs::accessat(CWD, existing, Access::WRITE_OK, AtFlags::EACCESS) {
            let problem =
                format!("store.folder is {folder:?}, but this user can't write to {existing:?}: {error}");
            if existing == folder && self.missing == MissingFiles::Refuse {
                bail!(problem);
            }
            // A service manager may create it.
            self.warnings.push(problem);
        }
        let socket = self.config.admin_socket();
        let parent = socket.as_deref().and_then(Path::parent).unwrap_or(Path::new(""));
        // The server creates the data folder.
        let absolute = |path: &Path| std::path::absolute(path).unwrap_or_default();
        if absolute(folder).starts_with(absolute(parent)) {
            return Ok(());
        }
        self.with_files(&[("the folder of admin.socket", &parent.to_owned())], || Ok(()))
    }

    fn backups(&mut self) -> Result<()> {
        let config @ Config { backup, s3, .. } = self.config;
        if config.backs_up_unencrypted_keys() {
            self.warnings.push(
                "backup.to is set, but auth.seal_secret_file is not, so whoever reads a backup can forge access tokens: see \
                 docs/operate/secrets.md"
                    .to_owned(),
            );
        }
        // It is not created, because a disk that is not mounted would go unnoticed.
        if let Some(BackupLocation::Folder(folder)) = backup.to() {
            self.with_files(&[("backup.to", &folder)], || {
                let real = folder.canonicalize()?;
                if config.store.folder.canonicalize().is_ok_and(|data| real.starts_with(data)) {
                    bail!("backup.to is {folder:?}, which is in the data folder: expected another disk");
                }
                rustix::fs::accessat(CWD, &real, Access::WRITE_OK, AtFlags::EACCESS)
                    .with_context(|| format!("backup.to is {folder:?}, but this user can't write there"))
            })?;
        }
        for location in backup.to().into_iter().chain(backup.restore_from()) {
            if matches!(location, BackupLocation::Bucket { .. }) {
                self.with_files(
                    &[("s3.secret_key_file", &s3.secret_key_file), ("s3.ca_file", &s3.ca_file)],
                    || {
                        backups::check_bucket(config, &location)
                            .with_context(|| format!("can't use [s3] for {location}"))
                    },
                )?;
            }
        }
        Ok(())
    }

    /// What clients and operators are served with.
    fn clients(&mut self) -> Result<()> {
        let config = self.config;
        let Config { listen, auth, admin, .. } = config;
        self.with_files(&[("listen.certificate", &listen.certificate), ("listen.key", &listen.key)], || {
            let tls = settings::sockets(config)?.tls;
            tls.map(|files| files.check()).transpose().context("can't use listen.certificate and listen.key")
        })?;
        let mut files = vec![
            ("auth.seal_secret_file", &auth.seal_secret_file),
            ("auth.seal_secret_file_previous", &auth.seal_secret_file_previous),
        ];
        files.extend(auth.signing_key_files.iter().map(|file| ("auth.signing_key_files", file)));
        self.with_files(&files, || {
            let runtime = tokio::runtime::Builder::new_current_thread().build()?;
            runtime.block_on(settings::auth(config)?.check_key_files()).context("auth.signing_key_files")
        })?;
        if admin.address().is_some() && admin.has_token() {
            self.with_files(&[("admin.token_file", &admin.token_file)], || {
                admin::server::read_token(&admin.token_file)
            })?;
        }
        Ok(())
    }

    /// The external database, and the other servers.
    fn cluster(&mut self) -> Result<()> {
        let Config { store, scylla, cluster, .. } = self.config;
        if store.kind == StoreKind::Scylla {
            let mut files = vec![
                ("scylla.ca_file", &scylla.ca_file),
                ("scylla.certificate", &scylla.certificate),
                ("scylla.key", &scylla.key),
            ];
            files
                .extend((!scylla.user.is_empty()).then_some(("scylla.password_file", &scylla.password_file)));
            self.with_files(&files, || settings::scylla(scylla)?.check().context("can't use [scylla]"))?;
        }
        if !cluster.enabled {
            return Ok(());
        }
        cluster_join::check_name(cluster)?;
        let secrets = [
            ("cluster.secret_file", &cluster.secret_file),
            ("cluster.previous_secret_file", &cluster.previous_secret_file),
        ];
        self.with_files(&secrets, || cluster_join::secrets(cluster))?;
        if !cluster.development_tls.as_os_str().is_empty() {
            return Ok(());
        }
        let files = [
            ("cluster.certificate", &cluster.certificate),
            ("cluster.key", &cluster.key),
            ("cluster.ca", &cluster.ca),
        ];
        self.with_files(&files, || cluster_join::tls(cluster, &settings::node_name(cluster)?))
    }

    /// Other services that this server calls.
    fn services(&mut self) -> Result<()> {
        let config = self.config;
        let Config { mail, s3, opensearch, outbound, telemetry, .. } = config;
        if !mail.server.is_empty() {
            self.with_files(&mail.files(), || mail::check(config))?;
        }
        if config.file_store() == FileStore::S3 {
            let files = [("s3.secret_key_file", &s3.secret_key_file), ("s3.ca_file", &s3.ca_file)];
            self.with_files(&files, || {
                files::FileStorage::check_s3(&file_storage::s3(s3)?).context("can't use [s3]")
            })?;
        }
        if config.search.enabled && !opensearch.url.is_empty() {
            let files = [
                ("opensearch.password_file", &opensearch.password_file),
                ("opensearch.ca_file", &opensearch.ca_file),
            ];
            self.with_files(&files, || message_search::opensearch(opensearch))?;
        }
        if !outbound.ca_file.as_os_str().is_empty() {
            self.with_files(&[("outbound.ca_file", &outbound.ca_file)], || notifications::client(config))?;
        }
        for (name, provider) in config.sso.providers() {
            let key = format!("sso.{name}.client_secret_file");
            let files =
                [(key.as_str(), &provider.client_secret_file), ("outbound.ca_file", &outbound.ca_file)];
            self.with_files(&files, || crate::identity_providers::build(config, name, provider))?;
        }
        for destination in [&telemetry.traces, &telemetry.metrics].into_iter().flatten() {
            self.with_files(&[("telemetry.headers_file", &telemetry.headers_file)], || {
                settings::collector(config, destination)?.check().context("can't use telemetry.headers")
            })?;
        }
        Ok(())
    }
}
