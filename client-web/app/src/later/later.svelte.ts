/** The user's scheduled messages and reminders. The view has them. */
import { Refusal, type Id, type NewScheduledItem, type ScheduledChange, type ScheduledItem, type Seq } from "@rookery/sdk";
import { untrack } from "svelte";
import { chat } from "../lib/chat.svelte.js";
import { settings } from "../lib/settings/settings.svelte.js";
import { kept } from "../lib/state/kept.svelte.js";
import { onView } from "../lib/state/view.js";
import { Lane } from "../lib/storage/queue.svelte.js";
import { Creator } from "./creator.js";

/** A time this far ahead is in the server's future, also if the device's clock is slow. */
const SURELY_FUTURE_MS = 86_400_000;

/** Whether a failed request has certainly changed nothing. */
export const isRefused = (error: unknown): boolean => error instanceof Refusal && error.status >= 400 && error.status < 500;

class Later {
  /** Whether `items` are from the server. Changing those of the last visit could overwrite a newer text. */
  isLoaded = $state(false);
  readonly #requests = chat.rookery.rest.scheduled;
  readonly #creator = new Creator(this.#requests);
  /** The ids of the due reminders that are ticked off. The refusal of one that is gone already needs no notice. */
  readonly #finished = new Lane<Id>("reminders", { send: ([id]) => this.#deleteFinished(id) });
  readonly #items = $derived(kept.scheduled?.filter(({ id }) => !this.#finished.changes.includes(id)) ?? null);

  /** By time. Until they are loaded, those of the last visit, or null. */
  get items(): ScheduledItem[] | null {
    return this.#items;
  }

  get hasItems(): boolean {
    return !!this.items?.length;
  }

  /** Keeps the list current for as long as the calling component exists. */
  follow(): void {
    $effect(() =>
      untrack(() =>
        onView<ScheduledItem>("later/", (items) => {
          [kept.scheduled, this.isLoaded] = [[...items.values()].sort((a, b) => a.at - b.at), true];
        }),
      ),
    );
  }

  async create(wanted: NewScheduledItem): Promise<Id> {
    return (await this.#creator.create(wanted)).id;
  }

  /** Creates a reminder that is due at once, with a new notice. */
  async remindNow(about: Pick<NewScheduledItem, "room" | "target" | "note" | "repeat">): Promise<void> {
    // Only a change accepts a time that is not in the future.
    await this.change(await this.create({ ...about, type: "reminder", at: Date.now() + SURELY_FUTURE_MS }), { at: 0 });
  }

  async change(id: Id, change: ScheduledChange): Promise<void> {
    await this.#requests.change(id, change);
  }

  async delete(id: Id): Promise<void> {
    await this.#requests.delete(id);
  }

  /** Marks a due reminder as done. Its message is no longer saved either, because both were one row. */
  finish({ id, room, target }: Pick<ScheduledItem, "id" | "room"> & { target?: Seq | undefined }): void {
    this.#finished.add([id], () => id);
    if (target) settings.setSaved(room, target, false);
  }

  async #deleteFinished(id: Id): Promise<void> {
    await this.delete(id);
    // The view may follow after the change has left the queue.
    kept.scheduled &&= kept.scheduled.filter((item) => item.id !== id);
  }
}

/** Marked as pure, so that the element's build leaves it out. */
export const later = /* @__PURE__ */ new Later();
