/** The client that applications use. It creates and connects the other parts, and passes each call on to one of them. */
import { serverUrl, socketUrl, withOrigin } from "./connection/address.js";
import { askWhere } from "./connection/advice.js";
import { Auth } from "./auth/auth.js";
import type { LiveSession, Registration, RegistrationPolicy, Session } from "./auth/authtypes.js";
import type { Client, Events, RookeryEvents } from "./client.js";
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
import { Files } from "./files/files.js";
import { Lifecycle } from "./lifecycle.js";
import { personOf, systemOf } from "./messages/authorship.js";
import type { Message } from "./messages/messages.js";
import type { TimelinePage, TimelineQuery } from "./messages/pages.js";
import type { DataOf } from "./protocol/owndata.js";
import { People } from "./people.js";
import type { GroupResolver } from "./sending/names.js";
import { Outgoing, type LastSeen } from "./sending/outgoing.js";
import type { Draft } from "./sending/pending.js";
import type { PendingMessage } from "./sending/pendinglist.js";
import { PlainRooms } from "./sending/plainrooms.js";
import { detectPlatform, type Platform } from "./runtime/platform.js";
import { Requests } from "./connection/requests.js";
import { isRoomGone } from "./protocol/refusal.js";
import type { List, MyRoom, Profile, Room, RoomFilter } from "./rest/resources.js";
import { clientRequest } from "./rest/clientrequest.js";
import { Rest, withStatus } from "./rest/rest.js";
import type { ListedRoom } from "./rooms/roomlist.js";
import { RoomPages, type RoomScope } from "./rooms/roompages.js";
import { Rooms } from "./rooms/rooms.js";
import { completeEdit } from "./protocol/bodies.js";
import { knowsEdits } from "./sending/edits.js";
import { Self } from "./self.js";
import type { Timeline } from "./messages/timeline.js";
import { inThread } from "./protocol/threads.js";
import { threadHeads } from "./messages/threadheads.js";
import { View, type ViewEvents, type ViewLists } from "./view.js";
import { Timelines } from "./messages/timelines.js";
import type { TokenSource } from "./auth/tokens.js";
import type { Body, Entry, ErrorCode, Id, Kind, Millis, PresenceStatus, RoomTotals, Seq, ServerFrame, Welcome } from "./protocol/wire.js";

/** The routes of the states of inbox items. */
const ITEM_STATES = /^\/v1\/(rooms\/\w+\/inbox|inbox\/states)/;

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
  /** A sign-in as another user leaves the previous user's session valid, and their keys and unsent messages in storage. */
  keepPreviousUser?: boolean;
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
  /** Further lists for `view`, which always has the rooms. Bots and clients with `rooms: "opened"` have no view. */
  view?: ViewLists;
  /** For large rooms that are not open, `last` and `news` have only the start of a text, may be 5 s late, and skip some messages without a mention. */
  previews?: boolean;
  /** For encrypted rooms: `() => import("@rookery/sdk/encryption")`. Called when the client meets the first one. */
  encryption?: () => Promise<EncryptionModule>;
  /** Where the keys of encrypted rooms are kept. Node needs the path of a folder; browsers use IndexedDB by default. */
  keys?: string | KeyStorage;
  /** Expands the names from `withGroupNames` before a message is sent. Without this option, those names mention nobody. */
  resolveGroups?: GroupResolver;
  /** The default of a message's `seen`, for an application that shows less than the whole timeline. See `send`. */
  lastSeen?: LastSeen;
  /** Replaces parts of the environment, such as storage or `socket`. */
  platform?: Partial<Platform>;
}

/** The exports of `@rookery/sdk/encryption`. */
export interface EncryptionModule {
  attach(client: Rookery, options: RookeryOptions, platform: Platform, conversations: Conversations): EncryptionHooks;
}

