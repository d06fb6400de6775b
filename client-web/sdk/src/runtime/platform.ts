/**
 * Everything that the SDK needs from its environment: clock, random numbers, WebSocket, fetch, storage, locks, other tabs.
 * It is an argument, so that tests can replace it, and only this file distinguishes Node and browsers.
 */
import { namespace } from "../connection/address.js";
import { sharesCookies } from "../connection/origin.js";
import { Refusal } from "../protocol/refusal.js";
import { IndexedDbFiles, type FileStore } from "../storage/filestore.js";
import { IndexedDbStore } from "../storage/indexeddb.js";
import { FallbackStore, type Store } from "../storage/store.js";

/** Clock and timers. */
export interface Clock {
  /** Milliseconds for measuring durations. Never goes back, also when the clock of the system does. */
  now(): number;
  /** The time of day in milliseconds since 1970, as `Date.now()` returns it. Default: `now`. */
  wall?(): number;
  setTimeout(run: () => void, ms: number): unknown;
  clearTimeout(timer: unknown): void;
}

/** The part of the browser's WebSocket that the SDK uses. */
export interface Socket {
  readonly readyState: number;
  onopen: ((event: unknown) => void) | null;
  onmessage: ((event: { data: unknown }) => void) | null;
  onclose: ((event: { code: number; reason: string }) => void) | null;
  onerror: ((event: unknown) => void) | null;
  send(text: string): void;
  close(code?: number, reason?: string): void;
}

/** Releases a lock. */
export type Release = () => void;

/** Named locks, which at most one running tab or process holds. */
export interface Locks {
  /** Takes the lock if it is free; otherwise returns null at once. */
  tryHold(name: string): Promise<Release | null>;
  /** Waits for the lock, and runs `work` while holding it. */
  within<T>(name: string, work: () => Promise<T>): Promise<T>;
}

/** The other tabs that use this server. */
export interface Channel {
  post(message: unknown): void;
  onmessage: ((message: unknown) => void) | null;
  close(): void;
}

/** The environment of the SDK. */
export interface Platform {
  clock: Clock;
  /** In [0, 1). */
  random(): number;
  /** 128 random bits as 32 hexadecimal digits. */
  randomId(): string;
  socket(url: string, protocol: string): Socket;
  fetch(url: string, init: RequestInit): Promise<Response>;
  /** Makes the bodies of uploads, for `fetch`. Default: the global `Blob`. */
  Blob?: new (parts: BlobPart[], options: { type: string }) => Blob;
  store: Store;
  /** Opens the storage for the files of unsent messages. Default: they are in memory. */
  files?(): Promise<FileStore>;
  /** Whether an earlier page has stored something about encrypted rooms. */
  hasKeys?(): boolean;
  locks: Locks;
  channel(name: string): Channel;
  /** Whether pages here can use cookies of the server at this origin; empty for the page's own. Default: yes. */
  sharesCookies?(server: string): boolean;
  /** Calls `wake` when the network or the window comes back, so that the client reconnects at once instead of waiting. */
  onWake(wake: () => void): () => void;
}

/** Locks within one process, for Node and for browsers without Web Locks. That is enough, since these share no storage. */
export class LocalLocks implements Locks {
  #held = new Map<string, Promise<void>>();

  async tryHold(name: string): Promise<Release | null> {
    return this.#held.has(name) ? null : this.#take(name);
  }

  async within<T>(name: string, work: () => Promise<T>): Promise<T> {
    while (this.#held.has(name)) await this.#held.get(name);
    const release = this.#take(name);
    try {
      return await work();
    } finally {
      release();
    }
  }

  #take(name: string): Release {
    let done = () => {};
    this.#held.set(name, new Promise<void>((resolve) => (done = resolve)));
    return () => {
      this.#held.delete(name);
      done();
    };
  }
}

/** Web Locks: the browser releases them when the tab closes or crashes. */
class BrowserLocks implements Locks {
  constructor(private readonly space: string) {}

