/** Filters in the user's language: "In engineering" for `in:"engineering"`. */
import { searchTexts as words } from "../../texts/search.js";
import { chat } from "../chat.svelte.js";
import { isolated } from "../markup/direction.js";
import { formatTime, t } from "../settings/language.svelte.js";

/** `filter`: a complete one, without a minus. */
export function worded(filter: string): string {
  const [, name = "", value = ""] = /^(\w+):"?(.*?)"?$/s.exec(filter) ?? [];
  if (name === "in") return words.chosen.in(isolated(roomName(value)));
  if (name === "from")
    return value === "me" || value === `@${chat.me?.name}` ? words.fromMe : words.chosen.from(isolated(personName(value)));
  if (name !== "before" && name !== "after" && name !== "on") return filter;
  return words.chosen[name](formatTime(new Date(`${value}T12:00`).getTime(), { dateStyle: "medium" }));
}

function roomName(value: string): string {
  const room = chat.rooms.find(({ id, peer }) => id === value || (peer && `@${peer.name}` === value));
  return room ? chat.title(room) : /^[0-9a-f]{32}$/.test(value) ? t.aRoom : value;
}

const personName = (value: string): string => [...chat.profiles.values()].find(({ name }) => `@${name}` === value)?.display_name ?? value;
