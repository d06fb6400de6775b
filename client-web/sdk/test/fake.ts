/** A world that tests decide: a clock that stands still, and a small server that obeys the protocol's rules for rooms. */
import {
  LocalLocks,
  MemoryStore,
  Rookery,
  type Body,
  type ClientFrame,
  type Entry,
  type ListedRoom,
  type MyRoom,
  type Platform,
  type Profile,
  type Rates,
  type SendFrame,
  type ServerFrame,
  type Socket,
} from "@rookery/sdk";
import { DEFAULT_LIMITS, type Head } from "../src/protocol/wire.js";
import { countUnread } from "../src/rooms/roomlist.js";
import { withNewEntries } from "../src/rooms/withoutview.js";
import { decodeClient } from "./clientframes.js";

export const id = (name: string): string =>
  Array.from(name, (c) => c.charCodeAt(0).toString(16))
    .join("")
    .padStart(32, "0")
    .slice(-32);

/** Lets everything run that waits for nothing but promises. */
export async function settle(): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise((resolve) => setImmediate(resolve));
}

export class FakeClock {
  #now = 1_000_000;
  #timers = new Map<number, { at: number; run: () => void }>();
  #next = 1;

  now = (): number => this.#now;
  setTimeout = (run: () => void, ms: number): number => {
    this.#timers.set(this.#next, { at: this.#now + ms, run });
    return this.#next++;
  };
  clearTimeout = (timer: unknown): void => void this.#timers.delete(timer as number);

  /** How many timers are set. */
  get timers(): number {
    return this.#timers.size;
  }

  /** Moves time on, running what falls due on the way. */
  async advance(ms: number): Promise<void> {
    const end = this.#now + ms;
    await settle();
    for (;;) {
      const due = [...this.#timers].filter(([, timer]) => timer.at <= end).sort((a, b) => a[1].at - b[1].at)[0];
      if (!due) break;
      this.#timers.delete(due[0]);
      this.#now = Math.max(this.#now, due[1].at);
      due[1].run();
      await settle();
    }
    this.#now = end;
  }

  /** Moves time on until `holds`; fails after ten minutes of this clock. */
  async until(holds: () => boolean, what = "the condition"): Promise<void> {
    for (let i = 0; i < 6_000; i++) {
      await settle();
      if (holds()) return;
      await this.advance(100);
    }
    throw new Error(`${what} did not come`);
  }
}

class FakeSocket implements Socket {
  readyState = 0;
  onopen: Socket["onopen"] = null;
  onmessage: Socket["onmessage"] = null;
  onclose: Socket["onclose"] = null;
  onerror: Socket["onerror"] = null;
  user = "";
  open = new Set<string>();
  /** What the client has asked for, and whether it has received its snapshot. */
  view: { rooms: number; hasSnapshot?: true } | undefined;

  constructor(private readonly server: FakeServer) {
    setImmediate(() => server.dialled(this));
  }

  send(text: string): void {
    // Chromium logs an error, and some libraries throw one.
    if (this.readyState !== 1) throw new Error("the socket is not open");
    // `JSON.stringify` escapes halves of characters. The server refuses them, which the SDK must prevent.
    if (/\\ud[89a-f]/.test(text)) return this.tell({ type: "error", code: "invalid", message: "lone surrogate" });
    setImmediate(() => this.server.heard(this, decodeClient(text)));
  }

  close(code = 1005): void {
    this.closed(code);
  }

  closed(code: number, reason = ""): void {
    if (this.readyState === 3) return;
    this.readyState = 3;
    this.server.sockets.delete(this);
    setImmediate(() => this.onclose?.({ code, reason }));
  }

  /** With a view, the client receives items in place of `heads`. */
  tell(frame: ServerFrame): void {
    if (this.view && frame.type === "heads") return this.server.tellItems(this, frame.rooms);
    if (this.view && frame.type === "read_mark") {
      this.server.rooms.get(frame.room)!.mark = frame.seq;
      setImmediate(() => this.server.tellItems(this, [{ room: frame.room }]));
    }
    if (this.readyState === 1) setImmediate(() => this.readyState === 1 && this.onmessage?.({ data: JSON.stringify(frame) }));
  }
}

/** The server's default rate limits. */
export const RATES: Rates = {
  frames: { per_second: 50, burst: 100 },
  sends: { per_second: 30, burst: 60 },
  opens: { per_second: 10, burst: 60 },
  history: { per_second: 10, burst: 30 },
  pings: { per_second: 10, burst: 20 },
};

export class FakeRoom {
  incarnation = 1;
  encrypted = false;
  /** Replaces fields of the room in REST responses. */
  fields: Partial<MyRoom> = {};
  durability: "durable" | "ephemeral" = "durable";
  log: (Entry & { writer: string; n: number })[] = [];
  next = new Map<string, number>();
  /** The read mark for views. It begins at the head that the room has when it is first described. */
  mark: number | undefined;

