/** The command `/remind`, and the times of other commands. It is loaded when it is used. */
import { Misuse } from "../lib/commands/builtin.js";
import { remindTexts } from "../texts/remind.js";
import { views } from "../views/views.svelte.js";
import { setNote } from "./reminders.js";
import { readReminder } from "./typed.js";
import { whyNotCreated } from "./wording.js";

export { readEnd } from "./typed.js";

export async function remind(text: string): Promise<void> {
  if (/^liste?$/i.test(text)) return views.open("later");
  const typed = readReminder(text, Date.now());
  if (typeof typed === "string")
    throw new Misuse([remindTexts.mistakes[typed], ...(typed === "noTime" || typed === "noNote" ? [remindTexts.examples] : [])].join("\n"));
  await setNote(typed.note, typed.at, typed.every).catch((error: unknown) => {
    throw new Misuse(whyNotCreated(error));
  });
}
