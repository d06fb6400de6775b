//! Limits how many uploads and downloads run at once, in total and for each user. Further ones wait for their turn.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError, Weak},
    time::Duration,
};

use bytes::Bytes;
use files::{FileError, OpenFile};
use futures_util::{Stream, StreamExt, stream};
use protocol::UserId;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc},
    time::timeout,
};
use tokio_util::sync::CancellationToken;

use super::{FileService, error::FileServiceError};

/// Uploads at once. Each takes some 100 KiB with a folder, and up to two parts of 8 MiB with S3.
pub(super) const UPLOADS: usize = 200;
/// Uploads of one user at once.
pub(super) const UPLOADS_OF_USER: usize = 10;
/// Downloads at once. Each takes some 200 KiB.
pub(super) const DOWNLOADS: usize = 500;
/// Downloads of one user at once: some pages in different browsers, with 6 connections each.
pub(super) const DOWNLOADS_OF_USER: usize = 30;
/// The longest wait for a turn.
const PATIENCE: Duration = Duration::from_secs(20);
/// Chunks that wait for a slow client, each of 64 KiB at most.
const CHUNKS: usize = 2;
/// A client that takes nothing for this long is disconnected.
const IDLE: Duration = Duration::from_secs(60);

/// The part of a user's id that limits count by. It is in addresses of files, too.
pub fn part_of(user: UserId) -> u32 {
    (user.as_u128() >> 96) as u32
}

/// Limits transfers of one direction.
pub struct TransferLimiter {
    all: Arc<Semaphore>,
    of_user: usize,
    /// Only of users with transfers, and some whose last one has ended.
    users: Mutex<HashMap<u32, Weak<Semaphore>>>,
}

/// The right to transfer, until it is dropped.
#[derive(Debug)]
pub struct TransferPermit {
    _of_user: OwnedSemaphorePermit,
    _of_all: OwnedSemaphorePermit,
}

impl TransferLimiter {
    pub(super) fn new(all: usize, of_user: usize) -> Self {
        Self { all: Arc::new(Semaphore::new(all)), of_user, users: Mutex::default() }
    }

    /// Waits for a turn. `user` is a part of the user's id; those who have the same one share a limit.
    pub async fn admit(&self, user: u32) -> Result<TransferPermit, FileServiceError> {
        let own = self.turns_of(user);
        let turn = async {
            // The user's first, so that nobody keeps others waiting with requests that wait themselves.
            let of_user = own.acquire_owned().await;
            (of_user, Arc::clone(&self.all).acquire_owned().await)
        };
        match timeout(PATIENCE, turn).await {
            Ok((Ok(of_user), Ok(of_all))) => Ok(TransferPermit { _of_user: of_user, _of_all: of_all }),
            Ok(_) | Err(_) => Err(FileServiceError::Overloaded),
        }
    }

    fn turns_of(&self, user: u32) -> Arc<Semaphore> {
        let mut users = self.users.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(turns) = users.get(&user).and_then(Weak::upgrade) {
            return turns;
        }
        users.retain(|_, turns| turns.strong_count() > 0);
        let turns = Arc::new(Semaphore::new(self.of_user));
        users.insert(user, Arc::downgrade(&turns));
        turns
    }
}

impl FileService {
    /// Streams the bytes of a file. Cancels `abort` if the receiver takes nothing for too long.
    pub fn send(
        &self,
        mut opened: OpenFile,
        permit: TransferPermit,
        abort: Option<CancellationToken>,
    ) -> impl Stream<Item = Result<Bytes, FileError>> + use<> {
        let (sender, mut chunks) = mpsc::channel::<Result<Bytes, FileError>>(CHUNKS);
        let counters = Arc::clone(self.counters());
        self.tasks.spawn(async move {
            let _permit = permit;
            while let Some(chunk) = opened.bytes.next().await {
                let length = chunk.as_ref().map_or(0, |chunk| chunk.len() as u64);
                match timeout(IDLE, sender.send(chunk)).await {
                    Ok(Ok(())) => counters.bytes_out.add(length),
                    // The client has gone.
                    Ok(Err(_)) => return,
                    Err(_) => return abort.iter().for_each(CancellationToken::cancel),
                }
            }
        });
        stream::poll_fn(move |context| chunks.poll_recv(context))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_transfer_beyond_the_limits_waits_until_another_one_ends() {
        let transfers = TransferLimiter::new(3, 2);
        let first = transfers.admit(1).await.unwrap();
        let _second = transfers.admit(1).await.unwrap();
        assert!(matches!(transfers.admit(1).await, Err(FileServiceError::Overloaded)), "two of this user");
        let _other = transfers.admit(2).await.unwrap();
        assert!(matches!(transfers.admit(3).await, Err(FileServiceError::Overloaded)), "three of all");
        let (waiting, ()) = tokio::join!(transfers.admit(1), async { drop(first) });
        assert!(waiting.is_ok());
    }

    #[tokio::test]
    async fn users_without_transfers_are_forgotten() {
        let transfers = TransferLimiter::new(3, 2);
        for user in 0..10 {
            transfers.admit(user).await.unwrap();
        }
        assert_eq!(transfers.users.lock().unwrap().len(), 1);
    }
}
