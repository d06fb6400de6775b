/** What is offered for the filter of a search that is being typed: people, rooms, days or words. */
import type { ListedRoom, Profile } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { loadNamed } from "../rooms/older.svelte.js";
import { dayOf, FIXED_VALUES, type OpenFilter } from "./filters.js";
import { fold } from "./fold.js";
import { t } from "../settings/language.svelte.js";
import { hasUserName } from "../people/profiles.js";
import { searchIn } from "./search.svelte.js";

export interface FilterChoice {
  /** The filter as it is put into the query, with a space behind it. */
  text: string;
  label: string;
  more?: string;
  person?: Profile;
  room?: ListedRoom;
}

const MOST = 8;
/** After the last key, before the server is asked for people or rooms. */
const PAUSE_MS = 150;

/** The list changes when a key is pressed. What the server knows besides is added at its end, so nothing moves under the hand. */
export class FilterChoices {
  all = $state.raw<readonly FilterChoice[]>([]);
  /** The one that Enter takes. */
  at = $state(0);
  /** Whether the server may still add some. */
  isAsking = $state(false);

  /** Returns what ends the offer. `mayAsk`: the server may receive the name, with the words that follow it. */
  offer(filter: OpenFilter | null, mayAsk: boolean): () => void {
    const asks = mayAsk && !!filter && (filter.name === "from" ? !chat.isRestricted : filter.name === "in" && chat.hasMoreRooms);
    [this.all, this.at, this.isAsking] = [filter ? known(filter).slice(0, MOST) : [], 0, asks];
    if (!asks) return () => {};
    let isCurrent = true;
    const pause = setTimeout(async () => {
      const found = await requested(filter).catch(() => []);
      if (!isCurrent) return;
      const others = found.filter(({ text }) => !this.all.some((one) => one.text === text));
      [this.all, this.isAsking] = [[...this.all, ...others].slice(0, MOST), false];
    }, PAUSE_MS);
    return () => {
      isCurrent = false;
      clearTimeout(pause);
    };
  }

  /** Whether there may be others. */
  get isCut(): boolean {
    return this.all.length === MOST;
  }

  move(by: number): void {
    this.at = (this.at + by + this.all.length) % this.all.length;
  }
}

const author = (person: Profile): FilterChoice => ({
  text: `from:@${person.name} `,
  label: person.display_name,
  more: `@${person.name}`,
  person,
});

async function requested(filter: OpenFilter): Promise<FilterChoice[]> {
  if (filter.name === "from") return (await chat.rookery.rest.findUsers(filter.value.replace(/^@/, ""), MOST)).items.map(author);
  await loadNamed(filter.value);
  return known(filter);
}

function known({ name, value }: OpenFilter): FilterChoice[] {
  const wanted = fold(value.replace(/^[@#]/, ""));
  /** Those that have the text, first where it is all of a name, then where it begins one. */
  const fitting = (choices: FilterChoice[], namesOf: (choice: FilterChoice) => string[]) => {
    const rank = (text: string) => (text === wanted ? 0 : text.startsWith(wanted) ? 1 : text.includes(wanted) ? 2 : 3);
    const ranked = choices.map((choice) => ({ choice, rank: Math.min(...namesOf(choice).map((text) => rank(fold(text)))) }));
    return ranked
      .filter((one) => one.rank < 3)
      .sort((one, other) => one.rank - other.rank)
      .map((one) => one.choice);
  };
  if (name === "from") {
    const people = new Map<string, Profile>(chat.profiles);
    if (chat.me) people.set(chat.me.id, chat.me);
    const choices = [...people.values()]
      .filter((person) => person.name && hasUserName(person) && !person.disabled)
      .map(author)
      .sort((one, other) => one.label.localeCompare(other.label));
    return fitting(choices, ({ label, person }) => [label, person!.name, ...(person!.id === chat.me?.id ? ["me"] : [])]);
  }
  if (name === "in") {
    const rooms = chat.rooms.filter((room) => room.role && room.durability === "durable" && (room.peer || !value.startsWith("@")));
    return fitting(
      rooms.map((room) => ({ text: searchIn(room), label: chat.title(room), room })),
      ({ label, room }) => [label, room!.peer?.name ?? label],
    );
  }
  const [today, yesterday] = [new Date(), new Date()];
  yesterday.setDate(today.getDate() - 1);
  const values = FIXED_VALUES[name]?.map((label) => ({ label, more: "" })) ?? [
    { label: dayOf(today), more: t.today },
    { label: dayOf(yesterday), more: t.yesterday },
  ];
  return values
    .filter(({ label }) => label.startsWith(wanted) && label !== wanted)
    .map((one) => ({ ...one, text: `${name}:${one.label} ` }));
}
