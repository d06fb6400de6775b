//! The query language: words, `"phrases"`, and filters such as `from:ada`.
//!
//! ```text
//!   release notes from:ada after:2026-12-01     both words, by ada, since 2 December
//!   "release notes" in:general has:file         the words side by side, in a room, with a file
//!   notes -draft -from:ada                      without a word, and by somebody else
//! ```
//!
//! The last word is also found as the beginning of a longer one, unless a space or a quotation mark follows it: people see
//! results while they type. `word*` does so for any word.

mod days;
mod tokens;

use std::ops::Range;

use protocol::Millis;

pub use self::days::TimeZone;
use self::tokens::{Filter, Token, tokens};
use crate::words::{Word, words};

/// Most characters of a query.
pub const QUERY_CHARS: usize = 500;
/// Most people and rooms that a query names. Each of them is looked up.
const MAX_NAMES: usize = 10;
/// Most words behind the first that may belong to a name without quotation marks.
const NAME_WORDS: usize = 5;

/// A parsed query. People and rooms have the names that somebody has typed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Query {
    /// All of them must be found. More may follow from [`Name::terms_after`].
    pub terms: Vec<Term>,
    /// None of them must be found.
    pub excluded: Vec<Term>,
    /// Authors and rooms.
    pub names: Vec<Name>,
    /// Only messages from this time on.
    pub since: Option<Millis>,
    /// Only messages before this time.
    pub until: Option<Millis>,
    /// Only messages with files, or only those without.
    pub has_file: Option<bool>,
    /// Only messages with links, or only those without.
    pub has_link: Option<bool>,
    /// Only messages that mention the one who searches.
    pub mentions_me: bool,
}

/// What follows `from:` or `in:`. Without quotation marks, only who knows the names can tell where it ends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Name {
    /// Whether it follows `in:`.
    pub is_room: bool,
    /// Whether the messages of this author or room are left out.
    pub is_excluded: bool,
    /// Its first word, or all that is in quotation marks.
    pub text: String,
    /// The words behind it, each also as what is looked for if it is no part of the name.
    following: Vec<(String, Option<Term>)>,
}

impl Name {
    /// What the name may be, the longest first, each with the number of further words that it takes.
    pub fn readings(&self) -> Vec<(usize, String)> {
        let mut readings = vec![(0, self.text.clone())];
        for (taken, (word, _)) in self.following.iter().enumerate() {
            readings.push((taken + 1, format!("{} {word}", readings[taken].1)));
        }
        readings.reverse();
        readings
    }

    /// What is looked for besides, if the name takes so many further words.
    pub fn terms_after(&self, taken: usize) -> Vec<Term> {
        self.following.iter().skip(taken).filter_map(|(_, term)| term.clone()).collect()
    }
}

/// Words that stand side by side.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Term {
    /// In order; at least one.
    pub words: Vec<String>,
    /// Whether the last word may go on.
    pub is_prefix: bool,
}

/// Why a query can't be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// Too long.
    #[error("at most {QUERY_CHARS} characters, and {MAX_NAMES} people and rooms")]
    TooLong,
    /// No words and no filters.
    #[error("needs a word or a filter")]
    Empty,
    /// `before:`, `after:` or `on:` without a date.
    #[error("{0}: takes a day such as 2026-12-24")]
    Date(&'static str),
    /// `has:` with something else.
    #[error("has: takes file or link")]
    Has,
    /// `mentions:` with something else.
    #[error("mentions: takes me")]
    Mentions,
    /// A filter without a value.
    #[error("{0}: needs a name")]
    Name(&'static str),
    /// A minus in front of a filter that has no opposite.
    #[error("a minus excludes words, phrases, from:, in: and has:")]
    Excluded,
}

impl Query {
    /// Parses a query. `zone` says when days begin; a number is the minutes by which its clocks are ahead of UTC.
    ///
    /// # Errors
    /// [`QueryError`], whose text is for people.
    pub fn parse(text: &str, zone: impl Into<TimeZone>) -> Result<Self, QueryError> {
        if text.chars().count() > QUERY_CHARS {
            return Err(QueryError::TooLong);
        }
        let (mut query, zone) = (Self::default(), zone.into());
        let mut tokens = tokens(text).into_iter().peekable();
        while let Some(token) = tokens.next() {
            query.add(&token, &zone)?;
            let is_open = matches!(token.filter, Some(Filter::From | Filter::In)) && !token.is_quoted;
            let Some(name) = query.names.last_mut().filter(|_| is_open) else { continue };
            let is_word = |next: &Token<'_>| next.filter.is_none() && !next.is_quoted && !next.is_excluded;
            while name.following.len() < NAME_WORDS
                && let Some(word) = tokens.next_if(is_word)
            {
                name.following.push((word.value.to_owned(), Term::of(word.value, word.is_prefix)));
            }
        }
        if query.names.len() > MAX_NAMES {
            return Err(QueryError::TooLong);
        }
        if query == Self::default() { Err(QueryError::Empty) } else { Ok(query) }
    }

    fn add(&mut self, token: &Token<'_>, zone: &TimeZone) -> Result<(), QueryError> {
        let (value, is_excluded) = (token.value.trim(), token.is_excluded);
        let name = |filter: &'static str| {
            let (is_room, text) = (filter == "in", value.to_owned());
            let name = Name { is_room, is_excluded, text, following: Vec::new() };
            if value.is_empty() { Err(QueryError::Name(filter)) } else { Ok(name) }
        };
        let day = |filter: &'static str| zone.day(value).ok_or(QueryError::Date(filter));
        match token.filter {
            None if is_excluded => self.excluded.extend(Term::of(value, token.is_prefix)),
            None => self.terms.extend(Term::of(value, token.is_prefix)),
            Some(Filter::From) => self.names.push(name("from")?),
            Some(Filter::In) => self.names.push(name("in")?),
            Some(Filter::Has) => match value.to_ascii_lowercase().as_str() {
                "file" | "files" => self.has_file = Some(!is_excluded),
                "link" | "links" => self.has_link = Some(!is_excluded),
                _ => return Err(QueryError::Has),
            },
            Some(_) if is_excluded => return Err(QueryError::Excluded),
            Some(Filter::Before) => self.until = Some(day("before")?.start),
            Some(Filter::After) => self.since = Some(day("after")?.end),
            Some(Filter::On) => {
                let Range { start, end } = day("on")?;
                (self.since, self.until) = (Some(start), Some(end));
            }
            Some(Filter::Mentions) if value.eq_ignore_ascii_case("me") => self.mentions_me = true,
            Some(Filter::Mentions) => return Err(QueryError::Mentions),
        }
        Ok(())
    }
}

