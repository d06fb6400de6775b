//! The files and cards in a backend's messages.

use cards::Post;
use protocol::{
    UserId,
    cards::{Card, CardMessage},
};
use serde_json::{Value, json};
use store::rules::programs::backends::{DataObject, is_system_user};

use crate::error::Error;

/// What is absent stays, and an empty list removes all.
#[derive(Debug, Clone, Default)]
pub struct Attachments {
    /// Files of the message's room: for whom each was uploaded, and how a body describes it.
    pub files: Option<Vec<(UserId, Value)>>,
    /// The cards.
    pub cards: Option<Vec<Card>>,
}

impl Attachments {
    /// Writes these and a new text into the fields of a body. Beside cards, the text is the `lead`.
    pub(super) fn apply(
        self,
        fields: &mut DataObject,
        author: UserId,
        text: Option<String>,
    ) -> Result<(), Error> {
        if let Some(files) = self.files {
            if files.iter().any(|(user, _)| *user != author) {
                return Err(Error::field(
                    "files",
                    "must be uploaded with the same `from` as the message has",
                ));
            }
            let descriptors: Vec<Value> = files.into_iter().map(|(_, descriptor)| descriptor).collect();
            set(fields, "files", (!descriptors.is_empty()).then(|| descriptors.into()));
        }
        if is_system_user(author) && (self.cards.is_some() || fields.contains_key("cards")) {
            set_cards(fields, text, self.cards);
        } else if self.cards.is_some_and(|cards| !cards.is_empty()) {
            return Err(Error::field("cards", "are shown only in system messages: leave out `from`"));
        } else if let Some(text) = text {
            set(fields, "text", Some(text.into()));
        }
        Ok(())
    }
}

fn set_cards(fields: &mut DataObject, lead: Option<String>, cards: Option<Vec<Card>>) {
    let old: CardMessage = serde_json::from_value(fields.clone().into()).unwrap_or_default();
    let lead =
        lead.or(if old.cards.is_empty() { Some(old.text) } else { old.lead }).filter(|lead| !lead.is_empty());
    let new = json!(Post::new(lead, cards.unwrap_or(old.cards)).message);
    for name in ["text", "lead", "cards"] {
        set(fields, name, new.get(name).cloned());
    }
}

fn set(fields: &mut DataObject, name: &str, value: Option<Value>) {
    match value {
        Some(value) => fields.insert(name.to_owned(), value),
        None => fields.remove(name),
    };
}
