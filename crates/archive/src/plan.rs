//! The plan of an import as CSV: a row for each person and room.
//!
//! Spreadsheets turn some texts into numbers, dates or formulas, and may save in an encoding that lacks some characters. So an id is
//! ASCII and begins with a word, and the cells that replace a name are empty until the operator fills them.

use std::collections::BTreeMap;

use csv::{ReaderBuilder, StringRecord, Terminator, WriterBuilder};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::{
    error::{ArchiveError, refused},
    format::Id,
};

/// Largest plan: enough for 100,000 rows.
pub const MAX_BYTES: usize = 32 << 20;

const COLUMNS: [&str; 9] =
    ["id", "name", "email", "in_source", "becomes", "new_name", "new_email", "existing", "remark"];
const DELIMITERS: [u8; 4] = *b",;\t|";
/// The header is among so many first rows.
const TITLE_ROWS: usize = 50;
const ESCAPED_IN_IDS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'/');
/// A spreadsheet takes a cell that begins with one of these for a formula.
const FORMULA_SIGNS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// Whom or what a row is about, by the source's id.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// A user.
    Person(Id),
    /// A room or a conversation.
    Room(Id),
}

impl Subject {
    fn parse(cell: &str) -> Option<Self> {
        let (kind, id) = cell.split_once(':')?;
        let id = Id(percent_decode_str(id.trim()).decode_utf8_lossy().into_owned());
        match kind.trim().to_ascii_lowercase().as_str() {
            "person" => Some(Self::Person(id)),
            "room" => Some(Self::Room(id)),
            _ => None,
        }
    }
}

impl std::fmt::Display for Subject {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (kind, id) = match self {
            Self::Person(id) => ("person", id),
            Self::Room(id) => ("room", id),
        };
        write!(f, "{kind}:{}", utf8_percent_encode(id, ESCAPED_IN_IDS))
    }
}

/// The cells that the operator edits.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Decision {
    /// The row's number in a spreadsheet; 0 for a row that is being written.
    pub row: usize,
    /// What the subject becomes, in lower case.
    pub becomes: String,
    /// Its name here; empty for that of the source.
    pub new_name: String,
    /// A person's e-mail address here; empty for that of the source.
    pub new_email: String,
    /// The account or room for `existing`.
    pub existing: String,
    /// The cells `name`, `email` and `in_source`, which are read only to notice that they were edited by mistake.
    pub originals: [String; 3],
}

/// A row to write. Its subject and its decision are read back.
#[derive(Debug)]
pub struct Row {
    /// Whom or what it is about.
    pub subject: Subject,
    /// The name in the source.
    pub name: String,
    /// A person's e-mail address in the source.
    pub email: String,
    /// What the subject is in the source.
    pub in_source: String,
    /// What an import without a plan would do.
    pub decision: Decision,
    /// What the operator should know.
    pub remark: String,
}

/// The decisions of a plan.
pub type Decisions = BTreeMap<Subject, Decision>;

/// The file, in UTF-8 with a byte order mark, by which Excel recognises that encoding.
pub fn write(rows: &[Row]) -> Vec<u8> {
    let mut writer = WriterBuilder::new().terminator(Terminator::CRLF).from_writer(Vec::from("\u{feff}"));
    let lines = rows.iter().map(|Row { subject, name, email, in_source, decision, remark }| {
        let Decision { becomes, new_name, new_email, existing, .. } = decision;
        [&subject.to_string(), name, email, in_source, becomes, new_name, new_email, existing, remark]
            .map(|cell| as_text(cell))
    });
    for line in [COLUMNS.map(str::to_owned)].into_iter().chain(lines) {
        writer.write_record(line).expect("all lines have the same length");
    }
    writer.into_inner().expect("a vector takes all bytes")
}

