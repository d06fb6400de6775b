//! Splits texts into the words by which they are found.
//!
//! Words are folded ([`store::fold`]), so that case and accents make no difference. Scripts without spaces between words
//! become overlapping pairs of characters: `東京都` is found by `東京`, `京都` and, because the last character stands alone,
//! too, by each single one.

use std::ops::Range;

use unicode_normalization::char::is_combining_mark;

/// Characters of a word that count. Nobody types longer ones; encoded data in messages would fill the index with them.
const WORD_CHARS: usize = 64;

/// A word of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    /// Without case and accents.
    pub folded: String,
    /// Where it is in the text, in bytes.
    pub span: Range<usize>,
    /// Where its first character ends there, if the word is unspaced.
    pub first_end: usize,
    /// Whether it is of a script without spaces: two characters, or the last one of a text.
    pub is_unspaced: bool,
}

/// The words of a text, in order.
pub fn words(text: &str) -> Vec<Word> {
    let mut found = Vec::new();
    let mut chars = text.char_indices().peekable();
    while let Some((start, first)) = chars.next() {
        let Some(script) = Script::of(first) else { continue };
        let mut end = start + first.len_utf8();
        while let Some((at, c)) = chars.next_if(|(_, c)| script.continues_with(*c)) {
            end = at + c.len_utf8();
        }
        match script {
            Script::Unspaced => add_pairs(text, start..end, &mut found),
            Script::Spaced => add_word(text, start..end, &mut found),
            Script::Symbol => add_symbol(text, start..end, &mut found),
        }
    }
    found
}

/// How a text is divided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Script {
    /// Words have spaces or punctuation between them.
    Spaced,
    /// There is nothing between words.
    Unspaced,
    /// Each character is a word, such as an emoji.
    Symbol,
}

impl Script {
    fn of(c: char) -> Option<Self> {
        match c {
            _ if c.is_ascii() => c.is_ascii_alphanumeric().then_some(Self::Spaced),
            _ if is_unspaced(c) => Some(Self::Unspaced),
            _ if is_symbol(c) => Some(Self::Symbol),
            _ if c.is_alphanumeric() => Some(Self::Spaced),
            _ => None,
        }
    }

    fn continues_with(self, c: char) -> bool {
        match self {
            Self::Symbol => is_attached(c) || is_skin_tone(c) || is_tag(c),
            Self::Spaced | Self::Unspaced => is_attached(c) || Self::of(c) == Some(self),
        }
    }
}

/// Marks, and characters that are not seen: they neither begin nor end a word.
fn is_attached(c: char) -> bool {
    !c.is_ascii() && (is_combining_mark(c) || matches!(c, '\u{ad}' | '\u{200c}' | '\u{200d}' | '\u{2060}'))
}

/// Emoji, and other signs that mean something by themselves: currencies, arrows, mathematics, shapes.
fn is_symbol(c: char) -> bool {
    !is_skin_tone(c)
        && matches!(c,
            '¢' | '£' | '¥' | '§' | '©' | '®' | '°' | '±' | '‼' | '⁉' | '™' | 'ℹ' | 'Ⓜ' | '〰' | '〽' | '㊗' | '㊙'
            | '\u{20a0}'..='\u{20c0}' | '\u{20e3}' | '\u{2190}'..='\u{23ff}' | '\u{25a0}'..='\u{27bf}'
            | '\u{2900}'..='\u{297f}' | '\u{2b00}'..='\u{2bff}' | '\u{1f000}'..='\u{1f0ff}' | '\u{1f170}'..='\u{1faff}')
}

fn is_skin_tone(c: char) -> bool {
    matches!(c, '\u{1f3fb}'..='\u{1f3ff}')
}

/// These say of which region a flag is, such as Scotland.
fn is_tag(c: char) -> bool {
    matches!(c, '\u{e0020}'..='\u{e007f}')
}

/// Chinese, Japanese and Korean, Thai, Lao, Burmese and Khmer. Korean has spaces, but words change at their end.
fn is_unspaced(c: char) -> bool {
    c.is_alphanumeric()
        && matches!(c,
            '\u{0e00}'..='\u{0eff}' | '\u{1000}'..='\u{109f}' | '\u{1100}'..='\u{11ff}' | '\u{1780}'..='\u{17ff}'
            | '\u{3005}'..='\u{3007}' | '\u{3040}'..='\u{318f}' | '\u{31f0}'..='\u{31ff}' | '\u{3400}'..='\u{4dbf}'
            | '\u{4e00}'..='\u{9fff}' | '\u{a960}'..='\u{a97f}' | '\u{ac00}'..='\u{d7ff}' | '\u{f900}'..='\u{faff}'
            | '\u{ff66}'..='\u{ffdc}' | '\u{20000}'..='\u{3ffff}')
}

