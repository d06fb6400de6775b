//! A message that is too large is shortened.

use protocol::{
    UserId,
    cards::{AnsweredCommand, CardMessage, Sender},
    limits::BODY_BYTES,
    markup,
};
use serde_json::json;

use super::{LEFT_OUT, body, post};
use crate::Post;

/// The message in the body, which must use most of the room that it has. Its note that a part was left out is checked and removed.
fn fitted(post: &Post) -> CardMessage {
    let body = post.body();
    assert!((BODY_BYTES * 9 / 10..=BODY_BYTES).contains(&body.as_json().len()), "{}", body.as_json().len());
    let mut message: CardMessage = body.parse().unwrap();
    message.text = message.text.strip_suffix(LEFT_OUT).unwrap().trim_end().to_owned();
    assert!(!message.text.contains(LEFT_OUT));
    assert!(message.cards.pop().is_none_or(|note| note.text.as_deref() == Some(LEFT_OUT)));
    message
}

#[test]
fn a_long_text_ends_with_an_ellipsis() {
    for unit in ["a", "ä", "🔥", "\"", "a b\n"] {
        let text = fitted(&post(&json!({ "text": unit.repeat(20_000) }))).text;
        assert!(text.starts_with(unit) && text.ends_with('…'), "{unit}");
    }
}

#[test]
fn a_long_block_of_code_is_closed() {
    let text = format!("```{}```", "at oven.heat()\n".repeat(5_000));
    assert!(fitted(&post(&json!({ "text": text }))).text.ends_with("…\n```"));
}

#[test]
fn a_link_is_never_cut() {
    let url = "https://a.example/a/long/path";
    for padding in 0..50 {
        let text = "x".repeat(padding + 16_160) + &format!(" <{url}|a link> {url}").repeat(4);
        let links = markup::links(&fitted(&post(&json!({ "text": text }))).text);
        assert!(!links.is_empty() && links.iter().all(|link| link == url), "{links:?}");
    }
}

#[test]
fn one_long_text_leaves_the_rest_of_the_cards_whole() {
    let long = json!({ "title": "Log", "text": "word ".repeat(8_000), "fields": [{ "title": "Host", "value": "oven" }] });
    let message = fitted(&post(&json!({ "text": "Lead", "attachments": [long, { "text": "Last" }] })));
    assert_eq!(message.cards.len(), 2);
    assert!(
        message.text.starts_with("Lead\n\n**Log**\nword") && message.text.ends_with("…\nHost: oven\n\nLast")
    );
}

#[test]
fn the_last_cards_are_dropped_and_counted() {
    let attachments: Vec<_> = (0..150).map(|at| json!({ "title": at, "text": "word ".repeat(50) })).collect();
    let message = fitted(&post(&json!({ "attachments": attachments })));
    let (note, kept) = message.cards.split_last().unwrap();
    let expected = format!("… and {} more cards", 150 - kept.len());
    assert!(kept.len() > 20 && message.text.ends_with(&expected));
    assert_eq!(note.text, Some(expected));
}

#[test]
fn a_card_that_cannot_fit_becomes_text() {
    let fields = vec![json!({ "title": "Host", "value": "oven" }); 2_000];
    let message = fitted(&post(&json!({ "attachments": [{ "fields": fields }] })));
    assert!(message.cards.is_empty() && message.text.starts_with("Host: oven\nHost: oven"));
}

#[test]
fn sender_command_and_mention_survive() {
    let mut post = post(&json!({ "text": format!("<!here> {}", "a".repeat(40_000)), "unfurl_links": false }));
    let picture = Some("\u{1}".repeat(3_000));
    post.message.sender = Some(Sender { name: Some("Oven".to_owned()), emoji: None, picture });
    post.message.command = Some(AnsweredCommand { name: "bake".to_owned(), user: UserId::from_u128(1) });
    let message = fitted(&post);
    assert_eq!(message.sender.unwrap().name.as_deref(), Some("Oven"));
    assert_eq!((message.command, message.previews), (post.message.command.clone(), Some(false)));
    assert_eq!(body(&post)["mentions"], json!({ "room": true }));
}
