/**
 * Follows the feed from a cursor that the server stores. The cursor moves only past handled events, so no event is missed. A room
 * stores one answer for each event, so handling an event again does no harm. Each room waits only for its own events.
 */
import { backoff } from "../connection/backoff.js";
import { Refusal } from "../protocol/refusal.js";
import { within } from "../runtime/deadline.js";
import { isTemporary, pause } from "../runtime/retries.js";
import type { Seq } from "../protocol/wire.js";
import type { Additions } from "../writing/additions.js";
import { attemptsOf, type AttemptOptions } from "../writing/attempts.js";
import { isTextStream, SourceFailure, type TextStream } from "../writing/source.js";
import { repeating, Writer, type Destination, type HandlerContext } from "../writing/writer.js";
import { Backlog, type Progress } from "./backlog.js";
import { currentEvent, type ContentReader } from "./current.js";
import { isPrivate } from "./events.js";
import type { Abortable, BackendPlatform } from "./transport.js";
import type { Answer, BackendEvent, EventBatch, StreamedAnswer } from "./types.js";

/** The longest time for which the server holds a request for the feed. */
const WAIT_S = 25;
/** The rooms that are handled at once by default. Few enough for the connections that a database allows. */
const CONCURRENCY = 32;
/** The feed is not read while so many events are unfinished. */
const MAX_BACKLOG = 10_000;
/** The least times between reads of the feed and between saves of the cursor. They leave the rate limit to the answers. */
const [READ_MS, SAVE_MS] = [50, 250];
/** The longest wait for the last save, when the loop stops. */
const LAST_SAVE_MS = 2_000;
/** An event of this age may have been changed since. */
const STALE_MS = 1_000;

type HandlerResult = Answer | false | null | void;
/** Returns the answer, or nothing. If it throws, it is called again until it succeeds; later events of that room wait. */
export type EventHandler = (event: BackendEvent) => HandlerResult | Promise<HandlerResult>;
/** An `EventHandler` that may stream its answer. If its iterable throws, it is called again, up to `attempts` times in all. */
export type StreamingEventHandler = (
  event: BackendEvent,
  context: HandlerContext,
) => HandlerResult | StreamedAnswer | Promise<HandlerResult | StreamedAnswer>;

/** A failure that does not stop `listen`. */
export interface ListenProblem {
  /** `skipped`: an answer was refused permanently, a streamed answer was given up, or events are missing (the code `missing`). */
  outcome: "retrying" | "skipped";
  error: unknown;
  event?: BackendEvent | undefined;
}

/** `attempts` and `failureText` apply to streamed answers. */
export interface ListenOptions extends AttemptOptions {
  /** The name of the stored cursor. Each loop with another purpose needs its own, of at most 20. Default: `default`. */
  name?: string;
  /** Where the loop begins if no cursor is stored under `name`. Default: `now`. `oldest`: with the oldest event that the server keeps. */
  start?: "oldest" | "now";
  /** How many rooms are handled at once. An event waits until the previous answer in its room has ended. Default: 32. */
  concurrency?: number;
  /** Default: `console.error`. */
  onProblem?(problem: ListenProblem): void;
  /** Stops the loop without an error, when the running handlers have returned. Unfinished answers are left to another copy or the next start. */
  signal?: AbortSignal;
}

/** The part of `Backend` that this file uses. */
interface Feed extends ContentReader {
  readFeed(after: string | null, options: Abortable & { wait: number }): Promise<EventBatch>;
  answer(event: BackendEvent, answer: Answer, options: Abortable): Promise<unknown>;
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
  /** Is called again if its text throws anything but `Abandoned`, as long as attempts are left. */
  abstract answer(event: BackendEvent, context: HandlerContext, repeat: Repeat, signal: AbortSignal): Promise<StreamedAnswer | undefined>;
  /** No further call of `answer` follows for this event. */
  abstract finish(event: BackendEvent): void;
}

