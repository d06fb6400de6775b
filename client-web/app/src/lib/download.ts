/** Saves a file of a message. */
import type { FileInfo, FilePlace } from "@rookery/sdk";
import { chat } from "./chat.svelte.js";
import { otherNameOf } from "./files.js";
import { t } from "./language.svelte.js";
import { steadyNow } from "./steady.js";

/** The second half of a double click must not confirm a warning. */
const READING_MS = 1_000;
/** The last file whose real name the user was told, and when. */
let warning = { file: "", at: 0 };

export async function download(place: Omit<FilePlace, "file">, { id, name }: FileInfo): Promise<void> {
  try {
    const found = await chat.rookery.files.link({ ...place, file: id });
    if (!found) return chat.tell(t.fileGone);
    const realName = otherNameOf(name, found.url);
    if (realName && warning.file !== id) warning = { file: id, at: steadyNow() };
    if (realName && steadyNow() - warning.at < READING_MS) return chat.tell(t.hasOtherName(realName));
    const link = document.createElement("a");
    link.href = `${found.url}?download`;
    link.download = name;
    // An answer that is no file must not take the place of this page.
    if (new URL(found.url).origin !== location.origin) link.target = "_blank";
    link.click();
  } catch (error) {
    chat.tellError(error);
  }
}
