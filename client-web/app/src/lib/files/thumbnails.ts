/** Keeps the small pictures that were seen last, so that they are there without a connection. Signing out deletes them. */
import type { FilePlace, Id, Seq } from "@rookery/sdk";
import { THUMBNAILS } from "../storage/cache.js";
import { openCache } from "../storage/storage.js";

/** Some 6 MB. */
const MOST = 300;

const open = (): Promise<Cache | undefined> => openCache(THUMBNAILS);
const folder = (room: Id, seq: Seq): string => `/thumbnails/${room}/${seq}/`;
const key = ({ room, seq, file }: FilePlace): string => folder(room, seq) + file;

/** Keeps the picture at an address, which the browser has just loaded. */
export async function keepThumbnail(place: FilePlace, url: string): Promise<void> {
  const cache = await open();
  if (!cache || (await cache.match(key(place)))) return;
  const answer = await fetch(url, { cache: "force-cache" });
  if (!answer.ok) return;
  await cache.put(key(place), answer);
  const all = await cache.keys();
  for (const old of all.slice(0, Math.max(0, all.length - MOST))) await cache.delete(old);
}

/** The address of a picture that was kept; null without one. Whoever uses it revokes it. */
export async function keptThumbnail(place: FilePlace): Promise<string | null> {
  const kept = await (await open())?.match(key(place));
  return kept ? URL.createObjectURL(await kept.blob()) : null;
}

/** Deletes the pictures of messages. */
export async function dropThumbnails(room: Id, seqs: readonly Seq[]): Promise<void> {
  const cache = await open();
  const isGone = ({ url }: Request) => seqs.some((seq) => new URL(url).pathname.startsWith(folder(room, seq)));
  for (const request of (await cache?.keys()) ?? []) if (isGone(request)) await cache!.delete(request);
}
