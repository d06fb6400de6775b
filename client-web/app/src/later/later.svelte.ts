/** The user's scheduled messages and reminders. The server has them, and announces each change like one of the preferences. */
import { Refusal, type Id, type NewScheduledItem, type ScheduledChange, type ScheduledItem, type Seq } from "@rookery/sdk";
import { untrack } from "svelte";
import { chat } from "../lib/chat.svelte.js";
import { preferences } from "../lib/settings/preferences.svelte.js";
import { settings } from "../lib/settings/settings.svelte.js";
import { kept } from "../lib/state/kept.svelte.js";
import { Lane } from "../lib/storage/queue.svelte.js";
import { Creator } from "./creator.js";

/** A preference that is set while the user has items. Without it, a page does not ask for the list until the user opens it. */
const HAS_ITEMS = "later.has-items";
/** A time this far ahead is in the server's future, also if the device's clock is slow. */
const SURELY_FUTURE_MS = 86_400_000;

/** Whether a failed request has certainly changed nothing. */
export const isRefused = (error: unknown): boolean => error instanceof Refusal && error.status >= 400 && error.status < 500;

class Later {
  /** Whether `items` are from the server. Changing those of the last visit could overwrite a newer text. */
  isLoaded = $state(false);
  /** Why the list could not be loaded. */
  failure = $state.raw<unknown>(null);
  readonly #requests = chat.rookery.rest.scheduled;
  readonly #creator = new Creator(this.#requests);
  /** The ids of the due reminders that are ticked off. The refusal of one that is gone already needs no notice. */
  readonly #finished = new Lane<Id>("reminders", { send: ([id]) => this.#deleteFinished(id) });
  readonly #items = $derived(kept.scheduled?.filter(({ id }) => !this.#finished.changes.includes(id)) ?? null);
  #isLoading = false;
  /** The list may have changed since the running request began. */
  #isOutdated = false;

  /** By time. Until they are loaded, those of the last visit, or null. */
  get items(): ScheduledItem[] | null {
    return this.#items;
  }

  get hasItems(): boolean {
    return !!this.items?.length || preferences.values[HAS_ITEMS] === true;
  }

  /** Keeps the list current for as long as the calling component exists. */
  follow(isShown: () => boolean): void {
    const isWanted = $derived(chat.link.state === "ready" && !chat.me?.external && (this.hasItems || isShown()));
    $effect(() => {
      if (!isWanted) return;
      untrack(() => void this.load());
      return chat.rookery.on("preferences", () => void this.load());
    });
  }

  async load(): Promise<void> {
    this.#isOutdated = true;
    if (this.#isLoading) return;
    this.#isLoading = true;
    while (this.#isOutdated) {
      this.#isOutdated = false;
      try {
        const { items } = await this.#requests.list();
        this.failure = null;
        if (this.#isOutdated) continue;
        [kept.scheduled, this.isLoaded] = [items, true];
        this.#mark(items.length > 0);
      } catch (error) {
        this.failure = error;
      }
    }
    this.#isLoading = false;
  }

  async create(wanted: NewScheduledItem): Promise<Id> {
    try {
      const { id } = await this.#creator.create(wanted);
      this.#mark(true);
      return id;
    } catch (error) {
      // The server may have stored it, so the next connection has to look.
      if (!isRefused(error)) this.#mark(true);
      throw error;
    }
  }

  /** Creates a reminder that is due at once, with a new notice. */
  async remindNow(about: Pick<NewScheduledItem, "room" | "target" | "note" | "repeat">): Promise<void> {
    // Only a change accepts a time that is not in the future.
    await this.change(await this.create({ ...about, type: "reminder", at: Date.now() + SURELY_FUTURE_MS }), { at: 0 });
  }

  async change(id: Id, change: ScheduledChange): Promise<void> {
    await this.#requests.change(id, change).finally(() => void this.load());
  }

  async delete(id: Id): Promise<void> {
    await this.#requests.delete(id).finally(() => void this.load());
  }

  /** Marks a due reminder as done. Its message is no longer saved either, because both were one row. */
  finish({ id, room, target }: Pick<ScheduledItem, "id" | "room"> & { target?: Seq | undefined }): void {
    this.#finished.add([id], () => id);
    if (target) settings.setSaved(room, target, false);
  }

  async #deleteFinished(id: Id): Promise<void> {
    await this.delete(id);
    // The list that is being loaded arrives after the change has left the queue.
    kept.scheduled &&= kept.scheduled.filter((item) => item.id !== id);
  }

  #mark(hasItems: boolean): void {
    if (hasItems !== (preferences.values[HAS_ITEMS] === true)) preferences.change({ [HAS_ITEMS]: hasItems || null });
  }
}

/** Marked as pure, so that the element's build leaves it out. */
export const later = /* @__PURE__ */ new Later();
