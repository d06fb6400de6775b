/** Where a message list gets its entries and its read mark: from a room, or from a thread (`lib/threads/threadsource.svelte.ts`). */
import { isImported, isMessage, type ListedRoom, type Seq, type Timeline } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { kept } from "../state/kept.svelte.js";
import { firstSince } from "./dates.js";
import { beforeUnread } from "./imported.js";
import type { RoomLog } from "./log.svelte.js";
import { withKnown } from "./offline.js";
import type { Shown } from "./past.js";
import { roomHref } from "../navigation/route.svelte.js";

/** The most entries of one request. */
const PAGE = 200;

/** The entries after `after`, up to `upto`. */
export interface Unread {
  after: Seq;
  upto: Seq;
}

/** All properties are reactive. The methods that load don't reject, except `firstSince`: they set `failed`. */
export interface Source {
  /** Names the room or thread in the browser's storage. */
  readonly key: string;
  readonly shown: Shown;
  /** No entry is newer than this. */
  readonly head: Seq;
  /** Whether entries exist after the shown ones. */
  readonly continues: boolean;
  /** Whether new entries arrive, and `head` is current. */
  readonly live: boolean;
  readonly readSeq: Seq;
  readonly unreadCount: number;
  /** The last page could not be loaded. */
  failed: boolean;
  /** Tells it which message the user is at. */
  lookAt(seq: Seq): void;
  href(seq?: Seq): string;
  /** What is known to be unread before anything is loaded. Removes the user's own mark. */
  takeUnread(): Unread | null;
  /** Loads enough to compare `readSeq` with the entries. Returns the newest one that may be unread. */
  begin(): Promise<Seq>;
  /** Loads the entries around a message, or the newest ones, unless they are shown already. */
  open(target: Seq | "end"): Promise<void>;
  older(): Promise<void>;
  newer(): Promise<void>;
  /** The first entry that was written at or after a time; null if all are older. */
  firstSince(time: number): Promise<Seq | null>;
  /** If imported history is shown right after the read mark `after`: the position before the first message that is really unread. */
  skipImported?(after: Seq): Promise<Seq> | undefined;
  markRead(seq: Seq): void;
  /** Shows everything after an entry as unread until the list is opened again. */
  markUnread(after: Seq): void;
}

/** The entries of a room. */
export class RoomSource implements Source {
  readonly key: string;
  readonly #log: RoomLog;
  #room: ListedRoom;

  constructor(
    private readonly listed: () => ListedRoom,
    private readonly timeline: () => Timeline,
  ) {
    this.#room = listed();
    this.key = this.#room.id;
    this.#log = chat.log(this.key);
  }

  /** A room is no longer listed once the user was removed from it, but timers and requests of its list may still end. */
  private room(): ListedRoom {
    return (this.#room = this.listed() ?? this.#room);
  }

  get shown(): Shown {
    const shown = this.#log.shown(this.timeline());
    if (!chat.isOffline) return shown;
    const { id, last, read_seq } = this.room();
    const { wanted } = this.#log;
    const listed = [...kept.inbox.flatMap(({ room, entry }) => (room === id && isMessage(entry) ? entry : [])), ...(last ? [last] : [])];
    const known = [wanted ? chat.messages.known(id, wanted) : null, ...listed.map((entry) => chat.messages.lastKnown(id, entry))];
    return withKnown(shown, known, wanted, read_seq);
  }

  get head(): Seq {
    return Math.max(this.room().head, this.timeline().head);
  }

  /** A room that is being opened ends where it did at the last visit, until the rest has come. */
  get continues(): boolean {
    const { end, hasNewer } = this.shown;
    return hasNewer || end < this.head;
  }

  get live(): boolean {
    return this.timeline().live;
  }

  get readSeq(): Seq {
    return this.room().read_seq;
  }

  get unreadCount(): number {
    return this.room().unread;
  }

  get failed(): boolean {
    return this.#log.failed;
  }

  set failed(failed: boolean) {
    this.#log.failed = failed;
  }

  lookAt = (seq: Seq): void => void (this.#log.near = seq);
  href = (seq?: Seq): string => roomHref(this.key, seq);
  takeUnread = (): Unread | null => chat.unreadIn(this.room());
  open = (target: Seq | "end"): Promise<void> => this.#log.open(target);
  older = (): Promise<void> => this.#log.older();
  newer = (): Promise<void> => this.#log.newer();
  markRead = (seq: Seq): void => chat.markRead(this.key, seq);
  markUnread = (after: Seq): void => chat.markUnread(this.key, after);

  async begin(): Promise<Seq> {
    await this.open("end");
    return this.#log.shown(chat.rookery.timeline(this.key)).end;
  }

  skipImported(after: Seq): Promise<Seq> | undefined {
    const next = this.shown.entries.find((entry) => entry.seq > after && isMessage(entry) && !entry.masked);
    if (after < this.readSeq || !next || !isImported(next)) return undefined;
    return beforeUnread(this.room(), (before) => chat.rookery.rest.entries(this.key, { before }, PAGE)).catch(() => after);
  }

  firstSince(time: number): Promise<Seq | null> {
    return firstSince(time, this.shown.entries, (from, limit) => chat.rookery.rest.entries(this.key, from, limit));
  }
}