impl Term {
    /// The words of a text; `None` if it has none.
    pub fn of(text: &str, is_prefix: bool) -> Option<Self> {
        let mut found = words(text);
        // The last character of a text without spaces stands alone only if the searched text ends there, too.
        if let [.., pair, last] = &found[..]
            && pair.is_unspaced
            && last.is_unspaced
            && pair.span.end == last.span.end
        {
            found.pop();
        }
        let last = found.last()?;
        let is_single = last.folded.chars().nth(1).is_none();
        // A single character of these scripts begins the pair with the next one. Single letters begin too many words.
        let is_prefix = if last.is_unspaced { is_single } else { is_prefix && !is_single };
        Some(Self { words: found.into_iter().map(|word| word.folded).collect(), is_prefix })
    }

    /// Where the words of a text have it, in bytes of that text.
    pub fn find(&self, text: &[Word]) -> Vec<Range<usize>> {
        let Some((last, before)) = self.words.split_last() else { return Vec::new() };
        let is_last = |word: &Word| match self.is_prefix {
            true => word.folded.starts_with(last.as_str()),
            false => word.folded == *last,
        };
        let places = text.windows(self.words.len()).filter(|place| {
            place.last().is_some_and(is_last)
                && place.iter().zip(before).all(|(word, wanted)| word.folded == *wanted)
        });
        // A single character of a script without spaces is found in a pair, of which it is the first.
        let is_single = last.chars().nth(1).is_none();
        let end = |word: &Word| if is_single { word.first_end } else { word.span.end };
        places.filter_map(|place| Some(place.first()?.span.start..end(place.last()?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Query {
        Query::parse(text, 0).unwrap()
    }

    fn term(words: &[&str], is_prefix: bool) -> Term {
        Term { words: words.iter().map(|word| (*word).to_owned()).collect(), is_prefix }
    }

    /// The parts of `text` that `query` finds.
    fn found<'a>(query: &str, text: &'a str) -> Vec<&'a str> {
        let words = words(text);
        parse(query).terms.iter().flat_map(|term| term.find(&words)).map(|span| &text[span]).collect()
    }

    #[test]
    fn words_phrases_and_filters_are_told_apart() {
        let query = parse(r#"Notes "Release 1.2" from:ada in:"The Lobby" has:file HAS:link mentions:me "#);
        assert_eq!(query.terms, [term(&["notes"], false), term(&["release", "1", "2"], false)]);
        let names: Vec<_> = query.names.iter().map(|name| (name.is_room, name.text.as_str())).collect();
        assert_eq!(names, [(false, "ada"), (true, "The Lobby")]);
        assert_eq!((query.has_file, query.has_link, query.mentions_me), (Some(true), Some(true), true));
        let url = parse("see http://a.example/b ");
        assert_eq!(url.terms, [term(&["see"], false), term(&["http", "a", "example", "b"], false)]);
    }

    #[test]
    fn every_keyboard_has_its_quotation_marks() {
        for text in ["“a b”", "„a b“", "”a b”", "« a b »", "»a b«", "「a b」", "＂a b＂", "\"a b”"]
        {
            assert_eq!(parse(text).terms, [term(&["a", "b"], false)], "{text}");
        }
        assert_eq!(parse("in:“The Lobby” x").names[0].text, "The Lobby");
        assert_eq!(parse("in:\"The “Lobby”\"").names[0].text, "The “Lobby”");
        assert_eq!(parse("don’t "), parse("don't "));
    }

    #[test]
    fn a_minus_in_front_excludes() {
        let query = parse("e-mail - --force -\"a b\" -old* -has:file -from:ada -draft");
        assert_eq!(query.terms, [term(&["e", "mail"], false), term(&["force"], false)]);
        let excluded = [term(&["a", "b"], false), term(&["old"], true), term(&["draft"], false)];
        assert_eq!(query.excluded, excluded);
        assert!(query.has_file == Some(false) && query.names[0].is_excluded);
        assert_eq!(parse("\"-5\"").terms, [term(&["5"], false)]);
    }

    #[test]
    fn words_behind_a_name_belong_to_it_or_are_looked_for() {
        let query = parse("from: Chloé Dupont plan");
        let readings = [(2, "Chloé Dupont plan"), (1, "Chloé Dupont"), (0, "Chloé")];
        assert_eq!(query.names[0].readings(), readings.map(|(taken, text)| (taken, text.to_owned())));
        assert_eq!(query.names[0].terms_after(1), [term(&["plan"], true)]);
        assert_eq!(parse("from:\"Chloé\" plan").terms, [term(&["plan"], true)]);
    }

    #[test]
    fn a_sentence_may_have_any_number_of_words() {
        assert_eq!(parse(&"x ".repeat(QUERY_CHARS / 2)).terms.len(), QUERY_CHARS / 2);
    }

    #[test]
    fn a_day_has_the_offset_of_its_own_season() {
        let hour = 3_600_000;
        let range = |text: &str| {
            let berlin = TimeZone::new(60, "2026-03-29:60,2026-03-30:120,2026-07-01:120,2026-07-02:120");
            let query = Query::parse(text, berlin.unwrap()).unwrap();
            (query.since.unwrap(), query.until.unwrap())
        };
        let utc = parse("on:2026-07-01").since.unwrap();
        assert_eq!(range("on:2026-07-01"), (utc - 2 * hour, utc + 22 * hour));
        let (start, end) = range("on:2026-03-29");
        assert_eq!(end - start, 23 * hour);
        assert_eq!(TimeZone::new(0, "summer"), None);
    }

    #[test]
    fn the_word_that_is_being_typed_finds_longer_ones() {
        assert_eq!(found("read rook", "Rookeries: I read of rooks"), ["read", "Rookeries", "rooks"]);
        assert_eq!(found("rook ", "Rookeries"), [""; 0]);
        assert_eq!(found("rook* read ", "Rookeries, read"), ["Rookeries", "read"]);
        assert_eq!(found("r", "Rookeries"), [""; 0], "one letter begins too many words");
        assert_eq!(found("\"of ro", "of rooks, rooks of"), ["of rooks"]);
    }

    #[test]
    fn any_part_of_a_text_without_spaces_is_found() {
        for part in ["東京", "京都", "都", "庁", "東京都", "京都庁"] {
            assert_eq!(found(part, "新東京都庁"), [part]);
        }
        assert_eq!(found("서울", "서울에서"), ["서울"]);
        assert_eq!(found("京東", "東京"), [""; 0]);
        assert_eq!(found("東京 ", "東京"), ["東京"]);
    }

    #[test]
    fn days_begin_where_the_user_is() {
        let day = 24 * 60 * 60 * 1000;
        let query = parse("x after:1970-01-02 before:1970-01-05");
        assert_eq!((query.since, query.until), (Some(2 * day), Some(4 * day)));
        let on = Query::parse("on:1970-01-02", 60).unwrap();
        assert_eq!((on.since, on.until), (Some(day - 3_600_000), Some(2 * day - 3_600_000)));
    }

    #[test]
    fn a_query_that_means_nothing_is_refused_with_the_reason() {
        let refused = |text: &str| Query::parse(text, 0).unwrap_err();
        assert_eq!(refused("  … "), QueryError::Empty);
        assert_eq!(refused("before:tomorrow"), QueryError::Date("before"));
        assert_eq!(refused("on:2026-02-30"), QueryError::Date("on"));
        assert_eq!(refused("has:fun"), QueryError::Has);
        assert_eq!(refused("mentions:ada"), QueryError::Mentions);
        assert_eq!(refused("x from:"), QueryError::Name("from"));
        assert_eq!(refused("from: in:general"), QueryError::Name("from"));
        assert_eq!(refused("-on:2026-02-03"), QueryError::Excluded);
        assert_eq!(refused(&"x".repeat(501)), QueryError::TooLong);
        assert_eq!(refused(&"in:x ".repeat(11)), QueryError::TooLong);
    }
}
