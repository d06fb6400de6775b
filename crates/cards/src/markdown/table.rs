//! Tables.

use protocol::markup;

/// Most columns of a table in our Markdown. Further cells are shown in the last column.
const COLUMNS: usize = 20;

/// A table whose first row is its head; `None` if all cells are blank. The cells are Markdown. `align` has `center`, `right` or
/// anything else for each column.
pub(crate) fn table(rows: &[Vec<String>], align: &[&str]) -> Option<String> {
    if rows.iter().flatten().all(|cell| markup::is_blank(cell)) {
        return None;
    }
    let columns = rows.iter().map(Vec::len).max()?.min(COLUMNS);
    let mark = |column| match align.get(column) {
        Some(&"center") => ":-:",
        Some(&"right") => "--:",
        _ => "---",
    };
    // The head decides how many columns there are. Other rows may be shorter.
    let (head, body) = rows.split_first()?;
    let mut head = head.clone();
    head.resize(head.len().max(columns), String::new());
    let marks: Vec<String> = (0..columns).map(|column| mark(column).to_owned()).collect();
    let lines: Vec<String> = [&head, &marks].into_iter().chain(body).map(|row| line(row, columns)).collect();
    Some(lines.join("\n"))
}

fn line(row: &[String], columns: usize) -> String {
    let mut cells: Vec<String> = row.iter().map(|text| cell(text)).collect();
    if cells.len() > columns {
        let last = cells.split_off(columns - 1).join(" \\| ");
        cells.push(last);
    }
    format!("| {} |", cells.join(" | "))
}

/// A cell has one line, so a block of code in it becomes a span.
fn cell(text: &str) -> String {
    let words = text.split_whitespace().map(|word| if word.starts_with("```") { "`" } else { word });
    words.collect::<Vec<_>>().join(" ").replace('|', "\\|")
}
