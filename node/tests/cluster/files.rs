//! Files of a cluster, which are in an S3 store.

use std::sync::OnceLock;

use rookery_test_s3::{ACCESS_KEY, BUCKET, SECRET_KEY};

use crate::{
    nodes::Nodes,
    support::uploads::{Upload, link, open, send_file},
};

const MIB: usize = 1024 * 1024;
const LENGTH: usize = 200 * MIB;

/// These variables, and those with which nodes keep files in the shared S3 server.
pub(crate) fn with_bucket<'a>(own: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
    static ENDPOINT: OnceLock<String> = OnceLock::new();
    let start = || rookery_test_s3::shared().unwrap().endpoint();
    let bucket = [
        ("FILES__STORE", "s3"),
        ("S3__ENDPOINT", tokio::task::block_in_place(|| ENDPOINT.get_or_init(start))),
        ("S3__BUCKET", BUCKET),
        ("S3__ACCESS_KEY", ACCESS_KEY),
        ("S3__SECRET_KEY", SECRET_KEY),
    ];
    [&bucket, own].concat()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs an S3 store: make test-services"]
async fn an_upload_of_200_mb_survives_broken_connections_and_a_lost_server() {
    let mut nodes = Nodes::three_with(&with_bucket(&[("FILES__MAX_FILE_MIB", "200")])).await;
    let alice = nodes.servers[1].user("alice").await;
    let room = alice.create_room("files").await.unwrap();
    let bytes: Vec<u8> = (0..LENGTH).map(|place| (place * 31 % 251) as u8).collect();
    let upload = Upload::begin(&nodes.servers[0], &alice, room, "film.bin", LENGTH).await;
    let mut offset = 0;
    for (place, is_lost) in [(0, false), (0, true), (1, false)] {
        let connection = upload.append_part(&nodes.servers[place], &bytes, offset, 50 * MIB).await;
        if is_lost {
            nodes.servers[place].kill();
        }
        drop(connection);
        offset += 50 * MIB;
        assert_eq!(upload.offset(&nodes.servers[2]).await, offset);
    }
    let answer = upload.append(&nodes.servers[2], &bytes, offset).await;
    assert_eq!((answer.status, answer.headers["upload-offset"].as_str()), (204, "209715200"));
    let file = upload.file(&nodes.servers[1]).await;
    let seq = send_file(&alice, room, &file).await;
    let url = link(&alice, room, seq, &file).await.unwrap()["url"].as_str().unwrap().to_owned();
    // Not assert_eq: it would print all bytes.
    assert!(open(&nodes.servers[2], &url).await.body == bytes);
    nodes.servers[1].assert_quiet(&[alice]);
}
