//! Days and repeating times in a user's time zone. The rules of the zones are compiled in.

use jiff::{
    Timestamp,
    civil::{Date, DateTime},
    tz::TimeZone,
};
use protocol::Millis;
use serde::{Deserialize, Serialize};

/// A zone of the IANA database. It is stored as its name, so that it follows later changes of the rules.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Zone(String);

impl Zone {
    /// The zone with a name such as `Europe/Berlin`. Case makes no difference.
    pub fn named(name: &str) -> Option<Self> {
        Some(Self(TimeZone::get(name).ok()?.iana_name()?.to_owned()))
    }

    /// The time there minus UTC at this moment, in minutes.
    pub fn utc_offset(&self, at: Millis) -> Option<i16> {
        let moment = Timestamp::from_millisecond(at.try_into().ok()?).ok()?;
        i16::try_from(TimeZone::get(&self.0).ok()?.to_offset(moment).seconds() / 60).ok()
    }

    /// The day of the week that it is there at this time.
    pub fn weekday(&self, at: Millis) -> Option<Weekday> {
        Some(Weekday::of(self.local(at)?.date()))
    }

    fn local(&self, at: Millis) -> Option<DateTime> {
        Some(self.rules().to_datetime(Timestamp::from_millisecond(at.try_into().ok()?).ok()?))
    }

    /// A local time that the clocks skip is moved forward by the gap. Of one that they repeat, the first counts.
    fn instant(&self, local: DateTime) -> Option<Millis> {
        self.rules().to_timestamp(local).ok()?.as_millisecond().try_into().ok()
    }

    /// UTC if a server with a newer database has stored a name that this one lacks.
    fn rules(&self) -> TimeZone {
        TimeZone::get(&self.0).unwrap_or(TimeZone::UTC)
    }
}

impl From<Zone> for String {
    fn from(zone: Zone) -> Self {
        zone.0
    }
}

/// A day of the week.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Weekday {
    /// Monday.
    Mon,
    /// Tuesday.
    Tue,
    /// Wednesday.
    Wed,
    /// Thursday.
    Thu,
    /// Friday.
    Fri,
    /// Saturday.
    Sat,
    /// Sunday.
    Sun,
}

impl Weekday {
    fn of(date: Date) -> Self {
        let week = [Self::Mon, Self::Tue, Self::Wed, Self::Thu, Self::Fri, Self::Sat, Self::Sun];
        week[usize::from(date.weekday().to_monday_zero_offset().unsigned_abs())]
    }
}

/// The days on which something repeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Every {
    /// All days.
    Day,
    /// Monday to Friday.
    Weekday,
    /// The same day of each week.
    Week,
    /// The same day of each month, or the last day of a month that is too short.
    Month,
}

/// Times that repeat at the same local time of day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Series {
    /// On which days.
    pub every: Every,
    /// Whose clocks count.
    pub zone: Zone,
    /// The first time. All others are derived from it, so that a short month or a skipped hour shifts only one of them.
    pub first: Millis,
}

impl Series {
    /// The earliest time after `at` and after the first one. `None` beyond the year 9999.
    pub fn next_after(&self, at: Millis) -> Option<Millis> {
        let (first, at) = (self.zone.local(self.first)?, at.max(self.first));
        std::iter::successors(Some(self.zone.local(at)?.date()), |day| day.tomorrow().ok())
            .filter(|day| *day > first.date() && self.includes(*day, first.date()))
            .filter_map(|day| self.zone.instant(day.to_datetime(first.time())))
            .find(|next| *next > at)
    }

    fn includes(&self, day: Date, first: Date) -> bool {
        match self.every {
            Every::Day => true,
            Every::Weekday => Weekday::of(day) < Weekday::Sat,
            Every::Week => day.weekday() == first.weekday(),
            Every::Month => day.day() == first.day().min(day.days_in_month()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utc(time: &str) -> Millis {
        format!("{time}Z").parse::<Timestamp>().unwrap().as_millisecond().try_into().unwrap()
    }

    /// Asserts that these times, in UTC, follow each other in Berlin.
    #[track_caller]
    fn assert_series(every: Every, times: &[&str]) {
        let series = Series { every, zone: Zone::named("Europe/Berlin").unwrap(), first: utc(times[0]) };
        for pair in times.windows(2) {
            assert_eq!(series.next_after(utc(pair[0])), Some(utc(pair[1])), "after {}", pair[0]);
        }
    }

    #[test]
    fn a_series_keeps_its_local_time_across_daylight_saving() {
        assert_series(Every::Week, &["2027-03-22T08:00", "2027-03-29T07:00", "2027-04-05T07:00"]);
    }

    #[test]
    fn a_day_that_skips_or_repeats_the_time_has_it_once() {
        assert_series(Every::Day, &["2027-03-27T01:30", "2027-03-28T01:30", "2027-03-29T00:30"]);
        assert_series(Every::Day, &["2027-10-30T00:30", "2027-10-31T00:30", "2027-11-01T01:30"]);
    }

    #[test]
    fn weekdays_are_those_of_the_zone() {
        // Half past midnight on Friday, Monday and Tuesday.
        assert_series(Every::Weekday, &["2027-01-14T23:30", "2027-01-17T23:30", "2027-01-18T23:30"]);
    }

    #[test]
    fn a_short_month_does_not_move_the_later_ones() {
        assert_series(Every::Month, &["2027-01-31T08:00", "2027-02-28T08:00", "2027-03-31T07:00"]);
    }

    #[test]
    fn only_the_names_of_zones_are_accepted() {
        assert_eq!(Zone::named("asia/tokyo").map(String::from).as_deref(), Some("Asia/Tokyo"));
        assert!(["UTC", "Asia/Calcutta"].iter().all(|name| Zone::named(name).is_some()));
        assert!(["", "Etc/Unknown", "+01:00", "Europe"].iter().all(|name| Zone::named(name).is_none()));
    }
}
