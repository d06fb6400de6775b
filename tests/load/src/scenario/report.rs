//! The report of a run: the figures as JSON, and an HTML page with charts that needs no network.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
    fs,
    path::Path,
};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::engine::run_stats::{EventCounts, Latency};

/// With more cores than this, the program itself causes latency. It has one.
const OWN_LIMIT: f64 = 0.85;
/// With more cores than this, other processes affect the latencies.
const OTHERS_LIMIT: f64 = 0.5;

const PAGE: &str = include_str!("report/page.html");
/// Marks where a part is inserted.
const PLACE: &str = "{{}}";
const STYLE: &str = include_str!("report/style.css");
const SCRIPT: &str = include_str!("report/script.js");
/// uPlot 1.6.32 from npm, with its licence.
const PLOT: [&str; 3] = [
    include_str!("report/uplot/LICENSE"),
    include_str!("report/uplot/uPlot.min.css"),
    include_str!("report/uplot/uPlot.iife.min.js"),
];

/// The report of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Report {
    /// Name and version of this program.
    pub(crate) program: String,
    pub(crate) scenario: String,
    /// The description of the scenario.
    pub(crate) about: String,
    /// Start of the run, in milliseconds since the Unix epoch.
    pub(crate) began: u64,
    /// The conditions of the measurement.
    pub(crate) conditions: BTreeMap<String, String>,
    pub(crate) trials: Vec<Trial>,
    /// In a search, the trial with the highest load that passed.
    pub(crate) best: Option<usize>,
    /// The result of a search, as text.
    pub(crate) found: Option<String>,
    /// Warnings about the figures.
    pub(crate) warnings: Vec<String>,
}

/// One measurement. A search has several.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Trial {
    pub(crate) people: usize,
    pub(crate) rooms: usize,
    /// Planned actions a second.
    pub(crate) rate: f64,
    /// Whether nothing was lost, and the latency is within its limit, if there is one.
    pub(crate) passed: bool,
    /// From the first connection to the last entry.
    pub(crate) counts: EventCounts,
    /// Latencies of the measured seconds, by name.
    pub(crate) latencies: BTreeMap<String, Latency>,
    pub(crate) seconds: Vec<Second>,
    /// Rooms with faults, then the busiest ones.
    pub(crate) busiest: Vec<RoomLine>,
    /// The first errors, as text.
    pub(crate) told: Vec<String>,
}

/// The values of one second.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Second {
    /// Seconds since the measurement began.
    pub(crate) at: u64,
    pub(crate) connected: u64,
    pub(crate) counts: EventCounts,
    /// Latency of deliveries.
    pub(crate) latency: Latency,
    /// Latency of answers to messages.
    #[serde(default)]
    pub(crate) answers: Latency,
    pub(crate) usage: ResourceUsage,
}

/// Average cores in a second, and the memory at its end.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct ResourceUsage {
    pub(crate) server: f64,
    pub(crate) server_mib: f64,
    /// This program. It has one core: close to 1, latencies are partly its own.
    pub(crate) own: f64,
    /// All other processes on this machine.
    pub(crate) others: f64,
}

/// The values of one room.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct RoomLine {
    pub(crate) room: usize,
    pub(crate) members: usize,
    pub(crate) counts: EventCounts,
}

impl Second {
    /// A summary for the progress bar.
    pub(crate) fn line(&self) -> String {
        let Self { counts, latency, usage, .. } = self;
        format!(
            "{} messages/s, {} deliveries/s, p50 {:.1} ms, p99 {:.1} ms, cores: server {:.2}, own {:.2}",
            counts.sent, counts.delivered, latency.p50, latency.p99, usage.server, usage.own
        )
    }
}

impl Trial {
    /// Average deliveries a second.
    pub(crate) fn deliveries(&self) -> f64 {
        self.mean(|second| second.counts.delivered as f64)
    }

    /// The average over all seconds.
    pub(crate) fn mean(&self, value: impl Fn(&Second) -> f64) -> f64 {
        self.seconds.iter().map(value).sum::<f64>() / self.seconds.len().max(1) as f64
    }

