/**
 * Values that follow a person to all devices. The server has them; the browser has a copy, and the changes that are not sent yet. Each
 * favourite and each saved message has a name of its own, so that two devices don't overwrite each other's.
 */
import { Refusal, type Rest, type Rookery } from "@rookery/sdk";
import { account, UNSENT } from "../storage/account.js";

type Values = Record<string, unknown>;

const COPY = "preferences";
const CHANGES = `${UNSENT}preferences`;
/** Changes in one request: they stay below the size of a request. */
const AT_ONCE = 200;
/** Wait after a request that has failed. */
const AGAIN_MS = 30_000;

const read = (name: string): Values => ({ ...(account.get(name) as Values | null) });

class Preferences {
  /** Without those that were removed. */
  values = $state.raw<Values>({});
  #rookery: Rookery | null = null;
  #onrefused: (error: Refusal) => void = () => {};
  #isRunning = false;
  /** Something has changed here or on the server since the last request began. */
  #isWanted = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    account.onenter(() => this.#load());
    account.onchange((name) => {
      if (name === COPY || name === CHANGES) this.#load();
    });
  }

  /** Keeps them the same as the server's. `onrefused` hears of changes that it does not take, which are undone. */
  begin(rookery: Rookery, onrefused: (error: Refusal) => void): void {
    [this.#rookery, this.#onrefused] = [rookery, onrefused];
    rookery.on("state", () => void this.#sync());
    rookery.on("preferences", () => void this.#sync());
  }

  /** Null removes a value. */
  change(changes: Values): void {
    account.set(CHANGES, { ...read(CHANGES), ...changes });
    this.#load();
    void this.#sync();
  }

  #load(): void {
    const all = Object.fromEntries(Object.entries({ ...read(COPY), ...read(CHANGES) }).filter(([, value]) => value !== null));
    if (JSON.stringify(all) !== JSON.stringify(this.values)) this.values = all;
  }

  async #sync(): Promise<void> {
    this.#isWanted = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    clearTimeout(this.#timer);
    try {
      while (this.#isWanted && this.#rookery?.connection.state === "ready") await this.#exchange(this.#rookery.rest);
    } catch {
      this.#timer = setTimeout(() => void this.#sync(), AGAIN_MS);
    } finally {
      this.#isRunning = false;
    }
  }

  async #exchange(rest: Rest): Promise<void> {
    const waiting = Object.entries(read(CHANGES));
    const sent = Object.fromEntries(waiting.slice(0, AT_ONCE));
    this.#isWanted = waiting.length > AT_ONCE;
    try {
      account.set(COPY, (await (waiting.length ? rest.changePreferences(sent) : rest.preferences())).values);
    } catch (error) {
      if (!(error instanceof Refusal) || ![400, 409, 413].includes(error.status)) throw error;
      this.#onrefused(error);
    }
    // What was changed meanwhile is sent next.
    const left = Object.entries(read(CHANGES)).filter(([name, value]) => JSON.stringify(value) !== JSON.stringify(sent[name]));
    account.set(CHANGES, left.length ? Object.fromEntries(left) : null);
    this.#load();
  }
}

export const preferences = new Preferences();
