/** The lines of the message list. They are kept up to date entry by entry, so that a message costs the same in a long list. */
import {
  filesOf,
  isChange,
  isImported,
  isMessage,
  isOnlyInThread,
  mentionsOf,
  MessageFold,
  OPERATOR,
  textOf,
  threadOf,
  writtenAt,
  type Body,
  type Entry,
  type FileInfo,
  type FoldedReaction,
  type Hole,
  type Id,
  type MembershipChange,
  type Mentions,
  type PendingMessage,
  type Role,
  type RoomChange,
  type Seq,
  type MemberRun,
  type TimelineItem,
} from "@rookery/sdk";
import { streamedKey, streamedMarkOf, type Unfinished } from "@rookery/sdk/streamed";
import { maskErased } from "../../../../sdk/src/protocol/erasure.js";
import { midnight } from "../time/calendar.js";
import { appearanceOf } from "../messages/cards.js";
import { countReactions, withoutReactors, type ReactionCounts } from "./counts.js";
import { NOTHING_SHOWN, RUN, type PageThread, type Shown } from "./past.js";

/** Messages of one author share a heading for this long, and up to this many: so every screen shows who writes. */
const TOGETHER_MS = 5 * 60_000;
const TOGETHER_MOST = 12;
/** Longest reaction. The longest emoji, two people with skin tones, has 15 UTF-16 units. */
const REACTION_UNITS = 32;

export interface Reaction {
  emoji: string;
  users: Id[];
  /** Further users, whom a page has only counted. */
  others?: number;
}

export interface MessageLine {
  type: "message";
  key: string;
  /** Without the changes that came after it was loaded. */
  entry: TimelineItem;
  /** The body that it was sent with. */
  sent: Body | undefined;
  seq: Seq;
  at: number;
  from: Id;
  /** That of its last edit, unchecked. */
  body: Body;
  text: string;
  files: readonly FileInfo[];
  mentions: Mentions;
  masked: "deleted" | "erased" | null;
  isEdited: boolean;
  /** What it said before as far as that is loaded, oldest first, each with the time when it was written. */
  versions: readonly { at: number; text: string; files: readonly FileInfo[] }[];
  /** Whether it begins a group, and so shows author and time. */
  heading: boolean;
  reactions: readonly Reaction[];
  /** Only for a poll: its changes in the order of the log, and the counts of its page if that has not listed all voters. */
  votes?: { changes: readonly Entry[]; counts: ReactionCounts | undefined };
  replyTo: Seq | null;
  /** The first message of the thread that it belongs to. */
  root: Seq | null;
  /** The thread that it begins, with the time of its last reply and the authors of the last replies, as far as these are known. */
  thread: { replies: number; at: number | undefined; users: readonly Id[] } | null;
  /** The key that a streamed message had while it was unfinished. */
  formerKey?: string | undefined;
  /** Set while it is being written. Its `seq` is 0 then. */
  unfinished?: Unfinished;
}

export interface PendingLine {
  type: "pending";
  key: string;
  heading: boolean;
  text: string;
  files: readonly FileInfo[];
  pending: PendingMessage;
}

/** Events that follow each other share a line, except those that members must not overlook. */
export interface EventsLine {
  type: "events";
  key: string;
  events: readonly RoomEvent[];
}

export interface RoomEvent {
  seq: Seq;
  at: number;
  from: Id;
  what: Happening;
  /** It stands for so many joins or leaves of users who are not named. */
  count?: number;
}

export interface DayLine {
  type: "day";
  key: string;
  at: number;
}

export type Line =
  | MessageLine
  | PendingLine
  | EventsLine
  /** The top of the list: the beginning of the room, or older messages that are being loaded. */
  | { type: "top"; key: string; beginning: boolean }
  | DayLine
  /** Between the first message of a thread and its replies. */
  | { type: "replies"; key: string }
  | { type: "new"; key: string }
  | { type: "hole"; key: string; hole: Hole };

