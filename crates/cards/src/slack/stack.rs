//! Lays out parts as cards. A card shows its parts in a fixed order, so a part that comes out of turn begins the next card.

use protocol::{
    Millis,
    cards::{Card, Field, Label},
};

/// A part of a card.
pub(super) enum Part {
    Author(Label),
    Title(Label),
    Text(String),
    Field(Field),
    Picture(Label),
    Button(Label),
    Footer(String),
    Time(Millis),
}

impl Part {
    /// Its place on a card.
    fn rank(&self) -> u8 {
        match self {
            Self::Author(_) => 0,
            Self::Title(_) => 1,
            Self::Text(_) => TEXT_RANK,
            Self::Field(_) => 3,
            Self::Picture(_) => 4,
            Self::Button(_) => 5,
            Self::Footer(_) => 6,
            Self::Time(_) => 7,
        }
    }

    fn may_repeat(&self) -> bool {
        matches!(self, Self::Text(_) | Self::Field(_) | Self::Button(_) | Self::Footer(_))
    }
}

const TEXT_RANK: u8 = 2;

/// Cards in the making. None of them is empty.
#[derive(Default)]
pub(super) struct Stack {
    cards: Vec<Card>,
    /// The rank of the last part.
    rank: Option<u8>,
    /// Whether a line is to follow the last part.
    is_divided: bool,
}

impl Stack {
    /// Draws a line before the next part, or gives it a card of its own.
    pub(super) fn divide(&mut self) {
        self.is_divided = true;
    }

    pub(super) fn push(&mut self, part: Part) {
        let is_divided = std::mem::take(&mut self.is_divided);
        let is_in_turn = |last: u8| last < part.rank() || (last == part.rank() && part.may_repeat());
        // Only the text of a card can hold a line.
        let continues = self.rank.is_some_and(|last| is_in_turn(last) && (!is_divided || last == TEXT_RANK));
        let mut card = self.cards.pop_if(|_| continues).unwrap_or_default();
        if is_divided && continues {
            append(&mut card.text, "\n\n", "---");
        }
        self.rank = Some(part.rank());
        match part {
            Part::Author(author) => card.author = Some(author),
            Part::Title(title) => card.title = Some(title),
            Part::Text(text) => append(&mut card.text, "\n\n", &text),
            Part::Field(field) => card.fields.push(field),
            Part::Picture(picture) => card.picture = Some(picture),
            Part::Button(button) => card.buttons.push(button),
            Part::Footer(footer) => append(&mut card.footer, "\n", &footer),
            Part::Time(at) => card.at = Some(at),
        }
        self.cards.push(card);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.cards.is_empty()
    }

    pub(super) fn into_cards(self) -> Vec<Card> {
        self.cards
    }

    /// The cards, each with a bar of this colour.
    pub(super) fn into_coloured_cards(mut self, colour: Option<&str>) -> Vec<Card> {
        self.cards.iter_mut().for_each(|card| card.colour = colour.map(str::to_owned));
        self.cards
    }
}

impl Extend<Part> for Stack {
    fn extend<T: IntoIterator<Item = Part>>(&mut self, parts: T) {
        parts.into_iter().for_each(|part| self.push(part));
    }
}

fn append(text: &mut Option<String>, separator: &str, more: &str) {
    match text {
        Some(text) => text.extend([separator, more]),
        None => *text = Some(more.to_owned()),
    }
}
