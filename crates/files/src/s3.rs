//! Files in a bucket of a service that speaks the protocol of Amazon S3.

mod client;
mod draft;
mod memory;

use std::{
    net::IpAddr,
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::{Duration, SystemTime},
};

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream, stream::BoxStream};
use http::{Method, Request, StatusCode, Uri, uri::Scheme};
use object_store::{
    BackoffConfig, GetOptions, GetRange, ObjectStore, ObjectStoreExt, PutPayload, RetryConfig,
    aws::{AmazonS3, AmazonS3Builder, AwsAuthorizer},
    client::{HttpRequestBody, HttpService},
    multipart::MultipartStore,
    path::Path,
    signer::Signer,
};
use tokio::time::sleep;

use self::{
    client::BucketClient,
    draft::{S3Draft, S3Part},
    memory::PartMemory,
};
use crate::{
    FileError, S3Options, StorageOptions,
    backend::{Draft, Object, ObjectStorage, Opened, PART_BYTES, PartDraft},
};

/// S3 takes 10,000 parts of a file: 48.8 GiB.
const MAX_FILE_BYTES: u64 = 10_000 * PART_BYTES as u64;
/// Records of multipart uploads that are not complete.
const TEMPORARY: &str = "temporary";
/// Versions of one object that are deleted. It has several only if a request was repeated.
const MAX_VERSIONS: usize = 100;
/// How often a request is repeated, within [`RETRY_TIMEOUT`].
const RETRIES: usize = 10;
/// After this time, the caller is told that the bucket is unavailable.
const RETRY_TIMEOUT: Duration = Duration::from_secs(20);
/// First and longest pause before a request is repeated.
const PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(3)];

impl StorageOptions {
    /// Bytes of the largest file that this storage can keep, if it has a limit.
    pub fn max_file_bytes(&self) -> Option<u64> {
        matches!(self, Self::S3(_)).then_some(MAX_FILE_BYTES)
    }
}

/// The bucket that has all files.
#[derive(Debug, Clone)]
pub(crate) struct Bucket {
    store: Arc<AmazonS3>,
    client: Arc<BucketClient>,
    prefix: Path,
    memory: PartMemory,
    region: String,
    /// `None` if deleted objects may stay as earlier versions. Otherwise whether the service has refused to delete a version.
    refuses_versions: Option<Arc<AtomicBool>>,
}

impl Bucket {
    pub(crate) fn open(options: &S3Options) -> Result<Self, FileError> {
        let endpoint = endpoint(options)?;
        // Without credentials the library would ask the metadata service of a cloud for some.
        if options.access_key.is_empty() || options.secret_key.is_empty() || options.bucket.is_empty() {
            return Err(FileError::Settings("S3 needs a bucket, an access key and a secret key".to_owned()));
        }
        let prefix = Path::parse(&options.prefix).map_err(|error| FileError::Settings(error.to_string()))?;
        let [init_backoff, max_backoff] = PAUSES;
        let client = BucketClient::new(options.ca_file.as_deref())?;
        let store = AmazonS3Builder::new()
            .with_endpoint(endpoint.to_string().trim_end_matches('/'))
            .with_virtual_hosted_style_request(!options.path_style)
            .with_region(&options.region)
            .with_bucket_name(&options.bucket)
            .with_access_key_id(&options.access_key)
            .with_secret_access_key(&options.secret_key)
            // TLS protects the bytes, and a hash of each part would take time from chat.
            .with_unsigned_payload(endpoint.scheme() == Some(&Scheme::HTTPS))
            // Not all services can delete several files at once.
            .with_disable_bulk_delete(true)
            .with_retry(RetryConfig {
                backoff: BackoffConfig { init_backoff, max_backoff, base: 2.0 },
                max_retries: RETRIES,
                retry_timeout: RETRY_TIMEOUT,
            })
            .with_http_connector(client.clone())
            .build()
            .map_err(|error| FileError::Settings(error.to_string()))?;
        Ok(Self {
            store: Arc::new(store),
            client: Arc::new(client),
            prefix,
            memory: PartMemory::new(),
            region: options.region.clone(),
            refuses_versions: None,
        })
    }

    /// Deletes all versions of an object, if the bucket keeps versions.
    pub(crate) fn deleting_versions(self) -> Self {
        Self { refuses_versions: Some(Arc::default()), ..self }
    }

