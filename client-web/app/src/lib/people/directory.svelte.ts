/** Everybody on the server, page by page. Pages are added at the end, so nothing moves while the user chooses. */
import { NOTICES_BOT, type Profile } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";

export class Directory {
  people = $state.raw<readonly Profile[]>([]);
  failure = $state.raw<unknown>(null);
  #next = $state<string | null>(null);

  /** `first` are listed before the server has responded. */
  constructor(first: readonly Profile[]) {
    this.#add(first);
  }

  get hasMore(): boolean {
    return this.#next !== null || this.failure !== null;
  }

  async more(): Promise<void> {
    try {
      const page = await chat.rookery.rest.listUsers(this.#next);
      chat.rookery.people.learn(page.items);
      this.#add(page.items);
      [this.#next, this.failure] = [page.next ?? null, null];
    } catch (error) {
      this.failure = error;
    }
  }

  #add(profiles: readonly Profile[]): void {
    const reachable = profiles.filter(({ id, disabled }) => !disabled && id !== NOTICES_BOT);
    this.people = [...new Map([...this.people, ...reachable].map((one) => [one.id, one])).values()];
  }
}
