/** The client for React Native. */
import { deviceOfToken } from "../auth/auth.js";
import { blocksOf } from "../blocks/index.js";
import { serverUrl } from "../connection/address.js";
import { Refusal } from "../protocol/refusal.js";
import type { Id, RoomTotals, Seq } from "../protocol/wire.js";
import { Registrations, type PushDevice } from "../push/registrations.js";
import { Rookery, type RookeryOptions } from "../rookery.js";
import { applyRead, inOrder, totalsOf, type ListedRoom, type RoomMap } from "../rooms/roomlist.js";
import { defined } from "../runtime/defined.js";
import { isTemporary, systemClock } from "../runtime/retries.js";
import { RecordFiles } from "./files.js";
import { StoredHistory, type Snapshot } from "./history.js";
import { RecordStore } from "./outbox.js";
import { adaptPlatform, checkFeatures, type RandomSource } from "./platform.js";
import { locks, Records, type KeyValueStorage } from "./records.js";
import { onAppWake, replaceSilent, type AppStateSource, type NetworkSource } from "./wake.js";

export interface NativeOptions extends RookeryOptions {
  server: string;
  /** Keeps unsent messages, their files, and recent history. */
  storage: KeyValueStorage;
  appState: AppStateSource;
  /** Without it, the client finds a new network only with its next attempt to connect. */
  onNetwork?: NetworkSource;
  /** Such as that of `expo-crypto`. Default: `crypto.getRandomValues`, which React Native has only with a polyfill. */
  getRandomValues?: RandomSource;
  /** Loads the blocked users before the rooms, and stores their profiles. Without it, they are hidden from a moment after connecting. */
  hideBlocked?: boolean;
}

/** A {@link Rookery} that starts from storage, and reconnects when the app wakes. The constructor throws if the platform lacks a feature. */
export class NativeRookery extends Rookery {
  #options: NativeOptions;
  #history: StoredHistory;
  #push: Registrations;
  /** Settles when the stored history is shown, or is known to be missing. */
  #opened: Promise<void> | undefined;
  #isOpened = false;
  /** The stored list. It stands in for the server's until that is loaded, and is never merged with it. */
  #stored: { user: Id; rooms: ListedRoom[]; totals: RoomTotals } | null = null;
  /** The user of the last session, and the user whose list was loaded from the server. */
  #owner: Id = "";
  #loadedFor: Id = "";
  /** What runs from `start` to `stop`. */
  #running: { offs: (() => void)[] } | null = null;

