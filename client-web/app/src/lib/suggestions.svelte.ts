/** The people and emoji that the word before the cursor may stand for, and which of them Enter takes. */
import type { Mentions, Profile } from "@rookery/sdk";
import { isMeant } from "./completion.js";
import { emojiGroups, findEmoji, type Emoji } from "./emoji.svelte.js";
import { EVERYBODY, type RoomPeople } from "./people.js";

/** `room`: everybody in it. */
export type Suggestion = { type: "emoji"; emoji: Emoji } | { type: "person"; person: Profile } | { type: "room" };

const MOST = 8;

/** See the top of this file. */
export class Suggester {
  list = $state.raw<Suggestion[]>([]);
  /** The highlighted one; -1 while there is none. */
  chosen = $state(-1);
  /** The word that was asked for last. */
  word = "";

  constructor(private readonly people: RoomPeople, private readonly complete: (suggestion: Suggestion) => void) {}

  /** `only`: an edit mentions nobody who was not mentioned before. A whole `:name:` is completed at once. */
  async suggest(word: string, only: Mentions | undefined): Promise<void> {
    this.word = word;
    if (!word) return this.close();
    const found = word.startsWith(":") ? await findEmojis(word) : await this.#findPeople(word.slice(1), only);
    // Something else may have been written meanwhile.
    if (this.word !== word) return;
    const isWhole = word.endsWith(":");
    const exact = isWhole ? found.find((one) => one.type === "emoji" && one.emoji.codes.includes(word.slice(1, -1))) : undefined;
    if (exact) return this.complete(exact);
    this.list = isWhole ? [] : found;
    this.chosen = found[0]?.type === "emoji" && !isMeant(word, found[0].emoji) ? -1 : 0;
  }

  close(): void {
    this.word = "";
    this.list = [];
  }

  /** Returns whether the key was for the list. */
  onkeydown({ key, shiftKey }: KeyboardEvent): boolean {
    const { list, chosen } = this;
    if (!list.length) return false;
    if (key === "ArrowDown") this.chosen = (chosen + 1) % list.length;
    else if (key === "ArrowUp") this.chosen = chosen > 0 ? chosen - 1 : list.length - 1;
    else if (key === "Escape") this.close();
    else if (key === "Tab" || (key === "Enter" && !shiftKey && chosen >= 0)) this.complete(list[Math.max(0, chosen)]!);
    else return false;
    return true;
  }

  async #findPeople(name: string, only: Mentions | undefined): Promise<Suggestion[]> {
    await this.people.load();
    const found = this.people.find(name, only ? Infinity : MOST).filter(({ id }) => !only || only.users.includes(id)).map((person): Suggestion => ({ type: "person", person }));
    const all = EVERYBODY.startsWith(name.toLowerCase()) && (only ? only.room : this.people.mayCallAll);
    return all ? [...found.slice(0, MOST - 1), { type: "room" }] : found;
  }
}

const findEmojis = async (word: string): Promise<Suggestion[]> =>
  findEmoji(await emojiGroups().catch(() => []), word, MOST).map((emoji) => ({ type: "emoji", emoji }));
