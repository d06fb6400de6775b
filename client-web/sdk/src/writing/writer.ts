/**
 * Writes one streamed text of a backend or bot, in as many messages as it needs. `docs/reference/streaming.md` has the protocol.
 *
 * In reading order: this file (starts, waits and takes over) · `source` (reads the iterable) · `splitter` (ends a full message) ·
 * `draft` (one unfinished message) · `additions` (the shared requests) · `attempts` (when to give up) · `bots` (the routes of bots).
 */
import { Refusal } from "../protocol/refusal.js";
import type { Seq } from "../protocol/wire.js";
import { pause } from "../runtime/retries.js";
import { byteLength } from "../sending/sendable.js";
import type { Additions } from "./additions.js";
import { Draft, type DraftRole, type Outcome } from "./draft.js";
import { Source, SourceFailure, type TextStream } from "./source.js";

/** The most messages for one text, which ends an endless iterable. The last one is then stored as `interrupted`. */
const MAX_PARTS = 20;
/** Leaves space for the number of a part. */
const MAX_ID_BYTES = 255 - `.${MAX_PARTS}`.length;
/** For how long a waiting copy leaves the next part to the writer of the previous one. */
const HEAD_START_MS = 2_000;
/** For how long an interruption is repeated. Afterwards, the server interrupts the message by itself. */
const INTERRUPT_MS = 5_000;

/** The second argument of a handler. */
export interface HandlerContext {
  /** Aborted when the text is no longer needed: a user has stopped it, another copy has written it, or the loop stops. */
  signal: AbortSignal;
}

export type Started =
  | { state: "open"; stream: string; capacity: number }
  | { state: "held"; stream: string }
  | { state: "ended"; seq?: Seq; end?: string; text?: string };
type Start = Started & { lease: string };

/** Where a text goes. */
export interface Destination {
  id: string;
  /** Starts the message `id`, which is the first part or a later one. */
  start(id: string, lease: string): Promise<Started>;
}

/** The same destination, whose requests `repeat` makes. */
export const repeating = ({ id, start }: Destination, repeat: <T>(request: () => Promise<T>) => Promise<T>): Destination => ({
  id,
  start: (id, lease) => repeat(() => start(id, lease)),
});

/** A start would open a discarded message again. */
const isDiscarded = (outcome: Outcome): boolean => outcome.state === "ended" && outcome.seq == null;

