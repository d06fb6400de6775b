/**
 * Follows the feed from a cursor that the server stores. The cursor moves only after a batch is handled, so no event is missed. A room
 * stores one answer for each event, so handling a batch again does no harm.
 */
import { backoff } from "../connection/backoff.js";
import { isRoomGone, Refusal } from "../protocol/refusal.js";
import { isTemporary, pause } from "../runtime/retries.js";
import type { Seq } from "../protocol/wire.js";
import type { Additions } from "../writing/additions.js";
import { isTextStream, SourceFailure, type TextStream } from "../writing/source.js";
import { repeating, Writer, type Destination, type HandlerContext } from "../writing/writer.js";
import { Backlog } from "./backlog.js";
import { isPrivate } from "./events.js";
import type { Abortable, BackendPlatform } from "./transport.js";
import type { Answer, BackendEvent, EventBatch, StreamedAnswer } from "./types.js";

/** The longest time for which the server holds a request for the feed. */
const WAIT_S = 25;
/** With `concurrency`, the feed is not read while so many events are waiting or running. */
const MAX_BACKLOG = 10_000;
/** With `concurrency`, the least times between reads of the feed and between saves of the cursor. They leave the rate limit to the answers. */
const [READ_MS, SAVE_MS] = [50, 250];
/** An event that has waited for so long behind a streamed answer is read again. */
const STALE_MS = 1_000;

type HandlerResult = Answer | false | null | void;
/** Returns the answer, or nothing. If it throws, it is called again until it succeeds; later events wait. */
export type EventHandler = (event: BackendEvent) => HandlerResult | Promise<HandlerResult>;
/** An `EventHandler` that may stream its answer. It is also called again if its iterable throws. */
export type StreamingEventHandler = (
  event: BackendEvent,
  context: HandlerContext,
) => HandlerResult | StreamedAnswer | Promise<HandlerResult | StreamedAnswer>;

/** A failure that does not stop `listen`. */
export interface ListenProblem {
  /** `skipped`: an answer was refused permanently, an assistant has given up, or events are missing (the code `missing`). */
  outcome: "retrying" | "skipped";
  error: unknown;
  event?: BackendEvent | undefined;
}

export interface ListenOptions {
  /** The name of the stored cursor. Each loop with another purpose needs its own, of at most 20. Default: `default`. */
  name?: string;
  /** Where the loop begins if no cursor is stored under `name`. Default: `oldest`, the oldest event that the server keeps. */
  start?: "oldest" | "now";
  /** How many rooms are handled at once. An event waits until the previous answer in its room has ended. Default: 1. */
  concurrency?: number;
  /** Default: `console.error`. */
  onProblem?(problem: ListenProblem): void;
  /** Stops the loop without an error, when the running handlers have returned. Unfinished answers are left to another copy or the next start. */
  signal?: AbortSignal;
}

/** The part of `Backend` that this file uses. */
interface Feed {
  readFeed(after: string | null, options: Abortable & { wait: number }): Promise<EventBatch>;
  entries(room: string, query: { after: number; limit: number }, options: Abortable): Promise<BackendEvent[]>;
  answer(event: BackendEvent, answer: Answer, options: Abortable): Promise<unknown>;
}

/** All events before `cursor` are handled, and so are the later ones in `finished`. */
interface Progress {
  cursor: string | null;
  finished?: string[];
}

/** The progress that the server keeps for this loop. */
export interface StoredProgress {
  load(signal: AbortSignal): Promise<Progress>;
  save(progress: Progress, signal: AbortSignal): Promise<void>;
}

export interface Outgoing {
  text: string | TextStream;
  to: Destination & {
    /** Sends a text that is not streamed. */
    sendWhole(text: string): Promise<Seq>;
  };
}

/** The private part of `Backend` that streams answers. */
interface Streams {
  additions: Additions;
  address(event: BackendEvent, answer: StreamedAnswer, signal: AbortSignal): Outgoing;
}

/** Makes a request until it succeeds or fails permanently. */
export type Repeat = <T>(request: () => Promise<T>) => Promise<T>;

