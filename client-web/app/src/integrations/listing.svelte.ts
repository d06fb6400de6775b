/** A list of things on the server that a dialog shows, adds to and changes. */
import { Refusal, type List } from "@rookery/sdk";
import { Attempt } from "../lib/errors/attempt.svelte.js";
import { t } from "../lib/settings/language.svelte.js";
import { fieldsOf, reason } from "../lib/errors/reasons.js";
import { integrationTexts as words } from "../texts/integrations.js";

/** Asked before something that can't be taken back. `act`: the word on the button. */
export interface Question {
  title: string;
  text: string;
  act: string;
  work: () => Promise<unknown>;
}

/** See the top of this file. */
export class Listing<T> extends Attempt {
  /** Null until they are loaded. */
  items = $state.raw<T[] | null>(null);
  question = $state.raw<Question | null>(null);
  #loads = 0;

  constructor(
    private readonly list: () => Promise<List<T>>,
    readonly keyOf: (item: T) => string,
  ) {
    super();
  }

  /** An answer that a later one has overtaken is dropped. */
  async load(): Promise<void> {
    const turn = ++this.#loads;
    const { items } = await this.list();
    if (turn === this.#loads) this.items = items;
  }

  /** Shows what the server has just made or changed, even if the list can't be loaded again: its secret is shown with it. */
  include(item: T): void {
    const items = this.items ?? [];
    const at = items.findIndex((one) => this.keyOf(one) === this.keyOf(item));
    this.#loads += 1;
    this.items = at < 0 ? [...items, item] : items.with(at, item);
  }

  /** Changes something on the server, and loads the list again. */
  change(work: () => Promise<unknown>): Promise<void> {
    return this.run(async () => {
      await work();
      await this.load();
    });
  }
}

/** The server's own words say best what is wrong with a field, such as an address that it may not reach. */
export function whyRefused(error: unknown): string {
  const labels: Record<string, string> = { url: words.address, name: t.name, display_name: t.displayName, secret: words.existingSecret };
  const told = fieldsOf(error)
    .map(({ field, message }) => `${labels[field] ?? field}: ${message}`)
    .join(" · ");
  return error instanceof Refusal && error.code === "invalid" && told ? told : reason(error);
}