  constructor(
    readonly id: string,
    readonly clock: FakeClock,
  ) {}

  get head(): number {
    return this.log.length;
  }

  append(from: string, text: string): void {
    this.put(from, { type: "send", room: this.id, writer: id("other"), n: this.head + 1, kind: "message", body: { text } });
  }

  put(from: string, frame: SendFrame): Entry {
    const { writer, n, kind, target, body } = frame;
    const entry = { seq: this.head + 1, at: this.clock.now(), from, kind, body, writer, n, ...(target !== undefined && { target }) };
    this.log.push(entry);
    return entry;
  }

  texts(): string[] {
    return this.log.map((entry) => String(entry.body?.["text"]));
  }
}

type Answer = "ack" | "store_silently" | "ignore" | Partial<Extract<ServerFrame, { type: "refused" }>>;

export class FakeServer {
  sockets = new Set<FakeSocket>();
  rooms = new Map<string, FakeRoom>();
  profiles = new Map<string, Profile>();
  heardFrames: ClientFrame[] = [];
  refreshes = 0;
  /** Of the sign-ins from now on. */
  device = id("device");
  user = id("alice");
  /** Access tokens that the socket takes; refreshing makes new ones. */
  good = new Set<string>();
  up = true;
  /** Decides about a send before the rules do. */
  decide: (frame: SendFrame) => Answer | undefined = () => undefined;
  /** Hides entries from the live stream. */
  hidden = (_seq: number): boolean => false;
  resumeEntries = 100;
  /** Whether the room still knows the content of the numbers that are repeated. */
  compares = true;
  /** Frames of these types get no answer. */
  ignores = new Set<ClientFrame["type"]>();
  answersPings = true;
  /** Refused connections report an error and are never closed. */
  refusesWithoutClose = false;
  heartbeat = 25_000;
  limits = { ...DEFAULT_LIMITS };
  answersAuthors = true;
  /** The users in the frame `blocks` after `welcome`. The empty list stands in for the first counts; with null, the test sends these. */
  blocks: string[] | null = [];
  rates = RATES;
  hasViews = true;
  /** Sign-ins are those of a bot, which has no view. */
  isBot = false;
  /** Whether the user is a member of a room. */
  isMember = (_room: string): boolean => true;
  /** The oldest entry that can be read. */
  first = 1;
  /** When each of `heardFrames` came. */
  heardAt: number[] = [];
  refreshAnswers: () => Response | null = () => null;
  /** Answers the question where to connect. */
  advice: () => Promise<Response> | Response = () => new Response(null, { status: 404 });

  constructor(readonly clock: FakeClock) {}

  room(name: string): FakeRoom {
    const key = id(name);
    if (!this.rooms.has(key)) this.rooms.set(key, new FakeRoom(key, this.clock));
    return this.rooms.get(key)!;
  }

  of<T extends ClientFrame["type"]>(type: T): Extract<ClientFrame, { type: T }>[] {
    return this.heardFrames.filter((frame) => frame.type === type) as Extract<ClientFrame, { type: T }>[];
  }

  /** All sockets break without a word, and none can be opened until `up` again. */
  kill(): void {
    this.up = false;
    this.closeAll(1006);
  }

  closeAll(code: number): void {
    for (const socket of [...this.sockets]) socket.closed(code);
  }

  tellAll(frame: ServerFrame): void {
    for (const socket of this.sockets) socket.tell(frame);
  }

