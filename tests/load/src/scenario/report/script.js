// Draws one report, or two side by side. Everything is text or a plot: nothing of the data becomes markup.
"use strict";

const reports = JSON.parse(document.getElementById("data").textContent);
const main = document.querySelector("main");

const make = (tag, className, ...children) => {
  const element = document.createElement(tag);
  if (className) element.className = className;
  element.append(...children.filter((child) => child !== null));
  return element;
};

const number = (value, digits = 0) =>
  value.toLocaleString("en", { minimumFractionDigits: digits, maximumFractionDigits: digits });
const millis = (value) => number(value, value < 10 ? 2 : value < 100 ? 1 : 0);
const mean = (values) => values.reduce((sum, value) => sum + value, 0) / Math.max(values.length, 1);

/** The trial that stands for a report: of a search, the highest that passed. */
const chief = (report) => report.trials[report.best ?? 0];

// Figures.

const figures = [
  ["Users", (trial) => number(trial.people)],
  ["Messages a second", (trial) => number(mean(trial.seconds.map((second) => second.counts.sent)), 1)],
  ["Deliveries a second", (trial) => number(mean(trial.seconds.map((second) => second.counts.delivered)))],
  ["Delivery, p50", (trial) => span(trial, "delivery", "p50"), "ms"],
  ["Delivery, p99", (trial) => span(trial, "delivery", "p99"), "ms"],
  ["Server, cores", (trial) => number(mean(trial.seconds.map((second) => second.usage.server)), 2)],
];

const span = (trial, name, share) => (trial.latencies[name] ? millis(trial.latencies[name][share]) : "–");

const tiles = (report) =>
  make("div", "tiles", ...figures.map(([name, value, unit]) =>
    make("div", "card tile", make("span", "quiet small", name),
      make("b", "", value(chief(report)), unit ? make("small", "", ` ${unit}`) : null))));

const table = (head, rows) => {
  const cell = (tag) => (value) => {
    const [text, className] = Array.isArray(value) ? value : [value, ""];
    return make(tag, className, String(text));
  };
  return make("div", "wide", make("table", "",
    make("thead", "", make("tr", "", ...head.map(cell("th")))),
    make("tbody", "", ...rows.map((row) => make("tr", "", ...row.map(cell("td")))))));
};

const fault = (count) => [number(count), count > 0 ? "bad" : ""];

const latencies = (report) =>
  table(["ms", "p50", "p90", "p95", "p99", "p99.9", "longest", "of"],
    Object.entries(chief(report).latencies).map(([name, at]) =>
      [name, ...[at.p50, at.p90, at.p95, at.p99, at.p999, at.max].map(millis), number(at.count)]));

const rooms = (report) =>
  table(["room", "members", "messages", "deliveries", "caught up", "missing", "duplicated", "out of order"],
    chief(report).busiest.map(({ room, members, counts }) =>
      [number(room), number(members), number(counts.sent), number(counts.delivered), number(counts.caught_up),
        fault(counts.missing), fault(counts.doubled), fault(counts.misordered)]));

const steps = (report) =>
  table(["users", "actions/s", "deliveries/s", "p50 ms", "p95 ms", "p99 ms", "server", "own", "missing", "passed"],
    report.trials.map((trial) => {
      const cores = (who) => number(mean(trial.seconds.map((second) => second.usage[who])), 2);
      return [number(trial.people), number(trial.rate),
        number(mean(trial.seconds.map((second) => second.counts.delivered))),
        ...["p50", "p95", "p99"].map((share) => span(trial, "delivery", share)),
        cores("server"), cores("own"), fault(trial.counts.missing), trial.passed ? "yes" : "no"];
    }));

// Plots.

/** A colour that follows the theme, as the canvas wants it. */
const resolved = (name) => {
  const probe = make("i", "");
  probe.style.color = `var(${name})`;
  document.body.append(probe);
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
};

/** Trials one after the other, with a hole between them. */
const overTime = (report, lines) => {
  const columns = [[], ...lines.map(() => [])];
  let begin = 0;
  for (const trial of report.trials) {
    for (const second of trial.seconds) {
      columns[0].push(begin + second.at + 1);
      lines.forEach(([, value], line) => columns[line + 1].push(value(second)));
    }
    begin += trial.seconds.length + 1;
    columns[0].push(begin);
    lines.forEach((_, line) => columns[line + 1].push(null));
  }
  return columns;
};

const short = (value) =>
  value >= 1e6 ? `${value / 1e6}M` : value >= 1e4 ? `${value / 1e3}k` : String(+value.toPrecision(6));

const plots = [
  ["Latency of deliveries", "ms, from the time a message was due; each point is one second", [
    ["p50", (second) => second.latency.p50 || null],
    ["p95", (second) => second.latency.p95 || null],
    ["p99", (second) => second.latency.p99 || null],
    ["longest", (second) => second.latency.max || null],
  ], "log"],
  ["Deliveries", "a second, live and after catching up", [
    ["live", (second) => second.counts.delivered],
    ["caught up", (second) => second.counts.caught_up],
  ]],
  ["Messages", "a second", [
    ["sent", (second) => second.counts.sent],
    ["acknowledged", (second) => second.counts.answered],
    ["refused", (second) => second.counts.refused],
  ]],
  ["CPU", "cores; this program has one, and causes latency itself when that is busy", [
    ["server", (second) => second.usage.server],
    ["this program", (second) => second.usage.own],
    ["other processes", (second) => second.usage.others],
  ]],
  ["Memory of the server", "MiB, resident", [["server", (second) => second.usage.server_mib]]],
  ["Connections", "with all their rooms open", [["connected", (second) => second.connected]]],
  ["Faults", "entries a second; there should be none", [
    ["missing", (second) => second.counts.missing],
    ["duplicated", (second) => second.counts.doubled],
    ["out of order", (second) => second.counts.misordered],
    ["errors", (second) => second.counts.errors],
  ]],
];

