//! The form in which texts are compared when people search: without case, accents and differences of encoding.

use unicode_normalization::{
    UnicodeNormalization,
    char::{canonical_combining_class, is_combining_mark},
};

/// Folds a text, in every script. What looks the same to people who search becomes the same: `Été`, `ete` and `É` in two
/// characters. Marks that make another letter stay, such as vowel signs of Indic scripts and the voicing marks of kana.
/// Folding twice changes nothing.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let letters = text.nfkd().filter(|c| !is_accent(*c) && !is_invisible(*c));
    // By way of upper case, because several lower-case letters can have the same one: ς and σ, ß and ss.
    let small = letters.flat_map(char::to_lowercase);
    let cased = small.flat_map(char::to_uppercase).flat_map(char::to_lowercase);
    // Lower-case letters may have accents of their own again, such as that of İ.
    let bare = cased.nfkd().filter(|c| !is_accent(*c));
    let mut folded = String::with_capacity(text.len());
    bare.for_each(|c| match without_stroke(c) {
        Some(plain) => folded.push_str(plain),
        None => folded.push(c),
    });
    folded.nfc().collect()
}

/// Marks above, below or through a letter, and the vowel points of Hebrew and Arabic, which most people leave out. Unicode
/// sorts marks into classes by their place: 1 is through the letter, 10 to 36 are points, 200 and above are accents.
fn is_accent(c: char) -> bool {
    is_combining_mark(c) && matches!(canonical_combining_class(c), 1 | 10..=36 | 200..=240)
}

/// Characters that only say how others are drawn: joiners, soft hyphens, variation selectors.
fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{200b}'..='\u{200d}' | '\u{2060}' | '\u{feff}' | '\u{fe00}'..='\u{fe0f}')
}

/// Latin letters that Unicode does not take apart, although people type the plain ones for them.
fn without_stroke(c: char) -> Option<&'static str> {
    Some(match c {
        'æ' => "ae",
        'œ' => "oe",
        'ø' => "o",
        'đ' | 'ð' => "d",
        'ħ' => "h",
        'ł' => "l",
        'ŧ' => "t",
        'ı' => "i",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_accents_and_encoding_make_no_difference_in_any_script() {
        for (one, other) in [
            ("Été", "ete"),
            ("café", "cafe\u{301}"),
            ("КАНАЛ", "канал"),
            ("Ёлка", "елка"),
            ("ΟΔΌΣ", "οδος"),
            ("Straße", "STRASSE"),
            ("İstanbul", "istanbul"),
            ("ILGIN", "ılgın"),
            ("Łódź", "lodz"),
            ("ＡＢＣ", "abc"),
            ("שָׁלוֹם", "שלום"),
            ("أحمد", "احمد"),
            ("Việt Nam", "viet nam"),
            ("❤️", "❤"),
            ("가", "\u{1100}\u{1161}"),
        ] {
            assert_eq!(fold(one), fold(other), "{one} and {other}");
        }
    }

    #[test]
    fn other_letters_stay_different() {
        for (one, other) in [("か", "が"), ("हिंदी", "हद"), ("ไทย", "ไท"), ("가", "각"), ("a", "b")]
        {
            assert_ne!(fold(one), fold(other), "{one} and {other}");
        }
    }

    #[test]
    fn folding_twice_changes_nothing() {
        // Without Chinese characters and Korean syllables, which are many and have no case.
        let is_plain = |c: &char| ('\u{3400}'..='\u{d7a3}').contains(c);
        for c in ('\0'..='\u{1ffff}').filter(|c| !is_plain(c)) {
            let folded = fold(&c.to_string());
            assert_eq!(fold(&folded), folded, "U+{:04X}", u32::from(c));
        }
    }
}
