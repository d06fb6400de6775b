//! The words of a payload arrive, or the message says that a part was left out.

use protocol::markup;
use serde_json::{Value, json};

use super::{LEFT_OUT, body, post, shown};

/// The words of a message, and whether it says that a part was left out.
pub(super) fn words(payload: &Value) -> (String, bool) {
    let text = post(payload).message.text;
    (markup::plain(text.trim_end_matches(LEFT_OUT)), text.ends_with(LEFT_OUT))
}

fn plain(text: &str) -> Value {
    json!({ "type": "plain_text", "text": text })
}

#[test]
fn a_table_block_becomes_a_table() {
    let raw = |text| json!({ "type": "raw_text", "text": text });
    let link = json!({ "type": "link", "url": "https://a.example", "text": "log" });
    let rich =
        json!({ "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": [link] }] });
    let rows = json!([[raw("Job")], [raw("a|b\n*c*"), rich], [null, { "type": "raw_number", "value": 3 }]]);
    let post = post(&json!({ "text": "Jobs", "blocks": [{ "type": "table", "rows": rows }] }));
    assert_eq!(shown(&post.message.text), "Jobs{row Job; }{row a|b *c*; {https://a.example log}}{row ; 3}");
}

#[test]
fn a_wide_table_keeps_all_cells() {
    let row: Vec<_> = (0..30).collect();
    let text = post(&json!({ "blocks": [{ "type": "table", "rows": [row, row] }] })).message.text;
    assert_eq!(shown(&text).matches("18; 19 | 20 | 21").count(), 2);
}

#[test]
fn the_members_of_an_attachment_may_stand_in_the_message() {
    let fields = json!([{ "title": "Host", "value": "oven" }]);
    let found = body(&post(&json!({ "text": "Hot", "color": "danger", "fields": fields })));
    let card = json!({ "colour": "#d50200", "fields": fields });
    assert_eq!(found, json!({ "text": "Hot\n\nHost: oven", "lead": "Hot", "cards": [card] }));
    for (payload, expected) in [
        (json!({ "text": "Hot", "title": "Oven", "footer": "Bakery" }), "Oven Hot Bakery"),
        (json!({ "fields": { "Host": "oven", "Heat": 250 } }), "Heat: 250 Host: oven"),
        (json!({ "pretext": "Hot", "fallback": "Oven" }), "Hot"),
        (json!({ "fallback": "Oven" }), "Oven"),
        (json!({ "text": "Hot", "props": { "card": "## Why" } }), "Hot Why"),
    ] {
        assert_eq!(words(&payload), (expected.to_owned(), false));
    }
}

#[test]
fn other_blocks_keep_their_words() {
    let url = "https://a.example/1";
    for (block, expected, is_incomplete) in [
        (
            json!({ "type": "video", "title": plain("Bake"), "description": plain("Rye"), "video_url": url }),
            "Bake Rye",
            false,
        ),
        (json!({ "type": "alert", "text": plain("Hot") }), "Hot", false),
        (
            json!({ "type": "carousel", "elements": [{ "type": "card", "title": plain("Rye"), "body": plain("Dark") }] }),
            "Rye Dark",
            false,
        ),
        (
            json!({ "type": "actions", "elements": [{ "type": "overflow", "options": [{ "text": plain("Log"), "url": url }] }] }),
            "Log",
            false,
        ),
        (
            json!({ "type": "actions", "elements": [{ "type": "button", "text": plain("Resolve"), "value": "1" }] }),
            "",
            true,
        ),
        (
            json!({ "type": "input", "label": plain("Why?"), "element": { "type": "plain_text_input" } }),
            "Why?",
            true,
        ),
        (json!({ "type": "file", "external_id": "F1" }), "", true),
        (json!({ "type": "image", "slack_file": { "id": "F1" }, "alt_text": "Chart" }), "Chart", true),
        (
            json!({ "type": "new", "block_id": "b", "parts": [{ "title": "Rye", "url": url }] }),
            "Rye https://a.example/1",
            true,
        ),
    ] {
        let blocks = json!([{ "type": "header", "text": plain("Oven") }, block]);
        let expected = format!("Oven {expected}").trim().to_owned();
        assert_eq!(words(&json!({ "blocks": blocks })), (expected, is_incomplete), "{block}");
    }
}

