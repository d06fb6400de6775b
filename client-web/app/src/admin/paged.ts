/** A list that the server returns in pages. It changes only when the user asks, so it stands still while they choose. */
import type { List } from "@rookery/sdk";
import { untrack } from "svelte";
import { createSubscriber } from "svelte/reactivity";

/** Null for the first page. */
export type Cursor = string | null;
export type PageSource<T> = (cursor: Cursor) => Promise<List<T>>;

interface State<T> {
  /** Null until the first page has arrived. */
  items: T[] | null;
  next: Cursor;
  busy: boolean;
  failure: unknown;
}

/** See the top of this file. */
export class Paged<T> {
  #state: State<T> = { items: null, next: null, busy: false, failure: null };
  #source: PageSource<T> | null = null;
  /** The items shown are from an earlier source, and the next page replaces them. */
  #isOutdated = false;
  #turn = 0;
  #notify: (() => void) | undefined;
  readonly #subscribe = createSubscriber((notify) => void (this.#notify = notify));

  /** `least`: `more` follows short pages until it has this many new items. */
  constructor(
    readonly keyOf: (item: T) => string,
    private readonly least = 1,
  ) {}

  /** Reactive. */
  get state(): Readonly<State<T>> {
    this.#subscribe();
    return this.#state;
  }

  /** Loads the first page of `source`. Returns a function that stops loading, for an effect's clean-up. */
  show(source: PageSource<T>): () => void {
    this.#source = source;
    // The effect must not depend on what the request reads.
    untrack(() => this.reload());
    return () => void (this.#turn += 1);
  }

  reload(): void {
    this.#isOutdated = true;
    this.#set({ next: null });
    void this.more();
  }

  /** Loads the next items, or repeats the request that has failed. Skips empty pages. */
  async more(): Promise<void> {
    const [turn, source] = [++this.#turn, this.#source];
    if (!source) return;
    this.#set({ busy: true, failure: null });
    const wanted = (this.#isOutdated ? 0 : (this.#state.items?.length ?? 0)) + this.least;
    try {
      while (this.#state.busy) {
        const page = await source(this.#state.next);
        if (turn !== this.#turn) return;
        this.#append(page, wanted);
      }
    } catch (failure) {
      if (turn === this.#turn) this.#set({ busy: false, failure, ...(this.#isOutdated && { items: null }) });
    }
  }

  /** Replaces the loaded item with the same key. */
  replace(item: T): void {
    this.#set({ items: this.#state.items?.map((one) => (this.keyOf(one) === this.keyOf(item) ? item : one)) ?? null });
  }

  remove(isGone: (item: T) => boolean): void {
    this.#set({ items: this.#state.items?.filter((one) => !isGone(one)) ?? null });
  }

  #append({ items, next = null }: List<T>, wanted: number): void {
    const known = this.#isOutdated ? [] : (this.#state.items ?? []);
    // An item can be on two pages if the list has changed in between.
    const all = [...new Map([...known, ...items].map((item) => [this.keyOf(item), item])).values()];
    if (next && all.length === known.length) return this.#set({ next });
    this.#isOutdated = false;
    this.#set({ items: all, next, busy: !!next && all.length < wanted });
  }

  #set(change: Partial<State<T>>): void {
    this.#state = { ...this.#state, ...change };
    this.#notify?.();
  }
}
