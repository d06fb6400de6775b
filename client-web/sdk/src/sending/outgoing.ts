/** The way of the user's messages from `send` into the timeline. It owns the sender, which is replaced with the user. */
import { otherUser } from "../auth/auth.js";
import type { Client, Events } from "../client.js";
import type { Requests } from "../connection/requests.js";
import type { EncryptionSource } from "../encryption/loader.js";
import type { Conversations } from "../messages/conversations.js";
import { lastSeq } from "../messages/timeline.js";
import { isMessage } from "../protocol/bodies.js";
import { isCount } from "../protocol/decode.js";
import { ending, type Refusal } from "../protocol/refusal.js";
import type { Body, Entry, Id, Seq } from "../protocol/wire.js";
import { defined } from "../runtime/defined.js";
import type { Platform } from "../runtime/platform.js";
import { readTarget } from "./edits.js";
import { resolveNames, type GroupResolver } from "./names.js";
import { copyOf, isFailed, type Draft, type Pending } from "./pending.js";
import { PendingList, type PendingMessage } from "./pendinglist.js";
import type { PlainRooms } from "./plainrooms.js";
import { Sender } from "./sender.js";

/** The last entry of a room that the user has been shown, for a message that they send now. Undefined for the default. */
export type LastSeen = (room: Id, message: Pick<Entry, "kind" | "target" | "body">) => Seq | undefined;

interface Parts {
  events: Events;
  requests: Requests;
  conversations: Conversations;
  plainRooms: PlainRooms;
  encryption: EncryptionSource;
  resolveGroups: GroupResolver | undefined;
  lastSeen: LastSeen | undefined;
  onacked(pending: Pending, seq: Seq): void;
}

/** See the top of this file. */
export class Outgoing {
  sender: Sender | null = null;
  /** The user whose data is in storage. */
  user: Id = "";
  readonly pending = new PendingList((room) => this.sender?.outbox.pending(room) ?? []);
  /** Settles when the sender has loaded the unsent messages. */
  #started: Promise<void> = Promise.resolve();

  constructor(
    private readonly platform: Platform,
    private readonly client: Client,
    private readonly parts: Parts,
  ) {}

  /** Loads the unsent messages of a user, unless that has been done. */
  start(user: Id): Promise<void> {
    if (this.sender && this.user === user) return this.#started;
    this.sender?.stop();
    this.user = user;
    const sender = this.#senderFor(user);
    sender.on("changed", ({ room }) => this.changed(room));
    sender.on("acked", ({ pending, seq }) => this.#acked(pending, seq));
    this.sender = sender;
    this.#started = sender.start().catch((error: unknown) => {
      sender.stop();
      if (this.sender === sender) this.sender = null;
      throw error;
    });
    return this.#started;
  }

  stop(): void {
    this.sender?.stop();
    this.sender = null;
  }

  /** Returns the message's `local` id. */
  enqueue(room: Id, body: Body | string, options: Partial<Draft>, files?: readonly Blob[]): string {
    if (!this.sender) throw new Error("start() comes before send()");
    const local = this.platform.randomId();
    const { target, partial, traceparent, uploads, kind = target === undefined ? "message" : "reply" } = options;
    const content = typeof body === "string" ? { text: body } : body;
    const seen = isMessage({ kind })
      ? (options.seen ?? this.parts.lastSeen?.(room, defined({ kind, target, body: content })) ?? this.#given(room))
      : undefined;
    this.sender.enqueue(
      defined({
        local,
        room,
        kind,
        body: content,
        partial,
        target,
        // The server can't decode a frame with any other number, and would not answer it.
        seen: isCount(seen) ? seen : undefined,
        traceparent,
        uploads: uploads?.length ? uploads : undefined,
      }),
      files,
    );
    return local;
  }

  async settled(): Promise<PendingMessage[]> {
    const outbox = this.sender?.outbox;
    if (!outbox) throw ending("stopped");
    const isSettled = () => outbox.all().every(isFailed);
    while (!isSettled()) await this.client.once("pending", isSettled);
    return outbox.all().map(copyOf);
  }

  disconnected(): void {
    this.pending.disconnected();
    this.sender?.disconnected();
  }

  /** A message stops being pending when the timeline has it. */
  timelineChanged(room: Id): void {
    if (this.pending.dropDelivered(room, this.client.timeline(room))) this.changed(room);
  }

  heard(room: Id, entries: readonly Entry[], isLive: boolean): void {
    if (isLive) this.#recognise(room, entries);
    this.sender?.seen(room, entries);
  }

  /** Announces the pending messages of a room. */
  changed(room: Id): void {
    const { events, conversations } = this.parts;
    if (events.hasListeners("pending")) events.emit("pending", { room, pending: this.pending.of(room) });
    conversations.changed(room);
  }

  /** The last entry that the application has been given: the end of an open room's timeline, or else the read mark. */
  #given(room: Id): Seq | undefined {
    const read = this.client.room(room)?.read_seq;
    return this.client.timelines.isOpen(room) ? Math.max(read ?? 0, lastSeq(this.client.timeline(room))) : read;
  }

  #senderFor(user: Id): Sender {
    const {
      client,
      parts: { requests, plainRooms, encryption, resolveGroups },
    } = this;
    const checkUser = async () => {
      await client.auth.token();
      if (client.me !== user) throw otherUser();
    };
    return new Sender(this.platform, user, {
      send: (frame) => void client.connection.send(frame),
      ask: async (method, path, body, options) => {
        await checkUser();
        return client.auth.ask(method, path, body, options);
      },
      mustEncrypt: (room) => checkUser().then(() => plainRooms.lookUp(room, true)),
      encrypt: async (file, upload, signal) => (await encryption.needed()).encryptFile(file, upload, signal),
      requests,
      head: (room) => (client.room(room)?.durability === "durable" ? client.room(room)!.head : 0),
      isEncrypted: (room) => plainRooms.isEncrypted(room),
      trySeal: (pending) => encryption.attached?.trySeal(pending),
      readTarget: (pending) => (pending.partial ? readTarget(client.rest, pending) : resolveNames(client, pending, resolveGroups)),
      seal: (pending) => this.#seal(pending),
    });
  }

  async #seal(pending: Pending): Promise<Body | string | null> {
    try {
      return pending.code === "encrypted" || (await this.client.isEncrypted(pending.room))
        ? await (await this.parts.encryption.needed()).seal(pending)
        : null;
    } catch (error) {
      const { code } = error as Refusal;
      // To the outbox, a `conflict` would be about the message's number.
      return ["unreachable", "conflict", "stale_keys"].includes(code) ? "unavailable" : code;
    }
  }

  #recognise(room: Id, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const local = entry.from === this.client.me && this.pending.recognise(room, entry);
      if (local) this.parts.conversations.sentAs(room, local, entry.seq);
    }
    this.changed(room);
  }

  #acked(pending: Pending, seq: Seq): void {
    const { room, local } = pending;
    this.pending.acked(pending, seq, this.client.timeline(room));
    this.parts.conversations.sentAs(room, local, seq);
    this.parts.onacked(pending, seq);
    this.parts.events.emit("sent", { local, room, seq });
    this.changed(room);
  }
}
