/** The hits of a search, as their messages are now. */
import type { Entry, FoundMessage } from "@rookery/sdk";
import { contentOf, excerpt } from "../../encryption/search/matching.js";
import { wordsOf } from "../../encryption/search/words.js";
import { excerptWithoutHint } from "../../polls/found.js";
import { VOTING_HINTS } from "../../texts/newpoll.js";
import { messages } from "../state/messages.js";
import { isBlocked, isErased } from "../state/people.svelte.js";

/** Leaves out the messages that are gone since `mark`, a value of `messages.mark`. An edited one stays, with its new text. */
export function presentHits(hits: readonly FoundMessage[], mark: number): FoundMessage[] {
  return hits.flatMap((hit) => {
    const entry = messages.changedSince(mark, hit.room, hit.seq);
    if (entry === null || entry?.masked || isErased(hit.from) || isBlocked(hit.from)) return [];
    const present = entry && !entry.sealed && (entry.edited_at || hit.edited) ? withContent(hit, entry) : hit;
    return { ...present, text: excerptWithoutHint(present.text, VOTING_HINTS) };
  });
}

/** Marks the same words as before. */
function withContent(hit: FoundMessage, entry: Entry): FoundMessage {
  const marked = [...hit.text, ...hit.files.flat()].filter((part) => part.hit);
  const terms = marked
    .map(({ text }) => ({ words: wordsOf(text).map(({ folded }) => folded), isPrefix: false }))
    .filter(({ words }) => words.length);
  const { text, files } = contentOf(entry);
  return { ...hit, edited: !!entry.edited_at, text: excerpt(text, terms), files: files.map((name) => excerpt(name, terms)) };
}
