//! Discord's format for webhooks: `content` and `embeds`.

use protocol::{UserId, cards::Card, markup};

use super::{
    blocks,
    blocks::unknown,
    card_parts, commonmark,
    mrkdwn::Converter,
    stack::{Part, Stack},
    time,
};
use crate::{
    json::Json,
    markdown::{self, Run, Style},
};

/// The title of a forum post, as a bold line of Markdown.
pub(super) fn thread_name(message: &Json, converter: &mut Converter) -> Option<String> {
    let name = converter.words(message.get("thread_name"));
    let label = converter.without_broadcasts(|converter| converter.label(name, ""))?;
    Some(markdown::inline(&[Run::link(label.text, label.url).with(Style::BOLD)]))
}

/// The message's `content` as Markdown; `None` if it is blank or repeats `text`.
pub(super) fn content(message: &Json, converter: &mut Converter) -> Option<String> {
    let content =
        Some(converter.words(message.get("content"))).filter(|content| *content != message.text("text"))?;
    let text = converter.without_broadcasts(|converter| commonmark::convert(content, converter))?;
    // Discord needs no brackets around these two, and lets the sender disable them.
    let everybody = |name: &str| ["everyone", "here"].contains(&name).then_some(());
    converter.mentions.room |= allows(message, "everyone")
        && markup::names(&text).iter().any(|name| markup::person_in(name, everybody).is_some());
    Some(text)
}

/// Whether the message's `allowed_mentions` let it notify a user.
pub(super) fn may_notify(message: &Json, user: UserId) -> bool {
    allows(message, "users")
        || message.get("allowed_mentions").list("users").iter().any(|id| id.as_text().parse() == Ok(user))
}

fn allows(message: &Json, kind: &str) -> bool {
    !message.has("allowed_mentions")
        || message.get("allowed_mentions").list("parse").iter().any(|one| one.as_text() == kind)
}

/// The cards for the message's embeds, components and poll.
pub(super) fn cards_of(message: &Json, converter: &mut Converter) -> Vec<Card> {
    converter.without_broadcasts(|converter| {
        let mut cards: Vec<Card> =
            message.list("embeds").iter().flat_map(|one| embed(one, converter)).collect();
        let mut stack = Stack::default();
        add_components(message.list("components"), &mut stack, converter);
        unknown::add(message.get("poll"), &mut stack, converter);
        cards.extend(stack.into_cards());
        cards
    })
}

fn embed(embed: &Json, converter: &mut Converter) -> Vec<Card> {
    let (author, url) = (embed.get("author"), embed.text("url"));
    let mut stack = Stack::default();
    stack.extend(converter.label(author.text("name"), author.text("url")).map(Part::Author));
    let title = commonmark::title(converter.words(embed.get("title")), converter);
    stack.extend(converter.label(&title, url).or_else(|| converter.label(url, url)).map(Part::Title));
    stack.extend(text(embed.get("description"), converter).map(Part::Text));
    for field in embed.list("fields") {
        let title = commonmark::title(field.text("name"), converter);
        let (value, short) = (text(field.get("value"), converter), field.flag("inline") == Some(true));
        stack.extend(card_parts::named_value(&title, value, short, converter));
    }
    blocks::add_pictures(
        embed.get("image").text("url"),
        embed.get("thumbnail").text("url"),
        &mut stack,
        converter,
    );
    stack.extend(text(embed.get("footer").get("text"), converter).map(Part::Footer));
    if !stack.is_empty() {
        stack.extend(time::parse(embed.text("timestamp")).map(Part::Time));
    }
    let colour = embed
        .text("color")
        .parse::<u32>()
        .ok()
        .and_then(|number| card_parts::colour(&format!("{number:06x}")));
    stack.into_coloured_cards(colour.as_deref())
}

fn add_components(components: &[Json], stack: &mut Stack, converter: &mut Converter) {
    for component in components {
        match component.text("type") {
            // A row, a section and a container.
            "1" | "9" | "17" => {
                add_components(component.list("components"), stack, converter);
                add_components(component.list("accessory"), stack, converter);
            }
            // A button.
            "2" => {
                stack.extend(blocks::link_button(component.text("label"), component.text("url"), converter))
            }
            // A text.
            "10" => stack.extend(text(component.get("content"), converter).map(Part::Text)),
            // A separator.
            "14" => stack.divide(),
            _ => unknown::add(component, stack, converter),
        }
    }
}

fn text(value: &Json, converter: &mut Converter) -> Option<String> {
    commonmark::convert(converter.words(value), converter)
}