/** Takes the place of a handler, and also sees the events that arrive while it answers. */
export abstract class Follower {
  /** Receives each event as soon as it is read. Returns whether to answer it. */
  abstract accept(event: BackendEvent): boolean;
  /** Is called again if its text throws anything but `Abandoned`. */
  abstract answer(event: BackendEvent, context: HandlerContext, repeat: Repeat, signal: AbortSignal): Promise<StreamedAnswer | undefined>;
  /** Returns whether only the stored progress can tell a later start that the event is finished. */
  abstract finish(event: BackendEvent): boolean;
}

/** A follower's text throws this to end its message as `interrupted`. `failure` is reported. */
export class Abandoned extends Error {
  constructor(readonly failure?: { error: unknown }) {
    super("the answer was abandoned");
  }
}

const isAbandoned = (error: unknown): error is { cause: Abandoned } => error instanceof SourceFailure && error.cause instanceof Abandoned;

const deservesAnotherCall = (error: unknown): boolean => error instanceof SourceFailure && !isAbandoned(error);

/** A handler would answer its own answers. */
const isForHandler = (event: BackendEvent): boolean => event.type === "unread" || isPrivate(event) || !(event.system || event.answer);

const isStreamed = (result: unknown): result is StreamedAnswer =>
  isTextStream(result) || isTextStream((result as { text?: unknown } | null)?.text);

/** Handlers in JavaScript may return anything by accident, such as the result of their last call. */
const isAnswer = (result: HandlerResult): result is Answer => !!result && (typeof result === "string" || typeof result.text === "string");

/** Runs a generator up to its first item, because it may be the handler itself. */
async function begin(result: unknown): Promise<void> {
  if (isTextStream(result)) for await (const _ of result) break;
}

/** What the server would refuse for every event stops the loop instead, which loses no answer. The code `other` comes from a proxy. */
function isAboutAnswer(error: unknown): boolean {
  // The answer has an invalid id or item, or is not JSON.
  if (!(error instanceof Refusal)) return error instanceof TypeError;
  if (error.code === "forbidden") return !error.message.includes("lacks the scope");
  return error.status === 413 || (error.status !== 401 && error.code !== "other");
}

/** See the top of this file. */
export class Listener {
  /** Each task has its own signal, because Node warns of a signal with many listeners. */
  #tasks = new Map<AbortController, Promise<void>>();
  #isOver = false;
  #failure: { error: unknown } | undefined;
  /** The tasks that wait for a change of the backlog. */
  #sleepers: (() => void)[] = [];
  #readAt = new WeakMap<BackendEvent, number>();
  /** When the last streamed answer has ended or failed. */
  #streamedAt = -Infinity;
  /** The ids of the events in the first batch that precede a start from now. */
  #beforeStart = new Set<string>();
  /** The ids of the events that an earlier start has finished. */
  #finishedEarlier = new Set<string>();
  #follower: Follower | undefined;

  constructor(
    private readonly platform: BackendPlatform,
    private readonly feed: Feed,
    private readonly progress: StoredProgress,
    private readonly streams: Streams,
    private readonly handler: StreamingEventHandler | Follower,
    private readonly options: ListenOptions,
  ) {
    if (handler instanceof Follower) this.#follower = handler;
  }

