/** The conversations that the inbox lists for one search and filter, a page at a time. */
import type { Id, ListedRoom } from "@rookery/sdk";
import { SvelteSet } from "svelte/reactivity";
import { chat } from "../lib/chat.svelte.js";
import { fold } from "../lib/search/fold.js";

/** Rows that are added at once: a page of the server. */
const PAGE_ROOMS = 100;

export class Listing {
  isLoading = $state(false);
  failure = $state.raw<unknown>(null);
  readonly isFiltered: boolean;
  #most = $state(PAGE_ROOMS);
  /** The cursor of the server's next results: undefined before the first page, and null after the last. */
  #next = $state<string | null>();
  /** Rooms that stay in the list, also when they are read. */
  readonly #kept = new SvelteSet<Id>();
  readonly #matching = $derived(chat.rooms.filter((room) => room.role && room.external_id !== undefined && this.#matches(room)));
  readonly rooms: ListedRoom[] = $derived(this.#matching.slice(0, this.#most));

  constructor(
    private readonly query: string,
    private readonly isUnreadOnly: boolean,
  ) {
    this.isFiltered = !!query || isUnreadOnly;
  }

  get hasMore(): boolean {
    return this.#matching.length > this.#most || this.#serverHasMore;
  }

  keep(room: Id): void {
    this.#kept.add(room);
  }

  async more(): Promise<void> {
    if (this.isLoading) return;
    [this.isLoading, this.failure] = [true, null];
    try {
      if (this.#serverHasMore) await (this.isFiltered ? this.#find() : chat.rookery.loadMoreRooms());
      this.#most += PAGE_ROOMS;
    } catch (error) {
      this.failure = error;
    }
    this.isLoading = false;
  }

  get #serverHasMore(): boolean {
    return chat.hasMoreRooms && this.#next !== null;
  }

  #matches({ id, name, unread }: ListedRoom): boolean {
    return this.#kept.has(id) || ((!this.isUnreadOnly || unread > 0) && (!this.query || fold(name ?? "").includes(fold(this.query))));
  }

  async #find(): Promise<void> {
    const { next = null } = await chat.rookery.findRooms({
      ...(this.query && { q: this.query }),
      ...(this.isUnreadOnly && { unread: true }),
      cursor: this.#next,
    });
    this.#next = next;
  }
}
