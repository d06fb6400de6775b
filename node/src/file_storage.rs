//! Opens the storage for files, and starts what works on them.

use std::{path::PathBuf, sync::Arc, time::Duration};

use actors::Rooms;
use anyhow::{Context, Result};
use files::{FileStorage, Objects, ProcessingOptions, S3Options, ScannerAddress, StorageOptions};
use operations::{
    credentials::CredentialService,
    file_service::{FileAccess, FileParts, FileService, FileSettings},
};
use store::traits::notifications::FILES_KEY;
use tokio::time::sleep;

use crate::{
    config::{Config, FileStore, FilesConfig, S3Config},
    context::NodeContext,
};

/// Between two attempts to reach the storage.
const RETRY: Duration = Duration::from_secs(10);
const MIB: u64 = 1024 * 1024;

/// Starts files, unless the configuration switches them off. While their storage can't be reached, the server works without
/// them. Nothing may be removed from it for a copy of the database.
///
/// # Errors
/// When the settings can't work, or the database is unavailable.
pub(crate) async fn start(
    node: &NodeContext,
    auth: &CredentialService,
    rooms: &Rooms,
    removes_unused: bool,
) -> Result<FileAccess> {
    let config = &node.config;
    let Some(storage) = storage_options(config)? else {
        if config.file_store() == (FileStore::Off { because_shared: true }) {
            tracing::warn!(
                "nobody can upload files: set files.store to \"s3\", which all servers share, or to \"off\""
            );
        }
        return Ok(FileAccess::off());
    };
    let create = || [node.random.bits().to_be_bytes(), node.random.bits().to_be_bytes()].concat();
    let key = auth.server_key(FILES_KEY, create).await?;
    let key = key.try_into().ok().context("the key \"files\" in the database does not have 32 bytes")?;
    let processing = processing_options(node);
    let settings = file_settings(&config.files, &storage, &processing);
    let access = FileAccess::pending();
    let open = {
        let (node, rooms, access) = (node.clone(), rooms.clone(), access.clone());
        move |storage| {
            let service = create_service(node.clone(), rooms, storage, key, settings);
            if removes_unused {
                node.tasks.spawn(Arc::clone(&service).remove_unused(node.stop));
            }
            access.open(service);
        }
    };
    match FileStorage::open(storage.clone(), processing.clone()).await {
        Ok(storage) => open(storage),
        Err(error) if error.is_temporary() => {
            tracing::error!(%error, "nobody can upload or open files: trying again every 10 seconds");
            node.spawn_until_stop(async move {
                let storage = loop {
                    sleep(RETRY).await;
                    if let Ok(storage) = FileStorage::open(storage.clone(), processing.clone()).await {
                        break storage;
                    }
                };
                tracing::info!("files can be uploaded and opened now");
                open(storage);
            });
        }
        Err(error) => return Err(error).context("can't open the storage for files"),
    }
    Ok(access)
}

fn create_service(
    node: NodeContext,
    rooms: Rooms,
    storage: FileStorage,
    key: [u8; 32],
    settings: FileSettings,
) -> Arc<FileService> {
    if storage.keeps_deleted_files() {
        tracing::warn!(
            "the bucket has versioning, and refuses to delete versions: allow s3:DeleteObjectVersion, or erased files stay in it"
        );
    }
    let NodeContext { store, clock, random, tasks, .. } = node;
    FileService::new(FileParts { store, storage, rooms, clock, random, tasks, key, settings })
}

/// Opens the storage alone, to copy from it or to it.
///
/// # Errors
/// When it can't be used.
pub(crate) async fn open(config: &Config) -> Result<Option<FileStorage>> {
    let Some(options) = storage_options(config)? else { return Ok(None) };
    let storage = FileStorage::open(options, ProcessingOptions::default()).await;
    Ok(Some(storage.context("can't open the storage for files")?))
}

/// Opens the storage for a backup or a restore. Nothing is written, so its disk may be full.
///
/// # Errors
/// When the settings can't work.
pub(crate) async fn open_objects(config: &Config) -> Result<Option<Objects>> {
    let Some(options) = storage_options(config)? else { return Ok(None) };
    Ok(Some(Objects::open(options).await.context("can't open the storage for files")?))
}

/// Where the configuration keeps files; `None` if nobody can upload any.
///
/// # Errors
/// When the file with the secret can't be read.
fn storage_options(config: &Config) -> Result<Option<StorageOptions>> {
    match config.file_store() {
        FileStore::Folder(folder) => Ok(Some(StorageOptions::Folder(folder))),
        FileStore::S3 => s3(&config.s3).map(StorageOptions::S3).map(Some),
        FileStore::Off { .. } => Ok(None),
    }
}

pub(crate) fn s3(config: &S3Config) -> Result<S3Options> {
    Ok(S3Options {
        endpoint: config.endpoint.clone(),
        region: config.region.clone(),
        bucket: config.bucket.clone(),
        prefix: config.prefix.clone(),
        access_key: config.access_key.clone(),
        secret_key: config.secret_key()?,
        path_style: config.path_style,
        allow_http: config.allow_http,
        ca_file: Some(config.ca_file.clone()).filter(|file| !file.as_os_str().is_empty()),
    })
}

pub(crate) fn scanner(config: &FilesConfig) -> Option<ScannerAddress> {
    match config.scanner.as_str() {
        "" => None,
        path if path.starts_with('/') => Some(ScannerAddress::Unix(PathBuf::from(path))),
        address => Some(ScannerAddress::Tcp(address.to_owned())),
    }
}

fn processing_options(node: &NodeContext) -> ProcessingOptions {
    let config = &node.config.files;
    ProcessingOptions {
        max_pixels: u64::from(config.max_megapixels) * 1_000_000,
        threads: config.threads,
        scanner: scanner(config),
        scanner_passes_unscanned: Arc::clone(&node.scanner_passes_unscanned),
    }
}

fn file_settings(
    config: &FilesConfig,
    storage: &StorageOptions,
    processing: &ProcessingOptions,
) -> FileSettings {
    // So that a larger file is refused before its first byte, and not after its last.
    let mut file_bytes = u64::from(config.max_file_mib) * MIB;
    for (most, by) in [(processing.max_file_bytes(), "the virus scanner"), (storage.max_file_bytes(), "S3")] {
        if let Some(most) = most.filter(|most| *most < file_bytes) {
            tracing::warn!("files.max_file_mib is more than {by} takes: the limit is {} MiB", most / MIB);
            file_bytes = most;
        }
    }
    let in_encrypted_rooms = config.in_encrypted_rooms && config.types.is_empty();
    if in_encrypted_rooms && processing.scanner.is_some() {
        tracing::warn!(
            "the virus scanner can't check files in encrypted rooms: files.in_encrypted_rooms = false forbids them"
        );
    }
    let limit = |mib: u64| Some(mib.saturating_mul(MIB)).filter(|bytes| *bytes > 0);
    FileSettings {
        file_bytes,
        user_bytes: limit(config.user_mib),
        room_bytes: limit(config.room_mib),
        types: Some(config.types.clone()).filter(|types| !types.is_empty()),
        in_encrypted_rooms,
    }
}