    /// The figures as cells of a table, with a column for each of these latencies.
    fn cells(&self, latencies: &BTreeSet<&String>) -> Vec<String> {
        let mut cells = vec![
            self.people.to_string(),
            self.rooms.to_string(),
            format!("{:.0}", self.rate),
            self.counts.sent.to_string(),
            format!("{:.0}", self.deliveries()),
        ];
        for name in latencies {
            let Latency { p50, p95, p99, max, .. } = self.latency(name);
            cells.push(format!("{p50:.2} / {p95:.2} / {p99:.2} / {max:.2}"));
        }
        let server = self.mean(|second| second.usage.server);
        let own = self.mean(|second| second.usage.own);
        let others = self.mean(|second| second.usage.others);
        cells.push(format!("{server:.2} / {own:.2} / {others:.2}"));
        cells
    }

    /// What an overload between these seconds has done, as text. A latency is normal again in the first second in which 99 of
    /// 100 take at most twice as long as in the slowest second before.
    pub(crate) fn overload(&self, seconds: std::ops::Range<usize>) -> String {
        let (before, rest) = self.seconds.split_at(seconds.start.min(self.seconds.len()));
        let (during, after) = rest.split_at(seconds.len().min(rest.len()));
        let slowest =
            |seconds: &[Second], p99: fn(&Second) -> f64| seconds.iter().map(p99).fold(0.0, f64::max);
        let deliveries: fn(&Second) -> f64 = |second| second.latency.p99;
        let sum =
            |value: fn(&EventCounts) -> u64| during.iter().map(|second| value(&second.counts)).sum::<u64>();
        let memory = during.iter().map(|second| second.usage.server_mib).fold(0.0, f64::max);
        let end = |what: &str, p99: fn(&Second) -> f64| {
            let normal = slowest(before, p99);
            match after.iter().position(|second| p99(second) <= 2.0 * normal) {
                Some(seconds) => format!("{what} were back to normal within {} s.", seconds + 1),
                None => format!("{what} were not back to normal by the end."),
            }
        };
        format!(
            "In {} s of overload, {} messages were sent, {} refused and {} given up by their users; the server used at most \
             {memory:.0} MiB. 99 of 100 deliveries took {:.1} ms before and {:.1} ms then. {} {}",
            during.len(),
            sum(|counts| counts.sent),
            sum(|counts| counts.refused),
            sum(|counts| counts.given_up),
            slowest(before, deliveries),
            slowest(during, deliveries),
            end("Answers", |second| second.answers.p99),
            end("Deliveries", deliveries),
        )
    }

    /// The latency with this name; zeros if there is none.
    pub(crate) fn latency(&self, of: &str) -> Latency {
        self.latencies.get(of).copied().unwrap_or_default()
    }

    /// Warnings about the figures.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let counts = &self.counts;
        let (seconds, share) = (self.seconds.len(), |value: fn(&Second) -> f64, limit: f64| {
            self.seconds.iter().filter(|second| value(second) > limit).count()
        });
        let mut warnings = Vec::new();
        if counts.is_broken() {
            let EventCounts { missing, doubled, misordered, .. } = counts;
            warnings.push(format!(
                "The server lost or reordered messages: {missing} entries missing, {doubled} duplicated, {misordered} out of order."
            ));
        }
        let busy = share(|second| second.usage.own, OWN_LIMIT);
        if busy * 10 > seconds {
            warnings.push(format!(
                "This program used nearly its whole core in {busy} of {seconds} seconds, so latencies are partly its own. \
                 Use fewer users or a lower rate, or run it on several machines."
            ));
        }
        let busy = share(|second| second.usage.others, OTHERS_LIMIT);
        if busy * 10 > seconds {
            warnings.push(format!(
                "Other processes used more than {OTHERS_LIMIT} cores of this machine in {busy} of {seconds} seconds."
            ));
        }
        if counts.errors + counts.lost_connections > 0 {
            let EventCounts { errors, lost_connections, .. } = counts;
            warnings.push(format!("{errors} errors and {lost_connections} lost connections."));
        }
        warnings
    }
}

impl Report {
    /// The trial that represents the run: in a search, the highest load that passed.
    fn representative(&self) -> Option<&Trial> {
        self.trials.get(self.best.unwrap_or(0))
    }

    /// Whether the server has lost, duplicated or reordered anything.
    pub(crate) fn is_broken(&self) -> bool {
        self.trials.iter().any(|trial| trial.counts.is_broken())
    }

    /// Writes the page to `path`, and the figures as JSON next to it.
    pub(crate) fn write(&self, path: &Path) -> Result<()> {
        let json = path.with_extension("json");
        fs::write(&json, serde_json::to_vec_pretty(self)?).with_context(|| json.display().to_string())?;
        fs::write(path, page(&[self])?).with_context(|| path.display().to_string())
    }

