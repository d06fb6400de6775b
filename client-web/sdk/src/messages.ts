/**
 * Messages as people see them: with their edits, reactions and deletions, names instead of ids, and the messages that they
 * answer. Made from the log and from what is being sent. Functions without side effects.
 */
import { bodyOf, isMessage, reactionKey } from "./bodies.js";
import { filesOf, type FileInfo } from "./fileinfo.js";
import { mentionsOf, type Mentions } from "./mentions.js";
import type { PendingMessage } from "./rookery.js";
import { isEqual } from "./snapshots.js";
import { threadOf } from "./threads.js";
import type { Timeline } from "./timeline.js";
import type { Body, Entry, Id, Millis, Seq } from "./wire.js";

/** The author of a message, or of a reaction. */
export interface Person {
  id: Id;
  /** The display name; empty until it is loaded. */
  name: string;
  colour: string;
  avatar?: string;
}

export interface Reaction {
  emoji: string;
  people: Person[];
}

/** The message that a reply answers. */
export interface Quote {
  seq: Seq;
  /** Null while it is being loaded, and if the user may not read it. */
  from: Person | null;
  text: string;
  files: FileInfo[];
  masked: "deleted" | "erased" | null;
}

/** See the top of this file. */
export interface Message {
  /** Identifies it in a list, from the moment when it is sent. */
  key: string;
  /** Its position in the room; null until it is stored. */
  seq: Seq | null;
  at: Millis;
  from: Person;
  text: string;
  /** Those that are being uploaded are in `pending`, too, with their progress. */
  files: FileInfo[];
  /** The present content, with the fields that the application has added. Empty if the message is masked. */
  body: Body;
  edited: boolean;
  /** Whom it mentions, also after an edit. */
  mentions: Mentions;
  /** Its content was deleted, or erased with its author's account. */
  masked: "deleted" | "erased" | null;
  reactions: Reaction[];
  replyTo: Quote | null;
  /** The first message of the thread that it belongs to: an application that knows threads shows it there. */
  thread: Seq | null;
  /** `stored`, or what keeps it from being so. */
  state: "stored" | PendingMessage["state"];
  /** For `retry` and `discard`, while it is not stored. */
  local: string | null;
  /** The user's edits of it, reactions to it and deletions of it that have failed, also for `retry` and `discard`. */
  failed: PendingMessage[];
}

export interface MessageSources {
  me: Id;
  timeline: Timeline;
  pending: readonly PendingMessage[];
  /** Entries that are not in the timeline, for quotes; null if they can't be read. */
  quoted: ReadonlyMap<Seq, Entry | null>;
  /** The keys of messages that were sent from here. */
  keys: ReadonlyMap<Seq, string>;
  person(user: Id): Person;
}

/** What happened to a message after it was sent. */
interface Changes {
  body?: Body;
  isDeleted: boolean;
  /** By `reactionKey`. */
  reactions: Map<string, { emoji: string; users: Set<Id> }>;
  failed: PendingMessage[];
}

type Said = Pick<Entry, "kind" | "from" | "at" | "target" | "body" | "masked">;

/** Whether a message waits for the user, not for the server. */
export const isFailed = ({ state }: PendingMessage): boolean => state === "failed" || state === "unknown";

/** The messages of a room, oldest first, and the entries that are missing for their quotes. */
export function buildMessages(sources: MessageSources): { messages: Message[]; missing: Seq[] } {
  const { me, timeline, pending, quoted, keys, person } = sources;
  const changes = collectChanges(sources);
  const entries = new Map(timeline.entries.map((entry) => [entry.seq, entry]));
  const missing = new Set<Seq>();

  const quote = (seq: Seq): Quote => {
    const entry = entries.get(seq) ?? quoted.get(seq);
    if (entry === undefined) missing.add(seq);
    if (!entry) return { seq, from: null, text: "", files: [], masked: null };
    const { text, files, masked } = content(entry, changes.get(seq));
    return { seq, from: person(entry.from), text, files, masked };
  };
  const message = (said: Said, changed: Changes | undefined, more: Pick<Message, "key" | "seq" | "state" | "local">): Message => ({
    ...more, at: said.at, from: person(said.from), ...content(said, changed), mentions: mentionsOf(said),
    reactions: reactions(changed, person),
    replyTo: said.kind === "reply" && said.target !== undefined ? quote(said.target) : null,
    thread: threadOf(said),
    failed: changed?.failed ?? [],
  });

  const stored = timeline.entries.filter(isMessage).map((entry) =>
    message(entry, changes.get(entry.seq), { key: keys.get(entry.seq) ?? String(entry.seq), seq: entry.seq, state: "stored", local: null }));
  const sending = pending.filter(isMessage).map((item) =>
    message({ ...item, from: me, at: item.createdAt }, undefined, { key: item.local, seq: null, state: item.state, local: item.local }));
  return { messages: [...stored, ...sending], missing: [...missing] };
}

/** What the message says now. */
function content(said: Said, changed: Changes | undefined): Pick<Message, "text" | "files" | "body" | "edited" | "masked"> {
  const masked = said.masked ?? (changed?.isDeleted ? "deleted" : null);
  const body = masked ? {} : (changed?.body ?? said.body ?? {});
  const text = typeof body["text"] === "string" ? body["text"] : "";
  return { text, files: filesOf({ body }), body, edited: !masked && changed?.body !== undefined, masked };
}

function reactions(changed: Changes | undefined, person: MessageSources["person"]): Reaction[] {
  if (!changed || changed.isDeleted) return [];
  const all = [...changed.reactions.values()].map(({ emoji, users }) => ({ emoji, people: [...users].map(person) }));
  return all.filter((reaction) => reaction.people.length > 0);
}

/** By the message that they are about. The user's own changes count at once, unless they have failed. */
function collectChanges({ me, timeline, pending }: MessageSources): Map<Seq, Changes> {
  const all = new Map<Seq, Changes>();
  const of = (target: Seq): Changes => {
    const known: Changes = all.get(target) ?? { isDeleted: false, reactions: new Map(), failed: [] };
    all.set(target, known);
    return known;
  };
  const apply = (change: Said) => {
    const { target, from } = change;
    if (target === undefined || change.masked) return;
    if (change.kind === "deletion") of(target).isDeleted = true;
    const edit = bodyOf(change, "edit");
    if (edit) of(target).body = { ...edit };
    const reaction = bodyOf(change, "reaction");
    if (!reaction) return;
    const key = reactionKey(reaction.emoji);
    const { emoji, users } = of(target).reactions.get(key) ?? { emoji: reaction.emoji, users: new Set<Id>() };
    if (reaction.remove) users.delete(from);
    else users.add(from);
    of(target).reactions.set(key, { emoji, users });
  };
  for (const entry of timeline.entries) apply(entry);
  for (const item of pending) {
    if (isMessage(item) || item.target === undefined) continue;
    if (isFailed(item)) of(item.target).failed.push(item);
    else apply({ ...item, from: me, at: item.createdAt });
  }
  return all;
}

/** The new list, with the objects of the old one for messages that have not changed: then a page has to draw only the others. */
export function keepSame(before: readonly Message[], after: Message[]): readonly Message[] {
  const old = new Map(before.map((message) => [message.key, message]));
  const kept = after.map((message) => {
    const known = old.get(message.key);
    return known && isEqual(known, message) ? known : message;
  });
  return isEqual(before, kept) ? before : kept;
}
