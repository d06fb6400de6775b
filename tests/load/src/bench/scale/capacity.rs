//! The table of the loads that clusters carry.

use crate::{
    bench::{
        highest_rate::{RateOptions, Step},
        median, print_head, range,
    },
    print,
};

/// The highest load of one cluster.
pub(super) struct Capacity {
    pub(super) servers: usize,
    /// `None` if no rate was within the limit.
    pub(super) rounds: Vec<Option<Step>>,
}

impl Capacity {
    /// The rate at which the search begins for a larger cluster.
    pub(super) fn guess_for(&self, servers: usize) -> Option<f64> {
        let rate = median(self.rounds.iter().flatten(), Step::rate);
        rate.is_finite().then(|| rate * (servers as f64 / self.servers as f64).sqrt())
    }
}

pub(super) fn print_title(people: u32, share: u32, search: &RateOptions) {
    print_head(
        &format!(
            "{people} users of the web client, {share} % of a core for each server: {search}; medians (lowest to highest)"
        ),
        "| load | servers | deliveries/s | ratio | messages/s | µs CPU of all per message | p95 ms | cores: servers, clients, database and others |",
    );
}

/// Ratios are relative to the first cluster.
pub(super) fn print_rows(load: &str, capacities: &[Capacity]) {
    let deliveries = |best: &Option<Step>| best.map_or(0.0, |step| step.measured.per_second());
    let shown = |value: f64, digits: usize| {
        if value.is_finite() { format!("{value:.digits$}") } else { "–".to_owned() }
    };
    for Capacity { servers, rounds } in capacities {
        let (middle, (low, high)) = (median(rounds, deliveries), range(rounds, deliveries));
        let of_best = |value: fn(&Step) -> f64, digits| shown(median(rounds.iter().flatten(), value), digits);
        print(&format!(
            "| {load} | {servers} | {middle:.0} ({low:.0} to {high:.0}) | {} | {} | {} | {} | {}, {}, {} |",
            shown(middle / median(&capacities[0].rounds, deliveries), 1),
            of_best(Step::rate, 0),
            of_best(Step::cpu_us, 0),
            of_best(|step| step.measured.latency.p95, 0),
            of_best(|step| step.measured.cpu.server, 2),
            of_best(|step| step.measured.cpu.own, 2),
            of_best(|step| step.measured.cpu.others, 2),
        ));
    }
}
