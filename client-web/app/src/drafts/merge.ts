/** What devices share of a draft, and how two versions become one. Functions without side effects. */
import type { Body, Id, Seq } from "@rookery/sdk";

export interface Content {
  text: string;
  reply?: { seq: Seq; from: Id } | undefined;
}

export const BLANK: Content = { text: "" };
const PARAGRAPH = "\n\n";

export const isBlank = ({ text }: Content): boolean => !text.trim();
export const isSame = (a: Content, b: Content): boolean =>
  (isBlank(a) && isBlank(b)) || (a.text === b.text && a.reply?.seq === b.reply?.seq);

/** The server does not check a draft's body, and another application may have written it. */
export function contentOf({ text, reply }: Body): Content {
  const { seq, from } = Object(reply) as Body;
  if (typeof text !== "string") return BLANK;
  return Number.isSafeInteger(seq) && typeof from === "string" ? { text, reply: { seq: seq as Seq, from } } : { text };
}

/** Both devices have changed `base`. The result has the own text, followed by the paragraphs that only the other device has written. */
export function merged(own: Content, other: Content, base: Content): Content {
  const reply = own.reply ?? other.reply;
  if (!isBlank(own) && other.text.startsWith(own.text)) return { text: other.text, reply };
  if (own.text.startsWith(other.text)) return { text: own.text, reply };
  const known = new Set([own, base].flatMap(({ text }) => text.split(PARAGRAPH)));
  const added = other.text.split(PARAGRAPH).filter((paragraph) => !known.has(paragraph));
  return { text: [...(isBlank(own) ? [] : [own.text]), ...added].join(PARAGRAPH), reply };
}
