//! The page for people: one file without scripts or links to anything outside.

use std::{collections::BTreeMap, fmt::Write};

use super::{FaultResult, Report, measurements::Waits};
use crate::{
    check::story::seconds,
    history::{At, Operation},
};

/// Width of all drawings, in pixels.
const WIDTH: f64 = 1_100.0;
/// Space for the names of rows.
const LEFT: f64 = 110.0;
/// Height of a row of a time line.
const ROW: f64 = 18.0;
/// Height of a curve.
const CURVE: f64 = 120.0;
/// One for each server, then again from the first.
const COLOURS: [&str; 6] = ["#4269d0", "#efb118", "#3ca951", "#ff725c", "#a463f2", "#9c6b4e"];

const STYLE: &str = "\
body{font:15px/1.5 system-ui,sans-serif;max-width:1160px;margin:2em auto;padding:0 1em;color:#1b1e23;background:#fff}\
table{border-collapse:collapse;margin:1em 0}td,th{padding:.25em .8em .25em 0;text-align:left;vertical-align:top;\
border-bottom:1px solid #ddd}td.n{text-align:right;font-variant-numeric:tabular-nums}.bad{color:#b3261e;font-weight:600}\
.ok{color:#1a7f37;font-weight:600}pre{background:#f5f5f5;padding:.8em;white-space:pre-wrap}svg{display:block;\
margin:.5em 0 1.5em;font:11px system-ui,sans-serif}";

/// The whole page.
pub(super) fn page(report: &Report) -> String {
    let mut page = String::new();
    let run = &report.run;
    let class = if report.is_passed() { "ok" } else { "bad" };
    let _ = write!(
        page,
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>{verdict}: chaos run {seed}</title><style>{STYLE}</style>\
         <h1><span class=\"{class}\">{verdict}</span>: chaos run {seed}</h1>\
         <p>{version}, {time}. {acks} acks, {stored} stored entries, {delivered} deliveries, {resumed} resumed streams; rooms \
         were claimed {claims} times, and replaced owners were refused {fenced} times.</p>",
        verdict = report.verdict(),
        seed = run.seed,
        version = escape(&run.version),
        time = seconds(run.ended_at),
        acks = report.outcome.acks,
        stored = report.outcome.stored,
        delivered = report.outcome.delivered,
        resumed = report.outcome.resumed,
        claims = report.claims().count(),
        fenced = report.fenced(),
    );
    for missed in &report.measurements.missed {
        let _ = write!(page, "<p class=\"bad\">Missed deadline: {}</p>", escape(missed));
    }
    for missing in report.not_exercised() {
        let _ = write!(page, "<p class=\"bad\">Not exercised: {}</p>", escape(&missing));
    }
    for missing in &run.left_out {
        let _ = write!(page, "<p>Left out: {}</p>", escape(missing));
    }
    promises(&mut page, report);
    page.push_str("<h2>Owners of rooms and faults</h2>");
    time_line(&mut page, report);
    measurements(&mut page, report);
    fault_table(&mut page, report);
    page.push_str("</html>\n");
    page
}

fn promises(page: &mut String, report: &Report) {
    page.push_str("<h2>Promises</h2><table><tr><th>Result<th>Compared<th>Promise");
    for verdict in &report.outcome.verdicts {
        let (class, result) = match (verdict.violations, verdict.checked) {
            (0, 0) if report.run.unchecked.iter().any(|name| name == verdict.invariant.name()) => {
                ("", "not checked".to_owned())
            }
            (0, 0) => ("bad", "not exercised".to_owned()),
            (0, _) => ("ok", "holds".to_owned()),
            (broken, _) => ("bad", format!("broken {broken} times")),
        };
        let (name, promise) = (verdict.invariant.name(), verdict.invariant.promise());
        let checked = verdict.checked;
        let _ = write!(
            page,
            "<tr id=\"{name}\"><td class=\"{class}\">{result}<td class=\"n\">{checked}<td>{promise}"
        );
        for story in &verdict.stories {
            let _ = write!(page, "<pre>{}</pre>", escape(&story.to_string()));
        }
    }
    page.push_str("</table>");
}

