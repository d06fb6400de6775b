/** Receives the unfinished messages of a client's open rooms, and stops them. They are only in memory. */
import type { Client } from "../client.js";
import { lastSeq } from "../messages/timeline.js";
import type { Body, Id, Millis, Seq, ServerFrame } from "../protocol/wire.js";
import { Emitter } from "../runtime/emitter.js";
import { isEqual } from "../runtime/snapshots.js";
import { askForStreams } from "./asking.js";
import { streamedKey } from "./mark.js";
import { RoomStreams, type Growing } from "./room.js";

/** Within this time after `opened`, the server repeats the messages that are still unfinished. */
const REPEAT_MS = 15_000;
const NONE: readonly Unfinished[] = [];

/** A message that is still being written. It has the fields of an entry, except `seq`. */
export interface Unfinished {
  id: Id;
  /** Its `streamedKey`. */
  key: string;
  from: Id;
  /** When it was started. */
  at: Millis;
  kind: "message" | "reply";
  target?: Seq;
  /** With the text so far. */
  body: Body;
  /** What its writer is doing, such as "Searching orders…"; otherwise empty. */
  status: string;
  /** The user has asked for it, or administers the room. */
  canStop: boolean;
}

export interface StreamsEvents {
  /** If an entry replaces a message, this follows the client's event `timeline` synchronously. */
  unfinished: { room: Id; unfinished: readonly Unfinished[] };
}

interface OpenRoom {
  user: Id;
  streams: RoomStreams;
  shown: readonly Unfinished[];
  timer?: unknown;
}

/** See the top of this file. `streamsOf` creates it. */
export class Streams extends Emitter<StreamsEvents> {
  #rooms = new Map<Id, OpenRoom>();

  constructor(private readonly client: Client) {
    super();
    const { connection, timelines } = client;
    askForStreams(connection);
    connection.on("frame", (frame) => this.#heard(frame));
    connection.on("down", () => this.#rooms.forEach((open) => this.#stopTimer(open)));
    timelines.on("entries", ({ room, entries }) => this.#change(room, ({ streams }) => streams.entries(entries)));
    timelines.on("timeline", ({ room }) => this.#publish(room));
    timelines.on("reset", ({ room }) => this.#change(room, (open) => (open.streams = new RoomStreams())));
    for (const event of ["rooms", "session", "signed_out", "state"] as const)
      client.on(event, () => this.#rooms.forEach((_, room) => this.#publish(room)));
    client.people.blocked.on("changed", () => this.#rooms.forEach((_, room) => this.#publish(room)));
  }

  /** The unfinished messages of an open room and its threads. The same array until the event `unfinished`. */
  unfinished(room: Id): readonly Unfinished[] {
    const open = this.#rooms.get(room);
    return open?.user === this.client.me ? open.shown : NONE;
  }

  /** Ends a message with its text so far. Also resolves if it has ended already; rejects unless `canStop`. */
  stop(room: Id, id: Id): Promise<void> {
    return this.client.auth.request("POST", `/v1/rooms/${room}/streams/${id}/stop`);
  }

  #heard(frame: ServerFrame): void {
    switch (frame.type) {
      case "streamed":
        return this.#change(frame.room, ({ streams }) => streams.whole(frame));
      case "streamed_text":
        return this.#change(frame.room, ({ streams }) => streams.text(frame));
      case "streamed_end":
        return this.#change(frame.room, ({ streams }) => streams.end(frame));
      case "opened":
        return this.#change(frame.room, (open) => this.#awaitRepeats(frame.room, open));
    }
  }

  #awaitRepeats(room: Id, open: OpenRoom): void {
    this.#stopTimer(open);
    open.streams.opened();
    const expire = () => this.#change(room, ({ streams }) => streams.dropStale());
    if (open.streams.all.length) open.timer = this.client.connection.platform.clock.setTimeout(expire, REPEAT_MS);
  }

  #stopTimer({ timer }: OpenRoom): void {
    this.client.connection.platform.clock.clearTimeout(timer);
  }

  #change(room: Id, change: (open: OpenRoom) => void): void {
    const open = this.#rooms.get(room) ?? { user: this.client.me, streams: new RoomStreams(), shown: NONE };
    this.#rooms.set(room, open);
    change(open);
    this.#publish(room);
  }

  /** Reports a room's messages if they have changed, and forgets a room that the client does not receive any more. */
  #publish(room: Id): void {
    const open = this.#rooms.get(room);
    if (!open) return;
    const {
      connection: { state },
      timelines,
      people,
      me,
    } = this.client;
    const isReceived =
      open.user === me && state !== "offline" && state !== "stopped" && timelines.isOpen(room) && !timelines.isParked(room);
    if (!isReceived) {
      this.#stopTimer(open);
      this.#rooms.delete(room);
    }
    open.streams.reached(lastSeq(timelines.get(room)));
    const listed = isReceived && this.client.room(room);
    const growing = open.streams.all.filter(({ whole }) => !people.blocked.has(whole.from));
    // Nothing proves the author of such a text, so a server must not be able to show it in an encrypted room.
    const shown = listed && listed.role && !listed.encrypted ? growing.map((one) => unfinishedOf(one, me, listed.role !== "member")) : NONE;
    if (!isEqual(shown, open.shown)) this.emit("unfinished", { room, unfinished: (open.shown = shown) });
  }
}

function unfinishedOf(
  { whole: { id, from, at, target, body, asked_by }, shown, status }: Growing,
  me: Id,
  isAdministrator: boolean,
): Unfinished {
  return {
    id,
    key: streamedKey(from, id),
    from,
    at,
    ...(target ? { kind: "reply", target } : { kind: "message" }),
    body: { ...body, text: shown },
    status,
    canStop: isAdministrator || asked_by === me,
  };
}

const attached = new WeakMap<Client, Streams>();

/** Makes a client receive unfinished messages, and always returns the same object for it. A connected client reconnects at the first call. */
export function streamsOf(client: Client): Streams {
  if (!attached.has(client)) attached.set(client, new Streams(client));
  return attached.get(client)!;
}
