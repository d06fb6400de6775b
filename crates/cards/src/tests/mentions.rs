//! Mentions of users.

use protocol::{
    Kind, UserId, markup,
    mentions::{MAX_USERS, Mentions},
};
use serde_json::{Value, json};

use super::{JSON, post};
use crate::{People, Person, Post, slack};

const FERN: UserId = UserId::from_u128(0xfe);
/// A user who is not in the room.
const OTTO: UserId = UserId::from_u128(0x07);

/// Parses a payload twice, and supplies only the users that the first result asks for.
fn resolved(payload: &Value) -> Post {
    let (wanted, mut people) = (post(payload).wanted, People::default());
    for (id, name) in [(FERN, "fern"), (OTTO, "otto")] {
        if wanted.contains(&Person::Id(id)) || wanted.contains(&Person::Name(name.to_owned())) {
            people.insert(id, name, id == FERN);
        }
    }
    slack::parse(JSON, payload.to_string().as_bytes(), &people).unwrap()
}

fn mentions(post: &Post) -> Mentions {
    Mentions::of(&Kind::Message, &post.body()).unwrap_or_default()
}

fn check(payload: &Value, words: &str, users: &[UserId]) {
    let post = resolved(payload);
    assert_eq!(
        (markup::plain(&post.message.text).as_str(), &mentions(&post).users[..]),
        (words, users),
        "{payload}"
    );
}

#[test]
fn every_notation_mentions_a_member_by_name() {
    for text in [
        format!("<@{FERN}>"),
        format!("<@{FERN}|Somebody else>"),
        format!("<@!{FERN}>"),
        format!("<@{FERN}>").to_uppercase(),
        "<@Fern>".to_owned(),
        "<at>fern</at>".to_owned(),
    ] {
        check(&json!({ "text": format!("*{text}*, look") }), "@fern, look", &[FERN]);
    }
}

#[test]
fn a_mention_works_in_every_part_of_a_message() {
    let text = format!("<@{FERN}>");
    let rich = json!({ "type": "rich_text_section", "elements": [{ "type": "user", "user_id": FERN }] });
    for attachment in [
        json!({ "pretext": text }),
        json!({ "title": text }),
        json!({ "footer": text }),
        json!({ "fields": [{ "value": text }] }),
        json!({ "blocks": [{ "type": "context", "elements": [{ "type": "mrkdwn", "text": text }] }] }),
        json!({ "blocks": [{ "type": "rich_text", "elements": [rich] }] }),
    ] {
        check(&json!({ "attachments": [attachment] }), "@fern", &[FERN]);
    }
}

#[test]
fn the_text_beside_blocks_is_shown_if_only_it_mentions_somebody() {
    let payload = |section| json!({ "text": "<@fern>!", "blocks": [{ "type": "section", "text": section }] });
    check(&payload("Hot"), "@fern! Hot", &[FERN]);
    check(&payload("Hot, <@fern>"), "Hot, @fern", &[FERN]);
}

#[test]
fn others_are_readable_but_not_notified() {
    let nobody = UserId::from_u128(9);
    let text = format!("<@{OTTO}> <@{nobody}> <@{nobody}|Ida> <@ida> <at>Ida Rye</at> <@&42>");
    check(&json!({ "text": text }), "@otto (unknown user) @Ida @ida @Ida Rye @group", &[]);
}

#[test]
fn a_plain_name_is_a_mention_if_the_sender_means_it() {
    for (mut payload, is_mention) in [
        (json!({ "link_names": 1 }), true),
        (json!({ "parse": "full" }), true),
        (json!({ "props": {} }), true),
        (json!({ "alias": "Oven" }), true),
        (json!({ "alias": "Oven", "link_names": false }), false),
        (json!({ "username": "Apprise", "icon_url": null }), true),
        (json!({ "username": "Oven", "icon_url": "https://a.example/apprise/assets/info.png" }), true),
        (json!({ "username": "Apprise", "attachments": [] }), false),
        (json!({ "username": "Oven", "icon_url": null }), false),
        (json!({}), false),
    ] {
        payload["text"] = json!("@all: ask @Fern.");
        let expected = Mentions { users: Vec::from_iter(is_mention.then_some(FERN)), room: is_mention };
        assert_eq!(mentions(&resolved(&payload)), expected, "{payload}");
    }
}

#[test]
fn code_and_addresses_mention_nobody() {
    let text = "`@fern <@fern>` ```@fern``` oven@fern @fern@a.example https://a.example/@fern";
    assert_eq!(post(&json!({ "text": text, "link_names": true })).wanted, []);
}

#[test]
fn wanted_users_are_distinct_and_limited() {
    let name = |name: &str| Person::Name(name.to_owned());
    let wanted = |text: &str| post(&json!({ "text": text, "link_names": true })).wanted;
    assert_eq!(wanted("<@Fern> @FERN @ida. @otto"), [name("fern"), name("ida"), name("otto"), name("ida.")]);
    let many: Vec<_> = (0..80).map(|at| format!("@user{at}.")).collect();
    assert_eq!(wanted(&many.join(" ")), Vec::from_iter((0..MAX_USERS).map(|at| name(&format!("user{at}")))));
}

#[test]
fn a_mention_survives_truncation() {
    let post = resolved(&json!({ "text": format!("{} <@fern>", "a".repeat(40_000)) }));
    assert_eq!(mentions(&post).users, [FERN]);
}

#[test]
fn a_name_does_not_run_into_what_follows() {
    check(&json!({ "text": "<@otto><@fern>look" }), "@otto @fern look", &[FERN]);
}
