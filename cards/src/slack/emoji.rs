//! Emoji by Slack's names.

use emojis::Emoji;

/// Longest name, in bytes.
const NAME_BYTES: usize = 64;

/// Common names of Slack that no rule leads from to those of GitHub, which the `emojis` crate knows.
const ALIASES: [(&str, &str); 10] = [
    ("simple_smile", "🙂"),
    ("white_frowning_face", "☹️"),
    ("face_with_rolling_eyes", "🙄"),
    ("face_palm", "🤦"),
    ("octagonal_sign", "🛑"),
    ("ladybug", "🐞"),
    ("mag_left", "🔍"),
    ("spiral_calendar_pad", "🗓️"),
    ("double_vertical_bar", "⏸️"),
    ("heavy_heart_exclamation_mark_ornament", "❣️"),
];
/// `skin-tone-2` to `skin-tone-6`, which follow an emoji.
const SKIN_TONES: [&str; 5] = ["🏻", "🏼", "🏽", "🏾", "🏿"];

/// The emoji that a text begins with, as in `:tada:`, and the rest of the text.
pub(super) fn strip(text: &str) -> Option<(&'static str, &str)> {
    let text = text.strip_prefix(':')?;
    let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || b"_+-".contains(byte);
    let (name, rest) = text.split_at(text.bytes().take(NAME_BYTES).take_while(is_part).count());
    let rest = rest.strip_prefix(':')?;
    Some((named(name)?, rest))
}

/// The emoji of `icon_emoji`, which comes with or without colons, or as itself.
pub(super) fn icon(text: &str) -> Option<String> {
    let name = text.trim().trim_start_matches(':').split(':').next()?;
    named(name).or_else(|| emojis::get(name).map(Emoji::as_str)).map(str::to_owned)
}

pub(super) fn named(name: &str) -> Option<&'static str> {
    if let Some(tone) = name.strip_prefix("skin-tone-") {
        return SKIN_TONES.get(tone.parse::<usize>().ok()?.checked_sub(2)?).copied();
    }
    if let Some(country) = name.strip_prefix("flag-") {
        let indicator = |letter: char| char::from_u32(0x1f1e6 + letter.to_digit(36)?.checked_sub(10)?);
        return emojis::get(&country.chars().map(indicator).collect::<Option<String>>()?).map(Emoji::as_str);
    }
    let name = name.to_ascii_lowercase();
    let spellings = [Some(name.as_str()), name.strip_prefix("large_"), name.strip_suffix("_face")];
    let emoji = spellings.into_iter().flatten().find_map(emojis::get_by_shortcode).map(Emoji::as_str);
    emoji.or_else(|| ALIASES.iter().find(|(alias, _)| *alias == name).map(|(_, emoji)| *emoji))
}