/** An event in a room other than a message. */
export type Happening =
  | { type: "membership"; change: MembershipChange["change"]; user: Id; role?: Role | undefined; authority?: "administrator" | "operator" }
  | { type: "created" }
  | { type: "deleted" }
  /** `closed` is the same event in a backend's room, which users know as a conversation. */
  | { type: "archived" | "closed"; isArchived: boolean }
  | { type: "renamed"; name: string }
  | { type: "topic"; topic: string }
  | { type: "pin"; seq: Seq; isPinned: boolean }
  | { type: "reason"; reason: string }
  | { type: "remark"; text(): string; hidesMessage: boolean }
  | { type: "permissions" }
  | { type: "settings" };

export interface LineOptions {
  me: Id;
  /** Entries that are marked as new; null for none. */
  unread: { after: Seq; upto: Seq } | null;
  /** In a direct room, its creation and the joins of its two members are not shown. */
  direct: boolean;
  /** In a group conversation, who is in it before the first message is not shown: its beginning names everybody. */
  group?: boolean;
  /** A backend manages the room. How it was set up is not shown, nor changes of its data, nor messages that have only data. */
  isManaged?: boolean;
  /** Whether such a message is shown nevertheless, because the page around the element draws it. */
  isDrawn?: ((line: MessageLine) => boolean) | undefined;
  /** Nothing of these users is shown: no message, reaction or event. */
  blocked?: ReadonlySet<Id> | undefined;
  /** The messages of these users are masked, and their reactions are not shown. Entries from before their erasure still have content. */
  erased?: ReadonlySet<Id>;
  /** Replies in threads are shown among the other messages. */
  isFlat?: boolean;
  /** Shows the thread that begins with this message: its entries without those of the room. They are not consecutive. */
  thread?: Seq | undefined;
  /** The time zone, in which days begin. */
  zone?: string;
  /** What there is to say about an entry of an encrypted room. */
  remarkOn?: ((entry: Entry) => RoomEvent | undefined) | undefined;
}

/** What edits, reactions and deletions change. */
type Content = Pick<MessageLine, "body" | "text" | "files" | "masked" | "isEdited" | "versions" | "reactions" | "votes">;

/** Messages by one author under one heading. */
interface Group {
  from: Id;
  /** The name and picture that a bot has chosen. */
  appearance: string;
  since: number;
  size: number;
}

/** As many as a page names for a thread. */
const MOST_PARTICIPANTS = 5;
const firstUsers = (users: readonly Id[]): Id[] => [...new Set(users)].slice(0, MOST_PARTICIPANTS);
const usersOf = (thread: PageThread | undefined): Id[] => thread?.users ?? [];

/** See the top of this file. */
export class Lines {
  readonly list: Line[] = [];
  /** Whether the newest message is left out until its key comes. */
  awaitsKey = false;
  #options: LineOptions;
  #shown = NOTHING_SHOWN;
  #fold = new MessageFold();
  /** The reactions of the messages whose pages list only some users. */
  #counts = new Map<Seq, ReactionCounts>();
  /** The last entry of the last run. The timeline may have some of its entries, too. */
  #runEnd = 0;
  /** Positions of the messages in `list`. */
  #places = new Map<Seq, number>();
  /** The replies in threads that no page has counted, in order. */
  #threads = new Map<Seq, Entry>();
  /** Deleted messages have no line, unless a thread hangs on them. */
  #hidden = new Set<Seq | null>();
  #roots = new Set<Seq | null>();
  /** The keys of streamed messages, by their former keys. */
  #streamed = new Map<string, string>();
  #group: Group | null = null;
  #day = { from: 0, upto: 0 };
  #marked = false;
  /** The first line that the current update has changed. */
  #changed = 0;

  constructor(options: LineOptions) {
    this.#options = options;
  }

