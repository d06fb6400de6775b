/**
 * Tells the user what concerns them while the application is open. Notifications and sounds come once in each browser, though every tab
 * receives every message. Each tab has its own announcements for screen readers.
 */
import { isMentioned, isOnlyInThread, threadOf, type Entry, type Id, type Millis, type MyRoom, type Seq } from "@rookery/sdk";
import { untrack } from "svelte";
import { words } from "../../texts/attention.js";
import { announcements } from "./announcements.svelte.js";
import { watchAssignments } from "./assignments.js";
import { isWanted } from "./attention.js";
import { authorName } from "../messages/author.js";
import { chat } from "../chat.svelte.js";
import { gistOf } from "../messages/gist.js";
import { t } from "../settings/language.svelte.js";
import { closeNotifications, notifications } from "./notifications.svelte.js";
import { ownName } from "../page/place.js";
import { roomHref, router, threadHref } from "../navigation/route.svelte.js";
import { playSound, wantsSound } from "./sound.js";
import { isAnnouncing } from "../timeline/arrivals.js";
import { steadyNow } from "../time/steady.js";
import { browser, serviceWorker, workerRegistration } from "../storage/storage.js";

/** The tab that has this lock shows the notifications. When it closes, the next one does. */
const LEADER = ownName("rookery.notifier");
/** A message that is visible in another tab or on another device is marked as read within this time, and needs no notification. */
const GRACE_MS = 1_500;
const MAX_LETTERS = 200;
/** Messages in quick succession sound once. */
const SOUND_EVERY_MS = 2_000;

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
  /** The last reply of each thread that `news` has reported. */
  #reported = new Map<string, Seq>();
  #invitations = new Set<Id>();
  #soundedAt = -Infinity;

  begin(): void {
    // Pages without HTTPS have no locks. Without site data, each tab has a session of its own.
    if (!navigator.locks || !browser.isKept) this.#isLeader = true;
    else
      void navigator.locks.request(LEADER, async () => {
        this.#isLeader = true;
        await this.#takeOver();
        return new Promise(() => {});
      });
    chat.rookery.on("news", ({ room, entries }) => void this.#notify(room, entries));
    watchAssignments(chat.rookery, (room, messages) => void this.#notify(room, messages));
    this.#invitations = new Set(invitations().map(({ id }) => id));
    chat.rookery.on("rooms", () => {
      this.#closeRead();
      this.#watchInvitations();
    });
    chat.rookery.on("threads", (heads) => {
      for (const { room, root, head, read } of heads) {
        if (head !== undefined) void this.#notifyFollower(room, root, head);
        if (read !== undefined) this.#closeRead();
      }
    });
    $effect(() => {
      void chat.overrides;
      untrack(() => this.#closeRead());
    });
    notifications.begin();
    serviceWorker()?.addEventListener("message", ({ data, ports }: MessageEvent<WorkerMessage>) => {
      if (data.open) router.go(data.open);
      if (data.shows) ports[0]?.postMessage(isOpen(data.shows));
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
    const room = chat.rookery.room(id);
    const now = Date.now();
    const isFollowed = (one: Entry) => !!chat.threads.isFollowing(id, threadOf(one) ?? 0);
    const wanted = room ? entries.filter((one) => isWanted(one, room, notifications.of(id), chat.rookery.me, now, isFollowed(one))) : [];
    if (!room || !wanted.length || isSilent(now)) return;
    for (const entry of wanted) {
      const root = threadOf(entry);
      if (root) this.#reported.set(`${id} ${root}`, entry.seq);
      if (!(root && isAnnouncing(id, root)) && (isOnlyInThread(entry) || !isAnnouncing(id))) announcements.add({ room: id, entry });
    }
    await grace();
    // A thread that the user does not follow has no read mark. A mention makes the user follow it.
    const followed = (one: Entry) =>
      isOnlyInThread(one) && (isFollowed(one) || isMentioned(chat.rookery.me, one)) ? threadOf(one)! : undefined;
    const entry = wanted.findLast((one) => isUnread(id, one.seq, followed(one)));
    if (entry && this.#alert()) await this.#show(room, entry, followed(entry));
  }

  /** For the replies that `news` has not reported, such as the first one to a message of the user. */
  async #notifyFollower(id: Id, root: Seq, seq: Seq): Promise<void> {
    await chat.rookery.includeRooms([id]).catch(() => {});
    const room = chat.rookery.room(id);
    if (!room || notifications.isMuted(id) || isSilent(Date.now())) return;
    await grace();
    if ((this.#reported.get(`${id} ${root}`) ?? 0) >= seq || !isUnread(id, seq, root)) return;
    // The reply of the user or of a blocked user may be after the read mark, but is not unread.
    const thread = chat.threads.find(id, root);
    if (thread && (!thread.unread || (thread.last.seq === seq && thread.last.from === chat.rookery.me))) return;
    if (!isAnnouncing(id, root)) announcements.add({ room: id });
    if (!this.#alert()) return;
    const page = await chat.rookery.rest.entries(id, { after: seq - 1 }, 1).catch(() => null);
    const entry = page?.entries[0];
    if (entry?.seq === seq && entry.from !== chat.rookery.me && !entry.masked) await this.#show(room, entry, root);
  }

  /** The invitations in the first list are not new. */
  #watchInvitations(): void {
    const all = invitations();
    for (const room of all) if (chat.started && !this.#invitations.has(room.id)) void this.#notifyInvited(room);
    this.#invitations = new Set(all.map(({ id }) => id));
  }

  async #notifyInvited(room: MyRoom): Promise<void> {
    const { id, invited_by } = room;
    if (isSilent(Date.now()) || isOpen(id)) return;
    announcements.add({ room: id });
    await grace();
    if (!this.#invitations.has(id) || !this.#alert()) return;
    const data: NotificationData = { open: roomHref(id), seq: 0 };
    this.#shown.set(id, data);
    await showNotification(words.invitationTo(chat.title(room)), {
      body: invited_by ? t.invitedBy(invited_by.display_name) : "",
      tag: id,
      data,
    });
  }

  /** Plays the sound. Returns whether this tab also shows a notification. */
  #alert(): boolean {
    this.missed ||= notifications.mayAsk;
    if (this.#isLeader && wantsSound() && steadyNow() - this.#soundedAt >= SOUND_EVERY_MS) {
      this.#soundedAt = steadyNow();
      void playSound();
    }
    return this.#isLeader && notifications.on;
  }

  async #show(room: MyRoom, sent: Entry, thread?: Seq): Promise<void> {
    const { id } = room;
    // It may have been edited or deleted meanwhile.
    const entry = await chat.rookery.rest.messages(id, [sent.seq]).then(
      ({ items }) => items[0] ?? sent,
      () => sent,
    );
    if (entry.masked) return;
    const author = chat.profiles.get(entry.from) ?? (await chat.rookery.rest.user(entry.from).catch(() => null));
    if (!isUnread(id, entry.seq, thread) || (this.#shown.get(id)?.seq ?? 0) >= entry.seq) return;
    const name = author ? authorName(author) : "";
    const text = notifications.showText ? gistOf(entry) : t.withoutText[isMentioned(chat.rookery.me, entry) ? "mention" : "message"];
    const data: NotificationData = {
      open: thread === undefined ? roomHref(id, entry.seq) : threadHref(id, thread, entry.seq),
      seq: entry.seq,
      ...(thread !== undefined && { thread }),
    };
    this.#shown.set(id, data);
    await showNotification(room.visibility === "direct" ? name : t.nameInRoom(name, chat.title(room)), {
      body: [...text].length > MAX_LETTERS ? `${[...text].slice(0, MAX_LETTERS).join("")}…` : text,
      tag: id,
      data,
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

const grace = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, GRACE_MS));

const invitations = (): MyRoom[] => chat.rookery.rooms.filter(({ role }) => !role);

const isOpen = (room: Id): boolean => router.current.page === "room" && router.current.room === room;

/** Whether the user wants no notifications now. */
const isSilent = (now: Millis): boolean => chat.status === "dnd" || !!notifications.pausedUntil || notifications.isQuietAt(now);

/** Nothing is unread in a room that the user has left. Replies in a thread are read there, and an invitation stays until it is answered. */
function isUnread(id: Id, seq: Seq, thread?: Seq): boolean {
  const room = chat.rookery.room(id);
  if (!room?.role) return !!room;
  if (chat.overrides?.get(id, seq)?.unread === false) return false;
  return (thread === undefined ? (room.read_seq ?? Infinity) : (chat.threads.find(id, thread)?.read_seq ?? 0)) < seq;
}

/** The service worker shows it, so that a click on it leads to the message even when the tab is closed. */
export async function showNotification(title: string, options: NotificationOptions & { data: NotificationData }): Promise<void> {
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
