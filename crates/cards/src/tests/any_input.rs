//! Random and extreme inputs. The seeds are fixed.

use std::collections::HashSet;

use protocol::{UserId, cards::CardMessage, limits::BODY_BYTES, markup, mentions::MAX_USERS};
use rookery_test_support::Random;
use serde_json::{Value, json};

use super::{JSON, post};
use crate::{People, Person, github, page, slack};

const PIECES: [&str; 40] = [
    "*",
    "**",
    "_",
    "__",
    "~",
    "~~",
    "`",
    "```",
    "\\",
    "<",
    ">",
    "|",
    "[",
    "]",
    "(",
    ")",
    "#",
    "-",
    "&",
    ":",
    "/",
    ".",
    "\"",
    " ",
    " ",
    " ",
    "\n",
    "a",
    "rye",
    "7",
    "ä",
    "麦",
    "🔥",
    "\u{1}",
    "@",
    "<!here>",
    "&gt;",
    ":fire:",
    "https://a.example/",
    "<https://a.example|",
];

/// Pieces of mentions, Markdown, HTML and times, separated by commas.
const MORE_PIECES: &str = "<@fern>,<@otto|o>,@fern,@otto.,<@!,<@&,<at>,</at>,<t:,1774684800,>,<,|,[a](https://a.example),![,](,),**,*,\
    `,```,## ,\n,\n|-|\n, ,<br>,<a href='https://a.example'>,</a>,&#,x1f,;,:v:,:skin-tone-2:,2026-03-28T08:00:,+,ä,🔥,rye";
/// The members that the formats have.
const KEYS: &str = "text text text title value name label url blocks attachments fields elements rows cells items body columns \
    actions accessory options content embeds description footer timestamp ts color components sections facts summary \
    potentialAction targets inlines card props link_names";
/// The types of their blocks and elements.
const TYPES: &str = "section context actions button table video card image input markdown rich_text rich_text_section user \
    AdaptiveCard TextBlock RichTextBlock Container Table FactSet Action.ShowCard 1 2 10 new";

/// Generates texts and payloads.
struct Inputs(Random);

impl Inputs {
    fn text(&mut self, pieces: &[&str]) -> String {
        (0..self.0.index(12)).map(|_| pieces[self.0.index(pieces.len())]).collect()
    }

    /// Mostly a short text; sometimes a long one, or another type.
    fn value(&mut self) -> Value {
        match self.0.index(100) {
            0 => json!(self.text(&PIECES).repeat(500)),
            1..10 => json!([null, 1.5, true, [], {}])[self.0.index(5)].take(),
            _ => json!(self.text(&PIECES)),
        }
    }

    fn word(&mut self, words: &'static str) -> &'static str {
        let words: Vec<&str> = words.split(' ').collect();
        words[self.0.index(words.len())]
    }

    /// An object with members and types of all formats, in any place.
    fn tree(&mut self, depth: usize) -> Value {
        let mut object = json!({ "type": self.word(TYPES) });
        for _ in 0..self.0.index(8) {
            let key = self.word(KEYS);
            object[key] = match self.0.index(4) {
                0 if depth > 0 => self.tree(depth - 1),
                1 if depth > 0 => json!([self.tree(depth - 1), self.tree(depth - 1)]),
                _ => json!(self.text(&Vec::from_iter(MORE_PIECES.split(',')))),
            };
        }
        object
    }

    fn payload(&mut self) -> Value {
        let attachment = json!({
            "pretext": self.value(), "title": self.value(), "title_link": self.value(), "text": self.value(),
            "color": self.value(), "ts": self.value(), "footer": self.value(),
            "fields": [{ "title": self.value(), "value": self.value() }],
            "blocks": [
                { "type": "markdown", "text": self.value() },
                { "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": [{ "text": self.value() }] }] },
            ],
        });
        json!({
            "text": self.value(), "username": self.value(), "icon_emoji": self.value(),
            "attachments": vec![attachment; self.0.index(3)],
            "action": "opened", "issue": { "title": self.value(), "body": self.value() },
        })
    }
}

fn check(bytes: &[u8]) {
    let posts = [
        slack::parse(JSON, bytes, &People::default()).ok(),
        github::parse(github::Forge::GitHub, "issues", JSON, bytes).ok().flatten(),
    ];
    for body in posts.iter().flatten().map(crate::Post::body) {
        assert!(body.as_json().len() <= BODY_BYTES);
        assert!(!markup::is_blank(&body.parse::<CardMessage>().unwrap().text), "{}", body.as_json());
    }
}

