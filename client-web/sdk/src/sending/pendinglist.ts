/** Shows each message of the user once while it moves from the outbox to its timeline: entry and acknowledgement arrive in any order. */
import { copyOf, type Pending } from "./pending.js";
import { isEqual, snapshots } from "../runtime/snapshots.js";
import { lastSeq, type Timeline } from "../messages/timeline.js";
import { replacementOf } from "../protocol/verdicts.js";
import type { Entry, Id, Seq } from "../protocol/wire.js";

/** A message that is not in the timeline yet. `delivered`: acknowledged, and about to appear there. */
export type PendingMessage = Omit<Pending, "state"> & { state: Pending["state"] | "delivered"; seq?: Seq };

const willAppear = (seq: Seq, timeline: Timeline): boolean => timeline.live && seq > lastSeq(timeline);

/** See the top of this file. */
export class PendingList {
  #snapshot = snapshots<PendingMessage[]>();
  #delivered: PendingMessage[] = [];
  /** Unacknowledged messages whose entries are in the timeline already. */
  #shown = new Set<string>();

  constructor(private readonly inOutbox: (room: Id) => Pending[]) {}

  /** Oldest first. The same array until something changes. */
  of(room: Id): PendingMessage[] {
    return this.#snapshot(room, [...this.#delivered.filter((item) => item.room === room), ...this.#queued(room).map(copyOf)]);
  }

  /** New entries of the user arrive without their number, so they are matched by their content, or by their order if a hook has replaced it. Returns the `local` id. */
  recognise(room: Id, { writer, kind, target, body }: Entry): string | undefined {
    const fits = (one: Pending) => (replacementOf(body) ? one.target === target : isEqual(one.body, body));
    const item = this.#queued(room).find((one) => !writer && one.state === "sent" && one.kind === kind && fits(one));
    if (item) this.#shown.add(item.local);
    return item?.local;
  }

  acked(item: Pending, seq: Seq, timeline: Timeline): void {
    this.#shown.delete(item.local);
    if (willAppear(seq, timeline)) this.#delivered.push({ ...item, state: "delivered", seq, unsaved: false });
  }

  /** Drops those that have appeared in the timeline, or no longer will. Returns whether there were any. */
  dropDelivered(room: Id, timeline: Timeline): boolean {
    const { length } = this.#delivered;
    this.#delivered = this.#delivered.filter((item) => item.room !== room || willAppear(item.seq!, timeline));
    return this.#delivered.length < length;
  }

  disconnected(): void {
    this.#shown.clear();
  }

  clear(): void {
    this.#delivered = [];
  }

  #queued(room: Id): Pending[] {
    return this.inOutbox(room).filter((item) => item.state !== "sent" || !this.#shown.has(item.local));
  }
}
