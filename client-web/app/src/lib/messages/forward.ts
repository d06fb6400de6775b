/** Forwards a message, as a quotation with the name of its author and a link to it, below an optional comment. */
import { mentionsOf, withMentions, withNames, type Body, type Id, type ListedRoom } from "@rookery/sdk";
import { withoutHint } from "../../polls/hint.js";
import { groupsIn, userGroups } from "../../team/groups.js";
import { unreachedNotes } from "../../team/wording.js";
import { words as attentionTexts } from "../../texts/attention.js";
import { fileTexts as words } from "../../texts/files.js";
import { forwardTexts } from "../../texts/forward.js";
import { attachments } from "../files/attachments.svelte.js";
import { chat } from "../chat.svelte.js";
import { isolated } from "../markup/direction.js";
import { isInOpenCode } from "../markup/markup.js";
import { roomHref } from "../navigation/route.svelte.js";
import { RoomPeople } from "../people/people.js";
import { roomLinks } from "../rooms/roomlinks.svelte.js";
import { t } from "../settings/language.svelte.js";
import type { MessageLine } from "../timeline/lines.js";
import { hasLinks } from "./unfurls.js";

/** The text of the new message. The link does not name the source's room, which may be private. */
export function forwardedText({ seq, from: author, text: written, sent }: MessageLine, from: Id, comment = ""): string {
  const text = withoutHint(written, sent);
  const link = chat.room(from)?.durability === "ephemeral" ? "" : ` · [${forwardTexts.original}](${location.origin}${location.pathname}${roomHref(from, seq)})`;
  const quotation = `**${chat.author(author)}**${link}${text && `\n${text.replace(/^/gm, "> ")}`}`;
  return comment ? `${comment}${isInOpenCode(comment) ? "\n```" : ""}\n\n${quotation}` : quotation;
}

/** What to tell the user. `unnotified`: sentences about whom the comment names without notifying them. */
export interface Forwarded {
  notice: string;
  unnotified: string[];
}

/** Only the comment mentions anybody. */
async function compose(line: MessageLine, from: Id, to: ListedRoom, comment: string): Promise<{ body: Body; unnotified: string[] }> {
  if (comment.includes("@")) await userGroups.loadOrKeep();
  const people = new RoomPeople(() => to);
  const { users, room } = people.namedIn(comment);
  const named = withMentions(forwardedText(line, from, comment), { users, room: room && people.mayCallAll });
  const reach = groupsIn(comment).length ? await people.resolveGroups(comment) : { groups: [], present: [], absent: [] };
  const body = await people.withGroups(named, comment, reach);
  const mentions = mentionsOf({ kind: "message", body });
  const unnotified = unreachedNotes(reach, reach.present.filter(({ id }) => !mentions.room && !mentions.users.includes(id)));
  if (room && !mentions.room && to.visibility !== "direct") unnotified.push(attentionTexts.notEverybody.forbidden);
  // A preview of the link to the source would repeat the quotation.
  const previews = !hasLinks(`${comment} ${line.text}`) && { previews: false };
  return { body: withNames({ ...body, ...roomLinks.fieldFor(comment), ...previews }, people.unknownIn(comment)), unnotified };
}

/** Sentences about the users whom a comment names and who are not in the room. The message is queued before this asks the server. */
async function outsiderNotes(to: ListedRoom, comment: string): Promise<string[]> {
  if (chat.rookery.connection.state !== "ready") return [];
  const outsiders = await new RoomPeople(() => to).outsidersIn(comment).catch(() => []);
  return outsiders.map(({ display_name }) => t.notInRoom(isolated(display_name)));
}

/** Files and user groups need a connection. */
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
  for (const file of files) copies.push(new File([await rookery.files.read({ room: from, seq }, file, { signal })], file.name, { type: file.type }));
  rookery.files.send(to.id, copies, body);
  return { notice: words.forwarding(chat.title(to)), unnotified: [...unnotified, ...(await outsiderNotes(to, comment))] };
}

/** The room does not accept the message's files. The error's message is for the user. */
export class Unforwardable extends Error {}
