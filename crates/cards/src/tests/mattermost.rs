//! Markdown in the texts of Slack's format, as senders write it for Mattermost.

use serde_json::json;

use super::{JSON, LEFT_OUT, post, shown};
use crate::{People, Person, slack};

fn check(cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        for payload in [json!({ "text": text }), json!({ "attachments": [{ "text": text }] })] {
            let markdown = post(&payload).message.text;
            assert_eq!(shown(&markdown), *expected, "{text:?} became {markdown:?}");
        }
    }
}

#[test]
fn links_are_converted() {
    check(&[
        ("see [log](https://a.example/a_(b))", "see {https://a.example/a_%28b%29 log}"),
        ("[[1] a > b](https://a.example \"title\")", "{https://a.example [1] a > b}"),
        ("![chart](https://a.example/c.png)", "{https://a.example/c.png chart}"),
        ("**Hot** *now* [log](<https://a.example>)", "{bold Hot} {italic now} {https://a.example log}"),
        ("## A\n[![ok](https://b.example/b.svg)](https://a.example)", "{heading A}{https://a.example ok}"),
        ("`[log](https://a.example)`", "{code [log](https://a.example)}"),
    ]);
}

#[test]
fn blocks_are_kept() {
    check(&[
        ("**Log**\n```sh\nls\n```", "{bold Log}{block ls}"),
        ("# Failed", "{heading Failed}"),
        (
            "#### :fire: oven\n* one\n  * *two*\n1. three",
            "{heading 🔥 oven}{item one{item {italic two}}}{item1. three}",
        ),
        ("| Job | State |\n|:--|--:|\n| bake | :x: **red** |", "{row Job; State}{row bake; ❌ {bold red}}"),
        ("## Log\n```sh\n:fire: <b> &lt;\n```", "{heading Log}{block :fire: <b> &lt;}"),
        (
            "## A &amp; B\n**c** <https://a.example|d> Vec<u8>",
            "{heading A & B}{bold c} {https://a.example d} Vec<u8>",
        ),
    ]);
}

#[test]
fn mrkdwn_keeps_its_meaning() {
    check(&[
        ("*hot* ~cold~ [log](https://a.example)", "{bold hot} {struck cold} {https://a.example log}"),
        ("*hot*\n# of ovens: 2", "{bold hot}\n# of ovens: 2"),
        ("*hot* ```\n## Log\n```", "{bold hot}{block ## Log}"),
        ("*hot* <https://a.example|a>\n## Quoted", "{bold hot} {https://a.example a}\n## Quoted"),
    ]);
    let section = json!({ "type": "section", "text": { "type": "mrkdwn", "text": "## *a*" } });
    assert_eq!(shown(&post(&json!({ "blocks": [section] })).message.text), "## {bold a}");
}

#[test]
fn plain_names_are_mentions_in_a_text_in_markdown() {
    for text in ["## Failed\n@fern", "@fern, see [log](https://a.example)"] {
        assert_eq!(post(&json!({ "text": text })).wanted, [Person::Name("fern".to_owned())]);
        assert_eq!(post(&json!({ "attachments": [{ "text": text }] })).wanted, []);
    }
}

#[test]
fn extra_responses_are_appended_but_private_ones_never_reach_the_room() {
    let public = |text| json!({ "text": text, "response_type": "in_channel" });
    let private = |text| json!({ "text": text });
    for (mut reply, extras, text, in_channel) in [
        (public("a"), json!([public("b"), public("c")]), "a\n\nb\n\nc", true),
        (private("a"), json!([{ "attachments": [private("b")] }, public("c")]), "a\n\nb\n\nc", false),
        (public("a"), json!([private("b"), public("c")]), &format!("a\n\nc\n\n{LEFT_OUT}"), true),
        (json!({}), json!([public("b")]), "b", true),
        (public(""), json!([private("b")]), "b", false),
    ] {
        reply["extra_responses"] = extras;
        let response = slack::parse_command_answer(JSON, reply.to_string().as_bytes(), &People::default());
        let answer = response.unwrap().answer.unwrap();
        assert_eq!((answer.post.message.text.as_str(), answer.in_channel), (text, in_channel), "{reply}");
    }
}