  /** Sends the items of these rooms, with these counts. The first call for a connection sends its snapshot. */
  tellItems(socket: FakeSocket, heads: (Pick<Head, "room"> & Partial<Head>)[]): void {
    const view = socket.view!;
    const isSnapshot = !view.hasSnapshot;
    const rooms = this.#described().filter(({ id }) => this.isMember(id));
    const items: Record<string, unknown> = {};
    const changed: typeof heads = isSnapshot ? rooms.slice(0, view.rooms).map(({ id }) => ({ room: id })) : heads;
    for (const { room, ...counts } of changed) {
      const described = rooms.find(({ id }) => id === room);
      const { peer, people = described?.visibility === "direct" && peer ? [peer] : undefined, member_count: _, ...item } = described ?? {};
      for (const profile of people ?? []) items[`users/${profile.id}`] = profile;
      if (described?.durability === "ephemeral" && counts.unread !== undefined)
        Object.assign(counts, { read_seq: counts.head! - counts.unread });
      items[`rooms/${room}`] = described ? { ...item, ...this.#counted(room), ...counts, people: people?.map(({ id }) => id) } : null;
    }
    view.hasSnapshot = true;
    socket.tell({ type: "view", items, ...(isSnapshot && { remove: [""], complete: true }) });
  }

  /** The counts and the last message of a room's item. */
  #counted(id: string): Partial<MyRoom> {
    const room = this.rooms.get(id)!;
    const read_seq = room.fields.read_seq ?? Math.min(room.mark!, room.head);
    const shown = room.log.filter(({ from }) => !this.blocks?.includes(from)).map((entry) => this.#shown(entry, ""));
    const { last } = withNewEntries({ last: null } as ListedRoom, shown);
    const deleted = new Set(shown.filter(({ kind }) => kind === "deletion").map(({ target }) => target));
    const left = shown.filter(({ seq }) => !deleted.has(seq));
    const { unread, mentions } = { ...countUnread(left, read_seq, this.user), ...room.fields };
    return room.fields.role === null ? { head: 0, read_seq: 0 } : { read_seq, unread, mentions, last: last ?? room.fields.last ?? null };
  }

  /** Bob says a text, or somebody sends something else. */
  say(room: FakeRoom, what: string | (Pick<Entry, "from" | "kind" | "target"> & { body: Body })): void {
    if (typeof what === "string") room.append(id("bob"), what);
    else room.put(what.from, { ...what, type: "send", room: room.id, writer: id("other"), n: room.head + 1 });
    this.#broadcast(room, room.log.at(-1)!);
  }

  /** Gives a user a display name. */
  name(user: string, display_name: string): void {
    this.profiles.set(id(user), { id: id(user), name: user, display_name, colour: "#000000" });
  }

  dialled(socket: FakeSocket): void {
    if (!this.up) return this.refusesWithoutClose ? socket.onerror?.({}) : socket.closed(1006);
    socket.readyState = 1;
    this.sockets.add(socket);
    socket.onopen?.({});
  }

  heard(socket: FakeSocket, frame: ClientFrame): void {
    this.heardFrames.push(frame);
    this.heardAt.push(this.clock.now());
    if (this.ignores.has(frame.type)) return;
    switch (frame.type) {
      case "identify":
        return this.#identify(socket, frame);
      case "open":
        return this.#open(socket, frame.room, frame.after, frame.incarnation, frame.id);
      case "close":
        socket.open.delete(frame.room);
        return socket.tell({ type: "closed", id: frame.id, room: frame.room });
      case "send":
        return this.#send(socket, frame);
      case "history":
        return this.#history(socket, frame);
      case "authors":
        if (!this.answersAuthors) return socket.tell({ type: "error", id: frame.id, code: "unavailable", message: "" });
        return socket.tell({ type: "profiles", id: frame.id, users: frame.users.flatMap((user) => this.profiles.get(user) ?? []) });
      case "ping":
        return this.answersPings ? socket.tell({ type: "pong", ...(frame.id && { id: frame.id }), server_time: 0 }) : undefined;
      case "refresh":
        return socket.tell({ type: "refreshed", id: frame.id, expires_at: 0 });
    }
  }

  fetch = async (url: string, init: RequestInit): Promise<Response> => {
    await settle();
    if (!this.up) throw new TypeError("failed to fetch");
    const json = (body: unknown, status = 200) => new Response(JSON.stringify(body), { status });
    const path = url.replace(/^https?:\/\/[^/]+/, "");
    if (path === "/v1/gateway") return this.advice();
    if (path === "/v1/sessions/current") return new Response(null, { status: 204 });
    if (path.startsWith("/v1/sessions")) {
      const refused = path.endsWith("refresh") ? (this.refreshes++, this.refreshAnswers()) : null;
      return refused ?? json(this.#session());
    }
    if (path === "/v1/users/query") {
      const { ids } = JSON.parse(String(init.body)) as { ids: string[] };
      return json({ items: ids.flatMap((one) => this.profiles.get(one) ?? []) });
    }
    const rooms = this.#described();
    if (path.startsWith("/v1/rooms?")) return json({ items: rooms, next: null });
    const room = rooms.find((one) => path === `/v1/rooms/${one.id}`);
    if (room) return json(room);
    return json({ code: "not_found", detail: `${init.method} ${path}` }, 404);
  };

  #described(): MyRoom[] {
    for (const room of this.rooms.values()) room.mark ??= room.head;
    return [...this.rooms.values()].map((room) => ({
      id: room.id,
      name: "room",
      visibility: "public",
      durability: room.durability,
      history: "all",
      slow_mode_s: 0,
      member_count: 100,
      created_at: 0,
      created_by: id("bob"),
      role: "member",
      head: room.head,
      unread: 0,
      read_seq: room.head,
      last: null,
      ...(room.encrypted && { encrypted: true }),
      ...room.fields,
    }));
  }

  #tokens = 0;
  #devices = new Map<string, string>();
  #session(): object {
    const token = `token-${++this.#tokens}`;
    this.good.add(token);
    this.#devices.set(token, this.device);
    const user = {
      id: this.user,
      name: "alice",
      display_name: "Alice",
      colour: "#336699",
      created_at: 0,
      ...(this.isBot && { bot: true }),
    };
    return { user, device: this.device, access_token: token, expires_at: this.clock.now() + 600_000, refresh_token: `r${token}` };
  }