/// Also guards what follows a delimiter, because a spreadsheet may split the line at another one than the comma.
fn as_text(cell: &str) -> String {
    let (mut text, mut may_begin) = (String::new(), true);
    for char in cell.trim().chars().map(|char| if char.is_control() { ' ' } else { char }) {
        if may_begin && FORMULA_SIGNS.contains(&char) {
            text.push('\'');
        }
        may_begin = matches!(char, ',' | ';' | '|') || may_begin && (char.is_whitespace() || char == '"');
        text.push(char);
    }
    text
}

fn without_guards(cell: &str) -> String {
    let cell =
        cell.trim_matches(|char: char| char.is_whitespace() || "\u{feff}\u{200b}\u{1a}".contains(char));
    FORMULA_SIGNS
        .iter()
        .fold(cell.to_owned(), |text, sign| text.replace(&format!("'{sign}"), &sign.to_string()))
}

/// Reads a plan as a spreadsheet has saved it. Further columns, and rows without an id and a decision, are ignored.
///
/// # Errors
/// If it is not text, has no header, or a row is wrong.
pub fn read(bytes: &[u8]) -> Result<Decisions, ArchiveError> {
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
        return refused("the plan is in the format of a spreadsheet program: save it as CSV");
    }
    let text = operator_files::decode(bytes).or_else(|error| {
        refused(format!("the plan {error}. In Excel, choose the file type \"CSV UTF-8\""))
    })?;
    for delimiter in DELIMITERS {
        let mut reader = ReaderBuilder::new()
            .delimiter(delimiter)
            .has_headers(false)
            .flexible(true)
            .from_reader(text.as_bytes());
        let mut records = reader.records().map_while(Result::ok);
        if let Some(header) = records.by_ref().take(TITLE_ROWS).find_map(|record| Header::of(&record)) {
            return header.decisions(records);
        }
    }
    refused("the plan has no header with the columns id, becomes, new_name, new_email and existing")
}

/// The places of the columns that are read.
struct Header([usize; 5], [Option<usize>; 3]);

impl Header {
    fn of(record: &StringRecord) -> Option<Self> {
        let names = Vec::from_iter(
            record.iter().map(|cell| without_guards(cell).to_lowercase().replace([' ', '-'], "_")),
        );
        let place = |column| names.iter().position(|name| name == column);
        let needed =
            [place("id")?, place("becomes")?, place("new_name")?, place("new_email")?, place("existing")?];
        Some(Self(needed, ["name", "email", "in_source"].map(place)))
    }

    fn decisions(&self, records: impl Iterator<Item = StringRecord>) -> Result<Decisions, ArchiveError> {
        let mut decisions = Decisions::new();
        for record in records.filter(|record| Self::of(record).is_none()) {
            let row = record.position().map_or(0, |position| position.record() as usize + 1);
            let [id, becomes, new_name, new_email, existing] =
                self.0.map(|place| without_guards(record.get(place).unwrap_or_default()));
            let wrong = |reason: String| refused(format!("row {row} of the plan: {reason}"));
            let subject = match Subject::parse(&id) {
                Some(subject) => subject,
                None if becomes.is_empty() => continue,
                None => return wrong(format!("{id:?} is no id of a person or room")),
            };
            if new_name.contains("??") || new_name.contains('\u{fffd}') {
                return wrong(format!("{new_name:?} has lost characters: save the plan as CSV in UTF-8"));
            }
            let originals = self
                .1
                .map(|place| without_guards(place.and_then(|place| record.get(place)).unwrap_or_default()));
            let decision =
                Decision { row, becomes: becomes.to_lowercase(), new_name, new_email, existing, originals };
            if let Some(earlier) = decisions.insert(subject, decision.clone())
                && earlier != (Decision { row: earlier.row, ..decision })
            {
                return wrong(format!("row {} decides otherwise about {id}", earlier.row));
            }
        }
        Ok(decisions)
    }
}

