/**
 * The entry `@rookery/sdk/bot`: answers each message of a room exactly once. The server keeps all that this takes: the position up to
 * which the account has handled the room, and at most one answer of the account to each entry. So the position may lag behind, and
 * any request may be repeated.
 */
import { backoff, BACKOFF_MAX_MS } from "./connection/backoff.js";
import { bodyOf, isImported, isMessage, textOf } from "./protocol/bodies.js";
import { defined } from "./runtime/defined.js";
import { pause, systemClock } from "./runtime/retries.js";
import type { EntriesGap } from "./messages/entries.js";
import { mentionsOf } from "./protocol/mentions.js";
import { Refusal } from "./protocol/refusal.js";
import type { Rookery } from "./rookery.js";
import { byteLength, refusalOf, wellFormed } from "./sending/sendable.js";
import { inThread, threadOf } from "./protocol/threads.js";
import { DEFAULT_LIMITS, type Body, type Entry, type Id, type Kind, type Seq } from "./protocol/wire.js";
import { attemptsOf, type AttemptOptions } from "./writing/attempts.js";
import { additionsOf, botDestination } from "./writing/bots.js";
import { isTextStream, SourceFailure, type TextStream } from "./writing/source.js";
import { repeating, Writer, type HandlerContext } from "./writing/writer.js";

export { streamMessage, type StreamOptions } from "./writing/bots.js";
export type { TextItem, TextStream } from "./writing/source.js";
export type { HandlerContext } from "./writing/writer.js";

/** The position is saved after so many messages: at most these are handled again after a crash. */
const SAVE_MESSAGES = 20;
/** It is also saved this often, if it has moved. */
const SAVE_MS = 1_000;
/** Authors of whom it is remembered whether they are bots. Beyond that, all are looked up again. */
const AUTHORS = 10_000;
/** A first start handles messages up to this age. A user may write as soon as the bot has joined, before its program knows the room. */
const RECENT_MS = 10 * 60_000;
/** One request reads so many messages as they are now, and its response is used for so long. Catching up then costs few requests. */
const [CURRENT_MESSAGES, CURRENT_MS] = [100, 1_000];

/** A message or reply of another user, with its newest edit. */
export interface BotMessage {
  /**
   * `BOT-ROOM-SEQ`: the same whenever this bot handles this message, in any process. A handler may run more than once, so give it to
   * other systems as an idempotency key. A message from after a restore has `BOT-ROOM-SEQ-AT`, because it may have the sequence number of
   * a lost one.
   */
  key: string;
  room: Id;
  /** The text of the entry. */
  text: string;
  entry: Entry;
}

/** A text is a reply. A reply to a message in a thread is in that thread; the kind `message` goes to the room. */
export type BotAnswer = string | { body: Body; kind?: "reply" | "message" | "reaction" };

/** Returns the answer, or nothing. If it throws, it is called again, up to `attempts` times in all; later messages of the room wait. */
export type BotHandler = (message: BotMessage) => BotAnswer | null | void | Promise<BotAnswer | null | void>;

/** An answer that readers see while it grows. `body` has the fields other than `text`. In an encrypted room, it is skipped. */
export type StreamedBotAnswer = TextStream | { text: TextStream; body?: Body; kind?: "reply" | "message" };

type HandlerResult = BotAnswer | StreamedBotAnswer | null | void;
/** A `BotHandler` that may stream its answer. It is also called again if its iterable throws. */
export type StreamingBotHandler = (message: BotMessage, context: HandlerContext) => HandlerResult | Promise<HandlerResult>;

/** A failure that does not end the bot. */
export interface BotProblem {
  room: Id;
  /** The message that it is about, if it is about one. */
  seq?: Seq;
  /** `retrying`: the bot tries again. `skipped`: an answer was given up or refused for good, or entries are left out; it continues after them. */
  outcome: "retrying" | "skipped";
  error: unknown;
}

