/** Object URLs of blobs that are expensive to load. Each is loaded once for all its users, and revoked when it is no longer needed. */

export interface ObjectUrl {
  url: string;
  type: string;
}

export interface Lease {
  loaded: Promise<ObjectUrl>;
  /** Call it once. */
  release(): void;
}

interface Item {
  loaded: Promise<ObjectUrl>;
  loading: AbortController;
  users: number;
  /** Set once it is loaded. */
  held?: { url: string; bytes: number };
}

export class ObjectUrls {
  /** In the order of their last use. */
  readonly #items = new Map<string, Item>();

  /** `spareBytes`: how much stays without a user, for a list that scrolls back. */
  constructor(private readonly spareBytes: number) {}

  lease(key: string, load: (signal: AbortSignal) => Promise<Blob>): Lease {
    const item = this.#items.get(key) ?? this.#load(key, load);
    this.#items.delete(key);
    this.#items.set(key, item);
    item.users += 1;
    // Later, because an effect that runs again leases the same at once.
    return { loaded: item.loaded, release: () => queueMicrotask(() => this.#release(key, item)) };
  }

  /** Revokes the URLs whose keys begin like this, also if they are in use. */
  drop(prefix: string): void {
    for (const [key, item] of this.#items) if (key.startsWith(prefix)) this.#remove(key, item);
  }

  #load(key: string, load: (signal: AbortSignal) => Promise<Blob>): Item {
    const loading = new AbortController();
    const loaded = load(loading.signal).then((blob) => {
      loading.signal.throwIfAborted();
      item.held = { url: URL.createObjectURL(blob), bytes: blob.size };
      return { url: item.held.url, type: blob.type };
    });
    const item: Item = { loaded, loading, users: 0 };
    // The next user tries again.
    loaded.catch(() => this.#remove(key, item));
    return item;
  }

  #release(key: string, item: Item): void {
    if (--item.users) return;
    if (!item.held || item.held.bytes > this.spareBytes) return this.#remove(key, item);
    let bytes = 0;
    for (const [other, spare] of [...this.#items].reverse()) {
      if (!spare.users && (bytes += spare.held?.bytes ?? 0) > this.spareBytes) this.#remove(other, spare);
    }
  }

  #remove(key: string, item: Item): void {
    if (this.#items.get(key) === item) this.#items.delete(key);
    item.loading.abort();
    if (item.held) URL.revokeObjectURL(item.held.url);
  }
}
