//! Which lines are logged: a level, or a list such as `info,scylla=warn`.

use tracing::level_filters::LevelFilter;
use tracing_subscriber::{EnvFilter, filter::ParseError};

/// The first words of the names of crates that log. `tracing` takes any word for a module, and then logs nothing else.
const CRATES: &[&str] = &[
    "axum",
    "chitchat",
    "h2",
    "hyper",
    "lettre",
    "mio",
    "object",
    "opentelemetry",
    "pprof",
    "ractor",
    "rookery",
    "rustls",
    "scylla",
    "tokio",
    "tonic",
    "tower",
    "tracing",
    "tungstenite",
];

/// A parsed filter for the log.
#[derive(Debug)]
pub struct LogFilter {
    pub(crate) directives: EnvFilter,
}

/// Why a text is no filter.
#[derive(Debug, thiserror::Error)]
pub enum LogFilterError {
    /// A part is a single word that means nothing.
    #[error("{0:?} is neither a level nor a module")]
    UnknownWord(String),
    /// A part of the form `module=level` is malformed.
    #[error(transparent)]
    Malformed(#[from] ParseError),
}

impl LogFilter {
    /// Parses a filter. `warning` means `warn`, and an empty filter means `info`.
    ///
    /// # Errors
    /// When a part would have no effect.
    pub fn parse(text: &str) -> Result<Self, LogFilterError> {
        let parts = text.split(',').map(str::trim).filter(|part| !part.is_empty()).map(with_standard_level);
        let mut known: Vec<String> = parts.collect();
        if let Some(word) = known.iter().find(|part| !is_level(part) && !names_module(part)) {
            return Err(LogFilterError::UnknownWord(word.clone()));
        }
        if known.is_empty() {
            known.push("info".to_owned());
        }
        // Messages of the actor library below warnings are for its own developers, and its spans would appear in every line.
        let level = known.iter().rev().find_map(|part| part.parse().ok()).unwrap_or(LevelFilter::OFF);
        let actors = level.min(LevelFilter::WARN);
        let directives = format!("ractor={actors},ractor_cluster={actors},{}", known.join(","));
        Ok(Self { directives: EnvFilter::builder().parse(directives)? })
    }
}

fn with_standard_level(part: &str) -> String {
    let (module, level) = part.split_at(part.rfind('=').map_or(0, |at| at + 1));
    if level.eq_ignore_ascii_case("warning") { format!("{module}warn") } else { part.to_owned() }
}

fn is_level(part: &str) -> bool {
    part.parse::<LevelFilter>().is_ok()
}

fn names_module(part: &str) -> bool {
    let first_word = part.split('_').next().unwrap_or_default();
    part.contains(['=', '[', ']']) || part.contains("::") || CRATES.contains(&first_word)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The directives of a filter: those for the actor library, and the others.
    fn parts(filter: &EnvFilter) -> (Vec<String>, Vec<String>) {
        filter.to_string().split(',').map(str::to_owned).partition(|part| part.starts_with("ractor"))
    }

    /// Asserts that the text means the same as a filter in the syntax of `tracing`; gives its unknown words.
    fn assert_means(text: &str, expected: &str) {
        let filter = LogFilter::parse(text).unwrap();
        assert_eq!(parts(&filter.directives).1, parts(&EnvFilter::new(expected)).1, "{text}");
    }

    #[test]
    fn levels_lists_and_modules_are_valid() {
        for same in
            ["off", "DEBUG", "3", "info,scylla=warn", "rookery_gateway", "warn,chitchat", "a::b", "a=info"]
        {
            assert_means(same, same);
        }
        for (text, expected) in [
            ("warning", "warn"),
            ("WARNING", "warn"),
            ("info, scylla=Warning,", "info,scylla=warn"),
            ("", "info"),
        ] {
            assert_means(text, expected);
        }
    }

    #[test]
    fn the_actor_library_logs_at_most_warnings_and_no_more_than_the_level_allows() {
        for (text, level) in [
            ("debug", "warn"),
            ("error", "error"),
            ("off", "off"),
            ("debug,error,scylla=info", "error"),
            ("rookery_gateway", "off"),
            ("error,ractor=debug,ractor_cluster=debug", "debug"),
        ] {
            let (actors, _) = parts(&LogFilter::parse(text).unwrap().directives);
            assert_eq!(actors, [format!("ractor_cluster={level}"), format!("ractor={level}")], "{text}");
        }
    }

    #[test]
    fn other_words_are_refused() {
        for word in ["verbose", "fatal", "notice", "inof", "log_level", "very loud"] {
            assert!(LogFilter::parse(word).unwrap_err().to_string().contains(word));
        }
        assert!(LogFilter::parse("error,quiet,scylla=warn").is_err());
    }
}
