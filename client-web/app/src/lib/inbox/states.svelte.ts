/**
 * The states of the user's inbox items. The server has them; the browser has a copy, and the changes that are not confirmed yet. A change
 * has the same effect before and after the read mark that it belongs to, so read marks don't wait for it.
 */
import { Refusal, type Entry, type Id, type InboxState, type Seq } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { ownName } from "../page/place.js";
import { account, UNSENT } from "../storage/account.js";
import { browser } from "../storage/storage.js";
import { NOTHING_SHOWN, type Shown } from "../timeline/past.js";
import { covers, isItem, itemsIn, keyOf, Overrides, requestOf, stateOf, type Change, type ItemState, type Range } from "./overrides.js";

const COPY = "inbox-states";
const CHANGES = `${UNSENT}inbox-states`;
/** The most items that one request may name. */
const AT_ONCE = 100;
/** Wait after a request that has failed. */
const AGAIN_MS = 30_000;

interface Queued extends Change {
  id: string;
  /** The user has asked for it, so a refusal must not pass silently. */
  isExplicit?: true;
}

function read<T>(name: string): T[] {
  const stored = account.get(name);
  return Array.isArray(stored) ? stored : [];
}

/** Two tabs that sent the same changes could reorder them. Pages without HTTPS have no locks. */
const inOneTab = (run: () => Promise<void>): Promise<unknown> =>
  navigator.locks && browser.isKept ? navigator.locks.request(ownName("rookery.inbox"), run) : run();

class InboxStates {
  /** The items that the server has reported on this page, with their messages. */
  items = $state.raw<readonly InboxState[]>([]);
  /**
   * The items that this page has shown or knows to be ticked off. The server does not know what was only shown, so each `keep`
   * names them.
   */
  readonly #done = new Map<string, ItemState>();
  #isLoaded = false;
  #isRunning = false;
  #running: Promise<void> = Promise.resolve();
  /** The server's list may have changed since it was last requested. */
  #isOutdated = true;
  #timer: ReturnType<typeof setTimeout> | undefined;

  get overrides(): Overrides {
    return chat.overrides ?? new Overrides();
  }

