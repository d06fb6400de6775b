/** What the user wants to be notified of. The server has it for all devices, and this browser a copy. */
import type { Id, Millis, NotificationSettings, QuietDays, Seq } from "@rookery/sdk";
import { rookery } from "../state/client.js";
import { onView } from "../state/view.js";
import { account, UNSENT } from "../storage/account.js";
import { isMuted, isQuiet, isQuietDay, type QuietHours, type RoomChoice } from "./attention.js";
import { deviceZone } from "../time/zone.js";
import { ALL_ROOMS, DEFAULT_CHOICE, merge, roomSettingsFor, settingsFor, type Choices } from "./choices.js";
import { clock } from "../time/clock.svelte.js";
import { subscribe, unsubscribe } from "./push.js";
import { Lane } from "../storage/queue.svelte.js";
import { browser, workerRegistration } from "../storage/storage.js";

const CHOICES = `${UNSENT}notifications`;
/** Whether this browser shows notifications; missing if nobody has been asked. */
const ON = "notify";
/** The page checks at this interval whether the clocks have changed. */
const CLOCK_CHECK_MS = 300_000;

const NO_CHOICES: Choices = { quiet: { from: 0, until: 0 }, show_text: null, rooms: {}, utc_offset: null, unsent: [], is_old: false };

const utcOffset = (): number => -new Date().getTimezoneOffset();

class Notifications {
  #stored = $state.raw(NO_CHOICES);
  #on = $state(browser.get(ON));
  #subscribing: Promise<void> = Promise.resolve();
  /** The rooms whose choices the server does not have yet, and `ALL_ROOMS`. The server refuses those of a room that the user has left. */
  readonly #lane = new Lane<Id>("notifications", { send: ([what]) => this.#send(what) });

