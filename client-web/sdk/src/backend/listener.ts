/**
 * Follows the feed from a cursor that the server stores. The cursor moves only after a batch is handled, so no event is missed. A room
 * stores one answer for each event, so handling a batch again does no harm.
 */
import { backoff } from "../connection/backoff.js";
import { Refusal } from "../protocol/refusal.js";
import { isTemporary, pause, type Abortable, type BackendPlatform } from "./transport.js";
import type { Answer, BackendEvent, EventBatch } from "./types.js";

/** The longest time for which the server holds a request for the feed. */
const WAIT_S = 25;

type HandlerResult = Answer | false | null | void;
/** Returns the answer, or nothing. If it throws, it is called again until it succeeds; later events wait. */
export type EventHandler = (event: BackendEvent) => HandlerResult | Promise<HandlerResult>;

/** A failure that does not stop `listen`. */
export interface ListenProblem {
  /** `skipped`: an answer was refused permanently, or events are missing (the code `missing`). */
  outcome: "retrying" | "skipped";
  error: unknown;
  event?: BackendEvent | undefined;
}

export interface ListenOptions {
  /** The name of the stored cursor. Each loop with another purpose needs its own, of at most 20. Default: `default`. */
  name?: string;
  /** Default: `console.error`. */
  onProblem?(problem: ListenProblem): void;
  /** Stops the loop without an error, when a running handler has returned. The next start may repeat the events of the last batch. */
  signal?: AbortSignal;
}

/** The part of `Backend` that this file uses. */
interface Feed {
  readFeed(after: string | null, options: Abortable & { wait: number }): Promise<EventBatch>;
  getCursor(name: string, options: Abortable): Promise<string | null>;
  putCursor(name: string, cursor: string, options: Abortable): Promise<void>;
  answer(event: BackendEvent, answer: Answer, options: Abortable): Promise<unknown>;
}

/** Handlers in JavaScript may return anything by accident, such as the result of their last call. */
const isAnswer = (result: HandlerResult): result is Answer => !!result && (typeof result === "string" || typeof result.text === "string");

/** What the server would refuse for every event stops the loop instead, which loses no answer. The code `other` comes from a proxy. */
function isAboutAnswer(error: unknown): boolean {
  // The answer has an invalid id, or is not JSON.
  if (!(error instanceof Refusal)) return error instanceof TypeError;
  if (error.code === "forbidden") return !error.message.includes("lacks the scope");
  return error.status === 413 || (error.status !== 401 && error.code !== "other");
}

/** See the top of this file. */
export class Listener {
  constructor(
    private readonly platform: BackendPlatform, private readonly feed: Feed, private readonly handler: EventHandler, private readonly options: ListenOptions,
  ) {}

  async run(): Promise<void> {
    const { feed, options: { name = "default", signal } } = this;
    try {
      let after = await this.#repeat(() => feed.getCursor(name, { signal }));
      for (;;) {
        const { events, cursor, gap } = await this.#repeat(() => feed.readFeed(after, { wait: WAIT_S, signal }));
        if (gap) this.#report("skipped", new Refusal("missing", "events have expired, or the server was restored from a backup", 0));
        for (const event of events) await this.#handle(event);
        if (cursor !== after) await this.#repeat(() => feed.putCursor(name, cursor, { signal }));
        after = cursor;
      }
    } catch (error) {
      if (!signal?.aborted) throw error;
    }
  }

  async #handle(event: BackendEvent): Promise<void> {
    // A handler would answer its own answers.
    if (event.system && event.type !== "unread") return;
    const result = await this.#repeat(async () => this.handler(event), event, () => true);
    if (!isAnswer(result)) return;
    try {
      await this.#repeat(() => this.feed.answer(event, result, { signal: this.options.signal }), event);
    } catch (error) {
      if (this.options.signal?.aborted || !isAboutAnswer(error)) throw error;
      this.#report("skipped", error, event);
    }
  }

  async #repeat<T>(work: () => Promise<T>, event?: BackendEvent, mayRetry: (error: unknown) => boolean = isTemporary): Promise<T> {
    const { platform: { clock, random }, options: { signal } } = this;
    for (let attempt = 0; ; attempt++) {
      signal?.throwIfAborted();
      try {
        return await work();
      } catch (error) {
        if (signal?.aborted || !mayRetry(error)) throw error;
        this.#report("retrying", error, event);
        await pause(clock, ((error instanceof Refusal && error.retryAfterMs) || 0) + backoff(attempt, random), signal);
      }
    }
  }

  #report(outcome: ListenProblem["outcome"], error: unknown, event?: BackendEvent): void {
    if (this.options.onProblem) this.options.onProblem({ outcome, error, event });
    // Without the event, which has a user's words.
    else console.error(`Rookery: ${outcome}${event ? ` event ${event.id}` : ""}:`, error);
  }
}