  /** Keeps the states the same as the server's. */
  begin(): void {
    const { rookery } = chat;
    account.onenter(() => this.#show());
    account.onchange((name) => {
      if (name === COPY || name === CHANGES) this.#show();
    });
    rookery.on("state", () => this.#reload());
    rookery.on("preferences", () => this.#reload());
    rookery.timelines.on("entries", ({ room, entries }) => this.#heard(room, entries));
    rookery.connection.on("frame", (frame) => void (frame.type === "latest" && this.#heard(frame.room, frame.entries)));
    this.#reload();
  }

  /** Makes items done or new. `isExplicit`: the user has ticked them off, or undone that. */
  set(room: Id, states: readonly ItemState[], isExplicit = false): void {
    for (const state of states) {
      if (state.unread) this.#done.delete(keyOf(state));
      else if (isExplicit) this.#done.set(keyOf(state), state);
    }
    for (let at = 0; at < states.length; at += AT_ONCE)
      this.#change({ room, states: states.slice(at, at + AT_ONCE), ...(isExplicit && { isExplicit }) });
  }

  /** Messages have come on the screen. `staysUnread`: whether a message is unread by a read mark that their list does not move. */
  see(room: Id, entries: readonly Entry[], staysUnread: (entry: Entry) => boolean): void {
    const { overrides } = this;
    const done: ItemState[] = [];
    for (const entry of entries) {
      const isOne = isItem(entry, me());
      if (isOne === false && !overrides.get(room, entry.seq)) continue;
      const state = stateOf(room, entry, me(), false);
      this.#done.set(keyOf(state), state);
      if (overrides.isNew(room, entry) ?? (isOne && staysUnread(entry))) done.push(state);
    }
    this.set(room, done);
  }

  /** A read mark passes a range: its items stay new, except those that were on the screen. No request is made if `shown` proves that there are none. */
  keep(room: Id, range: Range, shown: Shown): void {
    if (range.after >= range.upto) return;
    const { entries, isComplete } = itemsIn(range, shown, me());
    const { overrides } = this;
    for (const state of overrides.in(room)) if (!state.unread) this.#done.set(keyOf(state), state);
    const unseen = entries.filter(
      (entry) => !this.#done.has(keyOf({ room, seq: entry.seq })) && overrides.isNew(room, entry) === undefined,
    );
    if (isComplete && !unseen.length) return;
    const kept = unseen.map((entry) => stateOf(room, entry, me(), true)).filter(({ isMention }) => isMention);
    const done = [...this.#done.values()].filter(
      (state) => state.room === room && covers(range, state) && !overrides.get(room, state.seq)?.unread,
    );
    this.#change({ room, keep: range, kept, states: done.slice(0, AT_ONCE) });
    this.set(room, done.slice(AT_ONCE));
  }

  /** Makes the items of a range new again. Of those that were ticked off, only the loaded ones can be named. */
  renew(room: Id, range: Range, shown: Shown): void {
    for (const [key, state] of this.#done) if (state.room === room && covers(range, state)) this.#done.delete(key);
    this.keep(room, range, shown);
    const { entries } = itemsIn(range, shown, me());
    this.set(
      room,
      entries.filter((entry) => isItem(entry, me(), shown.entries)).map((entry) => stateOf(room, entry, me(), true)),
    );
  }

  /** The user marks a room and its threads as read. The server may keep items that this page has not heard of, so this always costs a request. */
  finishRoom(room: Id, head: Seq): void {
    this.#change({ room, doneUpto: Math.max(head, this.overrides.lastKept(room)) });
  }

  /**
   * Call it before a room is marked as read. The returned function makes the items new again that are new now, unless the user has seen them
   * or ticked them off in between. `unread`: the ranges that read marks are about to pass.
   */
  snapshot(room: Id, unread: readonly Range[]): () => void {
    const states = this.overrides.in(room);
    for (const state of states) {
      if (state.unread) this.#done.delete(keyOf(state));
      else this.#done.set(keyOf(state), state);
    }
    return () => {
      for (const range of unread) this.keep(room, range, NOTHING_SHOWN);
      this.set(
        room,
        states.filter((state) => state.unread && !this.#done.has(keyOf(state))),
      );
    };
  }

  /** Requests the states again. Settles when they have arrived, or can't be loaded now. */
  refresh(): Promise<void> {
    this.#reload();
    return this.#running;
  }

  #change(change: Omit<Queued, "id">): void {
    if (chat.room(change.room)?.durability === "ephemeral") return;
    account.set(CHANGES, [...read(CHANGES), { ...change, id: crypto.getRandomValues(new Uint32Array(2)).join() }]);
    this.#show();
    this.#sync();
  }

  #show(): void {
    chat.overrides = new Overrides(read(COPY), read(CHANGES));
  }

  /** The server announces no change of the states when a message is deleted or edited. */
  #heard(room: Id, entries: readonly Entry[]): void {
    if (entries.some(({ kind, target = 0 }) => (kind === "deletion" || kind === "edit") && this.overrides.get(room, target)))
      this.#reload();
  }

  #reload(): void {
    this.#isOutdated = true;
    this.#sync();
  }

  /** Requests run one at a time, so that an older response never replaces a newer one. */
  #sync(): void {
    if (!this.#isRunning) this.#running = this.#exchange();
  }

  async #exchange(): Promise<void> {
    this.#isRunning = true;
    clearTimeout(this.#timer);
    try {
      while (chat.rookery.connection.state === "ready") {
        if (read(CHANGES).length) await inOneTab(() => this.#sendFirst());
        else if (this.#isOutdated) await this.#load();
        else break;
      }
    } catch (error) {
      this.#timer = setTimeout(() => this.#reload(), (error instanceof Refusal && error.retryAfterMs) || AGAIN_MS);
    } finally {
      this.#isRunning = false;
    }
  }

  async #sendFirst(): Promise<void> {
    const [change] = read<Queued>(CHANGES);
    if (!change) return;
    const { room } = change;
    try {
      const { items } = await chat.rookery.rest.changeInbox(room, requestOf(change));
      this.#confirm(items, room);
    } catch (error) {
      if (!(error instanceof Refusal) || ![400, 403, 404].includes(error.status)) throw error;
      if (change.isExplicit) chat.tellError(error);
    }
    const left = read<Queued>(CHANGES).filter(({ id }) => id !== change.id);
    account.set(CHANGES, left.length ? left : null);
    this.#show();
  }

  async #load(): Promise<void> {
    this.#isOutdated = false;
    const items = await chat.messages.loading(async (learn) => {
      const all = await requestAll();
      for (const { room, entry, target } of all) learn(room, [entry, target]);
      return all;
    });
    this.#confirm(items);
    this.#show();
    if (this.#isLoaded) return;
    this.#isLoaded = true;
    // Messages may have come on the screen before their states were known.
    for (const state of [...this.#done.values()]) if (this.overrides.get(state.room, state.seq)?.unread) this.set(state.room, [state]);
  }

  /** Replaces the states of one room, or all. */
  #confirm(items: readonly InboxState[], room?: Id): void {
    const isOther = (one: { room: Id }): boolean => room !== undefined && one.room !== room;
    const states = [...read<ItemState>(COPY).filter(isOther), ...items.map((item) => stateOf(item.room, item.entry, me(), item.unread))];
    account.set(COPY, states.length ? states : null);
    this.items = [...this.items.filter(isOther), ...items];
  }
}

const me = (): Id => chat.me?.id ?? "";

async function requestAll(cursor?: string): Promise<InboxState[]> {
  const { items, next } = await chat.rookery.rest.inboxStates(cursor);
  return next ? [...items, ...(await requestAll(next))] : items;
}

/** Marked as pure, so that the element's build leaves it out. */
export const inboxStates = /* @__PURE__ */ new InboxStates();
