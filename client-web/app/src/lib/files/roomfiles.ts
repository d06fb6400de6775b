/** Finds the messages with files in a room, the newest first: with the search, or else by reading the log backwards. */
import { filesOf, isMessage, type Entry, type Id, type Rest, type Seq } from "@rookery/sdk";

/** Messages that the search is asked for at once. */
const FOUND = 30;
/** Entries of a page of the log, and the most messages that `rest.messages` accepts. */
const PAGE = 100;
/** One call reads at most this many pages of the log. */
const MOST_PAGES = 10;

const withFiles = (entries: readonly Entry[]): Entry[] => entries.filter((entry) => isMessage(entry) && filesOf(entry).length > 0);

export class RoomFiles {
  hasMore = true;
  #cursor: string | null = null;
  #before: Seq | undefined;
  readonly #known = new Map<Seq, Entry>();

  /** `recent`: the last entries, which the search may not have yet. */
  constructor(
    private readonly rest: Pick<Rest, "searchMessages" | "entries" | "messages">,
    private readonly room: Id,
    private isSearchable: boolean,
    private recent: readonly Entry[],
  ) {}

  /** Looks further back. Returns all messages that were found so far, as they are now. */
  async more(): Promise<Entry[]> {
    const older = (this.isSearchable && (await this.#search())) || (await this.#read());
    const wanted = [...new Set([...withFiles(this.recent).map(({ seq }) => seq), ...older.seqs])].filter((seq) => !this.#known.has(seq));
    for (let at = 0; at < wanted.length; at += PAGE) {
      const { items } = await this.rest.messages(this.room, wanted.slice(at, at + PAGE));
      for (const message of withFiles(items)) this.#known.set(message.seq, message);
    }
    // Last, so that the call after a failure skips nothing.
    [this.recent, this.hasMore, this.#cursor, this.#before] = [[], older.hasMore, older.cursor ?? null, older.before];
    return [...this.#known.values()].sort((a, b) => b.seq - a.seq);
  }

  /** Null from now on if the server has no search, or its index is incomplete. */
  async #search(): Promise<Older | null> {
    const page = await this.rest
      .searchMessages(`has:file in:${this.room}`, { sort: "newest", cursor: this.#cursor, limit: FOUND })
      .catch(() => null);
    this.isSearchable = !!page?.complete;
    return page?.complete ? { seqs: page.items.map(({ seq }) => seq), hasMore: !!page.next, cursor: page.next } : null;
  }

  async #read(): Promise<Older> {
    const older: Older = { seqs: [], hasMore: true, before: this.#before };
    for (let pages = 0; pages < MOST_PAGES && older.hasMore && older.seqs.length < FOUND; pages++) {
      const { entries, first } = await this.rest.entries(
        this.room,
        older.before === undefined ? undefined : { before: older.before },
        PAGE,
      );
      older.seqs.push(...withFiles(entries).map(({ seq }) => seq));
      older.before = entries[0]?.seq;
      older.hasMore = older.before !== undefined && older.before > first;
    }
    return older;
  }
}

/** Messages with files, and where the search or the log continues. */
interface Older {
  seqs: Seq[];
  hasMore: boolean;
  cursor?: string | null | undefined;
  before?: Seq | undefined;
}
