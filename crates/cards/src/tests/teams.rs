//! The cards of Microsoft Teams.

use serde_json::{Value, json};

use super::{body, content::words, post, shown};
use crate::Person;

fn attached(content: &Value) -> Value {
    json!({ "type": "message", "attachments": [{ "contentType": "application/vnd.microsoft.card.adaptive", "content": content }] })
}

fn text(text: &str) -> Value {
    json!({ "type": "TextBlock", "text": text })
}

#[test]
fn a_message_card_keeps_its_title_facts_and_links() {
    let url = "https://a.example/1";
    let payload = json!({
        "@type": "MessageCard", "themeColor": "FF0000", "title": "Oven", "summary": "Oven", "text": "Too **hot**",
        "sections": [{ "activityTitle": "Fern", "activitySubtitle": "today", "facts": [{ "name": "Heat:", "value": 250 }] }],
        "potentialAction": [
            { "@type": "OpenUri", "name": "Open", "targets": [{ "os": "default", "uri": url }] },
            { "@type": "ViewAction", "name": "View", "target": [url] },
        ],
    });
    let card = json!({
        "colour": "#ff0000", "title": { "text": "Oven" }, "text": "Too **hot**\n\nFern\ntoday",
        "fields": [{ "title": "Heat:", "value": "250", "short": true }],
        "buttons": [{ "text": "Open", "url": url }, { "text": "View", "url": url }],
    });
    assert_eq!(body(&post(&payload))["cards"], json!([card]));
}

#[test]
fn a_summary_is_shown_unless_it_repeats_another_part() {
    for (payload, expected) in [
        (json!({ "summary": "Hot", "sections": [{ "text": "Oven" }] }), "Hot Oven"),
        (json!({ "summary": "Hot", "sections": [{ "activityTitle": "Hot" }] }), "Hot"),
        (json!({ "summary": "Hot", "title": "Oven", "text": "Rye" }), "Oven Hot Rye"),
    ] {
        assert_eq!(words(&payload), (expected.to_owned(), false));
    }
}

#[test]
fn simple_html_is_converted() {
    let text = "<b>Hot</b><br/><a href=\"https://a.example/?a&amp;b\">log</a> &#9888; Vec<u8> `<b>`";
    let post = post(&json!({ "@type": "MessageCard", "text": text }));
    assert_eq!(shown(&post.message.text), "{bold Hot}\n{https://a.example/?a&b log} ⚠ Vec<u8> {code <b>}");
}

#[test]
fn an_adaptive_card_keeps_the_words_of_all_its_elements() {
    let cell = |words| json!({ "type": "TableCell", "items": [text(words)] });
    let card = json!({
        "type": "AdaptiveCard",
        "body": [
            { "type": "Container", "items": [{ "type": "TextBlock", "text": "Oven", "weight": "Bolder" }] },
            { "type": "ColumnSet", "columns": [{ "items": [text("left")] }, { "type": "Column", "items": [text("right")] }] },
            { "type": "RichTextBlock", "inlines": ["ri", { "type": "TextRun", "text": "ch" }] },
            { "type": "Table", "rows": [{ "cells": [cell("a"), cell("b")] }] },
            { "type": "FactSet", "facts": [{ "title": "Heat", "value": "250" }] },
        ],
        "actions": [{ "type": "Action.OpenUrl", "title": "Open", "url": "https://a.example" }],
    });
    for payload in [attached(&card), attached(&json!(card.to_string())), card] {
        let expected = "{bold Oven}\nleft\n\nright\n\nrich{row a; b}Heat: 250\n{https://a.example Open}";
        assert_eq!(shown(&post(&payload).message.text), expected);
    }
}

#[test]
fn forms_are_left_out_with_a_note() {
    let input = json!({ "type": "Input.Text", "id": "why", "label": "Why?" });
    let card = json!({ "type": "AdaptiveCard", "body": [text("Hot"), input] });
    assert_eq!(words(&attached(&card)), ("Hot Why?".to_owned(), true));
    let card = json!({ "text": "Hot", "potentialAction": [{ "@type": "HttpPOST", "name": "Resolve", "target": "https://a.example" }] });
    assert_eq!(words(&card), ("Hot".to_owned(), true));
}

#[test]
fn an_entity_says_whom_a_display_name_mentions() {
    let entity = json!({ "type": "mention", "text": "<at>Fern G.</at>", "mentioned": { "id": "fern" } });
    let card = json!({ "type": "AdaptiveCard", "body": [text("<at>Fern G.</at>")], "msteams": { "entities": [entity] } });
    assert_eq!(post(&attached(&card)).wanted, [Person::Name("fern".to_owned())]);
}
