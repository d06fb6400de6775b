//! Finds the parts of a statement that ScyllaDB's rules are about. Keywords must be in upper case, as they are in the store.

use super::wire::Marker;

/// A statement, with its bind markers if it is prepared.
#[derive(Clone, Debug)]
pub(super) struct Statement {
    pub(super) text: String,
    pub(super) markers: Vec<Marker>,
}

impl Statement {
    pub(super) fn new(text: &str, markers: Vec<Marker>) -> Self {
        Self { text: text.split_whitespace().collect::<Vec<_>>().join(" "), markers }
    }

    pub(super) fn words(&self) -> impl Iterator<Item = &str> {
        self.text.split([' ', ',', '(', ')', ';']).filter(|word| !word.is_empty())
    }

    /// The first word, such as `SELECT`.
    pub(super) fn verb(&self) -> &str {
        self.words().next().unwrap_or_default()
    }

    /// The word after these.
    pub(super) fn word_after(&self, words: &str) -> Option<&str> {
        self.text.split_once(words)?.1.split([' ', ';']).find(|word| !word.is_empty())
    }

    /// The table with its keyspace; empty for a statement about a keyspace.
    pub(super) fn table(&self) -> &str {
        self.words().find(|word| word.contains('.') && !word.contains('\'')).unwrap_or_default()
    }

    pub(super) fn keyspace(&self) -> &str {
        self.table().split('.').next().unwrap_or_default()
    }

    pub(super) fn is_about_system(&self) -> bool {
        self.keyspace() == "system" || self.keyspace().starts_with("system_")
    }

    pub(super) fn is_write(&self) -> bool {
        ["INSERT", "UPDATE", "DELETE"].contains(&self.verb())
    }

    pub(super) fn is_conditional(&self) -> bool {
        self.is_write() && self.text.contains(" IF ")
    }

    /// The columns between `SELECT` and `FROM`.
    pub(super) fn selected(&self) -> Vec<&str> {
        self.words().skip(1).take_while(|word| *word != "FROM").collect()
    }

    /// The texts in quotation marks.
    pub(super) fn literals(&self) -> Vec<&str> {
        self.text.split('\'').skip(1).step_by(2).collect()
    }

    /// The text without the name of the keyspace, which differs between tests.
    pub(super) fn without_keyspace(&self) -> String {
        self.text.replacen(&format!("{}.", self.keyspace()), "", 1)
    }
}
