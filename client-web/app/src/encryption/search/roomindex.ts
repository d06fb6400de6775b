/** The messages of one contiguous part of a room's log, each with its newest content. */
import { bodyOf, isMessage, mentionsOf, threadOf, type Entry, type Id, type Mentions, type Millis, type Seq } from "@rookery/sdk";
import { contentOf, type Content } from "./matching.js";

/** Estimated memory of a message or a version, without its texts. */
const OVERHEAD_BYTES = 150;

export interface IndexedMessage {
  seq: Seq;
  at: Millis;
  from: Id;
  thread: Seq | null;
  mentions: Mentions;
}

export interface Version extends Content {
  /** The message, and the entry with this content: the message itself or an edit. */
  message: Seq;
  seq: Seq;
}

/** With the author, so that an edit by another user replaces nothing. */
const keyOf = (message: Seq, from: Id): string => `${message} ${from}`;
const bytesOf = ({ text, files, folded }: Content): number => OVERHEAD_BYTES + 2 * (text.length + files.join().length + folded.length);

export class RoomIndex {
  /** Oldest first. Those that this device can't decrypt have no version. */
  messages: IndexedMessage[] = [];
  readonly authors = new Set<Id>();
  /** It has the entries after `base`, up to `last`. */
  base: Seq;
  last: Seq;
  /** The oldest entry that the user may read, as far as that is known. */
  first: Seq = 1;
  /** The time of the oldest entry that it has. */
  since: Millis = Infinity;
  /** Also has edits whose messages are older than `base`. */
  readonly #versions = new Map<string, Version>();
  #versionBytes = 0;

  /** It is empty, and ends at `head`. */
  constructor(head: Seq) {
    this.base = this.last = head;
  }

  get hasOlder(): boolean {
    return this.base >= this.first;
  }

  get bytes(): number {
    return this.#versionBytes + OVERHEAD_BYTES * this.messages.length;
  }

  versionOf({ seq, from }: IndexedMessage): Version | undefined {
    return this.#versions.get(keyOf(seq, from));
  }

  /** Adds those of consecutive entries that it lacks, unless that would leave a gap. Returns whether it has grown. */
  add(entries: readonly Entry[]): boolean {
    const [older, newer] = [entries.filter(({ seq }) => seq <= this.base), entries.filter(({ seq }) => seq > this.last)];
    const [fitsBefore, fitsAfter] = [older.at(-1)?.seq === this.base, newer[0]?.seq === this.last + 1];
    if (fitsBefore) {
      this.messages.unshift(...this.#read(older));
      [this.base, this.since] = [older[0]!.seq - 1, older[0]!.at];
    }
    if (fitsAfter) {
      this.messages.push(...this.#read(newer));
      this.last = newer.at(-1)!.seq;
      // Only these can be about messages that it has: the server masks older ones.
      const deleted = new Set(newer.filter(({ kind }) => kind === "deletion").map(({ target }) => target));
      if (deleted.size)
        this.#remove(
          ({ seq }) => deleted.has(seq),
          ({ message }) => deleted.has(message),
        );
    }
    return fitsBefore || fitsAfter;
  }

  /** Removes the entries up to `base`. */
  trim(base: Seq): void {
    if (base <= this.base) return;
    const isOlder = ({ seq }: { seq: Seq }) => seq <= base;
    this.#remove(isOlder, isOlder);
    [this.base, this.last, this.since] = [base, Math.max(base, this.last), this.messages[0]?.at ?? Infinity];
  }

  /** Stores the contents of entries, and returns their messages. */
  #read(entries: Entry[]): IndexedMessage[] {
    const visible = entries.filter(({ masked, encryption }) => !masked && encryption !== "rejected");
    for (const entry of visible.filter(({ sealed }) => !sealed)) {
      if (isMessage(entry)) this.#store(entry.seq, entry);
      else if (bodyOf(entry, "edit") && entry.target) this.#store(entry.target, entry);
    }
    return visible.filter(isMessage).map((entry) => {
      this.authors.add(entry.from);
      return { seq: entry.seq, at: entry.at, from: entry.from, thread: threadOf(entry), mentions: mentionsOf(entry) };
    });
  }

  #store(message: Seq, entry: Entry): void {
    const key = keyOf(message, entry.from);
    const known = this.#versions.get(key);
    if (known && known.seq > entry.seq) return;
    const version = { ...contentOf(entry), message, seq: entry.seq };
    this.#versions.set(key, version);
    this.#versionBytes += bytesOf(version) - (known ? bytesOf(known) : 0);
  }

  #remove(isMessageGone: (message: IndexedMessage) => boolean, isVersionGone: (version: Version) => boolean): void {
    this.messages = this.messages.filter((message) => !isMessageGone(message));
    for (const [key, version] of this.#versions) {
      if (!isVersionGone(version)) continue;
      this.#versions.delete(key);
      this.#versionBytes -= bytesOf(version);
    }
  }
}