/** See the top of this file. */
export class Rookery extends Emitter<RookeryEvents> implements Client {
  readonly auth: Auth;
  readonly rest: Rest;
  readonly people: People;
  readonly connection: Connection;
  readonly timelines: Timelines;
  readonly view: View;
  readonly files: Files;
  #platform: Platform;
  #server: string;
  #encryption: EncryptionLoader<EncryptionModule>;
  #requests: Requests;
  #conversations: Conversations;
  #rooms: Rooms;
  #plainRooms: PlainRooms;
  #outgoing: Outgoing;
  #lifecycle: Lifecycle;
  #self: Self;
  #externalRooms = new ExternalRooms(this, (room) => this.open(room));
  /** The rooms that the application has opened, unlike those that only `entries` reads. */
  #opened = new Set<Id>();

  constructor(options: RookeryOptions = {}) {
    super();
    const server = serverUrl(options.server ?? "");
    this.#server = server;
    const resolved = { ...options, server };
    this.#encryption = new EncryptionLoader(options.encryption, ({ attach }) =>
      attach(this, resolved, this.#platform, this.#conversations),
    );
    this.#platform = detectPlatform(options.platform, server);
    const client = options.client ?? (typeof document === "undefined" ? "sdk" : "web");
    const resumable = () =>
      this.#encryption
        .hooks()
        ?.then((hooks) => hooks.storedDevices())
        .catch(() => []);
    const dismiss = (session: Session, revoked: Promise<void>) => this.#lifecycle.dismiss(session, revoked);
    this.auth = new Auth(this.#platform, { ...options, server, client, resumable, dismiss });
    this.rest = new Rest((method, path, body) => {
      if (ITEM_STATES.test(path)) this.view.keepItems();
      return clientRequest(this, this.#encryption, method, path, body);
    });
    const { rooms: scope = "all", previews } = options;
    const url = socketUrl(withOrigin(server));
    this.connection = new Connection(this.#platform, this.auth, {
      url,
      client: `rookery-sdk/${client}`,
      resume: () => this.timelines.resume(),
      latest: scope !== "opened",
      totals: scope !== "all",
      previews,
      view: () => (this.#rooms.viewRooms ? this.view.request() : undefined),
      prepare: () => this.#lifecycle.externalUser?.prepare?.(),
      receive: (frame, pass) => this.#receive(frame, pass),
      ask: options.spread ? (signal) => askWhere(this.#platform, server, url, signal) : undefined,
    });
    this.view = new View(this.connection, () => this.#rooms.viewRooms, options.view);
    this.#requests = new Requests(this.#platform.clock, this.connection);
    this.timelines = new Timelines(this.#platform, this.connection, this.#requests);
    this.files = new Files(this.#platform, {
      server,
      connection: this.connection,
      rest: this.rest,
      sender: () => this.#outgoing.sender,
      isEncrypted: (room) => this.isEncrypted(room),
      enqueue: (room, body, options, files) => this.#enqueue(room, body, options, files),
    });
    this.people = new People(this.#platform, this.connection, this.rest);
    this.#conversations = new Conversations({
      timelines: this.timelines,
      people: this.people,
      rest: this.rest,
      me: () => this.me,
      pending: (room) => this.pending(room),
      person: (user) => personOf(this, user),
      system: (room) => systemOf(this.room(room)),
      // Nothing is made of messages that nobody looks at.
      tell: (room) => {
        if (this.hasListeners("messages")) this.emit("messages", { room, messages: this.messages(room) });
      },
    });
    this.#plainRooms = new PlainRooms(this, !!options.encryption);
    const events: Events = { emit: (name, event) => this.emit(name, event), hasListeners: (name) => this.hasListeners(name) };
    this.#self = new Self(this.#platform, this, events);
    this.#outgoing = new Outgoing(this.#platform, this, {
      events,
      requests: this.#requests,
      conversations: this.#conversations,
      plainRooms: this.#plainRooms,
      encryption: this.#encryption,
      resolveGroups: options.resolveGroups,
      lastSeen: options.lastSeen,
      onacked: (pending, seq) => this.#rooms.marks.acked(pending, seq),
    });
    this.#lifecycle = new Lifecycle(this.#platform, this, {
      events,
      outgoing: this.#outgoing,
      encryption: this.#encryption,
      endWaits: (error) => this.#endWaits(error),
      clear: (announces) => this.#clear(announces),
    });
    this.#wire();
    // Last, so that it hears of frames when the timelines have them.
    this.#rooms = new Rooms(this.#platform, this, this.#requests, new RoomPages(this.rest, scope), events.emit, this.#encryption);
    void this.#encryption.hooks(options.keys || this.#platform.hasKeys?.())?.catch(() => {});
  }

  register = (account: Registration): Promise<LiveSession> => this.auth.register(account);
  /**
   * A started client continues with the new user. A previous user is signed out as by `signOut`, unless the client has the option
   * `keepPreviousUser`. If the sign-in fails, the previous user stays.
   */
  signIn = (name: string, password: string): Promise<LiveSession> => this.auth.signIn(name, password);
  /** Asks the server who may create an account. */
  registration = (): Promise<RegistrationPolicy> => this.auth.registration();

  /**
   * Loads the rooms and the unsent messages, and connects. Needs a sign-in, a refresh token or cookie of an earlier one, or a `token`.
   * If `token` is a function, this waits through temporary failures, and rejects only if the token is null or the server refuses it.
   */
  start(): Promise<void> {
    return this.#lifecycle.start();
  }

  /**
   * Loads the unsent messages of the user who was signed in here last, without the server. From the call on, `pending` and `send`
   * work although `start` has not succeeded yet. If it finds another user signed in, they stay in storage and are not sent.
   */
  restore(user: Id): Promise<void> {
    return this.#lifecycle.restore(user);
  }

  /** Deletes the unsent messages and files of a user from local storage. Signing out does that by itself. */
  async forgetUser(user: Id): Promise<void> {
    await this.#platform.store.clear(user).catch(() => {});
    await this.#platform
      .files?.()
      .then((files) => files.clear(user))
      .catch(() => {});
  }

  /** Disconnects until the next `start`, and ends all waits with the code `stopped`. Unsent messages stay in storage. */
  stop(): void {
    this.#lifecycle.stop();
  }

  /** Disconnects and releases everything. All waits, also later ones, end with the code `closed`, until the next `start`. */
  close(): void {
    this.#lifecycle.close();
  }

  /** Signs out, and deletes the user's data from local storage. */
  signOut(): Promise<void> {
    return this.#lifecycle.signOut();
  }

  /**
   * Calls the function `token` now, and continues with the user of that token. Only a page that signs users in or out without a reload
   * needs this: the client checks by itself when the page becomes visible, and when another tab finds another user.
   */
  async checkUser(): Promise<void> {
    if (this.#lifecycle.externalUser?.isActive) await this.#lifecycle.externalUser.check();
  }

  /** The keys of this device, and of encrypted rooms. Needs the option `encryption`. */
  async encryption(): Promise<Encryption> {
    return (await this.#encryption.needed()).encryption;
  }

  /** Whether this device has kept its encryption keys when the last session ended: it does unless that was revoked. */
  keysKept(): Promise<boolean> {
    return this.#lifecycle.keysKept;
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

  /** Adds a page of the rooms that match to the list, and returns it. */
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
    return this.#externalRooms.open(id, this.#lifecycle.started);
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
   * Every entry after `after`, once and in order: first those in the history, then new ones, over all reconnects. To continue after a
   * restart, pass the `positionOf` the last handled entry. 0 begins with the oldest entry that the user may read; the default is the newest
   * that the client knows of. Throws a {@link Refusal} if the client ends, if the user may not read the room, or if entries are gone.
   */
  async *entries(
    room: Id,
    after: string | Seq | undefined = this.room(room)?.head,
    options: EntriesOptions = {},
  ): AsyncGenerator<Entry, void> {
    const decryptAgain = async (entries: Entry[]) => (await this.encryption()).decryptAgain(room, entries);
    yield* readEntries(
      { client: this, clock: this.#platform.clock, requests: this.#requests, opened: this.#opened, decryptAgain },
      room,
      after,
      options,
    );
  }

  /** Loads older entries into the timeline; they may all be edits or reactions. Returns whether there may be more. */
  loadOlder(room: Id): Promise<boolean> {
    return this.timelines.older(room);
  }

  /**
   * Queues a message: it is sent as soon as possible, and stored once. Returns its `local` id in `pending`. The message marks the room or
   * thread as read unless another user has written after the entry `seen`. By default, that is the end of an open room's timeline at the
   * time of this call, and the read mark of any other room.
   */
  send(room: Id, body: Body | string, options?: { kind?: Kind; target?: Seq; seen?: Seq; traceparent?: string }): string;
  /** The same with own data. With a `target`, it is a reply. */
  send(room: Id, text: string, options: { data?: DataOf<"message"> | undefined; target?: Seq; seen?: Seq; traceparent?: string }): string;
  send(room: Id, body: Body | string, { data, ...options }: Partial<Draft> & { data?: unknown } = {}): string {
    return this.#enqueue(room, typeof body === "string" ? defined({ text: body, data }) : body, options);
  }

  /** The address of the picture of a user or room, for `width` pixels. */
  avatarUrl(avatar: string, width = 64): string {
    return `${this.#server}/v1/avatars/${encodeURIComponent(avatar)}?size=${width > 64 ? 256 : 64}`;
  }

  /** Changes the user's picture, or removes it. At most 5 MiB. */
  setAvatar(picture: Blob | null): Promise<void> {
    return this.#self.setAvatar(picture);
  }

  /** Answers a message. Like the following, it is queued as by `send`. */
  reply(room: Id, message: Seq, text: string): string {
    return this.send(room, { text }, { kind: "reply", target: message });
  }

  /** Answers in the thread of a message, its `root`. `alsoInRoom`: the room shows it, too. */
  replyInThread(room: Id, root: Seq, text: string, alsoInRoom = false): string {
    return this.send(room, inThread({ text }, alsoInRoom), { kind: "reply", target: root });
  }

  /** Replaces the text of one of the user's messages. It keeps its files, own data, poll and call, which are read from the server if necessary. */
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
    this.#outgoing.sender?.retry(local);
  }

  /** Discards a failed or unknown message. */
  discard(local: string): void {
    this.#outgoing.sender?.discard(local);
  }

  /** The messages of a room that are not in its timeline yet, oldest first. The same array until the event `pending`. */
  pending(room: Id): PendingMessage[] {
    return this.#outgoing.pending.of(room);
  }

  /** Waits until no message is on its way. Returns those that are `failed` or `unknown`. Rejects if the client ends first. */
  settled(): Promise<PendingMessage[]> {
    return this.#outgoing.settled();
  }

  /** Marks everything up to `seq` as read. While disconnected, the server is informed later. */
  markRead(room: Id, seq: Seq): void {
    this.#rooms.markRead(room, seq);
  }

  /** Tells the room that the user is typing. Call it for every key; the frames are limited. */
  typing(room: Id): void {
    this.#self.typing(room);
  }

  /** Sets the status that other users see. */
  setStatus(status: PresenceStatus): void {
    this.#self.setStatus(status);
  }

  /** Tells others what the user is doing, until a time or until it is changed. An empty text ends it. */
  async setStatusText(text: string, until?: Millis): Promise<void> {
    await this.rest.setStatusText(defined({ text, until }));
    await this.people.refresh(this.me);
  }

  #enqueue(room: Id, body: Body | string, options: Partial<Draft>, files?: readonly Blob[]): string {
    const local = this.#outgoing.enqueue(room, body, options, files);
    this.#self.stoppedTyping(room);
    return local;
  }

  #endWaits(error?: Error): void {
    for (const part of [this, this.auth, this.connection, this.timelines, this.people])
      Emitter.end(part as object as Emitter<object>, error);
  }

  #wire(): void {
    const outgoing = this.#outgoing;
    this.auth.on("session", (session) => {
      if (outgoing.user && outgoing.user !== this.me) this.#self.status = "online";
      this.#lifecycle.signedIn();
      this.#conversations.peopleChanged();
      this.emit("session", session);
    });
    this.connection.on("ready", (welcome) => this.#ready(welcome));
    this.connection.on("down", () => outgoing.disconnected());
    this.connection.on("frame", (frame) => this.#heard(frame));
    this.view.on("changed", (event) => this.#viewed(event));
    this.connection.on("unreadable", ({ error }) => this.emit("fault", { what: "unreadable frame", detail: error }));
    this.timelines.on("timeline", (event) => {
      outgoing.timelineChanged(event.room);
      this.emit("timeline", event);
    });
    this.timelines.on("entries", ({ room, entries, live }) => outgoing.heard(room, entries, live));
    this.on("rooms", () => this.#conversations.roomsChanged());
    this.people.on("profiles", () => this.#conversations.peopleChanged());
    this.people.on("too_many", (detail) => this.emit("fault", { what: "too many watched users", detail }));
    this.timelines.on("closed", (event) => this.#closed(event.room, event.code));
    this.timelines.on("reset", (event) => this.emit("reset", event));
    this.timelines.on("skipped", (event) => this.emit("skipped", event));
    this.timelines.on("discontinuity", (detail) => this.emit("fault", { what: "discontinuity", detail }));
  }

  #ready(welcome: Welcome): void {
    this.#rooms.connected(this.#lifecycle.reloadsWhenReady);
    this.#self.connected(this.#lifecycle.reloadsWhenReady);
    this.#lifecycle.reloadsWhenReady = true;
    this.#outgoing.sender?.connected(welcome);
  }

  #receive(frame: ServerFrame, pass: (frame: ServerFrame) => void): void {
    // With a view, the server sends this frame for open rooms, too.
    if (frame.type === "latest" && this.timeline(frame.room).live) return;
    const hooks = this.#encryption.hooks(showsEncryption(frame));
    if (!hooks) return pass(frame);
    hooks.then(
      (hooks) => hooks.receive(frame, pass),
      () => pass(frame),
    );
  }

  #viewed(event: ViewEvents["changed"]): void {
    this.people.learn(
      [...event.before.keys()].flatMap((key) => (key.startsWith("users/") && this.view.get<Profile>(key)) || []).map(withStatus),
    );
    this.#self.viewed(event);
    const threads = threadHeads(this.view, event);
    if (threads.length) this.emit("threads", threads);
  }

  #heard(frame: ServerFrame): void {
    this.timelines.heard(frame);
    this.people.heard(frame);
    this.#requests.heard(frame);
    this.#self.heard(frame);
    switch (frame.type) {
      case "ack":
        return this.#outgoing.sender?.ack(frame);
      case "refused":
        return this.#outgoing.sender?.refused(frame);
      case "view":
        return this.view.heard(frame);
      case "heads":
        return frame.threads && this.emit("threads", frame.threads);
      case "changed":
        return frame.preferences ? this.emit("preferences", undefined) : undefined;
      case "error":
        if (frame.id === undefined) this.emit("fault", { what: "error frame", detail: frame });
    }
  }

  #forgetEntries(room: Id): void {
    this.timelines.forget(room);
    this.#conversations.forget(room);
  }

  #closed(room: Id, code: ErrorCode): void {
    if (isRoomGone(code)) this.forgetRoom(room);
    this.emit("closed", { room, code });
  }

  #clear(announces: boolean): void {
    const opened = [...this.#opened];
    for (const part of [this.timelines, this.#conversations, this.people, this.view, this.#rooms, this.#outgoing.pending, this.#opened])
      part.clear();
    if (!announces) return;
    for (const room of opened) {
      this.emit("timeline", { room, timeline: this.timeline(room) });
      this.#outgoing.changed(room);
    }
  }
}
