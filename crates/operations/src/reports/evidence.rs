//! What a report keeps besides its text: the descriptors of the message's files, and with them the files.
//!
//! The report of an encrypted message carries one key for each version of the message, and keeps all these versions. Any other report
//! keeps the version that the message had when it was reported.

use std::collections::{BTreeMap, BTreeSet};

use encryption::{api::MessageKey, server::open_reported};
use protocol::{
    Entry, ErrorCode, FileId, Kind, RoomId, Seq, UserId,
    encryption::is_sealed,
    entry::Durability,
    files::{MAX_FILES, files_of},
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::{
    rules::{
        people::evidence::ReportedFiles,
        reading::{readable::Readable, reader::ReadAs},
    },
    traits::{
        documents::{Lifetime, Record, Records},
        files::{FileRecord, FileState},
        kinds::kind,
        log_index::MAX_EDITS,
        paging::Pager,
        people::{Report, SERVER_REPORTS, first_report_of, report_lifetime},
    },
};

use super::Reports;
use crate::{error::Error, principal::Principal};

/// Most versions of one message in a report: the message and its edits.
pub(crate) const MAX_VERSIONS: usize = MAX_EDITS + 1;
/// Most files that are kept for a message: those of its oldest versions.
const MAX_KEPT_FILES: usize = 100;
/// Reports that are read at once.
const PAGE: usize = 200;

/// The versions of a message that a report proves.
#[derive(Debug)]
pub(crate) struct Evidence {
    /// Oldest first, with their decrypted bodies.
    pub(crate) versions: Vec<Entry>,
    /// The keys of those that have files.
    keys: BTreeMap<Seq, MessageKey>,
}

/// The keys of the reported versions of a message that have files. Reports of version 0.2.0 have only these.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ReportedKeys {
    room: RoomId,
    seq: Seq,
    keys: BTreeMap<Seq, MessageKey>,
    lifetime: Lifetime,
}

impl Record for ReportedKeys {
    kind! {
        name: "reported_keys", owner: Room, retention: Expiring, since: V0_3, other_users: Absent,
        restore: Custom("withdrawals"), archive: Omitted("reports of messages, and the activity log"),
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), self.seq.into())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

impl Reports {
    /// Decrypts the versions of a message that `reporter` gives the keys of. If the message is from before the room was encrypted, its
    /// first version needs no key.
    ///
    /// # Errors
    /// `invalid` unless each key opens a version of this message that its author has signed.
    pub(crate) async fn verify_report(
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
    pub(crate) async fn keep_evidence(
        &self,
        (room, seq): (RoomId, Seq),
        evidence: &Evidence,
    ) -> Result<(), Error> {
        let from = self.clock.now();
        let lifetime = Lifetime { from, until: from + report_lifetime(Durability::Durable) };
        self.keep_files((room, seq), &evidence.versions, lifetime).await?;
        if evidence.keys.is_empty() {
            return Ok(());
        }
        let merged = |old: Option<ReportedKeys>| {
            let known = old.into_iter().flat_map(|old| old.keys);
            let keys = evidence.keys.clone().into_iter().chain(known).take(MAX_VERSIONS).collect();
            Some(ReportedKeys { room, seq, keys, lifetime })
        };
        self.reported_keys().change((room.as_u128(), seq.into()), merged).await?;
        Ok(())
    }

    /// Keeps the files of the reported version of a message, unless that is encrypted.
    pub(crate) async fn keep_plain_files(&self, report: &Report, version: Entry) -> Result<(), Error> {
        if !has_files(&version) || version.body.as_ref().is_some_and(is_sealed) {
            return Ok(());
        }
        let durability =
            self.store.room(report.room).await?.map_or(Durability::Durable, |room| room.durability);
        let lifetime = Lifetime { from: self.clock.now(), until: report.at + report_lifetime(durability) };
        if lifetime.from < lifetime.until {
            self.keep_files((report.room, report.seq), &[version], lifetime).await?;
        }
        Ok(())
    }

    /// The files of a reported message, even if it is deleted.
    ///
    /// # Errors
    /// `not_found` if the message has no open report for the caller.
    pub async fn reported_files(
        &self,
        by: Principal,
        room: RoomId,
        seq: Seq,
    ) -> Result<Vec<(Value, FileRecord)>, Error> {
        self.server_rights.require_administrator(by).await?;
        let report = self.report_for(by, room, seq).await?;
        // A server of an older version may have taken the report.
        self.keep_files_of(&report.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such report"))?).await?;
        let kept = self.store.records::<ReportedFiles>().get((room.as_u128(), seq.into())).await?;
        let Some(kept) = kept.filter(|kept| self.clock.now() < kept.lifetime.until) else {
            return Ok(Vec::new());
        };
        let records = self.store.files(&Vec::from_iter(kept.files.iter().map(|(id, _)| *id))).await?;
        let is_shown =
            |record: &FileRecord| kept.includes(record) && matches!(record.state, FileState::Ready(_));
        let files = kept.files.iter().zip(records);
        Ok(files.filter_map(|((_, file), record)| Some((file.clone(), record.filter(is_shown)?))).collect())
    }

    /// Keeps the files of the reports that older versions have taken.
    pub(crate) async fn keep_files_of_all_reports(&self) -> Result<(), Error> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for report in pager.advance(self.store.reports(SERVER_REPORTS, pager.cursor(), PAGE).await?) {
                self.keep_files_of(&report).await?;
            }
        }
        Ok(())
    }

