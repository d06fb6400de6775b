/** The people, groups, rooms, emoji and commands that the word before the cursor may stand for, and which of them Enter takes. */
import type { ListedRoom, Mentions, Profile, RestRoom } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { catalogue, type Command } from "../commands/catalogue.svelte.js";
import { isMeant } from "./completion.js";
import { emojiGroups, findEmoji, likes, type Emoji } from "./emoji.svelte.js";
import { insertText } from "../formatting/textarea.js";
import { isEmbedded } from "../page/host.js";
import { NAMES_OF_EVERYBODY } from "../markup/mentions.js";
import type { RoomPeople } from "../people/people.js";
import { isActive } from "../people/profiles.js";
import { roomLinks } from "../rooms/roomlinks.svelte.js";
import { keyOf, tagOf } from "../markup/roomtags.js";
import { customEmoji } from "../../team/emoji.svelte.js";
import { isCode, spaced } from "../../team/emojinames.js";
import { userGroups, type UserGroup } from "../../team/groups.js";

/** `room`: everybody in it. `link`: a room that the message names. */
export type Suggestion =
  | { type: "emoji"; emoji: Emoji }
  | { type: "person"; person: Profile }
  | { type: "room"; name: string }
  | { type: "group"; group: UserGroup }
  | { type: "link"; room: RestRoom }
  | { type: "command"; command: Command };

/** A full list says that there may be others. */
export const MOST = 8;
/** User groups leave the other places to people. */
const MOST_GROUPS = 4;
/** The longest time for which Enter waits for a search of members. */
const SEARCH_MS = 2_000;

/** See the top of this file. */
export class Suggester {
  list = $state.raw<Suggestion[]>([]);
  /** The highlighted one; -1 while there is none. */
  chosen = $state(-1);
  /** The word that was asked for last. */
  word = "";
  /** The search of members that may still change the list. `isTaken`: the user has asked for the first suggestion meanwhile. */
  #search: { isTaken: boolean } | null = null;

  constructor(
    private readonly room: () => ListedRoom,
    private readonly people: RoomPeople,
    private readonly complete: (suggestion: Suggestion) => void,
  ) {}

