//! Where a bucket differs from a folder.

use std::fs::File;

use rookery_files::{FileError, FileStorage, ProcessingOptions, StorageOptions};

use crate::{
    storages::{in_s3, outages::own_server, s3_options},
    support::{folder, upload},
};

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
    let (bucket, (storage, folder)) = (in_s3().await, folder().await);
    let content = upload(&storage, b"a").await.unwrap().content;
    let most = 10_000 * 5 * 1024 * 1024;
    let name = content.to_string();
    let path = folder.path().join("contents").join(&name[..2]).join(&name);
    File::create(path).unwrap().set_len(most + 1).unwrap(); // sparse
    assert_eq!(storage.copy_to(content, &bucket.storage).await, Err(FileError::TooLargeToStore { most }));
}
