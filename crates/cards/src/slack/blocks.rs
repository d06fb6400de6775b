//! Block Kit: the layout of newer senders.

pub(super) mod unknown;

use protocol::cards::{Field, Label};

use super::{
    commonmark,
    mrkdwn::{Converter, Syntax},
    rich_text,
    stack::{Part, Stack},
};
use crate::{
    json::Json,
    markdown::{self, Run},
    plain,
};

pub(super) fn add(blocks: &[Json], stack: &mut Stack, converter: &mut Converter) {
    for block in blocks {
        if !add_known(block, stack, converter) {
            unknown::add(block, stack, converter);
        }
    }
}

/// Whether the blocks have running text, which the message's `text` then only repeats.
pub(super) fn have_text(blocks: &[Json]) -> bool {
    let kinds = ["header", "section", "context", "rich_text", "markdown"];
    blocks.iter().any(|block| kinds.contains(&block.text("type")))
}

/// Adds a block or an element, and returns whether its type is known.
fn add_known(block: &Json, stack: &mut Stack, converter: &mut Converter) -> bool {
    match block.text("type") {
        "header" => stack.extend(label(block.get("text"), "", converter).map(Part::Title)),
        "section" | "alert" => add_section(block, stack, converter),
        "context" => add_context(block.list("elements"), stack, converter),
        "divider" => stack.divide(),
        "image" => stack.extend(image(block, converter)),
        "actions" | "carousel" => add(block.list("elements"), stack, converter),
        "button" => stack.extend(button(block, converter)),
        "overflow" => stack.extend(block.list("options").iter().filter_map(|one| button(one, converter))),
        "table" | "data_table" => add_table(block, stack, converter),
        "video" => add_video(block, stack, converter),
        "card" => add_card(block, stack, converter),
        "rich_text" | "markdown" | "mrkdwn" | "plain_text" => {
            stack.extend(text(block, converter).map(Part::Text))
        }
        _ => return false,
    }
    true
}

fn add_section(section: &Json, stack: &mut Stack, converter: &mut Converter) {
    stack.extend(text(section.get("text"), converter).map(Part::Text));
    let values = section.list("fields").iter().filter_map(|field| text(field, converter));
    stack.extend(values.map(|value| Part::Field(Field { title: None, value, short: true })));
    add(section.list("accessory"), stack, converter);
}

/// The pictures in a context are icons, whose descriptions are shown only if there is no text.
fn add_context(elements: &[Json], stack: &mut Stack, converter: &mut Converter) {
    let (icons, others): (Vec<_>, Vec<_>) = elements.iter().partition(|one| one.text("type") == "image");
    let mut texts: Vec<String> = others.into_iter().filter_map(|one| text(one, converter)).collect();
    if texts.is_empty() {
        texts.extend(
            icons.into_iter().filter_map(|icon| converter.convert(icon.text("alt_text"), Syntax::Plain)),
        );
    }
    stack.extend(markdown::visible(&texts.join(" ")).map(Part::Footer));
}

fn add_table(table: &Json, stack: &mut Stack, converter: &mut Converter) {
    stack.extend(text(table.get("caption"), converter).map(Part::Text));
    let cells =
        |row: &Json| row.items().iter().map(|cell| text(cell, converter).unwrap_or_default()).collect();
    let rows: Vec<Vec<String>> = table.list("rows").iter().map(cells).collect();
    let align: Vec<&str> = table.list("column_settings").iter().map(|column| column.text("align")).collect();
    stack.extend(markdown::table(&rows, &align).map(Part::Text));
}

/// A video becomes a link with a picture.
fn add_video(video: &Json, stack: &mut Stack, converter: &mut Converter) {
    let url = video.first_text(&["title_url", "video_url"]);
    stack.extend(converter.label(video.first_text(&["author_name", "provider_name"]), "").map(Part::Author));
    let title = label(video.get("title"), url, converter).or_else(|| converter.label(url, url));
    stack.extend(title.map(Part::Title));
    stack.extend(text(video.get("description"), converter).map(Part::Text));
    stack.extend(picture(video.text("thumbnail_url"), video.text("alt_text"), converter));
}

fn add_card(card: &Json, stack: &mut Stack, converter: &mut Converter) {
    stack.divide();
    stack.extend(
        ["title", "subtitle", "body", "subtext"]
            .iter()
            .filter_map(|key| text(card.get(key), converter))
            .map(Part::Text),
    );
    stack.extend(image(card.get("hero_image"), converter));
    add(card.list("actions"), stack, converter);
}

/// A text object, a cell of a table, or the string that stands in its place, as Markdown.
fn text(object: &Json, converter: &mut Converter) -> Option<String> {
    let syntax = match object.text("type") {
        "rich_text" => return rich_text::convert(object, converter),
        "markdown" => return commonmark::convert(converter.words(object.get("text")), converter),
        "raw_number" => return converter.convert(object.first_text(&["text", "value"]), Syntax::Plain),
        "plain_text" | "raw_text" => Syntax::Plain,
        _ => Syntax::Mrkdwn,
    };
    let words = converter.words(object);
    converter.convert(words, syntax)
}

fn label(object: &Json, url: &str, converter: &mut Converter) -> Option<Label> {
    let words = converter.words(object);
    converter.label(words, url)
}

fn image(image: &Json, converter: &mut Converter) -> Option<Part> {
    // A file in Slack can't be loaded without a login there.
    converter.is_incomplete |= image.has("slack_file");
    let title = converter.words(image.get("title"));
    let description = if title.trim().is_empty() { image.text("alt_text") } else { title };
    picture(image.text("image_url"), description, converter)
}

/// A picture, or only its description if the URL can't be loaded.
pub(super) fn picture(url: &str, description: &str, converter: &mut Converter) -> Option<Part> {
    let Some(url) = markdown::picture_url(url) else {
        converter.is_incomplete |= !url.trim().is_empty();
        return converter.convert(description, Syntax::Plain).map(Part::Text);
    };
    let text = plain::line(description, plain::LABEL_CHARS).unwrap_or_default();
    Some(Part::Picture(Label { text, url: Some(url) }))
}

/// The picture of a card. A card has only one, so a thumbnail beside an image becomes a button.
pub(super) fn add_pictures(image: &str, thumbnail: &str, stack: &mut Stack, converter: &mut Converter) {
    match picture(image, "", converter) {
        None => stack.extend(picture(thumbnail, "", converter)),
        Some(part) => {
            stack.push(part);
            if thumbnail != image && picture(thumbnail, "", converter).is_some() {
                stack.extend(link_button("Thumbnail", thumbnail, converter));
            }
        }
    }
}

/// A button of a block or of an attachment.
pub(super) fn button(button: &Json, converter: &mut Converter) -> Option<Part> {
    let text = converter.words(button.get("text"));
    link_button(text, button.text("url"), converter)
}

/// A button that opens a URL, or its text and URL if that can't be a link. A button without a URL would have to call its sender
/// back, and is left out.
pub(super) fn link_button(text: &str, url: &str, converter: &mut Converter) -> Option<Part> {
    let label = converter.label(text, url).or_else(|| converter.label(url, url))?;
    if label.url.is_none() && markdown::is_address(url) {
        return Some(Part::Text(markdown::inline(&[Run::text(label.text)])));
    }
    converter.is_incomplete |= label.url.is_none();
    label.url.is_some().then_some(Part::Button(label))
}
