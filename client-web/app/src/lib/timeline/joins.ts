/** Shortens a long series of joins and leaves that a page has not counted, because its entries came live. */
import type { RoomEvent } from "./lines.js";

/** Events that stay in front of the counts, as in the server's pages. */
const LISTED = 3;
/** A series that changes more often between joins and leaves is counted. */
const MAX_TURNS = 4;

const changeOf = ({ what }: RoomEvent) =>
  what.type === "membership" && (what.change === "joined" || what.change === "left") ? what.change : null;

export function countJoins(events: readonly RoomEvent[]): RoomEvent[] {
  const series: RoomEvent[][] = [];
  for (const event of events) {
    const last = series.at(-1);
    if (last && changeOf(last[0]!) && changeOf(event)) last.push(event);
    else series.push([event]);
  }
  return series.flatMap(shortened);
}

function shortened(series: RoomEvent[]): RoomEvent[] {
  const turns = series.slice(1).filter((event, at) => changeOf(event) !== changeOf(series[at]!));
  if (turns.length <= MAX_TURNS) return series;
  const counts = new Map<string | null, RoomEvent>();
  for (const event of series.slice(LISTED)) {
    const change = changeOf(event)!;
    const count = (counts.get(change)?.count ?? 0) + (event.count ?? 1);
    counts.set(change, { ...event, what: { type: "membership", change, user: "" }, count });
  }
  return [...series.slice(0, LISTED), ...counts.values()];
}
