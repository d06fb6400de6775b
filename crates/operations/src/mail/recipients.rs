//! Finds the e-mail addresses in a list as people paste it from a spreadsheet or a mail program.

use std::collections::HashSet;

/// Characters between recipients or cells.
const SEPARATORS: [char; 7] = [',', ';', '\t', '|', '，', '；', '、'];
/// Characters around an address. The colon is that of `mailto:`.
const DELIMITERS: [char; 13] = ['<', '>', '"', '“', '”', '„', '(', ')', '[', ']', ':', '（', '）'];
/// Byte order marks, zero-width spaces and direction marks, which come along when text is copied.
const INVISIBLE: [char; 7] =
    ['\u{feff}', '\u{200b}', '\u{200e}', '\u{200f}', '\u{202a}', '\u{202b}', '\u{202c}'];

/// Everything that looks like an address, once each and in order. A line without any is returned whole, so that a typo is reported.
pub(crate) fn recipients(list: &str) -> Vec<String> {
    let (mut all, mut seen) = (Vec::new(), HashSet::new());
    for line in list.replace(INVISIBLE, "").replace('’', "'").split(['\n', '\r']) {
        let mut found: Vec<&str> = line.split(SEPARATORS).flat_map(addresses).collect();
        if found.is_empty() && line.contains(char::is_alphanumeric) {
            found.push(line.trim());
        }
        all.extend(found.into_iter().filter(|text| seen.insert(text.to_lowercase())).map(str::to_owned));
    }
    all
}

fn addresses(cell: &str) -> Vec<&str> {
    if is_mistyped(cell.trim()) {
        return vec![cell.trim()];
    }
    // In `"old@example.com" <new@example.com>`, the first part is a display name.
    let rest = cell
        .trim_start()
        .strip_prefix('"')
        .and_then(|quoted| quoted.split_once("\" <"))
        .map_or(cell, |(_, rest)| rest);
    let words = rest.split(|c: char| c.is_whitespace() || DELIMITERS.contains(&c));
    words
        .filter(|word| word.contains('@'))
        .map(|word| word.trim_matches(['\'', '‘']).trim_end_matches('.'))
        .collect()
}

/// Whether a cell looks like `bob.example.com`, or like `john smith@example.com`, whose last word may be somebody else's address.
fn is_mistyped(cell: &str) -> bool {
    let is_address_like = cell.starts_with(char::is_lowercase) && !cell.contains(DELIMITERS);
    match cell.split_whitespace().collect::<Vec<_>>()[..] {
        [word] => is_address_like && !word.contains('@') && word.matches('.').count() >= 2,
        [first, second] => is_address_like && !first.contains('@') && second.contains('@'),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_read_as_programs_write_them() {
        for list in [
            " a@x.org, o'b@x.org ",
            "\u{feff}a@x.org\r\no’b@x.org\r\n\r\n;;\r\nA@X.org",
            "Ann\ta@x.org\tSales\rBob\to'b@x.org",
            "\"Ann\";\"a@x.org\"\n\"Bob\";\"o'b@x.org\"",
            "To: \"Brook, Ann\" <a@x.org>; Bob (Sales) <o'b@x.org>;",
            "\"old@x.org\" <a@x.org>, 'o'b@x.org'",
            "a@x.org<mailto:a@x.org>\u{a0}and o'b@x.org.",
        ] {
            assert_eq!(recipients(list), ["a@x.org", "o'b@x.org"], "{list}");
        }
    }

    #[test]
    fn a_mistyped_address_is_not_dropped() {
        assert_eq!(recipients("Ann, Sales\nbob@"), ["Ann, Sales", "bob@"]);
        assert_eq!(
            recipients("a@x.org, bob.x.org, john smith@x.org"),
            ["a@x.org", "bob.x.org", "john smith@x.org"]
        );
    }
}
