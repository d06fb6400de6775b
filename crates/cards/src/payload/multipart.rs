//! Splits `multipart/form-data` into its parts.

use encoding_rs::{
    Encoding,
    mem::{decode_latin1, encode_latin1_lossy},
};

use crate::charset;

/// A field or a file.
pub(super) struct Part {
    pub(super) name: String,
    pub(super) filename: Option<String>,
    pub(super) value: String,
}

/// The parts of a form; empty if the content type names no boundary.
pub(super) fn parts(content_type: &str, form: &[u8]) -> Vec<Part> {
    let Some(boundary) = parameter(content_type, "boundary") else { return Vec::new() };
    let declared = charset::declared(Some(content_type));
    // Each part may have its own charset. Until that is known, each character stands for one byte.
    let form = decode_latin1(form);
    form.split(&format!("--{boundary}")).filter_map(|text| part(text, declared)).collect()
}

fn part(text: &str, of_form: Option<&'static Encoding>) -> Option<Part> {
    let (head, value) = text.split_once("\r\n\r\n")?;
    let head = charset::decode_as(of_form, &encode_latin1_lossy(head)).0.into_owned();
    let header = |name: &str| head.lines().find(|line| line.to_ascii_lowercase().starts_with(name));
    let disposition = header("content-disposition:")?;
    let filename = parameter(disposition, "filename").or_else(|| parameter(disposition, "filename*"));
    let value = encode_latin1_lossy(value.strip_suffix("\r\n").unwrap_or(value));
    Some(Part {
        name: parameter(disposition, "name").unwrap_or_default().to_owned(),
        filename: filename.map(str::to_owned),
        value: charset::decode_as(charset::declared(header("content-type:")).or(of_form), &value)
            .0
            .into_owned(),
    })
}

/// The value of a header's parameter, without its quotes.
fn parameter<'a>(header: &'a str, name: &str) -> Option<&'a str> {
    let mut is_quoted = false;
    let pairs = header.split(|char| {
        is_quoted ^= char == '"';
        char == ';' && !is_quoted
    });
    let (_, value) = pairs
        .filter_map(|pair| pair.split_once('='))
        .find(|(key, _)| key.trim().eq_ignore_ascii_case(name))?;
    Some(value.trim().trim_matches('"'))
}
