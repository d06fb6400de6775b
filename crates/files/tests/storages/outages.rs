//! An S3 server that is away, hangs, restarts or loses an answer.

use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt};
use rookery_files::{FileError, FileStorage, ProcessingOptions, StorageOptions, Variant};
use rookery_test_s3::{RequestFault, S3Server};
use tokio::{task::spawn_blocking, time::sleep};

use crate::{
    storages::s3_options,
    support::{connection, new_upload, noise, read, upload},
};

pub(crate) async fn own_server() -> (S3Server, FileStorage) {
    let server = spawn_blocking(S3Server::start).await.unwrap().unwrap();
    let options = StorageOptions::S3(s3_options(&server));
    let storage = FileStorage::open(options, ProcessingOptions::default()).await.unwrap();
    (server, storage)
}

fn is_temporary<T>(result: Result<T, FileError>) -> bool {
    result.is_err_and(|error| error.is_temporary())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 store: make test-services"]
async fn without_the_server_callers_are_told_to_try_again() {
    let (server, storage) = own_server().await;
    let (id, bytes) = (new_upload(), noise(100_000));
    storage.receive(id, 0, 100_000, connection(&bytes[..60_000])).await.unwrap();
    let content = upload(&storage, b"a").await.unwrap().content;
    server.stop().unwrap();
    let (received, receive, finish, read, delete) = tokio::join!(
        storage.received(id),
        storage.receive(id, 60_000, 100_000, connection(&bytes[60_000..])),
        storage.finish(id, 100_000),
        storage.read(content, Variant::Original, None),
        storage.delete(content),
    );
    assert!(is_temporary(received) && is_temporary(receive) && is_temporary(finish));
    assert!(is_temporary(read) && is_temporary(delete));

    server.restart().unwrap();
    assert_eq!(storage.received(id).await.unwrap(), 60_000);
    storage.receive(id, 60_000, 100_000, connection(&bytes[60_000..])).await.unwrap();
    assert_eq!(storage.finish(id, 100_000).await.unwrap().hash, *blake3::hash(&bytes).as_bytes());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 store: make test-services"]
async fn an_upload_survives_a_server_that_hangs_and_restarts() {
    let (server, storage) = own_server().await;
    let (id, bytes, length) = (new_upload(), noise(40_000_000), 40_000_000);
    let trouble = async {
        for _ in 0..3 {
            sleep(Duration::from_millis(50)).await;
            server.disconnect();
            sleep(Duration::from_millis(50)).await;
            server.pause();
            sleep(Duration::from_millis(500)).await;
            server.resume();
            sleep(Duration::from_millis(50)).await;
            tokio::task::block_in_place(|| server.restart()).unwrap();
        }
    };
    let work = async {
        storage.receive(id, 0, length, connection(&bytes)).await.unwrap();
        storage.finish(id, length).await.unwrap()
    };
    let (finished, ()) = tokio::join!(work, trouble);
    assert_eq!(finished.hash, *blake3::hash(&bytes).as_bytes());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 store: make test-services"]
async fn a_download_continues_after_the_connection_breaks() {
    let (server, storage) = own_server().await;
    let bytes = noise(30_000_000);
    let content = upload(&storage, &bytes).await.unwrap().content;
    let mut download = storage.read(content, Variant::Original, Some(10..u64::MAX)).await.unwrap().bytes;
    let mut read: Vec<Bytes> = vec![download.next().await.unwrap().unwrap()];
    server.disconnect();
    read.push(download.next().await.unwrap().unwrap());
    server.restart().unwrap();
    read.extend(download.try_collect::<Vec<_>>().await.unwrap());
    assert!(read.concat() == bytes[10..]);
}

/// More than one part.
const MULTIPART_BYTES: usize = 6_000_000;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 store: make test-services"]
async fn a_file_is_finished_although_the_last_answer_is_lost() {
    let (server, storage) = own_server().await;
    // Other services than this one have forgotten a multipart upload when its completion is repeated.
    server.fail_once("POST", "uploadId=", RequestFault::LostAnswer);
    server.fail_once("POST", "uploadId=", RequestFault::NotFound);
    let bytes = noise(MULTIPART_BYTES);
    let content = upload(&storage, &bytes).await.unwrap().content;
    assert_eq!(server.planned_faults(), 0);
    assert!(read(&storage, content, Variant::Original).await.1 == bytes);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an S3 store: make test-services"]
async fn no_404_ends_an_upload() {
    let (server, storage) = own_server().await;
    let (id, bytes, length) = (new_upload(), noise(MULTIPART_BYTES), MULTIPART_BYTES as u64);
    server.fail_once("PUT", "/uploads/", RequestFault::NotFound);
    assert!(is_temporary(storage.receive(id, 0, length, connection(&bytes[..100])).await));
    storage.receive(id, 0, length, connection(&bytes)).await.unwrap();
    for (method, target) in [
        ("GET", "list-type="),
        ("GET", "/000000000000-"),
        ("POST", "?uploads"),
        ("PUT", "partNumber=2"),
        ("POST", "uploadId="),
        ("PUT", "/finished"),
    ] {
        server.fail_once(method, target, RequestFault::NotFound);
        assert!(is_temporary(storage.finish(id, length).await), "{method} {target}");
        assert_eq!(server.planned_faults(), 0);
    }
    let content = storage.finish(id, length).await.unwrap().content;
    assert!(read(&storage, content, Variant::Original).await.1 == bytes);
}