    /// Reads the message from the log, so its files are lost if it is deleted already.
    async fn keep_files_of(&self, report: &Report) -> Result<(), Error> {
        self.keep_files_of_keys(report.room, report.seq).await?;
        let Some(log) = Readable::unrestricted(&*self.store, report.room).await? else { return Ok(()) };
        match log.version_at(report.seq, report.at).await? {
            Some(version) if version.from == report.author => self.keep_plain_files(report, version).await,
            Some(_) | None => Ok(()),
        }
    }

    async fn keep_files_of_keys(&self, room: RoomId, seq: Seq) -> Result<(), Error> {
        let Some(ReportedKeys { keys, lifetime, .. }) =
            self.reported_keys().get((room.as_u128(), seq.into())).await?
        else {
            return Ok(());
        };
        let Some(log) = Readable::unrestricted(&*self.store, room).await? else { return Ok(()) };
        let entries = log.entries(&Vec::from_iter(keys.keys().copied())).await?;
        let versions: Vec<Entry> =
            keys.iter().filter_map(|(version, key)| opened(entries.get(version)?, *key)).collect();
        self.keep_files((room, seq), &versions, Lifetime { from: self.clock.now(), ..lifetime }).await
    }

    async fn keep_files(
        &self,
        (room, seq): (RoomId, Seq),
        versions: &[Entry],
        lifetime: Lifetime,
    ) -> Result<(), Error> {
        let Some(author) = versions.iter().find(|version| has_files(version)).map(|version| version.from)
        else {
            return Ok(());
        };
        let merged = |old: Option<ReportedFiles>| {
            let (known, until) = old.map(|old| (old.files, old.lifetime.until)).unwrap_or_default();
            let (count, mut seen) = (known.len(), BTreeSet::new());
            let all = known.into_iter().chain(versions.iter().flat_map(descriptors));
            let files: Vec<_> = all.filter(|(id, _)| seen.insert(*id)).take(MAX_KEPT_FILES).collect();
            (files.len() > count || lifetime.until > until).then_some(ReportedFiles {
                room,
                seq,
                author,
                files,
                lifetime: Lifetime { until: lifetime.until.max(until), ..lifetime },
            })
        };
        self.store.records().change((room.as_u128(), seq.into()), merged).await?;
        Ok(())
    }

    /// Forgets the evidence of a room's messages that have no open report any more.
    pub(crate) async fn forget_unreported_evidence(&self, room: RoomId) -> Result<(), Error> {
        for ReportedFiles { seq, .. } in self.store.records().list_all(room.as_u128()).await? {
            if first_report_of(&*self.store, room, seq).await?.is_none() {
                self.forget_evidence(room, seq).await?;
            }
        }
        Ok(())
    }

    pub(crate) async fn forget_evidence(&self, room: RoomId, seq: Seq) -> Result<(), Error> {
        let (records, key) = (self.store.records::<ReportedFiles>(), (room.as_u128(), seq.into()));
        self.reported_keys().delete(key).await?;
        let Some(kept) = records.get(key).await? else { return Ok(()) };
        records.delete(key).await?;
        let files = self.store.files(&Vec::from_iter(kept.files.iter().map(|(id, _)| *id))).await?;
        let released: Vec<u128> = files
            .iter()
            .flatten()
            .filter(|file| kept.includes(file))
            .map(|file| file.file.as_u128())
            .collect();
        Ok(self.store.put_file_checks(&released, self.clock.now()).await?)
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

fn descriptors(version: &Entry) -> Vec<(FileId, Value)> {
    #[derive(Deserialize)]
    struct Files {
        files: Vec<Value>,
    }
    let found = version.body.as_ref().and_then(|body| body.parse::<Files>().ok());
    let files = found.into_iter().flat_map(|Files { files }| files).take(MAX_FILES);
    files.filter_map(|file| Some((FileId::deserialize(&file["id"]).ok()?, file))).collect()
}
