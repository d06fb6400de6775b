//! The promise `streamed-answers`: each question gets one answer, a reader's text only grows within one version, and all readers end
//! with the stored text and no unfinished message.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use protocol::{
    Body, Entry, Seq,
    streamed::{EndReason, StreamedMark},
};
use serde_json::Value;

use super::CUSTOMERS;

/// An unfinished message on a reader's screen.
#[derive(Debug)]
pub(super) struct Shown {
    pub(super) question: Seq,
    pub(super) version: u32,
    pub(super) text: String,
}

#[derive(Default)]
pub(super) struct Reader {
    pub(super) entries: Vec<Entry>,
    shown: Vec<Shown>,
}

/// What was written and read in one room.
#[derive(Default)]
pub(super) struct RoomHistory {
    /// For each question, the whole text of each attempt to answer it.
    pub(super) attempts: BTreeMap<Seq, Vec<String>>,
    pub(super) readers: [Reader; CUSTOMERS],
    /// The first one on a reader's screen.
    violation: Option<String>,
    additions: usize,
    takeovers: usize,
}

/// How much was compared.
#[derive(Default)]
pub(super) struct Exercised {
    pub(super) answers: usize,
    pub(super) interrupted: usize,
    pub(super) additions: usize,
    pub(super) takeovers: usize,
}

impl RoomHistory {
    /// Checks what a reader shows now against what it has shown last.
    pub(super) fn show(&mut self, reader: usize, shown: Vec<Shown>) {
        for now in &shown {
            let before = self.readers[reader].shown.iter().find(|before| before.question == now.question);
            let same_version = before.filter(|before| before.version == now.version);
            self.additions += usize::from(same_version.is_some_and(|before| before.text != now.text));
            self.takeovers += usize::from(before.is_some_and(|before| before.version < now.version));
            let fault = if !self.is_written(now.question, &now.text) {
                "a text that no backend wrote"
            } else if same_version.is_some_and(|before| !now.text.starts_with(&before.text)) {
                "a text that has not grown"
            } else if before.is_some_and(|before| before.version > now.version) {
                "an older version"
            } else if shown.iter().filter(|other| other.question == now.question).count() > 1 {
                "two unfinished answers"
            } else {
                continue;
            };
            self.violation
                .get_or_insert_with(|| format!("reader {reader} saw {fault}: {now:?} after {before:?}"));
        }
        self.readers[reader].shown = shown;
    }

    pub(super) fn has_takeover(&self) -> bool {
        self.takeovers > 0
    }

    /// Checks the shown and stored texts after all answers have ended.
    pub(super) fn check_texts(&self, log: &[Entry], total: &mut Exercised) -> Result<()> {
        if let Some(violation) = &self.violation {
            bail!("{violation}");
        }
        for (question, attempts) in &self.attempts {
            let answers: Vec<_> = log.iter().filter(|entry| entry.target == Some(*question)).collect();
            let [answer] = answers[..] else { bail!("question {question} has {} answers", answers.len()) };
            let body = answer.body.as_ref().context("an answer has no body")?;
            let (fields, end) = (body.parse::<Value>()?, StreamedMark::of(body).map(|mark| mark.end));
            let text = fields["text"].as_str().context("an answer has no text")?;
            let is_right = match end {
                Some(EndReason::Finished) => attempts.iter().any(|attempt| attempt == text),
                Some(EndReason::Interrupted) => text == "…" || self.is_written(*question, text),
                Some(EndReason::Stopped | EndReason::Continued) | None => false,
            };
            ensure!(is_right, "question {question} has a wrong answer: {fields}");
            total.answers += 1;
            total.interrupted += usize::from(end == Some(EndReason::Interrupted));
        }
        total.additions += self.additions;
        total.takeovers += self.takeovers;
        Ok(())
    }