export interface BotOptions extends AttemptOptions {
  /** Where the first start in a room begins. Default: `now`, which includes the last 10 minutes. `oldest`: where the bot has joined. */
  start?: "oldest" | "now";
  /** Also handles the messages of other bots and of webhooks. Two bots with this option can answer each other for ever. */
  includeBots?: boolean;
  /** Default: `console.error`. */
  onProblem?(problem: BotProblem): void;
  /** Ends the bot without an error. A message that is being handled is left to the next start. */
  signal?: AbortSignal;
}

/**
 * Starts the client, and calls `handler` for each message of a durable room that this account has not handled, one at a time and in
 * order. Each gets at most one answer and none is left out, whenever the process is killed, and however many copies of it run. The
 * first start in a room leaves out the messages that are older than 10 minutes.
 *
 * It waits for a server that is unreachable or busy. It throws a {@link Refusal} if the token is withdrawn or expires, if the bot may not
 * read or write in the room, or if the client ends.
 */
export async function answerMessages(rookery: Rookery, room: Id, handler: StreamingBotHandler, options: BotOptions = {}): Promise<void> {
  return new RoomBot(rookery, room, handler, options).run();
}

class RoomBot {
  /** The last entry that is handled, and the last of which the server knows that. */
  #position = 0;
  #saved = 0;
  /** The time of the entry at that position, if it was handled in this run. */
  #check: number | undefined;
  /** The keys of messages from this time on include it. */
  #datedKeysFrom = Infinity;
  /** Messages that were handled since the position was saved. */
  #unsaved = 0;
  /** The messages that were last read as they are now. */
  #current: { readAt: number; items: Entry[] } | undefined;
  #attempts: Required<AttemptOptions>;
  #isBot = new Map<Id, boolean>();
  #over = new AbortController();

  constructor(
    private readonly rookery: Rookery,
    private readonly room: Id,
    private readonly handler: StreamingBotHandler,
    private readonly options: BotOptions,
  ) {
    if (!["oldest", "now"].includes(options.start ?? "now")) throw new RangeError('`start` must be "oldest" or "now"');
    this.#attempts = attemptsOf(options);
  }

