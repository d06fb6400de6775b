/**
 * The states of the user's inbox items. The server has them; the browser has a copy, and the changes that are not confirmed yet. A change
 * has the same effect before and after the read mark that it belongs to, so read marks don't wait for it.
 */
import type { Entry, Id, InboxState, Seq } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { isBlocked } from "../state/people.svelte.js";
import { onView } from "../state/view.js";
import { account, UNSENT } from "../storage/account.js";
import { Lane } from "../storage/queue.svelte.js";
import { NOTHING_SHOWN, type Shown } from "../timeline/past.js";
import {
  covers,
  isItem,
  itemsIn,
  keyOf,
  Overrides,
  requestOf,
  stateOf,
  type Baseline,
  type Change,
  type ItemState,
  type Range,
} from "./overrides.js";
import { listedInbox, overridesMark, viewedMark, type ListedItem } from "./listed.svelte.js";
import { messagesIn } from "./spans.js";

const COPY = "inbox-states";
/** Where release 0.4 has stored the waiting changes. */
const EARLIER_CHANGES = `${UNSENT}inbox-states`;
/** The most items that one request may name. */
const AT_ONCE = 100;
/** The counts that follow from a change have arrived this long after its confirmation. */
const COUNTED_MS = 2_000;

interface Queued extends Change {
  /** The user has asked for it, so a refusal must not pass silently. */
  isExplicit?: true;
}

function read<T>(name: string): T[] {
  const stored = account.get(name);
  return Array.isArray(stored) ? stored : [];
}

