/** Decides when to look for new keys. Without a connection it has no timers, so that a process can end. */
import type { Entry, Head, Id, Latest, Seq, ServerFrame } from "../protocol/wire.js";
import type { Context } from "./context.js";
import type { Encryption } from "./encryption.js";

/** After connecting, and after opening a room: its messages are shown first. */
const SOON_MS = 500;
/** After something has happened in a room that is not open. */
const CLOSED_MS = 2_000;
/** Added for each person in a room. One device makes the commit that a change needs, and most others then find it done. */
const PER_PERSON_MS = 50;
/** After a failure. */
const AGAIN_MS = 5_000;
/** While this device lacks keys, for which it asks again at growing intervals. Also the shortest interval between two checks on waking. */
const WAITING_MS = 120_000;

const changesKeys = ({ kind }: Entry): boolean => ["commit", "keys_changed", "membership", "room"].includes(kind);

/** See the top of this file. Each wait is between once and twice its constant. */
export class Scheduler {
  /** By room; undefined stands for all. */
  #timers = new Map<Id | undefined, { at: number; handle: unknown }>();
  /** When all rooms were last checked. */
  #checkedAt = 0;
  /** For rooms that are not open: the head up to which `latest` has shown that no check is needed. */
  #unchanged = new Map<Id, Seq>();

  /** `known`: the rooms that this device has ever known as encrypted. */
  constructor(
    private readonly context: Context,
    private readonly encryption: Encryption,
    private readonly known: () => ReadonlySet<Id> | undefined,
    private readonly onFailure: (error: unknown) => void,
  ) {
    const { connection } = context.client;
    connection.on("ready", () => this.soon());
    connection.on("awake", () => {
      if (context.platform.clock.now() - this.#checkedAt >= WAITING_MS) this.soon();
    });
    connection.on("frame", (frame) => this.#heard(frame));
    context.client.on("heads", (heads) => heads.some((head) => this.#needsCheck(head)) && this.#plan(undefined, CLOSED_MS));
    connection.on("down", () => {
      for (const { handle } of this.#timers.values()) context.platform.clock.clearTimeout(handle);
      this.#timers.clear();
      this.#unchanged.clear();
    });
  }

  soon(room?: Id): void {
    this.#plan(room, SOON_MS);
  }

  again(): void {
    this.#plan(undefined, AGAIN_MS);
  }

  #isEncrypted(room: Id): boolean | undefined {
    return this.context.client.room(room)?.encrypted || this.known()?.has(room);
  }

  /** The entries of an open room show by themselves whether its keys change. */
  #needsCheck({ room, head }: Head): boolean {
    return !!this.#isEncrypted(room) && !this.context.client.timeline(room).live && head > (this.#unchanged.get(room) ?? -1);
  }

  #heard(frame: ServerFrame): void {
    const isEncrypted = ({ room }: { room: Id }) => this.#isEncrypted(room);
    // The server says this also when the user's keys change, and when a device asks for them.
    if (frame.type === "changed" && frame.preferences && this.encryption.account) this.encryption.loadAccount().catch(this.onFailure);
    if (frame.type === "changed" && frame.preferences && this.#hasLeftRooms()) this.soon();
    if (frame.type === "latest" && isEncrypted(frame)) this.#latest(frame);
    if ((frame.type === "opened" || frame.type === "reset" || frame.type === "gap") && isEncrypted(frame)) this.soon(frame.room);
    if (frame.type === "entries" && isEncrypted(frame) && frame.entries.some(changesKeys)) {
      this.#plan(frame.room, PER_PERSON_MS * (this.encryption.room(frame.room)?.people.length || 1));
    }
  }

  #latest({ room, entries }: Latest): void {
    const known = Math.max(this.context.client.room(room)?.head ?? 0, this.#unchanged.get(room) ?? 0);
    const isComplete = (entries[0]?.seq ?? Infinity) <= known + 1;
    if (isComplete && !entries.some((entry) => changesKeys(entry) || entry.encryption === "waiting"))
      this.#unchanged.set(room, entries.at(-1)!.seq);
    else this.#unchanged.delete(room);
  }

  /** The user may still have to let the other person into a direct room that they have left. */
  #hasLeftRooms(): boolean {
    return [...(this.known() ?? [])].some((room) => !this.context.client.room(room)?.role);
  }

  #lacksKeys(): boolean {
    return this.context.client.rooms.some(({ id, encrypted }) => {
      const status = encrypted && this.encryption.room(id);
      return status && (status.awaits_keys || status.access === "waiting");
    });
  }

  #plan(room: Id | undefined, ms: number): void {
    const {
      client,
      platform: { clock, random },
    } = this.context;
    const wait = ms * (1 + random());
    const [at, known] = [clock.now() + wait, this.#timers.get(room)];
    if (client.connection.state !== "ready" || (known && known.at <= at)) return;
    clock.clearTimeout(known?.handle);
    this.#timers.set(room, { at, handle: clock.setTimeout(() => void this.#run(room), wait) });
  }

  async #run(room: Id | undefined): Promise<void> {
    const {
      encryption,
      context: { client, platform },
    } = this;
    this.#timers.delete(room);
    const isUnlisted = !!room && !client.room(room) && client.timelines.isOpen(room);
    const isEncrypted = client.rooms.some(({ id, encrypted, role }) => encrypted && role && id === (room ?? id));
    if (!isUnlisted && !isEncrypted && (room || !this.#hasLeftRooms())) return;
    if (!room) this.#checkedAt = platform.clock.now();
    try {
      // Another tab or process may have got the keys.
      if (encryption.account?.state !== "ready" && (await encryption.loadAccount()).state !== "ready") return;
      await (room ? encryption.syncRoom(room) : encryption.sync());
      // Every other reason for a check adds an entry to its room.
      if (this.#lacksKeys()) this.#plan(undefined, WAITING_MS);
    } catch (error) {
      this.onFailure(error);
      if (room) this.#plan(room, AGAIN_MS);
    }
  }
}
