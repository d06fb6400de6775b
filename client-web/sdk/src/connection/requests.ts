/** Requests over the WebSocket: each has an `id`, which the answer repeats. */
import type { Connection } from "./connection.js";
import { defined } from "../runtime/defined.js";
import type { Clock } from "../runtime/platform.js";
import { Refusal } from "../protocol/refusal.js";
import { TRANSIENT_CODES, type ClientFrame, type HistoryFrom, type Id, type PageOfLog, type ServerFrame } from "../protocol/wire.js";

/** Attempts to read a page when the server is overloaded. */
const ATTEMPTS = 5;
/** Wait before the next attempt, if the server does not say how long. */
const AGAIN_MS = 1_000;
/** Longest wait for an answer. The connection itself is checked by pings. */
const ANSWER_MS = 30_000;

type Numbered = Extract<ClientFrame, { id: number }>;
interface Waiting {
  resolve(frame: ServerFrame): void;
  reject(error: Refusal): void;
  timer: unknown;
}

/** See the top of this file. */
export class Requests {
  #waiting = new Map<number, Waiting>();

  constructor(
    private readonly clock: Clock,
    private readonly connection: Connection,
  ) {
    connection.on("down", () => this.#abandon());
  }

  /** Sends a request and waits for the answer. Rejects when the server refuses it, does not answer, or the connection ends. */
  ask(make: (id: number) => Numbered): Promise<ServerFrame> {
    const id = this.connection.nextId();
    return new Promise((resolve, reject) => {
      const late = () => this.#reject(id, new Refusal("unavailable", "no answer in time", 0));
      this.#waiting.set(id, { resolve, reject, timer: this.clock.setTimeout(late, ANSWER_MS) });
      if (!this.connection.send(make(id))) this.#reject(id, new Refusal("unreachable", "not connected", 0));
    });
  }

  /** Reads a page of a room's log. Waits and tries again when the server limits the rate. */
  async history(room: Id, from?: HistoryFrom, limit?: number): Promise<PageOfLog> {
    for (let attempt = 1; ; attempt++) {
      try {
        const frame = await this.ask((id) => defined({ type: "history", id, room, from, limit }));
        if (frame.type !== "page") throw new Refusal("invalid", `a ${frame.type} answered a history request`, 0);
        return frame;
      } catch (error) {
        const again = error instanceof Refusal && TRANSIENT_CODES.has(error.code) && attempt < ATTEMPTS;
        if (!again) throw error;
        await new Promise<void>((over) => this.clock.setTimeout(over, error.retryAfterMs ?? AGAIN_MS));
      }
    }
  }

  /** Handles a frame if it is an answer. */
  heard(frame: ServerFrame): void {
    const { id } = frame as { id?: number };
    if (id === undefined) return;
    if (frame.type === "error") return this.#reject(id, new Refusal(frame.code, frame.message, 0, frame.retry_after_ms));
    this.#take(id)?.resolve(frame);
  }

  #take(id: number): Waiting | undefined {
    const waiting = this.#waiting.get(id);
    this.clock.clearTimeout(waiting?.timer);
    this.#waiting.delete(id);
    return waiting;
  }

  #reject(id: number, error: Refusal): void {
    this.#take(id)?.reject(error);
  }

  #abandon(): void {
    for (const id of this.#waiting.keys()) this.#reject(id, new Refusal("unreachable", "the connection ended", 0));
  }
}
