//! The place in a room's log from which a program continues after a restart.

use std::{fmt, str::FromStr};

use anyhow::{Context, Error};
use protocol::{Entry, Millis, Seq};

/// The place after an entry, for [`Client::entries_after`](super::Client::entries_after). It also detects a log that a restore has
/// replaced. Store its text as it is, and `parse` that later. The default is the place before the oldest entry.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Position {
    pub(super) seq: Seq,
    /// The check value.
    pub(super) at: Millis,
}

impl Position {
    /// The place after this entry.
    pub const fn of(entry: &Entry) -> Self {
        Self { seq: entry.seq, at: entry.at }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.seq, self.at)
    }
}

impl FromStr for Position {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let parse = |(seq, at): (&str, &str)| Some(Self { seq: seq.parse().ok()?, at: at.parse().ok()? });
        text.split_once('-').and_then(parse).with_context(|| format!("not a position: {text}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_is_parsed_from_its_text_but_not_from_a_sequence_number() {
        let position = Position { seq: 418, at: 1_767_261_540_000 };
        assert_eq!(position.to_string().parse::<Position>().unwrap(), position);
        assert!("418".parse::<Position>().is_err());
    }
}
