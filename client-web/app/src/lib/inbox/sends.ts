/** The server moves a user's read mark to each message that they send. This keeps the inbox items new that the mark passes unseen. */
import { isMessage, isOnlyInThread, keepsReadMark, threadOf, type Id, type PendingMessage, type Seq } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { account, UNSENT } from "../storage/account.js";
import { NOTHING_SHOWN, type Shown } from "../timeline/past.js";
import { openThreads } from "./reader.js";
import { inboxStates } from "./states.svelte.js";

/** Followed by the local id of a message. After a reload, its own acknowledgement may have moved the marks already. */
const MARKS = `${UNSENT}inbox-marks.`;

/** A read mark that a message will move: that of a thread, or of the room. The items up to `after` need no `keep`. */
interface Mark {
  thread?: Seq;
  after: Seq;
}

interface Send {
  room: Id;
  marks: Mark[];
  /** The room's read marks since then: the user may read on another device while the message waits. */
  reads: Set<Seq>;
  state: PendingMessage["state"];
  /** Set by the acknowledgement. */
  seq?: Seq;
}

const sends = new Map<string, Send>();

/** Follows the outbox. Call it once. */
export function keepItemsOnSend(): void {
  const { rookery } = chat;
  rookery.on("pending", ({ room, pending }) => follow(room, pending));
  rookery.on("sent", ({ local, seq }) => {
    const send = sends.get(local);
    if (send && seq !== undefined) send.seq = seq;
  });
  rookery.on("rooms", () => {
    for (const { room, reads } of sends.values()) reads.add(rookery.room(room)?.read_seq ?? 0);
  });
  for (const [room, pending] of chat.pending) follow(room, pending);
}

function follow(room: Id, pending: readonly PendingMessage[]): void {
  for (const message of pending) {
    const send = sends.get(message.local);
    if (send) send.state = message.state;
    else if (isMessage(message) && !keepsReadMark(message) && message.state !== "delivered") begin(message);
  }
  for (const [local, send] of sends) {
    // A message leaves the list when the timeline has it, and so all entries before it. Its acknowledgement may come later.
    const awaitsAck = send.seq === undefined && (send.state === "sent" || send.state === "locating");
    if (send.room !== room || awaitsAck || pending.some((one) => one.local === local)) continue;
    if (send.seq !== undefined) finish(send, send.seq);
    sends.delete(local);
    account.set(MARKS + local, null);
  }
}

function begin(message: PendingMessage): void {
  const { room, local, state } = message;
  const marks = (account.get(MARKS + local) as Mark[] | null) ?? marksOf(message);
  if (!marks.length) return;
  account.set(MARKS + local, marks);
  sends.set(local, { room, marks, reads: new Set(), state });
}

function marksOf(message: PendingMessage): Mark[] {
  const room = chat.rookery.room(message.room) ?? chat.room(message.room);
  if (room?.durability !== "durable") return [];
  const { id, head, read_seq, unread } = room;
  const thread = threadOf(message);
  const marks: Mark[] = [
    ...(isOnlyInThread(message) ? [] : [{ after: unread ? read_seq : head }]),
    ...(thread === null ? [] : [{ thread, after: threadMark(id, thread) ?? head }]),
  ];
  if (chat.rookery.connection.state !== "ready") return marks;
  // The marks are current, so what is known to be unread is kept at once, and no badge drops in between.
  for (const mark of marks) keep(id, mark, head);
  return marks.map((mark) => ({ ...mark, after: Math.max(mark.after, head) }));
}

/** Undefined if the thread is not known to have unread replies. */
function threadMark(room: Id, root: Seq): Seq | undefined {
  const open = openThreads.get(`${room}.${root}`);
  if (open?.following) return open.readSeq;
  const listed = chat.threads.find(room, root);
  return listed?.unread ? listed.read_seq : undefined;
}

function finish({ room, marks, reads }: Send, seq: Seq): void {
  const read = Math.max(0, ...[...reads].filter((one) => one < seq));
  for (const mark of marks) keep(room, mark.thread === undefined ? { after: Math.max(mark.after, read) } : mark, seq - 1);
}

function keep(room: Id, mark: Mark, upto: Seq): void {
  if (mark.after < upto) inboxStates.keep(room, { ...mark, upto }, loaded(room, mark.thread));
}

/** From the SDK's timeline, because the page gets its copy a moment later. */
function loaded(room: Id, thread: Seq | undefined): Shown {
  const pages = thread === undefined ? chat.log(room) : openThreads.get(`${room}.${thread}`)?.pages;
  return pages?.shown(chat.rookery.timeline(room)) ?? NOTHING_SHOWN;
}