  constructor() {
    account.onenter(() => ([this.#stored, this.#on] = [read(), browser.get(ON)]));
    account.onchange((name) => {
      if (name === CHOICES) this.#stored = read();
    });
    browser.onchange((name, on) => {
      if (name === ON) this.#on = on;
    });
  }

  /** Keeps the choices the same as the server's, and the subscription for Web Push alive. */
  begin(): void {
    let isSubscribed = false;
    onView("settings/", (_, changed, isSnapshot) => {
      if (isSnapshot || changed.some((key) => !key.startsWith("preferences/"))) this.#takeOver();
      if (!isSubscribed && this.on) this.subscribe();
      isSubscribed = true;
    });
    // The server needs the new offset for the quiet hours when the clocks change.
    setInterval(() => this.#stored.utc_offset !== utcOffset() && this.#takeOver(), CLOCK_CHECK_MS);
  }

  /** Whether this browser shows notifications. It may not allow that any more. */
  get on(): boolean {
    return !!this.#on && "Notification" in globalThis && Notification.permission === "granted";
  }

  /** Whether the user may be asked for notifications. */
  get mayAsk(): boolean {
    return this.#on === null && "Notification" in globalThis && Notification.permission === "default";
  }

  /** Asks the browser for its permission, if that is necessary: only after a click. Returns whether they are shown. */
  async enable(on: boolean): Promise<boolean> {
    const allowed = on && "Notification" in globalThis && (await Notification.requestPermission()) === "granted";
    this.#on = allowed;
    browser.set(ON, allowed);
    this.subscribe();
    return allowed;
  }

  /** Subscribes this browser for Web Push, or ends that if it shows no notifications. */
  subscribe(): void {
    const { rest } = rookery;
    // Without it, notifications are shown while the application is open. The next start tries again.
    this.#subscribing = this.#subscribing.then(() => (this.on ? subscribe(rest) : unsubscribe(rest))).catch(() => {});
  }

  get quiet(): QuietHours {
    return this.#stored.quiet;
  }

  changeQuiet(quiet: QuietHours): void {
    this.#choose(ALL_ROOMS, { quiet });
  }

  /** Null for none, and undefined if the server has no such setting. */
  get quietDays(): QuietDays | null | undefined {
    return this.#stored.quiet_days;
  }

  /** The end of the pause of all notifications; 0 without one. */
  get pausedUntil(): Millis {
    const until = this.#stored.paused_until ?? 0;
    return until > Math.max(clock.now, Date.now()) ? until : 0;
  }

  /** Whether a time is in the quiet hours or on a quiet day. */
  isQuietAt(now: Millis): boolean {
    return isQuiet(this.quiet, new Date(now)) || (!!this.quietDays && isQuietDay(this.quietDays, now));
  }

  /** Unlike the other choices, these need a connection: the promise rejects without one. */
  async changeSilence(change: { paused_until?: Millis; quiet_days?: QuietDays }): Promise<void> {
    await rookery.rest.changeNotifications(change);
    this.#change(change);
  }

  /** Whether notifications have the text of the message. Those of servers that keep no choice always had it. */
  get showText(): boolean {
    return this.#stored.show_text ?? true;
  }

  changeShowText(show_text: boolean): void {
    this.#choose(ALL_ROOMS, { show_text });
  }

  /** The rooms in which the user has chosen to be notified of every message. */
  get roomsWithAll(): Id[] {
    return Object.keys(this.#stored.rooms).filter((room) => this.of(room).level === "all");
  }

  of(room: Id): RoomChoice {
    return this.#stored.rooms[room] ?? DEFAULT_CHOICE;
  }

  /** Whether the user has paused the notifications of a room. */
  isPaused(room: Id): boolean {
    return this.of(room).muted_until > clock.now;
  }

  isMuted(room: Id): boolean {
    return isMuted(this.of(room), clock.now);
  }

  choose(room: Id, change: Partial<RoomChoice>): void {
    this.#choose(room, { rooms: { ...this.#stored.rooms, [room]: { ...this.of(room), ...change } } });
  }

  #choose(what: Id, change: Partial<Choices>): void {
    this.#change(change);
    this.#lane.add([what], String);
  }

  #change(change: Partial<Choices>): void {
    this.#stored = { ...this.#stored, ...change };
    account.set(CHOICES, this.#stored);
  }

  /** Takes over what the view has, and queues what the server lacks. */
  #takeOver(): void {
    const { view } = rookery;
    const theirs = view.isCurrent && view.get<NotificationSettings>("settings/notifications");
    if (!theirs) return;
    const rooms = [...view.under<NotificationSettings["rooms"][number]>("settings/rooms/").values()];
    const waiting = this.#lane.changes;
    const merged = merge({ ...this.#stored, unsent: [...this.#stored.unsent, ...waiting] }, { ...theirs, rooms }, utcOffset());
    this.#change({ ...merged, unsent: [] });
    this.#lane.add(
      merged.unsent.filter((what) => !waiting.includes(what)),
      String,
    );
  }

  async #send(what: Id): Promise<unknown> {
    const { rest } = rookery;
    if (what !== ALL_ROOMS) return rest.setRoomNotifications(what, roomSettingsFor(this.#stored, what));
    // The request replaces the settings that the user has not chosen here, too, and the first snapshot may not have arrived.
    const show_text = this.#stored.show_text ?? (await rest.notifications()).show_text;
    return rest.setNotifications(settingsFor({ ...this.#stored, show_text }, utcOffset(), deviceZone()));
  }
}

function read(): Choices {
  const stored = (account.get(CHOICES) ?? {}) as Partial<Choices>;
  return {
    ...NO_CHOICES,
    ...stored,
    quiet: { ...NO_CHOICES.quiet, ...stored.quiet },
    rooms: { ...stored.rooms },
    unsent: stored.unsent ?? [],
    is_old: stored.is_old ?? !stored.unsent,
  };
}

/** Closes the notifications that are still shown: all, or that of a room, unless it is for a message behind `upto`. */
export async function closeNotifications(tag?: Id, upto: Seq = Infinity): Promise<void> {
  const registration = await workerRegistration();
  const shown = (await registration?.getNotifications(tag === undefined ? {} : { tag })) ?? [];
  for (const one of shown) if ((one.data as { seq: Seq }).seq <= upto) one.close();
}

export const notifications = new Notifications();