  #identify(socket: FakeSocket, frame: ClientFrame & { type: "identify" }): void {
    if (!this.good.has(frame.token ?? "")) return socket.closed(4101);
    socket.user = this.user;
    if (frame.view && this.hasViews) socket.view = { rooms: frame.view.rooms ?? 0 };
    socket.tell({
      type: "welcome",
      id: frame.id!,
      version: 1,
      user: socket.user,
      device: this.#devices.get(frame.token!)!,
      session: id("session"),
      server_time: this.clock.now(),
      expires_at: this.clock.now() + 600_000,
      heartbeat_ms: this.heartbeat,
      limits: this.limits,
      rates: this.rates,
      ...(socket.view && { view: true }),
    });
    if (this.blocks) socket.tell({ type: "blocks", users: this.blocks });
    if (this.blocks && socket.view) this.tellItems(socket, []);
    for (const [room, { after, open, incarnation }] of Object.entries(frame.resume ?? {})) {
      if (open) this.#open(socket, room, after, incarnation);
    }
  }

  #open(socket: FakeSocket, name: string, after?: number, incarnation?: number, request?: number): void {
    const room = this.rooms.get(name);
    const missing = { code: "not_found", room: name } as const;
    if (!room) return socket.tell(request ? { type: "error", id: request, message: "", ...missing } : { type: "closed", ...missing });
    if (request && socket.open.has(name)) return socket.tell({ type: "error", id: request, code: "conflict", message: "", room: name });
    if (request && socket.open.size >= this.limits.open_rooms)
      return socket.tell({ type: "error", id: request, code: "too_many", message: "", room: name });
    socket.open.add(name);
    const void_ = after !== undefined && ((incarnation !== undefined && incarnation !== room.incarnation) || after > room.head);
    if (void_) socket.tell({ type: "reset", room: name, head: room.head, incarnation: room.incarnation });
    const from = void_ ? room.head : (after ?? Math.max(0, room.head - this.resumeEntries));
    socket.tell({
      type: "opened",
      ...(request && { id: request }),
      room: name,
      incarnation: room.incarnation,
      durability: room.durability,
      head: room.head,
      after: from,
      role: "member",
    });
    const start = Math.max(from, room.head - this.resumeEntries);
    if (start > from) socket.tell({ type: "gap", room: name, after: from, upto: start });
    const entries = room.log.slice(start).map((entry) => this.#shown(entry, socket.user));
    if (entries.length) socket.tell({ type: "entries", room: name, incarnation: room.incarnation, entries });
    if (entries.length && socket.view?.hasSnapshot) this.tellItems(socket, [{ room: name }]);
  }