    /// Fails as long as a reader shows something other than the log.
    pub(super) fn check_readers(&self, log: &[Entry]) -> Result<()> {
        for (number, Reader { entries, shown }) in self.readers.iter().enumerate() {
            ensure!(shown.is_empty(), "reader {number} ends with the unfinished messages {shown:?}");
            let equal =
                messages(entries).zip(messages(log)).take_while(|(read, stored)| read == stored).count();
            let (read, stored) = (messages(entries).nth(equal), messages(log).nth(equal));
            ensure!(read == stored, "reader {number} has {read:?} where the log has {stored:?}");
        }
        Ok(())
    }

    /// Whether an attempt begins with this text.
    fn is_written(&self, question: Seq, text: &str) -> bool {
        self.attempts.get(&question).into_iter().flatten().any(|attempt| attempt.starts_with(text))
    }
}

/// With parsed bodies, because an encoding may reorder their fields.
fn messages(entries: &[Entry]) -> impl Iterator<Item = (Seq, Option<Value>)> {
    let messages = entries.iter().filter(|entry| entry.kind.is_message());
    messages.map(|entry| (entry.seq, entry.body.as_ref().map(Body::parse).and_then(Result::ok)))
}

#[cfg(test)]
mod tests {
    use protocol::{Kind, StreamedId, UserId};
    use serde_json::json;

    use super::*;

    fn answer(text: &str, end: &str) -> Entry {
        let body =
            Body::new(&json!({ "text": text, "streamed": { "id": StreamedId::default(), "end": end } })).ok();
        let (from, kind) = (UserId::default(), Kind::Reply);
        Entry { seq: 2, at: 0, from, kind, target: Some(1), body, masked: None, writer: None, n: None }
    }

    /// Two backends have tried to answer one question, and a reader has seen these versions and texts in turn.
    fn history(seen: &[(u32, &str)]) -> RoomHistory {
        let attempts = BTreeMap::from([(1, vec!["abc".to_owned(), "xyz".to_owned()])]);
        let mut history = RoomHistory { attempts, ..RoomHistory::default() };
        for (version, text) in seen {
            history.show(0, vec![Shown { question: 1, version: *version, text: (*text).to_owned() }]);
        }
        history
    }

    fn assert_broken(checked: Result<()>, reason: &str) {
        let error = checked.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }

    #[test]
    fn a_takeover_and_an_interruption_keep_the_promise() {
        for stored in [answer("xyz", "finished"), answer("x", "interrupted"), answer("…", "interrupted")] {
            let mut total = Exercised::default();
            history(&[(1, "a"), (1, "ab"), (2, "xy")]).check_texts(&[stored], &mut total).unwrap();
            assert_eq!((total.answers, total.additions, total.takeovers), (1, 1, 1));
        }
    }

    #[test]
    fn a_shown_text_that_does_not_simply_grow_breaks_it() {
        for (next, reason) in [
            ((2, "a"), "not grown"),
            ((2, "xyz"), "not grown"),
            ((2, "abb"), "no backend"),
            ((1, "x"), "older"),
        ] {
            let log = [answer("abc", "finished")];
            assert_broken(history(&[(2, "ab"), next]).check_texts(&log, &mut Exercised::default()), reason);
        }
    }

    #[test]
    fn a_missing_double_incomplete_or_mixed_answer_breaks_it() {
        for (log, reason) in [
            (vec![], "0 answers"),
            (vec![answer("abc", "finished"), answer("xyz", "finished")], "2 answers"),
            (vec![answer("ab", "finished")], "wrong answer"),
            (vec![answer("ay", "interrupted")], "wrong answer"),
        ] {
            assert_broken(history(&[]).check_texts(&log, &mut Exercised::default()), reason);
        }
    }

    #[test]
    fn a_reader_who_does_not_end_with_the_log_breaks_it() {
        let (mut history, log) = (history(&[(1, "ab")]), vec![answer("abc", "finished")]);
        history.readers.iter_mut().for_each(|reader| reader.entries.clone_from(&log));
        assert_broken(history.check_readers(&log), "unfinished");
        history.show(0, Vec::new());
        history.check_readers(&log).unwrap();
        for entries in [vec![], vec![answer("xyz", "finished")]] {
            history.readers[1].entries = entries;
            assert_broken(history.check_readers(&log), "where the log has");
        }
    }
}
