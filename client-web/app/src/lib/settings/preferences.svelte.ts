/**
 * Values that follow a person to all devices. The server has them; the browser has a copy, and the changes that are not sent yet. Each
 * favourite and each saved message has a name of its own, so that two devices don't overwrite each other's.
 */
import type { Rookery } from "@rookery/sdk";
import { account, UNSENT } from "../storage/account.js";
import { Lane } from "../storage/queue.svelte.js";

type Values = Record<string, unknown>;

const ITEMS = "settings/preferences/";
const COPY = "preferences";
/** Where releases up to 0.4 have stored the waiting changes. */
const EARLIER_CHANGES = `${UNSENT}preferences`;
/** Changes in one request: they stay below the size of a request. */
const AT_ONCE = 200;

const read = (name: string): Values => ({ ...(account.get(name) as Values | null) });

class Preferences {
  /** Without those that were removed. */
  values = $state.raw<Values>({});
  #rookery: Rookery | null = null;
  /** A change that the server refuses is undone. */
  readonly #lane = new Lane<[name: string, value: unknown]>("preferences", {
    send: (changes) => this.#send(changes),
    atOnce: AT_ONCE,
    isReported: () => true,
  });

  constructor() {
    this.#lane.onchange(() => this.#show());
    account.onenter(() => {
      this.change(read(EARLIER_CHANGES));
      account.set(EARLIER_CHANGES, null);
    });
    account.onchange((name) => void (name === COPY && this.#show()));
  }

  /** Keeps them the same as the server's. */
  begin(rookery: Rookery): void {
    this.#rookery = rookery;
    rookery.view.on("changed", ({ before, isSnapshot }) => {
      const names = [...before.keys()].flatMap((key) => (key.startsWith(ITEMS) ? key.slice(ITEMS.length) : []));
      const values = rookery.view.under(ITEMS);
      if (isSnapshot) this.#store(Object.fromEntries(values));
      else if (names.length) this.#store({ ...read(COPY), ...Object.fromEntries(names.map((name) => [name, values.get(name)])) });
    });
  }

  /** Null removes a value. */
  change(changes: Values): void {
    this.#lane.add(Object.entries(changes), ([name]) => name);
  }

  /** The view may follow the response, so the copy takes the changes over. If the view has changed a value meanwhile, it decides. */
  async #send(changes: [name: string, value: unknown][]): Promise<void> {
    const { rest, view } = this.#rookery!;
    const before = view.under(ITEMS);
    await rest.changePreferences(Object.fromEntries(changes));
    const unseen = changes.filter(([name]) => view.get(ITEMS + name) === before.get(name));
    this.#store({ ...read(COPY), ...Object.fromEntries(unseen) });
  }

  #store(values: Values): void {
    account.set(COPY, Object.fromEntries(Object.entries(values).filter(([, value]) => value != null)));
    this.#show();
  }

  #show(): void {
    const all = Object.fromEntries(
      Object.entries({ ...read(COPY), ...Object.fromEntries(this.#lane.changes) }).filter(([, value]) => value !== null),
    );
    if (JSON.stringify(all) !== JSON.stringify(this.values)) this.values = all;
  }
}

export const preferences = new Preferences();
