//! The texts and facts of Teams' cards, which may have Markdown and HTML.

use super::{card_parts, commonmark, html, mrkdwn::Converter, stack::Stack};
use crate::json::Json;

/// A text of either kind of card as Markdown.
pub(super) fn text(value: &Json, converter: &mut Converter) -> Option<String> {
    commonmark::convert(&html::to_markdown(converter.words(value)), converter)
}

/// The facts of either kind of card.
pub(super) fn add_facts(facts: &[Json], stack: &mut Stack, converter: &mut Converter) {
    for fact in facts {
        let title = commonmark::title(&html::to_markdown(fact.first_text(&["name", "title"])), converter);
        let value = text(fact.get("value"), converter);
        stack.extend(card_parts::named_value(&title, value, true, converter));
    }
}
