//! The records of a file with their line numbers, in UTF-8 or UTF-16, and lenient access to their fields.

use std::{
    fmt,
    io::{BufRead, BufReader, Read},
};

use encoding_rs_io::DecodeReaderBytesBuilder;
use serde::{Deserializer, de};
use serde_json::{Value, value::RawValue};

use crate::{
    container::Container,
    error::{ArchiveError, refused, unreadable},
    notes::Skipped,
};

/// Longest line of a file of JSON Lines, in MiB. Mattermost has a whole thread in one.
const LINE_MIB: u64 = 32;
/// Largest JSON file, in MiB.
const FILE_MIB: u64 = 256;
/// Most memory for the lists and objects of one parsed record, in MiB. They can need a hundred times the length of their JSON.
const PARSED_MIB: usize = 128;
/// Memory for the first node of an object's map, and for each value or key, with the spare capacity of its list or map.
const OBJECT_BYTES: usize = 640;
const VALUE_BYTES: usize = 64;
/// Bytes in which a header is looked for.
const HEADER_BYTES: u64 = 64 * 1024;

/// Takes `FILE:LINE` and the record there.
pub(crate) type Visitor<'a> = &'a mut dyn FnMut(&str, Result<Value, Skipped>) -> Result<(), ArchiveError>;

fn open<'a>(files: &'a mut Container, name: &str) -> Result<impl BufRead + use<'a>, ArchiveError> {
    let (_, file) = files.file(name).map_err(|error| unreadable(name, error))?;
    Ok(BufReader::new(DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(file)))
}

/// The first value of a file; null if it begins with something else.
pub(crate) fn first_value(files: &mut Container, name: &str) -> Result<Value, ArchiveError> {
    let mut values = serde_json::Deserializer::from_reader(open(files, name)?.take(HEADER_BYTES)).into_iter();
    Ok(values.next().and_then(Result::ok).unwrap_or_default())
}

/// Visits the lines that are not blank.
pub(crate) fn read_lines(files: &mut Container, name: &str, visit: Visitor<'_>) -> Result<(), ArchiveError> {
    files.account_for(name);
    let (mut file, mut line, mut number) = (open(files, name)?, Vec::new(), 0_u64);
    let most = LINE_MIB << 20;
    while file
        .by_ref()
        .take(most + 1)
        .read_until(b'\n', &mut line)
        .map_err(|error| unreadable(name, error))?
        > 0
    {
        number += 1;
        if line.len() as u64 > most {
            return refused(format!("{name}:{number} is longer than {LINE_MIB} MiB"));
        }
        if !fits_memory(&line) {
            visit(&format!("{name}:{number}"), Err(TOO_LARGE.into()))?;
        } else if !line.trim_ascii().is_empty() {
            match parse(&line) {
                Err(error) if error.is_eof() && !line.ends_with(b"\n") => {
                    return refused(format!("{name} is incomplete: it ends within line {number}"));
                }
                parsed => visit(&format!("{name}:{number}"), parsed.map_err(|_| NOT_JSON.into()))?,
            }
        }
        line.clear();
    }
    Ok(())
}

/// Whether the parsed form of a record is within [`PARSED_MIB`].
fn fits_memory(json: &[u8]) -> bool {
    let (mut needed, mut is_text, mut bytes) = (0_usize, false, json.iter());
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_text = !is_text,
            b'\\' => _ = bytes.next(),
            _ if is_text => {}
            b'{' => needed += OBJECT_BYTES,
            // The smallest list has room for four values.
            b'[' => needed += 2 * VALUE_BYTES,
            b',' | b':' => needed += VALUE_BYTES,
            _ => {}
        }
        if needed > PARSED_MIB << 20 {
            return false;
        }
    }
    true
}

fn parse(json: &[u8]) -> serde_json::Result<Value> {
    serde_json::from_slice(json).or_else(|_| serde_json::from_slice(&without_lone_surrogates(json)))
}

