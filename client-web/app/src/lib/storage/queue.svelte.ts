/**
 * The queue in which the user's changes wait for the server, also over a reload: read marks, ticks, followed threads, notification settings
 * and preferences. Each kind has a lane, whose changes are sent in order. A lane that fails does not hold up the others.
 *
 * The queue has no capacity, because it grows only by actions of the user, and a change replaces the earlier one with the same key.
 */
import { Refusal, type Rookery } from "@rookery/sdk";
import { untrack } from "svelte";
import { ownName } from "../page/place.js";
import { account, UNSENT } from "./account.js";
import { browser } from "./storage.js";

/** Followed by the lane and the key. Each change has a name of its own, so that two tabs don't overwrite each other's. */
const CHANGES = `${UNSENT}change.`;
/** Wait after a request that has failed. */
const AGAIN_MS = 30_000;

interface Stored<T> {
  id: string;
  /** Orders the changes of a lane. */
  at: number;
  change: T;
  /** No request with it has begun. After a failed request, the server may have the change. */
  isUntried?: true;
}

/** The requests of a lane. They run one at a time. */
export interface Requests<T> {
  /** Sends the oldest changes. It may be called again with the same ones, after a lost response. */
  send(changes: [T, ...T[]]): Promise<unknown>;
  /** The most changes of one `send`. Default: 1. */
  atOnce?: number;
  /** Whether the user is told that the server has refused a change, which is then dropped. */
  isReported?(change: T): boolean;
}

const lanes: { flush(): unknown }[] = [];
let server: { rookery: Rookery; onrefused(error: Refusal): void; only: string | undefined } | undefined;

/** Sends the changes whenever the client is connected. `only`: the one lane that is sent. */
export function beginQueue(rookery: Rookery, onrefused: (error: Refusal) => void, only?: string): void {
  server = { rookery, onrefused, only };
  const flush = () => lanes.forEach((lane) => lane.flush());
  rookery.connection.on("ready", flush);
  rookery.connection.on("awake", flush);
}

/** Whether the server would refuse the same request again. The code `other` comes from a proxy, and may be temporary. */
const isFinal = (error: unknown): error is Refusal =>
  error instanceof Refusal && [400, 403, 404, 409, 413, 422].includes(error.status) && (error.code !== "other" || error.status === 413);

const randomId = (): string => crypto.getRandomValues(new Uint32Array(2)).join("-");

/** The waiting changes of one kind. Without `requests`, its owner sends them in another way, and calls `remove`. */
export class Lane<T> {
  /** The oldest first. */
  changes = $state.raw<readonly T[]>([]);
  readonly #prefix: string;
  readonly #listeners: (() => void)[] = [];
  #running: Promise<void> | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    private readonly name: string,
    private readonly requests?: Requests<T>,
  ) {
    this.#prefix = `${CHANGES}${name}.`;
    lanes.push(this);
    account.onenter(() => this.#show());
    account.onchange((changed) => void (changed.startsWith(this.#prefix) && this.#show()));
  }

  /** Calls `listener` now, and whenever `changes` or the account has changed. */
  onchange(listener: () => void): void {
    this.#listeners.push(listener);
    listener();
  }

  /** Adds changes. Each replaces the waiting change with the same key. */
  add(changes: readonly T[], keyOf: (change: T) => string = randomId): void {
    let at = Math.max(Date.now(), this.#read().at(-1)?.at ?? 0);
    for (const change of changes)
      account.set(this.#prefix + keyOf(change), { id: randomId(), at: ++at, change, isUntried: true } satisfies Stored<T>);
    this.#show();
    void this.flush();
  }

  remove(isSettled: (change: T) => boolean): void {
    if (untrack(() => this.changes).some(isSettled)) this.#remove(({ change }) => isSettled(change));
  }

  /**
   * Takes back the newest change that fits, unless the server may have it or `isHarmless` objects. That function receives the other
   * changes. Returns whether the change was taken back.
   */
  withdraw(fits: (change: T) => boolean, isHarmless: (others: T[]) => boolean = () => true): boolean {
    const all = this.#read();
    const changes = all.map(({ change }) => change);
    const at = changes.findLastIndex(fits);
    const found = all[at];
    if (!found?.isUntried || !isHarmless(changes.filter((_, other) => other !== at))) return false;
    this.#remove(({ id }) => id === found.id);
    return true;
  }

  /** Settles when the server has all changes, or can't get them now. */
  flush(): Promise<void> {
    // A moment later, so that the changes of one action can share a request.
    return (this.#running ??= Promise.resolve().then(() => this.#run()));
  }

  async #run(): Promise<void> {
    const requests = (server?.only ?? this.name) === this.name && this.requests;
    clearTimeout(this.#timer);
    try {
      while (requests && server?.rookery.connection.state === "ready" && this.#read().length)
        await this.#inOneTab(() => this.#sendOldest(requests));
    } catch (error) {
      this.#timer = setTimeout(() => void this.flush(), (error instanceof Refusal && error.retryAfterMs) || AGAIN_MS);
    }
    this.#running = undefined;
  }

  /** Two tabs that sent the same changes could reorder them. Pages without HTTPS have no locks. */
  #inOneTab(run: () => Promise<void>): Promise<unknown> {
    return navigator.locks && browser.isKept ? navigator.locks.request(ownName(`rookery.queue.${this.name}`), run) : run();
  }

  async #sendOldest(requests: Requests<T>): Promise<void> {
    const sent = this.#read().slice(0, requests.atOnce ?? 1);
    const [first, ...others] = sent.map(({ change }) => change);
    // Another tab has sent them.
    if (first === undefined) return this.#show();
    for (const { name, isUntried, ...stored } of sent) if (isUntried) account.set(name, stored);
    try {
      await requests.send([first, ...others]);
    } catch (error) {
      if (!isFinal(error)) throw error;
      if (requests.isReported?.(first)) server?.onrefused(error);
    }
    // A change that has replaced one of them has another id, and is sent next.
    this.#remove(({ id }) => sent.some((one) => one.id === id));
  }

  #remove(isSettled: (stored: Stored<T>) => boolean): void {
    for (const stored of this.#read()) if (isSettled(stored)) account.set(stored.name, null);
    this.#show();
  }

  #read(): (Stored<T> & { name: string })[] {
    return account
      .names(this.#prefix)
      .map((name) => ({ ...(account.get(name) as Stored<T>), name }))
      .filter(({ change }) => change !== undefined)
      .sort((a, b) => a.at - b.at);
  }

  #show(): void {
    untrack(() => {
      this.changes = this.#read().map(({ change }) => change);
      for (const listener of this.#listeners) listener();
    });
  }
}
