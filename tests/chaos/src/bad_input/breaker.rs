//! Takes valid input and breaks it: wrong types, huge numbers, deep nesting, repeated and missing fields, invalid UTF-8, cut or
//! flipped bytes, and much more than is allowed.

use rookery_test_support::Random;
use serde_json::{Map, Value, json};

/// Frames of clients, which the protocol's tests use too.
const FRAMES: &[&str] = &[
    include_str!("../../../../protocol/fixtures/client/close.json"),
    include_str!("../../../../protocol/fixtures/client/identify.json"),
    include_str!("../../../../protocol/fixtures/client/read.json"),
    include_str!("../../../../protocol/fixtures/client/refresh.json"),
    include_str!("../../../../protocol/fixtures/client/send.deletion.json"),
    include_str!("../../../../protocol/fixtures/client/send.edit.json"),
    include_str!("../../../../protocol/fixtures/client/send.json"),
    include_str!("../../../../protocol/fixtures/client/send.reaction.json"),
    include_str!("../../../../protocol/fixtures/client/send.traced.json"),
    include_str!("../../../../protocol/fixtures/client/status.json"),
    include_str!("../../../../protocol/fixtures/client/typing.json"),
    include_str!("../../../../protocol/fixtures/client/unwatch.json"),
    include_str!("../../../../protocol/fixtures/client/watch.json"),
];
/// Frames that a connection may send 10 times a second. Many more end it.
const LIMITED_FRAMES: &[&str] = &[
    include_str!("../../../../protocol/fixtures/client/history.after.json"),
    include_str!("../../../../protocol/fixtures/client/history.around.json"),
    include_str!("../../../../protocol/fixtures/client/history.before.json"),
    include_str!("../../../../protocol/fixtures/client/open.after.json"),
    include_str!("../../../../protocol/fixtures/client/open.json"),
    include_str!("../../../../protocol/fixtures/client/ping.json"),
];
/// Of so many frames, one is of the limited ones.
const LIMITED: u64 = 50;
/// Of so many values, one is much larger than allowed. More would measure the network.
const RARELY: u64 = 500;
/// Most bytes of a large value: more than a frame may have.
const LARGE: u64 = 70_000;
/// Deepest nesting. A decoder that follows it without a limit overflows its stack.
const DEEP: u64 = 20_000;
/// Stands for a deeply nested value until the rest is encoded: to encode it with the rest would overflow our own stack.
const NESTED: &str = "a nested value";

/// Breaks input, always in the same way for one seed.
#[derive(Debug, Clone)]
pub struct Breaker {
    /// Draws everything.
    pub random: Random,
    frames: Vec<Value>,
    limited_frames: Vec<Value>,
    /// Ids that exist, such as rooms of others.
    ids: Vec<String>,
}

impl Breaker {
    /// `ids` are put where the input has ids, now and then.
    ///
    /// # Panics
    /// Never: the frames are valid.
    pub fn new(random: Random, ids: Vec<String>) -> Self {
        let values = |texts: &[&str]| {
            let values =
                texts.iter().map(|text| serde_json::from_str(text).expect("a fixture is valid JSON"));
            values.collect()
        };
        Self { random, frames: values(FRAMES), limited_frames: values(LIMITED_FRAMES), ids }
    }

    /// A frame of a client, as JSON or MessagePack.
    pub fn frame(&mut self, is_json: bool) -> Vec<u8> {
        let frames = if self.random.once_in(LIMITED) { &self.limited_frames } else { &self.frames };
        let frame = self.random.pick(frames).clone();
        let broken = self.value(frame);
        if is_json { self.json(&broken) } else { self.message_pack(&broken) }
    }

    /// A value that is broken in up to three places.
    pub fn value(&mut self, mut value: Value) -> Value {
        for _ in 0..self.random.below(4) {
            self.damage(&mut value);
        }
        value
    }

    fn damage(&mut self, value: &mut Value) {
        let random = &mut self.random;
        match value {
            Value::Object(fields) if !fields.is_empty() && !random.once_in(8) => {
                let names: Vec<String> = fields.keys().cloned().collect();
                let name = random.pick(&names).clone();
                match random.below(8) {
                    0 => _ = fields.remove(&name),
                    1 => {
                        let value = fields.remove(&name).unwrap_or_default();
                        fields.insert(format!("{name}\u{0}"), value);
                    }
                    2 => _ = fields.insert(self.text(), Value::Null),
                    _ => self.damage(&mut fields[&name]),
                }
            }
            Value::Array(items) if !items.is_empty() && !random.once_in(4) => {
                let index = random.below(items.len() as u64) as usize;
                self.damage(&mut items[index]);
            }
            _ => *value = self.strange(),
        }
    }

    /// A value that is seldom what a field wants.
    fn strange(&mut self) -> Value {
        let random = &mut self.random;
        match random.below(16) {
            0 => Value::Null,
            1 => json!(true),
            2 => json!(-1),
            3 => json!(u64::MAX),
            4 => json!(i64::MIN),
            5 => json!(1u64 << 53),
            6 => json!((1u64 << 53) - 1),
            7 => json!(1.797e308),
            8 => json!(0),
            9 => json!([]),
            10 => json!({}),
            11 => json!({ "text": self.text() }),
            12 if random.once_in(RARELY) => json!(NESTED),
            13 if !self.ids.is_empty() => json!(random.pick(&self.ids)),
            _ => json!(self.text()),
        }
    }