  async run(): Promise<void> {
    const {
      rookery,
      options: { signal },
    } = this;
    const stop = () => this.#over.abort();
    const unwatch = this.#watchConnection();
    signal?.addEventListener("abort", stop);
    try {
      signal?.throwIfAborted();
      // The last one notices the end of the client, also while a handler runs.
      await Promise.race([this.#read(), this.#saveRegularly(), rookery.once("state", () => this.#over.signal.aborted)]);
    } catch (error) {
      if (!signal?.aborted) throw explained(error);
    } finally {
      stop();
      unwatch();
      signal?.removeEventListener("abort", stop);
    }
    // If this fails, the next start handles some messages again.
    await this.#save().catch(() => {});
  }

  /** Reports each loss of the connection once, until the returned function is called. */
  #watchConnection(): () => void {
    let isReported = false;
    return this.rookery.on("state", ({ state, retryAt }) => {
      if (state === "ready") isReported = false;
      if (retryAt === undefined || isReported) return;
      isReported = true;
      this.#report("retrying", new Refusal("unreachable", "there is no connection", 0));
    });
  }

  async #read(): Promise<void> {
    const { signal } = this.#over;
    const recent = Date.now() - RECENT_MS;
    await this.#repeat(() => this.rookery.start());
    await this.#checkKeys();
    while (!signal.aborted) {
      const { after, check, dated_keys_from } = await this.#repeat(() =>
        this.#request<{ after: Seq; check?: number; dated_keys_from?: number }>("GET", "position"),
      );
      this.#position = this.#saved = after;
      this.#datedKeysFrom = dated_keys_from ?? Infinity;
      this.#current = undefined;
      if (this.options.start !== "oldest" && (check ?? 0) < recent) await this.#repeat(() => this.#skipHistory(recent));
      await this.#readAfter(this.#position);
    }
  }

  /** If the position is still where the bot has joined, moves it past the entries from before the time `recent`. */
  async #skipHistory(recent: number): Promise<void> {
    const { rookery, room } = this;
    const joined = this.#saved;
    if (joined) {
      const [entry] = (await rookery.rest.entries(room, { after: joined - 1 }, 1)).entries;
      const body = entry?.seq === joined ? bodyOf(entry, "membership") : null;
      if (body?.user !== rookery.me || body.change !== "joined") return;
    }
    let [from, last]: [{ before: Seq } | undefined, Entry | undefined] = [undefined, undefined];
    while (!last) {
      const entries: Entry[] = (await rookery.rest.entries(room, from)).entries.filter(({ seq }) => seq > joined);
      if (!entries[0]) return;
      [from, last] = [{ before: entries[0].seq }, entries.findLast(({ at }) => at < recent)];
    }
    [this.#position, this.#check] = [last.seq, last.at];
    await this.#save();
    this.#report("skipped", new Refusal("missing", `the entries ${joined + 1} to ${last.seq} are from before the first start`, 0));
  }

  /** Returns when the bot ends, or the server was restored from a backup: that has another position, too. */
  async #readAfter(after: Seq): Promise<void> {
    const onGap = ({ code, after, upto }: EntriesGap) => {
      const refusal = new Refusal(code, `the entries ${after + 1} to ${upto} can't be read`, 0);
      if (code === "reset") throw refusal;
      this.#report("skipped", refusal);
    };
    try {
      for await (const entry of this.rookery.entries(this.room, after, { signal: this.#over.signal, onGap })) {
        if (entry.kind === "commit") await this.#checkKeys(true);
        if (await this.#isForHandler(entry)) await this.#handle(entry);
        [this.#position, this.#check] = [entry.seq, entry.at];
        if (this.#unsaved >= SAVE_MESSAGES) await this.#repeat(() => this.#save());
      }
    } catch (error) {
      if (!(error instanceof Refusal && error.code === "reset")) throw error;
      this.#position = this.#saved = 0;
    }
  }

  /** Makes the bot's first keys if the room is encrypted. Fails if they are elsewhere: the bot would wait for ever. */
  async #checkKeys(isEncrypted = this.rookery.room(this.room)?.encrypted): Promise<void> {
    if (!isEncrypted) return;
    const encryption = await this.rookery.encryption();
    if (encryption.account?.state === "ready") return;
    const { state } = await this.#repeat(async () => {
      const account = await encryption.loadAccount();
      return account.state === "no_keys" ? encryption.createKeys() : account;
    });
    if (state !== "ready")
      throw new Refusal("locked", "the bot's keys belong to another token or folder: call `recover` or `resetKeys`", 0);
  }

  async #isForHandler(entry: Entry): Promise<boolean> {
    const { from } = entry;
    if (!isMessage(entry) || !entry.body || isImported(entry) || from === this.rookery.me) return false;
    if (entry.sealed) {
      this.#report("skipped", new Refusal("encrypted", `the message is ${entry.encryption}`, 0), entry.seq);
      return false;
    }
    if (this.options.includeBots) return true;
    if (!this.#isBot.has(from)) {
      const { items } = await this.#repeat(() => this.rookery.rest.users([from]), entry.seq);
      if (this.#isBot.size >= AUTHORS) this.#isBot.clear();
      this.#isBot.set(
        from,
        items.some(({ bot }) => bot),
      );
    }
    return !this.#isBot.get(from);
  }

  async #handle(entry: Entry): Promise<void> {
    const writer = new Writer(additionsOf(this.rookery), this.#over.signal);
    await this.#answer(entry, writer).finally(() => writer.close());
    await writer.interrupt();
    this.#unsaved += 1;
  }

  async #answer(sent: Entry, writer: Writer): Promise<void> {
    const { rookery, room, handler } = this;
    const { attempts, failureText } = this.#attempts;
    const key = `${rookery.me}-${room}-${sent.seq}${sent.at >= this.#datedKeysFrom ? `-${sent.at}` : ""}`;
    for (let failures = 0; ; this.#current = undefined) {
      const entry = await this.#repeat(() => this.#asItIsNow(sent), sent.seq);
      if (!entry) return;
      try {
        const answer = await SourceFailure.wrap(() => handler({ key, room, text: textOf(entry), entry }, writer.newContext()));
        if (!answer) return;
        if (!isStreamed(answer)) return await this.#send(entry, answer);
        if (await this.#stream(entry, answer, writer)) return;
      } catch (error) {
        if (!(error instanceof SourceFailure) || this.#over.signal.aborted) throw error;
        if (++failures >= attempts) {
          this.#report("skipped", error.cause, entry.seq);
          if (!(await writer.interrupt(failureText)) && failureText) await this.#send(entry, failureText);
          return;
        }
        this.#report("retrying", error.cause, entry.seq);
        await this.#pause(backoff(failures - 1, Math.random));
      }
    }
  }

  /** The message with its newest edit, or nothing if it was deleted, erased or lost by a restore. */
  async #asItIsNow(sent: Entry): Promise<Entry | undefined> {
    const { rookery, room } = this;
    const find = () => this.#current?.items.find(({ seq }) => seq === sent.seq);
    if (!this.#current || !find() || systemClock.now() - this.#current.readAt > CURRENT_MS) {
      const length = Math.min(CURRENT_MESSAGES, Math.max(0, rookery.timeline(room).head - sent.seq) + 1);
      const [readAt, seqs] = [systemClock.now(), Array.from({ length }, (_, index) => sent.seq + index)];
      this.#current = { readAt, items: (await rookery.rest.messages(room, seqs)).items };
    }
    const now = find();
    if (now?.at !== sent.at || now.masked) return undefined;
    if (now.edited_at === undefined) return sent;
    if (!now.sealed) return now;
    this.#current = undefined;
    if (now.encryption === "waiting") throw new Refusal("no_access", "this device does not have the key of the edit yet", 0);
    this.#report("skipped", new Refusal("encrypted", `the edit is ${now.encryption}`, 0), sent.seq);
    return undefined;
  }

  /** Returns false if the text is needed again. */
  async #stream(entry: Entry, answer: StreamedBotAnswer, writer: Writer): Promise<boolean> {
    const { text, body = {}, kind = "reply" } = isTextStream(answer) ? { text: answer } : answer;
    const [seq, root] = [entry.seq, threadOf(entry)];
    const place = kind === "reply" && { reply_to: root ?? seq, body: root ? inThread(body) : body };
    const to = botDestination(this.rookery, this.room, `answer-${seq}`, { question: seq, body, ...place });
    try {
      return await writer.write(
        repeating(to, (request) => this.#repeat(request, seq)),
        text,
      );
    } catch (error) {
      if (!(isAboutAnswer(error, body) || error instanceof TypeError || (error instanceof Refusal && error.code === "encrypted")))
        throw error;
      this.#report("skipped", error, seq);
      return true;
    }
  }

  async #send(entry: Entry, answer: BotAnswer): Promise<void> {
    const { seq } = entry;
    const { body: given, kind = "reply" } = typeof answer === "string" ? { body: { text: answer } } : answer;
    const body = wellFormed(kind === "reply" && threadOf(entry) !== null ? inThread(given) : given);
    // A proxy may break the connection instead of refusing a large request, which would be repeated for ever.
    const limits = this.rookery.connection.welcome?.limits ?? DEFAULT_LIMITS;
    const code = refusalOf({ room: this.room, kind, body, bytes: byteLength(JSON.stringify(body)) }, limits);
    if (code) return this.#report("skipped", new Refusal(code, `the answer can't be sent: ${code}`, 0), seq);
    try {
      await this.#repeat(() => this.#putAnswer(entry, kind, body), seq);
    } catch (error) {
      if (!isAboutAnswer(error, body)) throw error;
      this.#report("skipped", error, seq);
    }
  }

  async #putAnswer(entry: Entry, kind: Kind, body: Body): Promise<unknown> {
    const { rookery, room } = this;
    const put = (body: Body) => this.#request("PUT", `entries/${entry.seq}/answer`, { body, kind, check: entry.at });
    try {
      if (!(await rookery.isEncrypted(room))) return await put(body);
    } catch (error) {
      if ((error as Refusal).code !== "encrypted") throw error;
    }
    await this.#checkKeys(true);
    // The target that the server gives the answer.
    const target = kind === "message" ? undefined : (kind === "reply" && threadOf(entry)) || entry.seq;
    // With the time, because a restored backup gives the sequence number to another entry.
    return (await rookery.encryption()).sendSealed(room, defined({ id: `answer-${entry.seq}-${entry.at}`, kind, target, body }), put);
  }

  async #saveRegularly(): Promise<never> {
    for (;;) {
      await this.#pause(SAVE_MS);
      await this.#repeat(() => this.#save());
    }
  }

  async #save(): Promise<void> {
    const after = this.#position;
    if (after <= this.#saved) return;
    const unsaved = this.#unsaved;
    await this.#request("PUT", "position", { after, check: this.#check });
    this.#saved = Math.min(after, this.#position);
    this.#unsaved = Math.max(0, this.#unsaved - unsaved);
  }

  #request<T>(method: string, path: string, body?: object): Promise<T> {
    return this.rookery.auth.request<T>(method, `/v1/rooms/${this.room}/${path}`, body);
  }

  /** Repeats a request until it succeeds, or waiting does not help. */
  async #repeat<T>(request: () => Promise<T>, seq?: Seq): Promise<T> {
    for (let failures = 0; ;) {
      this.#over.signal.throwIfAborted();
      try {
        return await request();
      } catch (error) {
        if (!(error instanceof Refusal && mayPass(error))) throw error;
        const wait = error.retryAfterMs ?? backoff(failures++, Math.random);
        // Short waits for the rate limit are normal while the bot catches up.
        if (error.status !== 429 || wait > BACKOFF_MAX_MS) this.#report("retrying", error, seq);
        await this.#pause(wait);
      }
    }
  }

  /** Rejects when the bot ends. */
  #pause(ms: number): Promise<void> {
    return pause(systemClock, ms, this.#over.signal);
  }

  #report(outcome: BotProblem["outcome"], error: unknown, seq?: Seq): void {
    (this.options.onProblem ?? logProblem)({ room: this.room, outcome, error, ...defined({ seq }) });
  }
}