/// A row for each room, coloured by its owner, over the bands of the faults.
fn time_line(page: &mut String, report: &Report) {
    let end = report.run.ended_at.max(1);
    let x = |at: u64| LEFT + (WIDTH - LEFT) * at as f64 / end as f64;
    let height = ROW * (report.run.rooms.len() + 2) as f64;
    let _ = write!(page, "<svg width=\"{WIDTH}\" height=\"{height}\" role=\"img\">");
    for FaultResult { kind, on, time: (began, ended), .. } in &report.faults {
        let (left, width) = (x(*began), (x(*ended) - x(*began)).max(1.0));
        let title = escape(&format!("{kind} on {on}, {} to {}", seconds(*began), seconds(*ended)));
        let _ = write!(
            page,
            "<rect x=\"{left:.1}\" y=\"0\" width=\"{width:.1}\" height=\"{height}\" fill=\"#000\" opacity=\".09\"><title>{title}</title></rect>\
             <text x=\"{left:.1}\" y=\"11\" font-size=\"8\">{}</text>",
            escape(kind)
        );
    }
    let mut servers: BTreeMap<&str, &str> = BTreeMap::new();
    for (room, info) in report.run.rooms.iter().enumerate() {
        let y = ROW * (room + 1) as f64;
        let _ = write!(page, "<text x=\"0\" y=\"{:.0}\">{}</text>", y + 13.0, escape(&info.name));
        let claims: Vec<(u64, &str, u64)> = report
            .operations
            .iter()
            .filter_map(|At(at, operation)| match operation {
                Operation::Claimed { room: of, server, epoch } if *of == room => {
                    Some((*at, server.as_str(), *epoch))
                }
                _ => None,
            })
            .collect();
        for (index, (at, server, epoch)) in claims.iter().enumerate() {
            let next = COLOURS[servers.len() % COLOURS.len()];
            let colour = *servers.entry(server).or_insert(next);
            let until = claims.get(index + 1).map_or(end, |(next, ..)| *next);
            let title = format!("{server}, epoch {epoch}, from {}", seconds(*at));
            let _ = write!(
                page,
                "<rect x=\"{:.1}\" y=\"{:.0}\" width=\"{:.1}\" height=\"{:.0}\" fill=\"{colour}\" stroke=\"#fff\" stroke-width=\".5\">\
                 <title>{title}</title></rect>",
                x(*at),
                y + 3.0,
                (x(until) - x(*at)).max(0.5),
                ROW - 5.0
            );
        }
    }
    page.push_str("</svg><p>");
    for (server, colour) in servers {
        let _ = write!(page, "<span style=\"color:{colour}\">■</span> {server} &nbsp; ");
    }
    page.push_str("</p>");
}

fn waits(page: &mut String, counted: &str, kinds: &[(String, Waits)]) {
    let _ = write!(page, "<table><tr><th>Fault<th>{counted}<th>p50<th>p99<th>Max");
    for (kind, waits) in kinds {
        let _ = write!(page, "<tr><td>{}<td class=\"n\">{}", escape(kind), waits.count);
        for ms in [waits.p50, waits.p99, waits.max] {
            let _ = write!(page, "<td class=\"n\">{ms} ms");
        }
    }
    page.push_str("</table>");
}

