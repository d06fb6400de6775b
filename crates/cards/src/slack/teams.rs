//! The cards of Microsoft Teams. This module reads the older MessageCard, and `adaptive` reads Adaptive Cards.

use protocol::cards::Card;

use super::{
    adaptive, blocks,
    blocks::unknown,
    card_parts, commonmark, html,
    mrkdwn::Converter,
    stack::{Part, Stack},
    teams_text::{add_facts, text},
};
use crate::json::Json;

/// Whether an object is a card of Teams. Teams accepts a MessageCard without its `@type`.
pub(super) fn is_card(object: &Json) -> bool {
    let is_slack = ["attachments", "blocks", "fields"].iter().any(|key| object.has(key));
    object.text("type") == "AdaptiveCard"
        || object.text("@type").eq_ignore_ascii_case("MessageCard")
        || ["sections", "potentialAction"].iter().any(|key| object.has(key))
        || (!is_slack && (object.has("themeColor") || (object.has("summary") && object.has("title"))))
}

/// The cards for the `content` of an attachment, which some senders encode as a string.
pub(super) fn cards_of_content(content: &Json, converter: &mut Converter) -> Vec<Card> {
    let decoded = Json::parse(content.as_text());
    let content = decoded.as_ref().unwrap_or(content);
    if is_card(content) || matches!(content.get("body"), Json::List(_)) {
        return cards_of(content, converter);
    }
    let mut stack = Stack::default();
    converter.without_broadcasts(|converter| unknown::add(content, &mut stack, converter));
    stack.into_cards()
}

/// The cards for a MessageCard or an Adaptive Card.
pub(super) fn cards_of(card: &Json, converter: &mut Converter) -> Vec<Card> {
    let mut stack = Stack::default();
    converter.without_broadcasts(|converter| {
        if card.text("type") == "AdaptiveCard" || (card.has("body") && !is_card(card)) {
            stack.extend(text(card.get("text"), converter).map(Part::Text));
            adaptive::add_card(card, &mut stack, converter);
        } else {
            add_message_card(card, &mut stack, converter);
        }
    });
    stack.into_coloured_cards(card_parts::colour(card.text("themeColor")).as_deref())
}

fn add_message_card(card: &Json, stack: &mut Stack, converter: &mut Converter) {
    let (title, summary) = (converter.words(card.get("title")), card.text("summary").trim());
    // The summary is meant for notifications, and often repeats another part.
    let repeats =
        |part: &Json| ["title", "text", "activityTitle"].iter().any(|key| part.text(key).trim() == summary);
    let is_new = !repeats(card) && !card.list("sections").iter().any(repeats);
    let heading = if title.trim().is_empty() && is_new { summary } else { title };
    let shown = commonmark::title(&html::to_markdown(heading), converter);
    stack.extend(converter.label(&shown, "").map(Part::Title));
    if is_new && heading != summary {
        stack.extend(text(card.get("summary"), converter).map(Part::Text));
    }
    stack.extend(text(card.get("text"), converter).map(Part::Text));
    add_facts(card.list("facts"), stack, converter);
    for section in card.list("sections") {
        add_section(section, stack, converter);
    }
    add_actions(card.list("potentialAction"), stack, converter);
}

fn add_section(section: &Json, stack: &mut Stack, converter: &mut Converter) {
    let keys = ["title", "activityTitle", "activitySubtitle", "activityText", "text"];
    let lines: Vec<String> = keys.iter().filter_map(|key| text(section.get(key), converter)).collect();
    stack.extend((!lines.is_empty()).then(|| Part::Text(lines.join("\n"))));
    add_facts(section.list("facts"), stack, converter);
    for image in section.list("heroImage").iter().chain(section.list("images")) {
        stack.extend(blocks::picture(image.text("image"), image.text("title"), converter));
    }
    add_actions(section.list("potentialAction"), stack, converter);
}

/// `OpenUri` has `targets`, and the older `ViewAction` has `target`. The `target` of `HttpPOST` is not a page.
fn add_actions(actions: &[Json], stack: &mut Stack, converter: &mut Converter) {
    for action in actions {
        let targets = action.list("targets");
        let target = targets.iter().find(|target| target.text("os") == "default").or(targets.first());
        let url = target.map(|target| target.get("uri")).or(action.list("target").first());
        let url = url.filter(|_| action.text("@type") != "HttpPOST");
        stack.extend(blocks::link_button(action.text("name"), url.map_or("", Json::as_text), converter));
    }
}
