/** Link previews: which messages may have some, and what the server says of them. Functions without side effects. */
import type { Body, FileInfo, Id, Millis, Seq } from "@rookery/sdk";
import { hostOf, linkOf, listOf, objectOf, timeOf, wordsOf } from "./cards.js";
import { conventionsFor } from "./conventions.js";

export type Unfurl =
  /** `picture`: a path on this host, with the prefix of the server; or empty. Texts are plain. */
  | { type: "page"; url: string; host: string; title: string; text: string; site: string; picture: string }
  | { type: "message"; url: string; room: Id; roomName: string; seq: Seq; from: Id; at: Millis; text: string };

/** What the server has for one message. */
export interface Unfurled {
  previews: Unfurl[];
  /** Paths of copies on this server, by the addresses of the pictures that a bot has named. */
  pictures: ReadonlyMap<string, string>;
}

export const NOTHING: Unfurled = { previews: [], pictures: new Map() };

const ID = /^[0-9a-f]{32}$/;

export const hasLinks = (text: string): boolean => /https?:\/\/|www\./i.test(text);
export const hidesPreviews = (body: Body): boolean => body["previews"] === false;

/** Leaves out the preview of a message that the text quotes right below its link, as a forward does. */
export const unquoted = (previews: readonly Unfurl[], text: string): Unfurl[] =>
  previews.filter((one) => one.type !== "message" || !text.includes(`/${one.room}/${one.seq})\n>`));

/** The body of an edit. It replaces the whole body, so it repeats the files, that the previews are hidden, a product's own data, and the conventions. */
export const editOf = (text: string, files: readonly FileInfo[], isHidden: boolean, data?: unknown, conventions?: Body): Body => ({
  text,
  ...(files.length && { files }),
  ...(isHidden && { previews: false }),
  ...(data !== undefined && { data }),
  ...conventionsFor(text, conventions),
});

/** Empty unless it is a path on this server: `//host` and `/\host` lead elsewhere. */
const pathOf = (value: unknown): string => (typeof value === "string" && /^\/(?!\/)[\w/.~%?=&-]+$/.test(value) ? value : "");

function unfurlOf(value: unknown): Unfurl[] {
  const { type, url: given, title, text, site, picture, room, room_name, seq, from, at } = objectOf(value);
  const [url, time] = [linkOf(given), timeOf(at)];
  if (!url) return [];
  if (type === "page") {
    const host = hostOf(url);
    return [
      {
        type,
        url,
        host,
        title: wordsOf(title) || host,
        text: wordsOf(text),
        site: wordsOf(site),
        picture: pathOf(objectOf(picture)["url"]),
      },
    ];
  }
  const isMessage =
    type === "message" && typeof room === "string" && ID.test(room) && typeof from === "string" && ID.test(from) && typeof seq === "number";
  return isMessage && time ? [{ type, url, room, roomName: wordsOf(room_name), seq, from, at: time, text: wordsOf(text) }] : [];
}

/** Reads an item of the server's answer. Previews of kinds that this version does not know are left out. */
export function unfurledOf(item: unknown): Unfurled {
  const { previews, pictures } = objectOf(item);
  const copies = Object.entries(objectOf(pictures)).filter((pair): pair is [string, string] => !!pathOf(pair[1]));
  return { previews: listOf(previews).flatMap(unfurlOf), pictures: new Map(copies) };
}
