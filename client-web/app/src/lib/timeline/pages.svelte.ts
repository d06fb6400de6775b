/** Loads the pages of a room or thread, one request at a time, and loads them again when the timeline can't keep them current. */
import {
  maskDeleted,
  outdatesPage,
  type Entry,
  type HistoryFrom,
  type Id,
  type Rookery,
  type Seq,
  type Timeline,
  type TimelinePage,
} from "@rookery/sdk";
import { entriesIn, fromPage, grow, isLost, withEntries, type Past, type Shown } from "./past.js";
import { readPage, type Scope } from "./readpage.js";

/** The methods that load don't reject: they set `failed`. */
export abstract class Pages {
  past = $state.raw<Past | null>(null);
  /** The last page could not be loaded. */
  failed = $state(false);
  failure = $state.raw<unknown>(null);
  /** The position that the user is at; undefined for the end. */
  near: Seq | undefined;
  /** The message that was opened last; undefined for the end. */
  wanted = $state<Seq>();
  #loading: Promise<void> | null = null;
  /** The past is shown only until the server has answered. */
  #isOutdated: boolean;
  /** The last entry of the copy, until pages have replaced that. The room is not resumed from it, so no `reset` says that it is lost. */
  #copied: Entry | undefined;

  /** `copy`: what was shown at the last visit. */
  constructor(
    protected readonly rookery: Rookery,
    readonly room: Id,
    private readonly scope: Scope,
    copy: Past | null = null,
  ) {
    this.past = copy;
    this.#isOutdated = copy !== null;
    this.#copied = copy?.entries.at(-1);
  }

  abstract shown(timeline: Timeline): Shown;
  /** Receives each page before it is shown. */
  protected abstract loaded(page: TimelinePage): void;

  /** Loads the messages around a position, or the newest ones, unless they are shown already. */
  async open(target: Seq | "end"): Promise<void> {
    while (this.#loading) await this.#loading;
    const { base, end, blank, hasNewer } = this.#now;
    this.near = this.wanted = target === "end" ? undefined : target;
    if (target !== "end") {
      if (target <= base || target > end) await this.#load({ around: target });
    } else if (blank || hasNewer) await this.#replace();
    else if (this.#isOutdated) void this.#replace();
  }

  older(): Promise<void> {
    const { base, hasOlder } = this.#now;
    return this.#loading ?? (hasOlder ? this.#load({ before: base + 1 }) : Promise.resolve());
  }

  newer(): Promise<void> {
    const { end, hasNewer } = this.#now;
    return this.#loading ?? (hasNewer ? this.#load({ after: end }) : Promise.resolve());
  }

  /** Replaces the pages by the one that the user is at, unless a request is in flight. */
  refresh(): Promise<void> {
    return this.#loading ?? this.#replace();
  }

  /** The log has begun anew, maybe in the same incarnation: forgets the pages, and loads the newest one if the room is open. */
  async reset(): Promise<void> {
    while (this.#loading) await this.#loading;
    if (!this.past) return;
    [this.past, this.near, this.#copied, this.#isOutdated] = [null, undefined, undefined, false];
    if (this.rookery.timelines.isOpen(this.room)) await this.#replace();
  }

  /** Follows new entries of the room. They may be newer than a page that is in flight, so this waits for that page. */
  async heard(news: readonly Entry[]): Promise<void> {
    do await this.#loading;
    while (this.#loading);
    const [past, timeline] = [this.past, this.rookery.timeline(this.room)];
    if (!past) return;
    if (this.#copied && isLost(this.#copied, timeline)) return this.reset();
    const deletions = news.filter(({ kind, seq }) => kind === "deletion" && seq > past.since);
    if (deletions.length) this.past = withEntries(past, (entries) => maskDeleted(entries, deletions));
    const isUndone = deletions.some((entry) => outdatesPage(entry, [...entriesIn(past), ...timeline.entries], past.head));
    if (!isUndone && timeline.base <= past.since) return;
    this.#isOutdated = true;
    // Entries may still arrive after the user has left the room.
    if (!this.failed && this.rookery.timelines.isOpen(this.room)) await this.#replace();
  }

  get #now(): Shown {
    return this.shown(this.rookery.timeline(this.room));
  }

  #replace(): Promise<void> {
    return this.#load(this.near === undefined ? undefined : { around: this.near }, true);
  }

  #load(from: HistoryFrom | undefined, replaces = false): Promise<void> {
    this.#loading = readPage(this.rookery.rest, this.room, this.scope, from)
      .then(
        (page) => {
          this.rookery.people.learn(page.users);
          this.loaded(page);
          this.past = grow(replaces ? null : this.past, fromPage(page));
          if (replaces) this.#copied = undefined;
          this.#isOutdated &&= this.past.since < page.head;
          this.failed = false;
        },
        (error: unknown) => void ([this.failure, this.failed] = [error, true]),
      )
      .finally(() => (this.#loading = null));
    return this.#loading;
  }
}
