/** Sends the user's read marks, and repeats them until the server has confirmed them. */
import type { Client } from "../client.js";
import { keepsReadMark } from "../protocol/bodies.js";
import type { Id, Seq, ServerFrame } from "../protocol/wire.js";
import type { Clock } from "../runtime/platform.js";
import type { Pending } from "../sending/pending.js";
import { isSaid } from "./roomlist.js";

/** A `read` frame waits so long for further messages. */
const READ_DELAY_MS = 300;
/** Least time between two rounds of `read` frames. The server stores read marks once a second. */
const READS_EVERY_MS = 1_000;

/** See the top of this file. */
export class ReadMarks {
  /** The newest mark of each room, which the server's counts may lack. */
  readonly newest = new Map<Id, Seq>();
  /** Marks that wait to be sent. */
  #waiting = new Map<Id, Seq>();
  #nextAt = 0;
  /** Marks that were sent and have no `read_mark` yet. They are retried after a reconnect or a temporary refusal. */
  #unconfirmed = new Map<Id, Seq>();
  /** The user's newest message of this connection that has certainly moved the server's read mark. */
  #written = new Map<Id, Seq>();
  #retryTimer: unknown;

  constructor(
    private readonly clock: Clock,
    private readonly client: Client,
  ) {
    client.connection.on("ready", () => this.#retry());
    client.connection.on("down", () => this.#written.clear());
    client.connection.on("frame", (frame) => this.#heard(frame));
  }

  add(room: Id, seq: Seq): void {
    this.newest.set(room, seq);
    if (seq <= (this.#written.get(room) ?? 0)) return;
    if (this.#waiting.size === 0) this.clock.setTimeout(() => this.#send(), Math.max(READ_DELAY_MS, this.#nextAt - this.clock.now()));
    this.#waiting.set(room, seq);
  }

  /**
   * The server has stored an entry of the user. A message in a durable room moves the read mark if only the user's own entries lie between
   * `seen` and it. Then no `read` up to it is needed.
   */
  acked(pending: Pending, seq: Seq): void {
    const { room, seen = 0 } = pending;
    if (this.client.room(room)?.durability !== "durable" || !isSaid(pending) || keepsReadMark(pending)) return;
    const own = this.client.timeline(room).entries.filter((entry) => entry.seq > seen && entry.seq < seq && entry.from === this.client.me);
    if (seen + own.length + 1 < seq) return;
    this.#written.set(room, Math.max(seq, this.#written.get(room) ?? 0));
    for (const marks of [this.#waiting, this.#unconfirmed]) if ((marks.get(room) ?? Infinity) <= seq) marks.delete(room);
  }

  /** Forgets the marks of one room, or of all. */
  forget(room?: Id): void {
    for (const marks of [this.newest, this.#waiting, this.#unconfirmed, this.#written]) room ? marks.delete(room) : marks.clear();
  }

  #heard(frame: ServerFrame): void {
    if (frame.type === "read_mark") {
      if (frame.seq >= (this.#unconfirmed.get(frame.room) ?? 0)) this.#unconfirmed.delete(frame.room);
    } else if (frame.type === "error" && frame.retry_after_ms && !frame.id) {
      // It may refuse a `read`, which has no `id`.
      this.clock.clearTimeout(this.#retryTimer);
      this.#retryTimer = this.clock.setTimeout(() => this.#retry(), frame.retry_after_ms);
    }
  }

  #retry(): void {
    for (const [room, seq] of this.#unconfirmed) if (this.client.room(room) && !this.#waiting.has(room)) this.#waiting.set(room, seq);
    this.#unconfirmed.clear();
    this.#send();
  }

  #send(): void {
    for (const [room, seq] of this.#waiting) {
      if (!this.client.connection.send({ type: "read", room, seq })) return;
      this.#nextAt = this.clock.now() + READS_EVERY_MS;
      this.#waiting.delete(room);
      const listed = this.client.room(room);
      // A retry must not mark newer messages as read: it stops at this head, and skips ephemeral rooms, which reuse positions.
      if (listed?.durability === "durable") this.#unconfirmed.set(room, Math.min(seq, listed.head));
    }
  }
}
