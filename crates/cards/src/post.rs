//! A message to be posted, and how it is made to fit into an entry.

use protocol::{
    Body, UserId,
    cards::{Card, CardMessage, Field, Label},
    limits::{BODY_BYTES, DISPLAY_NAME_CHARS},
    mentions::Mentions,
};
use serde_json::{Value, json};

use crate::{
    markdown::{self, Run, Style},
    people::Person,
    plain,
};

/// Texts are shortened to this many bytes before a card is dropped.
const SHORTEST_TEXT: usize = 300;
/// Most bytes of JSON that the address of the sender's picture may take from the message.
const PICTURE_BYTES: usize = BODY_BYTES / 4;

/// Ends a message that does not show everything that was sent.
const LEFT_OUT: &str = "_Part of this message was left out._";

/// A message that a program wants to post. It may be larger than an entry can be.
#[derive(Debug, Clone, PartialEq)]
pub struct Post {
    /// What it shows.
    pub message: CardMessage,
    /// Whether it mentions everybody in the room.
    pub mentions_room: bool,
    /// Whether it is a reply in a thread.
    pub in_thread: bool,
    /// The members that it mentions.
    pub mentioned: Vec<UserId>,
    /// The users that the payload refers to, known or not: at most [`protocol::mentions::MAX_USERS`], without duplicates. If there
    /// are any, the caller looks them up and parses the payload again with these [`People`](crate::People).
    pub wanted: Vec<Person>,
}

impl Post {
    /// A message whose `text` has the words of the lead and of the cards.
    pub fn new(lead: Option<String>, cards: Vec<Card>) -> Self {
        let mut message = CardMessage::default();
        let words = lead.iter().cloned().chain(cards.iter().map(words_of));
        message.text = words.collect::<Vec<_>>().join("\n\n");
        message.lead = lead.filter(|_| !cards.is_empty());
        message.cards = cards;
        Self { message, mentions_room: false, in_thread: false, mentioned: Vec::new(), wanted: Vec::new() }
    }

    /// Like [`Post::new`], with a note at the end that a part was left out.
    pub(crate) fn incomplete(lead: Option<String>, mut cards: Vec<Card>) -> Self {
        match lead {
            Some(lead) if cards.is_empty() => Self::new(Some(format!("{lead}\n\n{LEFT_OUT}")), cards),
            _ => {
                cards.push(note(LEFT_OUT.to_owned()));
                Self::new(lead, cards)
            }
        }
    }

    /// The body of its entry, which always fits [`BODY_BYTES`].
    ///
    /// If the message is too large, its longest texts are shortened. If that is not enough, the last cards give way to one that
    /// says how many they were. If not even the first card fits, only `text` is left. The message always says that
    /// a part is missing.
    pub fn body(&self) -> Body {
        self.encode(&self.message)
            .or_else(|| self.with_fewer_words())
            .or_else(|| largest(0, BODY_BYTES, |bytes| self.as_text(bytes)).map(|(_, body)| body))
            .unwrap_or_else(Body::empty)
    }

    /// The cards without the note that a part was left out.
    fn sent_cards(&self) -> &[Card] {
        let cards = &self.message.cards;
        cards.strip_suffix(&[note(LEFT_OUT.to_owned())]).unwrap_or(cards)
    }

    fn with_fewer_words(&self) -> Option<Body> {
        let cards = self.sent_cards();
        // Bounds the work of the searches, however many cards there are.
        let mut bytes = 0;
        let may_fit = cards.iter().take_while(|card| {
            bytes += json!(shortened(card, SHORTEST_TEXT)).to_string().len();
            bytes <= BODY_BYTES
        });
        let (count, _) = largest(1, may_fit.count(), |count| self.with_cards(count, SHORTEST_TEXT))?;
        largest(SHORTEST_TEXT, BODY_BYTES / 2, |bytes| self.with_cards(count, bytes)).map(|(_, body)| body)
    }

    /// With the first `count` cards, and about `bytes` of each text.
    fn with_cards(&self, count: usize, bytes: usize) -> Option<Body> {
        let (kept, dropped) = self.sent_cards().split_at_checked(count)?;
        let mut cards: Vec<Card> = kept.iter().map(|card| shortened(card, bytes)).collect();
        let lead = self.message.lead.as_deref().map(|lead| markdown::shortened(lead, bytes));
        let is_whole = cards == self.message.cards && lead == self.message.lead;
        if !dropped.is_empty() {
            let noun = if dropped.len() == 1 { "card" } else { "cards" };
            cards.push(note(format!("… and {} more {noun}", dropped.len())));
        }
        let post = if is_whole { Self::new(lead, cards) } else { Self::incomplete(lead, cards) };
        self.encode_instead(post.message)
    }

