//! How people find rooms and each other. All stores use these rules.

use crate::{
    Listing, StoreError,
    rules::people::fold::fold,
    traits::{accounts::UserRecord, listing, members::RoomRecord},
};

/// Characters of a display name that count, from each word on. So a cursor stays below 256 bytes.
const KEY_CHARS: usize = 48;
/// Words of a display name that can be found.
const MAX_WORDS: usize = 16;
/// Separates a part of a display name from the name of its account. Neither has control characters.
const SEPARATOR: char = '\n';

/// A search for rooms by a part of their name or topic.
pub(crate) struct RoomSearch(String);

impl RoomSearch {
    pub(crate) fn new(text: &str) -> Self {
        Self(fold(text.trim()))
    }

    /// Whether it finds every room.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether it finds a room with this text in its name or topic.
    pub(crate) fn matches(&self, text: &str) -> bool {
        self.is_empty() || fold(text).contains(&self.0)
    }

    pub(crate) fn finds(&self, room: &RoomRecord) -> bool {
        self.matches(&room.name) || self.matches(&room.topic)
    }
}

/// The place of an account among those that a search finds: first by the name to sign in with, then by words of the
/// display name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum UserPlace {
    /// The name's key.
    Name(String),
    /// A part of the display name, and the name's key.
    DisplayName(String),
}

impl UserPlace {
    pub(crate) fn cursor(&self) -> String {
        let (Self::Name(key) | Self::DisplayName(key)) = self;
        key.clone()
    }
}

/// A search for people by the beginning of a name, or of a word in their display name.
pub(crate) struct UserSearch {
    pub(crate) prefix: String,
    /// The last account of the previous page.
    pub(crate) after: Option<UserPlace>,
}

impl UserSearch {
    pub(crate) fn new(prefix: &str, cursor: Option<&str>) -> Result<Self, StoreError> {
        let prefix: String = fold(prefix.trim_start()).chars().take(KEY_CHARS).collect();
        let after = listing::after_name(&prefix, cursor)?.map(|key| match key.contains(SEPARATOR) {
            true => UserPlace::DisplayName(key.to_owned()),
            false => UserPlace::Name(key.to_owned()),
        });
        Ok(Self { prefix, after })
    }

    /// Where it finds an account; `None` if it does not.
    pub(crate) fn place(&self, name: &str, display_name: &str) -> Option<UserPlace> {
        let name = listing::name_key(name);
        if name.starts_with(&self.prefix) {
            return Some(UserPlace::Name(name));
        }
        let keys = display_name_keys(display_name, &name).into_iter();
        keys.filter(|key| key.starts_with(&self.prefix)).min().map(UserPlace::DisplayName)
    }

    /// The same, if the account comes after the previous page.
    pub(crate) fn next_place(&self, name: &str, display_name: &str) -> Option<UserPlace> {
        self.place(name, display_name).filter(|place| self.after.as_ref().is_none_or(|after| place > after))
    }
}

/// The keys by which an account is found: its display name from each word on, and its name.
pub(crate) fn display_name_keys(display_name: &str, name: &str) -> Vec<String> {
    let (folded, name) = (fold(display_name), listing::name_key(name));
    let words: Vec<&str> =
        folded.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let begins = words.iter().take(MAX_WORDS).map(|word| word.as_ptr() as usize - folded.as_ptr() as usize);
    let mut keys: Vec<String> = begins
        .map(|begin| folded[begin..].chars().take(KEY_CHARS).chain([SEPARATOR]).chain(name.chars()).collect())
        .collect();
    keys.sort_unstable();
    keys.dedup();
    keys
}

/// A page of the found accounts, which are in order; one more than `limit` shows that there is another page.
pub(crate) fn page(found: Vec<(UserPlace, UserRecord)>, limit: usize) -> Listing<UserRecord> {
    let Listing { items, next } = listing::paginate(found, limit, |(place, _)| place.cursor());
    Listing { items: items.into_iter().map(|(_, user)| user).collect(), next }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_are_found_by_name_first_and_then_by_each_word_of_their_display_name() {
        let found = |prefix| UserSearch::new(prefix, None).unwrap().place("ann.l", "Zoë van Léon");
        assert_eq!(found("An"), Some(UserPlace::Name("ann.l".into())));
        assert_eq!(found("zoe"), Some(UserPlace::DisplayName("zoe van leon\nann.l".into())));
        assert_eq!(found("ZOË VAN"), Some(UserPlace::DisplayName("zoe van leon\nann.l".into())));
        assert_eq!(found("leon"), Some(UserPlace::DisplayName("leon\nann.l".into())));
        assert_eq!(found("eon"), None);
        assert!(UserPlace::Name("z".into()) < UserPlace::DisplayName("a\nb".into()));
    }

    #[test]
    fn a_cursor_is_short() {
        let keys = display_name_keys(&"𐐀 ".repeat(32), &"n".repeat(32));
        assert!(keys.iter().all(|key| key.len() <= 256), "{keys:?}");
        assert!(keys.len() <= MAX_WORDS);
    }

    #[test]
    fn rooms_are_found_by_name_and_topic() {
        assert!(RoomSearch::new(" ÉTÉ ").matches("Un bel ete"));
        assert!(!RoomSearch::new("hiver").matches("été"));
        assert!(RoomSearch::new("  ").is_empty());
    }
}
