//! Makes texts of others harmless for a terminal. A message could otherwise move the cursor, change the title, write into the
//! clipboard, or look like output of the shell.

use serde_json::Value;

/// Shown in place of a character that a terminal would act on.
const REPLACEMENT: char = '\u{fffd}';

/// Whether a terminal acts on it, or shows the characters around it in another order.
fn is_active(char: char) -> bool {
    char.is_control()
        || matches!(char, '\u{2028}' | '\u{2029}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// The text in one line.
pub(crate) fn inline(text: &str) -> String {
    let shown = |char| match char {
        '\n' | '\t' => ' ',
        _ if is_active(char) => REPLACEMENT,
        _ => char,
    };
    text.replace("\r\n", "\n").chars().map(shown).collect()
}

/// The lines of the text.
pub(crate) fn lines(text: &str) -> Vec<String> {
    text.replace("\r\n", "\n").replace('\t', "    ").split('\n').map(inline).collect()
}

/// A JSON value in one line. What a terminal would act on is escaped, which changes nothing for those who parse it.
pub(crate) fn json_line(value: &Value) -> String {
    let mut line = String::new();
    for char in value.to_string().chars() {
        if is_active(char) {
            line.push_str(&format!("\\u{:04x}", u32::from(char)));
        } else {
            line.push(char);
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn escape_sequences_and_reordering_marks_are_never_printed() {
        let text = "\u{1b}]0;title\u{7} \u{9b}2J \u{202e}gnp.exe\r\nsecond\tline\u{8}";
        let printed = lines(text);
        assert_eq!(printed, ["�]0;title� �2J �gnp.exe", "second    line�"]);
        assert!(!inline(text).chars().any(is_active));
        let line = json_line(&json!({ "text": text }));
        assert!(!line.chars().any(is_active), "{line}");
        assert_eq!(serde_json::from_str::<Value>(&line).unwrap()["text"], text);
    }

    #[test]
    fn writing_of_all_languages_and_emoji_stay_as_they_are() {
        for text in ["канал 👩‍👩‍👧 e\u{301}", "שלום עולם", "日本語"] {
            assert_eq!(inline(text), text);
        }
    }
}
