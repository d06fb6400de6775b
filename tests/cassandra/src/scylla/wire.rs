//! Decodes the requests and results that ScyllaDB's rules are about, and encodes responses.

use std::net::IpAddr;

use crate::cql::Frame;

pub(super) const QUERY: u8 = 0x07;
pub(super) const PREPARE: u8 = 0x09;
pub(super) const EXECUTE: u8 = 0x0a;
pub(super) const BATCH: u8 = 0x0d;
const ERROR: u8 = 0x00;
const RESULT: u8 = 0x08;

/// Kinds of results.
pub(super) const ROWS: i32 = 2;
pub(super) const PREPARED: i32 = 4;

/// Flags of a query.
const HAS_VALUES: u8 = 0x01;
const HAS_PAGE_SIZE: u8 = 0x04;
/// Flags of a result's metadata.
const ONE_TABLE: i32 = 0x01;
const HAS_MORE_PAGES: i32 = 0x02;

/// Ids of types.
pub(super) const BOOLEAN: u16 = 0x04;
pub(super) const INT: u16 = 0x09;
pub(super) const TEXT: u16 = 0x0d;
const LIST: u16 = 0x20;
const MAP: u16 = 0x21;
const SET: u16 = 0x22;
const TUPLE: u16 = 0x31;

/// A bound value or a cell; `None` is null or unset.
pub(super) type Value<'a> = Option<&'a [u8]>;

/// A bind marker of a prepared statement.
#[derive(Clone, Debug)]
pub(super) struct Marker {
    /// A column's name, or one such as `[timestamp]` and `in(seq)`.
    pub(super) name: String,
    pub(super) is_partition_key: bool,
}

/// `SERIAL` and `LOCAL_SERIAL`.
const SERIAL_CONSISTENCIES: [u16; 2] = [0x0008, 0x0009];

/// What follows the statement in a query or an execution.
#[derive(Debug)]
pub(super) struct Parameters<'a> {
    pub(super) values: Vec<Value<'a>>,
    pub(super) is_serial: bool,
    /// Where the page size is in the body; `None` for a request without pages.
    pub(super) page_size_at: Option<usize>,
}

/// Reads a body from its start. Each method returns `None` if the body is too short.
#[derive(Debug)]
pub(super) struct Reader<'a> {
    body: &'a [u8],
    at: usize,
}

impl<'a> Reader<'a> {
    pub(super) fn new(body: &'a [u8]) -> Self {
        Self { body, at: 0 }
    }

    /// Starts after the kind of a result; `None` for any other response.
    pub(super) fn of_result(frame: &'a Frame, kind: i32) -> Option<Self> {
        let mut reader = Self::new(frame.body());
        if frame.has_warnings() {
            for _ in 0..reader.short()? {
                reader.short_bytes()?;
            }
        }
        (frame.opcode() == RESULT && reader.int()? == kind).then_some(reader)
    }

    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let bytes = self.body.get(self.at..self.at + count)?;
        self.at += count;
        Some(bytes)
    }

    pub(super) fn byte(&mut self) -> Option<u8> {
        self.take(1).map(|bytes| bytes[0])
    }

    pub(super) fn short(&mut self) -> Option<u16> {
        self.take(2)?.try_into().ok().map(u16::from_be_bytes)
    }

    pub(super) fn int(&mut self) -> Option<i32> {
        self.take(4)?.try_into().ok().map(i32::from_be_bytes)
    }

    pub(super) fn short_bytes(&mut self) -> Option<&'a [u8]> {
        let length = self.short()?;
        self.take(length.into())
    }

    pub(super) fn long_string(&mut self) -> Option<&'a str> {
        str::from_utf8(self.value()??).ok()
    }

    fn value(&mut self) -> Option<Value<'a>> {
        usize::try_from(self.int()?).map_or(Some(None), |length| self.take(length).map(Some))
    }

    pub(super) fn values(&mut self) -> Option<Vec<Value<'a>>> {
        (0..self.short()?).map(|_| self.value()).collect()
    }

    pub(super) fn parameters(&mut self) -> Option<Parameters<'a>> {
        let (consistency, flags) = (self.short()?, self.byte()?);
        let values = if flags & HAS_VALUES == 0 { Vec::new() } else { self.values()? };
        let is_serial = SERIAL_CONSISTENCIES.contains(&consistency);
        Some(Parameters { values, is_serial, page_size_at: (flags & HAS_PAGE_SIZE != 0).then_some(self.at) })
    }

    /// The bind markers in a result of the kind [`PREPARED`], after its id.
    pub(super) fn markers(&mut self) -> Option<Vec<Marker>> {
        let (flags, count) = (self.int()?, self.int()?);
        let keys: Vec<u16> = (0..self.int()?).map(|_| self.short()).collect::<Option<_>>()?;
        let names = self.column_names(flags, count)?.into_iter().zip(0..);
        Some(names.map(|(name, index)| Marker { name, is_partition_key: keys.contains(&index) }).collect())
    }

    /// The first cell in a result of the kind [`ROWS`], if its column has this name.
    pub(super) fn first_cell(&mut self, name: &str) -> Option<&'a [u8]> {
        let (flags, count) = (self.int()?, self.int()?);
        if flags & HAS_MORE_PAGES != 0 || self.column_names(flags, count)?.first()? != name {
            return None;
        }
        let _rows = self.int()?;
        self.value()?
    }

    fn column_names(&mut self, flags: i32, count: i32) -> Option<Vec<String>> {
        let name = |index| {
            if index == 0 || flags & ONE_TABLE == 0 {
                let (_keyspace, _table) = (self.short_bytes()?, self.short_bytes()?);
            }
            let name = String::from_utf8_lossy(self.short_bytes()?).into_owned();
            self.skip_type().map(|()| name)
        };
        (0..count).map(name).collect()
    }

    fn skip_type(&mut self) -> Option<()> {
        let inner = match self.short()? {
            LIST | SET => 1,
            MAP => 2,
            TUPLE => self.short()?,
            _ => 0,
        };
        (0..inner).try_for_each(|_| self.skip_type())
    }
}

