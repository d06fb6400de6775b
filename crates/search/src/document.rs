//! What is found of a message: its text and the names of its files.

use protocol::{Body, Entry, Kind, Millis, Seq, UserId, encryption::is_sealed, markup, mentions::Mentions};
use serde::Deserialize;
use serde_json::Value;
use store::traits::log::Row;

use crate::words::words;

/// A message or reply with its newest content.
#[derive(Debug, Clone, PartialEq)]
pub struct Document {
    /// The message's place in the log.
    pub seq: Seq,
    /// The entry that has changed it last.
    pub edit: Option<Seq>,
    /// When it was sent.
    pub at: Millis,
    /// Who has sent it.
    pub from: UserId,
    /// Whom it mentions.
    pub mentions: Mentions,
    /// Its content, or that of the newest edit.
    pub body: Body,
}

impl Document {
    /// The document of a row; `None` if it is no message, or its content is gone or sealed.
    pub fn of(row: &Row) -> Option<Self> {
        let body = row.body.clone().filter(|body| row.kind.is_message() && !is_sealed(body))?;
        let mentions = mentions_of(&row.kind, &body);
        let at = protocol::imported::original_time(&body).unwrap_or(row.at);
        Some(Self { seq: row.seq, edit: None, at, from: row.from, mentions, body })
    }

    /// The document after an edit.
    #[must_use]
    pub fn edited(self, edit: &Row) -> Self {
        match &edit.body {
            Some(body) => Self { edit: Some(edit.seq), body: body.clone(), ..self },
            None => self,
        }
    }
}

/// Whom an entry mentions; an edit mentions nobody anew.
pub(crate) fn mentions_of(kind: &Kind, body: &Body) -> Mentions {
    Mentions::of(kind, body).unwrap_or_default()
}

/// The parts of a message that can be found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Content {
    /// The text as it was written, with its markup.
    pub text: String,
    /// The names of its files.
    pub files: Vec<String>,
}

impl Content {
    /// The content of a body. What has another form than expected is left out.
    pub fn of(body: &Body) -> Self {
        #[derive(Deserialize)]
        struct Fields {
            #[serde(default)]
            text: Value,
            #[serde(default)]
            files: Value,
        }
        // An edit of a message from before its room was encrypted.
        if is_sealed(body) {
            return Self::default();
        }
        let Ok(Fields { text, files }) = body.parse() else { return Self::default() };
        let files = files.as_array().map(Vec::as_slice).unwrap_or_default();
        let name = |file: &Value| file.get("name").and_then(Value::as_str).unwrap_or_default().to_owned();
        Self { text: text.as_str().unwrap_or_default().to_owned(), files: files.iter().map(name).collect() }
    }

    /// Whether clients show a link in the text.
    pub fn has_link(&self) -> bool {
        markup::has_link(&self.text)
    }

    /// The text as people read it, and the names of the files.
    pub(crate) fn shown(&self) -> Vec<String> {
        std::iter::once(markup::plain(&self.text)).chain(self.files.iter().cloned()).collect()
    }

    /// All words, separated by spaces. If the markup has others, such as the address of a link, they follow.
    pub(crate) fn folded(&self) -> String {
        let joined = |text: &str| {
            let mut joined = String::with_capacity(text.len() + 1);
            for word in words(text) {
                joined.push_str(&word.folded);
                joined.push(' ');
            }
            joined
        };
        let shown = self.shown();
        let mut parts: Vec<String> = shown.iter().map(|text| joined(text)).collect();
        if shown[0] != self.text {
            let written = joined(&self.text);
            if written != parts[0] {
                parts.push(written);
            }
        }
        parts.concat()
    }
}

/// The content of an entry as a user sees it.
pub(crate) fn content(entry: &Entry) -> Option<Content> {
    entry.body.as_ref().map(Content::of)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn content(value: &Value) -> Content {
        Content::of(&Body::new(value).unwrap())
    }

    #[test]
    fn texts_and_names_of_files_are_found() {
        let found = content(&json!({ "text": "Our Plan", "files": [{ "name": "Été.pdf" }, { "id": 1 }, 7] }));
        assert_eq!(found.folded(), "our plan ete pdf ");
        assert_eq!(found.files.len(), 3);
        assert_eq!(content(&json!({ "text": 7, "files": "x" })), Content::default());
    }

    #[test]
    fn words_are_found_as_they_are_read_and_as_they_were_written() {
        let folded = |text: &str| content(&json!({ "text": text })).folded();
        assert_eq!(folded("a **bold** plan"), "a bold plan ");
        assert!(folded("un**believ**able").starts_with("unbelievable "));
        assert!(folded("[plan](https://docs.example)").contains("docs example "));
    }

    #[test]
    fn a_link_is_what_clients_show_as_one() {
        let has_link = |text: &str| content(&json!({ "text": text })).has_link();
        assert!(has_link("See https://chat.example/x") && has_link("see www.example.org"));
        assert!(!has_link("http:// and chat.example"));
    }
}