  constructor(options: NativeOptions) {
    const { storage, appState, onNetwork, getRandomValues, platform = {} } = options;
    checkFeatures(options, getRandomValues);
    if (!storage?.getItem || !appState?.addEventListener) throw new TypeError("NativeRookery needs the options `storage` and `appState`");
    const server = serverUrl(options.server ?? "");
    if (!server.startsWith("http")) throw new TypeError("NativeRookery needs the server's whole URL, such as https://chat.example.org");
    let report: (error: unknown) => void = () => {};
    const records = new Records(storage, server, platform.clock ?? systemClock, (error) => report(error));
    super({
      ...options,
      platform: {
        store: new RecordStore(records),
        files: async () => new RecordFiles(records),
        locks,
        onWake: (wake) => onAppWake(appState, onNetwork, wake),
        ...adaptPlatform(platform, getRandomValues),
      },
    });
    report = (detail) => this.emit("fault", { what: "storage", detail });
    this.#options = options;
    if (options.hideBlocked) blocksOf(this);
    this.#history = new StoredHistory(records, this.connection.platform.clock, this, () => this.#loadedFor === this.me);
    this.#push = new Registrations(this, { get: () => records.get("push"), set: (text) => records.set("push", text) });
    this.auth.on("session", ({ user }) => {
      if (this.#owner && this.#owner !== user.id) this.#dropHistory();
      this.#owner = user.id;
    });
    this.auth.on("signed_out", () => this.#dropHistory());
  }

  /** Registers this app for a backend's push notifications. A sign-out or another user unregisters it. */
  get push(): PushDevice {
    return this.#push;
  }

  /**
   * Shows the last user's rooms, messages and unsent messages from storage, and then starts as {@link Rookery.start} does. It resolves when
   * the server's list is loaded, so don't wait for it before you render: without a network, it keeps trying.
   */
  override start(): Promise<void> {
    const started = this.#start(() => super.start());
    // A caller that does not wait for `start` has no use for the error that says that it was stopped.
    this.#running?.offs.push(() => void started.catch(() => {}));
    return started;
  }

  async #start(connect: () => Promise<void>): Promise<void> {
    const running = (this.#running ??= { offs: this.#listen() });
    if (!this.#isOpened) await this.#open();
    if (!this.#running) throw new Refusal("stopped", "the client has ended: stopped", 0);
    // `start` reports the same failure.
    if (this.me) this.restore(this.me).catch(() => {});
    try {
      await connect();
    } catch (error) {
      // Only with a refresh token. With the function `token`, the attempt above has retried by itself.
      if (!this.me || !isTemporary(error) || this.#running !== running || this.connection.state === "ready") throw error;
      this.connection.start();
      await this.connection.once("ready");
      await connect();
    }
  }

  override stop(): void {
    super.stop();
    this.#pause();
  }

  override close(): void {
    super.close();
    this.#push.pause();
    this.#pause();
  }

  override async signOut(): Promise<void> {
    // Before `start`, the client does not know yet whose data it has to delete.
    await this.#open();
    const user = this.me;
    await super.signOut();
    await this.forgetUser(user);
  }

  /** Resolves at once if the room is in the stored list. */
  override async openExternal(id: string): Promise<ListedRoom> {
    const opened = super.openExternal(id);
    opened.catch(() => {});
    await this.#opened;
    return (this.#standIn && this.externalRoom(id)) ?? opened;
  }

  /** Deletes the user's history, too. */
  override async forgetUser(user: Id): Promise<void> {
    if ((await this.#history.read())?.user.id === user) await this.#history.clear();
    await super.forgetUser(user);
  }

  override get rooms(): ListedRoom[] {
    return this.#standIn?.rooms ?? super.rooms;
  }

  override get roomTotals(): RoomTotals {
    return this.#standIn?.totals ?? super.roomTotals;
  }

  override room(room: Id): ListedRoom | undefined {
    return super.room(room) ?? this.#standIn?.rooms.find(({ id }) => id === room);
  }

  override markRead(room: Id, seq: Seq): void {
    const listed = this.room(room);
    // An ephemeral room reuses its positions, so a late mark could cover newer messages.
    if (listed?.durability === "durable" && listed.read_seq < seq) this.#history.keepRead(room, Math.min(seq, listed.head));
    const rooms = this.#standIn?.rooms;
    if (rooms?.some(({ id, read_seq }) => id === room && read_seq < seq)) this.#showRooms(rooms, (all) => applyRead(all, room, seq));
    super.markRead(room, seq);
  }

  override async loadRooms(): Promise<void> {
    const user = this.me;
    const stored = this.#standIn?.rooms.map(({ id }) => id) ?? [];
    await super.loadRooms();
    // With the option `rooms`, the list may lack rooms that the user still has.
    await this.includeRooms(
      stored.filter((room) => this.timelines.isOpen(room) || this.timeline(room).entries.length || this.#history.reads.has(room)),
    );
    if (this.me !== user) return;
    const reads = this.#loadedFor === user ? [] : this.#history.takeReads();
    this.#loadedFor = user;
    this.#stored = null;
    for (const room of stored) if (!this.room(room)) this.forgetRoom(room);
    // A mark after the head is from before a restore.
    for (const [room, seq] of reads) if (seq <= (this.room(room)?.head ?? 0)) this.markRead(room, seq);
    this.emit("rooms", this.rooms);
  }

  /** Compares the user, because the events of a new session reach the app before they reach this class. */
  get #standIn(): { rooms: ListedRoom[]; totals: RoomTotals } | null {
    return this.#stored?.user === this.me ? this.#stored : null;
  }

  #showRooms(stored: ListedRoom[], change: (rooms: RoomMap) => RoomMap = (rooms) => rooms): void {
    const rooms = inOrder(change(new Map(stored.map((room) => [room.id, room]))));
    this.#stored = { user: this.me, rooms, totals: totalsOf(rooms) };
    this.emit("rooms", rooms);
  }

  #open(): Promise<void> {
    return (this.#opened ??= this.#history
      .read()
      .then((snapshot) => (snapshot ? this.#show(snapshot) : undefined))
      .catch((detail: unknown) => this.emit("fault", { what: "storage", detail }))
      .finally(() => (this.#isOpened = true)));
  }

  async #show(snapshot: Snapshot): Promise<void> {
    const { token, refreshToken } = this.#options;
    const { user, device } = snapshot;
    if (!this.me && (token ? this.auth.isExternal : deviceOfToken(refreshToken) === device)) {
      // With an expired session, the client does what it does after a long time offline, also if it then finds another user or none.
      await this.auth.signInWith(async () => ({
        user,
        device,
        access_token: "",
        expires_at: 0,
        ...defined({ refresh_token: refreshToken }),
      }));
      this.auth.expire();
    }
    if (this.me !== user.id) return this.#history.clear();
    // First, so that `send` works as soon as the app sees a room.
    if (this.#running) this.restore(user.id).catch(() => {});
    if (this.#loadedFor === user.id) return;
    this.#history.show(snapshot);
    this.#showRooms(snapshot.rooms, (rooms) => [...this.#history.reads].reduce((all, [room, seq]) => applyRead(all, room, seq), rooms));
  }

  #dropHistory(): void {
    this.#stored = null;
    this.#owner = this.#loadedFor = "";
    void this.#history.clear();
  }

  #listen(): (() => void)[] {
    this.#push.resume();
    this.#push.setVisible(this.#options.appState.currentState !== "background");
    const leaving = this.#options.appState.addEventListener("change", (state) => {
      // The system may end an app in the background without notice.
      if (state !== "active") this.#history.flush();
      this.#push.setVisible(state !== "background");
    });
    return [() => leaving.remove(), replaceSilent(this.connection, this.connection.platform)];
  }

  #pause(): void {
    for (const off of this.#running?.offs ?? []) off();
    this.#running = null;
    this.#history.flush();
  }
}