    /// Deletes the versions from the newest on. Returns `false` if the service refuses that.
    async fn delete_versions(&self, path: &Path) -> Result<bool, FileError> {
        let unavailable = |error: &dyn std::fmt::Display| FileError::Unavailable(error.to_string());
        for _ in 0..MAX_VERSIONS {
            let version = match self.store.head(path).await {
                Ok(object) => object.version.unwrap_or_else(|| "null".to_owned()),
                Err(object_store::Error::NotFound { .. }) => return Ok(true),
                Err(error) => return Err(failed(error)),
            };
            // The library has no request for a version, but knows the object's URL, and signs requests.
            let mut url = self.store.signed_url(Method::DELETE, path, RETRY_TIMEOUT).await.map_err(failed)?;
            url.query_pairs_mut().clear().append_pair("versionId", &version);
            let request = Request::delete(url.as_str()).body(HttpRequestBody::empty());
            let mut request = request.map_err(|error| unavailable(&error))?;
            let credential = self.store.credentials().get_credential().await.map_err(failed)?;
            AwsAuthorizer::new(&credential, "s3", &self.region)
                .try_authorize(&mut request, None)
                .map_err(failed)?;
            match self.client.call(request).await.map_err(|error| unavailable(&error))?.status() {
                status if status.is_success() || status == StatusCode::NOT_FOUND => {}
                StatusCode::FORBIDDEN | StatusCode::METHOD_NOT_ALLOWED | StatusCode::NOT_IMPLEMENTED => {
                    return Ok(false);
                }
                status => return Err(unavailable(&format_args!("the deletion of a version got {status}"))),
            }
        }
        Ok(false)
    }

    fn path(&self, name: &str) -> Path {
        self.prefix.parts().chain(Path::from(name).parts()).collect()
    }

    async fn put_path(&self, path: &Path, payload: PutPayload) -> Result<(), FileError> {
        self.store.put(path, payload).await.map(drop).map_err(failed)
    }
}

#[async_trait]
impl ObjectStorage for Bucket {
    fn keeps_deleted_files(&self) -> bool {
        self.client.has_seen_versioning()
            && self.refuses_versions.as_ref().is_none_or(|refuses| refuses.load(Relaxed))
    }

    async fn part(&self) -> Result<Box<dyn PartDraft>, FileError> {
        Ok(Box::new(S3Part { bucket: self.clone(), buffer: self.memory.growing().await? }))
    }

    async fn draft(&self, name: &str, length: u64) -> Result<Box<dyn Draft>, FileError> {
        if length > MAX_FILE_BYTES {
            return Err(FileError::TooLargeToStore { most: MAX_FILE_BYTES });
        }
        Ok(Box::new(S3Draft::new(self.clone(), self.path(name), length, self.memory.whole().await?)))
    }

    async fn put(&self, name: &str, bytes: Bytes) -> Result<(), FileError> {
        self.put_path(&self.path(name), bytes.into()).await
    }

    /// Aborts multipart uploads that were not completed, if they were begun before `before`.
    async fn discard_drafts(&self, before: SystemTime) -> Result<(), FileError> {
        for record in self.list(TEMPORARY).await? {
            if record.modified >= before {
                continue;
            }
            let name = format!("{TEMPORARY}/{}", record.name);
            let text = self.read(&name, None).await?.bytes.try_collect::<Vec<_>>().await?.concat();
            let text = String::from_utf8_lossy(&text);
            if let Some((path, id)) = text.split_once('\n') {
                match self.store.abort_multipart(&Path::from(path), &id.to_owned()).await {
                    Ok(()) | Err(object_store::Error::NotFound { .. }) => {}
                    Err(error) => return Err(failed(error)),
                }
            }
            self.delete(&name).await?;
        }
        Ok(())
    }

    async fn list(&self, folder: &str) -> Result<Vec<Object>, FileError> {
        let listed = self.store.list_with_delimiter(Some(&self.path(folder))).await.map_err(failed)?;
        let objects = listed.objects.into_iter();
        Ok(objects
            .map(|object| Object {
                name: object.location.filename().unwrap_or_default().to_owned(),
                size: object.size,
                modified: object.last_modified.into(),
            })
            .collect())
    }

    async fn folders(&self, folder: &str) -> Result<Vec<String>, FileError> {
        let listed = self.store.list_with_delimiter(Some(&self.path(folder))).await.map_err(failed)?;
        let mut folders: Vec<String> =
            listed.common_prefixes.iter().filter_map(|path| path.filename().map(str::to_owned)).collect();
        folders.sort_unstable();
        Ok(folders)
    }