#[test]
fn what_has_an_unexpected_form_is_reported() {
    for (attachment, expected) in [
        (json!({ "fields": [{ "title": "Tags", "value": ["a", "b"] }] }), "Hot Tags:"),
        (json!({ "image_url": "attachment://chart.png" }), "Hot"),
        (json!({ "caption": "Rye" }), "Hot Rye"),
        (json!({ "title": "a".repeat(1_025) }), &format!("Hot {}…", "a".repeat(1_023))),
    ] {
        assert_eq!(
            words(&json!({ "text": "Hot", "attachments": [attachment] })),
            (expected.to_owned(), true)
        );
    }
}

#[test]
fn the_sender_may_be_named_as_in_rocket_chat() {
    let payload =
        json!({ "text": "Hot", "alias": "Oven", "emoji": ":fire:", "avatar": "https://a.example/i.png" });
    let sender = json!({ "name": "Oven", "emoji": "🔥", "picture": "https://a.example/i.png" });
    assert_eq!(body(&post(&payload))["sender"], sender);
}

#[test]
fn a_thumbnail_stands_in_for_an_unusable_image() {
    let attachment = json!({ "image_url": "chart.png", "thumb_url": "https://a.example/t.png" });
    let found = body(&post(&json!({ "attachments": [attachment] })));
    assert_eq!(found["cards"][0]["picture"]["url"], attachment["thumb_url"]);
}

#[test]
fn an_address_that_cannot_be_a_link_stays_visible_in_every_format() {
    for url in ["ftp://files.example/__a__.zip", "ssh://h", "tel:123", "javascript:go", "https://a@b.example"]
    {
        let (slack, markdown) = (format!("<{url}|dump>"), format!("[dump]({url})"));
        let link = json!({ "type": "link", "url": url, "text": "dump" });
        let run = json!({ "text": "dump", "selectAction": { "url": url } });
        for payload in [
            json!({ "text": slack }),
            json!({ "text": markdown }),
            json!({ "text": format!("## Log\n{slack}") }),
            json!({ "text": format!("<!date^1^{{date}}^{url}|dump>") }),
            json!({ "attachments": [{ "title": slack }] }),
            json!({ "attachments": [{ "title": "dump", "title_link": url }] }),
            json!({ "attachments": [{ "author_name": "dump", "author_link": url }] }),
            json!({ "blocks": [{ "type": "button", "text": "dump", "url": url }] }),
            json!({ "blocks": [{ "type": "rich_text", "elements": [link] }] }),
            json!({ "content": markdown }),
            json!({ "embeds": [{ "title": markdown }] }),
            json!({ "embeds": [{ "title": "dump", "url": url }] }),
            json!({ "sections": [{ "text": format!("<a href='{url}'>dump</a>") }] }),
            json!({ "potentialAction": [{ "name": "dump", "target": [url] }] }),
            json!({ "type": "AdaptiveCard", "body": [{ "type": "RichTextBlock", "inlines": [run] }] }),
        ] {
            let (words, is_incomplete) = words(&payload);
            assert!(words.contains("dump") && words.contains(url) && !is_incomplete, "{payload}: {words}");
            assert!(markup::links(&post(&payload).message.text).is_empty(), "{payload}");
        }
    }
}

#[test]
fn a_title_shows_the_addresses_that_it_does_not_open() {
    let title = "[a](https://a.example) [b](https://b.example)";
    for (payload, expected) in [
        (json!({ "attachments": [{ "title": title }] }), "a b (https://b.example)"),
        (json!({ "embeds": [{ "title": title }] }), "a b (https://b.example)"),
        (json!({ "fields": [{ "title": "<https://a.example|a>", "value": 1 }] }), "a (https://a.example): 1"),
    ] {
        let (words, _) = words(&payload);
        assert!(words.starts_with(expected), "{payload}: {words}");
    }
}

#[test]
fn an_attachment_of_rocket_chat_keeps_its_description_link_and_quotation() {
    let url = "https://a.example/1";
    let attachment = json!({ "text": "Rye", "description": "Dark", "message_link": url, "attachments": [{ "text": "Salt" }] });
    let payload = json!({ "attachments": [attachment] });
    assert_eq!(words(&payload), ("Rye Dark Message Salt".to_owned(), false));
    assert_eq!(markup::links(&post(&payload).message.text), [url]);
}

#[test]
fn the_password_in_an_address_is_not_shown() {
    let payload = json!({ "text": "<https://ci:hunter2@b.example/log|log>" }).to_string();
    let text = crate::slack::parse(None, payload.as_bytes(), &crate::People::default()).unwrap().message.text;
    assert!(text.contains("b.example/log") && !text.contains("hunter2"), "{text}");
}
