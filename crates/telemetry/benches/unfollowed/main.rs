//! `cargo bench --package rookery-telemetry`: the cost of tracing for an unsampled message, in CPU time, so that other
//! processes on the machine matter little.

use std::{hint::black_box, time::Instant};

use rookery_telemetry::Tracer;

mod message;

const MESSAGES: u64 = 5_000_000;
const ROUNDS: usize = 5;

#[expect(clippy::print_stdout, reason = "the result")]
fn main() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.expect("a runtime starts");
    let _within = runtime.enter();
    let (on, off, received) = (message::tracer(), Tracer::off(), Instant::now());
    let nanoseconds = |tracer: &Tracer| {
        let before = on_processor();
        for _ in 0..MESSAGES {
            black_box(message::message(black_box(tracer), received));
        }
        (on_processor() - before) as f64 / MESSAGES as f64
    };
    println!("| round | ns per message with a collector | without |\n|---|---|---|");
    for round in 1..=ROUNDS {
        let (with, without) = (nanoseconds(&on), nanoseconds(&off));
        println!("| {round} | {with:.1} | {without:.1} |");
    }
}

/// CPU time of this thread in nanoseconds.
fn on_processor() -> u64 {
    let spent = std::fs::read_to_string("/proc/thread-self/schedstat").expect("Linux tells it");
    let first = spent.split(' ').next().and_then(|number| number.parse().ok());
    first.expect("the first number is the time that the thread has run")
}
