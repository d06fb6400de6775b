/** Stands between the client and the server, so that the rest of the client has only entries in the clear. */
import { deviceOfToken } from "../auth/auth.js";
import type { Session, SignedOutReason } from "../auth/authtypes.js";
import { defined } from "../runtime/defined.js";
import type { Upload } from "../files/fileinfo.js";
import type { Payload } from "../files/payload.js";
import type { TimelineItem } from "../messages/pages.js";
import type { Pending } from "../sending/pending.js";
import { Refusal } from "../protocol/refusal.js";
import type { MyRoom } from "../rest/resources.js";
import type { Rest } from "../rest/rest.js";
import type { Body, Entry, Heads, Id, ServerFrame, ViewChanges } from "../protocol/wire.js";
import type { Context } from "./context.js";
import { Decrypter } from "./decrypter.js";
import { Encryption, type SignIn } from "./encryption.js";
import { deviceOf, Keys } from "./keys.js";
import { deleteRevoked, ownerOf } from "./revocation.js";
import { Scheduler } from "./scheduler.js";
import { Sealer } from "./sealer.js";
import type { Draft } from "./status.js";
import { StorageFailure } from "./storage.js";
import { encryptedPayload } from "./upload.js";

/** Frames of one room that wait to be decrypted: far more than the server sends in that time. Beyond it, the client reconnects. */
const QUEUED_FRAMES = 10_000;

interface QueuedFrame {
  frame: ServerFrame;
  pass(frame: ServerFrame): void;
}

/** The places where REST answers, and the items of their lists, have rooms and entries. */
type Answer = Partial<MyRoom & { room: Id; root: Entry; entry: Entry; target: Entry; entries: Entry[]; quoted: Entry[]; items: unknown[] }>;

const isEntry = (value: unknown): value is Entry => typeof (value as Entry | null)?.kind === "string";
const entriesIn = (frame: ServerFrame): Entry[] =>
  frame.type === "entries" || frame.type === "page" || frame.type === "latest" ? frame.entries : [];
const looksEncrypted = ({ kind, body }: Entry): boolean => kind === "commit" || !!body?.["sealed"];
/** A message that the user sends again gets another id: the first may be stored. */
const draftOf = ({ local, createdAt, kind, target, body }: Pending): Draft => defined({ id: `${local}-${createdAt}`, kind, target, body });

/** See the top of this file. */
export class EncryptionHooks {
  readonly encryption: Encryption;
  #signIn: SignIn | undefined;
  #scheduler: Scheduler;
  #queues = new Map<Id, QueuedFrame[]>();
  /** Settles when the queue of a room is empty. */
  #draining = new Map<Id, Promise<void>>();
  /** Settles when all `view` frames so far are passed on. */
  #views: Promise<unknown> | undefined;
  #report: (error: unknown) => void = () => {};

