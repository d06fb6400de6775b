/** The app's key-value storage, with the keys of one server. */
import { within } from "../runtime/deadline.js";
import { LocalLocks, type Clock } from "../runtime/platform.js";
import { STORE_MS } from "../storage/outboxwriter.js";

/** The methods that `expo-sqlite/kv-store` and AsyncStorage have in common. A value must be replaced as a whole or not at all. */
export interface KeyValueStorage {
  getItem(key: string): Promise<string | null> | string | null;
  setItem(key: string, value: string): Promise<void> | void;
  removeItem(key: string): Promise<void> | void;
}

/** All clients of the app share these locks, because they may share storage. */
export const locks: LocalLocks = new LocalLocks();

/** See the top of this file. Each call rejects if storage fails, or does not respond within `STORE_MS`. */
export class Records {
  /** `report` receives every failure. */
  constructor(
    private readonly storage: KeyValueStorage,
    private readonly server: string,
    private readonly clock: Clock,
    private readonly report: (error: unknown) => void,
  ) {}

  get(name: string): Promise<string | null> {
    return this.#call(name, (key) => this.storage.getItem(key));
  }

  set(name: string, value: string): Promise<void> {
    return this.#call(name, (key) => this.storage.setItem(key, value));
  }

  remove(name: string): Promise<void> {
    return this.#call(name, (key) => this.storage.removeItem(key));
  }

  /** Parses a record. A damaged one counts as missing, so that the next write replaces it. */
  async read<T>(name: string): Promise<T | null> {
    const text = await this.get(name);
    try {
      return JSON.parse(text ?? "null") as T | null;
    } catch {
      this.report(new Error(`the stored record "${name}" is damaged`));
      return null;
    }
  }

  /** Runs `work` after all earlier work on this record. */
  inTurn<T>(name: string, work: () => Promise<T>): Promise<T> {
    return locks.within(this.#key(name), work);
  }

  /** The number is the version of the records' format. */
  #key(name: string): string {
    return `rookery.1 ${this.server} ${name}`;
  }

  #call<T>(name: string, work: (key: string) => Promise<T> | T): Promise<T> {
    return within(this.clock, STORE_MS, async () => work(this.#key(name))).catch((error: unknown) => {
      this.report(error);
      throw error;
    });
  }
}
