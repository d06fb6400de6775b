//! Benchmarks for developers of the server. Each starts its [targets](crate::target), describes its [`clients`], and prints a table.
//!
//! | module | commands |
//! |---|---|
//! | [`deliveries`] | `fanout`, `saturate` |
//! | [`web_chat`], with a [`community`] | `web-chat` |
//! | [`paired`] | `guard`, `telemetry` |
//! | [`connections`] | `idle`, `reconnect` |
//! | [`stopped_reader`] | `stopped` |
//! | [`sends`] and [`tail`], compared with the [`disk`] alone | `sends`, `tail` |
//! | [`streamed`] | `streamed` |
//! | [`reads`] | `history`, `many-rooms` |
//! | [`interference`] | `sign-ins`, `pictures`, `indexing` |
//! | [`growth`] and [`scale`], on several [`nodes`] | `growth`, `scale` |
//! | [`peer_comparison`], as a [`comparison_table`] | `peers` |
//! | [`rivals`], at their [`highest_rate`] | `rivals` |

mod clients;
mod community;
mod comparison_table;
pub(crate) mod connections;
pub(crate) mod deliveries;
mod disk;
pub(crate) mod growth;
mod highest_rate;
pub(crate) mod interference;
mod nodes;
pub(crate) mod paired;
pub(crate) mod peer_comparison;
pub(crate) mod reads;
pub(crate) mod rivals;
pub(crate) mod scale;
pub(crate) mod sends;
pub(crate) mod stopped_reader;
pub(crate) mod streamed;
pub(crate) mod tail;
pub(crate) mod web_chat;

use anyhow::Result;
use protocol::entry::Durability;

use crate::{peers::baseline, print, server::Build, target::Target};

/// The baseline, and then each build with ephemeral and with durable rooms in one running server.
async fn baseline_and(builds: &[Build], people: usize) -> Result<Vec<Target>> {
    let mut targets = vec![baseline::target(people)];
    for build in builds {
        let target = Target::rookery(build, people).await?;
        targets.push(target.clone().with_rooms(Durability::Ephemeral).await?);
        targets.push(target.with_rooms(Durability::Durable).await?);
    }
    Ok(targets)
}

/// Prints the title and the head of a Markdown table.
fn print_head(title: &str, columns: &str) {
    print(&format!("\n{title}\n\n{columns}\n|{}", "---|".repeat(columns.matches('|').count() - 1)));
}

/// The middle value, or the mean of the two in the middle.
fn median<T>(items: impl IntoIterator<Item = T>, value: impl Fn(T) -> f64) -> f64 {
    let mut values: Vec<f64> = items.into_iter().map(value).collect();
    values.sort_by(f64::total_cmp);
    match values.len() {
        0 => f64::NAN,
        count if count % 2 == 1 => values[count / 2],
        count => f64::midpoint(values[count / 2 - 1], values[count / 2]),
    }
}

/// The lowest and the highest value.
fn range<T>(items: impl IntoIterator<Item = T>, value: impl Fn(T) -> f64) -> (f64, f64) {
    items.into_iter().map(value).fold((f64::MAX, 0.0), |(low, high), value| (low.min(value), high.max(value)))
}

#[cfg(test)]
mod tests {
    use super::median;

    #[test]
    fn a_median_is_in_the_middle() {
        assert_eq!(median([3.0, 1.0, 2.0], |value| value), 2.0);
        assert_eq!(median([4.0, 1.0, 2.0, 3.0], |value| value), 2.5);
    }
}