/** Writes a text that can't be produced again. Returns the position of its first message, or null if it is empty. */
export async function writeOnce(
  additions: Additions,
  to: Destination,
  text: TextStream,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<Seq | null> {
  const writer = new Writer(additions, signal, timeoutMs);
  try {
    await writer.write(to, text, false);
    return writer.seq;
  } catch (error) {
    throw error instanceof SourceFailure ? error.cause : error;
  } finally {
    await writer.interrupt();
    writer.close();
  }
}

/** Lasts through all calls of a handler for one question. */
export class Writer {
  /** The position of the first part. */
  seq: Seq | null = null;
  /** How often an iterable has thrown. */
  failures = 0;
  /** The texts of the parts that are stored as `continued`. */
  #stored: string[] = [];
  /** The message that this writer holds. */
  #held: Draft | undefined;
  /** The bytes of JSON that its text may have. */
  #capacity = 0;
  #call = new AbortController();
  #abort = (): void => this.#call.abort();

  constructor(
    private readonly additions: Additions,
    private readonly signal?: AbortSignal,
    private readonly patienceMs = Infinity,
  ) {
    signal?.addEventListener("abort", this.#abort);
  }

  /** The argument for the next call of the handler. */
  newContext(): HandlerContext {
    this.#call = new AbortController();
    return { signal: this.#call.signal };
  }

  /** Returns true when the last message has ended, or false if `canRestart` and the text is needed again from its beginning. */
  async write(to: Destination, text: TextStream, canRestart = true): Promise<boolean> {
    const source = new Source(text, this.#abort);
    try {
      if (byteLength(to.id) > MAX_ID_BYTES) throw new TypeError(`the id of a streamed message has at most ${MAX_ID_BYTES} bytes`);
      return await this.#writeParts(to, await this.#start(to), source, canRestart);
    } catch (error) {
      if (error instanceof SourceFailure) this.failures++;
      throw error;
    } finally {
      source.close();
    }
  }

  /** Ends the message that a failure has left unfinished, with `lastWords` if they fit. Returns false if there is no such message. */
  async interrupt(lastWords = ""): Promise<boolean> {
    const draft = this.#held;
    if (!draft) return false;
    this.#held = undefined;
    const ending = draft.text.trim() ? `\n\n${lastWords}` : lastWords;
    if (lastWords && byteLength(JSON.stringify(draft.text + ending)) <= this.#capacity) draft.append(ending);
    draft.patienceMs = INTERRUPT_MS;
    draft.finish("interrupted");
    await this.additions.carry(draft).catch(() => {});
    return true;
  }

  close(): void {
    this.signal?.removeEventListener("abort", this.#abort);
  }

  async #start(to: Destination): Promise<Start> {
    this.signal?.throwIfAborted();
    // With a new lease, a handler that has failed before its first word would wait for its own old lease to expire.
    const lease = this.#held?.text === "" ? this.#held.lease : this.additions.link.newLease();
    const started = await (this.#stored.length ? this.#startNextPart(to, lease) : to.start(to.id, lease));
    this.#held = undefined;
    return { ...started, lease };
  }

  /** Waits for slow mode beyond the timeout of a call, because the rest of the text would be lost. */
  async #startNextPart(to: Destination, lease: string): Promise<Started> {
    for (;;) {
      try {
        return await to.start(`${to.id}.${this.#stored.length + 1}`, lease);
      } catch (error) {
        if (!(error instanceof Refusal && error.code === "rate_limited" && error.retryAfterMs)) throw error;
        await pause(this.additions.link.clock, error.retryAfterMs, this.signal);
      }
    }
  }

  async #writeParts(to: Destination, first: Start, source: Source, canRestart: boolean): Promise<boolean> {
    let draft: Draft | undefined;
    for (let start = first; ; start = await this.#start(to)) {
      if (start.state === "ended") {
        this.seq ??= start.seq ?? null;
        if (start.end !== "continued") return true;
        await this.#follow(start.text ?? "", draft, source);
      } else if (start.state === "held") {
        if (source.isStarted) source.close();
        draft = this.#draft(start, canRestart || !source.isClosed ? "successor" : "observer");
        if (isDiscarded(await this.additions.carry(draft, this.signal))) return true;
      } else {
        draft = this.#held = this.#draft(start, "writer");
        this.#capacity = start.capacity;
        if (source.isClosed) return !canRestart;
        if (await this.#fill(draft, source, start.capacity)) return true;
      }
    }
  }

  #draft({ stream, lease }: { stream: string; lease: string }, role: DraftRole): Draft {
    return new Draft(stream, lease, role, this.patienceMs, this.additions.link.clock.now());
  }

  /** Moves on to the part after a stored one. */
  async #follow(stored: string, draft: Draft | undefined, source: Source): Promise<void> {
    this.#stored.push(stored);
    if (!draft || (draft.end === "continued" && draft.text === stored)) return;
    if (source.isStarted) source.close();
    await pause(this.additions.link.clock, HEAD_START_MS, this.signal);
  }

  /** Returns whether the text is known to have ended. Otherwise, the next start tells how it continues. */
  async #fill(draft: Draft, source: Source, capacity: number): Promise<boolean> {
    this.signal?.throwIfAborted();
    const carried = this.additions.carry(draft, this.signal);
    const { carrier } = draft;
    const whenFull = this.#stored.length + 1 < MAX_PARTS ? "continued" : "interrupted";
    source.fill(draft, capacity, this.#stored, whenFull).catch((error: unknown) => carrier?.reject(error));
    const outcome = await carried;
    this.#held = undefined;
    if (outcome.state !== "ended" || draft.end !== "continued") source.close();
    if (outcome.state !== "ended") return false;
    if (draft.end === "interrupted") throw new Refusal("too_large", `the text was cut off after ${MAX_PARTS} messages`, 0);
    if (isDiscarded(outcome) && draft.text.trim())
      throw new Refusal("not_found", "the message was discarded: its author can't send in this room", 0);
    this.seq ??= outcome.seq ?? null;
    return isDiscarded(outcome) || (draft.end !== "continued" && draft.isLeased(this.additions.link.clock.now()));
  }
}
