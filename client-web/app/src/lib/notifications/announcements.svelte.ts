/** What screen readers are told about other rooms. Of a burst, they get the first few events, and then the number of the others. */
import type { Entry, Id } from "@rookery/sdk";
import { steadyNow } from "../time/steady.js";

/** At most `MOST_IN_BURST` events are spoken within this time. */
const BURST_MS = 2_000;
const MOST_IN_BURST = 5;
/** The last announcements stay in the page this long, which is enough for screen readers to queue them. */
const KEPT_MS = 7_000;

/** A room without an entry stands for an invitation, or for a reply in a thread. */
export type Announcement = { room: Id; entry?: Entry } | { more: number };

class Announcements {
  current = $state.raw<readonly (Announcement & { at: number })[]>([]);
  #more = 0;
  #clearTimer: ReturnType<typeof setTimeout> | undefined;

  add(announcement: Announcement): void {
    if (this.#recent.length < MOST_IN_BURST) return this.#show(announcement);
    if (this.#more++ === 0)
      setTimeout(() => {
        this.#show({ more: this.#more });
        this.#more = 0;
      }, BURST_MS);
  }

  clear(): void {
    this.current = [];
  }

  get #recent(): Announcements["current"] {
    return this.current.filter(({ at }) => steadyNow() - at < BURST_MS);
  }

  #show(announcement: Announcement): void {
    this.current = [...this.#recent, { ...announcement, at: steadyNow() }];
    clearTimeout(this.#clearTimer);
    this.#clearTimer = setTimeout(() => this.clear(), KEPT_MS);
  }
}

export const announcements = new Announcements();
