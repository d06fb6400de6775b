/** Runs the requests that bring cached data up to date. Nothing polls for that data, so a failed request is retried with backoff. */
import { backoff, BACKOFF_FIRST_MS } from "../connection/backoff.js";
import type { Connection } from "../connection/connection.js";
import type { Platform } from "../runtime/platform.js";
import { hasStatus, Refusal } from "../protocol/refusal.js";

interface Refresh {
  /** The request that was asked for while another one was running. */
  next?: (() => Promise<void>) | undefined;
  timer?: unknown;
}

/** Whether the server would refuse the same request again. The code `other` comes from a proxy, and may be temporary. */
const isPermanent = (error: unknown): boolean => hasStatus(error, 400, 403, 404, 501) && (error as Refusal).code !== "other";

/** See the top of this file. Retries stop with the connection, so callers must reload their data after a reconnect. */
export class Refreshes {
  #running = new Map<string, Refresh>();

  constructor(
    private readonly platform: Platform,
    private readonly connection: Connection,
  ) {
    connection.on("down", () => {
      for (const { timer } of this.#running.values()) platform.clock.clearTimeout(timer);
      this.#running.clear();
    });
  }

  /** Runs one request for each key at a time. All calls that are made meanwhile share one more request. */
  run(key: string, request: () => Promise<void>): void {
    const running = this.#running.get(key);
    if (running) running.next = request;
    else if (this.connection.state === "ready") void this.#attempt(key, request, 0);
  }

  async #attempt(key: string, request: () => Promise<void>, failures: number): Promise<void> {
    const refresh: Refresh = {};
    this.#running.set(key, refresh);
    const wait = await request().then(
      () => null,
      (error: unknown) => this.#waitAfter(error, failures),
    );
    if (this.#running.get(key) !== refresh) return;
    if (wait !== null) {
      refresh.timer = this.platform.clock.setTimeout(() => void this.#attempt(key, refresh.next ?? request, failures + 1), wait);
      return;
    }
    this.#running.delete(key);
    if (refresh.next) this.run(key, refresh.next);
  }

  /** Milliseconds until the next attempt; null if there is none. */
  #waitAfter(error: unknown, failures: number): number | null {
    if (isPermanent(error)) return null;
    const least = (error instanceof Refusal && error.retryAfterMs) || BACKOFF_FIRST_MS;
    return least + backoff(failures, this.platform.random);
  }
}
