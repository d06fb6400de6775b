/** Follows the mouse over a list of messages. */
import type { Seq } from "@rookery/sdk";
import { seqAt } from "./pointing.js";
import { steadyNow } from "../time/steady.js";

/** How long a message has to stay under a pointer that rests. While the list moves, that changes with every line. */
const POINT_MS = 150;
/** The user is aiming at something until the pointer has rested this long. */
export const AIMING_MS = 500;

export class ListPointer {
  /** The message that the pointer is at. */
  seq = $state<Seq | null>(null);
  #movedAt = -Infinity;
  #timer: ReturnType<typeof setTimeout> | undefined;

  get isAiming(): boolean {
    return steadyNow() - this.#movedAt < AIMING_MS;
  }

  readonly move = (event: PointerEvent): void => {
    clearTimeout(this.#timer);
    this.#movedAt = steadyNow();
    if (event.pointerType !== "touch") this.seq = seqAt(event.target);
  };

  readonly over = (event: PointerEvent): void => {
    clearTimeout(this.#timer);
    if (event.pointerType !== "touch") this.#timer = setTimeout(() => (this.seq = seqAt(event.target)), POINT_MS);
  };

  readonly leave = (): void => {
    clearTimeout(this.#timer);
    this.seq = null;
  };
}
