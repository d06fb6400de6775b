//! Block Kit: the layout of newer senders.

use protocol::cards::{Field, Label};

use super::{
    commonmark,
    mrkdwn::{Converter, Syntax},
    rich_text,
    stack::{Part, Stack},
};
use crate::{json::Json, markdown, plain};

pub(super) fn add(blocks: &[Json], stack: &mut Stack, converter: &mut Converter) {
    for block in blocks {
        match block.text("type") {
            "header" => stack.extend(converter.label(words(block.get("text")), "").map(Part::Title)),
            "section" => add_section(block, stack, converter),
            "context" => {
                let texts = block.list("elements").iter().filter_map(|element| text(element, converter));
                stack.extend(markdown::visible(&texts.collect::<Vec<_>>().join(" ")).map(Part::Footer));
            }
            "divider" => stack.divide(),
            "image" => stack.extend(image(block)),
            "actions" => stack.extend(block.list("elements").iter().filter_map(|one| button(one, converter))),
            "rich_text" => stack.extend(rich_text::convert(block, converter).map(Part::Text)),
            "markdown" => stack.extend(commonmark::convert(block.text("text"), converter).map(Part::Text)),
            _ => {}
        }
    }
}

fn add_section(section: &Json, stack: &mut Stack, converter: &mut Converter) {
    stack.extend(text(section.get("text"), converter).map(Part::Text));
    let values = section.list("fields").iter().filter_map(|field| text(field, converter));
    stack.extend(values.map(|value| Part::Field(Field { title: None, value, short: true })));
    let accessory = section.get("accessory");
    stack.extend(image(accessory).or_else(|| button(accessory, converter)));
}

/// The words of a text object, or of the string that stands in its place.
fn words(object: &Json) -> &str {
    if let Json::Scalar(text) = object { text } else { object.text("text") }
}

fn text(object: &Json, converter: &mut Converter) -> Option<String> {
    let syntax = if object.text("type") == "plain_text" { Syntax::Plain } else { Syntax::Mrkdwn };
    converter.convert(words(object), syntax)
}

fn image(image: &Json) -> Option<Part> {
    let description = [words(image.get("title")), image.text("alt_text")];
    let description = description.into_iter().find_map(|text| plain::line(text, plain::LABEL_CHARS));
    picture(image.text("image_url"), description.unwrap_or_default())
}

pub(super) fn picture(url: &str, description: String) -> Option<Part> {
    Some(Part::Picture(Label { text: description, url: Some(markdown::picture_url(url)?) }))
}

/// A button that opens an address. The others would have to call their sender back.
pub(super) fn button(button: &Json, converter: &mut Converter) -> Option<Part> {
    let label = converter.label(words(button.get("text")), button.text("url"))?;
    label.url.is_some().then_some(Part::Button(label))
}