  async run(): Promise<void> {
    const { concurrency = 1, start = "oldest", signal } = this.options;
    if (!Number.isInteger(concurrency) || concurrency < 1) throw new RangeError("`concurrency` must be an integer of at least 1");
    if (start !== "oldest" && start !== "now") throw new RangeError('`start` must be "oldest" or "now"');
    if (signal?.aborted) return;
    signal?.addEventListener("abort", this.#stop);
    this.#spawn(async (signal) => {
      const after = (await this.#storedCursor(signal)) ?? (start === "now" ? await this.#skipPast(signal) : null);
      await (concurrency > 1 || this.#follower ? this.#runConcurrently(after, concurrency, signal) : this.#runInTurn(after, signal));
    });
    while (this.#tasks.size) await Promise.all(this.#tasks.values());
    signal?.removeEventListener("abort", this.#stop);
    if (this.#failure) throw this.#failure.error;
  }

  async #storedCursor(signal: AbortSignal): Promise<string | null> {
    const { cursor, finished } = await this.#repeat(() => this.progress.load(signal), signal);
    this.#finishedEarlier = new Set(finished);
    return cursor;
  }

  #save(progress: Progress, signal: AbortSignal): Promise<void> {
    return this.#repeat(() => this.progress.save(progress, signal), signal);
  }

  /** Reads up to the feed's end or its first new event, and stores that place at once. Returns the cursor from which to continue. */
  async #skipPast(signal: AbortSignal): Promise<string | null> {
    const now = Date.now();
    for (let after: string | null = null; ;) {
      const { events, cursor }: EventBatch = await this.#repeat(() => this.feed.readFeed(after, { wait: 0, signal }), signal);
      if (cursor === after || events.some(({ at }) => at >= now)) {
        // Another copy may have started meanwhile. A later cursor would pass over the events that it has not finished.
        const stored = await this.#storedCursor(signal);
        if (stored) return stored;
        await this.#save({ cursor }, signal);
        this.#beforeStart = new Set(events.filter(({ at }) => at < now).map(({ id }) => id));
        return after;
      }
      after = cursor;
    }
  }

  async #runInTurn(after: string | null, signal: AbortSignal): Promise<never> {
    for (;;) {
      const { events, cursor } = await this.#read(after, signal);
      for (const event of events) await this.#handle(event, signal);
      if (cursor !== after) await this.#save({ cursor }, signal);
      after = cursor;
    }
  }