#[test]
fn any_request_is_refused_or_fits_into_an_entry() {
    let mut inputs = Inputs(Random(0x5eed_0001));
    for _ in 0..150 {
        let mut bytes = inputs.payload().to_string().into_bytes();
        check(&bytes);
        let at = inputs.0.index(bytes.len());
        bytes[at] = b"\"\\{[,u\xff"[inputs.0.index(7)];
        check(&bytes);
    }
}

#[test]
fn any_mixture_of_formats_is_posted_and_notifies_only_wanted_members() {
    let mut inputs = Inputs(Random(0x5eed_0003));
    let (fern, mut people) = (UserId::from_u128(1), People::default());
    people.insert(fern, "fern", true);
    people.insert(UserId::from_u128(2), "otto", false);
    for _ in 0..600 {
        let mut payload = inputs.tree(2);
        payload[inputs.word("blocks attachments embeds sections body")] = inputs.tree(2);
        check(payload.to_string().as_bytes());
        payload["text"] = json!("Oven");
        let wanted = post(&payload).wanted;
        assert!(wanted.len() <= MAX_USERS && HashSet::<&Person>::from_iter(&wanted).len() == wanted.len());
        let second = slack::parse(JSON, payload.to_string().as_bytes(), &people).unwrap();
        let expected = Vec::from_iter(wanted.contains(&Person::Name("fern".to_owned())).then_some(fern));
        assert_eq!(second.mentioned, expected, "{payload}");
    }
}

#[test]
fn no_sign_of_a_literal_text_is_lost_or_added() {
    let mut inputs = Inputs(Random(0x5eed_0002));
    let pieces = [&PIECES[..9], &PIECES[12..17], &PIECES[20..26], &PIECES[27..33]].concat();
    let inked = |text: &str| String::from_iter(text.chars().filter(|char| !markup::is_invisible(*char)));
    for _ in 0..5_000 {
        let text = inputs.text(&pieces) + "z";
        let markdown = post(&json!({ "text": text, "mrkdwn": false })).message.text;
        // An asterisk with a space behind it is a bullet.
        if !text.trim_start().starts_with("* ") {
            assert_eq!(inked(&markup::plain(&markdown)), inked(&text), "{text:?} became {markdown:?}");
        }
    }
}

/// Quadratic work would take hours here, and recursion would overflow the stack.
fn check_repetitions(bytes: usize) {
    let many = |unit: &str| unit.repeat(bytes / unit.len());
    for unit in [
        "<",
        "<a|",
        "[",
        "*a* ",
        "_a ",
        "`",
        "` ",
        "```\n",
        ":a",
        "> ",
        "\n",
        "\\*",
        "<http://a|*>",
        "a**b**",
    ] {
        let text = unit.repeat(bytes / 16 / unit.len());
        check(
            json!({ "attachments": vec![json!({ "title": text, "text": text }); 8] }).to_string().as_bytes(),
        );
    }
    for unit in [
        "[a](",
        "[[a]",
        "![a](http://a)",
        "<at>",
        "<@fern>",
        "@a.b ",
        "<a href='",
        "&#",
        "``a",
        "|-|\n",
        "<t:9>",
    ] {
        let text = unit.repeat(bytes / 4 / unit.len());
        check(json!({ "text": text, "content": text, "link_names": 1 }).to_string().as_bytes());
        check(json!({ "summary": text, "sections": [{ "text": text }] }).to_string().as_bytes());
    }
    check(
        format!("{{\"blocks\":{{\"type\":\"table\",\"rows\":[[{}],{}]}}}}", many("1,"), many("[],"))
            .as_bytes(),
    );
    for key in ["attachments", "embeds", "fields", "sections"] {
        check(format!("{{\"{key}\":[{}]}}", many("{\"title\":\"a\"},")).as_bytes());
    }
    for unit in ["[", "{\"a\":", "{\"type\":\"header\",\"text\":\"a\"},"] {
        check(format!("{{\"blocks\":[{}]}}", many(unit)).as_bytes());
    }
    for unit in [
        "<", "<a ", "a=b ", "a='b'/", "<svg>", "<!--", "<script>", "</", "&", "&a", "<title>", "<meta>", "\0",
    ] {
        for start in ["", "<meta ", "<script>"] {
            assert_eq!(page::parse(None, format!("{start}{}", many(unit)).as_bytes()), None);
        }
    }
}

#[test]
fn repetitions_do_no_harm() {
    check_repetitions(4 * 1024);
}

#[test]
#[ignore = "takes two minutes without optimisation: make test-random"]
fn a_mebibyte_of_repetitions_does_no_harm() {
    check_repetitions(1024 * 1024);
}
