/** Finds the entries that are new since this client has begun, each once: in open rooms, in `latest` frames, or else in a page of history. */
import type { Client } from "../client.js";
import type { Requests } from "../connection/requests.js";
import type { Entry, Id, Seq } from "../protocol/wire.js";
import type { Clock } from "../runtime/platform.js";
import { unseenIn } from "./roomlist.js";

/** The most entries of a `latest` frame. No more are kept for a room, and no more are requested. */
const MOST_ENTRIES = 100;
/** Interval between two requests for pages: five a second are far below the server's limit. */
const PAGE_EVERY_MS = 200;

/** See the top of this file. */
export class NewEntries {
  /** For each known room, the entry after which entries are new. */
  readonly positions = new Map<Id, Seq>();
  /** The entries of `latest` frames, until the list has the head that announces them. */
  #latest = new Map<Id, Entry[]>();
  /** The rooms for which a page has to be requested. */
  #wanted = new Set<Id>();

  /** `onentries`: with whether entries before these were missed. */
  constructor(
    private readonly clock: Clock,
    private readonly client: Client,
    private readonly requests: Requests,
    private readonly onentries: (room: Id, entries: Entry[], hasGap: boolean) => void,
  ) {
    const { connection, timelines, people } = client;
    connection.on("down", () => {
      this.#latest.clear();
      this.#wanted.clear();
    });
    connection.on("frame", (frame) => {
      if (frame.type !== "latest") return;
      const first = frame.entries[0]?.seq ?? 0;
      const waiting = this.#latest.get(frame.room) ?? [];
      const before = (waiting.at(-1)?.seq ?? 0) >= first - 1 ? waiting.filter(({ seq }) => seq < first) : [];
      this.#latest.set(frame.room, [...before, ...frame.entries].slice(-MOST_ENTRIES));
    });
    timelines.on("entries", ({ room, entries }) => people.blocked.whenCurrent(() => this.#add(room, entries)));
  }

  /** In a room that was not known, nothing up to `seq` is new. */
  begin(room: Id, seq: Seq): void {
    if (!this.positions.has(room)) this.positions.set(room, seq);
  }

  /** The oldest entry of `latest` that waits. */
  first(room: Id): Seq | undefined {
    return this.#latest.get(room)?.[0]?.seq;
  }

  /** The list has a new head of a room. `isListed`: also its last message up to that head. */
  follow(room: Id, isListed: boolean): void {
    const [listed, latest = []] = [this.client.room(room), this.#latest.get(room)];
    const position = () => this.positions.get(room) ?? 0;
    this.#latest.delete(room);
    if (!listed?.role || this.client.timelines.isOpen(room)) return;
    const first = latest[0]?.seq ?? Infinity;
    // A page would not reach further back than a full frame.
    if (first <= position() + 1 || listed.head + 1 - first >= MOST_ENTRIES) this.#add(room, latest);
    if (listed.head <= position()) return;
    const missed = isListed && unseenIn(listed, position());
    if (missed) return this.#add(room, missed, listed.head);
    if (this.#wanted.size === 0) this.clock.setTimeout(() => void this.#readPage(), PAGE_EVERY_MS);
    this.#wanted.add(room);
  }

  /** One room at a time, to stay below the server's limit. */
  async #readPage(): Promise<void> {
    const [room] = this.#wanted;
    if (room === undefined) return;
    this.#wanted.delete(room);
    if (this.#wanted.size) this.clock.setTimeout(() => void this.#readPage(), PAGE_EVERY_MS);
    const head = this.client.room(room)?.head ?? 0;
    const missing = head - (this.positions.get(room) ?? 0);
    if (missing <= 0) return;
    // Twice as many: a busy room gets more while the request is in flight.
    const page = await this.requests.history(room, undefined, Math.min(2 * missing + 10, MOST_ENTRIES)).catch(() => null);
    if (page) this.#add(room, page.entries);
    else this.onentries(room, [], true);
  }

  #add(room: Id, entries: readonly Entry[], upto = entries.at(-1)?.seq ?? 0): void {
    const position = this.positions.get(room) ?? Infinity;
    if (upto <= position) return;
    this.positions.set(room, upto);
    const fresh = entries.filter(({ seq }) => seq > position);
    this.onentries(room, fresh, fresh[0]?.seq !== position + 1);
  }
}
