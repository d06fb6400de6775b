/** The commands of each room: the built-in ones, and those that its administrators have added. */
import type { Id, ListedRoom, RoomCommand } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { commandTexts as words } from "../../texts/commands.js";
import { chat } from "../chat.svelte.js";
import { isConversation } from "../rooms/conversations.js";
import { mayInvite } from "../rooms/permissions.js";
import { steadyNow } from "../time/steady.js";
import { BUILT_IN, isReserved, NOT_FOR_GUESTS, type BuiltIn } from "./syntax.js";

/** A built-in command has no `bot` and no `host`. */
export type Command = Pick<RoomCommand, "name"> & Partial<RoomCommand>;

/** The server does not announce new commands. */
const FRESH_MS = 30_000;

/** Whether a built-in command can do anything in a room. */
function fits(name: BuiltIn, room: ListedRoom): boolean {
  if (chat.isRestricted && NOT_FOR_GUESTS.includes(name)) return false;
  if (name === "remind") return !chat.me?.external;
  if (name === "topic") return !isConversation(room);
  return name !== "invite" || (!isConversation(room) && mayInvite(room));
}

class Catalogue {
  readonly #own = new SvelteMap<Id, Command[]>();
  readonly #loading = new Map<Id, { at: number; done: Promise<void> }>();

  /** As far as they are loaded. The room's own come first. */
  of(room: ListedRoom): Command[] {
    const own = this.#own.get(room.id) ?? [];
    const builtIn = BUILT_IN.filter((name) => fits(name, room) && !own.some((one) => one.name === name)).map((name) => ({
      name,
      ...words.builtIn[name],
    }));
    return [...own, ...builtIn];
  }

  find(room: ListedRoom, name: string): Command | undefined {
    return this.of(room).find((one) => one.name === name);
  }

  /** Whether a name is that of one of the room's own commands, as far as they are loaded. */
  isOwn(room: ListedRoom, name: string): boolean {
    return !room.encrypted && !!this.#own.get(room.id)?.some((one) => one.name === name);
  }

  /** Loads the room's own commands, unless that was done less than `freshMs` ago. */
  load(room: ListedRoom, freshMs = FRESH_MS): Promise<void> {
    const known = this.#loading.get(room.id);
    if (known && steadyNow() - known.at < freshMs) return known.done;
    const done = isConversation(room) || room.encrypted ? Promise.resolve() : this.#ask(room.id);
    this.#loading.set(room.id, { at: steadyNow(), done });
    return done;
  }

  /** They have changed: the next `load` asks the server. */
  forget(room: Id): void {
    this.#loading.delete(room);
    this.#own.delete(room);
  }

  async #ask(room: Id): Promise<void> {
    try {
      const { items } = await chat.rookery.rest.commands.list(room);
      this.#own.set(
        room,
        items.filter(({ name }) => !isReserved(name)),
      );
    } catch (error) {
      this.#loading.delete(room);
      throw error;
    }
  }
}

export const catalogue = new Catalogue();