  /** Applies what is shown now. Returns the first line that is not as it was; the number of lines, if none has changed. */
  update(shown: Shown, options: LineOptions = this.#options): number {
    this.#changed = this.list.length;
    const before = sameOptions(options, this.#options) && this.#growsTo(shown) ? this.#shown : NOTHING_SHOWN;
    this.#options = options;
    if (before === NOTHING_SHOWN) this.#begin(shown);
    this.#append(shown.entries.slice(before.entries.length), shown.later.slice(before.later.length));
    if (shown.hole) {
      this.#push({ type: "hole", key: "hole", hole: shown.hole });
      this.#append(shown.ahead);
    }
    this.#shown = shown;
    return this.#changed;
  }

  /** The last entry before which nothing is missing. */
  get end(): Seq {
    return this.#shown.end;
  }

  /** Whether messages of others after the entry `read` are above the line at this position, or may be among those that are not loaded. */
  hasUnreadAbove(position: number, read: Seq): boolean {
    for (let at = position - 1; at >= 0; at--) {
      const line = this.list[at];
      if (line?.type === "message" && (line.seq <= read || line.from !== this.#options.me)) return line.seq > read;
    }
    return this.#shown.hasOlder && this.#shown.base > read;
  }

  /** The line with which the day of the line at this position begins. */
  dayOf(position: number): DayLine | undefined {
    for (let at = position; at >= 0; at--) {
      const line = this.list[at];
      if (line?.type === "day") return line;
    }
    return undefined;
  }

  message(seq: Seq): MessageLine | undefined {
    const place = this.#places.get(seq);
    return place === undefined ? undefined : (this.list[place] as MessageLine);
  }

  messages(): MessageLine[] {
    return this.list.filter((line) => line.type === "message");
  }

  /** The lines of messages that are on their way. They are not part of `list`. */
  pending(pending: readonly PendingMessage[]): PendingLine[] {
    let group = this.#group && { ...this.#group };
    const isShown = (item: PendingMessage) => isMessage(item) || item.state === "failed" || item.state === "unknown";
    return pending.filter(isShown).map((item) => {
      const next = join(group, { from: this.#options.me, at: item.createdAt });
      const heading = next !== group;
      group = next;
      return { type: "pending", key: `p${item.local}`, heading, text: textOf(item) || emojiOf(item), files: filesOf(item), pending: item };
    });
  }

  /** The lines of messages that are still being written, as their entries will look. They are not part of `list`. */
  unfinished(all: readonly Unfinished[]): (MessageLine | DayLine)[] {
    const { thread } = this.#options;
    const lines = (this.#shown.hasNewer ? [] : all).flatMap((unfinished) => {
      const { key } = unfinished;
      const entry = { ...unfinished, seq: 0 };
      const isHere = thread ? threadOf(entry) === thread : !this.#isElsewhere(entry);
      // Files can be read only through a stored message.
      return isHere && !this.#streamed.has(key) ? [{ ...this.#lineOf(entry, this.#content(entry), true), key, files: [], unfinished }] : [];
    });
    const [first] = lines;
    return first && first.at >= this.#day.upto ? [{ type: "day", key: "day", at: first.at }, ...lines] : lines;
  }

  /** The key of the line that has replaced an unfinished message. */
  successorOf(key: string): string | undefined {
    return this.#streamed.get(key);
  }

  /** Whether the lines can stay, because entries were only added at the end. */
  #growsTo(shown: Shown): boolean {
    const before = this.#shown;
    const continues = (old: readonly Entry[], all: readonly Entry[]) =>
      old.every((entry, at) => all[at] === entry) && !all.slice(old.length).some((entry) => this.#addsOrRemovesEarlierLine(entry));
    return (
      before.entries.length > 0 &&
      shown.hasOlder === before.hasOlder &&
      !shown.hole &&
      !before.hole &&
      shown.changes === before.changes &&
      continues(before.entries, shown.entries) &&
      continues(before.later, shown.later)
    );
  }

  #addsOrRemovesEarlierLine(entry: Entry): boolean {
    return entry.kind === "deletion" || this.#hidden.has(threadOf(entry)) || (entry.kind === "edit" && this.#hidden.has(entry.target!));
  }

  #begin({ hasOlder, changes, counts = [] }: Shown): void {
    this.list.length = 0;
    this.list.push({ type: "top", key: "top", beginning: !hasOlder });
    this.#places.clear();
    this.#threads.clear();
    this.#hidden.clear();
    this.#roots.clear();
    this.#streamed.clear();
    this.#fold = new MessageFold();
    for (const change of changes) if (!this.#isLeftOut(change)) this.#fold.add(change);
    this.#counts.clear();
    for (const { head, items } of counts) {
      for (const { seq, reactions } of items)
        if (reactions?.some(({ count, users }) => count > users.length))
          this.#counts.set(seq, { head, reactions: withoutReactors(reactions, this.#options.blocked) });
    }
    this.#runEnd = 0;
    this.#group = null;
    this.#day = { from: 0, upto: 0 };
    this.#marked = false;
    this.#changed = 0;
  }

  #push(line: Line): void {
    if (line.type === "message") this.#places.set(line.seq, this.list.length);
    else this.#group = null;
    this.#changed = Math.min(this.#changed, this.list.length);
    this.list.push(line);
  }

  /** Changes come first, so that each message is folded once, however many it has. */
  #append(entries: readonly Entry[], later: readonly Entry[] = []): void {
    const all = [...entries, ...later].filter((entry) => !this.#isLeftOut(entry));
    for (const entry of all) {
      this.#fold.add(entry);
      this.#roots.add(threadOf(entry));
    }
    const changed = new Set(all.filter(isChange).map(({ target }) => target));
    for (const seq of changed) this.#amend(seq, (line) => ({ ...line, ...this.#content(line.entry) }));
    for (const entry of entries) if (!this.#isLeftOut(entry)) this.#add(entry);
    for (const entry of later) if (!this.#isLeftOut(entry)) this.#countReply(entry);
  }

  /** Whether an entry is left out. A deletion counts, whoever has made it. */
  #isLeftOut({ from, kind }: Entry): boolean {
    return (kind !== "deletion" && !!this.#options.blocked?.has(from)) || (kind === "reaction" && !!this.#options.erased?.has(from));
  }

  #content(entry: TimelineItem): Content {
    const { body, text, files, masked, edited, versions, reactions } = this.#fold.of(entry);
    const counts = this.#counts.get(entry.seq);
    return {
      body,
      text,
      files,
      masked,
      isEdited: edited,
      reactions: masked
        ? []
        : (counts ? countReactions(counts, this.#fold.changes(entry.seq), this.#options.me) : shownReactions(reactions)).filter(isEmoji),
      ...(!!(entry.original ?? entry.body)?.["poll"] && { votes: { changes: this.#fold.changes(entry.seq), counts } }),
      versions: versions.map((version) => ({ at: writtenAt(version), text: textOf(version), files: filesOf(version) })),
    };
  }

  #add(entry: Entry): void {
    if (isRun(entry)) return this.#addRun(entry);
    if (entry.kind === "membership" && entry.seq <= this.#runEnd) return;
    const remark = this.#options.remarkOn?.(entry);
    if (remark) this.#happen(remark);
    if (isMessage(entry)) this.awaitsKey = entry.encryption === "waiting";
    if (entry.sealed) return;
    this.#countReply(entry);
    if (isMessage(entry))
      return this.#isElsewhere(entry) ? undefined : this.#say(this.#options.erased?.has(entry.from) ? maskErased(entry) : entry);
    if (entry.kind === "deletion") this.#uncountReply(entry.target!);
    // An import does not know when people joined or pinned.
    const what = isImported(entry) && entry.kind !== "room" ? null : happening(entry);
    if (what) this.#tell({ seq: entry.seq, at: entry.at, from: entry.from, what });
  }

  #addRun(run: MemberRun): void {
    this.#runEnd = run.last_seq;
    // A run has no order of its own. After a leave, its leaves come first, so that they share a sentence.
    const last = this.list.at(-1);
    const before = last?.type === "events" ? last.events.at(-1)!.what : null;
    const [first, second] =
      before?.type === "membership" && before.change === "left" ? (["left", "joined"] as const) : (["joined", "left"] as const);
    for (const [change, seq] of [
      [first, run.seq],
      [second, run.last_seq],
    ] as const) {
      if (run[change] && !run.imported)
        this.#tell({ seq, at: run.at, from: "", what: { type: "membership", change, user: "" }, count: run[change] });
    }
  }

  /** Shows an event, unless it only sets the room up. */
  #tell(event: RoomEvent): void {
    const { what } = event;
    const { direct, group, isManaged } = this.#options;
    const isAboutRights = what.type === "settings" || (what.type === "membership" && what.change === "role");
    if (isManaged && !isByAdministrator(what) && (isAboutRights || this.#places.size === 0)) return;
    const isExpected = direct ? isSetUp(what) : group && this.#places.size === 0 && (isSetUp(what) || isInvitation(what));
    if (!isExpected || isByAdministrator(what)) this.#happen(event);
  }

  /** Whether a message is shown only in its thread. */
  #isElsewhere(entry: Entry): boolean {
    if (this.#options.thread || this.#options.isFlat) return false;
    // A deleted reply does not say where it was.
    return isOnlyInThread(entry) || (!!entry.masked && entry.kind === "reply" && !!this.message(entry.target!)?.thread);
  }

  /** Counts a reply in its thread, unless the page of the first message has. */
  #countReply(entry: Entry): void {
    const root = threadOf(entry);
    if (root === null || this.#options.thread || this.#options.isFlat || entry.seq <= (this.message(root)?.entry.thread?.last_seq ?? 0))
      return;
    this.#threads.set(entry.seq, entry);
    this.#amend(root, (line) => {
      const { replies = 0, users = [] } = line.thread ?? {};
      return { ...line, thread: { replies: replies + 1, at: writtenAt(entry), users: firstUsers([entry.from, ...users]) } };
    });
  }

  #uncountReply(seq: Seq): void {
    const reply = this.#threads.get(seq);
    if (!reply) return;
    this.#threads.delete(seq);
    const root = threadOf(reply)!;
    const authors = [...this.#threads.values()]
      .filter((other) => threadOf(other) === root)
      .map(({ from }) => from)
      .reverse();
    this.#amend(root, (line) => {
      const users = firstUsers([...authors, ...usersOf(line.entry.thread)]);
      return {
        ...line,
        thread: line.thread && line.thread.replies > 1 ? { ...line.thread, replies: line.thread.replies - 1, users } : null,
      };
    });
  }

  #say(entry: TimelineItem): void {
    const { thread, original: sent = entry.body } = entry;
    const content = this.#content(entry);
    const isRoot = !!thread || this.#roots.has(entry.seq) || entry.seq === this.#options.thread;
    if (content.masked === "deleted" && !isRoot) return void this.#hidden.add(entry.seq);
    const hasOnlyData = !content.masked && !content.text && !content.files.length && !content.body["cards"];
    if (this.#options.isManaged && hasOnlyData && !isRoot && !this.#options.isDrawn?.(this.#lineOf(entry, content, true)))
      return void this.#hidden.add(entry.seq);
    const at = writtenAt(entry);
    this.#date(entry.seq, at);
    const { unread, me } = this.#options;
    if (
      !this.#marked &&
      unread &&
      entry.seq > unread.after &&
      entry.seq <= unread.upto &&
      entry.from !== me &&
      !content.masked &&
      !isImported(entry) &&
      entry.seq !== this.#options.thread
    ) {
      this.#push({ type: "new", key: "new" });
      this.#marked = true;
    }
    const formerKey = this.#claimKey(entry, sent);
    // A streamed message always has a heading. Otherwise that would depend on when it ends, and the list would jump.
    const group = join(formerKey ? null : this.#group, { ...entry, at, body: sent ?? {} });
    const heading = group !== this.#group;
    this.#group = group;
    this.#push({ ...this.#lineOf(entry, content, heading), formerKey });
    if (entry.seq === this.#options.thread) this.#push({ type: "replies", key: "replies" });
  }

  /** The former key of a streamed message, unless its author has used the same id before. */
  #claimKey({ from, seq }: Entry, sent: Body | undefined): string | undefined {
    const mark = streamedMarkOf(sent);
    const key = mark && streamedKey(from, mark.id);
    if (!key || this.#streamed.has(key)) return undefined;
    this.#streamed.set(key, `e${seq}`);
    return key;
  }

  #lineOf(entry: TimelineItem, content: Content, heading: boolean): MessageLine {
    const { thread, original: sent = entry.body } = entry;
    return {
      type: "message",
      key: `e${entry.seq}`,
      entry,
      sent,
      seq: entry.seq,
      at: writtenAt(entry),
      from: entry.from,
      ...content,
      mentions: mentionsOf(entry),
      heading,
      replyTo: entry.kind === "reply" && !this.#options.thread ? (entry.target ?? null) : null,
      root: threadOf(entry),
      thread:
        thread && !this.#options.thread && !this.#options.isFlat
          ? { replies: thread.replies, at: thread.last_at, users: usersOf(thread) }
          : null,
    };
  }

  #happen(event: RoomEvent): void {
    this.#date(event.seq, event.at);
    const last = this.list.at(-1);
    const isShared = last?.type === "events" && !isByAdministrator(event.what) && !isByAdministrator(last.events[0]!.what);
    if (!isShared) return this.#push({ type: "events", key: `e${event.seq}`, events: [event] });
    this.#changed = Math.min(this.#changed, this.list.length - 1);
    this.list[this.list.length - 1] = { ...last, events: [...last.events, event] };
  }

  /** Begins a new day, if this is one. */
  #date(seq: Seq, at: number): void {
    if (at >= this.#day.from && at < this.#day.upto) return;
    this.#day = { from: midnight(at), upto: midnight(at, 1) };
    // Named after the entry: the clocks of two servers may differ, so that a day can come twice.
    this.#push({ type: "day", key: `d${seq}`, at });
  }

  #amend(seq: Seq | undefined, make: (line: MessageLine) => MessageLine): void {
    const place = seq === undefined ? undefined : this.#places.get(seq);
    if (place === undefined) return;
    this.list[place] = make(this.list[place] as MessageLine);
    this.#changed = Math.min(this.#changed, place);
  }
}

/** New ones come last, so that the others stay in their places. Of the forms of an emoji, the longest has the colours. */
function shownReactions(reactions: FoldedReaction[]): Reaction[] {
  return reactions
    .sort((a, b) => a.since - b.since)
    .map(({ forms, users }) => ({ emoji: [...forms].reduce((a, b) => (a.length > b.length ? a : b)), users: [...users] }));
}

const isEmoji = ({ emoji }: Reaction): boolean => !!emoji && emoji.length <= REACTION_UNITS;

const sameOptions = (a: LineOptions, b: LineOptions): boolean =>
  a.me === b.me &&
  a.direct === b.direct &&
  a.group === b.group &&
  a.isManaged === b.isManaged &&
  a.remarkOn === b.remarkOn &&
  a.zone === b.zone &&
  a.blocked === b.blocked &&
  a.erased === b.erased &&
  a.isDrawn === b.isDrawn &&
  a.unread?.after === b.unread?.after &&
  a.unread?.upto === b.unread?.upto;

/** The group that a message belongs to: the one before, or a new one. */
function join(group: Group | null, next: Pick<Entry, "from" | "at" | "body">): Group {
  const appearance = appearanceOf(next.body);
  const fits =
    group !== null &&
    group.from === next.from &&
    group.appearance === appearance &&
    Math.abs(next.at - group.since) < TOGETHER_MS &&
    group.size < TOGETHER_MOST;
  if (!fits) return { from: next.from, appearance, since: next.at, size: 1 };
  group.size += 1;
  return group;
}

/** What a reaction that was not sent shows. */
function emojiOf(item: PendingMessage): string {
  const emoji = item.body?.["emoji"];
  return typeof emoji === "string" ? emoji : "";
}

/**
 * What the user wants to write next. `text` is what it begins with, if that is not the text of the edited message; `files`, if it begins
 * with some.
 */
export type Intent = ({ type: "new" } | { type: "reply" | "edit"; line: MessageLine }) & { text?: string; files?: readonly File[] };

/** How a message that was not sent can be written again; null if that is impossible. */
export function intentOf({ pending, text }: PendingLine, message: (seq: Seq) => MessageLine | undefined): Intent | null {
  const { kind, target } = pending;
  if (kind === "message") return { type: "new", text };
  if (kind !== "reply" && kind !== "edit") return null;
  const line = target === undefined ? undefined : message(target);
  return line ? { type: kind as "reply" | "edit", line, text } : null;
}

/** Whether an administrator of the server has changed the room's members, for which they need no rights in the room. */
export const isByAdministrator = (what: Happening): boolean => what.type === "membership" && !!what.authority;

const isSetUp = (what: Happening): boolean => what.type === "created" || (what.type === "membership" && what.change === "joined");
const isInvitation = (what: Happening): boolean => what.type === "membership" && what.change === "invited";

const isRun = (entry: Entry): entry is Entry & MemberRun => entry.kind === RUN;

function happening(entry: Entry): Happening | null {
  if (entry.kind === "membership" && entry.body) {
    const { user, change, role, by_administrator } = entry.body as unknown as MembershipChange;
    // The blocked user gets no notice.
    if (change === "blocked" || change === "unblocked") return null;
    return {
      type: "membership",
      user,
      change,
      role,
      ...(by_administrator && { authority: entry.from === OPERATOR ? "operator" : "administrator" }),
    };
  }
  if (entry.kind === "pins" && entry.body) {
    const { pins, changed } = entry.body;
    return Array.isArray(pins) && typeof changed === "number" && changed > 0
      ? { type: "pin", seq: changed, isPinned: pins.includes(changed) }
      : null;
  }
  if (entry.kind === "ban_reason") {
    const reason = entry.body?.["reason"];
    return typeof reason === "string" ? { type: "reason", reason } : null;
  }
  if (entry.kind !== "room" || !entry.body) return null;
  const change = entry.body as RoomChange;
  if (change.created) return { type: "created" };
  if (change.deleted) return { type: "deleted" };
  if (change.archived !== undefined) return { type: "archived", isArchived: change.archived };
  if (change.name !== undefined) return { type: "renamed", name: change.name };
  if (change.topic !== undefined) return { type: "topic", topic: change.topic };
  return { type: change.permissions ? "permissions" : "settings" };
}

/** Splits the sentence about an event into what stands before, in and after the text that a user has written for it. */
export function splitSentence(sentence: string, what: Happening): [before: string, written: string, after: string] {
  const written = what.type === "renamed" ? what.name : what.type === "topic" ? what.topic : what.type === "reason" ? what.reason : "";
  const at = written ? sentence.lastIndexOf(written) : -1;
  return at < 0 ? [sentence, "", ""] : [sentence.slice(0, at), written, sentence.slice(at + written.length)];
}
