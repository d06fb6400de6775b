//! Reports of encrypted messages, which carry one key for each version of the message.
//!
//! A report keeps the text of these versions. Their files are opened with the keys when an administrator asks, so nothing of the files
//! outlasts the message.

use std::collections::BTreeMap;

use encryption::{api::MessageKey, server::open_reported};
use protocol::{
    Entry, ErrorCode, Kind, RoomId, Seq, UserId, encryption::is_sealed, entry::Durability, files::files_of,
};
use serde::{Deserialize, Serialize};
use store::{
    documents::{Lifetime, Record, Records},
    kinds,
    log_index::MAX_EDITS,
    people::{first_report_of, report_lifetime},
    readable::Readable,
    reader::ReadAs,
};

use crate::{context::Operations, error::Error, principal::Principal};

/// Most versions of one message in a report: the message and its edits.
pub const MAX_VERSIONS: usize = MAX_EDITS + 1;

/// The versions of a message that a report proves.
#[derive(Debug)]
pub struct Evidence {
    /// Oldest first, with their decrypted bodies.
    pub versions: Vec<Entry>,
    /// The keys of those that have files.
    keys: BTreeMap<Seq, MessageKey>,
}

/// The keys of the reported versions of a message that have files.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ReportedKeys {
    room: RoomId,
    seq: Seq,
    keys: BTreeMap<Seq, MessageKey>,
    lifetime: Lifetime,
}

impl Record for ReportedKeys {
    const KIND: kinds::Kind = kinds::Kind::ReportedKeys;

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), self.seq.into())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

impl Operations {
    /// Decrypts the versions of a message that `reporter` gives the keys of. If the message is from before the room was encrypted, its
    /// first version needs no key.
    ///
    /// # Errors
    /// `invalid` unless each key opens a version of this message that its author has signed.
    pub async fn verify_report(
        &self,
        reporter: UserId,
        (room, seq): (RoomId, Seq),
        mut keys: BTreeMap<Seq, MessageKey>,
    ) -> Result<Evidence, Error> {
        let refused = |version| {
            Error::new(ErrorCode::Invalid, format!("the key for {version} opens no version of this message"))
        };
        let readable = Readable::if_any(&*self.store, reporter, ReadAs::Member, room).await?;
        let readable = readable.ok_or_else(|| refused(seq))?;
        let entries = readable.entries(&keys.keys().copied().chain([seq]).collect::<Vec<_>>()).await?;
        let message = entries.get(&seq).ok_or_else(|| refused(seq))?;
        let is_plain = message.body.as_ref().is_some_and(|body| !is_sealed(body));
        let mut versions = Vec::from_iter(is_plain.then(|| message.clone()));
        for (version, key) in &keys {
            let entry = entries.get(version).filter(|entry| is_version_of(entry, message));
            versions.push(entry.and_then(|entry| opened(entry, *key)).ok_or_else(|| refused(*version))?);
        }
        keys.retain(|seq, _| versions.iter().any(|version| version.seq == *seq && has_files(version)));
        Ok(Evidence { versions, keys })
    }

    /// Keeps what the administrators of the server need to open the files of a reported message.
    pub async fn keep_evidence(&self, (room, seq): (RoomId, Seq), evidence: &Evidence) -> Result<(), Error> {
        if evidence.keys.is_empty() {
            return Ok(());
        }
        let from = self.clock.now();
        let lifetime = Lifetime { from, until: from + report_lifetime(Durability::Durable) };
        let merged = |old: Option<ReportedKeys>| {
            let known = old.into_iter().flat_map(|old| old.keys);
            let keys = evidence.keys.clone().into_iter().chain(known).take(MAX_VERSIONS).collect();
            Some(ReportedKeys { room, seq, keys, lifetime })
        };
        self.reported_keys().change((room.as_u128(), seq.into()), merged).await?;
        Ok(())
    }

    /// The decrypted versions with files of a reported message, unless it is deleted.
    ///
    /// # Errors
    /// `not_found` if the message has no open report.
    pub async fn reported_versions(
        &self,
        by: Principal,
        room: RoomId,
        seq: Seq,
    ) -> Result<Vec<Entry>, Error> {
        self.require_administrator(by).await?;
        if first_report_of(&*self.store, room, seq).await?.is_none() {
            return Err(Error::new(ErrorCode::NotFound, "no such report"));
        }
        let kept = self.reported_keys().get((room.as_u128(), seq.into())).await?;
        let kept = kept.filter(|kept| self.clock.now() < kept.lifetime.until);
        let log = Readable::unrestricted(&*self.store, room).await?;
        let Some((ReportedKeys { keys, .. }, log)) = kept.zip(log) else { return Ok(Vec::new()) };
        let entries = log.entries(&keys.keys().copied().chain([seq]).collect::<Vec<_>>()).await?;
        if entries.get(&seq).is_none_or(|message| message.body.is_none()) {
            return Ok(Vec::new());
        }
        Ok(keys.iter().filter_map(|(version, key)| opened(entries.get(version)?, *key)).collect())
    }

    pub(super) async fn forget_evidence(&self, room: RoomId, seq: Seq) -> Result<(), Error> {
        self.reported_keys().delete((room.as_u128(), seq.into())).await?;
        Ok(())
    }

    fn reported_keys(&self) -> Records<'_, ReportedKeys> {
        Records::new(&*self.store)
    }
}

fn is_version_of(entry: &Entry, message: &Entry) -> bool {
    let is_edit = entry.kind == Kind::Edit && entry.target == Some(message.seq) && entry.from == message.from;
    entry.seq == message.seq || is_edit
}

fn opened(entry: &Entry, key: MessageKey) -> Option<Entry> {
    Some(Entry { body: Some(open_reported(entry, key).ok()?), ..entry.clone() })
}

fn has_files(version: &Entry) -> bool {
    version.body.as_ref().is_some_and(|body| !files_of(&version.kind, body).is_empty())
}