  constructor(private readonly context: Context) {
    const { client } = context;
    this.encryption = new Encryption(
      client,
      () => this.#current(),
      (report) => (this.#report = report),
    );
    this.#scheduler = new Scheduler(
      context,
      this.encryption,
      () => this.#signIn?.keys.rooms,
      (error) => this.#failed(error),
    );
    this.encryption.on("account", ({ state }) => state === "ready" && this.#unlocked());
    // Later, so that other listeners get the lists in order.
    client.on("rooms", (rooms) =>
      queueMicrotask(() => rooms.forEach(({ id, last }) => last?.sealed && this.#signIn?.decrypter.showLast(id))),
    );
  }

  /** The frames of an encrypted room stay in order. Other rooms don't wait for them. */
  receive(frame: ServerFrame, pass: QueuedFrame["pass"]): void {
    if (frame.type === "heads") this.#receiveHeads(frame, pass);
    else if (frame.type === "view") this.#receiveView(frame, pass);
    else this.#receiveIn(("room" in frame && frame.room) || "", frame, pass);
  }

  /** The item of a room must not overtake its `latest`, and `showRoom` needs the rooms that this device knows as encrypted. */
  #receiveView(frame: ViewChanges, pass: QueuedFrame["pass"]): void {
    const isNamed = (room: Id) => `rooms/${room}` in { ...frame.items, ...frame.updates };
    const decrypted = [...this.#draining].flatMap(([room, done]) => (isNamed(room) ? done : []));
    const restored = this.context.client.auth.session && this.#current().keys.restored;
    this.#views = Promise.all([this.#views, restored, ...decrypted]).then(() => pass(frame));
  }

  /** Splits the frame, so that the head of a room does not overtake its `latest`. */
  #receiveHeads(frame: Heads, pass: QueuedFrame["pass"]): void {
    const waiting = frame.rooms.filter(({ room }) => this.#queues.has(room));
    for (const head of waiting) this.#receiveIn(head.room, { type: "heads", rooms: [head] }, pass);
    const rooms = frame.rooms.filter((head) => !waiting.includes(head));
    if (!waiting.length || rooms.length || frame.threads) pass({ ...frame, rooms });
  }

  #receiveIn(room: Id, frame: ServerFrame, pass: QueuedFrame["pass"]): void {
    const { connection } = this.context.client;
    const entries = entriesIn(frame);
    const queue = this.#queues.get(room);
    if (!queue && entries.length && (this.#signIn?.keys.rooms.has(room) || entries.some(looksEncrypted)))
      this.#draining.set(room, this.#drain(room, [{ frame, pass }]));
    else if (!queue) pass(frame);
    else if (queue.push({ frame, pass }) > QUEUED_FRAMES) {
      queue.length = 0;
      connection.stop();
      connection.start();
    }
  }

  /** Decrypts a REST answer in place, and does what the request means for the keys. */
  async answered(path: string, body: unknown, answer: unknown): Promise<void> {
    if (!this.context.client.auth.session) return;
    const { keys } = this.#current();
    await keys.restored;
    const [, room, invited] = /^\/v1\/rooms\/([0-9a-f]{32})(?:\/members\/(\w+)\/invite$)?/.exec(path) ?? [];
    const whole: Answer = Object(answer);
    await Promise.all([whole, ...(whole.items ?? [])].map((part) => this.#read(Object(part), room)));
    if (!room || !keys.rooms.has(room)) return;
    // The invitation stands. If this fails, the person is `waiting`, and any member can let them in.
    if (invited) await this.encryption.add(room, [invited]).catch(this.#report);
    if ((body as Answer | undefined)?.history === "all") await this.encryption.openHistory(room);
  }

  /** What the outbox sends instead of a message's body. */
  async seal(pending: Pending): Promise<Body> {
    try {
      return await this.#current().sealer.seal(pending.room, draftOf(pending), pending.code !== undefined);
    } catch (error) {
      this.#failed(error);
      // As `unavailable`, the outbox would retry for ever, and the user would not learn why.
      const { cause } = error as Refusal;
      throw cause instanceof StorageFailure ? new Refusal("storage_failed", cause.message, 0) : error;
    }
  }

  /** What to send, if it can be sealed at once. */
  trySeal(pending: Pending): Body | undefined {
    return this.#signIn?.sealer.trySeal(pending.room, draftOf(pending));
  }

  /** What is uploaded instead of a file. */
  encryptFile(file: Blob, upload: Upload, signal: AbortSignal): Promise<Payload> {
    return encryptedPayload(this.#current().keys, file, upload, signal);
  }

  /** `rest.post` for an encrypted room. */
  async post<T>(room: Id, request: unknown): Promise<T> {
    const { client, platform } = this.context;
    const entry = request as Parameters<Rest["post"]>[1];
    const { kind, target, body, writer, n } = entry;
    const send = (body: Body) => client.auth.request<T>("POST", `/v1/rooms/${room}/entries`, { ...entry, body });
    return this.encryption.sendSealed(room, defined({ id: writer ? `${writer}-${n}` : platform.randomId(), kind, target, body }), send);
  }

  /** The sessions that a sign-in can resume. */
  async storedDevices(): Promise<Id[]> {
    return (await this.context.storage.devices?.()) ?? [];
  }

  /** Returns whether the keys stay for the next sign-in. */
  async signedOut(reason: SignedOutReason): Promise<boolean> {
    const { client, storage } = this.context;
    const keys = this.#signIn?.keys;
    this.#signIn = undefined;
    if (keys) return keys.end(reason);
    // The session may have been revoked while no process was running.
    const device = deviceOfToken(this.context.refreshToken);
    const user = device && (await ownerOf(this.context, device));
    // As `ended`, so that the server is asked: the client may have signed out of another session since it got the token.
    if (user) return new Keys(this.context, user, device, false).end("ended");
    if (!storage.devices && reason !== "other_user" && !client.auth.session) await storage.clear();
    return deleteRevoked(this.context);
  }

  /** Deletes the keys of a session that another user's sign-in has ended. */
  async dismiss({ user, device }: Session): Promise<void> {
    const keys = this.#signIn?.keys.device === device ? this.#signIn.keys : new Keys(this.context, user.id, device, false);
    if (keys === this.#signIn?.keys) this.#signIn = undefined;
    await keys.end("asked");
  }

  #current(): SignIn {
    const { session } = this.context.client.auth;
    if (!session) throw new Refusal("unauthenticated", "nobody is signed in", 401);
    if (this.#signIn?.keys.device === deviceOf(session)) return this.#signIn;
    const keys = new Keys(this.context, session.user.id, deviceOf(session), !session.device);
    deleteRevoked(this.context, keys).catch(this.#report);
    const sealer = new Sealer(keys);
    const decrypter = new Decrypter(this.context, keys, sealer, (error) => this.#failed(error));
    return (this.#signIn = { keys, decrypter, sealer, statuses: new Map() });
  }

  /** Decrypts together what has arrived meanwhile. */
  async #drain(room: Id, queue: QueuedFrame[]): Promise<void> {
    this.#queues.set(room, queue);
    while (queue.length) {
      const frames = queue.splice(0);
      // It fails only when the sign-in has ended, and the connection with it: then nothing is passed on.
      await this.#decrypt(
        room,
        frames.flatMap(({ frame }) => entriesIn(frame)),
      ).catch(this.#report);
      for (const { frame, pass } of frames) pass(frame);
    }
    this.#queues.delete(room);
    this.#draining.delete(room);
  }

  async #read(part: Answer, room: Id | undefined): Promise<void> {
    if (part.id && part.visibility) return this.showRoom(part as MyRoom);
    const items: TimelineItem[] = [
      part.root,
      part.last,
      part.entry,
      part.target,
      ...(part.entries ?? []),
      ...(part.quoted ?? []),
      ...(part.items ?? []),
    ].filter(isEntry);
    const entries = [...items, ...items.flatMap(({ changes = [] }) => changes)];
    const place = room ?? part.room;
    if (place && entries.length) await this.#decrypt(place, entries);
    // Nothing proves what the server says about the content of an encrypted message.
    for (const item of entries as TimelineItem[])
      if (item.encryption) for (const field of ["reactions", "original", "edit_seq"] as const) delete item[field];
  }

  /** Decrypts a room from REST or from the view in place. The list gets the text of its last message later. */
  showRoom(room: MyRoom): void {
    const { keys, decrypter } = this.#current();
    if (!room.encrypted && !keys.rooms.has(room.id)) return;
    const listed = this.context.client.room(room.id);
    if (!listed?.encrypted || !listed.role) this.#scheduler.soon();
    keys.remember(room.id);
    room.encrypted = true;
    if (room.last) room.last = decrypter.lastMessage(room.id, room.last);
  }

  /** Changes entries in place, which nobody else has yet. */
  async #decrypt(room: Id, entries: Entry[]): Promise<void> {
    const { keys, decrypter } = this.#current();
    if (entries.some(({ kind }) => kind === "commit")) keys.remember(room);
    // Anybody may have written a body that looks sealed, so the room decides. Without an answer, it counts as encrypted.
    const ask = () =>
      this.context.client.rest.room(room).then(
        ({ encrypted }) => encrypted,
        () => true,
      );
    if (!keys.rooms.has(room) && !(entries.some(looksEncrypted) && (await ask()))) return;
    const shown = await decrypter.decrypt(room, entries);
    entries.forEach((entry, at) => {
      for (const field of ["body", "sealed", "encryption"] as const) delete entry[field];
      Object.assign(entry, shown[at]);
    });
  }

  #unlocked(): void {
    const { client } = this.context;
    this.#scheduler.soon();
    for (const { id, encrypted } of client.rooms) if (encrypted && client.timelines.isOpen(id)) this.#scheduler.soon(id);
  }

  #failed(error: unknown): void {
    // Another device has replaced the user's keys.
    if ((error as Refusal).code === "locked") this.encryption.loadAccount().catch(this.#report);
    this.#report(error);
    this.#scheduler.again();
  }
}
