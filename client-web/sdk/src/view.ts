/** The client's copy of its view: finished items by key, which the server keeps current. See `docs/reference/view.md`. */
import type { Connection } from "./connection/connection.js";
import type { ViewChanges } from "./protocol/wire.js";
import { Emitter } from "./runtime/emitter.js";

/** Most tags in `identify`, which also has a token and the positions of the open rooms. With more, the whole snapshot is sent. */
const MOST_TAGS = 3_000;

/** A view at one moment. The messages of encrypted rooms are encrypted in it. */
export interface ViewState {
  items: ReadonlyMap<string, unknown>;
  /** By the key of their item, which `#` and the name of a part may follow. */
  tags: ReadonlyMap<string, string>;
}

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
  /** A snapshot that is not complete yet. */
  #partial: ViewState | undefined;

  constructor(connection: Connection) {
    super();
    this.clear();
    connection.on("down", () => ([this.isCurrent, this.#partial] = [false, undefined]));
  }

  get<T>(key: string): T | undefined {
    return this.state.items.get(key) as T | undefined;
  }

  /** The items whose keys begin with `prefix`, by the rest of their keys. */
  under<T>(prefix: string): Map<string, T> {
    return new Map([...this.state.items].flatMap(([key, item]) => (key.startsWith(prefix) ? [[key.slice(prefix.length), item as T]] : [])));
  }

  /** For the client's own parts: the tags for `identify`. */
  get known(): string[] {
    return this.state.tags.size > MOST_TAGS ? [] : [...this.state.tags.values()];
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
    const keys = [...old.keys(), ...items.keys()].filter((key) => isSnapshot || old.get(key) !== items.get(key));
    this.emit("changed", { before: new Map(keys.map((key) => [key, old.get(key)])), isSnapshot });
  }
}
