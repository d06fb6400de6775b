/**
 * Messages that are not acknowledged: which is sent when, and what an answer means. A state machine without side effects:
 * it takes events and returns what to do; `sender.ts` stores, sends and sets timers.
 *
 * One rule decides everything: once a number may have been sent, it belongs to its content, until the server says
 * definitely that nothing was or will be stored under it.
 */
import { completeEdit, isMessage } from "../protocol/bodies.js";
import { replacementOf } from "../protocol/verdicts.js";
import { defined } from "../runtime/defined.js";
import type { Upload } from "../files/fileinfo.js";
import { Buckets } from "../connection/pacer.js";
import { unresolvedIn } from "./names.js";
import { SendQueue } from "./sendqueue.js";
import {
  fromDraft,
  isEntryOf,
  isFailed,
  isNumberUsed,
  isUploaded,
  setBody,
  setUploads,
  toFrame,
  type Draft,
  type Pending,
} from "./pending.js";
import { refusalOf } from "./sendable.js";
import type { StoredSendQueue } from "../storage/store.js";
import {
  DEFAULT_LIMITS,
  TRANSIENT_CODES,
  type Ack,
  type Body,
  type Entry,
  type Id,
  type Limits,
  type Millis,
  type Rates,
  type Refused,
  type SendFrame,
  type Seq,
  type Welcome,
} from "../protocol/wire.js";

/** An unanswered message is sent again after this time; the server's own retries take five seconds each. */
export const ANSWER_MS = 30_000;
/** After so many failures without a clear reason, the user has to decide. */
export const ATTEMPTS = 6;
const RETRY_FIRST_MS = 500;
const RETRY_MAX_MS = 15_000;
/** A message with more bytes of files than this takes so long that later ones don't wait for it. */
export const IN_ORDER_BYTES = 25 * 1024 * 1024;
/** Errors that say nothing about the message. */
const FAULTS = new Set(["internal", "other"]);

const isIncomplete = (item: Pending) => item.partial || unresolvedIn(item);

/** What the outbox has to know about rooms. */
export interface OutboxRooms {
  /** Undefined while that is not known. */
  isEncrypted(room: Id): boolean | undefined;
  /** What to send instead of the body, if that needs no wait. */
  trySeal(pending: Pending): Body | undefined;
  /** A position that the log has reached; 0 for a room that reuses positions. */
  head(room: Id): Seq;
}

/** What `sender.ts` has to do for the outbox. */
export type OutboxOutput =
  /** Store the change, then call `saved`. Its messages are not sent before that. */
  | ({ type: "commit" } & Commit)
  | { type: "send"; frame: SendFrame }
  /** Encrypt the message, or find out that its room is not encrypted, and call `sealed`. Repeated until then. */
  | { type: "seal"; pending: Pending }
  /** Read the message that a partial edit is about, or resolve the names of a message, and call `targetRead`. Repeated until then. */
  | { type: "read_target"; pending: Pending }
  /** Upload the files that the message lacks, and call `uploading`. */
  | { type: "upload"; pending: Pending }
  /** Delete the local copies of these files. Unless `isSent`, delete their uploads on the server, too. */
  | { type: "drop_files"; uploads: readonly Upload[]; isSent: boolean }
  /** The message is stored. */
  | { type: "acked"; pending: Pending; seq: Seq }
  /** Find the message in the log, then call `located`. */
  | { type: "locate"; pending: Pending; seq: Seq | undefined }
  | { type: "changed"; room: Id }
  /** No writer can be used in this room any more: take a new one and call `addWriter`. */
  | { type: "writer_needed"; room: Id }
  /** Call `pump` at this time. */
  | { type: "wake"; at: number };

/** What has to be stored together. */
export interface Commit {
  queues?: SendQueue[];
  sends?: Pending[];
  /** The `local` ids of messages to delete. */
  forget?: string[];
  /** The messages that are sent only after this change is stored. */
  saved?: Pending[];
}

