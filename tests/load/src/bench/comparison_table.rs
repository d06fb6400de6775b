//! The table of a comparison in Markdown: a column for each server, with ratios first.

use anyhow::Result;

use super::{median, range};
use crate::{progress, target::Target};

/// Shown where nothing was measured.
const NOT_MEASURED: &str = "–";

/// The rows so far, versions and failures.
#[derive(Debug)]
pub(crate) struct ComparisonTable {
    /// For each column, the one that it is compared with.
    baselines: Vec<usize>,
    rows: Vec<String>,
    versions: Vec<String>,
    failures: Vec<String>,
}

impl ComparisonTable {
    /// Each server is compared with the first one that stores messages as well, or that stores none either.
    pub(crate) fn new(columns: &[Target]) -> Self {
        let like = |column: &Target| {
            columns.iter().position(|other| other.stored.is_some() == column.stored.is_some()).unwrap_or(0)
        };
        let mut versions: Vec<String> = columns.iter().map(|column| column.version.clone()).collect();
        versions.dedup();
        let baselines = columns.iter().map(like).collect();
        let mut table = Self { baselines, rows: Vec::new(), versions, failures: Vec::new() };
        table.row("", columns.iter().map(|column| column.name.clone()));
        table.row("---", columns.iter().map(|_| "---".to_owned()));
        let stored = columns.iter().map(|column| column.stored.unwrap_or("nothing").to_owned());
        table.row("a message is stored in", stored);
        table
    }

    /// Adds the medians of ratios and values, and the ranges of the values. A ratio compares values of the same round.
    pub(crate) fn ratios<T>(&mut self, title: &str, rounds: &[Vec<T>], value: fn(&T) -> f64) {
        let cell = |(own, like): (&Vec<T>, usize)| {
            let ratio = median(own.iter().zip(&rounds[like]), |(own, like)| value(own) / value(like));
            let number = median_and_range(own, value);
            match ratio {
                _ if !ratio.is_finite() => number,
                0.000_05..0.01 => format!("**{ratio:.4} ×** {number}"),
                _ => format!("**{} ×** {number}", format_number(ratio)),
            }
        };
        self.row(title, rounds.iter().zip(self.baselines.clone()).map(cell));
    }

    /// Adds the median and range of one value, or of several in each cell.
    pub(crate) fn medians<T>(&mut self, title: &str, rounds: &[Vec<T>], values: &[fn(&T) -> f64]) {
        let cell = |own: &Vec<T>| {
            values.iter().map(|value| median_and_range(own, *value)).collect::<Vec<_>>().join(" / ")
        };
        self.row(title, rounds.iter().map(cell));
    }

    /// The measured value. A failure is noted below the table.
    pub(crate) fn ok_or_note<T>(&mut self, name: &str, what: &str, measured: Result<T>) -> Option<T> {
        measured.map_err(|error| self.note_failure(&format!("{name}, {what}: {error:#}"))).ok()
    }

    /// Notes a failure below the table.
    pub(crate) fn note_failure(&mut self, reason: &str) {
        progress(reason);
        // The same failure in every round is noted once.
        if !self.failures.iter().any(|failure| failure == reason) {
            self.failures.push(reason.to_owned());
        }
    }

    fn row(&mut self, title: &str, cells: impl Iterator<Item = String>) {
        self.rows.push(format!("| {title} | {} |", cells.collect::<Vec<_>>().join(" | ")));
        progress(self.rows.last().map_or("", String::as_str));
    }

    /// The whole text. `rounds` describes them, and `others` are the cores that other processes used in each round.
    pub(crate) fn to_markdown(&self, rounds: &str, others: &[f64]) -> String {
        let (low, high) = range(others, |cores| *cores);
        let failures: String = self.failures.iter().map(|failure| format!("\n* {failure}")).collect();
        format!(
            "Medians (lowest to highest) of {rounds}. Others used {:.1} cores ({low:.1} to {high:.1}). {}.\n\n{}{}{failures}",
            median(others, |cores| *cores),
            self.versions.join("; "),
            self.rows.join("\n"),
            if failures.is_empty() { "" } else { "\n" },
        )
    }
}

/// The range is left out if all rounds show the same number.
fn median_and_range<T>(rounds: &[T], value: fn(&T) -> f64) -> String {
    let (low, high) = range(rounds, value);
    let [middle, low, high] = [median(rounds, value), low, high].map(format_number);
    if rounds.is_empty() || low == high { middle } else { format!("{middle} ({low} to {high})") }
}

/// Three significant digits.
fn format_number(value: f64) -> String {
    match value.abs() {
        _ if value.is_nan() => NOT_MEASURED.to_owned(),
        ..0.995 => format!("{value:.2}"),
        ..9.95 => format!("{value:.1}"),
        ..9_999.5 => format!("{value:.0}"),
        _ => format!("{:.0} k", value / 1_000.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn column(name: &str, stored: Option<&'static str>) -> Target {
        Target { name: name.to_owned(), stored, ..crate::peers::baseline::target(0) }
    }

    #[test]
    fn each_server_is_compared_with_the_first_of_the_same_durability() {
        let columns = [
            column("we", None),
            column("we too", Some("disk")),
            column("they", None),
            column("others", Some("disk")),
        ];
        let mut table = ComparisonTable::new(&columns);
        table.ratios("µs", &[vec![2.0, 4.0, 3.0], vec![10.0], vec![4.0, 8.0, 3.0], vec![25.0]], |value| {
            *value
        });
        assert_eq!(
            table.rows.last().unwrap(),
            "| µs | **1.0 ×** 3.0 (2.0 to 4.0) | **1.0 ×** 10 | **2.0 ×** 4.0 (3.0 to 8.0) | **2.5 ×** 25 |"
        );
    }

    #[test]
    fn a_failure_is_noted_below_the_table() {
        let mut table = ComparisonTable::new(&[column("we", None), column("they", None)]);
        for _ in 0..2 {
            let failed: Result<()> = Err(anyhow::anyhow!("no answer"));
            assert!(table.ok_or_note("they", "storm", failed).is_none());
        }
        table.ratios("ms", &[vec![2.0], vec![]], |value| *value);
        let to_markdown = table.to_markdown("rounds", &[0.5]);
        assert!(
            to_markdown.ends_with("| ms | **1.0 ×** 2.0 | – |\n\n* they, storm: no answer"),
            "{to_markdown}"
        );
    }
}
