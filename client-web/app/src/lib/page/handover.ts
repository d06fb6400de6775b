/**
 * Hides a reconnect that a busy server has asked for. The SDK reports it like any lost connection: rooms are not live, everybody
 * is offline, and nobody types. The page keeps showing what it had until the next server has caught up.
 */
import { lastSeq, type Id, type PresenceStatus, type Rookery } from "@rookery/sdk";

const GOING_AWAY = 4000;
/** A longer handover is shown as a lost connection. */
const PATIENCE_MS = 10_000;
/** Within this time, the next server reports the watched users, and whoever still types says so again. */
const REPEAT_MS = 4_000;

/** What the page shows. */
export interface HandoverView {
  readonly presence: Map<Id, PresenceStatus>;
  readonly typing: Map<Id, Id[]>;
  /** Whether the page should hold back changes of its rooms, and not mention the connection. */
  hold(isHeld: boolean): void;
}

/** See the top of this file. It passes on presence and typing at other times, too. */
export class Handover {
  /** The rooms that have to catch up; null outside a handover. */
  #rooms: Id[] | null = null;
  #attempts = 0;
  /** Who was typing when it began. */
  #typists = new Map<Id, Id[]>();
  #timer: unknown;

  constructor(
    private readonly rookery: Rookery,
    private readonly view: HandoverView,
  ) {
    const { connection, people, timelines } = rookery;
    connection.on(
      "frame",
      (frame) => frame.type === "goodbye" && frame.code === GOING_AWAY && frame.reconnect && !frame.after_ms && this.#begin(),
    );
    rookery.on("state", ({ state }) => {
      if (state === "waiting") this.#attempts += 1;
      if (this.#rooms && (this.#attempts > 1 || state === "offline" || state === "stopped")) this.#finish();
      this.#check();
    });
    rookery.on("timeline", () => this.#check());
    people.on("presence", (users) => {
      if (!this.#rooms || connection.welcome) for (const { user, status } of users) view.presence.set(user, status);
    });
    people.on("typing", ({ room }) => this.#showTyping(room));
    timelines.on("entries", ({ room, entries, live }) => {
      const typists = live && this.#typists.get(room);
      if (!typists) return;
      this.#typists.set(
        room,
        typists.filter((user) => !entries.some(({ from }) => from === user)),
      );
      this.#showTyping(room);
    });
  }

  #begin(): void {
    this.#rooms = this.rookery.rooms.map(({ id }) => id).filter((room) => this.rookery.timelines.isOpen(room));
    this.#attempts = 0;
    this.#typists = new Map(this.view.typing);
    this.view.hold(true);
    this.#finishAfter(PATIENCE_MS);
  }

  #check(): void {
    const { connection, timelines } = this.rookery;
    const isCurrent = (room: Id) => {
      const timeline = timelines.get(room);
      return !timelines.isOpen(room) || (timeline.live && lastSeq(timeline) >= timeline.head);
    };
    if (!this.#attempts || !connection.welcome || !this.#rooms?.every(isCurrent)) return;
    this.#release();
    this.#finishAfter(REPEAT_MS);
  }

  #release(): void {
    this.#rooms = null;
    this.view.hold(false);
  }

  #finishAfter(ms: number): void {
    const { clock } = this.rookery.connection.platform;
    clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => this.#finish(), ms);
  }

  /** Shows only what the SDK knows. */
  #finish(): void {
    const { presence, typing } = this.view;
    this.#release();
    this.#typists.clear();
    for (const room of typing.keys()) this.#showTyping(room);
    for (const user of presence.keys()) presence.set(user, this.rookery.people.presence(user)?.status ?? "offline");
  }

  #showTyping(room: Id): void {
    this.view.typing.set(room, [...new Set([...(this.#typists.get(room) ?? []), ...this.rookery.people.typing(room)])]);
  }
}
