//! Attachments and blocks in the shapes that known senders use, and that other receivers have stumbled over.

use serde_json::{Value, json};

use super::{LEFT_OUT, body, post, shown};

fn cards(payload: &Value) -> Value {
    body(&post(payload))["cards"].take()
}

fn card(attachment: &Value) -> Value {
    cards(&json!({ "attachments": [attachment] }))[0].take()
}

fn mrkdwn(text: &str) -> Value {
    json!({ "type": "mrkdwn", "text": text })
}

fn plain(text: &str) -> Value {
    json!({ "type": "plain_text", "text": text })
}

#[test]
fn a_text_alone_has_no_cards() {
    let payload = json!({
        "text": "Bread", "username": " Oven\n\u{202e}1 ", "icon_emoji": ":bread:", "icon_url": "https://a.example/i.png",
        "unfurl_links": "false", "channel": "#elsewhere",
    });
    let sender = json!({ "name": "Oven 1", "emoji": "🍞", "picture": "https://a.example/i.png" });
    assert_eq!(body(&post(&payload)), json!({ "text": "Bread", "sender": sender, "previews": false }));
}

#[test]
fn uptime_kuma_has_blocks_inside_an_attachment() {
    let blocks = json!([
        { "type": "header", "text": plain("Oven is down :fire:") },
        { "type": "section", "fields": [mrkdwn("*Message*\ntimeout"), mrkdwn("*Time*\n08:00")] },
        { "type": "actions", "elements": [
            { "type": "button", "text": plain("Visit"), "url": "https://kuma.example/1" },
        ] },
    ]);
    let body =
        body(&post(&json!({ "text": "Alert", "attachments": [{ "color": "#e01e5a", "blocks": blocks }] })));
    let card = json!({
        "colour": "#e01e5a",
        "title": { "text": "Oven is down 🔥" },
        "fields": [{ "value": "**Message**\ntimeout", "short": true }, { "value": "**Time**\n08:00", "short": true }],
        "buttons": [{ "text": "Visit", "url": "https://kuma.example/1" }],
    });
    let text = "Alert\n\n**Oven is down 🔥**\n**Message**\ntimeout\n**Time**\n08:00\n[Visit](https://kuma.example/1)";
    assert_eq!(body, json!({ "text": text, "lead": "Alert", "cards": [card] }));
}

#[test]
fn gitea_sends_empty_values_and_links_in_brackets() {
    let post = post(&json!({
        "text": "[<https://git.example/oven|oven>:<https://git.example/oven/main|main>] pushed",
        "username": "", "icon_url": "", "link_names": 0, "attachments": null,
    }));
    let expected = "[{https://git.example/oven oven}:{https://git.example/oven/main main}] pushed";
    assert_eq!((shown(&post.message.text).as_str(), post.message.sender), (expected, None));
}

#[test]
fn a_field_may_have_any_value_or_none() {
    let fields = json!([
        { "title": "Count", "value": 3, "short": "true" },
        { "title": "Up", "value": false },
        { "title": "Assignee", "value": null },
        { "title": "Chart" },
        { "title": "", "value": "" },
        null,
        "text",
    ]);
    let expected = json!([
        { "title": "Count", "value": "3", "short": true },
        { "title": "Up", "value": "false" },
        { "title": "Assignee", "value": "" },
        { "title": "Chart", "value": "" },
        { "value": "text" },
    ]);
    assert_eq!(card(&json!({ "fields": fields }))["fields"], expected);
    assert_eq!(card(&json!({ "text": "a", "fields": "" })), json!({ "text": "a" }));
}

#[test]
fn only_the_parts_in_mrkdwn_in_are_formatted_but_all_have_links() {
    let text = "*a* <https://a.example|b>";
    let mut attachment = json!({ "pretext": text, "text": text, "fields": [{ "value": text }] });
    let parts = |attachment: &Value| {
        let card = card(attachment);
        [&card["pretext"], &card["text"], &card["fields"][0]["value"]]
            .map(|text| shown(text.as_str().unwrap()))
    };
    let (formatted, literal) = ("{bold a} {https://a.example b}", "*a* {https://a.example b}");
    assert_eq!(parts(&attachment), [formatted; 3]);
    attachment["mrkdwn_in"] = json!(["fields"]);
    assert_eq!(parts(&attachment), [literal, literal, formatted]);
}

