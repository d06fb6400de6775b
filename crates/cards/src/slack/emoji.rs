//! Emoji by Slack's names. GitHub's names, which Mattermost and Discord mostly share, are known too.

use std::{collections::HashMap, sync::LazyLock};

use emojis::Emoji;

/// Longest name, in bytes.
const NAME_BYTES: usize = 64;

/// Source and licence, an empty line, and a name and its emoji on each line. `scripts/emoji-names` regenerates the file.
const TABLE: &str = include_str!("emoji_names.txt");
/// Names that Slack knows in addition to the table.
const ALIASES: [(&str, &str); 2] = [("simple_smile", "🙂"), ("mag_left", "🔍")];
/// The modifiers for `skin-tone-2` to `skin-tone-6`.
const SKIN_TONES: [char; 5] = ['🏻', '🏼', '🏽', '🏾', '🏿'];

static SLACK_NAMES: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| {
    let lines = TABLE.rsplit_once("\n\n").map_or(TABLE, |(_, lines)| lines).lines();
    lines.filter_map(|line| line.split_once(' ')).chain(ALIASES).collect()
});

/// The emoji that a text begins with, as in `:tada:` or `:wave::skin-tone-3:`, and the rest of the text.
pub(super) fn strip(text: &str) -> Option<(&'static str, &str)> {
    let (name, rest) = split_name(text)?;
    let emoji = named(name)?;
    let toned = split_name(rest)
        .and_then(|(suffix, rest)| Some((with_skin_tone(emoji, suffix.strip_prefix("skin-tone-")?)?, rest)));
    toned.or(Some((emoji, rest)))
}

/// The emoji of a field such as `icon_emoji`, which comes with or without colons, or as itself.
pub(super) fn icon(text: &str) -> Option<&'static str> {
    let name = text.trim().trim_matches(':');
    strip(&format!(":{name}:")).map(|(emoji, _)| emoji).or_else(|| emojis::get(name).map(Emoji::as_str))
}

/// The variant of an emoji for `tones`: `3`, or `3-5` for two people. `None` if there is no such variant.
///
/// A modifier can't simply be appended: in a sequence such as "woman running", it follows the first character.
pub(super) fn with_skin_tone(emoji: &str, tones: &str) -> Option<&'static str> {
    let modifier = |tone: &str| SKIN_TONES.get(tone.parse::<usize>().ok()?.checked_sub(2)?).copied();
    let mut wanted = tones.split('-').map(modifier).collect::<Option<Vec<_>>>()?;
    wanted.dedup();
    emojis::get(emoji)?.skin_tones()?.map(Emoji::as_str).find(|variant| {
        let mut modifiers: Vec<char> = variant.chars().filter(|char| SKIN_TONES.contains(char)).collect();
        modifiers.dedup();
        modifiers == wanted
    })
}

fn split_name(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix(':')?;
    let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || b"_+-".contains(byte);
    let (name, rest) = text.split_at(text.bytes().take(NAME_BYTES).take_while(is_part).count());
    Some((name, rest.strip_prefix(':')?))
}

fn named(name: &str) -> Option<&'static str> {
    let name = name.to_ascii_lowercase();
    let spellings = [Some(name.as_str()), name.strip_prefix("large_"), name.strip_suffix("_face")];
    let of_github = || spellings.into_iter().flatten().find_map(emojis::get_by_shortcode).map(Emoji::as_str);
    SLACK_NAMES.get(name.as_str()).copied().or_else(|| flag(name.strip_prefix("flag-")?)).or_else(of_github)
}

fn flag(country: &str) -> Option<&'static str> {
    let indicator = |letter: char| char::from_u32(0x1f1e6 + letter.to_digit(36)?.checked_sub(10)?);
    emojis::get(&country.chars().map(indicator).collect::<Option<String>>()?).map(Emoji::as_str)
}
