/** The pages of messages before a timeline. The timeline has all later changes of their messages. */
import { outdatesPage, type TimelinePage } from "./pages.js";
import type { Timeline } from "./timeline.js";
import type { Entry, Seq } from "../protocol/wire.js";

/** See the top of this file. */
export class History {
  /** Oldest first. */
  pages: TimelinePage[] = [];
  #loading: Promise<void> | undefined;

  /** `start`: the timeline that it precedes. */
  constructor(
    private readonly start: Timeline,
    private readonly read: (before: Seq) => Promise<TimelinePage>,
    private readonly changed: () => void,
  ) {}

  /** False once the timeline has skipped entries or begun anew. */
  precedes({ incarnation, base }: Timeline): boolean {
    return incarnation === this.start.incarnation && base <= this.start.base;
  }

  /** Loads one more page, unless a request is in flight. */
  older(): Promise<void> {
    return (this.#loading ??= this.#load(this.pages, this.pages.length + 1));
  }

  /** Loads the pages again if new entries have undone a change in them. */
  async heard(news: readonly Entry[]): Promise<void> {
    while (this.#loading) await this.#loading.catch(() => {});
    const known = [...this.pages.flatMap(({ items }) => items), ...this.start.entries];
    const isOutdated = this.pages.some(({ head }) => news.some((entry) => entry.seq > head && outdatesPage(entry, known, head)));
    if (isOutdated) await (this.#loading = this.#load([], this.pages.length));
  }

  #load(kept: TimelinePage[], count: number): Promise<void> {
    return this.#extend([...kept], count).finally(() => (this.#loading = undefined));
  }

  async #extend(pages: TimelinePage[], count: number): Promise<void> {
    while (pages.length < count && pages[0]?.older !== null) pages.unshift(await this.read(pages[0]?.older ?? this.start.base + 1));
    this.pages = pages;
    this.changed();
  }
}
