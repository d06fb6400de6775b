//! Where a bucket differs from a folder.

use std::path::Path;

use futures_util::stream;
use rookery_files::{FileError, FileStorage, Objects, ProcessingOptions, StorageOptions};

use crate::storages::{outages::own_server, s3_options};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 store: make test-services"]
async fn a_bucket_with_versioning_keeps_no_version_of_a_deleted_object() {
    let (server, _) = own_server().await;
    server.set_versioning(true).unwrap();
    // The storage writes and deletes an object when it is opened.
    let options = StorageOptions::S3(s3_options(&server));
    assert!(!FileStorage::open(options, ProcessingOptions::default()).await.unwrap().keeps_deleted_files());
    let versions =
        server.objects().ancestors().map(|folder| folder.join("versions")).find(|one| one.exists());
    assert_eq!(bytes_in(&versions.unwrap()), 0);
}

fn bytes_in(path: &Path) -> u64 {
    match path.read_dir() {
        Ok(entries) => entries.map(|entry| bytes_in(&entry.unwrap().path())).sum(),
        Err(_) => path.metadata().unwrap().len(),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 store: make test-services"]
async fn a_file_of_more_than_10_000_parts_is_refused_before_it_is_copied() {
    let server = tokio::task::spawn_blocking(rookery_test_s3::shared).await.unwrap().unwrap();
    let bucket = Objects::open(StorageOptions::S3(s3_options(server))).await.unwrap();
    let most = 10_000 * 5 * 1024 * 1024;
    let written = bucket.write_checked("huge", most + 1, stream::empty()).await;
    assert_eq!(written, Err(FileError::TooLargeToStore { most }));
}
