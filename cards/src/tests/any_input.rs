//! Random and extreme inputs. The seeds are fixed.

use protocol::{cards::CardMessage, limits::BODY_BYTES, markup};
use serde_json::{Value, json};

use super::{JSON, post};
use crate::{People, github, page, slack};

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

/// Xorshift.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 16) as usize % bound
    }

    fn text(&mut self, pieces: &[&str]) -> String {
        (0..self.below(12)).map(|_| pieces[self.below(pieces.len())]).collect()
    }

    /// Mostly a short text; sometimes a long one, or another type.
    fn value(&mut self) -> Value {
        match self.below(100) {
            0 => json!(self.text(&PIECES).repeat(500)),
            1..10 => json!([null, 1.5, true, [], {}])[self.below(5)].take(),
            _ => json!(self.text(&PIECES)),
        }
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
            "attachments": vec![attachment; self.below(3)],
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
    let mut random = Random(0x5eed_0001);
    for _ in 0..150 {
        let mut bytes = random.payload().to_string().into_bytes();
        check(&bytes);
        let at = random.below(bytes.len());
        bytes[at] = b"\"\\{[,u\xff"[random.below(7)];
        check(&bytes);
    }
}

#[test]
fn no_sign_of_a_literal_text_is_lost_or_added() {
    let mut random = Random(0x5eed_0002);
    let pieces = [&PIECES[..9], &PIECES[12..17], &PIECES[20..26], &PIECES[27..33]].concat();
    let inked = |text: &str| String::from_iter(text.chars().filter(|char| !markup::is_invisible(*char)));
    for _ in 0..5_000 {
        let text = random.text(&pieces) + "z";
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
#[ignore = "takes two minutes without optimisation"]
fn a_mebibyte_of_repetitions_does_no_harm() {
    check_repetitions(1024 * 1024);
}
