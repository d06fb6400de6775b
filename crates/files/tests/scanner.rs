//! Each file passes the virus scanner before anybody gets it. With the real `clamd`, whose only signature is that of the EICAR test file.

use std::{
    fs,
    process::{Child, Command, Stdio},
    time::Duration,
};

use crate::support::{
    connection, folder_with, new_upload, noise,
    pictures::{self, png_chunk, quarters},
    upload,
};
use rookery_files::{ContentKey, FileError, FileStorage, ProcessingOptions, ScannerAddress};
use rookery_test_support::{
    ANY_LOOPBACK_PORT,
    relay::{Relay, RelayOptions},
};
use tempfile::TempDir;
use tokio::{
    net::UnixStream,
    time::{sleep, timeout},
};

/// Files of more bytes are refused by this scanner.
const LIMIT: usize = 1_000_000;

/// The harmless text that all scanners report. In two parts, so that they don't report this file.
fn eicar() -> Vec<u8> {
    [r"X5O!P%@AP[4\PZX54(P^)7CC)7}$EICAR-", "STANDARD-ANTIVIRUS-TEST-FILE!$H+H*"].concat().into_bytes()
}

struct Scanner {
    program: String,
    folder: TempDir,
    process: Option<Child>,
}

impl Scanner {
    async fn start() -> Self {
        Self::with(&format!("StreamMaxLength {LIMIT}\n")).await
    }

    async fn with(limits: &str) -> Self {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/clamd");
        let found = Command::new("sh").arg(script).stdin(Stdio::null()).output().unwrap();
        assert!(found.status.success(), "{}", String::from_utf8_lossy(&found.stderr));
        let program = String::from_utf8(found.stdout).unwrap();

        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().display();
        let signature = data_encoding::HEXLOWER.encode(&eicar());
        fs::write(folder.path().join("test.ndb"), format!("Eicar-Test:0:*:{signature}\n")).unwrap();
        let settings =
            format!("LocalSocket {path}/socket\nDatabaseDirectory {path}\nForeground yes\n{limits}");
        fs::write(folder.path().join("clamd.conf"), settings).unwrap();
        let mut scanner = Self { program: program.trim().to_owned(), folder, process: None };
        scanner.restart().await;
        scanner
    }