export class Outbox {
  #writers: Id[] = [];
  /** The writers that other pages have used. */
  #inherited = new Set<Id>();
  #queues = new Map<string, SendQueue>();
  /** Messages without a number: they have no writer yet, or wait for files or the user. */
  #loose: Pending[] = [];
  #limits: Limits = DEFAULT_LIMITS;
  /** How fast messages may be sent; null without a connection. */
  #rates: Rates | null = null;
  /** Messages wait here, not in the connection, where they would count as sent. The server's bucket outlasts a connection, too. */
  #buckets = new Buckets();
  #out: OutboxOutput[] = [];

  constructor(private readonly rooms: OutboxRooms) {}

  /** The messages of a room that are not known to be stored, oldest first. */
  pending(room: Id): Pending[] {
    return this.all().filter((item) => item.room === room);
  }

  /** All of them. */
  all(): Pending[] {
    const numbered = [...this.#queues.values()].flatMap((queue) => queue.items);
    return [...numbered, ...this.#loose].sort((a, b) => a.createdAt - b.createdAt || (a.n ?? 0) - (b.n ?? 0));
  }

  get(local: string): Pending | undefined {
    return this.all().find((item) => item.local === local);
  }

  queue(writer: Id, room: Id): SendQueue | undefined {
    return this.#queues.get(`${writer} ${room}`);
  }

  /** Whether this writer has nothing left to send. */
  isIdle(writer: Id): boolean {
    return [...this.#queues.values()].every((queue) => queue.writer !== writer || queue.live.length === 0);
  }

  /** Adds a writer of this tab, with its stored state. New messages use the first one that they can. */
  addWriter(writer: Id, isInherited: boolean, queues: StoredSendQueue[], items: Pending[], now: number): OutboxOutput[] {
    this.#writers.push(writer);
    if (isInherited) this.#inherited.add(writer);
    for (const stored of queues)
      Object.assign(this.#queue(writer, stored.room), { next: stored.next, acked: stored.acked, retired: stored.retired });
    for (const item of [...items].sort((a, b) => a.n! - b.n!)) {
      const queue = this.#queue(writer, item.room);
      queue.items.push(item);
      queue.next = Math.max(queue.next, item.n! + 1);
      this.#changed(item.room);
    }
    for (const queue of this.#queues.values()) if (queue.writer === writer) this.#dropUndecodable(queue);
    for (const waiting of this.#loose.filter((item) => item.state === "saving")) this.#assign(waiting);
    return this.pump(now);
  }

  /** Removes a writer that has nothing left to send. */
  dropWriter(writer: Id): void {
    this.#writers = this.#writers.filter((other) => other !== writer);
    for (const [key, queue] of this.#queues) if (queue.writer === writer) this.#queues.delete(key);
  }

  /** Adds stored messages that wait for a decision of the user. */
  addSettled(items: Pending[]): OutboxOutput[] {
    for (const item of items) {
      this.#loose.push(item);
      this.#changed(item.room);
    }
    return this.#take();
  }

  /** Adds stored messages that wait for files. */
  addWaiting(items: Pending[]): OutboxOutput[] {
    for (const item of [...items].sort((a, b) => a.createdAt - b.createdAt)) this.#submit(item);
    return this.#take();
  }

  enqueue(draft: Draft, createdAt: Millis): OutboxOutput[] {
    this.#submit(fromDraft(draft, createdAt));
    return this.#take();
  }

  /** These messages are stored, and may be sent now. */
  saved(items: Pending[], now: number): OutboxOutput[] {
    for (const item of items) if (item.state === "saving") this.#set(item, "queued");
    return this.pump(now);
  }

  /** Updates which messages exist only in memory. */
  markUnsaved(isUnsaved: (item: Pending) => boolean): OutboxOutput[] {
    for (const item of this.all()) {
      if (isUnsaved(item) === !!item.unsaved) continue;
      item.unsaved = !item.unsaved;
      this.#changed(item.room);
    }
    return this.#take();
  }

  connected(welcome: Welcome, now: number): OutboxOutput[] {
    this.#rates = welcome.rates;
    this.#limits = welcome.limits;
    return this.pump(now);
  }

  disconnected(now: number): OutboxOutput[] {
    this.#rates = null;
    for (const queue of this.#queues.values()) {
      queue.careful = false;
      for (const item of queue.live) if (item.state === "sent" || item.state === "locating") this.#set(item, "queued");
      this.#settle(queue);
    }
    return this.pump(now);
  }

  ack(ack: Ack, now: number): OutboxOutput[] {
    const queue = this.queue(ack.writer, ack.room);
    const item = queue?.find(ack.n);
    if (queue && item) {
      queue.careful = false;
      if (ack.seq > (item.after ?? 0)) this.#done(item, ack.seq);
      else this.#taken(queue, item);
    }
    return this.pump(now);
  }

  /** Own entries that were read from the log have writer and number, which is as good as an acknowledgement. */
  seen(room: Id, entries: readonly Entry[], now: number): OutboxOutput[] {
    for (const entry of entries) {
      const item = entry.writer && this.all().find((other) => other.room === room && other.writer === entry.writer && other.n === entry.n);
      // Only the server can compare a replaced message with its original, and does so when the message is repeated.
      if (item && isEntryOf(item, entry) && (isFailed(item) || !replacementOf(entry.body))) this.#done(item, entry.seq);
    }
    return this.pump(now);
  }

  refused(frame: Refused, now: number): OutboxOutput[] {
    const queue = this.queue(frame.writer, frame.room);
    const item = queue?.find(frame.n);
    if (queue && item?.state === "sent") this.#answer(queue, item, frame, now);
    return this.pump(now);
  }

  /** The answer to `seal`: what to send, an error code, which counts like a refusal by the server, or null if the room is not encrypted. */
  sealed(item: Pending, result: Body | string | null, now: number): OutboxOutput[] {
    const queue = this.queue(item.writer!, item.room);
    if (!result || !queue?.live.includes(item)) return this.pump(now);
    if (typeof result === "string" && item.wires > 0 && !TRANSIENT_CODES.has(result) && this.rooms.isEncrypted(item.room)) {
      // An earlier attempt may have been stored before the room was encrypted. None can be stored now, so the log decides.
      item.code = result;
      this.#set(item, "locating");
      this.#out.push({ type: "locate", pending: item, seq: undefined });
    } else if (typeof result === "string") {
      item.wires += 1;
      this.#answer(queue, item, { code: result, definite: true } as Refused, now);
    } else {
      item.sealed = result;
      this.#commit({ sends: [item], saved: [item] });
    }
    return this.pump(now);
  }

  /** The answer to `read_target`: the message's body, or an error code, which counts as in `sealed`. */
  targetRead(item: Pending, result: Body | string, now: number): OutboxOutput[] {
    if (typeof result === "string") return this.sealed(item, result, now);
    if (this.queue(item.writer!, item.room)?.live.includes(item)) {
      setBody(item, item.partial ? completeEdit(result, item.body) : result);
      delete item.partial;
      this.#commit({ sends: [item], saved: [item] });
    }
    return this.pump(now);
  }

  /** The answer to `locate`: the entry with the message's number, `absent` if there is none after `after`, or null if that can't be told. */
  located(local: string, found: Entry | "absent" | null, now: number): OutboxOutput[] {
    const item = this.get(local);
    const queue = item?.state === "locating" && this.queue(item.writer!, item.room);
    if (!queue) return [];
    if (!found) this.#retire(queue);
    else if (found !== "absent" && isEntryOf(item, found)) this.#done(item, found.seq);
    else if (found === "absent" && !isNumberUsed(item)) this.#neverStored(queue, item);
    else this.#taken(queue, item);
    return this.pump(now);
  }

  /** What has become of a file that a message waits for. */
  uploading(local: string, id: string, change: Partial<Upload>): OutboxOutput[] {
    const item = this.get(local);
    if (item?.state !== "waiting" || !item.uploads) return [];
    setUploads(
      item,
      item.uploads.map((one) => (one.id === id ? { ...one, ...change } : one)),
    );
    if (change.code !== undefined) this.#fail(item, change.code);
    else if (change.serverId !== undefined || change.encrypted || change.file) this.#commit({ sends: [item] });
    this.#changed(item.room);
    this.#release(item.room);
    return this.#take();
  }

  /** The user takes a file out of a message that was not sent. Without any file, nothing is left to send. */
  removeFile(local: string, id: string): OutboxOutput[] {
    const item = this.get(local);
    const removed = item?.uploads?.find((one) => one.id === id);
    if (!removed || (item?.state !== "waiting" && item?.state !== "failed")) return [];
    const left = item.uploads!.filter((one) => one !== removed);
    if (!left.length) return this.discard(local);
    this.#out.push({ type: "drop_files", uploads: [removed], isSent: false });
    setUploads(item, left);
    // The others go on, unless one of them was refused, too.
    const { code } = left.find((one) => one.code) ?? {};
    if (code === undefined) delete item.code;
    if (code === undefined) this.#submit(item);
    else this.#fail(item, code);
    this.#release(item.room);
    return this.#take();
  }

  /** The user wants to send the message again. */
  retry(local: string, createdAt: Millis): OutboxOutput[] {
    const item = this.get(local);
    if (!item || !isFailed(item)) return [];
    this.#detach(item);
    const { room, kind, target, seen, body, partial } = item;
    // The server may have removed files that nobody can read yet. Those that it still has are not sent again.
    const uploads = item.uploads?.map(({ file: _, code: __, ...one }) => one);
    this.#submit(fromDraft(defined({ local, room, kind, body, partial, target, seen, uploads }), createdAt));
    return this.#take();
  }

  /** The user discards the message. */
  discard(local: string): OutboxOutput[] {
    const item = this.get(local);
    if (!item || !(isFailed(item) || item.state === "waiting")) return [];
    this.#detach(item);
    this.#commit({ forget: [local] });
    if (item.uploads) this.#out.push({ type: "drop_files", uploads: item.uploads, isSent: item.state === "unknown" });
    this.#changed(item.room);
    this.#release(item.room);
    return this.#take();
  }

  #answer(queue: SendQueue, item: Pending, frame: Refused, now: number): void {
    // The server does not know of attempts on earlier connections, which may have stored the message.
    const definite = frame.definite && item.wires === 1;
    item.code = frame.code;
    if (frame.code === "rejected") item.reason = frame.message;
    // Other content than the sealed one may be the same message, from before the room was encrypted.
    if (frame.code === "stored" || (frame.code === "conflict" && item.sealed)) {
      this.#set(item, "locating");
      this.#out.push({ type: "locate", pending: item, seq: frame.seq });
    } else if (frame.code === "out_of_order") {
      this.#outOfOrder(queue, item, definite, frame.expected ?? item.n!);
    } else if (frame.n && frame.code === (item.sealed ? "stale_keys" : "encrypted")) {
      // Only the server's refusals have `n`. The room looks for repeats first, so no earlier attempt has stored the message either.
      delete item.sealed;
      item.wires = 0;
      item.notBefore = now + this.#pause(item) - RETRY_FIRST_MS;
      queue.careful = true;
      this.#set(item, "queued");
    } else if (TRANSIENT_CODES.has(frame.code) || (FAULTS.has(frame.code) && item.attempts < ATTEMPTS)) {
      if (definite) item.wires = 0;
      item.notBefore = now + Math.max(frame.retry_after_ms ?? 0, this.#pause(item));
      queue.careful = true;
      this.#set(item, "queued");
    } else if (frame.code === "conflict") {
      this.#taken(queue, item);
    } else if (definite) {
      queue.free(item);
      this.#fail(item, frame.code);
      this.#commit({ queues: [queue] });
    } else {
      this.#retire(queue);
    }
    this.#settle(queue);
  }

  /**
   * The number belongs to another message, because local storage has failed or was copied. A message from storage is left to the
   * user: its page may have sent it under another number.
   */
  #taken(queue: SendQueue, item: Pending): void {
    item.wires = 0;
    if (item.after === undefined) this.#fail(item, "conflict");
    this.#retire(queue);
  }

  /** The log lacks this message, and therefore all later ones of its writer: a room accepts numbers only in order. */
  #neverStored(queue: SendQueue, item: Pending): void {
    for (const other of queue.live) if (other.n! >= item.n!) other.wires = 0;
    this.#set(item, "queued");
  }

  #pause(item: Pending): number {
    return Math.min(RETRY_MAX_MS, RETRY_FIRST_MS * 2 ** item.attempts++);
  }

  #outOfOrder(queue: SendQueue, item: Pending, definite: boolean, expected: number): void {
    if (definite) item.wires = 0;
    this.#set(item, "queued");
    queue.careful = true;
    // The room has lost the counter: it expects a number that it acknowledged, or is past this one without knowing it.
    if (expected <= queue.acked || expected > item.n!) this.#retire(queue);
    else if (expected < queue.live[0]!.n!) queue.hole = expected;
  }

  /** A freed number is used again once no later message can be accepted under its old number any more. */
  #settle(queue: SendQueue): void {
    if (queue.hole === null || queue.retired) return;
    const live = queue.live;
    if (live.some((item) => item.state === "sent" || item.state === "locating")) return;
    if (live.some((item) => item.wires > 0)) return this.#retire(queue);
    queue.renumber(queue.hole);
    this.#commit({ queues: [queue], sends: live, saved: live });
  }

  /** Stops using this writer in this room. Messages that were sent become unknown; the others get another writer. */
  #retire(queue: SendQueue): void {
    queue.retired = true;
    const untouched = queue.live.filter((item) => item.wires === 0);
    for (const item of queue.live) if (item.wires > 0) this.#set(item, "unknown");
    this.#commit({ queues: [queue], sends: queue.items.filter((item) => item.state === "unknown") });
    for (const item of untouched) {
      queue.remove(item);
      this.#submit(item);
    }
  }

  /**
   * Release d61934f gave numbers to messages that no server can decode, and waited for the answer. The room still expects
   * the first such number, so nothing behind it was or will be stored under this writer: another one takes the rest.
   */
  #dropUndecodable(queue: SendQueue): void {
    const first = queue.live.find((item) => refusalOf(item, DEFAULT_LIMITS) === "invalid");
    if (!first) return;
    for (const item of queue.live) if (item.n! >= first.n!) item.wires = 0;
    this.#retire(queue);
  }

