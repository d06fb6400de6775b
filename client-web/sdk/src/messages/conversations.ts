/** Keeps the messages of all rooms up to date, and loads older ones and those that replies are about. */
import { buildMessages, keepSame, type Message, type Person } from "./messages.js";
import { History } from "./history.js";
import type { TimelinePage, TimelineQuery } from "./pages.js";
import { isErasedProfile } from "../protocol/erasure.js";
import type { People } from "../people.js";
import type { Rest } from "../rest/rest.js";
import { hasOlder, lastSeq } from "./timeline.js";
import type { PendingMessage } from "../sending/pendinglist.js";
import type { Timelines } from "./timelines.js";
import type { Entry, Id, Seq } from "../protocol/wire.js";

/** An opened room with fewer messages loads a page: its newest entries may all be edits and reactions. */
const FIRST_SCREEN = 25;
/** Most quoted messages of one request. */
const QUOTES_AT_ONCE = 100;

/** Where the parts of a message come from, and who hears of changes. */
export interface ConversationsSources {
  rest: Rest;
  people: People;
  timelines: Timelines;
  me(): Id;
  /** The author of system messages, if the room belongs to a backend. */
  system(room: Id): Id | undefined;
  pending(room: Id): PendingMessage[];
  person(user: Id): Person;
  tell(room: Id): void;
}

interface Conversation {
  messages: readonly Message[];
  isCurrent: boolean;
  history?: History | undefined;
  /** The author of system messages with which `messages` were built. */
  system?: Id | undefined;
  /** Entries outside the timeline that replies are about; null if they can't be read. */
  quoted: Map<Seq, Entry | null>;
  /** Where the messages that were sent from here are in the log, by their `local` id. */
  sent: Map<string, Seq>;
}

/** See the top of this file. */
export class Conversations {
  #conversations = new Map<Id, Conversation>();
  #changed = new Set<Id>();
  #loading = new Set<Id>();

  constructor(private readonly sources: ConversationsSources) {
    sources.timelines.on("timeline", ({ room }) => this.changed(room));
    sources.people.blocked.on("changed", () => this.peopleChanged());
    sources.timelines.on("entries", ({ room, entries }) => {
      const conversation = this.#conversations.get(room);
      // Pages that can't be loaded again may show deleted content.
      conversation?.history?.heard(entries).catch(() => {
        conversation.history = undefined;
        this.changed(room);
      });
    });
    // An edit or deletion may be among the entries that are not loaded any more.
    for (const event of ["reset", "skipped"] as const) {
      sources.timelines.on(event, ({ room }) => this.#conversations.get(room)?.quoted.clear());
    }
  }

  /** The messages of a room, oldest first. The same array until something changes. */
  get(room: Id): readonly Message[] {
    const conversation = this.#of(room);
    if (conversation.isCurrent) return conversation.messages;
    const {
      timelines,
      me,
      pending,
      person,
      people: { blocked },
    } = this.sources;
    conversation.system = this.sources.system(room);
    const timeline = timelines.get(room);
    const { messages, missing } = buildMessages({
      me: me(),
      system: conversation.system,
      pages: conversation.history?.pages ?? [],
      timeline,
      pending: pending(room),
      quoted: conversation.quoted,
      person,
      blocked,
      isErased: (user) => user !== me() && isErasedProfile(this.sources.people.profile(user)),
      keys: new Map([...conversation.sent].map(([local, seq]) => [seq, local])),
    });
    conversation.messages = keepSame(conversation.messages, messages);
    conversation.isCurrent = true;
    if (missing.length) void this.#load(room, missing);
    const isOpened = (timeline.live || timelines.isParked(room)) && lastSeq(timeline) >= timeline.head;
    if (isOpened && !conversation.history && messages.length < FIRST_SCREEN && hasOlder(timeline)) {
      // The next change of the room asks again.
      this.older(room).catch(() => (conversation.history = undefined));
    }
    return conversation.messages;
  }

  hasOlder(room: Id): boolean {
    return hasOlder(this.sources.timelines.get(room)) && this.#of(room).history?.pages[0]?.older !== null;
  }

  /** Loads a page of older messages. Returns whether there may be more. */
  async older(room: Id): Promise<boolean> {
    if (this.hasOlder(room)) await this.#history(room).older();
    return this.hasOlder(room);
  }

  /** Reads any page, and does not keep it. */
  async page(room: Id, query: TimelineQuery): Promise<TimelinePage & { messages: Message[] }> {
    const page = await this.#read(room, query);
    const {
      me,
      system,
      person,
      people: { blocked },
    } = this.sources;
    const { messages } = buildMessages({
      me: me(),
      system: system(room),
      pages: [page],
      timeline: { base: page.head, entries: [] },
      pending: [],
      quoted: new Map(),
      person,
      blocked,
      keys: new Map(),
    });
    return { ...page, messages };
  }

  /** Something has changed in a room. Several changes at once are told once. */
  changed(room: Id): void {
    const conversation = this.#conversations.get(room);
    if (conversation) conversation.isCurrent = false;
    if (this.#changed.size === 0) queueMicrotask(() => this.#tell());
    this.#changed.add(room);
  }

  /** Somebody has another name. */
  peopleChanged(): void {
    for (const room of this.#conversations.keys()) this.changed(room);
  }

  /** The list of rooms has changed. It may learn that a room belongs to a backend after the room's messages have arrived. */
  roomsChanged(): void {
    for (const [room, { system }] of this.#conversations) if (system !== this.sources.system(room)) this.changed(room);
  }

  /** A message from here has this position, and keeps its key there. */
  sentAs(room: Id, local: string, seq: Seq): void {
    this.#of(room).sent.set(local, seq);
  }

  forget(room: Id): void {
    this.#conversations.delete(room);
  }

  clear(): void {
    this.#conversations.clear();
  }

  #of(room: Id): Conversation {
    const known: Conversation = this.#conversations.get(room) ?? { messages: [], isCurrent: false, quoted: new Map(), sent: new Map() };
    this.#conversations.set(room, known);
    if (!known.history?.precedes(this.sources.timelines.get(room))) known.history = undefined;
    return known;
  }

  #history(room: Id): History {
    const read = (before: Seq) => this.#read(room, { before, replies: true });
    return (this.#of(room).history ??= new History(this.sources.timelines.get(room), read, () => this.changed(room)));
  }

  async #read(room: Id, query: TimelineQuery): Promise<TimelinePage> {
    const page = await this.sources.rest.timeline(room, query);
    this.sources.people.learn(page.users);
    return page;
  }

  #tell(): void {
    const rooms = [...this.#changed];
    this.#changed.clear();
    for (const room of rooms) this.sources.tell(room);
  }

  async #load(room: Id, missing: Seq[]): Promise<void> {
    if (this.#loading.has(room)) return;
    this.#loading.add(room);
    try {
      const { quoted } = this.#of(room);
      const seqs = missing.slice(0, QUOTES_AT_ONCE);
      const { items } = await this.sources.rest.messages(room, seqs);
      for (const seq of seqs) quoted.set(seq, items.find((entry) => entry.seq === seq) ?? null);
      this.changed(room);
    } catch {
      // Asked again with the next change of the room, which a new connection brings.
    }
    this.#loading.delete(room);
  }
}
