/** One list of a room's messages and its unfinished ones, in which a message keeps its key when it ends. */
import { personOf, systemOf } from "../messages/authorship.js";
import { buildMessages, keepSame, type Message } from "../messages/messages.js";
import type { Id } from "../protocol/wire.js";
import type { Rookery } from "../rookery.js";
import { streamedKey, streamedMarkOf, type StreamedMark } from "./mark.js";
import { streamsOf, type Unfinished } from "./streams.js";

export interface StreamedMessage extends Omit<Message, "state"> {
  state: Message["state"] | "unfinished";
  /** Only in the state `unfinished`. */
  unfinished?: Pick<Unfinished, "id" | "status" | "canStop">;
  /** Why a streamed message has ended. Missing for other messages, and after an edit. */
  end?: StreamedMark["end"];
}

/** The last result for each result of `rookery.messages`, and the marked copy of each message. They last no longer than their originals. */
const lists = new WeakMap<readonly Message[], readonly StreamedMessage[]>();
const copies = new WeakMap<Message, StreamedMessage>();

/** `rookery.messages(room)`, followed by the unfinished messages. The same array until the event `messages` or `unfinished`. */
export function streamedMessages(rookery: Rookery, room: Id): readonly StreamedMessage[] {
  const messages = rookery.messages(room);
  const keys = new Set<string>();
  const marked = messages.map((message) => withMark(message, keys));
  const unfinished = streamsOf(rookery)
    .unfinished(room)
    .filter(({ key }) => !keys.has(key))
    .map((one) => asMessage(rookery, room, one));
  const list = keepSame(lists.get(messages) ?? [], [...marked, ...unfinished]);
  lists.set(messages, list);
  return list;
}

/** Gives a streamed message the key that it had while it was unfinished, unless that is in `keys` already. */
function withMark(message: Message, keys: Set<string>): StreamedMessage {
  const mark = streamedMarkOf(message.body);
  if (!mark) return message;
  const key = streamedKey(message.from.id, mark.id);
  if (keys.has(key)) return message;
  keys.add(key);
  if (!copies.has(message)) copies.set(message, { ...message, key, end: mark.end });
  return copies.get(message)!;
}

function asMessage(rookery: Rookery, room: Id, { id, key, status, canStop, ...entry }: Unfinished): StreamedMessage {
  // As the only entry of a timeline that lies after everything that it can reply to.
  const base = entry.target ?? 0;
  const message = buildMessages({
    me: rookery.me,
    system: systemOf(rookery.room(room)),
    person: (user) => personOf(rookery, user),
    timeline: { base, entries: [{ ...entry, seq: base + 1 }] },
    pages: [],
    pending: [],
    quoted: new Map(),
    keys: new Map(),
  }).messages[0]!;
  const quoted = rookery.messages(room).findLast(({ seq }) => seq === entry.target);
  const replyTo = quoted
    ? { seq: base, from: quoted.from, text: quoted.text, files: quoted.files, masked: quoted.masked }
    : message.replyTo;
  return { ...message, key, seq: null, state: "unfinished", replyTo, unfinished: { id, status, canStop } };
}