#[test]
fn a_title_is_plain_text_with_emoji_and_may_hold_its_link() {
    let title = |title, link| card(&json!({ "title": title, "title_link": link }))["title"].take();
    let url = "https://a.example/1";
    assert_eq!(title(":fire: *a* &lt;b&gt;", url), json!({ "text": "🔥 *a* <b>", "url": url }));
    assert_eq!(title("See <https://a.example/1|this>", ""), json!({ "text": "See this", "url": url }));
    for link in ["javascript:alert(1)", "/relative", "https://bank.example@a.example"] {
        assert_eq!(title("a", link), json!({ "text": format!("a ({link})") }));
    }
    assert_eq!(title("a", "<no value>"), json!({ "text": "a" }));
}

#[test]
fn colours_and_times_come_in_several_forms() {
    let colour = |colour| card(&json!({ "text": "a", "color": colour }))["colour"].take();
    let colours = ["good", "warning", "1BC900", "#F0a", "red;x", "#12345", ""].map(colour);
    assert_eq!(json!(colours), json!(["#2eb886", "#daa038", "#1bc900", "#ff00aa", null, null, null]));
    let at = |ts: Value| card(&json!({ "text": "a", "ts": ts }))["at"].as_u64();
    for ts in [json!("1774684800.5"), json!(1_774_684_800.5), json!(1_774_684_800_500_u64)] {
        assert_eq!(at(ts), Some(1_774_684_800_500));
    }
    assert_eq!([json!(0), json!(-1), json!("NaN"), json!(1e300)].map(at), [None; 4]);
}

#[test]
fn a_fallback_is_shown_only_if_nothing_else_is() {
    assert_eq!(card(&json!({ "fallback": "a" })), json!({ "text": "a" }));
    assert_eq!(card(&json!({ "fallback": "a", "pretext": "b" })), json!({ "text": "b" }));
    assert_eq!(cards(&json!({ "attachments": { "fallback": "a", "text": "b" } })), json!([{ "text": "b" }]));
    assert_eq!(
        body(&post(&json!({ "text": "a", "blocks": [{ "type": "unknown" }] }))),
        json!({ "text": format!("a\n\n{LEFT_OUT}") })
    );
}

#[test]
fn blocks_keep_their_order() {
    let url = "https://a.example/a.png";
    let blocks = json!([
        { "type": "section", "text": mrkdwn("one") },
        { "type": "divider" },
        { "type": "section", "text": plain("*two*"), "accessory": { "type": "image", "image_url": url, "alt_text": "rye" } },
        { "type": "markdown", "text": "## three\n```\nopen" },
        { "type": "divider" },
        { "type": "header", "text": plain("four") },
        { "type": "context", "elements": [mrkdwn("_five_"), plain("six")] },
        { "type": "image", "image_url": "data:image/png;base64,AA==", "alt_text": "none" },
    ]);
    let expected = json!([
        { "text": "one\n\n---\n\n\\*two\\*", "picture": { "text": "rye", "url": url } },
        { "text": "## three\n```\nopen\n```" },
        { "title": { "text": "four" }, "footer": "_five_ six" },
        { "text": "none" },
        { "text": LEFT_OUT },
    ]);
    assert_eq!(cards(&json!({ "blocks": blocks })), expected);
}

#[test]
fn rich_text_keeps_its_structure() {
    let text = |text| json!({ "type": "text", "text": text });
    let section = |kind, elements| json!({ "type": format!("rich_text_{kind}"), "elements": elements });
    let item = |words| section("section", json!([text(words)]));
    let elements = json!([
        section("section", json!([
            { "type": "broadcast", "range": "here" },
            { "type": "text", "text": " hot ", "style": { "bold": true } },
            { "type": "text", "text": "a`b", "style": { "code": true } },
            text(" *c*\n"),
            { "type": "link", "url": "https://a.example", "text": "d" },
            { "type": "emoji", "name": "fire" },
        ])),
        { "type": "rich_text_list", "style": "ordered", "elements": [item("e"), item("f")] },
        { "type": "rich_text_list", "style": "bullet", "indent": 1, "elements": [item("g")] },
        section("quote", json!([text("h")])),
        section("preformatted", json!([text("```\ni")])),
    ]);
    let post = post(&json!({ "blocks": [{ "type": "rich_text", "elements": elements }] }));
    assert!(post.mentions_room);
    assert_eq!(
        shown(&post.message.text),
        "@here {bold hot} {code a`b} *c*\n{https://a.example d}🔥{item1. e}{item2. f{item g}}{quote h}{block ```\ni}"
    );
}