fn put_length(body: &mut Vec<u8>, length: usize) {
    body.extend(i32::try_from(length).expect("a frame is shorter than 2 GiB").to_be_bytes());
}

fn put_string(body: &mut Vec<u8>, text: &str) {
    body.extend(u16::try_from(text.len()).expect("names and messages are short").to_be_bytes());
    body.extend(text.as_bytes());
}

pub(super) fn error(stream: i16, code: i32, message: &str) -> Frame {
    let mut body = code.to_be_bytes().to_vec();
    put_string(&mut body, message);
    Frame::response(stream, ERROR, &body)
}

/// A result with these columns, by name and type.
pub(super) fn rows(stream: i16, columns: &[(&str, u16)], rows: &[Vec<Value<'_>>]) -> Frame {
    let mut body = [ROWS, ONE_TABLE].map(i32::to_be_bytes).concat();
    put_length(&mut body, columns.len());
    put_string(&mut body, "keyspace");
    put_string(&mut body, "table");
    for (name, of_type) in columns {
        put_string(&mut body, name);
        body.extend(of_type.to_be_bytes());
    }
    put_length(&mut body, rows.len());
    for cell in rows.iter().flatten() {
        match cell {
            Some(bytes) => {
                put_length(&mut body, bytes.len());
                body.extend(*bytes);
            }
            None => body.extend((-1_i32).to_be_bytes()),
        }
    }
    Frame::response(stream, RESULT, &body)
}

/// A query with another statement in place of its own, which has `old_length` bytes.
pub(super) fn with_statement(query: &Frame, old_length: usize, statement: &str) -> Frame {
    let mut body = Vec::new();
    put_length(&mut body, statement.len());
    body.extend(statement.as_bytes());
    body.extend(&query.body()[4 + old_length..]);
    Frame::request(query.stream(), query.opcode(), &body)
}

/// A request whose pages have at most so many rows.
pub(super) fn with_page_size(request: &Frame, at: usize, rows: i32) -> Frame {
    let mut body = request.body().to_vec();
    let rows = Reader::new(&body[at..]).int().map_or(rows, |requested| requested.min(rows));
    body[at..at + 4].copy_from_slice(&rows.to_be_bytes());
    Frame::request(request.stream(), request.opcode(), &body)
}

/// A result with another IP address in each cell that has `old`. Both must be of the same family.
pub(super) fn with_address(result: &Frame, old: IpAddr, new: IpAddr) -> Frame {
    let [old, new] = [old, new].map(|address| match address {
        IpAddr::V4(address) => [&4_i32.to_be_bytes()[..], &address.octets()].concat(),
        IpAddr::V6(address) => [&16_i32.to_be_bytes()[..], &address.octets()].concat(),
    });
    let mut body = result.body().to_vec();
    while let Some(at) = body.windows(old.len()).position(|cell| cell == old) {
        body[at..at + new.len()].copy_from_slice(&new);
    }
    Frame::response(result.stream(), result.opcode(), &body)
}
