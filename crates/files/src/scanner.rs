//! The virus scanner `clamd` of ClamAV, to which each file is sent before anybody gets it.

use std::{future::Future, io, time::Duration};

use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpStream, UnixStream},
    time::timeout,
};

use crate::{FileError, ProcessingOptions, ScannerAddress};

/// Time limit of a new connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the scanner may take to accept the next bytes.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// How long it may think about a file. Longer than its own limit `MaxScanTime`, which is 2 minutes by default.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(150);
/// Longest answer. It has the name of what was found.
const MAX_ANSWER_BYTES: u64 = 4 * 1024;
/// ClamAV skips files of 2 GiB and more whatever its settings are, and some versions then answer `OK`.
const MAX_FILE_BYTES: u64 = 2_047 * 1024 * 1024;
/// With `AlertExceedsMax yes`, it "finds" this, and the name of a limit, in a file that it has not read to the end. Without that setting it
/// answers `OK`.
const LIMIT_EXCEEDED: &str = "Heuristics.Limits.Exceeded";
/// Its answer for a file in which it has found nothing.
const CLEAN: &str = "stream: OK";
/// How deeply the archives of the probe are nested. `MaxRecursion` is 17 by default, and ClamAV accepts at most 100.
const PROBE_DEPTH: usize = 128;

trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Connection for T {}

/// A file on its way through the scanner.
pub(crate) struct Scan {
    connection: Box<dyn Connection>,
    /// Why the scanner takes no more bytes. It may have said more about that.
    refused: Option<FileError>,
}

impl Scan {
    /// Begins to scan a file of `length` bytes.
    pub(crate) async fn begin(address: &ScannerAddress, length: u64) -> Result<Self, FileError> {
        if length > MAX_FILE_BYTES {
            return Err(FileError::TooLargeToScan);
        }
        let mut connection: Box<dyn Connection> = match address {
            ScannerAddress::Tcp(address) => {
                Box::new(within(CONNECT_TIMEOUT, TcpStream::connect(address.as_str())).await?)
            }
            ScannerAddress::Unix(path) => Box::new(within(CONNECT_TIMEOUT, UnixStream::connect(path)).await?),
        };
        within(WRITE_TIMEOUT, connection.write_all(b"zINSTREAM\0")).await?;
        Ok(Self { connection, refused: None })
    }

    /// Sends the next bytes of the file.
    pub(crate) async fn write(&mut self, bytes: &[u8]) {
        if self.refused.is_some() || bytes.is_empty() {
            return;
        }
        for bytes in bytes.chunks(1 << 20) {
            let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_be_bytes();
            let sent = async {
                self.connection.write_all(&length).await?;
                self.connection.write_all(bytes).await
            };
            if let Err(error) = within(WRITE_TIMEOUT, sent).await {
                self.refused = Some(error);
                return;
            }
        }
    }

    /// Whether the file may be given to others.
    pub(crate) async fn verdict(self) -> Result<(), FileError> {
        let answer = self.answer().await?;
        if answer == CLEAN { Ok(()) } else { Err(refusal(&answer)) }
    }

    /// Ends the file, and returns what the scanner says about it.
    async fn answer(mut self) -> Result<String, FileError> {
        if self.refused.is_none() {
            self.refused = within(WRITE_TIMEOUT, self.connection.write_all(&[0; 4])).await.err();
        }
        let mut answer = Vec::new();
        let read =
            within(VERDICT_TIMEOUT, self.connection.take(MAX_ANSWER_BYTES).read_to_end(&mut answer)).await;
        let answer = String::from_utf8_lossy(&answer);
        match (answer.trim_end_matches('\0').trim(), self.refused) {
            ("" | CLEAN, Some(error)) => Err(error),
            ("", None) => Err(read.err().unwrap_or_else(|| unavailable("it gave no answer"))),
            (answer, _) => Ok(answer.to_owned()),
        }
    }
}

impl ScannerAddress {
    /// Whether the scanner reports a file as clean although it has stopped at one of its limits, as `clamd` does by default.
    ///
    /// One setting decides that for all limits, so the probe exceeds the limit that costs least: it is 13 KB of nested archives.
    ///
    /// # Errors
    /// [`FileError::Unavailable`] if the scanner gives no verdict.
    pub async fn passes_unscanned(&self) -> Result<bool, FileError> {
        let probe = (0..PROBE_DEPTH)
            .fold(b"Rookery tests the limits of this scanner.".to_vec(), |inner, _| zip(&inner));
        let mut scan = Scan::begin(self, probe.len() as u64).await?;
        scan.write(&probe).await;
        match scan.answer().await?.as_str() {
            CLEAN => Ok(true),
            answer if answer.ends_with(" FOUND") => Ok(false),
            answer => Err(unavailable(answer)),
        }
    }
}

/// A ZIP archive with one uncompressed member of less than 4 GiB, named `a`.
fn zip(content: &[u8]) -> Vec<u8> {
    let size = |bytes: &[u8]| (bytes.len() as u32).to_le_bytes();
    // The needed version; no flags, compression or time; checksum and sizes; the length of the name, and no extra field.
    let checksum = crc32fast::hash(content).to_le_bytes();
    let header = [&[10, 0][..], &[0; 8], &checksum, &size(content), &size(content), &[1, 0, 0, 0]].concat();
    let member = [&b"PK\x03\x04"[..], &header, b"a", content].concat();
    let directory = [&b"PK\x01\x02\x0a\0"[..], &header, &[0; 14], b"a"].concat();
    let end = [&b"PK\x05\x06\0\0\0\0\x01\0\x01\0"[..], &size(&directory), &size(&member), &[0; 2]].concat();
    [member, directory, end].concat()
}

fn refusal(answer: &str) -> FileError {
    let found = answer.strip_prefix("stream: ").and_then(|answer| answer.strip_suffix(" FOUND"));
    let limit = match found {
        Some(name) => match name.strip_prefix(LIMIT_EXCEEDED) {
            Some(limit) => limit.trim_start_matches('.'),
            None => return FileError::Infected(name.to_owned()),
        },
        None if answer.contains("size limit exceeded") => "StreamMaxLength",
        None => return unavailable(answer),
    };
    tracing::warn!(limit, "a file is refused because it exceeds a limit in the virus scanner's clamd.conf");
    FileError::TooLargeToScan
}

async fn within<T>(limit: Duration, work: impl Future<Output = io::Result<T>>) -> Result<T, FileError> {
    match timeout(limit, work).await {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(error)) => Err(unavailable(&error.to_string())),
        Err(_) => Err(unavailable("it does not answer")),
    }
}

fn unavailable(reason: &str) -> FileError {
    FileError::Unavailable(format!("the virus scanner: {reason}"))
}

impl ProcessingOptions {
    /// Bytes of the largest file that the virus scanner can read, if there is one.
    pub fn max_file_bytes(&self) -> Option<u64> {
        self.scanner.is_some().then_some(MAX_FILE_BYTES)
    }
}
