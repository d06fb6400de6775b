//! Discord's format.

use protocol::UserId;
use serde_json::json;

use super::{JSON, LEFT_OUT, body, content::words, post};
use crate::{People, Person, slack};

#[test]
fn content_and_embeds_become_a_lead_and_cards() {
    let url = "https://a.example/1";
    let embed = json!({
        "author": { "name": "fern", "url": url }, "title": "**Oven** is down", "url": url, "color": 0x00_ff_7f,
        "description": "*See* [log](https://a.example/1)",
        "fields": [{ "name": "# of tries", "value": 3, "inline": true }],
        "thumbnail": { "url": url }, "footer": { "text": "Bakery" }, "timestamp": "2026-03-28T09:00:00.500+01:00",
    });
    let found = body(&post(
        &json!({ "content": "Hot :fire:", "username": "Oven", "avatar_url": url, "embeds": [embed] }),
    ));
    let card = json!({
        "colour": "#00ff7f", "author": { "text": "fern", "url": url }, "title": { "text": "Oven is down", "url": url },
        "text": "*See* [log](https://a.example/1)", "fields": [{ "title": "# of tries", "value": "3", "short": true }],
        "picture": { "text": "", "url": url }, "footer": "Bakery", "at": 1_774_684_800_500_u64,
    });
    assert_eq!((&found["lead"], &found["cards"]), (&json!("Hot 🔥"), &json!([card])));
    assert_eq!(found["sender"], json!({ "name": "Oven", "picture": url }));
}

#[test]
fn times_emoji_and_components_are_readable() {
    let content = "<t:1774684800:R> <t:1709251140> <:rye:42>";
    let expected = "2026-03-28 08:00 UTC 2024-02-29 23:59 UTC :rye: Log";
    let button = json!({ "type": 2, "label": "Log", "url": "https://a.example" });
    let payload = json!({ "content": content, "components": [{ "type": 1, "components": [button] }] });
    assert_eq!(words(&payload), (expected.to_owned(), false));
}

#[test]
fn only_the_content_mentions_everybody() {
    let fern = UserId::from_u128(1);
    assert_eq!(post(&json!({ "content": format!("<@!{fern}>") })).wanted, [Person::Id(fern)]);
    for (payload, mentions) in [
        (json!({ "content": "@everyone!" }), true),
        (json!({ "content": "@here", "allowed_mentions": { "parse": ["everyone"] } }), true),
        (json!({ "content": "@here <!here>", "allowed_mentions": { "parse": [] } }), false),
        (json!({ "embeds": [{ "description": "@everyone <!channel>" }] }), false),
    ] {
        assert_eq!(post(&payload).mentions_room, mentions, "{payload}");
    }
}

#[test]
fn the_charset_field_of_a_browser_is_no_content() {
    let post = slack::parse(
        Some("application/x-www-form-urlencoded"),
        b"_charset_=UTF-8&content=hi",
        &People::default(),
    );
    assert_eq!(post.unwrap().message.text, "hi");
}

#[test]
fn a_file_is_left_out_with_a_note() {
    let form = "--b\r\nContent-Disposition: form-data; name=\"payload_json\"\r\n\r\n{\"content\":\"Hot\"}\r\n\
                --b\r\nContent-Disposition: form-data; name=\"files[0]\"; filename=\"a.png\"\r\n\r\nPNG\r\n--b--\r\n";
    let post = slack::parse(Some("multipart/form-data; boundary=b"), form.as_bytes(), &People::default());
    assert_eq!(post.unwrap().message.text, format!("Hot\n\nFile: a.png\n\n{LEFT_OUT}"));
}

#[test]
fn the_sender_may_restrict_whom_it_notifies() {
    let (fern, mut people) = (UserId::from_u128(1), People::default());
    people.insert(fern, "fern", true);
    for (allowed, count) in [(json!(null), 1), (json!({ "users": [fern] }), 1), (json!({ "parse": [] }), 0)] {
        let payload = json!({ "content": format!("<@{fern}>"), "allowed_mentions": allowed });
        let post = slack::parse(JSON, payload.to_string().as_bytes(), &people).unwrap();
        assert_eq!((post.message.text.as_str(), post.mentioned.len()), ("@fern", count));
    }
}

#[test]
fn a_thumbnail_beside_an_image_becomes_a_button() {
    let (image, thumbnail) = ("https://a.example/i.png", "https://a.example/t.png");
    for payload in [
        json!({ "embeds": [{ "image": { "url": image }, "thumbnail": { "url": thumbnail } }] }),
        json!({ "attachments": [{ "image_url": image, "thumb_url": thumbnail }] }),
    ] {
        let buttons = json!([{ "text": "Thumbnail", "url": thumbnail }]);
        let card = json!({ "picture": { "text": "", "url": image }, "buttons": buttons });
        assert_eq!(body(&post(&payload))["cards"], json!([card]));
    }
}

#[test]
fn the_name_of_a_thread_is_the_first_line() {
    assert_eq!(post(&json!({ "thread_name": "Oven", "content": "Hot" })).message.text, "**Oven**\n\nHot");
}
