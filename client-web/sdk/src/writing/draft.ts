/** An unfinished message that this process writes or waits for: what the server lacks of it, and what each response means. */
import type { WithOwnData } from "../protocol/owndata.js";
import { Refusal } from "../protocol/refusal.js";
import type { ErrorCode, Seq } from "../protocol/wire.js";

/** The times between empty additions: of a writer, which learns of a stop from them, and of a waiting copy. */
const [HEARTBEAT_MS, POLL_MS] = [500, 1_000];
/** The wait after a temporary failure. It does not grow, because a silent writer loses its lease. */
export const RETRY_MS = 250;
/** The server lets another writer take over after 10 s. The rest is a margin for the response's way. */
const LEASE_MS = 8_000;
const TEMPORARY: ErrorCode[] = ["unavailable", "overloaded", "rate_limited", "unknown"];

const encoder = new TextEncoder();

export type End = "finished" | "continued" | "interrupted";
/** What a message ends with. Only a backend can write `trusted`. */
export type LastFields = WithOwnData<"message">;
export interface Addition extends LastFields {
  stream: string;
  lease: string;
  offset: number;
  text?: string;
  status?: string;
  end?: End;
}
export type Outcome = { state: "held" | "vacant" } | { state: "ended"; seq?: Seq };
export type AdditionResult = Outcome | { state: "open"; length: number } | { state: "refused"; code: ErrorCode; detail: string };

/** A `successor` waits until the message is vacant or has ended, and an `observer` only until it has ended. */
export type DraftRole = "writer" | "successor" | "observer";

/** Whoever sends the draft's additions. */
export interface Carrier {
  wake(): void;
  resolve(outcome: Outcome): void;
  reject(error: unknown): void;
}

export class Draft {
  text = "";
  end: End | undefined;
  carrier: Carrier | undefined;
  /** By default, a leading U+FEFF would be dropped, which shifts all offsets. */
  #decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  #bytes = new Uint8Array(256);
  #length = 0;
  #acknowledged = 0;
  #status = "";
  #acknowledgedStatus = "";
  #lastFields: LastFields | undefined;
  #heardAt: number;
  #retryAt = 0;

  /** `patienceMs`: for how long temporary failures are repeated. */
  constructor(
    readonly stream: string,
    readonly lease: string,
    private readonly role: DraftRole,
    public patienceMs: number,
    now: number,
  ) {
    this.#heardAt = now;
  }

  append(text: string): void {
    const needed = this.#length + 3 * text.length;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(2 * needed);
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    this.#length += encoder.encodeInto(text, this.#bytes.subarray(this.#length)).written;
    this.text += text;
    this.setStatus("");
  }

  setStatus(status: string): void {
    this.#status = status;
    this.carrier?.wake();
  }

  finish(end: End, lastFields?: LastFields): void {
    [this.end, this.#lastFields] = [end, lastFields];
    this.carrier?.wake();
  }

  /** Whether no other writer can have taken the message over. */
  isLeased(now: number): boolean {
    return now - this.#heardAt < LEASE_MS;
  }

  /** The addition without `end` that is due, if any. */
  nextText(now: number): Addition | undefined {
    const hasNews = this.#acknowledged < this.#length || this.#status !== this.#acknowledgedStatus;
    const isDue = hasNews || now - this.#heardAt >= (this.role === "writer" ? HEARTBEAT_MS : POLL_MS);
    return isDue && now >= this.#retryAt ? this.#addition() : undefined;
  }

  /** The addition with `end`, as soon as the server has all the text. */
  nextEnd(now: number): Addition | undefined {
    return this.end && this.#acknowledged === this.#length && now >= this.#retryAt
      ? { ...this.#addition(), ...this.#lastFields, end: this.end }
      : undefined;
  }

  receive(sent: Addition, result: AdditionResult, now: number): void {
    if (result.state === "ended") return this.carrier?.resolve(result);
    if (result.state === "refused") return this.fail(new Refusal(result.code, result.detail, 0), TEMPORARY.includes(result.code), now);
    this.#heardAt = now;
    if (result.state === "open") [this.#acknowledged, this.#acknowledgedStatus] = [result.length, sent.status ?? ""];
    else if (this.role === "writer" || (this.role === "successor" && result.state === "vacant")) this.carrier?.resolve(result);
  }

  fail(error: unknown, isTemporary: boolean, now: number): void {
    if (isTemporary && now - this.#heardAt < this.patienceMs) this.#retryAt = now + RETRY_MS;
    else this.carrier?.reject(error);
  }

  #addition(): Addition {
    const [offset, status] = [this.#acknowledged, this.#status];
    const text = this.#decoder.decode(this.#bytes.subarray(offset, this.#length));
    return { stream: this.stream, lease: this.lease, offset, ...(text && { text }), ...(status && { status }) };
  }
}
