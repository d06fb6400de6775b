/** Shows what arrives in short succession together, so that many messages a second share the cost of layout and painting. */

/** Time between two changes of the page. */
const EVERY_MS = 100;

/** See the top of this file. */
export class Batch {
  #changes = new Map<string, () => void>();
  #applied = -EVERY_MS;
  #isHeld = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /**
   * Makes a change soon. A later one with the same name takes its place. Not in a frame: when the message list scrolls, the
   * event would need another one.
   */
  add(name: string, change: () => void): void {
    this.#changes.set(name, change);
    this.#timer ??= setTimeout(() => this.#apply(), Math.max(0, this.#applied + EVERY_MS - performance.now()));
  }

  /** Makes a change at once, in place of one with the same name that waits. */
  now(name: string, change: () => void): void {
    this.#changes.delete(name);
    change();
  }

  /** Makes the changes that wait, without the rest of the pause. */
  hurry(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#apply());
  }

  /** While it is held, only `now` changes anything. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.hurry();
  }

  #apply(): void {
    this.#timer = undefined;
    if (this.#isHeld) return;
    this.#applied = performance.now();
    const changes = [...this.#changes.values()];
    this.#changes.clear();
    for (const change of changes) change();
  }
}
