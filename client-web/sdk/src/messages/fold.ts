/** Applies edits, reactions and deletions to the messages that they are about. The log has each of them as an entry of its own. */
import { bodyOf, completeEdit, editedBody, reactionKey, textOf } from "../protocol/bodies.js";
import { filesOf, type FileInfo } from "../files/fileinfo.js";
import type { TimelineItem } from "./pages.js";
import type { Body, Entry, Id, Seq } from "../protocol/wire.js";

/** An entry, or one that is not stored yet. */
export type Said = Omit<Entry, "seq"> & { seq?: Seq | undefined };

/** The people who have reacted to a message with one emoji. */
export interface FoldedReaction {
  /** As it was first written. */
  emoji: string;
  /** The entry since which it has had users without a break. */
  since: Seq;
  /** All ways in which it was written since then, such as ❤ and ❤️: see `reactionKey`. */
  forms: Set<string>;
  users: Set<Id>;
}

/** What a message says now. A masked one has no content, and a deleted one no reactions. */
export interface FoldedMessage {
  text: string;
  files: FileInfo[];
  /** That of the last edit, if there is one. An edit without `trusted` keeps that of the message. */
  body: Body;
  edited: boolean;
  masked: "deleted" | "erased" | null;
  /** What it said before, as far as that is known, oldest first: the message and its edits without the last. */
  versions: Pick<Entry, "at" | "body">[];
  /** In the order in which they first appeared. */
  reactions: FoldedReaction[];
}

/** Whether an entry changes the one that is its target. */
export const isChange = ({ kind }: Pick<Entry, "kind">): boolean => kind === "edit" || kind === "reaction" || kind === "deletion";

/** Collects the changes of one room entry by entry, in any order. A new one costs only as much as the message that it is about. */
export class MessageFold {
  /** By their target, and then by their own position. */
  #changes = new Map<Seq | undefined, Map<Seq, Entry>>();

  /** Takes an entry, or a newer copy of one. Ignores those that change nothing. */
  add(entry: Entry): void {
    const { seq, target } = entry;
    if (isChange(entry) && target !== undefined)
      this.#changes.set(target, (this.#changes.get(target) ?? new Map<Seq, Entry>()).set(seq, entry));
  }

  /** The changes of a message, in order. */
  changes(message: Seq | undefined): Entry[] {
    return [...(this.#changes.get(message)?.values() ?? [])].sort((a, b) => a.seq - b.seq);
  }

  /** A message with its changes. Those in `unsent` come last, and count although the server may still refuse them. */
  of(message: Said, unsent: readonly Said[] = []): FoldedMessage {
    const stored = this.changes(message.seq);
    // A message from `rest` comes with its edits up to `edited_at`. A page also has the position, which is exact.
    const { edit_seq, edited_at = -1 } = message as TimelineItem;
    const counts = ({ kind, from, at, seq }: Entry) =>
      kind !== "edit" || (from === message.from && (edit_seq ? seq > edit_seq : at > edited_at));
    const changes = [...stored.filter(counts), ...unsent];
    const masked = message.masked ?? (changes.some(({ kind }) => kind === "deletion") ? "deleted" : null);
    const versions = masked ? [] : [message, ...changes.filter(({ kind, body }) => kind === "edit" && body)];
    const last = versions.reduce<Body>((before, one) => ("partial" in one ? completeEdit(before, one.body!) : (one.body ?? {})), {});
    versions.pop();
    const trusted = versions[0]?.body?.["trusted"];
    const body = trusted ? { trusted, ...last } : last;
    const edited = !masked && (versions.length > 0 || message.edited_at !== undefined);
    return {
      text: textOf({ body }),
      files: filesOf({ body }),
      body,
      edited,
      masked,
      versions,
      reactions: masked === "deleted" ? [] : reactionsIn(changes),
    };
  }
}

function reactionsIn(changes: readonly Said[]): FoldedReaction[] {
  const all = new Map<string, FoldedReaction>();
  for (const change of changes) {
    const body = bodyOf(change, "reaction");
    if (!body) continue;
    const key = reactionKey(body.emoji);
    const reaction = all.get(key) ?? { emoji: body.emoji, forms: new Set(), users: new Set(), since: 0 };
    all.set(key, reaction);
    if (!reaction.users.size) [reaction.since, reaction.forms] = [change.seq ?? Infinity, new Set()];
    reaction.forms.add(body.emoji);
    if (body.remove) reaction.users.delete(change.from);
    else reaction.users.add(change.from);
  }
  return [...all.values()].filter(({ users }) => users.size);
}

/** Keeps a message as `rest` returns it up to date, such as a pinned one. The same object unless `change` edits or deletes it. */
export function applyChange(message: Entry, { kind, target, body, at }: Entry): Entry {
  if (target !== message.seq || message.masked) return message;
  if (kind === "deletion") return mask(message);
  return kind === "edit" && body && at >= (message.edited_at ?? 0)
    ? { ...message, body: editedBody(message.body, body), edited_at: at }
    : message;
}

/**
 * Removes the bodies of entries that a deletion in `news` has deleted, with their edits and reactions, as the server does in later answers.
 * The same array if `news` has no deletion.
 */
export function maskDeleted(entries: readonly Entry[], news: readonly Entry[]): readonly Entry[] {
  const deleted = new Set(news.filter(({ kind }) => kind === "deletion").map(({ target }) => target));
  const isGone = ({ seq, kind, target }: Entry) => deleted.has(seq) || ((kind === "edit" || kind === "reaction") && deleted.has(target));
  return deleted.size ? entries.map((entry) => (isGone(entry) && !entry.masked ? mask(entry) : entry)) : entries;
}

const mask = ({ body: _, original: __, ...entry }: TimelineItem): Entry => ({ ...entry, masked: "deleted" });
