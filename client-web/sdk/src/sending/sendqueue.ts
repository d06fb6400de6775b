/** The unanswered messages of one writer in one room, and which numbers may be used again. */
import type { Pending } from "./pending.js";
import type { StoredSendQueue } from "../storage/store.js";
import type { Id } from "../protocol/wire.js";

/** See the top of this file. Items are in the order of their numbers. */
export class SendQueue {
  next = 1;
  acked = 0;
  retired = false;
  /** A number that a definite refusal has freed. It can be used again once all later numbers are answered. */
  hole: number | null = null;
  /** Sends one message at a time until one is acknowledged, because the server has refused some as out of order. */
  careful = false;
  items: Pending[] = [];

  /**
   * `isProven`: the counter is known to be current. That of an earlier page may be behind, if its storage failed, until a new message
   * is acknowledged. Until then, messages are sent one at a time.
   */
  constructor(
    readonly room: Id,
    readonly writer: Id,
    public isProven = true,
  ) {}

  /** Gives `pending` the next number. */
  push(pending: Pending): void {
    pending.writer = this.writer;
    pending.n = this.next++;
    this.items.push(pending);
  }

  find(n: number): Pending | undefined {
    return this.items.find((item) => item.n === n);
  }

  remove(pending: Pending): void {
    this.items = this.items.filter((item) => item !== pending);
  }

  /** Messages that will be sent or answered; not those that the user has to decide about. */
  get live(): Pending[] {
    return this.items.filter((item) => item.state !== "unknown");
  }

  /** Frees the number of `pending`, after a definite refusal. */
  free(pending: Pending): void {
    this.hole = Math.min(this.hole ?? pending.n!, pending.n!);
    this.remove(pending);
  }

  /** Numbers all items anew from `first`. Only for items that can never be stored under their old numbers. */
  renumber(first: number): void {
    this.hole = null;
    this.next = first;
    for (const item of this.live) item.n = this.next++;
  }

  toStored(user: Id): StoredSendQueue {
    return { user, room: this.room, writer: this.writer, next: this.next, acked: this.acked, retired: this.retired };
  }
}