#[cfg(test)]
mod tests {
    use encoding_rs::{WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

    use super::*;

    fn row(id: &str, name: &str) -> Row {
        let decision = Decision { becomes: "existing".into(), existing: name.into(), ..Decision::default() };
        let (subject, name, (email, in_source, remark)) =
            (Subject::Room(Id::new(id)), name.into(), Default::default());
        Row { subject, name, email, in_source, decision, remark }
    }

    #[test]
    fn no_cell_becomes_a_formula_with_any_delimiter_and_all_are_read_back() {
        for name in ["=1+1", "+1", "-a", "@SUM(1)", "a;=1", "a, =1", "a;\"=1\"", "＝1", "küche"] {
            let file = write(&[row("007, 東京", name)]);
            let text = String::from_utf8(file.clone()).unwrap();
            let mut cells =
                text.split([',', ';', '|', '\t', '\n']).map(|cell| cell.trim_start_matches([' ', '"']));
            assert!(!cells.any(|cell| cell.starts_with(FORMULA_SIGNS)), "{text}");
            assert_eq!(read(&file).unwrap()[&Subject::Room(Id::new("007, 東京"))].existing, name);
        }
    }

    #[test]
    fn a_plan_is_read_as_spreadsheets_save_it() {
        let plain = "id,becomes,new_name,new_email,existing\nroom:C1,public,Küche,,\n";
        let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        let files: [Vec<u8>; 8] = [
            plain.into(),
            plain.replace('\n', "\r").into(),
            format!("sep=;\r\n{}", plain.replace(',', ";")).into(),
            format!("Our plan,,\n,,\n{plain},,,,\n{plain}Checked by Ann\n").into(),
            format!("\u{feff}{plain}").into(),
            utf16(&format!("\u{feff}{}", plain.replace(',', "\t"))),
            format!("\u{feff}{plain}").encode_utf16().flat_map(u16::to_be_bytes).collect(),
            "Existing,Notes, New Name ,ID,New Email,Becomes\n,\"a\nb\",Küche\u{a0},Room:C1,,Public".into(),
        ];
        for file in files {
            let found = Vec::from_iter(
                read(&file).unwrap().into_iter().map(|(id, one)| (id, one.becomes, one.new_name)),
            );
            assert_eq!(found, [(Subject::Room(Id::new("C1")), "public".into(), "Küche".into())]);
        }
    }

    #[test]
    fn a_plan_that_does_not_say_its_encoding_is_refused() {
        let plan = |name| format!("id,becomes,new_name,new_email,existing\nroom:C1,public,{name},,\n");
        for (file, line) in [
            (WINDOWS_1251.encode(&plan("Новини")).0.into_owned(), 2),
            (WINDOWS_1250.encode(&plan("Sprzedaż Łódź")).0.into_owned(), 2),
            (WINDOWS_1252.encode(&plan("Küche")).0.into_owned(), 2),
            (plan("News").encode_utf16().flat_map(u16::to_le_bytes).collect(), 1),
        ] {
            let error = read(&file).unwrap_err().to_string();
            assert!(error.contains(&format!("(line {line}): save it as UTF-8")), "{error}");
        }
        assert_eq!(
            read(plan("Новини").as_bytes()).unwrap()[&Subject::Room(Id::new("C1"))].new_name,
            "Новини"
        );
    }

    #[test]
    fn a_damaged_plan_is_refused_with_its_row() {
        let header = "id,becomes,new_name,new_email,existing\n";
        for (file, reason) in [
            ("PK\x03\x04".to_owned(), "save it as CSV"),
            ("id,becomes\nroom:1,skip".to_owned(), "no header"),
            (format!("{header}7,skip"), "row 2 of the plan: \"7\" is no id"),
            (format!("{header}room:1,public,??"), "has lost characters"),
            (format!("{header}room:1,public\nroom:1,skip"), "row 3 of the plan: row 2 decides otherwise"),
        ] {
            let error = read(file.as_bytes()).unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }
}