  async #runConcurrently(after: string | null, concurrency: number, signal: AbortSignal): Promise<never> {
    const backlog = new Backlog(after, concurrency);
    this.#spawn((signal) => this.#saveRegularly(backlog, signal));
    for (;;) {
      const { events, cursor } = await this.#read(backlog.end, signal);
      backlog.add(events, cursor);
      this.#dispatch(backlog);
      if (backlog.size >= MAX_BACKLOG)
        this.#report("retrying", new Refusal("too_many", `${MAX_BACKLOG} events are waiting, so the feed is paused`, 0));
      await this.#until(() => backlog.size < MAX_BACKLOG, signal);
      await pause(this.platform.clock, READ_MS, signal);
    }
  }

  async #saveRegularly(backlog: Backlog, signal: AbortSignal): Promise<never> {
    const state = () => backlog.handled && `${backlog.handled} ${backlog.finished.at(-1)}`;
    for (let saved = state(); ;) {
      await this.#until(() => state() !== saved, signal);
      const { handled: cursor, finished } = backlog;
      saved = state();
      await this.#save({ cursor, ...(finished.length > 0 && { finished }) }, signal);
      await pause(this.platform.clock, SAVE_MS, signal);
    }
  }

  #dispatch(backlog: Backlog): void {
    for (;;) {
      const event = backlog.take();
      if (!event) return this.#wake();
      this.#spawn(async (signal) => {
        backlog.finish(event, this.#finishedEarlier.has(event.id) || (await this.#handle(event, signal)));
        this.#dispatch(backlog);
      });
    }
  }

  async #read(after: string | null, signal: AbortSignal): Promise<EventBatch> {
    const { events, cursor, gap } = await this.#repeat(() => this.feed.readFeed(after, { wait: WAIT_S, signal }), signal);
    if (gap) this.#report("skipped", new Refusal("missing", "events have expired, or the server was restored from a backup", 0));
    for (const event of events) this.#readAt.set(event, this.platform.clock.now());
    const isWanted = (event: BackendEvent) => !this.#beforeStart.has(event.id) && (this.#follower?.accept(event) ?? isForHandler(event));
    return { events: events.filter(isWanted), cursor };
  }

  /** Returns what `Follower.finish` says. */
  async #handle(event: BackendEvent, signal: AbortSignal): Promise<boolean> {
    const writer = new Writer(this.streams.additions, signal);
    let leavesNoTrace = false;
    try {
      let hasEnded = false;
      while (!hasEnded) hasEnded = await this.#repeat(() => this.#answer(event, writer, signal), signal, event, deservesAnotherCall);
    } catch (error) {
      if (signal.aborted || !(isAbandoned(error) || isAboutAnswer(error))) throw error;
      const failure = isAbandoned(error) ? error.cause.failure : { error };
      if (failure) this.#report("skipped", failure.error, event);
    } finally {
      leavesNoTrace = this.#follower?.finish(event) ?? false;
      writer.close();
    }
    await writer.interrupt();
    return leavesNoTrace;
  }

  /** A copy of the event, which the handler may change. It is masked if its content was removed during a streamed answer. */
  async #current(event: BackendEvent, signal: AbortSignal): Promise<BackendEvent> {
    const { body, ...bare } = event;
    const hasContent = body && ["message", "reply", "edit", "unread"].includes(event.type);
    if (!hasContent || this.#streamedAt - this.#readAt.get(event)! <= STALE_MS) return { ...event };
    const read = () => this.feed.entries(event.room, { after: event.seq - 1, limit: 1 }, { signal });
    const [now] = await this.#repeat(read, signal, event).catch((error: unknown) => {
      if (error instanceof Refusal && isRoomGone(error.code)) return [];
      throw error;
    });
    if (now?.seq !== event.seq) return { ...bare, text: "", masked: "deleted" };
    return now.masked ? { ...bare, text: "", masked: now.masked, from: now.from } : { ...event };
  }

  /** Calls the handler once. Returns false if its text is needed again. */
  async #answer(read: BackendEvent, writer: Writer, signal: AbortSignal): Promise<boolean> {
    const event = this.#follower ? read : await this.#current(read, signal);
    const repeat = <T>(request: () => Promise<T>) => this.#repeat(request, signal, event);
    const [handler, context] = [this.handler, writer.newContext()];
    const result = await (handler instanceof Follower
      ? handler.answer(event, context, repeat, signal)
      : SourceFailure.wrap(() => handler(event, context)));
    if (isPrivate(read)) return SourceFailure.wrap(() => begin(result)).then(() => true);
    if (isStreamed(result)) {
      const { text, to } = this.streams.address(event, result, signal);
      return writer.write(repeating(to, repeat), text as TextStream).finally(() => (this.#streamedAt = this.platform.clock.now()));
    }
    if (isAnswer(result)) await repeat(() => this.feed.answer(event, result, { signal }));
    return true;
  }

  async #repeat<T>(
    work: () => Promise<T>,
    signal: AbortSignal,
    event?: BackendEvent,
    mayRetry: (error: unknown) => boolean = isTemporary,
  ): Promise<T> {
    const { clock, random } = this.platform;
    for (let attempt = 0; ; attempt++) {
      signal.throwIfAborted();
      try {
        return await work();
      } catch (thrown) {
        if (signal.aborted || !mayRetry(thrown)) throw thrown;
        const error = thrown instanceof SourceFailure ? thrown.cause : thrown;
        this.#report("retrying", error, event);
        await pause(clock, ((error instanceof Refusal && error.retryAfterMs) || 0) + backoff(attempt, random), signal);
      }
    }
  }

  /** The first task that fails stops all others. */
  #spawn(task: (signal: AbortSignal) => Promise<void>): void {
    if (this.#isOver) return;
    const control = new AbortController();
    const fail = (error: unknown) => {
      if (!this.#isOver) this.#failure = { error };
      this.#stop();
    };
    // The task begins after it is registered, because a handler may stop the loop at once.
    this.#tasks.set(
      control,
      Promise.resolve(control.signal)
        .then(task)
        .catch(fail)
        .finally(() => this.#tasks.delete(control)),
    );
  }

  #stop = (): void => {
    this.#isOver = true;
    for (const control of this.#tasks.keys()) control.abort();
    this.#wake();
  };

  async #until(holds: () => boolean, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !holds()) await new Promise<void>((resolve) => this.#sleepers.push(resolve));
    signal.throwIfAborted();
  }

  #wake(): void {
    for (const resolve of this.#sleepers.splice(0)) resolve();
  }

  #report(outcome: ListenProblem["outcome"], error: unknown, event?: BackendEvent): void {
    if (this.options.onProblem) this.options.onProblem({ outcome, error, event });
    // Without the event, which has a user's words.
    else console.error(`Rookery: ${outcome}${event ? ` event ${event.id}` : ""}:`, error);
  }
}
