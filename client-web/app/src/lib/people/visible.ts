/** Watches the users who are on screen, so that a list of any length stays below the server's limit of watched users. */
import type { Id } from "@rookery/sdk";

/** Changes within this time share their frames: scrolling would otherwise send two for each row. */
const BATCH_MS = 250;

/** See the top of this file. */
export class VisibleUsers {
  /** One item for each element, because several may show the same user. */
  readonly #shown = new Set<{ user: Id }>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #stop = () => {};

  constructor(private readonly watch: (users: Id[]) => () => void) {}

  /** Watches a user until the returned function is called. */
  add(user: Id): () => void {
    const item = { user };
    this.#shown.add(item);
    this.#schedule();
    return () => {
      this.#shown.delete(item);
      this.#schedule();
    };
  }

  #schedule(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      // The new ones first: those who stay cost no frame.
      const stopBefore = this.#stop;
      this.#stop = this.watch([...new Set([...this.#shown].map(({ user }) => user))]);
      stopBefore();
    }, BATCH_MS);
  }
}
