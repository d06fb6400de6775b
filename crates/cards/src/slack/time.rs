//! The notations of time in payloads.

use protocol::Millis;

/// As seconds, this would be beyond the year 5000. A larger time is in milliseconds.
const LATEST_S: f64 = 1e11;
const DAY_S: i64 = 86_400;

/// A time in seconds or milliseconds since 1970, or as in `2026-03-28T08:00:00.5+01:00`. Without an offset, it is in UTC.
pub(super) fn parse(text: &str) -> Option<Millis> {
    let text = text.trim();
    let number: f64 = text.parse().ok().or_else(|| seconds_of_date(text))?;
    let seconds = if number < LATEST_S { number } else { number / 1e3 };
    (1.0..LATEST_S).contains(&seconds).then(|| (seconds * 1e3).round() as Millis)
}

/// A time as in `2026-03-28 08:00 UTC`.
pub(super) fn format(at: Millis) -> Option<String> {
    let seconds = i64::try_from(at / 1_000).ok()?;
    let (days, minutes) = (seconds / DAY_S, seconds % DAY_S / 60);
    let year = (1970 + days / 366..).find(|year| days < days_before(year + 1, 1))?;
    let month = (1..=12).rfind(|month| days_before(year, *month) <= days)?;
    let day = days - days_before(year, month) + 1;
    Some(format!("{year}-{month:02}-{day:02} {:02}:{:02} UTC", minutes / 60, minutes % 60))
}

fn seconds_of_date(text: &str) -> Option<f64> {
    let number =
        |text: &str, at: usize, digits: usize| text.get(at..at + digits)?.parse::<u16>().ok().map(i64::from);
    let month = number(text, 5, 2).filter(|month| (1..=12).contains(month))?;
    let days = days_before(number(text, 0, 4)?, month) + number(text, 8, 2)? - 1;
    let minutes = number(text, 11, 2)? * 60 + number(text, 14, 2)?;
    let rest = text.get(17..)?;
    let (seconds, zone) = rest.split_at(rest.find(['Z', 'z', '+', '-']).unwrap_or(rest.len()));
    let zone = zone.replace(':', "");
    let offset = number(&zone, 1, 2).unwrap_or(0) * 60 + number(&zone, 3, 2).unwrap_or(0);
    let minutes = if zone.starts_with('-') { minutes + offset } else { minutes - offset };
    Some((days * DAY_S + minutes * 60) as f64 + seconds.trim().parse::<f64>().ok()?)
}

/// The days from 1970 to the first day of a month.
fn days_before(year: i64, month: i64) -> i64 {
    // In a year that begins with March, the leap day comes last, and every five months have 153 days.
    let (year, month) = if month < 3 { (year - 1, month + 9) } else { (year, month - 3) };
    let since_year_zero = year * 365 + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5;
    since_year_zero - 719_468
}