    async fn read(&self, name: &str, range: Option<Range<u64>>) -> Result<Opened, FileError> {
        let path = self.path(name);
        if range.as_ref().is_some_and(Range::is_empty) {
            let size = self.store.head(&path).await.map_err(read_failed)?.size;
            return Err(FileError::OutOfRange { size });
        }
        // Services ignore a range with a number that they can't read.
        let range = range.map(|range| range.start..range.end.min(i64::MAX.unsigned_abs()));
        let options = GetOptions { range: range.clone().map(GetRange::Bounded), ..GetOptions::default() };
        let result = match self.store.get_opts(&path, options).await {
            Ok(result) => result,
            // The service refuses a range after the end in ways that differ.
            Err(error @ object_store::Error::Generic { .. }) if range.is_some() => {
                let size = self.store.head(&path).await.map_err(read_failed)?.size;
                let is_beyond = range.is_some_and(|range| range.start >= size);
                return Err(if is_beyond { FileError::OutOfRange { size } } else { failed(error) });
            }
            Err(error) => return Err(read_failed(error)),
        };
        let (size, range) = (result.meta.size, result.range.clone());
        let reader = Reader {
            store: Arc::clone(&self.store),
            path,
            range: range.clone(),
            bytes: result.into_stream(),
            failures: 0,
        };
        let bytes = stream::try_unfold(reader, |mut reader| async move {
            Ok(reader.next().await?.map(|bytes| (bytes, reader)))
        });
        Ok(Opened { size, range, bytes: bytes.boxed() })
    }

    async fn delete(&self, name: &str) -> Result<(), FileError> {
        if let Some(refuses) = self.refuses_versions.as_ref().filter(|_| self.client.has_seen_versioning()) {
            if self.delete_versions(&self.path(name)).await? {
                return Ok(());
            }
            refuses.store(true, Relaxed);
        }
        match self.store.delete(&self.path(name)).await {
            Ok(()) | Err(object_store::Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(failed(error)),
        }
    }

    async fn delete_folder(&self, folder: &str) -> Result<(), FileError> {
        for object in self.list(folder).await? {
            self.delete(&format!("{folder}/{}", object.name)).await?;
        }
        Ok(())
    }
}

/// Reads a file as slowly as its receiver takes it. When the connection breaks, because the service does not wait so long or
/// restarts, it continues on another.
struct Reader {
    store: Arc<AmazonS3>,
    path: Path,
    /// What is still missing.
    range: Range<u64>,
    bytes: BoxStream<'static, object_store::Result<Bytes>>,
    /// Failures since the last bytes.
    failures: usize,
}

impl Reader {
    async fn next(&mut self) -> Result<Option<Bytes>, FileError> {
        while !self.range.is_empty() {
            let error = match self.bytes.next().await {
                Some(Ok(bytes)) => {
                    self.range.start += bytes.len() as u64;
                    self.failures = 0;
                    return Ok(Some(bytes));
                }
                Some(Err(error)) => failed(error),
                None => FileError::Unavailable("the bucket sent less than it announced".to_owned()),
            };
            self.failures += 1;
            if self.failures > RETRIES {
                return Err(error);
            }
            sleep(PAUSES[0] * 2_u32.pow(u32::try_from(self.failures).unwrap_or(u32::MAX))).await;
            let range = Some(GetRange::Bounded(self.range.clone()));
            let result = self.store.get_opts(&self.path, GetOptions { range, ..GetOptions::default() }).await;
            self.bytes = result.map_err(read_failed)?.into_stream();
        }
        Ok(None)
    }
}

/// The URL with the bucket in its host name, if the service wants it there. Unencrypted only to this machine, or if it is allowed.
fn endpoint(options: &S3Options) -> Result<Uri, FileError> {
    let wrong = |reason: &str| FileError::Settings(format!("the S3 endpoint {} {reason}", options.endpoint));
    let endpoint: Uri = options.endpoint.parse().map_err(|_| wrong("is no URL"))?;
    let (Some(scheme), Some(authority)) = (endpoint.scheme_str(), endpoint.authority()) else {
        return Err(wrong("must begin with https://"));
    };
    if authority.as_str().contains('@') || !matches!(endpoint.path(), "" | "/") || endpoint.query().is_some()
    {
        return Err(wrong("must be a scheme, a host and perhaps a port"));
    }
    let host = authority.host().trim_matches(['[', ']']);
    let is_here = host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback());
    match scheme {
        "https" => {}
        "http" if is_here || options.allow_http => {}
        "http" => return Err(wrong("is not encrypted: use https, or allow http")),
        _ => return Err(wrong("must begin with https://")),
    }
    let bucket = if options.path_style { String::new() } else { format!("{}.", options.bucket) };
    format!("{scheme}://{bucket}{authority}").parse().map_err(|_| wrong("can't be combined with the bucket"))
}

fn multipart_record(id: &str) -> String {
    format!("{TEMPORARY}/{}", blake3::hash(id.as_bytes()).to_hex())
}

/// Also a 404: for a write or a listing it is about the bucket, a multipart upload or a proxy, and says nothing about a file.
fn failed(error: object_store::Error) -> FileError {
    FileError::Unavailable(error.to_string())
}

fn read_failed(error: object_store::Error) -> FileError {
    match error {
        object_store::Error::NotFound { .. } => FileError::NotFound,
        error => failed(error),
    }
}
