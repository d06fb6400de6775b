/** A resource of the server that a tab requests only when the user needs it. No frame announces its changes. */
import { Refusal } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";

/** A response is used for this long without a further request. */
const FRESH_MS = 30_000;
/** Suggestions wait for a response for this long, and then appear without it. */
const PATIENCE_MS = 1_000;

export class OnDemand<T> {
  /** Null until a request has succeeded. */
  value = $state.raw<T | null>(null);
  #loadedAt = -Infinity;
  #running: Promise<T> | null = null;

  /** `none` stands for the resource if `isOffered` or the server says that this user may not read it. */
  constructor(
    private readonly path: string,
    private readonly none: T,
    readonly isOffered: () => boolean,
  ) {}

  /** The resource, not older than `maxAge` milliseconds. It rejects if the server can't be reached. */
  load(maxAge = FRESH_MS): Promise<T> {
    if (!this.isOffered()) return Promise.resolve(this.none);
    if (this.value && performance.now() - this.#loadedAt < maxAge) return Promise.resolve(this.value);
    return (this.#running ??= this.#request().finally(() => (this.#running = null)));
  }

  /** As `load`, but returns the last response if the request fails or is slow. */
  async loadOrKeep(): Promise<T> {
    await Promise.race([this.load().catch(() => {}), new Promise((resolve) => setTimeout(resolve, PATIENCE_MS))]);
    return this.value ?? this.none;
  }

  async #request(): Promise<T> {
    const value = await chat.rookery.auth.request<T>("GET", this.path).catch((error: unknown) => {
      if (error instanceof Refusal && error.status === 403) return this.none;
      throw error;
    });
    this.#loadedAt = performance.now();
    return (this.value = value);
  }
}
