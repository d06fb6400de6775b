/** Keeps the messages of all rooms up to date, and loads the entries that replies are about. */
import { buildMessages, keepSame, type Message, type Person } from "./messages.js";
import { loadQuotes, type QuoteSources } from "./quotes.js";
import type { PendingMessage } from "../sending/pendinglist.js";
import type { Timelines } from "./timelines.js";
import type { Entry, Id, Seq } from "../protocol/wire.js";

/** Where the parts of a message come from, and who hears of changes. */
export interface ConversationsSources extends QuoteSources {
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
    // An edit or deletion may be among the entries that are not loaded any more.
    for (const event of ["reset", "skipped"] as const) {
      sources.timelines.on(event, ({ room }) => this.#conversations.get(room)?.quoted.clear());
    }
  }

  /** The messages of a room, oldest first. The same array until something changes. */
  get(room: Id): readonly Message[] {
    const conversation = this.#of(room);
    if (conversation.isCurrent) return conversation.messages;
    const { timelines, me, pending, person } = this.sources;
    conversation.system = this.sources.system(room);
    const { messages, missing } = buildMessages({
      me: me(), system: conversation.system, timeline: timelines.get(room), pending: pending(room), quoted: conversation.quoted, person,
      keys: new Map([...conversation.sent].map(([local, seq]) => [seq, local])),
    });
    conversation.messages = keepSame(conversation.messages, messages);
    conversation.isCurrent = true;
    if (missing.length) void this.#load(room, missing);
    return conversation.messages;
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
    const known = this.#conversations.get(room) ?? { messages: [], isCurrent: false, quoted: new Map(), sent: new Map() };
    this.#conversations.set(room, known);
    return known;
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
      await loadQuotes(this.sources, room, missing, quoted);
      this.changed(room);
    } catch {
      // Asked again with the next change of the room, which a new connection brings.
    }
    this.#loading.delete(room);
  }
}
