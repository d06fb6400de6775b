/** The client that applications use. It connects the other parts. */
import { serverUrl, socketUrl, withOrigin } from "./connection/address.js";
import { askWhere } from "./connection/advice.js";
import { Auth, otherUser } from "./auth/auth.js";
import type { LiveSession, Registration, RegistrationPolicy, SignedOutReason } from "./auth/authtypes.js";
import type { Client, RookeryEvents } from "./client.js";
import { Connection } from "./connection/connection.js";
import { Conversations } from "./messages/conversations.js";
import { defined } from "./runtime/defined.js";
import { Emitter } from "./runtime/emitter.js";
import type { Encryption } from "./encryption/encryption.js";
import type { EncryptionHooks } from "./encryption/hooks.js";
import { EncryptionLoader, showsEncryption } from "./encryption/loader.js";
import type { KeyStorage } from "./encryption/storage.js";
import { readEntries, type EntriesOptions } from "./messages/entries.js";
import { ExternalRooms } from "./rooms/externalrooms.js";
import { ExternalUser } from "./auth/externaluser.js";
import { Files } from "./files/files.js";
import { personOf, systemOf } from "./messages/authorship.js";
import type { Message } from "./messages/messages.js";
import type { TimelinePage, TimelineQuery } from "./messages/pages.js";
import type { DataOf } from "./protocol/owndata.js";
import { People } from "./people.js";
import { copyOf, isFailed, type Draft, type Pending } from "./sending/pending.js";
import { PendingList, type PendingMessage } from "./sending/pendinglist.js";
import { PlainRooms } from "./sending/plainrooms.js";
import { detectPlatform, type Platform } from "./runtime/platform.js";
import { Requests } from "./connection/requests.js";
import { isRoomGone, Refusal } from "./protocol/refusal.js";
import type { List, MyRoom, OwnProfile, Room, RoomFilter } from "./rest/resources.js";
import { Rest } from "./rest/rest.js";
import { roomOfScheduledText } from "./rest/scheduled.js";
import type { ListedRoom } from "./rooms/roomlist.js";
import { RoomPages, type RoomScope } from "./rooms/roompages.js";
import { Rooms } from "./rooms/rooms.js";
import { completeEdit } from "./protocol/bodies.js";
import { knowsEdits, readTarget } from "./sending/edits.js";
import { resolveNames } from "./sending/names.js";
import { Sender } from "./sending/sender.js";
import type { Timeline } from "./messages/timeline.js";
import { inThread } from "./protocol/threads.js";
import { Timelines } from "./messages/timelines.js";
import type { TokenSource } from "./auth/tokens.js";
import type { Body, Entry, ErrorCode, Id, Kind, Millis, PresenceStatus, RoomTotals, Seq, ServerFrame, Welcome } from "./protocol/wire.js";

/** Interval between `typing` frames. Other clients stop showing it after five seconds. */
const TYPING_EVERY_MS = 3_000;

export interface RookeryOptions {
  /**
   * Address of the server: its origin, such as `https://chat.example.org`, and its path if a proxy serves it under one.
   * `wss://` works, too, and so does a host without a scheme. Default: the origin of the page.
   */
  server?: string;
  /**
   * With `web`, the default in browsers, the refresh token is in a cookie, if the page and the server belong to the same site.
   * Otherwise, and with any other name, it is in `auth.session.refresh_token`.
   */
  client?: string;
  /** Name of this device in the user's list. */
  deviceLabel?: string;
  /** Without a cookie: the refresh token of an earlier page or process. */
  refreshToken?: string | undefined;
  /** Without a cookie: the `device_proof` of an earlier session, for signing in again. */
  deviceProof?: string | undefined;
  /**
   * Instead of a sign-in. A function fetches a token from your backend, and is called again whenever the client needs one. A string is
   * the token of a bot: when it is withdrawn or expires, the client ends with `signed_out`.
   */
  token?: string | TokenSource | undefined;
  /**
   * Asks before each connection which server of a cluster to use. The page's `connect-src` has to allow all of them.
   */
  spread?: boolean;
  /** Which rooms the list has by itself. Default: `all`. With the others, starting takes no longer for a user with thousands of rooms. */
  rooms?: RoomScope;
  /** For large rooms that are not open, `last` and `news` have only the start of a text, may be 5 s late, and skip some messages without a mention. */
  previews?: boolean;
  /** For encrypted rooms: `() => import("@rookery/sdk/encryption")`. Called when the client meets the first one. */
  encryption?: () => Promise<EncryptionModule>;
  /** Where the keys of encrypted rooms are kept. Node needs the path of a folder; browsers use IndexedDB by default. */
  keys?: string | KeyStorage;
  /** Replaces parts of the environment, such as storage, or `socket` on older versions of Node. */
  platform?: Partial<Platform>;
}