/** A follower's text throws this to end its message as `interrupted`. With a `failure`, which is reported, it ends with `failureText`. */
export class Abandoned extends Error {
  constructor(readonly failure?: { error: unknown }) {
    super("the answer was abandoned");
  }
}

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
  #attempts: Required<AttemptOptions>;
  #follower: Follower | undefined;
  /** The progress, if the server lacks it. */
  #unsaved: () => Progress | undefined = () => undefined;

  constructor(
    private readonly platform: BackendPlatform,
    private readonly feed: Feed,
    private readonly progress: StoredProgress,
    private readonly streams: Streams,
    private readonly handler: StreamingEventHandler | Follower,
    private readonly options: ListenOptions,
  ) {
    if (handler instanceof Follower) this.#follower = handler;
    this.#attempts = attemptsOf(options);
  }

  async run(): Promise<void> {
    const { concurrency = CONCURRENCY, start = "now", signal } = this.options;
    if (!Number.isInteger(concurrency) || concurrency < 1) throw new RangeError("`concurrency` must be an integer of at least 1");
    if (start !== "oldest" && start !== "now") throw new RangeError('`start` must be "oldest" or "now"');
    if (signal?.aborted) return;
    const now = Date.now();
    signal?.addEventListener("abort", this.#stop);
    this.#spawn(async (signal) => {
      const stored = await this.#load(signal);
      const backlog = new Backlog(stored.cursor || start === "oldest" ? stored : await this.#skipPast(now, signal), concurrency);
      this.#spawn((signal) => this.#saveRegularly(backlog, signal));
      await this.#follow(backlog, signal);
    });
    while (this.#tasks.size) await Promise.all(this.#tasks.values());
    signal?.removeEventListener("abort", this.#stop);
    await this.#saveLast();
    if (this.#failure) throw this.#failure.error;
  }

  #load(signal: AbortSignal): Promise<Progress> {
    return this.#repeat(() => this.progress.load(signal), signal);
  }

  #save(progress: Progress, signal: AbortSignal): Promise<void> {
    return this.#repeat(() => this.progress.save(progress, signal), signal);
  }

  /** Reads up to the feed's end or its first event from `now` on, and stores that place at once. Returns where to continue. */
  async #skipPast(now: number, signal: AbortSignal): Promise<Progress> {
    for (let after: string | null = null; ;) {
      const { events, cursor }: EventBatch = await this.#repeat(() => this.feed.readFeed(after, { wait: 0, signal }), signal);
      if (cursor === after || events.some(({ at }) => at >= now)) {
        // Another copy may have started meanwhile. A later cursor would pass over the events that it has not finished.
        const stored = await this.#load(signal);
        if (stored.cursor) return stored;
        const start = { cursor: after, finished: events.filter(({ at }) => at < now).map(({ id }) => id) };
        // The place before the first batch has no cursor.
        await this.#save(after ? start : { cursor }, signal);
        return start;
      }
      after = cursor;
    }
  }

  async #follow(backlog: Backlog, signal: AbortSignal): Promise<never> {
    const isWanted = (event: BackendEvent) => this.#follower?.accept(event) ?? isForHandler(event);
    for (;;) {
      const [after, wait] = [backlog.end, backlog.isHeld ? 0 : WAIT_S];
      const { events, cursor, gap } = await this.#repeat(() => this.feed.readFeed(after, { wait, signal }), signal);
      if (gap) this.#report("skipped", new Refusal("missing", "events have expired, or the server was restored from a backup", 0));
      backlog.add(events, cursor, isWanted);
      // Old messages wait until the rest of the feed is read, because it may have their edits.
      backlog.isHeld = cursor !== after && backlog.size < MAX_BACKLOG && events.every(({ at }) => at < Date.now() - STALE_MS);
      if (backlog.isHeld) continue;
      this.#dispatch(backlog);
      if (backlog.size >= MAX_BACKLOG)
        this.#report("retrying", new Refusal("too_many", `${MAX_BACKLOG} events are waiting, so the feed is paused`, 0));
      await this.#until(() => backlog.size < MAX_BACKLOG, signal);
      await pause(this.platform.clock, READ_MS, signal);
    }
  }

  async #saveRegularly(backlog: Backlog, signal: AbortSignal): Promise<never> {
    let saved = JSON.stringify(backlog.progress);
    this.#unsaved = () => {
      const { progress } = backlog;
      return progress.cursor && JSON.stringify(progress) !== saved ? progress : undefined;
    };
    for (;;) {
      // A held backlog has not seen all events that an earlier start has finished, and a later cursor would replace their ids.
      await this.#until(() => !backlog.isHeld && !!this.#unsaved(), signal);
      const { progress } = backlog;
      await this.#save(progress, signal);
      saved = JSON.stringify(progress);
      await pause(this.platform.clock, SAVE_MS, signal);
    }
  }

  /** If this fails, the next start handles some events again. */
  async #saveLast(): Promise<void> {
    const progress = this.#unsaved();
    if (progress) await within(this.platform.clock, LAST_SAVE_MS, (signal) => this.progress.save(progress, signal)).catch(() => {});
  }

  #dispatch(backlog: Backlog): void {
    const { clock } = this.platform;
    for (;;) {
      const event = backlog.take();
      if (!event) return this.#wake();
      this.#spawn(async (signal) => {
        const begunAt = clock.now();
        await this.#handle(event, backlog, signal);
        backlog.finish(event);
        // The feed does not tell of a deleted room, and may be paused.
        if (clock.now() - begunAt > STALE_MS) backlog.outdate(({ room }) => room === event.room);
        this.#dispatch(backlog);
      });
    }
  }

  async #handle(event: BackendEvent, backlog: Backlog, signal: AbortSignal): Promise<void> {
    const writer = new Writer(this.streams.additions, signal);
    let lastWords: string | undefined;
    try {
      await this.#callUntilEnded(event, backlog, writer, signal);
    } catch (error) {
      const isGivenUp = error instanceof Abandoned;
      if (signal.aborted || !(isGivenUp || isAboutAnswer(error))) throw error;
      const failure = isGivenUp ? error.failure : { error };
      if (failure) this.#report("skipped", failure.error, event);
      if (failure && isGivenUp) lastWords = this.#attempts.failureText;
    } finally {
      this.#follower?.finish(event);
      writer.close();
    }
    await writer.interrupt(lastWords);
  }

  /** Throws `Abandoned` when a streamed answer has no attempt left. Other failures of the handler are repeated without a limit. */
  async #callUntilEnded(event: BackendEvent, backlog: Backlog, writer: Writer, signal: AbortSignal): Promise<void> {
    for (let failures = 0; ;) {
      signal.throwIfAborted();
      const isOutdated = !this.#follower && backlog.isOutdated(event);
      const current = isOutdated ? await this.#repeat(() => currentEvent(this.feed, event, { signal }), signal, event) : event;
      try {
        if (await this.#answer(current, writer, signal)) return;
      } catch (thrown) {
        if (signal.aborted || !(thrown instanceof SourceFailure)) throw thrown;
        const error = thrown.cause;
        if (error instanceof Abandoned) throw error;
        if (writer.failures >= this.#attempts.attempts) throw new Abandoned({ error });
        backlog.pause(event);
        this.#dispatch(backlog);
        await this.#backOff(error, failures++, signal, event);
        backlog.resume(event);
        this.#dispatch(backlog);
        await this.#until(() => backlog.isRunning(event), signal);
      }
    }
  }

  /** Calls the handler once, with a copy of the event that it may change. Returns false if its text is needed again. */
  async #answer(read: BackendEvent, writer: Writer, signal: AbortSignal): Promise<boolean> {
    const event = { ...read };
    const repeat = <T>(request: () => Promise<T>) => this.#repeat(request, signal, event);
    const [handler, context] = [this.handler, writer.newContext()];
    const result = await (handler instanceof Follower
      ? handler.answer(event, context, repeat, signal)
      : SourceFailure.wrap(() => handler(event, context)));
    if (isPrivate(read)) return SourceFailure.wrap(() => begin(result)).then(() => true);
    if (isStreamed(result)) {
      const { text, to } = this.streams.address(event, result, signal);
      return writer.write(repeating(to, repeat), text as TextStream);
    }
    if (isAnswer(result)) await repeat(() => this.feed.answer(event, result, { signal }));
    return true;
  }

  async #repeat<T>(request: () => Promise<T>, signal: AbortSignal, event?: BackendEvent): Promise<T> {
    for (let failures = 0; ; failures++) {
      signal.throwIfAborted();
      try {
        return await request();
      } catch (error) {
        if (signal.aborted || !isTemporary(error)) throw error;
        await this.#backOff(error, failures, signal, event);
      }
    }
  }

  /** Reports a failure, and waits before the next attempt. */
  #backOff(error: unknown, failures: number, signal: AbortSignal, event?: BackendEvent): Promise<void> {
    const { clock, random } = this.platform;
    this.#report("retrying", error, event);
    return pause(clock, ((error instanceof Refusal && error.retryAfterMs) || 0) + backoff(failures, random), signal);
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
