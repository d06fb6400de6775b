//! Memory of many uploads at the same time. The only test of its process, because it measures the whole process.

#![allow(clippy::unwrap_used, reason = "an unwrap in a test is an assertion")]

mod support;

use std::{fs, time::Duration};

use bytes::Bytes;
use futures_util::{StreamExt, future::join_all, stream};
use rookery_files::{FileStorage, ProcessingOptions, S3Options, StorageOptions};
use rookery_test_s3::{ACCESS_KEY, BUCKET, S3Server, SECRET_KEY};
use support::{folder, new_upload};
use tokio::time::sleep;

const UPLOADS: usize = 50;
/// More than one part.
const LENGTH: u64 = 8_000_000;
/// What arrives at once. All clients send the same memory, so that only the server's counts.
static PIECE: [u8; 50_000] = [7; 50_000];

/// Most memory of this process since [`reset`], in KiB.
fn peak() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    line.trim().trim_end_matches(" kB").parse().unwrap()
}

fn reset() {
    fs::write("/proc/self/clear_refs", "5").unwrap();
}

/// KiB that many uploads take at the same time.
async fn measure(storage: &FileStorage) -> u64 {
    let upload = |_| async {
        let pieces = stream::iter(0..LENGTH / PIECE.len() as u64).then(|number| async move {
            // Not all at the same position at the same time.
            if number % 16 == 0 {
                sleep(Duration::from_millis(1)).await;
            }
            Ok::<_, std::io::Error>(Bytes::from_static(&PIECE))
        });
        storage.receive(new_upload(), 0, LENGTH, pieces).await.unwrap()
    };
    // What is allocated once, such as buffers of connections, is not counted.
    upload(0).await;
    reset();
    let before = peak();
    for received in join_all((0..UPLOADS).map(upload)).await {
        assert_eq!(received, LENGTH);
    }
    peak() - before
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs an S3 store: make test-services"]
async fn fifty_uploads_at_once_take_little_memory() {
    let (storage, _folder) = folder().await;
    let in_folder = measure(&storage).await;

    let server = tokio::task::spawn_blocking(S3Server::start).await.unwrap().unwrap();
    let options = StorageOptions::S3(S3Options {
        endpoint: server.endpoint(),
        region: "us-east-1".to_owned(),
        bucket: BUCKET.to_owned(),
        prefix: String::new(),
        access_key: ACCESS_KEY.to_owned(),
        secret_key: SECRET_KEY.to_owned(),
        path_style: true,
        allow_http: false,
        ca_file: None,
    });
    let storage = FileStorage::open(options, ProcessingOptions::default()).await.unwrap();
    let in_s3 = measure(&storage).await;

    println!("{UPLOADS} uploads at once take {in_folder} KiB with a folder and {in_s3} KiB with S3");
    assert!(in_folder <= 8 * 1024, "{in_folder} KiB with a folder");
    // Four parts of 8 MiB, and buffers of connections.
    assert!(in_s3 <= 48 * 1024, "{in_s3} KiB with S3");
}