/** The exports of `@rookery/sdk/encryption`. */
export interface EncryptionModule {
  attach(client: Rookery, options: RookeryOptions, platform: Platform, conversations: Conversations): EncryptionHooks;
}

/** The error of waits when the client ends. */
const ending = (code: ErrorCode, reason?: string): Refusal => new Refusal(code, `the client has ended: ${reason || code}`, 0);

/** See the top of this file. */
export class Rookery extends Emitter<RookeryEvents> implements Client {
  readonly auth: Auth;
  readonly rest: Rest;
  readonly people: People;
  readonly connection: Connection;
  readonly timelines: Timelines;
  readonly files: Files;
  #platform: Platform;
  #server: string;
  #encryption: EncryptionLoader<EncryptionModule>;
  #requests: Requests;
  #conversations: Conversations;
  #sender: Sender | null = null;
  /** Settles when the sender has loaded the unsent messages. */
  #senderStarted: Promise<void> = Promise.resolve();
  /** Whether `restore` has begun the sender: then it outlasts a `start` that fails. */
  #isRestored = false;
  #rooms: Rooms;
  #plainRooms: PlainRooms;
  /** Only with a `TokenSource`. */
  #externalUser: ExternalUser | undefined;
  #externalRooms = new ExternalRooms(this, (room) => this.open(room));
  #pending = new PendingList((room) => this.#sender?.outbox.pending(room) ?? []);
  /** The rooms that the application has opened, unlike those that only `entries` reads. */
  #opened = new Set<Id>();
  #typedAt = new Map<Id, number>();
  #status: PresenceStatus = "online";
  #started: Promise<void> | null = null;
  /** The next `ready` does not follow `start` directly: it is a reconnect, or an attempt to connect has failed. */
  #reloadsWhenReady = false;
  /** The user whose data is in storage. */
  #user: Id = "";
  /** The user whose data is in memory. */
  #signedIn: Id = "";
  #keysKept = Promise.resolve(false);

