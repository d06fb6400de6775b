//! Where a bucket differs from a folder.

use futures_util::stream;
use rookery_files::{FileError, FileStorage, Objects, ProcessingOptions, StorageOptions};

use crate::storages::{outages::own_server, s3_options};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 store: make test-services"]
async fn a_bucket_that_keeps_deleted_files_is_recognised_when_it_is_opened() {
    let (server, storage) = own_server().await;
    assert!(!storage.keeps_deleted_files());
    for is_enabled in [true, false] {
        server.set_versioning(is_enabled).unwrap();
        let options = StorageOptions::S3(s3_options(&server));
        let storage = FileStorage::open(options, ProcessingOptions::default()).await.unwrap();
        assert_eq!(storage.keeps_deleted_files(), is_enabled);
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