  /**
   * `only`: an edit mentions nobody who was not mentioned before, and a command such as `/invite` takes anybody on the server. A whole
   * `:name:` is completed at once.
   */
  async suggest(word: string, only: Mentions | "anybody" | undefined): Promise<void> {
    this.word = word;
    this.#search = null;
    // The element has no commands, and no other rooms.
    if (!word || (isEmbedded && /^[/#]/.test(word))) return this.close();
    if (word.startsWith("/")) return this.#suggestCommands(word);
    if (word.startsWith("#")) return this.#suggestRooms(word);
    // Enter must not take somebody who was found for an earlier word while the server is asked.
    if (only === "anybody") this.list = [];
    const found = await (word.startsWith(":")
      ? findEmojis(word)
      : only === "anybody"
        ? findAnybody(word.slice(1))
        : this.#findPeople(word.slice(1), only));
    // Something else may have been written meanwhile.
    if (this.word !== word) return;
    const isWhole = word.endsWith(":");
    const exact = isWhole
      ? found.find((one) => one.type === "emoji" && !isCode(one.emoji.emoji) && one.emoji.codes.includes(word.slice(1, -1)))
      : undefined;
    if (exact) return this.complete(exact);
    this.list = isWhole ? [] : found;
    this.chosen = found[0]?.type === "emoji" && !isMeant(word, found[0].emoji) ? -1 : 0;
    if (/^@./.test(word) && !only && this.people.hasMore) await this.#searchPeople(word);
  }

  close(): void {
    this.word = "";
    this.#search = null;
    this.list = [];
  }

  /** Returns whether the key was for the list. */
  onkeydown({ key, shiftKey }: KeyboardEvent): boolean {
    const { list, chosen } = this;
    if (!list.length) return false;
    if (key === "ArrowDown") this.chosen = (chosen + 1) % list.length;
    else if (key === "ArrowUp") this.chosen = chosen > 0 ? chosen - 1 : list.length - 1;
    else if (key === "Escape") this.close();
    else if (key === "Enter" && this.#isWhole(list[chosen])) return false;
    else if (key === "Tab" || (key === "Enter" && !shiftKey && chosen >= 0)) this.#take();
    else return false;
    return true;
  }

  /** "@ann" must not become a loaded "@anna" while the server looks for Ann. */
  #take(): void {
    const one = this.list[Math.max(0, this.chosen)]!;
    const name = one.type === "person" ? one.person.name : one.type === "group" ? one.group.name : one.type === "room" && one.name;
    if (this.#search && this.chosen === 0 && name !== this.word.slice(1).toLowerCase()) this.#search.isTaken = true;
    else this.complete(one);
  }

  /** Adds the members whom the server finds, unless the user has begun to choose. */
  async #searchPeople(word: string): Promise<void> {
    const search = (this.#search = { isTaken: false });
    const found = this.people.search(word.slice(1)).catch(() => {});
    await Promise.race([found, new Promise((resolve) => setTimeout(resolve, SEARCH_MS))]);
    if (this.#search !== search) return;
    this.#search = null;
    if (!search.isTaken) await found;
    const list = await this.#findPeople(word.slice(1), undefined);
    if (this.word !== word || this.chosen > 0) return;
    this.list = list;
    if (search.isTaken && list[0]) this.complete(list[0]);
  }

  /** Enter runs a command whose name is complete, and sends a message that ends with a room's whole name. */
  #isWhole(suggestion: Suggestion | undefined): boolean {
    if (suggestion?.type === "link") return keyOf(suggestion.room.name ?? "") === keyOf(this.word);
    return suggestion?.type === "command" && `/${suggestion.command.name}` === this.word.toLowerCase();
  }

  /** The known ones at once; the room's own may follow. The highlighted one stays highlighted. */
  async #suggestCommands(word: string): Promise<void> {
    const name = word.slice(1).toLowerCase();
    const show = (kept?: Suggestion) => {
      const found = catalogue
        .of(this.room())
        .filter((one) => one.name.startsWith(name))
        .sort((a, b) => Number(b.name === name) - Number(a.name === name));
      this.list = found.map((command) => ({ type: "command", command }));
      this.chosen = Math.max(
        0,
        found.findIndex((one) => kept?.type === "command" && one.name === kept.command.name),
      );
    };
    show();
    await catalogue.load(this.room()).catch(() => {});
    if (this.word === word) show(this.chosen > 0 ? this.list[this.chosen] : undefined);
  }

  /** The user's own at once. Older and public ones follow below them, unless the server must not learn what is written here. */
  async #suggestRooms(word: string): Promise<void> {
    const name = word.slice(1);
    const show = (rooms: RestRoom[]) => (this.list = rooms.slice(0, MOST).map((room) => ({ type: "link", room })));
    const own = roomLinks.ownMatching(name);
    show(own);
    // Enter sends "#12" as it is.
    const isName = /\p{L}/u.test(name);
    this.chosen = isName && own.length ? 0 : -1;
    if (!isName || own.length >= MOST || this.room().encrypted) return;
    const older = (await roomLinks.allOwnMatching(name)).filter(({ id }) => !own.some((room) => room.id === id));
    const others = chat.isRestricted ? [] : await roomLinks.publicMatching(name);
    if (this.word !== word) return;
    show([...own, ...older, ...others]);
    this.chosen = Math.max(0, this.chosen);
  }

  async #findPeople(name: string, only: Mentions | undefined): Promise<Suggestion[]> {
    const [groups] = await Promise.all([only ? [] : findGroups(name), this.people.load()]);
    const people = this.people
      .find(name, only ? Infinity : MOST - groups.length, only)
      .map((person): Suggestion => ({ type: "person", person }));
    // Enter must not turn a group's whole name into a person's longer one.
    const found = groups[0]?.group.name === name.toLowerCase() ? [...groups, ...people] : [...people, ...groups];
    const all = NAMES_OF_EVERYBODY.find((one) => one.startsWith(name.toLowerCase()));
    return all && (only ? only.room : this.people.mayCallAll) ? [...found.slice(0, MOST - 1), { type: "room", name: all }] : found;
  }
}

async function findGroups(prefix: string): Promise<(Suggestion & { type: "group" })[]> {
  const found = (await userGroups.loadOrKeep()).items.filter(({ name }) => name.startsWith(prefix.toLowerCase()));
  return found.slice(0, MOST_GROUPS).map((group) => ({ type: "group", group }));
}

async function findAnybody(prefix: string): Promise<Suggestion[]> {
  const found = prefix && !chat.isRestricted ? await chat.rookery.rest.findUsers(prefix.toLowerCase(), MOST).catch(() => null) : null;
  const others = found?.items.filter(isActive).filter(({ id }) => id !== chat.me?.id) ?? [];
  // Nothing is left to complete in a whole name, and Enter runs the command.
  return others.some(({ name }) => name === prefix.toLowerCase()) ? [] : others.map((person) => ({ type: "person", person }));
}

async function findEmojis(word: string): Promise<Suggestion[]> {
  const [standard] = await Promise.all([emojiGroups().catch(() => []), customEmoji.list.loadOrKeep()]);
  return findEmoji([customEmoji.choices, ...standard], word, MOST).map((emoji) => ({ type: "emoji", emoji }));
}

/** Puts a suggestion in place of the `word` before the cursor. */
export function insertSuggestion(area: HTMLTextAreaElement, word: string, suggestion: Suggestion, people: RoomPeople): void {
  area.setSelectionRange(area.selectionStart - word.length, area.selectionStart);
  if (suggestion.type === "emoji") {
    insertText(area, spaced(likes.toned(suggestion.emoji), ""));
    likes.used(likes.toned(suggestion.emoji));
  } else {
    const next = /^\s/.test(area.value.slice(area.selectionEnd));
    const name =
      suggestion.type === "command"
        ? `/${suggestion.command.name}`
        : suggestion.type === "link"
          ? tagOf(suggestion.room.name ?? "")
          : `@${suggestion.type === "room" ? suggestion.name : suggestion.type === "group" ? suggestion.group.name : people.mentionName(suggestion.person)}`;
    insertText(area, next ? name : `${name} `);
    if (next) area.setSelectionRange(area.selectionEnd + 1, area.selectionEnd + 1);
  }
}
