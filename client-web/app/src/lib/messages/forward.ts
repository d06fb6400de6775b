/** Forwards a message, as a quotation with the name of its author and a link to it, below an optional comment. */
import { withMentions, withNames, type Body, type Id, type ListedRoom } from "@rookery/sdk";
import { withoutHint } from "../../polls/hint.js";
import { unnotifiedBy } from "../../team/expansion.js";
import { groupNamesIn } from "../../team/groups.js";
import { words as attentionTexts } from "../../texts/attention.js";
import { fileTexts as words } from "../../texts/files.js";
import { forwardTexts } from "../../texts/forward.js";
import { attachments } from "../files/attachments.svelte.js";
import { chat } from "../chat.svelte.js";
import { isolated } from "../markup/direction.js";
import { isInOpenCode } from "../markup/markup.js";
import { roomHref } from "../navigation/route.svelte.js";
import { RoomPeople, withReach, type GroupReach } from "../people/people.js";
import { roomLinks } from "../rooms/roomlinks.svelte.js";
import { t } from "../settings/language.svelte.js";
import type { MessageLine } from "../timeline/lines.js";
import { hasLinks } from "./unfurls.js";

/** The text of the new message. The link does not name the source's room, which may be private. */
export function forwardedText({ seq, from: author, text: written, sent }: MessageLine, from: Id, comment = ""): string {
  const text = withoutHint(written, sent);
  const link =
    chat.room(from)?.durability === "ephemeral"
      ? ""
      : ` · [${forwardTexts.original}](${location.origin}${location.pathname}${roomHref(from, seq)})`;
  const quotation = `**${chat.author(author)}**${link}${text && `\n${text.replace(/^/gm, "> ")}`}`;
  return comment ? `${comment}${isInOpenCode(comment) ? "\n```" : ""}\n\n${quotation}` : quotation;
}

/** What to tell the user. `unnotified`: sentences about whom the comment names without notifying them. */
export interface Forwarded {
  notice: string;
  unnotified: string[];
}

/** Looks the groups of a comment up now, so that the dialog can say whom they miss. Null if that is left to the outbox. */
async function tryResolveGroups(people: RoomPeople, comment: string): Promise<GroupReach | null> {
  if (!groupNamesIn(comment).length || chat.rookery.connection.state !== "ready") return null;
  try {
    const reach = await people.resolveGroups(comment);
    // Those who are named come first within the limit.
    if (reach.groups.length) await people.resolve(comment);
    return reach;
  } catch {
    return null;
  }
}

/** Only the comment mentions anybody. */
async function compose(line: MessageLine, from: Id, to: ListedRoom, comment: string): Promise<{ body: Body; unnotified: string[] }> {
  const people = new RoomPeople(() => to);
  const reach = await tryResolveGroups(people, comment);
  const { users, room } = people.namedDirectlyIn(comment);
  const named = withMentions(forwardedText(line, from, comment), { users, room: room && people.mayCallAll });
  const body = reach ? withNames(withReach(named, reach), people.unknownIn(comment)) : people.withLookups(named, comment);
  const unnotified = reach ? unnotifiedBy(body, reach) : [];
  if (room && !people.mayCallAll && to.visibility !== "direct") unnotified.push(attentionTexts.notEverybody.forbidden);
  // A preview of the link to the source would repeat the quotation.
  const previews = !hasLinks(`${comment} ${line.text}`) && { previews: false };
  return { body: { ...body, ...roomLinks.fieldFor(comment), ...previews }, unnotified };
}

/** Sentences about the users whom a comment names and who are not in the room. The message is queued before this asks the server. */
async function outsiderNotes(to: ListedRoom, comment: string): Promise<string[]> {
  if (chat.rookery.connection.state !== "ready") return [];
  const outsiders = await new RoomPeople(() => to).outsidersIn(comment).catch(() => []);
  return outsiders.map(({ display_name }) => t.notInRoom(isolated(display_name)));
}

/** Files need a connection. */
export async function forward(line: MessageLine, from: Id, to: ListedRoom, comment: string, signal: AbortSignal): Promise<Forwarded> {
  const { rookery } = chat;
  const { seq, files } = line;
  const { body, unnotified } = await compose(line, from, to, comment);
  // The server can share only files that it can read, and only with rooms in which it may read them.
  if (!files.length || !(files.some((file) => file.encrypted) || (await rookery.isEncrypted(to.id)))) {
    const shared = await Promise.all(files.map(({ id }) => rookery.rest.shareFile(to.id, { room: from, seq, file: id })));
    rookery.send(to.id, { ...body, ...(shared.length && { files: shared }) });
    return { notice: t.forwarded(chat.title(to)), unnotified: [...unnotified, ...(await outsiderNotes(to, comment))] };
  }
  const { complaints } = await attachments.check(to.id, files, () => []);
  if (complaints.length) throw new Unforwardable(complaints.join(" "));
  const copies: File[] = [];
  for (const file of files)
    copies.push(new File([await rookery.files.read({ room: from, seq }, file, { signal })], file.name, { type: file.type }));
  rookery.files.send(to.id, copies, body);
  return { notice: words.forwarding(chat.title(to)), unnotified: [...unnotified, ...(await outsiderNotes(to, comment))] };
}

/** The room does not accept the message's files. The error's message is for the user. */
export class Unforwardable extends Error {}
