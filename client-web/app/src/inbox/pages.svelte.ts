/** Loads the server's part of the inbox, page by page. */
import type { InboxItem, Rest } from "@rookery/sdk";

/** Pages that one call requests while all of them are empty. */
const MOST_EMPTY_PAGES = 5;

/** See the top of this file. */
export class InboxPages {
  items = $state.raw<readonly InboxItem[]>([]);
  /** Undefined before the first page, and null after the last. */
  next = $state<string | null>();
  isLoading = $state(false);
  failure = $state.raw<unknown>(null);

  constructor(private readonly rest: Rest) {}

  async loadMore(): Promise<void> {
    if (this.isLoading) return;
    [this.isLoading, this.failure] = [true, null];
    const known = this.items.length;
    try {
      for (let pages = 0; pages < MOST_EMPTY_PAGES && this.next !== null && this.items.length === known; pages++) {
        const { items, next } = await this.rest.inbox(this.next);
        [this.items, this.next] = [[...this.items, ...items], next ?? null];
      }
    } catch (error) {
      this.failure = error;
    }
    this.isLoading = false;
  }
}
