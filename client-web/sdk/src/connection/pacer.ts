/** Holds frames back so that the client keeps to the rates that `welcome` names. */
import type { Clock } from "../runtime/platform.js";
import type { ClientFrame, Rates } from "../protocol/wire.js";

/** Frames that may wait. With more, the application is sending without end: further ones are not taken. */
export const QUEUE_FRAMES = 4_096;
/** The parts of a rate and of a burst that are used: the network may deliver frames closer together than they were sent. */
const RATE_PART = 0.95;
const BURST_PART = 2 / 3;

/** The rate that a frame counts against besides `frames`. `close` must not overtake `open`. */
const KINDS: Record<string, keyof Rates> = { send: "sends", open: "opens", close: "opens", history: "history", ping: "pings" };

/** A token bucket for each rate. */
export class Buckets {
  /** When each is full again. */
  #fullAt: Partial<Record<keyof Rates, number>> = {};

  /** Takes the tokens for a frame and returns 0, or returns the milliseconds until there are all. */
  take(type: ClientFrame["type"], rates: Rates, now: number): number {
    const next = { ...this.#fullAt };
    let wait = 0;
    for (const kind of ["frames", KINDS[type] ?? "frames"] as const) {
      const { per_second, burst } = rates[kind];
      const [one, fullAt] = [1000 / (per_second || 1) / RATE_PART, Math.max(this.#fullAt[kind] ?? 0, now)];
      wait = Math.max(wait, Math.ceil(fullAt - now - one * Math.max(0, burst * BURST_PART - 1)));
      next[kind] = fullAt + one;
    }
    if (!wait) this.#fullAt = next;
    return wait;
  }
}

/** The frames of one connection. Those of one rate keep their order, and hold up no others. */
export class Pacer {
  #buckets = new Buckets();
  #frames: ClientFrame[] = [];
  #timer: unknown;

  constructor(
    private readonly clock: Clock,
    private readonly rates: Rates,
    private readonly write: (frame: ClientFrame) => void,
  ) {}

  /** Writes the frame now or later. False if too many wait. */
  send(frame: ClientFrame): boolean {
    if (this.#frames.length >= QUEUE_FRAMES) return false;
    this.#frames.push(frame);
    this.#drain();
    return true;
  }

  /** Writes nothing more by itself. */
  stop(): void {
    this.clock.clearTimeout(this.#timer);
  }

  #drain(): void {
    const now = this.clock.now();
    /** By the type of the frames that have to wait. */
    const waits: Record<string, number> = {};
    this.stop();
    this.#frames = this.#frames.filter((frame) => {
      const wait = (waits[frame.type] ||= this.#buckets.take(frame.type, this.rates, now));
      if (!wait) this.write(frame);
      return wait;
    });
    if (this.#frames.length) this.#timer = this.clock.setTimeout(() => this.#drain(), Math.min(...Object.values(waits).filter(Boolean)));
  }
}
