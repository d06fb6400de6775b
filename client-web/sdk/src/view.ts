/** The client's copy of its view: finished items by key, which the server keeps current. See `docs/reference/view.md`. */
import type { Connection } from "./connection/connection.js";
import type { ViewChanges, ViewRequest } from "./protocol/wire.js";
import { Emitter } from "./runtime/emitter.js";

/** Most tags in `identify`, which also has a token and the positions of the open rooms. With more, the whole snapshot is sent. */
const MOST_TAGS = 3_000;

/** A view at one moment. The messages of encrypted rooms are encrypted in it. */
export interface ViewState {
  items: ReadonlyMap<string, unknown>;
  /** By the key of their item, which `#` and the name of a part may follow. */
  tags: ReadonlyMap<string, string>;
}

/** What a view has besides the rooms. */
export type ViewLists = Omit<ViewRequest, "rooms" | "known">;

export interface ViewEvents {
  /** `before` has the key of each changed item, with its earlier value. A snapshot names all items. */
  changed: { before: ReadonlyMap<string, unknown>; isSnapshot: boolean };
}

const keyOf = (tagName: string): string => tagName.split("#")[0]!;

/** See the top of this file. */
export class View extends Emitter<ViewEvents> {
  /** Whether the snapshot of the present connection has arrived. */
  isCurrent = false;
  /** Replaced with each change. Store it, and set it again before `start`: then the connection receives only what has changed. */
  state!: ViewState;
  /** The lists of the last snapshot. */
  shown: ViewLists;
  /** The lists of the snapshot that the client waits for. */
  #asked: ViewLists | undefined;
  /** A snapshot that is not complete yet. */
  #partial: ViewState | undefined;

  constructor(
    private readonly connection: Connection,
    private readonly rooms: () => number,
    /** The lists that the next connection and `ask` request. */
    public lists: ViewLists = {},
  ) {
    super();
    this.shown = lists;
    this.clear();
    connection.on("down", () => ([this.isCurrent, this.#partial] = [false, undefined]));
    connection.on("frame", (frame) => {
      // Perhaps the response to `ask`, whose frame has no `id`.
      if (frame.type === "error" && frame.retry_after_ms && !frame.id && !frame.room)
        connection.platform.clock.setTimeout(() => this.#asked && this.#send(), frame.retry_after_ms);
    });
  }

  get<T>(key: string): T | undefined {
    return this.state.items.get(key) as T | undefined;
  }

  /** The items whose keys begin with `prefix`, by the rest of their keys. */
  under<T>(prefix: string): Map<string, T> {
    return new Map([...this.state.items].flatMap(([key, item]) => (key.startsWith(prefix) ? [[key.slice(prefix.length), item as T]] : [])));
  }

  /** Requests a snapshot with `lists` on the present connection. Does nothing while the client waits for a snapshot. */
  ask(): void {
    if (!this.#asked) this.#send();
  }

  /** For the client's own parts: the program uses the states of inbox items, so its read marks must not finish those that it keeps new. */
  keepItems(): void {
    if (this.lists.keeps === undefined) this.lists = { ...this.lists, keeps: true };
    if (this.lists.keeps && !this.shown.keeps) this.ask();
  }

  /** Without tags, because changes that are on their way would make them wrong. */
  #send(): void {
    if (this.isCurrent) this.connection.send({ type: "view", ...this.request([]) });
  }

  /** For the client's own parts: what the next snapshot is to have. */
  request(known = this.state.tags.size > MOST_TAGS ? [] : [...this.state.tags.values()]): ViewRequest {
    this.#asked = this.lists;
    // With any number of threads, the view also gets each thread that has news later.
    return { ...(!this.lists.threads && { threads: 1, only_unread_threads: true }), ...this.lists, rooms: this.rooms(), known };
  }

  clear(): void {
    this.state = { items: new Map(), tags: new Map() };
  }

  heard({ outdated, remove = [], items: added = {}, updates = {}, tags: tagged = {}, complete }: ViewChanges): void {
    const isSnapshot = !this.isCurrent || !!this.#partial || remove.includes("");
    const old = this.state.items;
    const base = this.#partial ?? this.state;
    const items = new Map(base.items);
    const tags = new Map(base.tags);
    for (const [name, tag] of tags) if (outdated?.includes(tag)) items.delete(keyOf(name));
    for (const prefix of remove) for (const key of items.keys()) if (key.startsWith(prefix)) items.delete(key);
    for (const [key, item] of Object.entries(added)) item === null ? items.delete(key) : items.set(key, item);
    for (const [key, fields] of Object.entries(updates)) if (items.has(key)) items.set(key, { ...items.get(key)!, ...fields });
    for (const [name, tag] of Object.entries(tagged)) tags.set(name, tag);
    for (const name of tags.keys()) if (!items.has(keyOf(name))) tags.delete(name);
    this.#partial = isSnapshot && !complete ? { items, tags } : undefined;
    if (this.#partial) return;
    this.state = { items, tags };
    this.isCurrent = true;
    if (isSnapshot) [this.shown, this.#asked] = [this.#asked ?? this.shown, undefined];
    const keys = [...old.keys(), ...items.keys()].filter((key) => isSnapshot || old.get(key) !== items.get(key));
    this.emit("changed", { before: new Map(keys.map((key) => [key, old.get(key)])), isSnapshot });
    // `keepItems` may have been called while the client waited for this snapshot.
    if (this.lists.keeps) this.keepItems();
  }
}
