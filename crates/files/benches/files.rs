//! Receiving, finishing and reading files, in a folder and in a local S3 server.

#![expect(clippy::unwrap_used, reason = "a benchmark that can't go on fails")]

use std::{convert::Infallible, hint::black_box, time::Duration};

use bytes::Bytes;
use criterion::{BatchSize, Bencher, Criterion, Throughput, criterion_group, criterion_main};
use futures_util::{StreamExt, TryStreamExt, stream};
use image::{ExtendedColorType, ImageEncoder, RgbImage, codecs::jpeg::JpegEncoder};
use rookery_files::{FileStorage, ProcessingOptions, S3Options, StorageOptions, UploadId, Variant};
use rookery_test_s3::{ACCESS_KEY, BUCKET, S3Server, SECRET_KEY};
use tokio::runtime::Runtime;

/// A file of several parts.
const LENGTH: usize = 64 * 1024 * 1024;
/// What arrives from a connection at once.
const PIECE: usize = 64 * 1024;

fn next_upload() -> UploadId {
    static NEXT: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);
    let number = NEXT.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
    UploadId::from_bytes(u128::from(number).to_be_bytes())
}

async fn receive(storage: &FileStorage, upload: UploadId, bytes: &Bytes) {
    let (bytes, length) = (bytes.clone(), bytes.len());
    let pieces = (0..length).step_by(PIECE).map(move |start| bytes.slice(start..length.min(start + PIECE)));
    let received =
        storage.receive(upload, 0, length as u64, stream::iter(pieces.map(Ok::<_, Infallible>))).await;
    assert_eq!(received.unwrap(), length as u64);
}

async fn discard(storage: &FileStorage, upload: UploadId) {
    storage.discard(upload).await.unwrap();
    storage.delete(upload.into()).await.unwrap();
}

/// A photo as large as those of phones, with as many details.
fn photo(width: u32, height: u32) -> Bytes {
    let noise =
        |x: u32, y: u32| (x.wrapping_mul(2_654_435_761) ^ y.wrapping_mul(40_503)).wrapping_mul(97) >> 28;
    let pixels = RgbImage::from_fn(width, height, |x, y| {
        image::Rgb([(x * 255 / width) as u8, (y * 255 / height) as u8, (100 + noise(x, y)) as u8])
    });
    let mut jpeg = Vec::new();
    let encoder = JpegEncoder::new_with_quality(&mut jpeg, 90);
    encoder.write_image(&pixels, width, height, ExtendedColorType::Rgb8).unwrap();
    jpeg.into()
}

fn storages(runtime: &Runtime) -> [(&'static str, FileStorage, Box<dyn std::any::Any>); 2] {
    let folder = tempfile::tempdir().unwrap();
    let server = S3Server::start().unwrap();
    let s3 = S3Options {
        endpoint: server.endpoint(),
        region: "us-east-1".to_owned(),
        bucket: BUCKET.to_owned(),
        prefix: String::new(),
        access_key: ACCESS_KEY.to_owned(),
        secret_key: SECRET_KEY.to_owned(),
        path_style: true,
        allow_http: false,
        ca_file: None,
    };
    let open = |options| runtime.block_on(FileStorage::open(options, ProcessingOptions::default())).unwrap();
    [
        ("folder", open(StorageOptions::Folder(folder.path().to_owned())), Box::new(folder)),
        ("s3", open(StorageOptions::S3(s3)), Box::new(server)),
    ]
}

fn files(criterion: &mut Criterion) {
    let runtime = Runtime::new().unwrap();
    let bytes = Bytes::from(vec![7; LENGTH]);
    let photo = photo(4_000, 3_000);
    for (kind, storage, _keep) in storages(&runtime) {
        let mut group = criterion.benchmark_group(kind);
        group.sample_size(10).measurement_time(Duration::from_secs(10));

        group.throughput(Throughput::Bytes(LENGTH as u64));
        group.bench_function("receive 64 MiB", |bencher| {
            bencher.iter_batched(
                next_upload,
                |upload| {
                    runtime.block_on(receive(&storage, upload, &bytes));
                    runtime.block_on(discard(&storage, upload));
                },
                BatchSize::PerIteration,
            );
        });

        let received = |bytes: &Bytes| {
            let upload = next_upload();
            runtime.block_on(receive(&storage, upload, bytes));
            upload
        };
        let finish = |bencher: &mut Bencher<'_>, bytes: &Bytes, is_picture: bool| {
            bencher.iter_batched(
                || received(bytes),
                |upload| {
                    let finished = runtime.block_on(storage.finish(upload, bytes.len() as u64)).unwrap();
                    assert_eq!(finished.picture.is_some(), is_picture);
                    runtime.block_on(discard(&storage, upload));
                },
                BatchSize::PerIteration,
            );
        };
        group.bench_function("finish 64 MiB", |bencher| finish(bencher, &bytes, false));

        let upload = received(&bytes);
        let content = runtime.block_on(storage.finish(upload, LENGTH as u64)).unwrap().content;
        group.bench_function("read 64 MiB", |bencher| {
            bencher.iter(|| {
                runtime.block_on(async {
                    let file = storage.read(content, Variant::Original, None).await.unwrap();
                    let read = file.bytes.map(|bytes| bytes.map(|bytes| black_box(bytes).len()));
                    let length = read.try_fold(0, |sum, length| async move { Ok(sum + length) }).await;
                    assert_eq!(length.unwrap(), LENGTH);
                });
            });
        });

        group.throughput(Throughput::Elements(12_000_000));
        group.bench_function("finish a photo of 12 megapixels", |bencher| finish(bencher, &photo, true));
        group.finish();
    }
}

criterion_group!(benches, files);
criterion_main!(benches);
