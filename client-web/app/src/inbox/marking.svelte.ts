/** Ticks the items of an open inbox off, and makes them new again. Neither changes another item of the list. */
import type { Seq } from "@rookery/sdk";
import { SvelteSet } from "svelte/reactivity";
import { later } from "../later/later.svelte.js";
import { whyNotCreated } from "../later/wording.js";
import { chat } from "../lib/chat.svelte.js";
import { keyOf, stateOf, type ItemState } from "../lib/inbox/overrides.js";
import { inboxStates } from "../lib/inbox/states.svelte.js";
import { isOnlyNote } from "../lib/rooms/conversations.js";
import { undoOfReading } from "../lib/rooms/unread.js";
import { settings } from "../lib/settings/settings.svelte.js";
import { NOTHING_SHOWN } from "../lib/timeline/past.js";
import { words } from "../texts/list.js";
import type { Item } from "./items.js";
import type { Reminder } from "./reminders.js";

/** The state that a row with a single message or reaction would have. */
function stateFor({ kind, room, entry, reminder }: Item, unread: boolean): ItemState[] {
  if (reminder) return [{ ...reminder.notice, unread, root: null, isInRoom: true, isMention: false }];
  return kind === "mention" || kind === "reply" || kind === "reaction" ? [stateOf(room.id, entry!, chat.me?.id ?? "", unread)] : [];
}

/** A reminder that is only a note has no message to open. */
export const opensNotice = ({ room, target }: Reminder): boolean => isOnlyNote(target, chat.room(room), chat.me?.id);

/** A due reminder can be finished also after it was opened. */
export const canFinish = ({ kind, isNew, reminder }: Item): boolean => !!reminder?.id || (isNew && kind !== "invitation");

/** See the top of this file. */
export class Marking {
  /** The keys of the items that the user has opened or ticked off. */
  readonly opened = new SvelteSet<string>();
  finishedReminders = $state.raw<readonly Reminder[]>([]);
  /** The read marks that the rows of rooms and threads had while they were new. */
  readonly #marks = new Map<string, Seq>();

  /**
   * A message is done when it comes on the screen, but a reaction or a reminder opens another entry than its own. A reminder that is only
   * a note opens the room of the notices, whose read mark then passes the other reminders in `rows`.
   */
  open(item: Item, rows: readonly Item[]): void {
    const { key, kind, room, reminder, isNew } = item;
    this.#remember(item);
    if (!reminder && kind !== "reaction") return;
    const others = reminder && opensNotice(reminder) ? rows.filter((row) => row.reminder && row.isNew && row.key !== key) : [];
    inboxStates.set(room.id, [...others.flatMap((row) => stateFor(row, true)), ...(isNew ? stateFor(item, false) : [])]);
  }

  /** `rows`: the list that contains the item. */
  finish(item: Item, rows: readonly Item[]): void {
    const { kind, room, isNew, reminder } = item;
    this.#remember(item);
    if (kind === "room") chat.tell(words.markedRead, undoOfReading(room));
    if (kind === "room" || kind === "thread") this.#readAll(item, rows);
    else if (isNew) inboxStates.set(room.id, stateFor(item, false), true);
    if (!reminder) return;
    this.finishedReminders = [...this.finishedReminders, reminder];
    if (reminder.id) later.finish({ ...reminder, id: reminder.id });
  }

  canRenew({ key, kind, isNew, entry }: Item): boolean {
    if (isNew) return false;
    if (kind === "thread") return this.#marks.has(key) || entry!.from !== chat.me?.id;
    if (kind === "room") return this.opened.has(key) && this.#marks.has(key);
    return kind === "mention" || kind === "reply" || kind === "reaction" || kind === "reminder";
  }

  renew(item: Item): void {
    const { key, kind, room, seq, entry } = item;
    const mark = this.#marks.get(key);
    const deleted = this.finishedReminders.find(({ id, notice }) => id && item.reminder && keyOf(notice) === keyOf(item.reminder.notice));
    if (deleted) void this.#remindAgain(item, deleted);
    else if (kind === "thread") chat.threads.undoRead(room.id, seq!, mark ?? entry!.seq - 1);
    else if (kind === "room") {
      chat.markUnread(room.id, mark!);
      inboxStates.keep(room.id, { after: mark!, upto: room.head }, NOTHING_SHOWN);
    } else inboxStates.set(room.id, stateFor(item, true), true);
  }

  /** The tick has deleted the reminder from "Later", so a new reminder replaces its row. If that fails, the row itself becomes new. */
  async #remindAgain(item: Item, deleted: Reminder): Promise<void> {
    const { room, target, note } = deleted;
    this.finishedReminders = this.finishedReminders.filter(({ id }) => id !== deleted.id);
    try {
      await later.remindNow({ room, ...(target && { target }), ...(note && { note }) });
    } catch (error) {
      this.finishedReminders = [...this.finishedReminders, { ...deleted, id: undefined }];
      inboxStates.set(item.room.id, stateFor(item, true), true);
      chat.tell(whyNotCreated(error));
    }
  }

  #remember({ key, kind, room, seq, isNew }: Item): void {
    this.opened.add(key);
    if (!isNew) return;
    const thread = kind === "thread" ? chat.threads.find(room.id, seq!) : undefined;
    this.#marks.set(
      key,
      thread ? Math.min(thread.read_seq, thread.last.seq - 1) : Math.min(room.read_seq, settings.marks.get(room.id) ?? Infinity),
    );
  }

  /** The row of a room or thread stands for all its messages that have no row of their own, so it moves the read mark. */
  #readAll({ kind, room, seq, entry }: Item, rows: readonly Item[]): void {
    const isHere = (state: ItemState): boolean =>
      state.room === room.id && (kind === "room" ? state.isInRoom : !state.isInRoom && state.root === seq);
    const staying = rows.flatMap((row) => (row.isNew ? stateFor(row, true) : [])).filter(isHere);
    const keys = new Set(staying.map(keyOf));
    const done = inboxStates.overrides.in(room.id).filter((state) => state.unread && isHere(state) && !keys.has(keyOf(state)));
    inboxStates.set(room.id, [...staying, ...done.map((state) => ({ ...state, unread: false }))]);
    if (kind === "thread") return chat.threads.markRead(room.id, seq!, entry!.seq);
    settings.mark(room.id, undefined);
    chat.markRead(room.id, room.head);
  }
}