    fn as_text(&self, bytes: usize) -> Option<Body> {
        let whole = &self.message.text;
        let post = if whole.len() <= bytes {
            Self::new(Some(whole.clone()), Vec::new())
        } else {
            let sent = whole.strip_suffix(LEFT_OUT).unwrap_or(whole).trim_end();
            Self::incomplete(Some(markdown::shortened(sent, bytes)), Vec::new())
        };
        self.encode_instead(post.message)
    }

    /// Encodes other words with this message's sender and command, which are limited so that words always have room.
    fn encode_instead(&self, mut message: CardMessage) -> Option<Body> {
        let name = |name: &str| plain::line(name, DISPLAY_NAME_CHARS);
        message.previews = self.message.previews;
        message.sender = self.message.sender.clone();
        message.command = self.message.command.clone();
        if let Some(sender) = &mut message.sender {
            sender.name = sender.name.as_deref().and_then(name);
            sender.emoji = sender.emoji.as_deref().and_then(name);
            sender.picture.take_if(|url| json!(url).to_string().len() > PICTURE_BYTES);
        }
        if let Some(command) = &mut message.command {
            command.name = name(&command.name).unwrap_or_default();
        }
        self.encode(&message)
    }

    fn encode(&self, message: &CardMessage) -> Option<Body> {
        let Value::Object(mut fields) = serde_json::to_value(message).ok()? else { return None };
        let mentions = Mentions { users: self.mentioned.clone(), room: self.mentions_room };
        if mentions != Mentions::default() {
            fields.insert("mentions".to_owned(), json!(mentions));
        }
        if self.in_thread {
            fields.insert("thread".to_owned(), json!(true));
        }
        Body::new(&Value::Object(fields)).ok()
    }
}

fn note(text: String) -> Card {
    let mut card = Card::default();
    card.text = Some(text);
    card
}

/// The largest number from `low` to `high` that gives a body, by bisection; `None` if `low` gives none.
fn largest(low: usize, mut high: usize, attempt: impl Fn(usize) -> Option<Body>) -> Option<(usize, Body)> {
    if low > high {
        return None;
    }
    let mut best = (low, attempt(low)?);
    while best.0 < high {
        let middle = (best.0 + high).div_ceil(2);
        match attempt(middle) {
            Some(body) => best = (middle, body),
            None => high = middle - 1,
        }
    }
    Some(best)
}

/// The card with about `bytes` of each text.
fn shortened(card: &Card, bytes: usize) -> Card {
    let mut card = card.clone();
    let mut names = Vec::new();
    let mut texts: Vec<&mut String> =
        [&mut card.pretext, &mut card.text, &mut card.footer].into_iter().flatten().collect();
    for field in &mut card.fields {
        names.extend(&mut field.title);
        texts.push(&mut field.value);
    }
    let labels = [&mut card.author, &mut card.title, &mut card.picture].into_iter().flatten();
    names.extend(labels.chain(&mut card.buttons).map(|label| &mut label.text));
    for text in texts {
        *text = markdown::shortened(text, bytes);
    }
    for name in names.into_iter().filter(|name| name.len() > bytes) {
        name.truncate(name.floor_char_boundary(bytes));
        name.push('…');
    }
    card
}

/// A card as Markdown, for clients that know no cards, for search and for notifications.
fn words_of(card: &Card) -> String {
    let run = |label: &Label| Run::link(&label.text, label.url.clone());
    let buttons: Vec<String> = card.buttons.iter().map(|button| markdown::inline(&[run(button)])).collect();
    let mut lines = Vec::new();
    lines.extend(card.pretext.clone());
    lines.extend(card.author.iter().map(|author| markdown::inline(&[run(author)])));
    lines.extend(card.title.iter().map(|title| markdown::inline(&[run(title).with(Style::BOLD)])));
    lines.extend(card.text.clone());
    lines.extend(card.fields.iter().map(words_of_field));
    lines.extend(card.picture.iter().map(|picture| markdown::inline(&[run(picture)])));
    lines.extend((!buttons.is_empty()).then(|| buttons.join(" · ")));
    lines.extend(card.footer.clone());
    lines.join("\n")
}

fn words_of_field(field: &Field) -> String {
    let Some(title) = &field.title else { return field.value.clone() };
    let title = markdown::inline(&[Run::text(format!("{}:", title.trim_end_matches(':')))]);
    // Blocks and escapes work only at the beginning of a line, and signs of the title could pair with those of the value.
    let needs_line = field.value.contains('\n')
        || field.value.starts_with(['>', '\\'])
        || title.contains(['*', '~', '`', '[', '\\'])
        || title.split(' ').any(|word| word.starts_with('_'));
    format!("{title}{}{}", if needs_line { '\n' } else { ' ' }, field.value).trim_end().to_owned()
}