const strokes = ["--line-1", "--line-2", "--line-3", "--line-4"];

/** The same range for all reports, so that they can be compared by eye. */
const range = (tables, isLog) => {
  const values = tables.flatMap((columns) => columns.slice(1).flat()).filter((value) => value !== null);
  const most = values.reduce((most, value) => Math.max(most, value), 0);
  if (!isLog) return [0, most > 0 ? most * 1.05 : 1];
  const least = values.reduce((least, value) => Math.min(least, value), most || 1);
  return [10 ** Math.floor(Math.log10(least)), 10 ** Math.ceil(Math.log10(Math.max(most, least * 2)))];
};

const axis = (values) => ({
  stroke: resolved("--quiet"),
  font: "12px system-ui, sans-serif",
  grid: { stroke: resolved("--edge"), width: 1 },
  ticks: { show: false },
  ...values,
});

const draw = (place, columns, lines, isLog, bounds) => {
  const options = {
    width: place.clientWidth,
    height: 200,
    cursor: { sync: { key: "all" }, y: false },
    scales: { x: { time: false }, y: { distr: isLog ? 3 : 1, range: () => bounds } },
    axes: [
      axis({ values: (_, ticks) => ticks.map((tick) => `${tick} s`) }),
      axis({ size: 56, values: (_, ticks) => ticks.map((tick) => (tick === null ? "" : short(tick))) }),
    ],
    series: [
      { label: "second", value: (_, value) => value ?? "–" },
      ...lines.map(([label], line) => ({
        label,
        stroke: resolved(strokes[line]),
        width: 1.75,
        points: { show: columns[0].length < 4 },
        value: (_, value) => (value === null ? "–" : number(value, value < 100 && value % 1 ? 2 : 0)),
      })),
    ],
  };
  return new uPlot(options, columns, place);
};

const figure = ([title, unit, lines, scale]) => {
  const tables = reports.map((report) => overTime(report, lines));
  const cards = reports.map((report, index) => {
    const place = make("div", "");
    const name = reports.length > 1 ? `${title} · ${"AB"[index]}` : title;
    return [place, make("div", "card", make("h2", "", name), make("p", "quiet small", unit), place)];
  });
  const bounds = range(tables, scale === "log");
  cards.forEach(([place], index) => drawings.push(() => draw(place, tables[index], lines, scale === "log", bounds)));
  return cards.map(([, card]) => card);
};

/** How to draw each plot, and those that are there. */
const drawings = [];
let drawn = [];

const drawAll = () => {
  drawn.forEach((plot) => plot.destroy());
  drawn = drawings.map((drawing) => drawing());
};

// The page.

const isBroken = ({ counts }) => counts.missing + counts.doubled + counts.misordered > 0;

const verdict = (report) => {
  const broken = report.trials.filter(isBroken).length;
  const text = broken === 0
    ? "Nothing was lost, duplicated or out of order."
    : "Entries are missing, duplicated or out of order.";
  return make("p", broken ? "verdict bad" : "verdict", text);
};

const head = (report, index) =>
  make("div", "",
    make("h1", "", reports.length > 1 ? `${"AB"[index]}: ${report.scenario}` : `Load report: ${report.scenario}`),
    make("p", "", report.about),
    make("p", "quiet small", `${new Date(report.began).toLocaleString()} · ${report.program}`),
    verdict(report),
    report.found ? make("p", "found", report.found) : null,
    ...report.warnings.map((warning) => make("p", "note", warning)),
    tiles(report));

const beside = (title, content) =>
  make("section", "side", ...reports.map((report) =>
    make("div", "card", make("h2", "", title), content(report))));

const conditions = (report) =>
  make("dl", "", ...Object.entries(report.conditions).flatMap(([name, value]) =>
    [make("dt", "", name), make("dd", "", value)]));

const told = (report) => {
  const all = report.trials.flatMap((trial) => trial.told);
  return all.length ? make("ul", "", ...all.map((what) => make("li", "", what))) : make("p", "quiet", "None.");
};

document.title = `Load report: ${reports.map((report) => report.scenario).join(", ")}`;
main.replaceChildren(
  make("div", "side", ...reports.map(head)),
  ...(reports.some((report) => report.trials.length > 1) ? [beside("Steps", steps)] : []),
  ...(reports.length > 1
    ? plots.map((plot) => make("section", "side", ...figure(plot)))
    : [make("section", "side first-wide", ...plots.flatMap(figure))]),
  beside("Latencies", latencies),
  beside("Busiest rooms", rooms),
  beside("Conditions", conditions),
  beside("First errors", told),
);
drawAll();
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawAll);
let waiting = 0;
addEventListener("resize", () => {
  clearTimeout(waiting);
  waiting = setTimeout(drawAll, 100);
});