  /** Gives the message a number, unless every server would refuse it, or files are missing. */
  #submit(item: Pending): void {
    // Files that were uploaded before the room became encrypted are uploaded again.
    if (item.uploads && this.rooms.isEncrypted(item.room))
      setUploads(
        item,
        item.uploads.map(({ file, ...one }) => (file?.encrypted ? { ...one, file } : one)),
      );
    const code = refusalOf(item, this.#limits);
    if (code !== undefined) this.#fail(item, code);
    else if (this.#mayGo(item)) this.#assign(item);
    else this.#wait(item);
  }

  /** Whether the server has the files of a message, and of those before it. Reactions, edits and deletions pass. */
  #mayGo(item: Pending): boolean {
    const isBefore = (other: Pending) =>
      other !== item && other.room === item.room && other.state === "waiting" && other.createdAt <= item.createdAt;
    const isShort = ({ uploads = [] }: Pending) => uploads.reduce((sum, one) => sum + one.size, 0) <= IN_ORDER_BYTES;
    return isUploaded(item) && !(isMessage(item) && this.#loose.some((other) => isBefore(other) && !isUploaded(other) && isShort(other)));
  }

  #wait(item: Pending): void {
    this.#loosen(item);
    this.#set(item, "waiting");
    this.#commit({ sends: [item] });
    if (!isUploaded(item)) this.#out.push({ type: "upload", pending: item });
  }

