/** A message in one line, for lists, quotations and notifications. */
import { filesOf, textOf, type Body, type Entry, type FileInfo } from "@rookery/sdk";
import { withoutHint } from "../../polls/hint.js";
import { noticeText } from "../../texts/notices.js";
import { chat } from "../chat.svelte.js";
import { shortcodes } from "../composer/emoji.svelte.js";
import { kindOf } from "../files/files.js";
import { language, t } from "../settings/language.svelte.js";
import { plain } from "../markup/markup.js";
import { plainPreview } from "../markup/unfinished.js";
import { whyUnreadable } from "./unreadable.js";

/** What stands for files without a text: "Picture", "3 pictures", or the name of a file. */
export function nameFiles(files: readonly FileInfo[]): string {
  const [first] = files;
  if (!first) return "";
  const kinds = new Set(files.map(kindOf));
  if (kinds.size === 1 && kinds.has("picture")) return t.pictures(files.length);
  if (files.length > 1) return t.files(files.length);
  return kinds.has("video") ? t.video : first.name;
}

/** The text of a message, or what stands for its files. */
export const gist = (text: string, files: readonly FileInfo[] = [], flatten: (text: string) => string = plain): string =>
  shortcodes.replace(flatten(text)) || nameFiles(files);

/** The same for a message of a list. `sent`: the body that it was sent with. */
export const gistOfLine = ({ text, files, sent }: { text: string; files: readonly FileInfo[]; sent?: Body | undefined }): string =>
  gist(withoutHint(text, sent), files);

/** A notice of the server, in the user's language. */
export const noticeIn = (entry: Pick<Entry, "from" | "body">): string | undefined => noticeText(entry, language.code, chat.me?.name);

export function gistOf(entry: Pick<Entry, "from" | "body" | "sealed">): string {
  if (entry.sealed) return whyUnreadable(entry.sealed);
  return noticeIn(entry) ?? gist(withoutHint(textOf(entry), entry.body), filesOf(entry), plainPreview);
}