    /// A text that is no id and no name.
    fn text(&mut self) -> String {
        let random = &mut self.random;
        if random.once_in(RARELY) {
            return "x".repeat(random.below(LARGE) as usize);
        }
        const PARTS: &[&str] = &[
            "",
            " ",
            "\u{0}",
            "\u{202e}",
            "\u{feff}",
            "é",
            "👩‍👩‍👧",
            "\"",
            "\\",
            "../",
            "%00",
            "'; --",
            "<b>",
            "\r\n",
            "NaN",
            "-0",
            "1e999",
            "00000000000000000000000000000000",
            "ffffffffffffffffffffffffffffffff",
            "type",
            "ping",
        ];
        (0..random.below(4)).map(|_| *random.pick(PARTS)).collect()
    }

    /// JSON, sometimes with a repeated field, with deep nesting, or damaged as text.
    pub fn json(&mut self, value: &Value) -> Vec<u8> {
        let mut text = value.to_string();
        if text.contains(NESTED) {
            let depth = self.random.below(DEEP) as usize;
            let nested = format!("{}0{}", "[".repeat(depth), "]".repeat(depth));
            text = text.replace(&format!("\"{NESTED}\""), &nested);
        }
        match self.random.below(8) {
            0 if text.starts_with("{\"") => {
                let end = text[1..].find([',', '}']).map_or(text.len(), |end| end + 1);
                let field = text[1..end].to_owned();
                text.insert_str(1, &format!("{field},"));
            }
            1 => {
                let mut bytes = text.into_bytes();
                self.bytes(&mut bytes);
                return bytes;
            }
            2 if self.random.once_in(RARELY) => {
                let depth = self.random.below(DEEP) as usize;
                text = format!(r#"{{"type":"ping","id":{}1"#, r#"{"a":["#.repeat(depth));
            }
            _ => {}
        }
        text.into_bytes()
    }

    /// An id that exists, or something else.
    pub fn id(&mut self) -> String {
        if self.ids.is_empty() || self.random.once_in(4) {
            return self.text().replace(|char: char| !char.is_ascii_alphanumeric(), "%ff");
        }
        self.random.pick(&self.ids).clone()
    }

    /// The path of a request, whose parameters are damaged now and then.
    pub fn path(&mut self, mut path: String) -> String {
        if self.random.once_in(4)
            && let Some(value) = path.rfind('=')
        {
            path.truncate(value + 1);
            path += *self.random.pick(&[
                "-1",
                "",
                "99999999999999999999",
                "%00",
                "%ff%fe",
                "1e9",
                "a&a=a&limit=0",
                "%",
            ]);
        }
        path
    }

    /// MessagePack, sometimes with damaged bytes.
    ///
    /// # Panics
    /// Never: every value can be encoded.
    pub fn message_pack(&mut self, value: &Value) -> Vec<u8> {
        let encode = |value: &Value| rmp_serde::to_vec_named(value).expect("every JSON value can be encoded");
        let (mut bytes, marker) = (encode(value), encode(&json!(NESTED)));
        if let Some(at) = bytes.windows(marker.len()).position(|part| part == marker) {
            let depth = self.random.below(DEEP) as usize;
            bytes.splice(at..at + marker.len(), [vec![0x91; depth], vec![0]].concat());
        }
        match self.random.below(8) {
            0..=2 => self.bytes(&mut bytes),
            3 if self.random.once_in(RARELY) => {
                // Arrays in arrays, and lengths that nothing follows.
                let depth = self.random.below(DEEP) as usize;
                bytes = [vec![0x91; depth], vec![0xdd, 0xff, 0xff, 0xff, 0xff]].concat();
            }
            _ => {}
        }
        bytes
    }

    /// Damages bytes in up to four places.
    pub fn bytes(&mut self, bytes: &mut Vec<u8>) {
        let random = &mut self.random;
        for _ in 0..=random.below(4) {
            let length = bytes.len() as u64;
            if length == 0 {
                bytes.extend(random.draw().to_le_bytes());
                continue;
            }
            let at = random.below(length) as usize;
            let end = at + random.below(length - at as u64 + 1) as usize;
            match random.below(8) {
                0 => bytes.truncate(at),
                1 => _ = bytes.drain(at..end),
                2 => {
                    let part = bytes[at..end].to_vec();
                    bytes.splice(at..at, part);
                }
                3 => bytes[at] = *random.pick(&[0, 0x7f, 0x80, 0xff]),
                4 => _ = bytes.splice(at..at, random.draw().to_le_bytes()),
                5 => bytes[at..end.min(at + 8)].fill(0xff),
                _ => bytes[at] ^= 1 << random.below(8),
            }
        }
    }
}

/// The body of a request, before it is broken.
pub(super) fn body(fields: &[(&str, Value)]) -> Value {
    Value::Object(
        fields.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect::<Map<_, _>>(),
    )
}

#[cfg(test)]
mod tests {
    use protocol::Encoding;

    use super::*;

    #[test]
    fn no_broken_frame_makes_the_decoder_panic_and_many_are_refused() {
        let mut breaker = Breaker::new(Random(7), vec!["0000000000000000000000000000000b".to_owned()]);
        for encoding in Encoding::ALL {
            let frames = (0..20_000).map(|_| breaker.frame(encoding == Encoding::Json));
            let refused = frames.filter(|frame| encoding.decode_client(frame).is_err()).count();
            assert!((4_000..19_000).contains(&refused), "{encoding:?}: {refused}");
        }
    }
}
