//! When days begin for the one who searches.

use std::{collections::HashMap, ops::Range};

use jiff::civil::Date;
use protocol::Millis;

/// The largest difference to UTC, in minutes.
const MAX_OFFSET: i32 = 24 * 60;
/// Days with an offset of their own.
const MAX_DAYS: usize = 100;

/// A time zone, as far as a query needs it. The client says it, so a day is the one that it shows beside the messages.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TimeZone {
    usual: i32,
    days: HashMap<Date, i32>,
}

impl TimeZone {
    /// A zone whose clocks are `usual` minutes ahead of UTC, except at the beginning of the days in a list such as
    /// `2026-03-29:60,2026-03-30:120`. `None` if the list has another form.
    pub fn new(usual: i32, days: &str) -> Option<Self> {
        let day = |item: &str| {
            let (day, offset) = item.split_once(':')?;
            Some((date(day)?, offset.trim().parse::<i32>().ok()?))
        };
        let days: HashMap<Date, i32> =
            days.split(',').filter(|item| !item.is_empty()).map(day).collect::<Option<_>>()?;
        (days.len() <= MAX_DAYS).then_some(Self { usual, days })
    }

    /// The day of a date like 2026-12-24, in milliseconds since 1970. It has 23 or 25 hours when the clocks are changed.
    pub(super) fn day(&self, text: &str) -> Option<Range<Millis>> {
        let day = date(text)?;
        Some(self.start(day)..day.tomorrow().map_or(Millis::MAX, |next| self.start(next)))
    }

    fn start(&self, day: Date) -> Millis {
        let offset = self.days.get(&day).copied().unwrap_or(self.usual).clamp(-MAX_OFFSET, MAX_OFFSET);
        let start =
            day.duration_since(Date::constant(1970, 1, 1)).as_secs() * 1000 - i64::from(offset) * 60_000;
        Millis::try_from(start).unwrap_or(0)
    }
}

/// A zone whose clocks are always so many minutes ahead of UTC.
impl From<i32> for TimeZone {
    fn from(usual: i32) -> Self {
        Self { usual, days: HashMap::new() }
    }
}

fn date(text: &str) -> Option<Date> {
    Date::strptime("%Y-%m-%d", text).ok()
}