  #shown({ writer, n, ...entry }: FakeRoom["log"][number], reader: string): Entry {
    return entry.from === reader ? { ...entry, writer, n } : entry;
  }

  #send(socket: FakeSocket, frame: SendFrame): void {
    const room = this.rooms.get(frame.room)!;
    const known = room.log.find((entry) => entry.writer === frame.writer && entry.n === frame.n);
    const refuse = (refusal: Partial<Extract<ServerFrame, { type: "refused" }>>) =>
      socket.tell({
        type: "refused",
        room: frame.room,
        writer: frame.writer,
        n: frame.n,
        code: "internal",
        message: "",
        definite: true,
        ...refusal,
      });
    if (known && !this.compares) return refuse({ code: "stored", definite: false });
    if (known && JSON.stringify(known.body) !== JSON.stringify(frame.body)) return refuse({ code: "conflict" });
    if (known) return socket.tell({ type: "ack", room: room.id, writer: frame.writer, n: frame.n, seq: known.seq, at: known.at });
    const expected = room.next.get(frame.writer) ?? 1;
    if (frame.n !== expected) return refuse({ code: "out_of_order", expected });
    const answer = this.decide(frame) ?? "ack";
    if (answer === "ignore") return;
    if (typeof answer === "object") return refuse(answer);
    const entry = room.put(socket.user, frame);
    room.next.set(frame.writer, frame.n + 1);
    this.#broadcast(room, entry);
    if (answer === "ack") socket.tell({ type: "ack", room: room.id, writer: frame.writer, n: frame.n, seq: entry.seq, at: entry.at });
  }

  #broadcast(room: FakeRoom, entry: Entry): void {
    const { writer: _w, n: _n, ...live } = entry;
    if (this.hidden(entry.seq)) return;
    for (const socket of this.sockets) {
      if (socket.open.has(room.id)) socket.tell({ type: "entries", room: room.id, incarnation: room.incarnation, entries: [live] });
      // One item for a burst of entries.
      if (socket.open.has(room.id) && socket.view?.hasSnapshot)
        queueMicrotask(() => entry.seq === room.head && this.tellItems(socket, [{ room: room.id }]));
    }
  }

  #history(socket: FakeSocket, frame: ClientFrame & { type: "history" }): void {
    const room = this.rooms.get(frame.room)!;
    const limit = frame.limit ?? 50;
    const from = frame.from ?? { before: room.head + 1 };
    const start =
      "before" in from
        ? Math.max(0, from.before - 1 - limit)
        : "after" in from
          ? Math.max(from.after, this.first - 1)
          : Math.max(0, from.around - 1 - Math.floor(limit / 2));
    const end = "before" in from ? from.before - 1 : start + limit;
    const entries = room.log.slice(start, end).map((entry) => this.#shown(entry, socket.user));
    socket.tell({ type: "page", id: frame.id, room: room.id, incarnation: room.incarnation, head: room.head, first: this.first, entries });
  }
}

/** What tabs of one browser share. */
export class World {
  clock = new FakeClock();
  server = new FakeServer(this.clock);
  store = new MemoryStore();
  locks = new LocalLocks();
  #channels = new Map<string, Set<{ onmessage: ((message: unknown) => void) | null }>>();
  #ids = 0;

  platform(overrides: Partial<Platform> = {}): Partial<Platform> {
    return {
      clock: this.clock,
      random: () => 0.5,
      randomId: () => (++this.#ids).toString(16).padStart(32, "0"),
      socket: () => new FakeSocket(this.server),
      fetch: (url, init) => this.server.fetch(url, init),
      store: this.store,
      locks: this.locks,
      channel: (name) => this.#channel(name),
      onWake: () => () => {},
      ...overrides,
    };
  }

  /** A signed-in tab that has connected. */
  async tab(overrides: Partial<Platform> = {}): Promise<Rookery> {
    const rookery = new Rookery({ server: "http://test", client: "sdk", platform: this.platform(overrides) });
    await rookery.signIn("alice", "password");
    await rookery.start();
    await this.clock.until(() => rookery.connection.state === "ready", "the connection");
    return rookery;
  }

  #channel(name: string): ReturnType<Platform["channel"]> {
    const all = this.#channels.get(name) ?? new Set();
    this.#channels.set(name, all);
    const channel: ReturnType<Platform["channel"]> = {
      post: (message) => {
        const others = [...all].filter((other) => other !== channel);
        setImmediate(() => others.forEach((other) => other.onmessage?.(structuredClone(message))));
      },
      onmessage: null,
      close: () => void all.delete(channel),
    };
    all.add(channel);
    return channel;
  }
}
