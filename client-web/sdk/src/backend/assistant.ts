/** Gives the application's `reply` a deadline for each question, and stops it when the conversation has moved on. */
import type { Clock } from "../runtime/platform.js";
import { byteLength } from "../sending/sendable.js";
import { isTextStream, type TextItem, type TextStream } from "../writing/source.js";
import type { HandlerContext } from "../writing/writer.js";
import { isQuestion, openQuestion, stopsAnswer, type RoomReader } from "./conversation.js";
import { Abandoned, Follower, type ListenOptions, type Repeat } from "./listener.js";
import type { BackendEvent, StreamedAnswer } from "./types.js";

/** The server interrupts a streamed message after 30 minutes. */
const MAX_DEADLINE_MS = 30 * 60_000;
/** The assistant's id is a part of the id of each answer. */
const MAX_USER_BYTES = 128;

type Reply = string | TextStream | false | null | void;
/** Returns the answer's text, or nothing. It is called only in the copy of the backend that writes the answer. */
export type AssistantHandler = (question: BackendEvent, context: HandlerContext) => Reply | Promise<Reply>;

export interface AssistOptions extends Pick<ListenOptions, "attempts" | "failureText" | "onProblem" | "signal"> {
  /** The name of the stored cursor. Default: the assistant's id. */
  name?: string;
  /** How many rooms are answered at once. Default: 200. */
  concurrency?: number;
  /** The time for one answer with all its attempts, at most 30 minutes. Default: 120,000. */
  deadlineMs?: number;
}

interface Settings {
  deadlineMs: number;
  clock: Clock;
  handler: AssistantHandler;
}

/** See the top of this file. */
export class Assistant extends Follower {
  /** By room, because a room has one question at a time. */
  #turns = new Map<string, Turn>();
  #settings: Settings;

  constructor(
    clock: Clock,
    private readonly user: string,
    private readonly reader: (room: string, repeat: Repeat, signal: AbortSignal) => RoomReader,
    handler: AssistantHandler,
    { deadlineMs = 120_000 }: AssistOptions,
  ) {
    super();
    if (byteLength(user) > MAX_USER_BYTES) throw new RangeError(`the id of an assistant has at most ${MAX_USER_BYTES} bytes`);
    if (!(deadlineMs > 0 && deadlineMs <= MAX_DEADLINE_MS))
      throw new RangeError(`\`deadlineMs\` must be above 0, and at most ${MAX_DEADLINE_MS}`);
    this.#settings = { clock, handler, deadlineMs };
  }

  accept(event: BackendEvent): boolean {
    for (const turn of event.type === "erasure" ? this.#turns.values() : [this.#turns.get(event.room)]) {
      if (turn && stopsAnswer(event, turn.asked)) turn.withdraw();
    }
    return isQuestion(event, this.user);
  }

  async answer(asked: BackendEvent, context: HandlerContext, repeat: Repeat, signal: AbortSignal): Promise<StreamedAnswer | undefined> {
    // Before the room is read, so that each later event is either in the log or reaches `accept`.
    const turn = this.#turns.get(asked.room) ?? new Turn(asked, this.#settings);
    this.#turns.set(asked.room, turn);
    const question = await openQuestion(this.reader(asked.room, repeat, signal), asked, this.user);
    if (question) return { from: this.user, text: turn.text(question, context.signal) };
    // An empty text discards the message that a failed attempt has left. Otherwise, it would be stored as "…".
    return turn.isBlank ? { from: this.user, text: (function* () {})() } : undefined;
  }

  finish({ room }: BackendEvent): void {
    this.#turns.delete(room);
  }
}

/** Lasts through all attempts for one question. */
class Turn {
  /** Whether an attempt has begun, and the latest one has no text. */
  isBlank = false;
  #isWithdrawn = false;
  #deadline: number | undefined;
  #attempt: AbortController | undefined;

  constructor(
    readonly asked: BackendEvent,
    private readonly settings: Settings,
  ) {}

  withdraw(): void {
    this.#isWithdrawn = true;
    this.#attempt?.abort();
  }

  /** One attempt. It begins when this copy holds the message, and throws `Abandoned` if no other attempt may follow. */
  async *text(question: BackendEvent, unneeded: AbortSignal): AsyncGenerator<TextItem> {
    const { clock, handler, deadlineMs } = this.settings;
    const attempt = (this.#attempt = new AbortController());
    const expire = () => attempt.abort(new Error(`the answer has not ended within ${deadlineMs} ms`));
    const left = (this.#deadline ??= clock.now() + deadlineMs) - clock.now();
    const timer = clock.setTimeout(expire, Math.max(0, left));
    unneeded.addEventListener("abort", () => attempt.abort());
    if (this.#isWithdrawn || unneeded.aborted) attempt.abort();
    else if (left <= 0) expire();
    this.isBlank = true;
    try {
      for await (const item of untilAborted(
        itemsOf(() => handler(question, { signal: attempt.signal })),
        attempt.signal,
      )) {
        if (typeof item === "string" && item.trim()) this.isBlank = false;
        yield item;
      }
    } catch (error) {
      if (unneeded.aborted || (this.#isWithdrawn && this.isBlank)) return;
      if (this.#isWithdrawn) throw new Abandoned();
      const isLate = attempt.signal.aborted;
      attempt.abort();
      throw isLate ? new Abandoned({ error }) : error;
    } finally {
      clock.clearTimeout(timer);
    }
  }
}

async function* itemsOf(call: () => Reply | Promise<Reply>): AsyncGenerator<TextItem> {
  const reply = await call();
  if (isTextStream(reply)) yield* reply;
  else if (reply) yield reply;
}

/** Throws as soon as `signal` is aborted, even if the generator hangs. */
async function* untilAborted(items: AsyncGenerator<TextItem>, signal: AbortSignal): AsyncGenerator<TextItem> {
  let interrupt: (reason: unknown) => void = () => {};
  signal.addEventListener("abort", () => interrupt(signal.reason));
  try {
    for (;;) {
      signal.throwIfAborted();
      const { done, value } = await new Promise<IteratorResult<TextItem>>((resolve, reject) => {
        interrupt = reject;
        items.next().then(resolve, reject);
      });
      if (done) return;
      yield value;
    }
  } finally {
    // Not awaited: a generator returns only after its pending `next()`.
    items.return(undefined).catch(() => {});
  }
}