    /// Reads the figures of an earlier run.
    pub(crate) fn read(path: &Path) -> Result<Self> {
        let json = fs::read(path).with_context(|| path.display().to_string())?;
        serde_json::from_slice(&json).with_context(|| format!("{} is not a report", path.display()))
    }

    /// The figures as a Markdown table, with the result and warnings below.
    pub(crate) fn text(&self) -> String {
        let latencies: BTreeSet<&String> =
            self.trials.iter().flat_map(|trial| trial.latencies.keys()).collect();
        let mut head: Vec<String> =
            ["people", "rooms", "acts/s due", "messages", "deliveries/s"].map(str::to_owned).into();
        head.extend(latencies.iter().map(|name| format!("{name} p50 / p95 / p99 / max ms")));
        head.push("cores: server / load / others".to_owned());
        let is_search = self.trials.len() > 1;
        head.extend(is_search.then(|| "result".to_owned()));
        let mut text = format!("\n{}: {}\n\n| {} |\n", self.scenario, self.about, head.join(" | "));
        let _ = writeln!(text, "|{}", "---|".repeat(head.len()));
        for (index, trial) in self.trials.iter().enumerate() {
            let mut row = trial.cells(&latencies);
            row.extend(is_search.then(|| self.result(index).to_owned()));
            let _ = writeln!(text, "| {} |", row.join(" | "));
        }
        let errors: BTreeSet<&String> = self.trials.iter().flat_map(|trial| &trial.told).collect();
        errors.iter().for_each(|error| _ = write!(text, "\n* {error}"));
        self.found.iter().for_each(|found| _ = writeln!(text, "\n{found}"));
        self.warnings.iter().for_each(|warning| _ = writeln!(text, "\nNote: {warning}"));
        text
    }

    /// What a search says of one of its trials.
    fn result(&self, index: usize) -> &'static str {
        match self.trials[index].passed {
            _ if self.best == Some(index) => "best",
            true => "passed",
            false => "failed",
        }
    }
}

/// The page of one report, or of two for comparison.
pub(crate) fn page(reports: &[&Report]) -> Result<String> {
    // `</script>` in a text would end the script.
    let data = serde_json::to_string(reports)?.replace('<', "\\u003c");
    let [licence, plot_style, plot] = PLOT;
    let (mut page, mut rest) = (String::new(), PAGE);
    for part in [licence, plot_style, STYLE, &data, plot, SCRIPT] {
        let (before, after) = rest.split_once(PLACE).context("the page has too few places")?;
        page.extend([before, part]);
        rest = after;
    }
    page.push_str(rest);
    Ok(page)
}

