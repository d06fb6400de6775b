//! Text as Windows saves it: with a byte order mark and CRLF.

/// As Notepad saves it.
pub(crate) fn utf8(text: &str) -> Vec<u8> {
    with_marks(text).into_bytes()
}

/// As `>` in Windows PowerShell saves it.
pub(crate) fn utf16(text: &str) -> Vec<u8> {
    with_marks(text).encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn with_marks(text: &str) -> String {
    format!("\u{feff}{}", text.replace('\n', "\r\n"))
}
