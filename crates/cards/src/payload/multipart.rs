//! Splits `multipart/form-data` into its parts.

/// A field or a file.
pub(super) struct Part<'a> {
    pub(super) name: &'a str,
    pub(super) filename: Option<&'a str>,
    pub(super) value: &'a str,
}

/// The parts of a form; empty if the content type names no boundary.
pub(super) fn parts<'a>(content_type: &str, form: &'a str) -> Vec<Part<'a>> {
    let Some(boundary) = parameter(content_type, "boundary") else { return Vec::new() };
    form.split(&format!("--{boundary}")).filter_map(part).collect()
}

fn part(text: &str) -> Option<Part<'_>> {
    let (head, value) = text.split_once("\r\n\r\n")?;
    let disposition =
        head.lines().find(|line| line.to_ascii_lowercase().starts_with("content-disposition:"))?;
    Some(Part {
        name: parameter(disposition, "name").unwrap_or_default(),
        filename: parameter(disposition, "filename").or_else(|| parameter(disposition, "filename*")),
        value: value.strip_suffix("\r\n").unwrap_or(value),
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
