/** Shows notifications while the application is open: once in each browser, though every tab receives every message. */
import { isMentioned, type Entry, type Id, type Millis, type MyRoom, type Seq } from "@rookery/sdk";
import { isQuiet, isWanted } from "./attention.js";
import { authorName } from "./author.js";
import { chat } from "./chat.svelte.js";
import { gistOf } from "./gist.js";
import { t } from "./language.svelte.js";
import { closeNotifications, notifications } from "./notifications.svelte.js";
import { ownName } from "./place.js";
import { roomHref, router } from "./route.svelte.js";
import { browser, serviceWorker, workerRegistration } from "./storage.js";

/** The tab that has this lock shows the notifications. When it closes, the next one does. */
const LEADER = ownName("rookery.notifier");
/** A message that is visible in another tab or on another device is marked as read within this time, and needs no notification. */
const GRACE_MS = 1_500;
const MAX_LETTERS = 200;

/** What the service worker needs after a click, and the next tab to close the notification. */
interface NotificationData {
  open: string;
  seq: Seq;
  thread?: Seq;
}

/** What the service worker tells this page, or asks it. */
interface WorkerMessage {
  /** The user has clicked on a notification: its address. */
  open?: string;
  /** Whether the page shows this room. */
  shows?: Id;
  /** The server has sent a notification, which the worker shows. */
  pushed?: { room: Id; seq: Seq };
  /** The browser has ended the subscription for Web Push. */
  expired?: true;
}

class Notifier {
  #isLeader = false;
  /** The last message that was shown for each room, and the first one of its thread if it is in one that the user follows. */
  #shown = new Map<Id, { seq: Seq; thread?: Seq }>();
  /** There was a message to show, but the user has not been asked yet: a good moment for that. */
  missed = $state(false);

  begin(): void {
    // Pages without encryption have neither locks nor notifications.
    if (!navigator.locks) return;
    // Without site data, each tab has a session of its own.
    if (!browser.isKept) this.#isLeader = true;
    else void navigator.locks.request(LEADER, async () => {
      this.#isLeader = true;
      await this.#takeOver();
      return new Promise(() => {});
    });
    chat.rookery.on("news", ({ room, entries }) => void this.#notify(room, entries));
    chat.rookery.on("rooms", () => this.#closeRead());
    chat.rookery.on("threads", (heads) => {
      for (const { room, root, head, read } of heads) {
        if (head !== undefined) void this.#notifyFollower(room, root, head);
        if (read !== undefined) this.#closeRead();
      }
    });
    notifications.begin(chat.rookery);
    serviceWorker()?.addEventListener("message", ({ data, ports }: MessageEvent<WorkerMessage>) => {
      const { current } = router;
      if (data.open) router.go(data.open);
      if (data.shows) ports[0]?.postMessage(current.page === "room" && current.room === data.shows);
      if (data.pushed) this.#shown.set(data.pushed.room, { seq: data.pushed.seq });
      if (data.expired) notifications.subscribe();
    });
  }

  /** The tab that showed them before can't close them any more. */
  async #takeOver(): Promise<void> {
    const registration = await workerRegistration();
    for (const { tag, data } of (await registration?.getNotifications()) ?? []) this.#shown.set(tag, data as NotificationData);
    this.#closeRead();
  }

  async #notify(id: Id, entries: readonly Entry[]): Promise<void> {
    await notifications.refresh();
    const room = chat.rookery.room(id);
    const now = Date.now();
    const entry = room && entries.findLast((one) => isWanted(one, room, notifications.of(id), chat.rookery.me, now));
    if (!entry || isSilent(now)) return;
    await new Promise((resolve) => setTimeout(resolve, GRACE_MS));
    if (!notifications.on) this.missed ||= notifications.mayAsk && isUnread(id, entry.seq);
    await this.#show(room, entry);
  }

  /** Replies in threads are not among the messages of the room, unless they mention the user. */
  async #notifyFollower(id: Id, root: Seq, seq: Seq): Promise<void> {
    await notifications.refresh();
    const room = chat.rookery.room(id);
    if (!room || notifications.isMuted(id) || isSilent(Date.now())) return;
    await new Promise((resolve) => setTimeout(resolve, GRACE_MS));
    if (!notifications.on || !this.#isLeader || !isUnread(id, seq, root)) return;
    const page = await chat.rookery.rest.entries(id, { after: seq - 1 }, 1).catch(() => null);
    const entry = page?.entries[0];
    if (entry?.seq === seq && entry.from !== chat.rookery.me && !entry.masked) await this.#show(room, entry, root);
  }

  async #show(room: MyRoom, sent: Entry, thread?: Seq): Promise<void> {
    const { id } = room;
    if (!notifications.on || !this.#isLeader || !isUnread(id, sent.seq, thread)) return;
    // It may have been edited or deleted meanwhile.
    const entry = await chat.rookery.rest.messages(id, [sent.seq]).then(({ items }) => items[0] ?? sent, () => sent);
    if (entry.masked) return;
    const author = chat.profiles.get(entry.from) ?? (await chat.rookery.rest.user(entry.from).catch(() => null));
    if (!isUnread(id, entry.seq, thread) || (this.#shown.get(id)?.seq ?? 0) >= entry.seq) return;
    const name = author ? authorName(author) : "";
    const text = notifications.showText ? gistOf(entry) : t.withoutText[isMentioned(chat.rookery.me, entry) ? "mention" : "message"];
    const data: NotificationData = { open: roomHref(id, entry.seq), seq: entry.seq, ...(thread !== undefined && { thread }) };
    this.#shown.set(id, data);
    await show(room.visibility === "direct" ? name : t.nameInRoom(name, chat.title(room)), {
      body: [...text].length > MAX_LETTERS ? `${[...text].slice(0, MAX_LETTERS).join("")}…` : text, tag: id, data,
    });
  }

  /** Closes what was read, here or elsewhere, or deleted. */
  #closeRead(): void {
    for (const [room, { seq, thread }] of this.#shown) {
      const last = chat.rookery.room(room)?.last;
      if (!chat.started || (isUnread(room, seq, thread) && !(last?.seq === seq && last.masked))) continue;
      this.#shown.delete(room);
      void closeNotifications(room, seq);
    }
  }
}

/** Whether the user wants no notifications now. */
const isSilent = (now: Millis): boolean => chat.status === "dnd" || isQuiet(notifications.quiet, new Date(now));

/** Nothing is unread in a room that the user has left. Replies in a thread are read there. */
function isUnread(id: Id, seq: Seq, thread?: Seq): boolean {
  const room = chat.rookery.room(id);
  if (!room) return false;
  return (thread === undefined ? room.read_seq ?? Infinity : (chat.threads.find(id, thread)?.read_seq ?? 0)) < seq;
}

/** The service worker shows it, so that a click on it leads to the message even when the tab is closed. */
async function show(title: string, options: NotificationOptions & { data: NotificationData }): Promise<void> {
  const registration = await workerRegistration();
  if (registration?.active) return registration.showNotification(title, { ...options, ...{ renotify: true } });
  // While developing, there is no worker.
  const shown = new Notification(title, options);
  shown.onclick = () => {
    window.focus();
    router.go(options.data.open);
  };
}

export const notifier = new Notifier();
