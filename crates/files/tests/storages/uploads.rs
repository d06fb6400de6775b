//! What has arrived is kept, and any server continues.

use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use rookery_files::{FileError, FileStorage, UploadId, Variant};
use tokio::time::{sleep, timeout};

use crate::{
    storages::Home,
    support::{connection, new_upload, noise, read, upload},
};

/// More than two parts.
const LENGTH: usize = 20_000_000;

fn broken(bytes: &[u8]) -> impl futures_util::Stream<Item = Result<Bytes, std::io::Error>> + Send + 'static {
    connection(bytes).chain(stream::iter([Err(std::io::ErrorKind::ConnectionReset.into())]))
}

/// Waits until so many bytes are stored.
async fn await_received(storage: &FileStorage, upload: UploadId, length: u64) {
    let arrives = async {
        while storage.received(upload).await.unwrap() < length {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(Duration::from_secs(30), arrives).await.expect("the bytes are stored");
}

pub(crate) async fn an_upload_continues_on_another_server(home: Home) {
    let (first, second) = (&home.storage, home.another_server().await);
    let (upload, bytes, length) = (new_upload(), noise(LENGTH), LENGTH as u64);
    assert_eq!(first.received(upload).await.unwrap(), 0);
    assert_eq!(first.receive(upload, 0, length, connection(&bytes[..9_000_000])).await.unwrap(), 9_000_000);
    assert_eq!(second.received(upload).await.unwrap(), 9_000_000);
    assert_eq!(
        second.receive(upload, 9_000_000, length, connection(&bytes[9_000_000..])).await.unwrap(),
        length
    );
    let finished = first.finish(upload, length).await.unwrap();
    assert_eq!((finished.size, finished.media_type.as_str()), (length, "application/octet-stream"));
    assert_eq!(finished.hash, *blake3::hash(&bytes).as_bytes());
    assert!(read(&second, finished.content, Variant::Original).await == (Variant::Original, bytes));
}

pub(crate) async fn what_came_before_a_broken_connection_is_kept(home: Home) {
    let (upload, bytes) = (new_upload(), noise(100_000));
    let received = home.storage.receive(upload, 0, 100_000, broken(&bytes[..70_001])).await.unwrap();
    assert_eq!(received, 70_001);
    assert_eq!(home.storage.received(upload).await.unwrap(), 70_001);
}

pub(crate) async fn a_caller_that_gives_up_loses_nothing(home: Home) {
    let (upload, bytes) = (new_upload(), noise(100_000));
    // Like a server whose client is gone: the connection never says so.
    let silent = connection(&bytes).chain(stream::pending());
    let storage = home.storage.clone();
    let call = tokio::spawn(async move { storage.receive(upload, 0, 200_000, silent).await });
    sleep(Duration::from_millis(100)).await;
    call.abort();
    await_received(&home.storage, upload, 100_000).await;
}

pub(crate) async fn two_connections_may_write_the_same_upload(home: Home) {
    let (upload, bytes, length) = (new_upload(), noise(LENGTH), LENGTH as u64);
    home.storage.receive(upload, 0, length, connection(&bytes[..5_000_000])).await.unwrap();
    let other = home.another_server().await;
    let (old, new) = tokio::join!(
        home.storage.receive(upload, 5_000_000, length, broken(&bytes[5_000_000..17_000_000])),
        other.receive(upload, 3_000_000, length, connection(&bytes[3_000_000..])),
    );
    assert_eq!((old.unwrap(), new.unwrap()), (17_000_000, length));
    let finished = other.finish(upload, length).await.unwrap();
    assert_eq!(finished.hash, *blake3::hash(&bytes).as_bytes());
}

pub(crate) async fn bytes_after_a_hole_are_refused(home: Home) {
    let (upload, bytes) = (new_upload(), noise(1_000));
    home.storage.receive(upload, 0, 1_000, connection(&bytes[..400])).await.unwrap();
    let refused = home.storage.receive(upload, 401, 1_000, connection(&bytes[401..])).await;
    assert_eq!(refused, Err(FileError::Incomplete { received: 400 }));
}

pub(crate) async fn more_bytes_than_announced_are_refused(home: Home) {
    let (upload, bytes) = (new_upload(), noise(1_001));
    let refused = home.storage.receive(upload, 0, 1_000, connection(&bytes)).await;
    assert_eq!(refused, Err(FileError::TooLong { length: 1_000 }));
    assert_eq!(home.storage.received(upload).await.unwrap(), 1_000);
}

pub(crate) async fn an_incomplete_upload_is_not_finished(home: Home) {
    let (upload, bytes) = (new_upload(), noise(999));
    home.storage.receive(upload, 0, 1_000, connection(&bytes)).await.unwrap();
    let refused = home.storage.finish(upload, 1_000).await;
    assert_eq!(refused, Err(FileError::Incomplete { received: 999 }));
    let refused = home.storage.finish(new_upload(), 1_000).await;
    assert_eq!(refused, Err(FileError::Incomplete { received: 0 }));
}

pub(crate) async fn finishing_again_gives_the_same_file(home: Home) {
    let (upload, bytes) = (new_upload(), noise(100_000));
    home.storage.receive(upload, 0, 100_000, connection(&bytes)).await.unwrap();
    let (first, second) =
        tokio::join!(home.storage.finish(upload, 100_000), home.storage.finish(upload, 100_000));
    let third = home.another_server().await.finish(upload, 100_000).await;
    assert_eq!(first, second);
    assert_eq!(first, third);
    home.storage.discard(upload).await.unwrap();
    assert_eq!(home.storage.received(upload).await.unwrap(), 0);
    assert_eq!(read(&home.storage, first.unwrap().content, Variant::Original).await.1, bytes);
}

pub(crate) async fn an_empty_file_is_a_file(home: Home) {
    let finished = upload(&home.storage, &[]).await.unwrap();
    assert_eq!(finished.size, 0);
    assert_eq!(read(&home.storage, finished.content, Variant::Original).await, (Variant::Original, vec![]));
    let refused = home.storage.read(finished.content, Variant::Original, Some(0..1)).await;
    assert_eq!(refused.err(), Some(FileError::OutOfRange { size: 0 }));
}

pub(crate) async fn only_idle_uploads_are_discarded(home: Home) {
    let (upload, bytes) = (new_upload(), noise(100));
    home.storage.receive(upload, 0, 200, connection(&bytes)).await.unwrap();
    let (past, future) = (SystemTime::UNIX_EPOCH, SystemTime::UNIX_EPOCH + Duration::from_secs(1 << 33));
    assert_eq!(home.storage.discard_idle(past).await.unwrap(), 0);
    assert_eq!(home.storage.received(upload).await.unwrap(), 100);
    assert_eq!(home.storage.discard_idle(future).await.unwrap(), 1);
    assert_eq!(home.storage.received(upload).await.unwrap(), 0);
}

pub(crate) async fn a_server_that_closes_keeps_what_has_arrived(home: Home) {
    let (upload, bytes) = (new_upload(), noise(100_000));
    let silent = connection(&bytes).chain(stream::pending());
    let storage = home.storage.clone();
    let call = tokio::spawn(async move { storage.receive(upload, 0, 200_000, silent).await });
    sleep(Duration::from_millis(100)).await;
    home.storage.close().await;
    assert_eq!(call.await.unwrap(), Ok(100_000));
    assert_eq!(home.another_server().await.received(upload).await.unwrap(), 100_000);
}

pub(crate) async fn several_servers_start_at_the_same_time(home: Home) {
    for _ in 0..5 {
        futures_util::future::join_all((0..4).map(|_| home.another_server())).await;
    }
}
