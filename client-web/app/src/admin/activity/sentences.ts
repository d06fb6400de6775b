/** Turns entries of the activity log into sentences. Functions without side effects. */
import { midnight } from "../../lib/time/calendar.js";
import type { ActivityEntry } from "../resources.js";
import type { ActionTexts } from "../texts/actions.js";

/** A piece of a sentence. Names are set apart, so that one can't pass for the words around it. */
export interface Part {
  text: string;
  isName: boolean;
}

/** The `detail` of the operator's actions that have no other. */
const BY_OPERATOR = "by the operator";
const ID = /\b[0-9a-f]{32}\b/;

const name = (text: string): Part => ({ text, isName: true });
const plain = (text: string): Part => ({ text, isName: false });

/** Some actions have a second sentence, `ACTION:VARIANT`. */
function variantOf({ action, actor, subject, detail, user_name, room_name }: ActivityEntry): string {
  if (action === "account.renamed") return detail ? "name" : "";
  if (action === "account.suspended") return detail && (!actor || actor === subject) ? "reason" : "";
  if (action.startsWith("invite.")) return room_name ? "room" : detail.includes("@") ? "mail" : "";
  // Of all integrations, only outgoing webhooks have no bot.
  if (action.startsWith("integration.")) return detail && !user_name ? "room" : "";
  if (action === "rooms.retained") return ID.test(subject) ? "room" : "";
  return actor === subject ? "self" : "";
}

function partOf(placeholder: string, entry: ActivityEntry, texts: ActionTexts): Part {
  const { action, actor, actor_name, address, subject, detail, user_name, room_name } = entry;
  switch (placeholder) {
    case "actor":
      return actor_name ? name(actor_name) : plain(actor ? texts.unknownActor : address ? texts.visitor : texts.operator);
    case "user":
      return user_name ? name(user_name) : plain(texts.unknownUser);
    case "other":
      return entry.other_name ? name(entry.other_name) : plain(texts.unknownUser);
    case "bot":
      return user_name ? name(user_name) : plain(texts.unnamed);
    case "room":
      return room_name ? name(room_name) : plain(room_name === "" ? texts.conversation : texts.unknownRoom);
    case "role":
      return plain(texts.roles[detail.split(" ")[0]!] ?? detail);
    case "factor":
      return plain(texts.factors[detail] ?? detail);
    case "host":
      return name(detail.replace(ID, "").trim());
    case "settings":
      return plain(
        subject
          .split(" ")
          .map((setting) => texts.settings[setting] ?? setting)
          .join(", "),
      );
    case "action":
      return name(action);
    case "subject":
      return name(subject);
    default:
      return name(detail || texts.unnamed);
  }
}

export function sentenceOf(logged: ActivityEntry, texts: ActionTexts): Part[] {
  const entry = logged.detail === BY_OPERATOR ? { ...logged, detail: "" } : logged;
  const template = texts.actions[`${entry.action}:${variantOf(entry)}`] ?? texts.actions[entry.action] ?? texts.unknownAction;
  return template
    .split(/\{(\w+)\}/)
    .map((piece, at) => (at % 2 ? partOf(piece, entry, texts) : plain(piece)))
    .filter(({ text }) => text);
}

/** The times of a day such as `2026-12-24` in this time zone. No limits for an empty text. */
export function spanOf(day: string): { since?: number; until?: number } {
  const noon = new Date(`${day}T12:00`).getTime();
  // The server takes no times before 1970, which a date field passes while its year is typed.
  return noon > 0 ? { since: Math.max(0, midnight(noon)), until: midnight(noon, 1) } : {};
}