class InboxStates {
  /** The view's items that have a state, with their messages. */
  readonly items: readonly InboxState[] = $derived(listedInbox.items?.filter(overridesMark) ?? []);
  /**
   * The items that this page has shown or knows to be ticked off. The server does not know what was only shown, so each `keep`
   * names them.
   */
  readonly #done = new Map<string, ItemState>();
  #isLoaded = false;
  /** The rooms whose items the view has changed since the last request began. */
  readonly #viewed = new Set<Id>();
  readonly #lane = new Lane<Queued>("inbox", {
    send: ([change]) => this.#send(change),
    isReported: ({ isExplicit }) => !!isExplicit,
  });
  /** For the rooms whose changes wait, or were just confirmed. The timer ends the baseline. */
  readonly #baselines = new Map<Id, Baseline & { timer?: ReturnType<typeof setTimeout> | undefined }>();

  get overrides(): Overrides {
    return chat.overrides ?? new Overrides();
  }

  /** Keeps the states the same as the server's. */
  begin(): void {
    this.#lane.onchange(() => this.#show());
    account.onenter(() => {
      this.#lane.add(read(EARLIER_CHANGES));
      account.set(EARLIER_CHANGES, null);
    });
    account.onchange((name) => void (name === COPY && this.#show()));
    onView<ListedItem>("inbox/", (items, changed, isSnapshot) => {
      const rooms = new Set(changed.map((key) => key.split("/")[0]!));
      for (const room of rooms) this.#viewed.add(room);
      const states = [...items.values()].filter((item) => rooms.has(item.room) && overridesMark(item));
      // Without the inbox, a snapshot has only the items that are kept new. A tick ends when its item is made new again.
      const mayLack = ({ room, seq, root, isInRoom, unread }: ItemState) =>
        !chat.rookery.view.shown.inbox &&
        !unread &&
        !items.has(`${room}/${seq}`) &&
        seq > (viewedMark(room, isInRoom ? null : root) ?? Infinity);
      this.#confirm(states, isSnapshot ? mayLack : ({ room }) => !rooms.has(room));
      if (this.#isLoaded) return;
      this.#isLoaded = true;
      // Messages may have come on the screen before their states were known.
      for (const state of [...this.#done.values()]) if (this.overrides.get(state.room, state.seq)?.unread) this.set(state.room, [state]);
    });
  }

  /** Makes items done or new. `isExplicit`: the user has ticked them off, or undone that. */
  set(room: Id, states: readonly ItemState[], isExplicit = false): void {
    for (const state of states) {
      if (state.unread) this.#done.delete(keyOf(state));
      else if (isExplicit) this.#done.set(keyOf(state), state);
    }
    if (isExplicit && states.length === 1 && this.#withdrawOpposite(states[0]!)) return;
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
      (entry) => !isBlocked(entry.from) && !this.#done.has(keyOf({ room, seq: entry.seq })) && overrides.isNew(room, entry) === undefined,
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
      entries
        .filter((entry) => !isBlocked(entry.from) && isItem(entry, me(), shown.entries))
        .map((entry) => stateOf(room, entry, me(), true)),
    );
  }

  /** The user marks a room and its threads as read. The server may keep items that this page has not heard of, so this always costs a request. */
  finishRoom(room: Id, head: Seq): void {
    this.#change({ room, doneUpto: Math.max(head, this.overrides.lastKept(room)) });
  }

  /** Ticks off all messages of a room after `after`, up to `upto`. No read mark moves. Returns the function that undoes this. */
  finishSpan(room: Id, after: Seq, upto: Seq): () => void {
    const done = this.overrides.in(room).filter((state) => !state.unread && covers({ after, upto }, state));
    this.#change({ room, span: { after, upto, unread: false }, isExplicit: true });
    return () => {
      this.#change({ room, span: { after, upto, unread: true }, isExplicit: true });
      // So that the read mark decides about them again.
      this.#change({ room, doneUpto: upto });
      this.set(room, done);
    };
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

  /**
   * Undoes a tick, or its opposite, by taking it out of the queue. If both were sent, they would overwrite what another device has done
   * meanwhile. Returns false if that is too late, or would not give the item the wanted state.
   */
  #withdrawOpposite({ room, seq, root, isInRoom, unread }: ItemState): boolean {
    const isOpposite = ({ isExplicit, states = [], ...change }: Queued): boolean =>
      !!isExplicit && change.room === room && states.length === 1 && states[0]!.seq === seq && states[0]!.unread !== unread;
    return this.#lane.withdraw(isOpposite, (rest) => {
      const others = rest.filter((change) => change.room === room);
      // Only the server knows what a range does to the item.
      if (others.some(({ span, keep, doneUpto }) => span || keep || doneUpto !== undefined)) return false;
      const mark = (isInRoom ? chat.room(room) : chat.threads.find(room, root!))?.read_seq ?? Infinity;
      return (new Overrides(read(COPY), others).get(room, seq)?.unread ?? seq > mark) === unread;
    });
  }

  #change(change: Queued): void {
    if (chat.room(change.room)?.durability !== "ephemeral") this.#lane.add([change]);
  }

  #show(): void {
    const before = this.overrides;
    const { changes } = this.#lane;
    this.#keepBaselines(new Set(changes.map(({ room }) => room)), before);
    chat.overrides = new Overrides(read(COPY), changes, new Map(this.#baselines));
  }

  #keepBaselines(changed: ReadonlySet<Id>, before: Overrides): void {
    for (const id of changed) {
      const [known, room] = [this.#baselines.get(id), chat.room(id)];
      const isCurrent = known && known.room.head === room?.head && known.room.read_seq === room.read_seq;
      clearTimeout(known?.timer);
      if (room) this.#baselines.set(id, isCurrent ? { ...known, timer: undefined } : { room, states: before.confirmedIn(id) });
      else this.#baselines.delete(id);
    }
    for (const [id, baseline] of this.#baselines) {
      if (changed.has(id)) continue;
      baseline.timer ??= setTimeout(() => {
        this.#baselines.delete(id);
        this.#show();
      }, COUNTED_MS);
    }
  }

  async #send(change: Change): Promise<void> {
    const { room, span } = change;
    const seqs = span ? await messagesIn(chat.rookery, room, span) : [];
    const requests = span ? [] : [requestOf(change)];
    for (let at = 0; at < seqs.length; at += AT_ONCE) requests.push({ [span!.unread ? "unread" : "done"]: seqs.slice(at, at + AT_ONCE) });
    for (const request of requests) {
      this.#viewed.delete(room);
      const { items } = await chat.rookery.rest.changeInbox(room, request);
      // The view may follow the response. If it has been faster, it may be newer.
      if (!this.#viewed.has(room)) this.#confirm(items, (state) => state.room !== room);
    }
  }

  /** Replaces the confirmed states, except those that stay. */
  #confirm(items: readonly InboxState[], stays: (state: ItemState) => boolean): void {
    const others = read<ItemState>(COPY).filter(stays);
    const states = [...others, ...items.map((item) => stateOf(item.room, item.entry, me(), item.unread))];
    account.set(COPY, states.length ? states : null);
    this.#show();
  }
}

const me = (): Id => chat.me?.id ?? "";

/** Marked as pure, so that the element's build leaves it out. */
export const inboxStates = /* @__PURE__ */ new InboxStates();