fn measurements(page: &mut String, report: &Report) {
    page.push_str(
        "<h2>Unavailability</h2><p>The longest time for which messages waited in a room and none was answered, for each fault and \
         room. Messages of clients without a connection don't count.</p>",
    );
    waits(page, "Rooms", &report.measurements.unavailability);
    page.push_str("<p>The same for rooms when they got another owner.</p>");
    waits(page, "Rooms", &report.measurements.moves);
    page.push_str("<p>How long after a fault rooms with waiting messages answered one.</p>");
    waits(page, "Rooms", &report.measurements.recoveries);
    page.push_str("<p>How long clients were not served whose connection a server had ended.</p>");
    waits(page, "Clients", &report.measurements.reconnects);
    let seconds = &report.measurements.seconds;
    let series = |value: fn(&super::measurements::Second) -> u64| -> Vec<(f64, f64)> {
        seconds.iter().enumerate().map(|(at, second)| (at as f64, value(second) as f64)).collect()
    };
    let latency = [("p50", series(|second| second.p50)), ("p99", series(|second| second.p99))];
    curves(page, "Latency of messages, from the time at which they were due", "ms", &latency);
    curves(page, "Acknowledged messages a second", "", &[("acks", series(|second| second.acks))]);
    let mut memory: BTreeMap<&str, Vec<(f64, f64)>> = BTreeMap::new();
    let mut cpu: BTreeMap<&str, Vec<(f64, f64)>> = BTreeMap::new();
    let mut before: BTreeMap<&str, (f64, u64)> = BTreeMap::new();
    for At(at, operation) in &report.operations {
        let Operation::Usage { process, memory_kib, cpu_ms } = operation else { continue };
        let at = *at as f64 / 1e6;
        memory.entry(process).or_default().push((at, *memory_kib as f64 / 1024.0));
        // A restarted process begins again at 0.
        if let Some((then, used)) = before.insert(process, (at, *cpu_ms)).filter(|(_, used)| used <= cpu_ms) {
            let share = (cpu_ms - used) as f64 / 10.0 / (at - then).max(0.001);
            cpu.entry(process).or_default().push((at, share));
        }
    }
    curves(page, "Memory", "MiB", &memory.into_iter().collect::<Vec<_>>());
    curves(page, "CPU", "% of a core", &cpu.into_iter().collect::<Vec<_>>());
}

/// A drawing with a line for each series of time and value.
fn curves(page: &mut String, title: &str, unit: &str, series: &[(&str, Vec<(f64, f64)>)]) {
    let points = || series.iter().flat_map(|(_, points)| points);
    let (end, top) =
        points().fold((1.0f64, 1.0f64), |(end, top), (at, value)| (end.max(*at), top.max(*value)));
    let _ = write!(page, "<h2>{title}</h2><svg width=\"{WIDTH}\" height=\"{}\" role=\"img\">", CURVE + 16.0);
    let _ = write!(page, "<text x=\"0\" y=\"12\">{top:.0} {unit}</text><text x=\"0\" y=\"{CURVE}\">0</text>");
    for (index, (_, points)) in series.iter().enumerate() {
        let _ =
            write!(page, "<polyline fill=\"none\" stroke=\"{}\" points=\"", COLOURS[index % COLOURS.len()]);
        for (at, value) in points {
            let _ = write!(
                page,
                "{:.1},{:.1} ",
                LEFT + (WIDTH - LEFT) * at / end,
                CURVE - (CURVE - 8.0) * value / top
            );
        }
        page.push_str("\"/>");
    }
    page.push_str("</svg><p>");
    for (index, (name, _)) in series.iter().enumerate() {
        let _ = write!(
            page,
            "<span style=\"color:{}\">■</span> {} &nbsp; ",
            COLOURS[index % COLOURS.len()],
            escape(name)
        );
    }
    page.push_str("</p>");
}

fn fault_table(page: &mut String, report: &Report) {
    page.push_str("<h2>Faults</h2><table><tr><th>At<th>Fault<th>On<th>Duration<th>Effect");
    for FaultResult { kind, on, time: (began, ended), proof, .. } in &report.faults {
        let effect =
            proof.as_deref().map_or("<span class=\"bad\">none: it did not fire</span>".to_owned(), escape);
        let (at, duration) = (seconds(*began), seconds(ended - began));
        let _ = write!(
            page,
            "<tr><td class=\"n\">{at}<td>{}<td>{}<td class=\"n\">{duration}<td>{effect}",
            escape(kind),
            escape(on)
        );
    }
    page.push_str("</table>");
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
