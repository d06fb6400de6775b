/** Sends the additions to all unfinished messages of a client in shared requests, so that their number does not count towards a rate limit. */
import { Refusal } from "../protocol/refusal.js";
import { within } from "../runtime/deadline.js";
import type { Clock } from "../runtime/platform.js";
import { isTemporary, pause } from "../runtime/retries.js";
import { byteLength } from "../sending/sendable.js";
import { RETRY_MS, type Addition, type AdditionResult, type Draft, type Outcome } from "./draft.js";

/** The server's limits for one request. Other additions go first in the next request. */
const [MAX_ADDITIONS, MAX_BYTES] = [256, 64 * 1024];
/** Leaves time for several attempts within a lease. */
const TIMEOUT_MS = 2_000;

/** What differs between backends and bots. */
export interface Link {
  clock: Clock;
  /** The least time from one request of a lane to its next. */
  intervalMs: number;
  newLease(): string;
  /** Makes one attempt. */
  post(body: { additions: Addition[] }, signal: AbortSignal): Promise<{ results: AdditionResult[] }>;
}

export class Additions {
  /** Ends have their own requests, because they wait for the database. */
  #lanes: Lane[];

  constructor(readonly link: Link) {
    this.#lanes = (["nextText", "nextEnd"] as const).map((next) => new Lane(link, next));
  }

  /** Sends a draft's additions until it has an outcome. */
  async carry(draft: Draft, signal?: AbortSignal): Promise<Outcome> {
    signal?.throwIfAborted();
    const abort = () => draft.carrier?.reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    try {
      return await new Promise((resolve, reject) => {
        draft.carrier = { resolve, reject, wake: () => this.#lanes.forEach((lane) => lane.wake(draft)) };
        for (const lane of this.#lanes) lane.add(draft);
      });
    } finally {
      draft.carrier = undefined;
      for (const lane of this.#lanes) lane.delete(draft);
      signal?.removeEventListener("abort", abort);
    }
  }
}

/** Makes one request at a time. */
class Lane {
  /** The draft that has waited longest is first. */
  #drafts = new Set<Draft>();
  #isBusy = false;
  #timer: unknown;

  constructor(
    private readonly link: Link,
    private readonly next: "nextText" | "nextEnd",
  ) {}

  add(draft: Draft): void {
    this.#drafts.add(draft);
    if (!this.#isBusy) void this.#run();
  }

  delete(draft: Draft): void {
    this.#drafts.delete(draft);
    if (!this.#drafts.size) this.link.clock.clearTimeout(this.#timer);
  }

  wake(draft: Draft): void {
    if (!this.#isBusy && draft[this.next](this.link.clock.now())) void this.#run();
  }

  async #run(): Promise<void> {
    const { clock, intervalMs } = this.link;
    clock.clearTimeout(this.#timer);
    this.#isBusy = true;
    for (let batch = this.#take(); batch.size; batch = this.#take()) await Promise.all([this.#send(batch), pause(clock, intervalMs)]);
    this.#isBusy = false;
    if (this.#drafts.size) this.#timer = clock.setTimeout(() => void this.#run(), intervalMs);
  }

  #take(): Map<Draft, Addition> {
    const [batch, streams, now] = [new Map<Draft, Addition>(), new Set<string>(), this.link.clock.now()];
    let bytes = '{"additions":[]}'.length;
    for (const draft of [...this.#drafts]) {
      // Two calls may write the same message, and a request may name it only once.
      const addition = !streams.has(draft.stream) && draft[this.next](now);
      if (!addition) continue;
      bytes += byteLength(JSON.stringify(addition)) + 1;
      if (bytes > MAX_BYTES || batch.size === MAX_ADDITIONS) break;
      batch.set(draft, addition);
      streams.add(draft.stream);
      this.#drafts.delete(draft);
      this.#drafts.add(draft);
    }
    return batch;
  }

  async #send(batch: Map<Draft, Addition>): Promise<void> {
    const { clock, post } = this.link;
    try {
      const { results } = await within(clock, TIMEOUT_MS, (signal) => post({ additions: [...batch.values()] }, signal));
      [...batch].forEach(([draft, addition], at) => draft.receive(addition, results[at]!, clock.now()));
      // An end may be due now.
      for (const draft of batch.keys()) draft.carrier?.wake();
    } catch (cause) {
      const error =
        cause instanceof Refusal ? cause : Object.assign(new Refusal("unreachable", "the server has not responded", 0), { cause });
      for (const draft of batch.keys()) draft.fail(error, isTemporary(error), clock.now());
      await pause(clock, error.retryAfterMs ?? RETRY_MS);
    }
  }
}
