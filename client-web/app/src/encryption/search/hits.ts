/** Finds a query's messages in the index, and merges them with those of the server. */
import type { FoundMessage, Id } from "@rookery/sdk";
import type { DeviceIndex } from "./deviceindex.js";
import { excerpt, needleOf, relevance } from "./matching.js";
import type { ResolvedQuery } from "./names.js";
import type { IndexedMessage, Version } from "./roomindex.js";

/** The newest hits among which the best are chosen. */
export const BEST_OF = 200;

/** The first hits of a search, the newest first. */
export interface Hits {
  found: readonly FoundMessage[];
  hasMore: boolean;
}

export function findMessages(index: Pick<DeviceIndex, "room">, query: ResolvedQuery, me: Id, limit: number): Hits {
  const fits = matcher(query, me);
  const hits = query.rooms
    .flatMap(({ id: room }) => {
      const indexed = index.room(room);
      return (indexed?.messages ?? []).flatMap((message) => {
        const version = indexed!.versionOf(message);
        return version && fits(message, version) ? { room, message, version } : [];
      });
    })
    .sort((one, other) => other.message.at - one.message.at || other.message.seq - one.message.seq);
  const found = hits.slice(0, limit).map(({ room, message: { seq, at, from, thread }, version }): FoundMessage => ({
    room,
    seq,
    at,
    from,
    ...(thread && { thread }),
    ...(version.seq !== seq && { edited: true }),
    text: excerpt(version.text, query.terms),
    files: version.files.map((name) => excerpt(name, query.terms)),
  }));
  return { found, hasMore: hits.length > limit };
}

function matcher(query: ResolvedQuery, me: Id): (message: IndexedMessage, version: Version) => boolean {
  const { since = 0, until = Infinity, from: authors, notFrom, mentionsMe, hasFile, hasLink } = query;
  const [wanted, unwanted] = [query.terms.map(needleOf), query.excluded.map(needleOf)];
  return ({ at, from, mentions }, version) =>
    at >= since &&
    at < until &&
    (!authors || authors.includes(from)) &&
    !notFrom.includes(from) &&
    (!mentionsMe || mentions.room || mentions.users.includes(me)) &&
    (hasFile === undefined || hasFile === version.files.length > 0) &&
    (hasLink === undefined || hasLink === version.hasLink) &&
    wanted.every((needle) => version.folded.includes(needle)) &&
    !unwanted.some((needle) => version.folded.includes(needle));
}

/** Ends where one of the sources has further hits, so that the next page only adds to the end of the list. */
export function newestFirst(sources: Hits[]): FoundMessage[] {
  const oldest = Math.max(...sources.map(({ found, hasMore }) => (hasMore ? (found.at(-1)?.at ?? 0) : 0)));
  return sources
    .flatMap(({ found }) => found)
    .filter(({ at }) => at >= oldest)
    .sort((one, other) => other.at - one.at);
}

/** `terms`: how many the query has. */
export function bestFirst(hits: readonly FoundMessage[], terms: number): FoundMessage[] {
  const ranked = hits.map((hit) => ({ hit, score: relevance(hit, terms) }));
  return ranked.sort((one, other) => other.score - one.score || other.hit.at - one.hit.at).map(({ hit }) => hit);
}
