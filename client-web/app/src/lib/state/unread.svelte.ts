/** What is unread, and how much of it concerns the user. */
import { isMentioned, isOnlyInThread, type Id, type ListedRoom, type Seq } from "@rookery/sdk";
import { keyOf, type Overrides } from "../inbox/overrides.js";
import { isCovered, isNewItem, newMentionsIn } from "../inbox/threadnews.js";
import { countWanted, isThreadWanted } from "../notifications/attention.js";
import { notifications } from "../notifications/notifications.svelte.js";
import { MarkedCounts } from "../rooms/marks.svelte.js";
import { settings } from "../settings/settings.svelte.js";
import { Threads } from "../threads/threads.svelte.js";
import { clock } from "../time/clock.svelte.js";
import { rookery } from "./client.js";
import { roomList } from "./rooms.svelte.js";
import { session } from "./session.svelte.js";

class Unread {
  /** Rooms that are not loaded may add to `badge`. */
  isBadgePartial = $state(false);
  /** The room whose end the user sees. */
  reading = $state<Id | null>(null);
  readonly threads = new Threads(rookery);
  /** The inbox items that are new or done regardless of read marks. Set by `inbox/states.svelte.ts`, which the element lacks. */
  overrides = $state.raw<Overrides>();
  /** The threads with unread replies or new inbox items, except those in muted rooms. */
  readonly unreadThreads: readonly { room: Id }[] = $derived.by(() => {
    const wanted =
      this.threads.followed?.filter((thread) => {
        const room = roomList.room(thread.room);
        return room && isThreadWanted(this.overrides?.withTicks(thread) ?? thread, room, session.me?.id ?? "");
      }) ?? [];
    return (this.overrides?.withKeptThreads(wanted) ?? wanted).filter(({ room }) => roomList.room(room) && !notifications.isMuted(room));
  });
  /** The inbox's new rows for threads: one for each mention that only its thread shows, and one for each thread with other news. */
  readonly #threadRows: number = $derived.by(() => {
    const { overrides, threads } = this;
    const rows = new Map<string, Id>(overrides?.keptInThreads.map((state) => [keyOf(state), state.room]));
    for (const followed of threads.followed ?? []) {
      const [thread, room] = [overrides?.withTicks(followed) ?? followed, roomList.room(followed.room)];
      if (!room || !thread.unread) continue;
      const [{ last }, me] = [thread, session.me?.id ?? ""];
      const mentions = newMentionsIn(thread, overrides).map((seq) => ({ seq, isNew: true }));
      for (const { seq } of mentions) rows.set(keyOf({ room: room.id, seq }), room.id);
      // The last reply also has a row if it is done, or if the room shows it.
      if (isMentioned(me, last) && mentions.at(-1)?.seq !== last.seq)
        mentions.push({ seq: last.seq, isNew: !isOnlyInThread(last) && isNewItem(last, room, thread, overrides) });
      if (isThreadWanted(thread, room, me) && !isCovered(last.seq, thread.unread, mentions))
        rows.set(`thread ${room.id} ${thread.root.seq}`, room.id);
    }
    return [...rows.values()].filter((room) => roomList.room(room) && !notifications.isMuted(room)).length;
  });
  /** All that concerns the user: the number of the inbox, in the title and on the application's icon. */
  readonly badge = $derived(roomList.rooms.reduce((sum, room) => sum + this.highlightsOf(room), this.#threadRows));
  readonly #marked = new MarkedCounts(rookery.rest);

  unreadOf(room: ListedRoom): number {
    const mark = settings.marks.get(room.id);
    const { unread } = this.#counts(room);
    if (mark === undefined) return unread;
    return Math.max(unread, this.#marked.of(room, mark) + (this.overrides?.kept(room.id, Math.min(mark, room.read_seq)).length ?? 0));
  }

  /** The new mentions in a room, without those that only its threads show. */
  mentionsOf(room: ListedRoom): number {
    // Copies of earlier versions have no such count.
    return this.#counts(room).mentions ?? 0;
  }

  /** Of the room that the user is reading, only the items that are kept new count. */
  #counts(room: ListedRoom): Pick<ListedRoom, "unread" | "mentions"> {
    if (room.id !== this.reading) return this.overrides?.counts(room) ?? room;
    const kept = this.overrides?.kept(room.id, room.read_seq) ?? [];
    return { unread: kept.length, mentions: kept.filter(({ isMention }) => isMention).length };
  }

  /** How many of a room's unread messages concern the user. */
  highlightsOf(room: ListedRoom): number {
    return countWanted({ ...room, unread: this.unreadOf(room), mentions: this.mentionsOf(room) }, notifications.of(room.id), clock.now);
  }

  /** How many of a room's threads have unread replies for the user. */
  unreadThreadsIn({ id }: ListedRoom): number {
    return this.unreadThreads.filter(({ room }) => room === id).length;
  }

  /** The unread entries of a room that is being opened; null if there are none. */
  unreadIn(room: ListedRoom): { after: Seq; upto: Seq } | null {
    const after = Math.min(room.read_seq, settings.marks.get(room.id) ?? Infinity);
    // The list opens again when the server has answered.
    if (session.started) settings.mark(room.id, undefined);
    return after < room.head && room.head > 0 ? { after, upto: room.head } : null;
  }

  /** Shows everything behind `seq` as unread until the room is opened again. The server's read marks never go back. */
  markUnread(room: Id, seq: Seq): void {
    settings.mark(room, seq);
  }
}

export const unread = new Unread();
