//! Attachments: the cards of older senders, which most alerts still are.

use protocol::cards::Card;

use super::{
    blocks,
    blocks::unknown,
    card_parts::{colour, named_value},
    dialect,
    mrkdwn::{Converter, Syntax},
    stack::{Part, Stack},
    teams, time,
};
use crate::json::Json;

/// The members that may have a value in an attachment that shows nothing else, without anything being left out.
const HARMLESS: [&str; 14] = [
    "attachment_type",
    "attachments",
    "author_icon",
    "author_link",
    "blocks",
    "callback_id",
    "collapsed",
    "color",
    "fields",
    "footer",
    "footer_icon",
    "id",
    "mrkdwn_in",
    "ts",
];

/// The cards of an attachment. Its blocks can make them more than one.
pub(super) fn cards_of(attachment: &Json, converter: &mut Converter) -> Vec<Card> {
    if attachment.has("content")
        && (attachment.has("contentType") || teams::is_card(attachment.get("content")))
    {
        return teams::cards_of_content(attachment.get("content"), converter);
    }
    let mut pretext = part(attachment, "pretext", converter);
    let text = part(attachment, "text", converter);
    let mut stack = content_of(attachment, text, attachment.list("blocks"), converter);
    if stack.is_empty() {
        let text = pretext.take().or_else(|| converter.convert(attachment.text("fallback"), Syntax::Links));
        stack.extend(text.map(Part::Text));
    }
    let has_content = |(key, value): &(String, Json)| !HARMLESS.contains(&key.as_str()) && !value.is_blank();
    // Discord's attachments describe files.
    converter.is_incomplete |= attachment.has("filename");
    let is_object = matches!(attachment, Json::Object(_));
    if stack.is_empty() && (!is_object || attachment.members().iter().any(has_content)) {
        // The words of nested attachments are among those that this adds.
        unknown::add(attachment, &mut stack, converter);
        return finished(attachment, pretext, stack, converter);
    }
    let mut cards = finished(attachment, pretext, stack, converter);
    // Rocket.Chat nests the attachments of a quoted message.
    cards.extend(attachment.list("attachments").iter().flat_map(|nested| cards_of(nested, converter)));
    cards
}

/// The cards for members of an attachment, such as `fields`, that stand in the message itself. A title takes the `lead` into its
/// card, so that the title comes first.
pub(super) fn top_level(message: &Json, lead: &mut Option<String>, converter: &mut Converter) -> Vec<Card> {
    let pretext = part(message, "pretext", converter);
    let text = lead.take_if(|_| !message.get("title").is_blank());
    let mut stack = content_of(message, text, &[], converter);
    if stack.is_empty() {
        stack.extend(pretext.map(Part::Text));
        return finished(message, None, stack, converter);
    }
    finished(message, pretext, stack, converter)
}

fn part(attachment: &Json, key: &str, converter: &mut Converter) -> Option<String> {
    dialect::convert(converter.words(attachment.get(key)), syntax_of(attachment, key), converter)
}

fn content_of(attachment: &Json, text: Option<String>, blocks: &[Json], converter: &mut Converter) -> Stack {
    let mut label = |text, url| {
        let text = dialect::with_slack_links(converter.words(attachment.get(text)));
        converter.label(&text, attachment.text(url))
    };
    let mut stack = Stack::default();
    stack.extend(label("author_name", "author_link").map(Part::Author));
    stack.extend(label("title", "title_link").map(Part::Title));
    stack.extend(text.map(Part::Text));
    if attachment.text("description").is_empty() || attachment.text("description") != attachment.text("text")
    {
        stack.extend(part(attachment, "description", converter).map(Part::Text));
    }
    let syntax = syntax_of(attachment, "fields");
    for field in attachment.list("fields") {
        add_field(field, syntax, &mut stack, converter);
    }
    blocks::add(blocks, &mut stack, converter);
    blocks::add_pictures(attachment.text("image_url"), attachment.text("thumb_url"), &mut stack, converter);
    stack.extend(attachment.list("actions").iter().filter_map(|one| blocks::button(one, converter)));
    // Rocket.Chat plays the first two within the attachment, and links its time to the third.
    for (text, key) in [("Video", "video_url"), ("Audio", "audio_url"), ("Message", "message_link")] {
        if !attachment.text(key).is_empty() {
            stack.extend(blocks::link_button(text, attachment.text(key), converter));
        }
    }
    stack
}

/// Adds the footer, the time, the colour and the pretext.
fn finished(
    attachment: &Json,
    pretext: Option<String>,
    mut stack: Stack,
    converter: &mut Converter,
) -> Vec<Card> {
    let footer = converter.words(attachment.get("footer"));
    stack.extend(dialect::convert(footer, Syntax::Unmistakable, converter).map(Part::Footer));
    if !stack.is_empty() {
        stack.extend(time::parse(attachment.text("ts")).map(Part::Time));
    }
    let mut cards = stack.into_coloured_cards(colour(attachment.text("color")).as_deref());
    if let Some(first) = cards.first_mut() {
        first.pretext = pretext;
    }
    cards
}

/// A sender that lists the parts with formatting has none in the others.
fn syntax_of(attachment: &Json, part: &str) -> Syntax {
    let listed = attachment.list("mrkdwn_in");
    let is_formatted = listed.is_empty() || listed.iter().any(|name| name.as_text() == part);
    if is_formatted { Syntax::Mrkdwn } else { Syntax::Unmistakable }
}

/// Adds a field. Scripts also write a bare value, or an object that maps titles to values.
fn add_field(field: &Json, syntax: Syntax, stack: &mut Stack, converter: &mut Converter) {
    let short = field.flag("short") == Some(true);
    let mut add = |title: &str, value: &Json| {
        let value = dialect::convert(converter.words(value), syntax, converter);
        stack.extend(named_value(title, value, short, converter));
    };
    if ["title", "value", "short"].iter().any(|key| field.has(key)) {
        let title = field.first_text(&["title", "name"]);
        add(if title.is_empty() { field.get("title").text("text") } else { title }, field.get("value"));
    } else if field.has("text") || field.members().is_empty() {
        add("", field);
    } else {
        field
            .members()
            .iter()
            .filter(|(_, value)| !value.is_blank())
            .for_each(|(title, value)| add(title, value));
    }
}