    async fn restart(&mut self) {
        // It ends with its input, and so with this process.
        let process = Command::new("sh")
            .args(["-c", r#""$@" >log 2>&1 </dev/null & read -r _; kill $!; wait"#, "sh", &self.program])
            .arg("--config-file=clamd.conf")
            .current_dir(self.folder.path())
            .stdin(Stdio::piped())
            .spawn();
        self.process = Some(process.unwrap());
        let answers = async {
            while UnixStream::connect(self.folder.path().join("socket")).await.is_err() {
                sleep(Duration::from_millis(20)).await;
            }
        };
        let log = || fs::read_to_string(self.folder.path().join("log"));
        timeout(Duration::from_secs(60), answers).await.unwrap_or_else(|_| panic!("{:?}", log()));
    }

    fn address(&self) -> ScannerAddress {
        ScannerAddress::Unix(self.folder.path().join("socket"))
    }

    fn stop(&mut self) {
        if let Some(mut process) = self.process.take() {
            drop(process.stdin.take());
            process.wait().unwrap();
        }
    }
}

impl Drop for Scanner {
    fn drop(&mut self) {
        self.stop();
    }
}

async fn storage(scanner: ScannerAddress) -> (FileStorage, TempDir) {
    folder_with(ProcessingOptions { scanner: Some(scanner), ..ProcessingOptions::default() }).await
}

#[tokio::test]
#[ignore = "needs ClamAV: make test-services"]
async fn an_infected_file_is_refused_with_its_name() {
    let scanner = Scanner::start().await;
    let (storage, _folder) = storage(scanner.address()).await;
    let picture = pictures::png(&quarters(100, 100));
    let infected_picture = [&picture[..33], &png_chunk(b"tEXt", &eicar()), &picture[33..]].concat();
    let infected_text = [noise(100_000), eicar()].concat();
    for bytes in [eicar(), infected_text, infected_picture.clone()] {
        let refused = upload(&storage, &bytes).await;
        assert!(
            matches!(&refused, Err(FileError::Infected(name)) if name.starts_with("Eicar-Test")),
            "{refused:?}"
        );
    }
    let avatar = storage.avatar(ContentKey::from(new_upload()), infected_picture.into()).await;
    assert!(matches!(avatar, Err(FileError::Infected(_))));
    assert_eq!(storage.contents(None, 10).await.unwrap(), []);

    assert!(upload(&storage, b"harmless").await.is_ok());
    assert!(upload(&storage, &picture).await.is_ok());
}

#[tokio::test]
#[ignore = "needs ClamAV: make test-services"]
async fn a_file_that_the_scanner_can_not_read_is_refused() {
    let scanner = Scanner::start().await;
    let (storage, _folder) = storage(scanner.address()).await;
    assert!(upload(&storage, &noise(LIMIT)).await.is_ok());
    assert_eq!(upload(&storage, &noise(5 * LIMIT)).await, Err(FileError::TooLargeToScan));
}

/// The settings in the manual, with a hundredth of its sizes.
fn documented_limits() -> String {
    let (_, rest) = include_str!("../../../docs/operate/files.md").split_once("# clamd.conf\n").unwrap();
    rest.split_once("```").unwrap().0.replace("M\n", "0K\n")
}

/// A ZIP archive with one member that unpacks to `length` bytes or a few more, of which the last are `end`.
fn archive(length: usize, end: &[u8]) -> Vec<u8> {
    // Deflate with fixed codes (RFC 1951): an `a`, copies of 258 bytes at distance 1, and `end`, which is ASCII.
    let copies = length.div_ceil(258);
    let literals: String = end.iter().map(|byte| format!("{:08b}", 0x30 + byte)).collect();
    let bits = ["110", "10010001", &"1100010100000".repeat(copies), &literals, "0000000"].concat();
    let byte = |bits: &[u8]| bits.iter().rev().fold(0, |byte, bit| byte << 1 | (bit - b'0'));
    let packed: Vec<u8> = bits.as_bytes().chunks(8).map(byte).collect();
    let unpacked = [&vec![b'a'; 1 + copies * 258], end].concat();
    let numbers = [crc32fast::hash(&unpacked), packed.len() as u32, unpacked.len() as u32];
    let numbers = numbers.map(u32::to_le_bytes).concat();
    let header = [&b"\x14\0\0\0\x08\0\0\0\0\0"[..], &numbers, b"\x01\0\0\0"].concat();
    let member = [&b"PK\x03\x04"[..], &header, b"a", &packed].concat();
    let directory = [&b"PK\x01\x02\x14\0"[..], &header, &[0; 14], b"a"].concat();
    let place = [directory.len() as u32, member.len() as u32].map(u32::to_le_bytes).concat();
    [&member[..], &directory, b"PK\x05\x06\0\0\0\0\x01\0\x01\0", &place, &[0; 2]].concat()
}

#[tokio::test]
#[ignore = "needs ClamAV: make test-services"]
async fn with_the_documented_settings_nothing_passes_unscanned() {
    let scanner = Scanner::with(&documented_limits()).await;
    let (storage, _folder) = storage(scanner.address()).await;
    for bytes in [[noise(LIMIT), eicar()].concat(), archive(LIMIT, &eicar())] {
        let refused = upload(&storage, &bytes).await;
        assert!(matches!(refused, Err(FileError::Infected(_))), "{refused:?}");
    }
    // Above `MaxScanSize`, and above `MaxFileSize`, where it cuts members of archives off without saying so.
    for length in [5 * LIMIT, 9 * LIMIT] {
        assert_eq!(upload(&storage, &archive(length, &eicar())).await, Err(FileError::TooLargeToScan));
    }
    assert_eq!(storage.contents(None, 10).await.unwrap(), []);
    assert!(upload(&storage, &noise(LIMIT)).await.is_ok());
}

#[tokio::test]
#[ignore = "needs ClamAV: make test-services"]
async fn a_file_that_the_scanner_has_skipped_or_given_up_is_refused() {
    for limit in ["MaxFileSize 1M", "MaxScanSize 1M", "MaxScanTime 1"] {
        let scanner = Scanner::with(&format!("AlertExceedsMax yes\n{limit}\n")).await;
        let (storage, _folder) = storage(scanner.address()).await;
        let bytes = [noise(20 * LIMIT), eicar()].concat();
        assert_eq!(upload(&storage, &bytes).await, Err(FileError::TooLargeToScan), "{limit}");
    }
}

#[tokio::test]
#[ignore = "needs ClamAV: make test-services"]
async fn the_probe_tells_the_default_settings_from_the_documented_ones() {
    let deepest = format!("{}MaxRecursion 100\n", documented_limits());
    for (limits, passes) in [(String::new(), true), (documented_limits(), false), (deepest, false)] {
        let mut scanner = Scanner::with(&limits).await;
        // The second answer may come from the scanner's cache.
        for _ in 0..2 {
            assert_eq!(scanner.address().passes_unscanned().await, Ok(passes), "{limits}");
        }
        scanner.stop();
        assert!(matches!(scanner.address().passes_unscanned().await, Err(FileError::Unavailable(_))));
    }
}

#[tokio::test]
async fn a_file_that_no_scanner_can_read_is_refused_without_asking() {
    let nobody = tempfile::tempdir().unwrap();
    let (storage, folder) = storage(ScannerAddress::Unix(nobody.path().join("socket"))).await;
    let (id, length) = (new_upload(), 1_u64 << 31);
    let parts = folder.path().join(format!("uploads/{id}"));
    fs::create_dir_all(&parts).unwrap();
    fs::File::create(parts.join(format!("000000000000-{length:x}"))).unwrap().set_len(length).unwrap(); // sparse
    assert_eq!(storage.finish(id, length).await, Err(FileError::TooLargeToScan));
}

#[tokio::test]
#[ignore = "needs ClamAV: make test-services"]
async fn without_the_scanner_no_file_gets_through() {
    let mut scanner = Scanner::start().await;
    let (storage, _folder) = storage(scanner.address()).await;
    let (id, bytes) = (new_upload(), noise(1_000));
    storage.receive(id, 0, 1_000, connection(&bytes)).await.unwrap();
    scanner.stop();
    let refused = storage.finish(id, 1_000).await;
    assert!(matches!(refused, Err(FileError::Unavailable(_))), "{refused:?}");
    assert_eq!(storage.contents(None, 10).await.unwrap(), []);

    scanner.restart().await;
    assert!(storage.finish(id, 1_000).await.is_ok(), "nothing is lost");
}

#[tokio::test]
#[ignore = "needs ClamAV: make test-services"]
async fn the_scanner_is_reached_over_tcp_too() {
    let scanner = Scanner::start().await;
    let socket = scanner.folder.path().join("socket");
    let connect = move || UnixStream::connect(socket.clone());
    let relay = Relay::start(ANY_LOOPBACK_PORT, RelayOptions::default(), connect).unwrap();
    let (storage, _folder) = storage(ScannerAddress::Tcp(relay.address().to_string())).await;
    assert!(matches!(upload(&storage, &eicar()).await, Err(FileError::Infected(_))));
    assert!(upload(&storage, b"harmless").await.is_ok());
}