  /** Sends what no longer has to wait, in order. */
  #release(room: Id): void {
    const waiting = this.#loose.filter((one) => one.room === room && one.state === "waiting").sort((a, b) => a.createdAt - b.createdAt);
    for (const item of waiting) if (this.#mayGo(item)) this.#submit(item);
  }

  #assign(item: Pending): void {
    item.state = "saving";
    this.#detach(item);
    const writer = this.#writers.find((id) => !this.queue(id, item.room)?.retired);
    if (writer) {
      const queue = this.#queue(writer, item.room);
      queue.push(item);
      // That saves a second write. A message that has to wait is sealed later, with the keys of that time.
      const sealed =
        this.#rates &&
        !item.sealed &&
        !isIncomplete(item) &&
        !queue.live[1] &&
        this.rooms.isEncrypted(item.room) &&
        this.rooms.trySeal(item);
      if (sealed) item.sealed = sealed;
      this.#commit({ queues: [queue], sends: [item], saved: [item] });
    } else {
      this.#loosen(item);
      this.#out.push({ type: "writer_needed", room: item.room });
    }
    this.#changed(item.room);
  }

  /** Sends what may be sent now. */
  pump(now: number): OutboxOutput[] {
    if (!this.#rates) return this.#take();
    for (const queue of this.#queues.values()) if (!queue.retired && queue.hole === null) this.#pumpQueue(queue, now);
    return this.#take();
  }

  #pumpQueue(queue: SendQueue, now: number): void {
    const isCareful = queue.careful || !queue.isProven;
    for (const item of queue.live) {
      if (item.state === "sent" && now < item.sentAt + ANSWER_MS) {
        this.#out.push({ type: "wake", at: item.sentAt + ANSWER_MS });
        if (isCareful) return;
        continue;
      }
      if (item.state === "saving" || (item.state === "queued" && !this.#fits(item))) return;
      // The number may turn out to be another message's, and then none may be stored after it.
      if (item.state === "locating") return;
      if (now < item.notBefore) return void this.#out.push({ type: "wake", at: item.notBefore });
      // Only as the first of its queue, because an earlier edit may change the same message.
      if (isIncomplete(item) && item === queue.live[0]) this.#out.push({ type: "read_target", pending: item });
      if (isIncomplete(item)) return;
      if (!item.sealed && (item.code === "encrypted" || this.rooms.isEncrypted(item.room) !== false))
        return void this.#out.push({ type: "seal", pending: item });
      const wait = this.#buckets.take("send", this.#rates!, now);
      if (wait) return void this.#out.push({ type: "wake", at: now + wait });
      if (queue.isProven) delete item.after;
      else if (!item.wires) item.after = this.rooms.head(item.room);
      item.wires += 1;
      item.sentAt = now;
      this.#set(item, "sent");
      this.#out.push({ type: "send", frame: toFrame(item) }, { type: "wake", at: now + ANSWER_MS });
      if (isCareful) return;
    }
  }

  #fits(item: Pending): boolean {
    const out = this.all().filter((other) => other.state === "sent");
    const bytes = out.reduce((sum, other) => sum + other.bytes, item.bytes);
    return out.length < this.#limits.window_sends && (out.length === 0 || bytes <= this.#limits.window_bytes);
  }

  #done(item: Pending, seq: Seq): void {
    const queue = this.queue(item.writer!, item.room);
    if (queue) queue.acked = Math.max(queue.acked, item.n!);
    if (queue && item.after !== undefined) queue.isProven = true;
    this.#detach(item);
    this.#commit({ ...(queue && { queues: [queue] }), forget: [item.local] });
    if (item.uploads) this.#out.push({ type: "drop_files", uploads: item.uploads, isSent: true });
    this.#out.push({ type: "acked", pending: item, seq });
    this.#changed(item.room);
    if (queue) this.#settle(queue);
  }

  #fail(item: Pending, code: string): void {
    item.code = code;
    this.#loosen(item);
    this.#set(item, "failed");
    this.#commit({ sends: [item] });
  }

  /** Keeps the message without a number. */
  #loosen(item: Pending): void {
    this.#detach(item);
    this.#loose.push(item);
    delete item.writer;
    delete item.n;
  }

  #detach(item: Pending): void {
    this.#loose = this.#loose.filter((other) => other !== item);
    for (const queue of this.#queues.values()) queue.remove(item);
  }

  #queue(writer: Id, room: Id): SendQueue {
    const key = `${writer} ${room}`;
    const queue = this.#queues.get(key) ?? new SendQueue(room, writer, !this.#inherited.has(writer));
    this.#queues.set(key, queue);
    return queue;
  }

  #set(item: Pending, state: Pending["state"]): void {
    item.state = state;
    this.#changed(item.room);
  }

  #changed(room: Id): void {
    this.#out.push({ type: "changed", room });
  }

  #commit(change: Commit): void {
    for (const item of change.saved ?? []) item.state = "saving";
    this.#out.push({ type: "commit", ...change });
  }

  #take(): OutboxOutput[] {
    const out = this.#out;
    this.#out = [];
    return out;
  }
}
