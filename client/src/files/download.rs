//! The way of one file from the server, after a broken connection from where it was.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::{Method, StatusCode};
use protocol::{ErrorCode, FileId, RoomId, Seq};
use serde::Deserialize;
use serde_json::json;
use tokio::{
    io::{AsyncWrite, AsyncWriteExt},
    time::timeout,
};

use super::{
    FileInfo,
    cipher::{Decrypter, FIELD, FileKeys, damaged},
    retries::{LocalFile, Retries},
};
use crate::rest::{Refusal, Rest};

/// Longest wait for the next bytes.
const IDLE: Duration = Duration::from_secs(60);

/// A file of a message on its way here.
#[derive(Debug)]
pub struct Download {
    room: RoomId,
    seq: Seq,
    file: FileId,
    /// The position of the next byte in the file as the server has it.
    received: u64,
    decrypter: Option<Box<Decrypter>>,
    retries: Retries,
}

#[derive(Deserialize)]
struct Links {
    links: Vec<Link>,
}

#[derive(Deserialize)]
struct Link {
    url: String,
}

impl Download {
    /// A file that the message `seq` of a room shows. It is decrypted if it is encrypted.
    ///
    /// # Errors
    /// When the descriptor's key is malformed.
    pub fn of(room: RoomId, seq: Seq, file: &FileInfo) -> Result<Self> {
        let keys = file.more.get(FIELD).map(FileKeys::deserialize).transpose().map_err(|_| damaged())?;
        let decrypter = keys.map(|keys| Box::new(Decrypter::new(&keys, file.size)));
        let received = decrypter.as_ref().map_or(0, |decrypter| decrypter.start);
        Ok(Self { received, decrypter, ..Self::new(room, seq, file.id) })
    }

    /// The same by its id, which is not enough to decrypt it.
    pub fn new(room: RoomId, seq: Seq, file: FileId) -> Self {
        Self { room, seq, file, received: 0, decrypter: None, retries: Retries::new() }
    }

    /// Writes the whole file into `out`, and returns its length. If it fails and is called again, it goes on with the same `out`.
    ///
    /// # Errors
    /// A [`Refusal`] when there is no such file that the user may read, or the sign-in has ended.
    /// Another error when `out` can't be written, or an encrypted file is not the one that was sent: then discard what `out` has.
    pub async fn finish(&mut self, rest: &Rest, out: &mut (impl AsyncWrite + Unpin)) -> Result<u64> {
        loop {
            match self.receive(rest, out).await {
                Ok(()) => break,
                Err(error) => self.retries.after(error).await?,
            }
        }
        out.flush().await.map_err(LocalFile::from)?;
        match &self.decrypter {
            Some(decrypter) => Ok(decrypter.finish()?),
            None => Ok(self.received),
        }
    }

    async fn receive(&mut self, rest: &Rest, out: &mut (impl AsyncWrite + Unpin)) -> Result<()> {
        let (server, path) = rest.server().linked(&self.link(rest).await?)?;
        // The address is enough: nobody else should get the token.
        let anonymous = Rest::new(server);
        let range = format!("bytes={}-", self.received);
        let request =
            anonymous.request(Method::GET, &path).header("range", range).body(Full::new(Bytes::new()))?;
        let mut answer = timeout(IDLE, anonymous.send(request)).await.context("no answer in time")??;
        let status = answer.head.status;
        // Everything has arrived already, or the file is empty.
        if status == StatusCode::RANGE_NOT_SATISFIABLE {
            return Ok(());
        }
        if !status.is_success() {
            let answer = timeout(IDLE, answer.read()).await.context("no answer in time")??;
            return Err(Refusal::of(&answer).into());
        }
        ensure!(status == StatusCode::PARTIAL_CONTENT || self.received == 0, "the server does not go on");
        while let Some(frame) = timeout(IDLE, answer.body.frame()).await.context("no bytes in time")? {
            let Ok(bytes) = frame?.into_data() else { continue };
            let plain = match &mut self.decrypter {
                Some(decrypter) => decrypter.push(&bytes).map_err(LocalFile::from)?.into(),
                None => bytes.clone(),
            };
            out.write_all(&plain).await.map_err(LocalFile::from)?;
            self.received += bytes.len() as u64;
            self.retries.reset();
        }
        Ok(())
    }

    /// An address of the file, which works for some minutes.
    async fn link(&self, rest: &Rest) -> Result<String> {
        let path = format!("/v1/rooms/{}/links", self.room);
        let wanted = json!({ "files": [{ "seq": self.seq, "file": self.file }] });
        let Links { links } = rest.call(Method::POST, &path, Some(wanted)).await?.parse()?;
        let link = links.into_iter().next().ok_or_else(|| Refusal {
            status: 404,
            code: Some(ErrorCode::NotFound),
            detail: "there is no such file, or you may not read it".to_owned(),
            retry_after: None,
            seq: None,
            second_factors: None,
        })?;
        Ok(link.url)
    }
}