  tryHold(name: string): Promise<Release | null> {
    return new Promise((resolve, reject) => {
      navigator.locks
        .request(this.space + name, { ifAvailable: true }, (lock) => {
          if (!lock) return resolve(null);
          return new Promise<void>((release) => resolve(release));
        })
        .catch(reject);
    });
  }

  async within<T>(name: string, work: () => Promise<T>): Promise<T> {
    return (await navigator.locks.request(this.space + name, work)) as T;
  }
}

function browserChannel(name: string): Channel {
  const inner = new BroadcastChannel(name);
  const channel: Channel = {
    post: (message) => inner.postMessage(message),
    onmessage: null,
    close: () => inner.close(),
  };
  inner.onmessage = (event) => channel.onmessage?.(event.data);
  return channel;
}

const noChannel = (): Channel => ({ post: () => {}, onmessage: null, close: () => {} });

function onBrowserWake(wake: () => void): () => void {
  const visible = () => document.visibilityState === "visible" && wake();
  const control = new AbortController();
  const { signal } = control;
  addEventListener("online", wake, { signal });
  // Only from the back-forward cache: the first load has missed nothing.
  addEventListener("pageshow", ({ persisted }) => persisted && wake(), { signal });
  // After the browser has frozen a tab in the background.
  document.addEventListener("resume", wake, { signal });
  document.addEventListener("visibilitychange", visible, { signal });
  return () => control.abort();
}

/** The steady clock catches up when it is this far behind the time of day. */
const BEHIND_MS = 1_000;

/**
 * A clock that never goes back. `ticks` may stand still while the computer sleeps, as `performance.now()` does in some
 * browsers; `wall` does not, but people and servers set it.
 */
export function steadyClock(wall: () => number, ticks: () => number): () => number {
  let start = wall() - ticks();
  return () => {
    const behind = wall() - (start + ticks());
    if (behind > BEHIND_MS) start += behind;
    return start + ticks();
  };
}

/** Whether the browser lets this page keep data. If the user blocks that, cookies, locks and channels fail, too. */
function mayKeepData(): boolean {
  try {
    return globalThis.localStorage !== null;
  } catch {
    return false;
  }
}

/** The environment of a browser, or of Node with storage in memory, for a client of this server. */
export function detectPlatform(overrides: Partial<Platform> = {}, server = ""): Platform {
  const space = namespace(server);
  const browser = typeof document !== "undefined";
  const keeps = browser && mayKeepData();
  const locks = keeps && navigator.locks ? new BrowserLocks(space) : new LocalLocks();
  // Without locks, two tabs could use the same writer: each gets its own storage.
  const shared = locks instanceof BrowserLocks && typeof indexedDB !== "undefined";
  return {
    clock: {
      now: steadyClock(
        () => Date.now(),
        () => performance.now(),
      ),
      wall: () => Date.now(),
      setTimeout: (run, ms) => setTimeout(run, ms),
      clearTimeout: (timer) => clearTimeout(timer as ReturnType<typeof setTimeout>),
    },
    random: () => Math.random(),
    randomId,
    socket: openSocket,
    fetch: (url, init) => fetch(url, init),
    store: shared ? new IndexedDbStore(`${space}rookery`) : new FallbackStore(),
    ...(shared && { files: async () => new IndexedDbFiles(`${space}rookery.files`) }),
    hasKeys: () => keeps && `${space}rookery.keys` in localStorage,
    locks,
    channel: keeps && typeof BroadcastChannel !== "undefined" ? (name) => browserChannel(space + name) : noChannel,
    sharesCookies: (server) => !browser || (keeps && sharesCookies(server, globalThis)),
    onWake: browser ? onBrowserWake : () => () => {},
    ...overrides,
  };
}

/** The time of day, in milliseconds since 1970. */
export const timeOfDay = (clock: Clock): number => clock.wall?.() ?? clock.now();

function openSocket(url: string, protocol: string): Socket {
  if (typeof WebSocket === "undefined") throw new Error("no WebSocket here: give platform.socket");
  return new WebSocket(url, [protocol]) as unknown as Socket;
}

function randomId(): string {
  if (!globalThis.crypto) throw new Refusal("unsupported", "no crypto.getRandomValues here", 0);
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