  constructor(options: RookeryOptions = {}) {
    super();
    const server = serverUrl(options.server ?? "");
    this.#server = server;
    const resolved = { ...options, server };
    this.#encryption = new EncryptionLoader(options.encryption, ({ attach }) => attach(this, resolved, this.#platform, this.#conversations));
    this.#platform = detectPlatform(options.platform, server);
    const client = options.client ?? (typeof document === "undefined" ? "sdk" : "web");
    const resumable = () => this.#encryption.hooks()?.then((hooks) => hooks.storedDevices()).catch(() => []);
    this.auth = new Auth(this.#platform, { ...options, server, client, resumable });
    this.rest = new Rest((method, path, body) => this.#ask(method, path, body));
    const { rooms: scope = "all", previews } = options;
    const url = socketUrl(withOrigin(server));
    this.connection = new Connection(this.#platform, this.auth, {
      url, client: `rookery-sdk/${client}`, resume: () => this.#rooms.resume(),
      latest: scope !== "opened", totals: scope !== "all", previews, prepare: () => this.#externalUser?.prepare?.(),
      receive: (frame, pass) => this.#encryption.hooks(showsEncryption(frame))?.then((hooks) => hooks.receive(frame, pass), () => pass(frame)) ?? pass(frame),
      ask: options.spread ? (signal) => askWhere(this.#platform, server, url, signal) : undefined,
    });
    this.#requests = new Requests(this.#platform.clock, this.connection);
    this.timelines = new Timelines(this.#platform, this.connection, this.#requests);
    this.files = new Files(this.#platform, {
      server, connection: this.connection, rest: this.rest, sender: () => this.#sender, isEncrypted: (room) => this.isEncrypted(room),
      enqueue: (room, body, options, files) => this.#enqueue(room, body, options, files),
    });
    this.people = new People(this.#platform, this.connection, this.rest);
    this.#conversations = new Conversations({
      timelines: this.timelines, people: this.people, rest: this.rest, me: () => this.me, pending: (room) => this.pending(room),
      person: (user) => personOf(this, user), system: (room) => systemOf(this.room(room)),
      // Nothing is made of messages that nobody looks at.
      tell: (room) => { if (this.hasListeners("messages")) this.emit("messages", { room, messages: this.messages(room) }); },
    });
    this.#plainRooms = new PlainRooms(this, !!options.encryption);
    if (this.auth.isExternal) this.#externalUser = new ExternalUser(this.#platform, this.auth, this.connection, (error) => this.#tokenFailed(error));
    this.#wire();
    // Last, so that it hears of frames when the timelines have them.
    this.#rooms = new Rooms(this.#platform, this, this.#requests, new RoomPages(this.rest, scope), (name, event) => this.emit(name, event));
    void this.#encryption.hooks(options.keys || this.#platform.hasKeys?.())?.catch(() => {});
  }

  register = (account: Registration): Promise<LiveSession> => this.auth.register(account);
  /**
   * A started client continues with the new user, and forgets the previous user's rooms and messages. The previous session stays valid,
   * and its encryption keys stay in storage: call `signOut` first to end it, or save its refresh token to return to it.
   */
  signIn = (name: string, password: string): Promise<LiveSession> => this.auth.signIn(name, password);
  /** Asks the server who may create an account. */
  registration = (): Promise<RegistrationPolicy> => this.auth.registration();

  /**
   * Loads the rooms and the unsent messages, and connects. Needs a sign-in, a refresh token or cookie of an earlier one, or a `token`.
   * If `token` is a function, this waits through temporary failures, and rejects only if the token is null or the server refuses it.
   */
  start(): Promise<void> {
    if (this.#started) return this.#started;
    this.#end();
    this.auth.open();
    const isCurrent = () => this.#started === started;
    const load = () => this.#load(isCurrent);
    const started: Promise<void> = (this.#externalUser?.start(load) ?? load().then(() => this.#connect(isCurrent))).catch((error) => {
      // The client was stopped and started again, as by React's strict mode, or has another user now.
      if (this.#started && !isCurrent()) return this.#started;
      if (isCurrent() && !this.#isRestored) this.#halt();
      if (isCurrent()) this.#started = null;
      throw error;
    });
    return (this.#started = started);
  }

  /**
   * Loads the unsent messages of the user who was signed in here last, without the server. From the call on, `pending` and `send`
   * work although `start` has not succeeded yet. If it finds another user signed in, they stay in storage and are not sent.
   */
  restore(user: Id): Promise<void> {
    const started = this.#startSender(user);
    this.#isRestored = true;
    return started;
  }

  /** Deletes the unsent messages and files of a user from local storage. Signing out does that by itself. */
  async forgetUser(user: Id): Promise<void> {
    await this.#platform.store.clear(user).catch(() => {});
    await this.#platform.files?.().then((files) => files.clear(user)).catch(() => {});
  }

  /** Disconnects until the next `start`, and ends all waits with the code `stopped`. Unsent messages stay in storage. */
  stop(): void {
    this.#externalUser?.stop();
    this.#halt();
    this.#interrupt("stopped");
  }

  /** Disconnects and releases everything. All waits, also later ones, end with the code `closed`, until the next `start`. */
  close(): void {
    this.#externalUser?.stop();
    this.#halt();
    this.auth.close();
    this.#end("closed");
  }

  /** Signs out, and deletes the user's data from local storage. */
  async signOut(): Promise<void> {
    const connected = this.connection.state !== "offline";
    this.connection.stop();
    try {
      await this.auth.signOut();
    } catch (error) {
      if (connected) this.connection.start();
      throw error;
    }
    this.#externalUser?.stop();
  }

  /**
   * Calls the function `token` now, and continues with the user of that token. Only a page that signs users in or out without a reload
   * needs this: the client checks by itself when the page becomes visible, and when another tab finds another user.
   */
  async checkUser(): Promise<void> {
    if (this.#externalUser?.isActive) await this.#externalUser.check();
  }

  /** The keys of this device, and of encrypted rooms. Needs the option `encryption`. */
  async encryption(): Promise<Encryption> {
    return (await this.#encryption.needed()).encryption;
  }

  /** Whether this device has kept its encryption keys when the last session ended: it does unless that was revoked. */
  keysKept(): Promise<boolean> {
    return this.#keysKept;
  }

  /** Whether a room is encrypted. Asks the server if that may have changed unnoticed. Check it before a request contains a user's words. */
  isEncrypted(room: Id): Promise<boolean> {
    return this.#plainRooms.lookUp(room);
  }

  get me(): Id {
    return this.auth.session?.user.id ?? "";
  }

  /** The same array until the event `rooms`. */
  get rooms(): ListedRoom[] {
    return this.#rooms.all;
  }

  room(room: Id): ListedRoom | undefined {
    return this.#rooms.get(room);
  }

  /** Adds a room from a REST answer to the list, such as a new one or one that the user has joined. */
  learnRoom(room: MyRoom): void;
  learnRoom(room: Room): void;
  learnRoom(told: Room | MyRoom): void {
    this.#rooms.learn(told);
  }

  forgetRoom(room: Id): void {
    this.#forgetEntries(room);
    this.#rooms.drop(room);
  }

  /** Loads the list of rooms again. A connected client keeps the list current by itself, so there is no need to poll. */
  loadRooms(): Promise<void> {
    return this.#rooms.load();
  }

  /** Whether the user may have rooms that `rooms` lacks. Always false without the option `rooms`. */
  get hasMoreRooms(): boolean {
    return this.#rooms.hasMore;
  }

  /** Counts all joined rooms, loaded or not. While `hasMoreRooms`, the server counts them, about a second late. */
  get roomTotals(): RoomTotals {
    return this.#rooms.totals;
  }

  /** Adds the next rooms by latest activity to the list. */
  loadMoreRooms(): Promise<void> {
    return this.#rooms.loadMore();
  }

  /** Adds a page of the rooms that match to the list, and returns it. A server up to 0.2.0 can't filter, and returns all rooms. */
  findRooms(filter: RoomFilter): Promise<List<MyRoom>> {
    return this.#rooms.find(filter);
  }

  /** Adds any number of rooms to the list, unless it has them or they are not the user's. */
  includeRooms(rooms: readonly Id[]): Promise<void> {
    return this.#rooms.include(rooms);
  }

  /** Receives the room's messages until `closeRoom`. Any number of rooms may be open. */
  open(room: Id): void {
    this.#opened.add(room);
    this.timelines.open(room);
  }

  /** A room of the list, by the id that the product's backend has given it. */
  externalRoom(id: string): ListedRoom | undefined {
    return this.#externalRooms.find(id);
  }

  /**
   * Opens a room by the id that the product's backend has given it. Rejects with `not_found` unless the user is a member. Even then, and
   * after the user has changed, the room is opened whenever it enters the list, until `closeExternal` or `closeRoom`.
   */
  openExternal(id: string): Promise<ListedRoom> {
    return this.#externalRooms.open(id, this.#started);
  }

  closeExternal(id: string): void {
    const room = this.#externalRooms.close(id);
    if (room) this.closeRoom(room);
  }

  closeRoom(room: Id): void {
    this.#externalRooms.close(this.room(room)?.external_id ?? "");
    this.#opened.delete(room);
    this.timelines.close(room);
  }

  /**
   * The messages of a room as people see them, oldest first: with edits, reactions, deletions, names and quotes, and with those
   * that are being sent. The same array until something changes; then the event `messages` follows.
   */
  messages(room: Id): readonly Message[] {
    return this.#conversations.get(room);
  }

  /** Whether an open room may have messages before those in `messages`. */
  hasOlderMessages(room: Id): boolean {
    return this.#conversations.hasOlder(room);
  }

  /** Adds a page of older messages to `messages`. Returns whether there may be more. */
  loadOlderMessages(room: Id): Promise<boolean> {
    return this.#conversations.older(room);
  }

  /** Reads messages as they are now, anywhere in a room or thread, which need not be open. The result does not follow later changes. */
  readMessages(room: Id, query: TimelineQuery = {}): Promise<TimelinePage & { messages: Message[] }> {
    return this.#conversations.page(room, query);
  }

  /** The log of a room, as far as it is loaded. */
  timeline(room: Id): Timeline {
    return this.timelines.get(room);
  }

  /**
   * Every entry behind `after`, once and in order: first those in the history, then new ones, over all reconnects. 0 begins with the
   * oldest entry that the user may read; the default is the newest that the client knows of. Throws a {@link Refusal} if the client ends,
   * if the user may not read the room, or if entries are gone.
   */
  async *entries(room: Id, after: Seq | undefined = this.room(room)?.head, options: EntriesOptions = {}): AsyncGenerator<Entry, void> {
    const decryptAgain = async (entries: Entry[]) => (await this.encryption()).decryptAgain(room, entries);
    yield* readEntries({ client: this, clock: this.#platform.clock, requests: this.#requests, opened: this.#opened, decryptAgain }, room, after, options);
  }

  /** Loads older entries into the timeline; they may all be edits or reactions. Returns whether there may be more. */
  loadOlder(room: Id): Promise<boolean> {
    return this.timelines.older(room);
  }

  /** Queues a message: it is sent as soon as possible, and stored once. Returns its `local` id in `pending`. */
  send(room: Id, body: Body | string, options?: { kind?: Kind; target?: Seq; traceparent?: string }): string;
  /** The same with own data. With a `target`, it is a reply. */
  send(room: Id, text: string, options: { data?: DataOf<"message"> | undefined; target?: Seq; traceparent?: string }): string;
  send(room: Id, body: Body | string, { data, ...options }: Partial<Draft> & { data?: unknown } = {}): string {
    return this.#enqueue(room, typeof body === "string" ? defined({ text: body, data }) : body, options);
  }

  /** The address of the picture of a user or room, for `width` pixels. */
  avatarUrl(avatar: string, width = 64): string {
    return `${this.#server}/v1/avatars/${encodeURIComponent(avatar)}?size=${width > 64 ? 256 : 64}`;
  }

  /** Changes the user's picture, or removes it. At most 5 MiB. */
  async setAvatar(picture: Blob | null): Promise<void> {
    const avatar = picture ? (await this.rest.setAvatar(picture)).avatar : await this.rest.removeAvatar();
    const { avatar: _, ...user } = this.auth.session!.user;
    this.auth.profileChanged({ ...user, ...(avatar && { avatar }) });
  }

  /** Answers a message. Like the following, it is queued as by `send`. */
  reply(room: Id, message: Seq, text: string): string {
    return this.send(room, { text }, { kind: "reply", target: message });
  }

  /** Answers in the thread of a message, its `root`. `alsoInRoom`: the room shows it, too. */
  replyInThread(room: Id, root: Seq, text: string, alsoInRoom = false): string {
    return this.send(room, inThread({ text }, alsoInRoom), { kind: "reply", target: root });
  }

  /** Replaces the text of one of the user's messages. It keeps its files and own data, which are read from the server if necessary. */
  edit(room: Id, message: Seq, text: string): string;
  /** Replaces the own data, too. */
  edit(room: Id, message: Seq, text: string, options: { data: DataOf<"message"> }): string;
  edit(room: Id, message: Seq, text: string, options?: { data: unknown }): string {
    const change = defined({ text, data: options?.data ?? undefined });
    const isCurrent = knowsEdits(this.timeline(room), message);
    const current = isCurrent && this.messages(room).find(({ seq }) => seq === message)?.body;
    const edit = { kind: "edit", target: message };
    return current ? this.send(room, completeEdit(current, change), edit) : this.#enqueue(room, change, { ...edit, partial: true });
  }

  /** Adds a reaction to a message, or removes it. */
  react(room: Id, message: Seq, emoji: string, remove = false): string {
    return this.send(room, { emoji, ...(remove && { remove }) }, { kind: "reaction", target: message });
  }

  /** Deletes one of the user's messages; administrators may delete those of others. */
  delete(room: Id, message: Seq): string {
    return this.send(room, {}, { kind: "deletion", target: message });
  }

  /** Sends a failed or unknown message again. */
  retry(local: string): void {
    this.#sender?.retry(local);
  }

  /** Discards a failed or unknown message. */
  discard(local: string): void {
    this.#sender?.discard(local);
  }

  /** The messages of a room that are not in its timeline yet, oldest first. The same array until the event `pending`. */
  pending(room: Id): PendingMessage[] {
    return this.#pending.of(room);
  }

  /** Waits until no message is on its way. Returns those that are `failed` or `unknown`. Rejects if the client ends first. */
  async settled(): Promise<PendingMessage[]> {
    const outbox = this.#sender?.outbox;
    if (!outbox) throw ending("stopped");
    const isSettled = () => outbox.all().every(isFailed);
    while (!isSettled()) await this.once("pending", isSettled);
    return outbox.all().map(copyOf);
  }

  /** Marks everything up to `seq` as read. While disconnected, the server is informed later. */
  markRead(room: Id, seq: Seq): void {
    this.#rooms.markRead(room, seq);
  }

  /** Tells the room that the user is typing. Call it for every key; the frames are limited. */
  typing(room: Id): void {
    const now = this.#platform.clock.now();
    if (now - (this.#typedAt.get(room) ?? 0) < TYPING_EVERY_MS) return;
    if (this.connection.send({ type: "typing", room })) this.#typedAt.set(room, now);
  }

  /** Sets the status that other users see. */
  setStatus(status: PresenceStatus): void {
    this.#status = status;
    this.connection.send({ type: "status", status });
  }

  /** Tells others what the user is doing, until a time or until it is changed. An empty text ends it. */
  async setStatusText(text: string, until?: Millis): Promise<void> {
    await this.rest.setStatusText(defined({ text, until }));
    await this.people.refresh(this.me);
  }

  async #seal(pending: Pending): Promise<Body | string | null> {
    try {
      return pending.code === "encrypted" || (await this.isEncrypted(pending.room)) ? await (await this.#encryption.needed()).seal(pending) : null;
    } catch (error) {
      const { code } = error as Refusal;
      // To the outbox, a `conflict` would be about the message's number.
      return ["unreachable", "conflict", "stale_keys"].includes(code) ? "unavailable" : code;
    }
  }

  #enqueue(room: Id, body: Body | string, options: Partial<Draft>, files?: readonly Blob[]): string {
    if (!this.#sender) throw new Error("start() comes before send()");
    const local = this.#platform.randomId();
    const { target, partial, traceparent, uploads, kind = target === undefined ? "message" : "reply" } = options;
    this.#sender.enqueue(defined({
      local, room, kind, body: typeof body === "string" ? { text: body } : body, partial, target, traceparent,
      uploads: uploads?.length ? uploads : undefined,
    }), files);
    this.#typedAt.delete(room);
    return local;
  }

  async #load(isCurrent: () => boolean): Promise<void> {
    for (const step of [() => this.auth.token(), () => this.#startSender(this.me), () => this.loadRooms()]) {
      await step();
      if (!isCurrent()) throw ending("stopped");
    }
  }

  #connect(isCurrent: () => boolean): void {
    if (!isCurrent()) throw ending("stopped");
    this.connection.start();
  }

  #halt(): void {
    // A caller that does not wait for `start` has no use for the error that says that it was stopped.
    this.#started?.catch(() => {});
    this.connection.stop();
    this.#sender?.stop();
    this.#sender = this.#started = null;
    this.#isRestored = this.#reloadsWhenReady = false;
  }

  /** Ends the present waits. */
  #interrupt(code: ErrorCode): void {
    this.#end(code);
    this.#end();
  }

  /** Ends all waits, and later ones until this is called without a code. */
  #end(code?: ErrorCode, reason?: string): void {
    const error = code ? ending(code, reason) : undefined;
    for (const part of [this, this.auth, this.connection, this.timelines, this.people]) Emitter.end(part as object as Emitter<object>, error);
  }

  #startSender(user: Id): Promise<void> {
    if (this.#sender && this.#user === user) return this.#senderStarted;
    this.#sender?.stop();
    this.#user = user;
    const checkUser = async () => {
      await this.auth.token();
      if (this.me !== user) throw otherUser();
    };
    const sender = new Sender(this.#platform, user, {
      send: (frame) => void this.connection.send(frame),
      ask: async (method, path, body, options) => {
        await checkUser();
        return this.auth.ask(method, path, body, options);
      },
      mustEncrypt: (room) => checkUser().then(() => this.#plainRooms.lookUp(room, true)),
      encrypt: async (file, upload, signal) => (await this.#encryption.needed()).encryptFile(file, upload, signal),
      requests: this.#requests,
      head: (room) => (this.room(room)?.durability === "durable" ? this.room(room)!.head : 0),
      isEncrypted: (room) => this.#plainRooms.isEncrypted(room),
      trySeal: (pending) => this.#encryption.attached?.trySeal(pending),
      readTarget: (pending) => (pending.partial ? readTarget(this.rest, pending) : resolveNames(this, pending)),
      seal: (pending) => this.#seal(pending),
    });
    sender.on("changed", ({ room }) => this.#pendingChanged(room));
    sender.on("acked", ({ pending, seq }) => this.#acked(pending, seq));
    this.#sender = sender;
    this.#senderStarted = sender.start().catch((error: unknown) => {
      sender.stop();
      if (this.#sender === sender) this.#sender = null;
      throw error;
    });
    return this.#senderStarted;
  }

  #wire(): void {
    this.auth.on("session", (session) => {
      if (this.#user && this.#user !== this.me) this.#status = "online";
      if (this.#signedIn && this.#signedIn !== this.me) this.#changeUser();
      this.#signedIn = this.me;
      if (this.#externalUser?.isActive && !this.#started) this.#restart();
      this.#conversations.peopleChanged();
      this.emit("session", session);
    });
    this.auth.on("signed_out", ({ reason }) => void this.#signedOut(reason));
    this.connection.on("state", (event) => {
      if (event.state === "connecting") this.#end();
      if (event.state === "waiting") this.#reloadsWhenReady = true;
      this.emit("state", event);
      // Later, so that those who wait for this state get it.
      if (event.state === "stopped") queueMicrotask(() => this.connection.state === "stopped" && this.#end("stopped", event.reason));
    });
    this.connection.on("ready", (welcome) => this.#ready(welcome));
    this.connection.on("down", () => {
      this.#pending.disconnected();
      this.#sender?.disconnected();
    });
    this.connection.on("frame", (frame) => this.#heard(frame));
    this.connection.on("unreadable", ({ error }) => this.emit("fault", { what: "unreadable frame", detail: error }));
    this.timelines.on("timeline", (event) => {
      if (this.#pending.dropDelivered(event.room, this.timeline(event.room))) this.#pendingChanged(event.room);
      this.emit("timeline", event);
    });
    this.timelines.on("entries", ({ room, entries, live }) => {
      if (live) this.#recognise(room, entries);
      this.#sender?.seen(room, entries);
    });
    this.on("rooms", () => this.#conversations.roomsChanged());
    this.people.on("profiles", () => this.#conversations.peopleChanged());
    this.people.on("too_many", (detail) => this.emit("fault", { what: "too many watched users", detail }));
    this.timelines.on("closed", (event) => this.#closed(event.room, event.code));
    this.timelines.on("reset", (event) => this.emit("reset", event));
    this.timelines.on("skipped", (event) => this.emit("skipped", event));
    this.timelines.on("discontinuity", (detail) => this.emit("fault", { what: "discontinuity", detail }));
  }

  #ready(welcome: Welcome): void {
    // The server does not report invitations and profile changes from the time without a connection.
    if (this.#reloadsWhenReady) {
      this.#rooms.reload();
      void this.#learnMe();
    }
    this.#reloadsWhenReady = true;
    if (this.#status !== "online") this.connection.send({ type: "status", status: this.#status });
    this.#sender?.connected(welcome);
  }

  #heard(frame: ServerFrame): void {
    this.timelines.heard(frame);
    this.people.heard(frame);
    this.#requests.heard(frame);
    switch (frame.type) {
      case "ack": return this.#sender?.ack(frame);
      case "refused": return this.#sender?.refused(frame);
      case "heads": return frame.threads && this.emit("threads", frame.threads);
      case "status":
        this.#status = frame.status;
        return this.emit("status", { status: frame.status });
      case "changed":
        if (frame.profiles?.includes(this.me)) void this.#learnMe();
        if (frame.preferences) this.emit("preferences", undefined);
        return;
      case "error":
        if (frame.id === undefined) this.emit("fault", { what: "error frame", detail: frame });
    }
  }

  async #learnMe(): Promise<void> {
    const profile = await this.rest.me().catch(() => null);
    if (profile?.id === this.me) this.auth.profileChanged(profile);
  }

  #forgetEntries(room: Id): void {
    this.timelines.forget(room);
    this.#conversations.forget(room);
  }

  #closed(room: Id, code: ErrorCode): void {
    if (isRoomGone(code)) this.forgetRoom(room);
    this.emit("closed", { room, code });
  }

  #recognise(room: Id, entries: readonly Entry[]): void {
    for (const entry of entries) {
      const local = entry.from === this.me && this.#pending.recognise(room, entry);
      if (local) this.#conversations.sentAs(room, local, entry.seq);
    }
    this.#pendingChanged(room);
  }

  #acked(pending: Pending, seq: Seq): void {
    const { room, local } = pending;
    this.#pending.acked(pending, seq, this.timeline(room));
    this.#conversations.sentAs(room, local, seq);
    this.#rooms.acked(pending, seq);
    this.emit("sent", { local, room, seq });
    this.#pendingChanged(room);
  }

  #pendingChanged(room: Id): void {
    if (this.hasListeners("pending")) this.emit("pending", { room, pending: this.pending(room) });
    this.#conversations.changed(room);
  }

  async #ask<T>(method: string, path: string, body?: unknown): Promise<T> {
    const room = /(\w+)\/entries$/.exec(path)?.[1];
    if (body && room && (await this.isEncrypted(room))) return (await this.#encryption.needed()).post<T>(room, body);
    const scheduledIn = roomOfScheduledText(path, body);
    if (scheduledIn && (await this.isEncrypted(scheduledIn))) throw new Refusal("encrypted", "text can't be scheduled in an encrypted room", 0);
    const answer = await this.auth.request<T>(method, path, body);
    const user = this.me;
    await this.#encryption.hooks(showsEncryption(answer))?.then((hooks) => hooks.answered(path, body, answer), () => {});
    if (this.me && this.me !== user) throw otherUser();
    if (method === "PATCH" && path === "/v1/me") this.auth.profileChanged(answer as OwnProfile);
    return answer;
  }

  /** Stops, and forgets what is in memory. Unsent messages stay in storage, under their user. */
  #forgetAll(): void {
    const opened = [...this.#opened];
    this.#halt();
    this.#signedIn = "";
    for (const part of [this.timelines, this.#conversations, this.people, this.#rooms, this.#pending, this.#opened]) part.clear();
    if (!this.#externalUser) return;
    // The page has not asked for this change, and may only draw what the events say.
    for (const room of opened) {
      this.emit("timeline", { room, timeline: this.timeline(room) });
      this.#pendingChanged(room);
    }
  }

  /** Another user has signed in, without a sign-out. */
  #changeUser(): void {
    const wasStarted = this.#started;
    this.#forgetAll();
    this.#interrupt("signed_out");
    this.emit("rooms", this.rooms);
    if (wasStarted) this.#restart();
  }

  #restart(): void {
    // The sender at once, so that `send` works as soon as `signIn` has returned.
    Promise.all([this.restore(this.me), this.start()]).catch((detail: unknown) => this.emit("fault", { what: "start", detail }));
  }

  /** The client retries, so without a listener the developer would never learn what is wrong. */
  #tokenFailed(error: Refusal): void {
    if (this.hasListeners("fault")) this.emit("fault", { what: "token", detail: error });
    else console.error(error);
  }

  async #signedOut(reason: SignedOutReason): Promise<void> {
    const user = this.#user;
    this.#forgetAll();
    if (this.#externalUser) this.emit("rooms", this.rooms);
    this.#keysKept = this.#encryption.hooks(this.#platform.hasKeys?.())?.then((hooks) => hooks.signedOut(reason)).catch(() => false) ?? Promise.resolve(false);
    // Signing out deletes everything. After an expired sign-in the user may come back, and finds unsent messages.
    if (reason === "asked" && user) await this.forgetUser(user);
    await this.#keysKept;
    this.emit("signed_out", { reason });
    // Without a user, `start` has only found that nobody is signed in. Later, so that those who wait for `auth` get its event.
    if (user) queueMicrotask(() => this.#interrupt("signed_out"));
  }
}
