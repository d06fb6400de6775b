/**
 * Small values in the browser. Nothing here fails: what a browser blocks, or has no room for, is kept until the page is closed. Only
 * this file uses `localStorage` and `sessionStorage`.
 */
import { isEmbedded } from "../page/host.js";
import { ownName } from "../page/place.js";

const PREFIX = ownName("rookery.");
const PROBE = "probe";

/** Values as JSON, by name. */
class Values {
  readonly #storage: Storage | null;
  /** What the storage has not taken. */
  readonly #spare = new Map<string, string>();

  constructor(open: () => Storage | null) {
    try {
      this.#storage = open();
    } catch {
      this.#storage = null;
    }
  }

  /** Whether the browser lets the page keep data. */
  get isKept(): boolean {
    return this.#storage !== null;
  }

  /** Whether a new value would outlast this page: the storage is neither blocked nor full. */
  get isWritable(): boolean {
    this.set(PROBE, true);
    const isStored = !this.#spare.has(PROBE);
    this.set(PROBE, null);
    return isStored;
  }

  /** The value as it is written there; null without one. */
  text(name: string): string | null {
    return this.#spare.get(name) ?? this.#storage?.getItem(PREFIX + name) ?? null;
  }

  get(name: string): unknown {
    return parse(this.text(name));
  }

  /** Null removes it. */
  set(name: string, value: unknown): void {
    this.#spare.delete(name);
    if (value === null) return this.#storage?.removeItem(PREFIX + name);
    const text = JSON.stringify(value);
    try {
      if (this.#storage) return this.#storage.setItem(PREFIX + name, text);
    } catch {
      // It is full.
    }
    this.#spare.set(name, text);
  }

  names(prefix: string): string[] {
    const stored = Object.keys(this.#storage ?? {}).flatMap((key) => (key.startsWith(PREFIX) ? [key.slice(PREFIX.length)] : []));
    return [...new Set([...stored, ...this.#spare.keys()])].filter((name) => name.startsWith(prefix));
  }

  /** Hears what other tabs change. */
  onchange(listener: (name: string, value: unknown) => void): void {
    addEventListener("storage", ({ storageArea, key, newValue }) => {
      if (storageArea === this.#storage && key?.startsWith(PREFIX)) listener(key.slice(PREFIX.length), parse(newValue));
    });
  }
}

function parse(text: string | null): unknown {
  try {
    return JSON.parse(text ?? "null");
  } catch {
    return null;
  }
}

/** What this browser keeps, whoever uses it. What is about a person belongs into `account.ts`. Nobody signs out of the element, so its values end with the tab. */
export const browser = new Values(() => (isEmbedded ? sessionStorage : localStorage));
/** What outlasts a reload of this tab. */
export const tab = new Values(() => sessionStorage);

/** Undefined on pages without encryption, where the browser blocks it, and in the element. */
export async function openCache(name: string): Promise<Cache | undefined> {
  if (isEmbedded) return undefined;
  try {
    return await caches.open(name);
  } catch {
    return undefined;
  }
}

/** The service worker. Undefined while developing, on pages without encryption, and where the browser blocks it. */
export const serviceWorker = (): ServiceWorkerContainer | undefined => (browser.isKept ? navigator.serviceWorker : undefined);

export const workerRegistration = async (): Promise<ServiceWorkerRegistration | undefined> =>
  serviceWorker()
    ?.getRegistration()
    .catch(() => undefined);
