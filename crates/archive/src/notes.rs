//! What an import or an export has left out or changed, grouped by reason.

use std::{cell::RefCell, collections::BTreeMap, fmt::Display};

use serde::Serialize;

/// Places that are listed for one reason. Further ones are only counted.
const MAX_PLACES: usize = 1_000;
/// Reasons that are told apart. A parser's message may differ for every record.
const MAX_REASONS: usize = 200;
/// Longest reason or place, in characters. Both may quote the archive.
const MAX_CHARS: usize = 300;

/// What has happened, in words.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// Something has not arrived.
    LeftOut(String),
    /// Something has arrived in another form, or needs attention.
    Note(String),
}

/// One line of a report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Note {
    /// What has happened.
    #[serde(flatten)]
    pub reason: Reason,
    /// How often.
    pub count: u64,
    /// The first of the records that it concerns: `FILE:LINE`, or a name.
    #[serde(rename = "where", skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<String>,
}

/// Why a reader has made nothing of a record.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Skipped {
    /// Such records are normal, and are only counted.
    Expected(&'static str),
    /// The record is wrong.
    Invalid(String),
}

impl From<&str> for Skipped {
    fn from(reason: &str) -> Self {
        Self::Invalid(reason.to_owned())
    }
}

/// Collects notes in bounded memory.
#[derive(Debug, Default)]
pub struct Notes(RefCell<BTreeMap<Reason, (u64, Vec<String>)>>);

impl Notes {
    /// Something has not arrived. An empty `place` is not listed.
    pub fn left_out(&self, reason: &str, place: impl Display) {
        self.add(Reason::LeftOut, reason, &place);
    }

    /// Something has arrived in another form, or needs attention.
    pub fn note(&self, text: &str, place: impl Display) {
        self.add(Reason::Note, text, &place);
    }

    /// Adds the notes of a part of the work.
    pub fn merge(&self, other: Self) {
        let mut all = self.0.borrow_mut();
        for (reason, (more, listed)) in other.0.into_inner() {
            let (count, places) = all.entry(reason).or_default();
            *count += more;
            places.extend(listed.into_iter().take(MAX_PLACES - places.len()));
        }
    }

    /// Removes and returns all notes.
    pub fn take(&self) -> Vec<Note> {
        // Rooms are imported at the same time, so their notes arrive in any order.
        for (_, places) in self.0.borrow_mut().values_mut() {
            places.sort_by_cached_key(|place| {
                let (file, rest) = place.split_once(':').unwrap_or((place, ""));
                (
                    file.to_owned(),
                    rest.split(' ').next().and_then(|line| line.parse::<u64>().ok()),
                    rest.to_owned(),
                )
            });
        }
        self.0.take().into_iter().map(|(reason, (count, places))| Note { reason, count, places }).collect()
    }

    pub(crate) fn skipped(&self, skipped: &Skipped, place: impl Display) {
        match skipped {
            Skipped::Expected(reason) => self.left_out(reason, ""),
            Skipped::Invalid(reason) => self.left_out(reason, place),
        }
    }

    fn add(&self, kind: fn(String) -> Reason, text: &str, place: &dyn Display) {
        let cut = |text: &str| String::from_iter(text.chars().take(MAX_CHARS));
        let (mut all, mut reason) = (self.0.borrow_mut(), kind(cut(text)));
        if all.len() >= MAX_REASONS
            && !all.contains_key(&reason)
            && let Some(beginning) = [INVALID, EXPORT_LEFT_OUT].into_iter().find(|one| text.starts_with(one))
        {
            reason = kind(beginning.to_owned());
        }
        let (count, places) = all.entry(reason).or_default();
        *count += 1;
        if places.len() < MAX_PLACES {
            places.extend(Some(cut(&place.to_string())).filter(|place| !place.is_empty()));
        }
    }
}

/// The beginning of reasons that quote the report of the export.
pub(crate) const EXPORT_LEFT_OUT: &str = "the export itself has left something out";
/// The beginning of reasons that quote a parser.
pub(crate) const INVALID: &str = "an invalid record";
