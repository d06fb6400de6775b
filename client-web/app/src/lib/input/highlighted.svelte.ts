/** The item of a list that Enter takes, while the keyboard stays in a search field. It is the first one until the user goes to another. */
export class Highlighted<T> {
  #key = $state<string | null>(null);

  constructor(
    private readonly items: () => readonly T[],
    private readonly keyOf: (item: T) => string,
  ) {}

  /** Undefined in an empty list, and if the item that the user went to is gone. */
  get item(): T | undefined {
    return this.#key === null ? this.items()[0] : this.items().find((item) => this.keyOf(item) === this.#key);
  }

  is(item: T): boolean {
    return this.item !== undefined && this.keyOf(this.item) === this.keyOf(item);
  }

  /** Null for the first one, as after another search. */
  goTo(item: T | null): void {
    this.#key = item === null ? null : this.keyOf(item);
  }

  /** Handles the arrows and Enter. Returns whether the key has done something. */
  onkeydown(event: KeyboardEvent, take: (item: T) => void): boolean {
    const [all, { item }] = [this.items(), this];
    const by = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (by && all.length) this.goTo(all.at(((item === undefined ? -1 : all.indexOf(item)) + by) % all.length)!);
    else if (event.key === "Enter" && item !== undefined) take(item);
    else return false;
    event.preventDefault();
    return true;
  }
}

/** For the highlighted element: scrolls just as far as needed to see it. */
export function inSight(element: HTMLElement): void {
  // The list must not move under the pointer.
  if (!element.matches(":hover")) element.scrollIntoView({ block: "nearest" });
}
