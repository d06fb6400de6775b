//! The contract of all storages: one suite of functions over [`FileStorage`], run for a folder and for a real S3 server.
//!
//! * [`uploads`]: what has arrived is kept, and any server continues;
//! * [`contents`]: finished files are read, listed, copied and deleted;
//! * [`outages`]: an S3 server that is away, hangs, restarts or loses an answer;
//! * [`buckets`]: where a bucket differs from a folder.

mod buckets;
mod contents;
mod outages;
mod uploads;

use std::sync::atomic::{AtomicUsize, Ordering};

use rookery_files::{FileStorage, ProcessingOptions, S3Options, StorageOptions};
use rookery_test_s3::{ACCESS_KEY, BUCKET, S3Server, SECRET_KEY};
use tempfile::TempDir;

/// An empty storage.
struct Home {
    options: StorageOptions,
    storage: FileStorage,
    _folder: Option<TempDir>,
}

impl Home {
    async fn open(options: StorageOptions, folder: Option<TempDir>) -> Self {
        let storage = FileStorage::open(options.clone(), ProcessingOptions::default()).await.unwrap();
        Self { options, storage, _folder: folder }
    }

    /// The same storage, as another server sees it.
    async fn another_server(&self) -> FileStorage {
        FileStorage::open(self.options.clone(), ProcessingOptions::default()).await.unwrap()
    }
}

async fn in_a_folder() -> Home {
    let folder = tempfile::tempdir().unwrap();
    Home::open(StorageOptions::Folder(folder.path().join("files")), Some(folder)).await
}

async fn in_s3() -> Home {
    // Building and starting it blocks.
    let server = tokio::task::spawn_blocking(rookery_test_s3::shared).await.unwrap().unwrap();
    Home::open(StorageOptions::S3(s3_options(server)), None).await
}

/// Access to a part of the bucket that no other test uses.
fn s3_options(server: &S3Server) -> S3Options {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    S3Options {
        endpoint: server.endpoint(),
        region: "us-east-1".to_owned(),
        bucket: BUCKET.to_owned(),
        prefix: format!("test/{}", NEXT.fetch_add(1, Ordering::Relaxed)),
        access_key: ACCESS_KEY.to_owned(),
        secret_key: SECRET_KEY.to_owned(),
        path_style: true,
        allow_http: false,
        ca_file: None,
    }
}

/// Creates a test for each function, with a storage of its own.
macro_rules! cases {
    ($open:path, $attribute:meta; $($area:ident { $($case:ident),+ $(,)? })+) => {
        $(mod $area {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[$attribute]
            async fn $case() {
                crate::storages::$area::$case($open().await).await;
            })+
        })+
    };
}

/// All tests for one kind of storage, each with this attribute.
macro_rules! suite {
    ($open:path, $attribute:meta) => {
        cases! { $open, $attribute;
            uploads {
                an_upload_continues_on_another_server,
                what_came_before_a_broken_connection_is_kept,
                a_caller_that_gives_up_loses_nothing,
                two_connections_may_write_the_same_upload,
                bytes_after_a_hole_are_refused,
                more_bytes_than_announced_are_refused,
                an_incomplete_upload_is_not_finished,
                finishing_again_gives_the_same_file,
                an_empty_file_is_a_file,
                only_idle_uploads_are_discarded,
                a_server_that_closes_keeps_what_has_arrived,
                several_servers_start_at_the_same_time,
            }
            contents {
                a_range_of_a_file_is_read,
                a_deleted_file_is_gone_with_its_thumbnails,
                files_are_listed_in_pages,
                a_file_is_copied_to_a_folder,
                equal_files_have_equal_hashes,
            }
        }
    };
}

mod folder {
    suite!(crate::storages::in_a_folder, cfg(test));
}

mod s3 {
    suite!(crate::storages::in_s3, ignore = "needs an S3 store: make test-services");
}
