//! Messages of bots that have more structure than a text: alerts, builds, tickets.
//!
//! Such a message is an ordinary one whose `text` has all its words. Clients that know cards show them instead of the text, if
//! the author is a bot.

use serde::{Deserialize, Serialize};

use crate::{Millis, UserId};

/// The body of a message with cards. All texts are Markdown, except names and titles.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CardMessage {
    /// All words of the message, including those of the cards.
    pub text: String,
    /// What is shown above the cards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lead: Option<String>,
    /// The cards. Without any, clients show `text`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cards: Vec<Card>,
    /// How the bot appears in this message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sender: Option<Sender>,
    /// The command that this message answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<AnsweredCommand>,
    /// `false`: its links get no previews.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previews: Option<bool>,
}

/// One card. Its parts are shown in this order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Card {
    /// What is shown above this card.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pretext: Option<String>,
    /// The colour of the bar at its side, as `#rrggbb`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub colour: Option<String>,
    /// Who or what it is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub author: Option<Label>,
    /// The heading.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<Label>,
    /// The main text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Values with names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<Field>,
    /// A picture on another server, with its description.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub picture: Option<Label>,
    /// Links that look like buttons.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub buttons: Vec<Label>,
    /// Small print.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub footer: Option<String>,
    /// The time of what it reports, shown beside the footer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<Millis>,
}

/// A plain text that may be a link.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Label {
    /// The text.
    pub text: String,
    /// The address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

/// A value on a card.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Field {
    /// Its name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The value.
    pub value: String,
    /// Whether it fits beside another one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub short: bool,
}

/// Name and picture that replace those of the bot's account in one message.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sender {
    /// The name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// An emoji as the picture.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub emoji: Option<String>,
    /// The address of a picture on another server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub picture: Option<String>,
}

/// The command that a message answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnsweredCommand {
    /// Its name, without the slash.
    pub name: String,
    /// Who has used it.
    pub user: UserId,
}
