/**
 * Messages as people see them: with their edits, reactions and deletions, names instead of ids, and the messages that they
 * answer. Made from pages, from the log and from what is being sent. Functions without side effects.
 */
import { bodyOf, isMessage, writtenAt, type Mentions } from "../protocol/bodies.js";
import { isObject } from "../protocol/decode.js";
import { maskErased } from "../protocol/erasure.js";
import type { FileInfo } from "../files/fileinfo.js";
import { MessageFold, type Said } from "./fold.js";
import { mentionsOf } from "../protocol/mentions.js";
import type { WithOwnData } from "../protocol/owndata.js";
import { changesOf, type TimelinePage } from "./pages.js";
import { isFailed } from "../sending/pending.js";
import type { PendingMessage } from "../sending/pendinglist.js";
import { isEqual } from "../runtime/snapshots.js";
import { threadOf } from "../protocol/threads.js";
import { replacementOf, type Verdict } from "../protocol/verdicts.js";
import type { Timeline } from "./timeline.js";
import type { Body, Entry, EntryEncryption, Id, Millis, Seq } from "../protocol/wire.js";

/** The author of a message, or of a reaction. */
export interface Person {
  id: Id;
  /** The display name; empty until it is loaded. */
  name: string;
  colour: string;
  avatar?: string;
  /** The URL of the picture of a backend's user. */
  picture?: string;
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

/** See the top of this file. It has `trusted` only in a backend's room, and only as the server has accepted it. */
export interface Message extends WithOwnData<"message"> {
  /** Identifies it in a list, from the moment when it is sent. */
  key: string;
  /** Its position in the room; null until it is stored. */
  seq: Seq | null;
  at: Millis;
  from: Person;
  /** The room's backend has sent it as the system, which no user can imitate. Missing otherwise. */
  system?: true;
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
  /** Missing unless it is stored, and was written in an encrypted room. */
  encryption?: EntryEncryption | undefined;
  reactions: Reaction[];
  replyTo: Quote | null;
  /** The first message of the thread that it belongs to: an application that knows threads shows it there. */
  thread: Seq | null;
  /** `stored`, or what keeps it from being so. */
  state: "stored" | PendingMessage["state"];
  /** For `retry` and `discard`, while it is not stored. */
  local: string | null;
  /** It is neither on the server nor in local storage, so it is lost if this page or process stops now. Missing otherwise. */
  unsaved?: boolean;
  /** Only for its author: the backend's hook has rejected it, or has replaced its present content. */
  verdict?: Verdict;
  /** The user's edits of it, reactions to it and deletions of it that have failed, also for `retry` and `discard`. */
  failed: PendingMessage[];
}

export interface MessageSources {
  me: Id;
  /** The author of system messages, if the room belongs to a backend. */
  system?: Id | undefined;
  /** Oldest first. Their messages count only up to the beginning of the timeline. */
  pages: readonly TimelinePage[];
  timeline: Pick<Timeline, "base" | "entries">;
  pending: readonly PendingMessage[];
  /** Entries that are not in the timeline, for quotes; null if they can't be read. */
  quoted: ReadonlyMap<Seq, Entry | null>;
  /** The keys of messages that were sent from here. */
  keys: ReadonlyMap<Seq, string>;
  person(user: Id): Person;
  /** The loaded entries of such a user still have their content. */
  isErased?(user: Id): boolean;
  /** The messages and reactions of its users are left out, and quotes of them are empty. */
  blocked?: { has(user: Id): boolean };
}

/** The messages of a room, oldest first, and the entries that are missing for their quotes. */
export function buildMessages(sources: MessageSources): { messages: Message[]; missing: Seq[] } {
  const { me, system, pages, timeline, pending, quoted, keys, person, isErased, blocked } = sources;
  const isShown = ({ from }: Entry) => !blocked?.has(from);
  const fold = new MessageFold();
  const paged = new Map(pages.flatMap(({ root, quoted, items }) => items.concat(quoted, root ?? [])).map((item) => [item.seq, item]));
  for (const entry of [...paged.values()].flatMap(changesOf).concat(timeline.entries).filter(isReadable))
    if (entry.kind === "deletion" || isShown(entry)) fold.add(entry);
  const missing = new Set<Seq>();

  const asSaid = ({ seq: _, ...item }: PendingMessage): Said => ({ ...item, from: me, at: item.createdAt });
  const changes = pending.filter((item) => !isMessage(item) && item.target !== undefined);
  // The user's own changes count at once, unless they have failed.
  const folded = (said: Said) => {
    const own = changes.filter(({ target }) => target === said.seq);
    return {
      ...fold.of(isErased?.(said.from) ? maskErased(said) : said, own.filter((item) => !isFailed(item) && isReadable(item)).map(asSaid)),
      failed: own.filter(isFailed),
    };
  };
  const quote = (seq: Seq): Quote => {
    const entry = timeline.entries[seq - timeline.base - 1] ?? paged.get(seq) ?? quoted.get(seq);
    if (entry === undefined) missing.add(seq);
    if (!entry || !isShown(entry)) return { seq, from: null, text: "", files: [], masked: null };
    const { text, files, masked } = folded(entry);
    return { seq, from: person(entry.from), text, files, masked };
  };
  const message = (said: Said, key: string, state: Message["state"], local: string | null): Message => {
    const { versions: _, reactions, ...content } = folded(said);
    const { data } = content.body;
    // Without unsent changes, which the server has not checked yet.
    const trusted = system && said.seq && !content.masked && fold.of(said).body["trusted"];
    const verdict = system && said.from === me && replacementOf(content.body);
    return {
      ...({ ...(isObject(data) && { data }), ...(isObject(trusted) && { trusted }) } as WithOwnData<"message">),
      ...(said.from === system && { system: true }),
      ...(verdict && { verdict }),
      key,
      seq: said.seq ?? null,
      state,
      local,
      at: writtenAt(said),
      from: person(said.from),
      ...content,
      mentions: mentionsOf(said),
      reactions: reactions
        .map(({ emoji, users }) => ({ emoji, people: [...users].filter((user) => !isErased?.(user)).map(person) }))
        .filter(({ people }) => people.length),
      replyTo: said.kind === "reply" && said.target !== undefined ? quote(said.target) : null,
      thread: threadOf(said),
      encryption: said.encryption,
    };
  };

  const older = pages.flatMap(({ items }) => items).filter(({ seq }) => seq <= timeline.base);
  const stored = [...older, ...timeline.entries]
    .filter(isMessage)
    .filter(isShown)
    .map((entry) => message(entry, keys.get(entry.seq) ?? String(entry.seq), "stored", null));
  const sending = pending.filter(isMessage).map((item) => ({
    ...message(asSaid(item), item.local, item.state, item.local),
    ...(item.unsaved && { unsaved: true }),
    ...(item.code === "rejected" && { verdict: { action: "rejected" as const, reason: item.reason ?? "" } }),
  }));
  return { messages: [...stored, ...sending], missing: [...missing] };
}

/** An edit without a text leaves its message as it is. */
const isReadable = (entry: Pick<Entry, "kind" | "body">): boolean => entry.kind !== "edit" || !!bodyOf(entry, "edit");

/** The new list, with the objects of the old one for messages that have not changed: then a page has to draw only the others. */
export function keepSame<T extends { key: string }>(before: readonly T[], after: T[]): readonly T[] {
  const old = new Map(before.map((message) => [message.key, message]));
  const kept = after.map((message) => {
    const known = old.get(message.key);
    return known && isEqual(known, message) ? known : message;
  });
  return isEqual(before, kept) ? before : kept;
}