/// A program that cuts a text in UTF-16 may leave half of an emoji. That becomes the replacement character.
fn without_lone_surrogates(json: &[u8]) -> Vec<u8> {
    let unit = |at: usize| {
        u16::from_str_radix(str::from_utf8(json.get(at..at + 6)?.strip_prefix(b"\\u")?).ok()?, 16).ok()
    };
    let (mut repaired, mut at) = (json.to_vec(), 0);
    while at < json.len() {
        at += match unit(at) {
            Some(0xd800..0xdc00) if matches!(unit(at + 6), Some(0xdc00..0xe000)) => 12,
            Some(0xd800..0xe000) => {
                repaired[at..at + 6].copy_from_slice(b"\\ufffd");
                6
            }
            _ if json[at] == b'\\' => 2,
            _ => 1,
        };
    }
    repaired
}

const NOT_JSON: &str = "a record that is not valid JSON in UTF-8";
const TOO_LARGE: &str = "a record that is too large";

/// Visits the items of a file that is one list. An item that is longer than `item_mib` MiB is skipped.
pub(crate) fn read_list(
    files: &mut Container,
    name: &str,
    item_mib: usize,
    visit: Visitor<'_>,
) -> Result<(), ArchiveError> {
    files.account_for(name);
    let (mut bytes, most) = (Vec::new(), FILE_MIB << 20);
    open(files, name)?.take(most + 1).read_to_end(&mut bytes).map_err(|error| unreadable(name, error))?;
    if bytes.len() as u64 > most {
        return refused(format!("{name} is larger than {FILE_MIB} MiB"));
    }
    let (mut number, mut counted) = (1, 0);
    let visit = |item: &[u8]| {
        let start = item.as_ptr().addr() - bytes.as_ptr().addr();
        number += bytes[counted..start].iter().filter(|byte| **byte == b'\n').count();
        counted = start;
        let fits = item.len() <= item_mib << 20 && fits_memory(item);
        let record = if fits { parse(item).map_err(|_| NOT_JSON) } else { Err(TOO_LARGE) };
        visit(&format!("{name}:{number}"), record.map_err(Skipped::from))
    };
    let (mut list, mut stopped) = (serde_json::Deserializer::from_slice(&bytes), Ok(()));
    let outcome = list.deserialize_seq(EachItem { visit, stopped: &mut stopped }).and_then(|()| list.end());
    stopped?;
    outcome.map_err(|error| {
        unreadable(name, format!("it is no list in JSON and UTF-8, or is damaged in line {}", error.line()))
    })
}

/// Passes on the JSON of each item of a list without collecting the items.
struct EachItem<'a, F> {
    visit: F,
    /// Receives the error with which `visit` stops the reading. The parser's own error can't hold it.
    stopped: &'a mut Result<(), ArchiveError>,
}

impl<'de, F: FnMut(&[u8]) -> Result<(), ArchiveError>> de::Visitor<'de> for EachItem<'_, F> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a list")
    }

    fn visit_seq<A: de::SeqAccess<'de>>(mut self, mut items: A) -> Result<(), A::Error> {
        while self.stopped.is_ok()
            && let Some(item) = items.next_element::<&RawValue>()?
        {
            *self.stopped = (self.visit)(item.get().as_bytes());
        }
        Ok(())
    }
}

/// A field that is missing, null or of another type is empty.
pub(crate) trait Fields {
    fn text(&self, key: &str) -> &str;
    fn list(&self, key: &str) -> &[Value];

    fn texts(&self, key: &str) -> impl Iterator<Item = &str> {
        self.list(key).iter().filter_map(Value::as_str).filter(|text| !text.is_empty())
    }

    /// The first of these texts that is not empty.
    fn first_text(&self, keys: &[&str]) -> Option<&str> {
        keys.iter().map(|key| self.text(key)).find(|text| !text.is_empty())
    }
}

impl Fields for Value {
    fn text(&self, key: &str) -> &str {
        self[key].as_str().unwrap_or_default()
    }

    fn list(&self, key: &str) -> &[Value] {
        self[key].as_array().map_or(&[], Vec::as_slice)
    }
}
