//! Adaptive Cards, the newer cards of Microsoft Teams. Columns and containers are shown one below the other.

use protocol::markup;

use super::{
    blocks,
    blocks::unknown,
    mrkdwn::Converter,
    stack::{Part, Stack},
    teams_text,
};
use crate::{
    json::Json,
    markdown::{self, Run},
    plain,
    post::Post,
};

pub(super) fn add_card(card: &Json, stack: &mut Stack, converter: &mut Converter) {
    for entity in card.get("msteams").list("entities").iter().chain(card.get("msTeams").list("entities")) {
        let name = entity.text("text").trim_start_matches("<at>").trim_end_matches("</at>");
        converter.mentions.alias(name, entity.get("mentioned").text("id"));
    }
    add_children(card, stack, converter);
    if stack.is_empty() {
        stack.extend(teams_text::text(card.get("fallbackText"), converter).map(Part::Text));
    }
}

fn add_children(parent: &Json, stack: &mut Stack, converter: &mut Converter) {
    for key in ["body", "items", "columns", "pages", "images", "actions", "selectAction"] {
        for element in parent.list(key) {
            add(element, key, stack, converter);
        }
    }
}

/// `place`: the member of its parent that holds the element. Columns and images may omit their type.
fn add(element: &Json, place: &str, stack: &mut Stack, converter: &mut Converter) {
    if element.flag("separator") == Some(true) {
        stack.divide();
    }
    match (element.text("type"), place) {
        ("TextBlock", _) => add_text(element, stack, converter),
        ("RichTextBlock", _) => add_runs(element.list("inlines"), stack, converter),
        ("CodeBlock", _) => {
            let code = markdown::code_block(&converter.bounded(element.text("codeSnippet")));
            stack.extend(markdown::visible(&code).map(Part::Text));
        }
        ("FactSet", _) => teams_text::add_facts(element.list("facts"), stack, converter),
        ("Table", _) => add_table(element, stack, converter),
        ("Image", _) | ("", "images") => {
            stack.extend(blocks::picture(element.text("url"), element.text("altText"), converter))
        }
        (
            "Container" | "ColumnSet" | "Column" | "ImageSet" | "ActionSet" | "Carousel" | "CarouselPage",
            _,
        )
        | ("", "columns") => {
            add_children(element, stack, converter);
        }
        ("Action.ShowCard", _) => {
            stack.extend(teams_text::text(element.get("title"), converter).map(Part::Text));
            add_children(element.get("card"), stack, converter);
        }
        // Hidden elements are always shown, and an icon has no words.
        ("Action.ToggleVisibility" | "Icon", _) => {}
        ("Action.OpenUrl" | "Action.Submit" | "Action.Execute", _) => {
            stack.extend(blocks::link_button(element.text("title"), element.text("url"), converter));
        }
        _ => unknown::add(element, stack, converter),
    }
}

/// An emphasised line at the top becomes the title, unless it has a link.
fn add_text(block: &Json, stack: &mut Stack, converter: &mut Converter) {
    let Some(text) = teams_text::text(block.get("text"), converter) else { return };
    let is = |key, value: &str| block.text(key).eq_ignore_ascii_case(value);
    let is_emphasised =
        is("style", "heading") || is("weight", "bolder") || is("size", "large") || is("size", "extraLarge");
    let is_line = text.len() <= plain::LABEL_CHARS && !text.contains('\n');
    let is_title = is_emphasised && is_line && stack.is_empty() && markup::links(&text).is_empty();
    let title = is_title.then(|| plain::label(&markup::plain(&text), None)).flatten();
    stack.push(title.map_or(Part::Text(text), Part::Title));
}

/// The runs of a rich text keep their words and links, but not their styles.
fn add_runs(inlines: &[Json], stack: &mut Stack, converter: &mut Converter) {
    let mut text = String::new();
    for inline in inlines {
        let words = converter.words(inline);
        let target = inline.get("selectAction").text("url");
        match markdown::url(target) {
            Some(url) => text.push_str(&markdown::inline(&[Run::link(
                converter.bounded(words).replace('\n', " "),
                Some(url),
            )])),
            None => text.push_str(&markdown::with_address(words, target)),
        }
    }
    stack.extend(teams_text::text(&Json::Scalar(text), converter).map(Part::Text));
}

fn add_table(table: &Json, stack: &mut Stack, converter: &mut Converter) {
    let mut cell = |cell: &Json| {
        let mut content = Stack::default();
        add_children(cell, &mut content, converter);
        Post::new(None, content.into_cards()).message.text
    };
    let cells = |row: &Json| row.list("cells").iter().map(&mut cell).collect();
    let rows: Vec<Vec<String>> = table.list("rows").iter().map(cells).collect();
    stack.extend(markdown::table(&rows, &[]).map(Part::Text));
}
