/** Reads the application's iterable, and only as far as the current message has space. */
import { defined } from "../runtime/defined.js";
import { byteLength, wellFormed as wellFormedBody } from "../sending/sendable.js";
import type { Draft, End, LastFields } from "./draft.js";
import { joinParts, openingLine, Splitter } from "./splitter.js";

const STATUS_CHARACTERS = 200;
/** Half of a body, so that the data fits into a further message if the text has filled one. */
const DATA_BYTES = 8 * 1024;
/** The text of such a message. Without any, it would be discarded. */
const NO_TEXT = "…";

/** More text, what the writer is doing until the next text, or data that the finished message gets. Empty items are skipped. */
export type TextItem = string | { status: string } | LastFields | null | undefined;
/** A text that readers see while it grows. */
export type TextStream = AsyncIterable<TextItem> | Generator<TextItem, unknown, undefined>;

/** Not every iterable counts, because a handler may return an array by accident. */
export const isTextStream = (value: unknown): value is TextStream =>
  Symbol.asyncIterator in Object(value) || Object.prototype.toString.call(value) === "[object Generator]";

/** The application's code has thrown `cause`, which may itself be a `Refusal` of another call. */
export class SourceFailure extends Error {
  static async wrap<T>(call: () => T | Promise<T>): Promise<T> {
    try {
      return await call();
    } catch (cause) {
      throw new SourceFailure("the application has failed to produce the text", { cause });
    }
  }
}

const wellFormed = (text: string): string => text.replace(/\p{Surrogate}/gu, "\ufffd");

function shortened(status: string): string {
  const characters = [
    ...wellFormed(status)
      .replace(/\p{Control}+/gu, " ")
      .trim(),
  ];
  return characters.length > STATUS_CHARACTERS ? `${characters.slice(0, STATUS_CHARACTERS - 1).join("")}…` : characters.join("");
}

const isObject = (value: unknown): boolean => typeof value === "object" && !!value && !Array.isArray(value);

const jsonBytes = (value: unknown): number => byteLength(JSON.stringify(value));

export class Source {
  #lastFields: LastFields | undefined;
  isStarted = false;
  isClosed = false;
  #isDone = false;
  #iterator: AsyncIterator<unknown> | Iterator<unknown>;
  /** Text that is read, but in no message yet. */
  #buffer = "";
  /** The first half of a surrogate pair with which the last item has ended. */
  #half = "";
  #splitter = new Splitter();

  /** `onCancel` is called if the source is closed before its end. */
  constructor(
    items: TextStream,
    private readonly onCancel: () => void,
  ) {
    this.#iterator = Symbol.asyncIterator in items ? items[Symbol.asyncIterator]() : items;
  }

  /** Writes into a draft and finishes it. The first call leaves out the `stored` parts, if the text begins with them. */
  async fill(draft: Draft, capacity: number, stored: string[], whenFull: End): Promise<void> {
    let opening = openingLine(stored.at(-1));
    // Such a line would leave too little space for the text.
    if (byteLength(opening) > capacity / 2) opening = "";
    if (!this.isStarted) {
      this.isStarted = true;
      if (!(await this.#skip(joinParts(stored), draft))) opening = "";
    }
    this.#splitter.begin(capacity);
    while (!this.isClosed) {
      if (this.#buffer) [this.#buffer, opening] = [opening + this.#buffer, ""];
      const text = this.#splitter.take(this.#buffer);
      this.#buffer = this.#buffer.slice(text.length);
      if (text) draft.append(text);
      if (this.#buffer) return draft.finish(whenFull);
      if (this.#isDone) return this.#finish(draft, stored.length > 0, whenFull);
      await this.#read(draft);
    }
  }

  #finish(draft: Draft, isLaterPart: boolean, whenFull: End): void {
    if (this.#lastFields && draft.text.trim() && jsonBytes(this.#lastFields) > this.#splitter.free) return draft.finish(whenFull);
    if (this.#lastFields && !draft.text.trim() && isLaterPart) draft.append(NO_TEXT);
    draft.finish("finished", this.#lastFields);
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    if (this.#isDone) return;
    this.onCancel();
    // Not awaited: a generator returns only after its pending `next()`, which may hang. It usually throws because of the abort.
    (async () => this.#iterator.return?.())().catch(() => {});
  }

  /** Returns whether the text begins with `stored`. */
  async #skip(stored: string, draft: Draft): Promise<boolean> {
    let equal = 0;
    while (equal < stored.length) {
      if (!this.isClosed) await this.#read(draft);
      const compared = this.#buffer.slice(0, stored.length - equal);
      if (this.#isDone || this.isClosed || !stored.startsWith(compared, equal)) {
        this.#buffer = stored.slice(0, equal) + this.#buffer;
        return false;
      }
      equal += compared.length;
      this.#buffer = this.#buffer.slice(compared.length);
    }
    return true;
  }

  async #read(draft?: Draft): Promise<void> {
    const { done, value } = await SourceFailure.wrap(() => this.#iterator.next());
    if (done) {
      this.#isDone = true;
      this.#buffer += wellFormed(this.#half);
    } else if (typeof value === "string") {
      const text = this.#half + value;
      this.#half = /[\ud800-\udbff]$/.exec(text)?.[0] ?? "";
      this.#buffer += wellFormed(text.slice(0, text.length - this.#half.length));
    } else if (value != null) {
      const { status, data, trusted } = value as { status?: unknown } & LastFields;
      const fields = defined({ data, trusted });
      const hasFields = Object.keys(fields).length > 0;
      if (!(hasFields || typeof status === "string") || !Object.values(fields).every(isObject)) {
        throw new TypeError(
          `an item of a streamed text must be a string, { status: string } or { data: object }, but this is another ${typeof value}`,
        );
      }
      if (typeof status === "string") draft?.setStatus(shortened(status));
      if (hasFields) this.#addFields(fields);
    }
  }

  #addFields(fields: LastFields): void {
    // A copy, which the application can't change any more.
    this.#lastFields = { ...this.#lastFields, ...wellFormedBody({ ...fields }) };
    if (jsonBytes(this.#lastFields) > DATA_BYTES) throw new TypeError(`the data of a streamed text has at most ${DATA_BYTES} bytes`);
  }
}
