/** Saves a file of a message. */
import type { FileInfo, FilePlace } from "@rookery/sdk";
import { chat } from "./chat.svelte.js";
import { t } from "./language.svelte.js";

export async function download(place: Omit<FilePlace, "file">, { id, name }: FileInfo): Promise<void> {
  try {
    const found = await chat.rookery.files.link({ ...place, file: id });
    if (!found) return chat.tell(t.fileGone);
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