fn add_word(text: &str, span: Range<usize>, found: &mut Vec<Word>) {
    let folded: String = match &text[span.clone()] {
        word if word.is_ascii() => word[..word.len().min(WORD_CHARS)].to_ascii_lowercase(),
        word => folded_chars(word).take(WORD_CHARS).collect(),
    };
    if !folded.is_empty() {
        found.push(Word { folded, first_end: span.end, span, is_unspaced: false });
    }
}

/// A symbol is found in all its colours and styles. It is not folded, which would make letters or punctuation of some.
fn add_symbol(text: &str, span: Range<usize>, found: &mut Vec<Word>) {
    let mut chars = text[span.clone()].chars();
    let first = chars.next();
    let folded = first.into_iter().chain(chars.filter(|c| is_tag(*c))).take(WORD_CHARS).collect();
    found.push(Word { folded, first_end: span.end, span, is_unspaced: false });
}

fn add_pairs(text: &str, span: Range<usize>, found: &mut Vec<Word>) {
    // Folding joins what belongs to one character, so each is folded together with what follows it.
    let mut letters: Vec<(char, Range<usize>)> = Vec::new();
    let mut chars = text[span.clone()].char_indices().peekable();
    while let Some((at, first)) = chars.next() {
        let start = span.start + at;
        let mut end = start + first.len_utf8();
        while let Some((at, c)) = chars.next_if(|(_, c)| is_attached(*c) || is_joined_by_folding(*c)) {
            end = span.start + at + c.len_utf8();
        }
        letters.extend(folded_chars(&text[start..end]).map(|letter| (letter, start..end)));
    }
    for pair in letters.windows(2) {
        let [(one, begin), (other, end)] = pair else { continue };
        found.push(Word {
            folded: String::from_iter([*one, *other]),
            span: begin.start..end.end,
            first_end: begin.end,
            is_unspaced: true,
        });
    }
    found.extend(letters.last().map(|(last, span)| Word {
        folded: last.to_string(),
        span: span.clone(),
        first_end: span.end,
        is_unspaced: true,
    }));
}

/// Vowels and final consonants of Korean in several characters, and the voicing marks of half-width kana.
fn is_joined_by_folding(c: char) -> bool {
    matches!(c, '\u{1160}'..='\u{11ff}' | '\u{ff9e}' | '\u{ff9f}')
}

/// Some characters are folded into several, of which only letters, digits and marks count.
fn folded_chars(text: &str) -> impl Iterator<Item = char> {
    let folded: Vec<char> = store::fold(text).chars().collect();
    folded.into_iter().filter(|c| is_combining_mark(*c) || Script::of(*c).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(text: &str) -> Vec<String> {
        words(text).into_iter().map(|word| word.folded).collect()
    }

    #[test]
    fn words_end_at_spaces_and_punctuation_and_lose_case_and_accents() {
        assert_eq!(
            split("Été à Łódź: re-read ÉTÉ_2026.pdf!"),
            ["ete", "a", "lodz", "re", "read", "ete", "2026", "pdf"]
        );
        assert_eq!(split(" \t…—!"), [""; 0]);
        assert_eq!(split("हिन्दी में").len(), 2, "vowel signs belong to the word");
    }

    #[test]
    fn scripts_without_spaces_become_pairs_of_characters() {
        assert_eq!(split("東京都"), ["東京", "京都", "都"]);
        assert_eq!(split("ガ"), ["ガ"]);
        assert_eq!(split("ｶﾞｲﾄﾞ"), split("ガイド"));
        assert_eq!(split("\u{1112}\u{1161}\u{11ab}\u{1100}\u{1173}\u{11af}"), split("한글"));
        assert_eq!(split("iPhoneの充電"), ["iphone", "の充", "充電", "電"]);
    }

    #[test]
    fn each_emoji_is_a_word() {
        assert_eq!(split("🎉🎉 done 👍🏽"), ["🎉", "🎉", "done", "👍"]);
        assert_eq!(split("⭐️⏰ ▶ ‼️ 🆗 🀄 5€"), ["⭐", "⏰", "▶", "‼", "🆗", "🀄", "5", "€"]);
        assert_eq!(split("❤️"), split("❤"));
        assert_eq!(split("#️⃣").len(), 1);
        assert_eq!(words("👍🏽")[0].span, 0.."👍🏽".len(), "a hit is not marked by half");
    }

    #[test]
    fn a_word_says_where_it_is_in_the_text() {
        let text = "Die Straße, 東京都";
        let spans: Vec<&str> = words(text).into_iter().map(|word| &text[word.span]).collect();
        assert_eq!(spans, ["Die", "Straße", "東京", "京都", "都"]);
    }

    #[test]
    fn long_words_are_cut() {
        assert_eq!(split(&"x".repeat(1000)), ["x".repeat(WORD_CHARS)]);
    }
}