const isStreamed = (answer: unknown): answer is StreamedBotAnswer =>
  isTextStream(answer) || isTextStream((answer as { text?: unknown }).text);

function logProblem({ room, seq, outcome, error }: BotProblem): void {
  console.error(`room ${room}${seq ? `, message ${seq}` : ""}: ${outcome}:`, error instanceof Refusal ? error.message : error);
}

/** One error for all the ways in which the server refuses a token. */
function explained(error: unknown): unknown {
  const isRefused = error instanceof Refusal && (error.status === 401 || error.code === "signed_out");
  return isRefused ? new Refusal("unauthenticated", "the token is wrong, was withdrawn or has expired", 401) : error;
}

/** Whether the same request may succeed later. */
const mayPass = ({ code, status }: Refusal): boolean =>
  ["unreachable", "unavailable", "muted", "no_access", "stale_keys"].includes(code) || status >= 500 || status === 408 || status === 429;

/** Whether the server refuses only this answer. What it would refuse for every message ends the bot instead, which loses none. */
function isAboutAnswer(error: unknown, body: Body): boolean {
  if (!(error instanceof Refusal)) return false;
  if (error.code === "forbidden") return mentionsOf({ kind: "message", body }).room;
  return ["invalid", "not_found", "too_large"].includes(error.code) || error.status === 413;
}
