//! Completes what is written before the cursor: `@people`, `#rooms`, `:emoji` and `/commands`.

use protocol::markup;
use unicode_width::UnicodeWidthChar;

use super::{commands::COMMANDS, state::ChatState};

/// Most suggestions at a time.
const MOST: usize = 6;
/// Shortest beginning of an emoji's name: `:)` and `10:3` are none.
const EMOJI: usize = 2;

/// A way to complete the word before the cursor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Suggestion {
    /// How many bytes before the cursor it replaces.
    pub(crate) replaces: usize,
    pub(crate) text: String,
    /// What the list shows.
    pub(crate) label: String,
}

/// Suggestions for the text before the cursor, the best one first.
pub(crate) fn suggestions(state: &ChatState, before: &str) -> Vec<Suggestion> {
    let word = last_word(before);
    let mut chars = word.chars();
    let (sign, rest) = (chars.next(), chars.as_str().to_lowercase());
    let suggestion = |text: String, label: String| Suggestion { replaces: word.len(), text, label };
    let starts = |name: &str| name.to_lowercase().starts_with(&rest);
    match sign {
        Some('@') => {
            let people = state.known_people().into_iter();
            let people = people.filter(|one| starts(&one.name) || starts(&one.display_name));
            let people = people.map(|one| {
                suggestion(format!("@{} ", one.name), format!("@{}  {}", one.name, one.display_name))
            });
            let room =
                ("room".starts_with(&rest)).then(|| suggestion("@room ".into(), "@room  everybody".into()));
            people.take(MOST - 1).chain(room).collect()
        }
        Some('#') => {
            let rooms = state.rooms.values().filter(|room| !room.is_conversation() && starts(&room.name));
            rooms
                .take(MOST)
                .map(|room| suggestion(format!("#{} ", room.name), format!("#{}", room.name)))
                .collect()
        }
        Some(':') if rest.len() >= EMOJI => {
            let mut found: Vec<(&str, &emojis::Emoji)> = emojis::iter()
                .filter_map(|emoji| Some((emoji.shortcodes().find(|code| code.contains(&rest))?, emoji)))
                .collect();
            found.sort_by_key(|(code, _)| (!code.starts_with(&rest), code.len()));
            let shown = found.into_iter().take(MOST);
            shown
                .map(|(code, emoji)| suggestion(emoji.as_str().to_owned(), format!("{emoji} :{code}:")))
                .collect()
        }
        Some('/') if before.len() == word.len() => {
            let commands = COMMANDS.iter().filter(|(name, _)| starts(name));
            commands.map(|(name, help)| suggestion(format!("/{name} "), format!("/{name}  {help}"))).collect()
        }
        _ => Vec::new(),
    }
}

/// Behind a bracket, and behind Chinese and Japanese letters, a word begins without a space.
pub(crate) fn last_word(before: &str) -> &str {
    let word = before.rsplit(char::is_whitespace).next().unwrap_or_default();
    let begins = |at: &usize| word[..*at].ends_with(|char: char| char == '(' || char.width() == Some(2));
    word.rfind(['@', ':']).filter(begins).map_or(word, |at| &word[at..])
}

/// The text with emoji in place of their names, such as `:tada:`. Code and links stay as they are.
pub(crate) fn with_emoji(text: &str) -> String {
    // The parser tells no positions: each name is numbered, and the numbers are looked for in what it has found.
    let mark = |index: usize| format!("\u{e000}{index}\u{e000}");
    let numbered = replace_names(text, |index, _| Some(mark(index)));
    if numbered == text {
        return numbered;
    }
    let verbatim = [markup::code(&numbered), markup::links(&numbered)].concat().join(" ");
    replace_names(text, |index, emoji| (!verbatim.contains(&mark(index))).then(|| emoji.to_owned()))
}

/// `replace` gets the number and the emoji of each name; with `None`, the name stays.
fn replace_names(text: &str, replace: impl Fn(usize, &str) -> Option<String>) -> String {
    let mut parts = text.split(':').peekable();
    let mut all = parts.next().unwrap_or_default().to_owned();
    let mut index = 0;
    let mut named_until = 0;
    while let Some(part) = parts.next() {
        // Within a word, a path or an identifier, colons are part of something else.
        let may_begin = named_until == all.len()
            || !all.ends_with(|char: char| char.is_alphanumeric() || ":/".contains(char));
        let may_end =
            parts.peek().is_some_and(|next| !next.starts_with(|char: char| char.is_ascii_alphanumeric()));
        let emoji = emojis::get_by_shortcode(part).filter(|_| may_begin && may_end);
        match emoji {
            Some(emoji) => {
                index += 1;
                all.push_str(&replace(index, emoji.as_str()).unwrap_or_else(|| format!(":{part}:")));
                named_until = all.len();
                all.push_str(parts.next().unwrap_or_default());
            }
            None => {
                all.push(':');
                all.push_str(part);
            }
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_emoji_are_replaced_and_other_colons_stay() {
        for (text, expected) in [
            (":tada: done :+1:", "🎉 done 👍"),
            ("at 10:30:15", "at 10:30:15"),
            ("std::io::stdin", "std::io::stdin"),
            ("10:100:1", "10:100:1"),
            (":tada", ":tada"),
            ("::", "::"),
            (":tada: `:tada:`\n```\n:tada:\n```", "🎉 `:tada:`\n```\n:tada:\n```"),
            ("https://a.example/:tada:/b", "https://a.example/:tada:/b"),
        ] {
            assert_eq!(with_emoji(text), expected);
        }
    }

    #[test]
    fn a_name_may_follow_a_bracket_or_a_wide_letter() {
        assert_eq!(
            ["a @bo", "(@bo", "你好@bo", "完了:ta", "me@bo"].map(last_word),
            ["@bo", "@bo", "@bo", ":ta", "me@bo"]
        );
    }
}
