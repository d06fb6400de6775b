/** The user's own status: what they choose, for all tabs of this browser, and that they are away when none of these is used. */
import type { PresenceStatus } from "@rookery/sdk";
import { account } from "../storage/account.js";
import { chat } from "../chat.svelte.js";
import { Idle } from "./idle.js";
import { ownName } from "../page/place.js";
import { steadyNow } from "../time/steady.js";
import { browser } from "../storage/storage.js";

const CHANNEL = ownName("rookery.presence");
/** Set while the user is away by itself: a tab that opens then inherits the status, and must not take it for a choice. */
const AWAY = "away";
const CHECK_EVERY_MS = 30_000;
/** Other tabs hear of input at most this often. */
const TELL_EVERY_MS = 20_000;

/** From another tab: the user has done something there, and perhaps chosen a status. */
interface Told {
  chosen?: PresenceStatus;
}

class Presence {
  #idle = new Idle(steadyNow(), account.get(AWAY) !== null);
  #channel = browser.isKept ? new BroadcastChannel(CHANNEL) : null;
  #toldAt = 0;

  begin(): void {
    for (const type of ["pointerdown", "pointermove", "keydown", "wheel"])
      addEventListener(type, () => this.#used(), { capture: true, passive: true });
    this.#channel?.addEventListener("message", ({ data: { chosen } }: MessageEvent<Told>) => {
      if (chosen) this.#take(chosen);
      else this.#idle.input(steadyNow());
      this.#check();
    });
    setInterval(() => this.#check(), CHECK_EVERY_MS);
    // A new connection may begin with the status that other devices have.
    chat.rookery.on("state", ({ state }) => {
      if (state !== "ready") return;
      this.#check();
      if (this.#idle.isAway) chat.rookery.setStatus("away");
    });
    this.#used();
  }

  choose(status: PresenceStatus): void {
    this.#take(status);
    this.#channel?.postMessage({ chosen: status } satisfies Told);
  }

  #take(status: PresenceStatus): void {
    this.#idle.chosen(steadyNow());
    account.set(AWAY, null);
    chat.rookery.setStatus(status);
  }

  #used(): void {
    const now = steadyNow();
    this.#idle.input(now);
    if (this.#idle.isAway || now - this.#toldAt >= TELL_EVERY_MS) {
      this.#toldAt = now;
      this.#channel?.postMessage({} satisfies Told);
    }
    if (this.#idle.isAway) this.#check();
  }

  #check(): void {
    const status = chat.link.state === "ready" ? this.#idle.next(chat.status, steadyNow()) : null;
    if (!status) return;
    account.set(AWAY, status === "away" || null);
    chat.rookery.setStatus(status);
  }
}

export const presence = new Presence();
