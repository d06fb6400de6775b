/** Saves a file of a message. */
import type { FileInfo, FilePlace } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { leaseDecrypted } from "./decrypted.svelte.js";
import { readReason } from "./filereasons.js";
import { otherNameOf } from "./files.js";
import { t } from "../settings/language.svelte.js";
import { steadyNow } from "../time/steady.js";

/** The second half of a double click must not confirm a warning. */
const READING_MS = 1_000;
/** The last file whose real name the user was told, and when. */
let warning = { file: "", at: 0 };
/** A browser may ask the user before it reads a decrypted file, and does not tell when it has done so. */
const SAVING_MS = 60_000;

export function download(place: Omit<FilePlace, "file">, file: FileInfo): Promise<void> {
  return (file.encrypted ? saveDecrypted : savePlain)(place, file).catch((error: unknown) => chat.tell(readReason(error)));
}

async function savePlain(place: Omit<FilePlace, "file">, { id, name }: FileInfo): Promise<void> {
  const found = await chat.rookery.files.link({ ...place, file: id });
  if (!found) return chat.tell(t.fileGone);
  const realName = otherNameOf(name, found.url);
  if (realName && warning.file !== id) warning = { file: id, at: steadyNow() };
  if (realName && steadyNow() - warning.at < READING_MS) return chat.tell(t.hasOtherName(realName));
  save(`${found.url}?download`, name);
}

async function saveDecrypted(place: Omit<FilePlace, "file">, file: FileInfo): Promise<void> {
  const { loaded, release } = leaseDecrypted({ place, file, isAwaited: true });
  save((await loaded.finally(() => setTimeout(release, SAVING_MS))).url, file.name);
}

export function save(url: string, name: string): void {
  const link = document.createElement("a");
  link.href = url;
  link.download = name;
  // An answer that is no file must not take the place of this page.
  if (new URL(url).origin !== location.origin) link.target = "_blank";
  link.click();
}