/// Two reports for a terminal, with the ratio of the second to the first.
pub(crate) fn table(reports: &[Report; 2]) -> String {
    type Figure = (&'static str, fn(&Trial) -> f64);
    const FIGURES: [Figure; 10] = [
        ("people", |trial| trial.people as f64),
        ("messages/s", |trial| trial.mean(|second| second.counts.sent as f64)),
        ("deliveries/s", Trial::deliveries),
        ("delivery p50 ms", |trial| trial.latency("delivery").p50),
        ("delivery p95 ms", |trial| trial.latency("delivery").p95),
        ("delivery p99 ms", |trial| trial.latency("delivery").p99),
        ("answer p99 ms", |trial| trial.latency("answer").p99),
        ("server cores", |trial| trial.mean(|second| second.usage.server)),
        ("server MiB", |trial| trial.mean(|second| second.usage.server_mib)),
        ("missing, duplicated, out of order", |trial| {
            (trial.counts.missing + trial.counts.doubled + trial.counts.misordered) as f64
        }),
    ];
    let [a, b] = reports;
    let mut text = format!("| | A: {} | B: {} | B/A |\n|---|---|---|---|\n", a.scenario, b.scenario);
    for (name, value) in FIGURES {
        let [a, b] = reports.each_ref().map(|report| report.representative().map_or(f64::NAN, value));
        let ratio = if a > 0.0 { format!("{:.2}", b / a) } else { "–".to_owned() };
        let _ = writeln!(text, "| {name} | {a:.2} | {b:.2} | {ratio} |");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(told: &str) -> Report {
        let second = |at| Second {
            at,
            connected: 2,
            counts: EventCounts { sent: 5, delivered: 10, ..EventCounts::default() },
            latency: Latency { count: 10, p50: 1.0, ..Latency::default() },
            answers: Latency::default(),
            usage: ResourceUsage { own: 0.1, ..ResourceUsage::default() },
        };
        let trial = Trial {
            people: 2,
            rooms: 1,
            rate: 5.0,
            passed: true,
            counts: EventCounts { sent: 10, delivered: 20, ..EventCounts::default() },
            latencies: [("delivery".to_owned(), Latency { count: 20, p99: 4.0, ..Latency::default() })]
                .into(),
            seconds: (0..2).map(second).collect(),
            busiest: Vec::new(),
            told: vec![told.to_owned()],
        };
        Report {
            program: "rookery-load".to_owned(),
            scenario: "room".to_owned(),
            about: String::new(),
            began: 0,
            conditions: BTreeMap::new(),
            warnings: trial.warnings(),
            trials: vec![trial],
            best: None,
            found: None,
        }
    }

    #[test]
    fn a_report_is_read_as_it_was_written_and_the_page_needs_no_network() {
        let (folder, report) = (tempfile::tempdir().unwrap(), report("all well"));
        let path = folder.path().join("run.html");
        report.write(&path).unwrap();
        assert_eq!(Report::read(&path.with_extension("json")).unwrap(), report);
        let page = fs::read_to_string(path).unwrap();
        assert!(!page.contains(PLACE));
        for loaded in ["src=", "href=", "@import", "url("] {
            assert!(!page.contains(loaded), "the page has {loaded}");
        }
    }

    #[test]
    fn text_from_a_server_is_escaped_in_the_page() {
        let page = page(&[&report("</script><script>alert(1)</script>")]).unwrap();
        assert!(!page.contains("<script>alert"));
        assert!(page.contains("\\u003c/script>"));
    }

    #[test]
    fn a_report_warns_of_a_saturated_client_and_of_lost_entries() {
        let mut report = report("");
        assert_eq!(report.trials[0].warnings(), [""; 0]);
        let trial = &mut report.trials[0];
        trial.seconds.iter_mut().for_each(|second| second.usage.own = 0.97);
        trial.counts.missing = 3;
        let warnings = trial.warnings().join(" ");
        assert!(
            warnings.contains("3 entries missing") && warnings.contains("its whole core in 2 of 2"),
            "{warnings}"
        );
        assert!(report.is_broken());
    }

    #[test]
    fn the_figures_of_a_search_are_a_table_with_the_best_step() {
        let mut report = report("");
        report.trials.push(report.trials[0].clone());
        report.best = Some(1);
        let text = report.text();
        assert!(
            text.contains("| people | rooms | acts/s due | messages | deliveries/s | delivery p50"),
            "{text}"
        );
        assert!(
            text.contains("| 2 | 1 | 5 | 10 | 10 | 0.00 / 0.00 / 4.00 / 0.00 | 0.00 / 0.10 / 0.00 | best |"),
            "{text}"
        );
    }

    #[test]
    fn an_overload_is_described_with_the_time_until_all_is_normal() {
        let mut trial = report("").trials.remove(0);
        let (calm, busy) = (trial.seconds[0], |p99| Latency { p99, ..Latency::default() });
        trial.seconds = [2.0, 40.0, 60.0, 9.0, 3.0]
            .map(|p99| Second { latency: busy(p99), counts: EventCounts { sent: 7, ..calm.counts }, ..calm })
            .to_vec();
        let text = trial.overload(1..3);
        assert!(text.starts_with("In 2 s of overload, 14 messages"), "{text}");
        assert!(
            text.contains("2.0 ms before and 60.0 ms then. Answers were back to normal within 1 s."),
            "{text}"
        );
        assert!(text.ends_with("Deliveries were back to normal within 2 s."), "{text}");
        trial.seconds.truncate(4);
        assert!(trial.overload(1..3).ends_with("Deliveries were not back to normal by the end."));
    }

    #[test]
    fn two_reports_are_compared_by_their_ratio() {
        let (a, mut b) = (report(""), report(""));
        b.trials[0].latencies.get_mut("delivery").unwrap().p99 = 6.0;
        let table = table(&[a, b]);
        assert!(table.contains("| delivery p99 ms | 4.00 | 6.00 | 1.50 |"), "{table}");
        assert!(table.contains("| missing, duplicated, out of order | 0.00 | 0.00 | – |"), "{table}");
    }
}
