/** Forwards a message, as a quotation with the name of its author. */
import type { Id, ListedRoom } from "@rookery/sdk";
import { fileTexts as words } from "../../texts/files.js";
import { attachments } from "../files/attachments.svelte.js";
import { chat } from "../chat.svelte.js";
import { t } from "../settings/language.svelte.js";
import type { MessageLine } from "../timeline/lines.js";

/** Returns what to tell the user. Files need a connection. */
export async function forward({ seq, from: author, text: quoted, files }: MessageLine, from: Id, to: ListedRoom, signal: AbortSignal): Promise<string> {
  const { rookery } = chat;
  const text = `**${chat.author(author)}**${quoted && `\n${quoted.replace(/^/gm, "> ")}`}`;
  // The server can share only files that it can read, and only with rooms in which it may read them.
  if (!files.length || !(files.some((file) => file.encrypted) || (await rookery.isEncrypted(to.id)))) {
    const shared = await Promise.all(files.map(({ id }) => rookery.rest.shareFile(to.id, { room: from, seq, file: id })));
    rookery.send(to.id, { text, ...(shared.length && { files: shared }) });
    return t.forwarded(chat.title(to));
  }
  const { complaints } = await attachments.check(to.id, files, () => []);
  if (complaints.length) return complaints.join(" ");
  const copies: File[] = [];
  for (const file of files) copies.push(new File([await rookery.files.read({ room: from, seq }, file, { signal })], file.name, { type: file.type }));
  rookery.files.send(to.id, copies, text);
  return words.forwarding(chat.title(to));
}
