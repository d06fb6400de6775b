/**
 * What messages of bots have besides their text: cards, another name and picture, and the command that they answer. Anybody can
 * write any JSON into a body, so each part is checked, and left out if it is wrong. Functions without side effects.
 */
import type { Body, Id, Millis } from "@rookery/sdk";
import { isBlank, isEmojiOnly } from "../markup/markup.js";
import { hrefOf, isMisleading } from "../markup/links.js";

/** A plain text that may be a link. */
export interface Label {
  text: string;
  href: string | null;
}

export interface Field {
  title: string;
  value: string;
  /** Whether it fits beside another one. */
  isShort: boolean;
}

/** Texts are Markdown, except labels and the titles of fields. Empty ones are not shown. */
export interface Card {
  pretext: string;
  /** `#rrggbb`. */
  colour: string | null;
  author: Label | null;
  title: Label | null;
  text: string;
  fields: Field[];
  /** `source` is on another server and must never be loaded: it names a copy on this one. */
  picture: (Label & { source: string }) | null;
  buttons: Label[];
  footer: string;
  at: Millis | null;
}

/** How a bot appears in one message. `picture` is on another server, like that of a card. */
export interface Sender {
  name: string;
  emoji: string;
  picture: string;
}

/** Characters of a display name. */
const NAME_MOST = 64;
/** The first moment of the year 10000. Dates can't be formatted far beyond it. */
const LATEST = 253_402_300_800_000;

export const objectOf = (value: unknown): Body =>
  typeof value === "object" && value !== null && !Array.isArray(value) ? (value as Body) : {};
export const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
export const wordsOf = (value: unknown): string => (typeof value === "string" && !isBlank(value) ? value : "");
export const timeOf = (value: unknown): Millis | null => (typeof value === "number" && value > 0 && value < LATEST ? value : null);

/** What an address opens, by the rules for links in messages; null if it is none. */
export function linkOf(value: unknown): string | null {
  const href = hrefOf([...wordsOf(value).trim().replaceAll(" ", "%20")]);
  return href && hostOf(href) ? href : null;
}

/** The host of an address, or the receiver of a mail; empty if the browser can't read it. */
export function hostOf(href: string): string {
  try {
    const { host, pathname } = new URL(href);
    return host || pathname;
  } catch {
    return "";
  }
}

/** A text that names another address than its link opens is followed by the real host. */
function labelOf(value: unknown): Label | null {
  const { text: given, url } = objectOf(value);
  const [text, href] = [wordsOf(given), linkOf(url)];
  if (!href) return text ? { text, href } : null;
  return { text: !text ? hostOf(href) : isMisleading(text, href) ? `${text} (${hostOf(href)})` : text, href };
}

function fieldOf(value: unknown): Field[] {
  const given = objectOf(value);
  const field = { title: wordsOf(given["title"]), value: wordsOf(given["value"]), isShort: given["short"] === true };
  return field.title || field.value ? [field] : [];
}

function cardOf(value: unknown): Card {
  const { pretext, colour, author, title, text, fields, picture, buttons, footer, at } = objectOf(value);
  const described = labelOf(picture);
  return {
    pretext: wordsOf(pretext),
    colour: typeof colour === "string" && /^#[0-9a-f]{6}$/i.test(colour) ? colour : null,
    author: labelOf(author),
    title: labelOf(title),
    text: wordsOf(text),
    fields: listOf(fields).flatMap(fieldOf),
    picture: described?.href ? { ...described, source: wordsOf(objectOf(picture)["url"]) } : null,
    buttons: listOf(buttons)
      .flatMap((one) => labelOf(one) ?? [])
      .filter(({ href }) => href),
    footer: wordsOf(footer),
    at: timeOf(at),
  };
}

/** Whether a card has anything but the text above it. */
export const hasFrame = (card: Card): boolean =>
  !!(card.author || card.title || card.text || card.fields.length || card.picture || card.buttons.length || card.footer || card.at);

/** The cards of a body. If there are some, they and `leadOf` are shown instead of its text. */
export const cardsOf = (body: Body): Card[] =>
  listOf(body["cards"])
    .map(cardOf)
    .filter((card) => card.pretext || hasFrame(card));

export const leadOf = (body: Body): string => wordsOf(body["lead"]);

export function senderOf(body: Body | undefined): Sender {
  const { name, emoji, picture } = objectOf(body?.["sender"]);
  return {
    // Without line breaks, and without the characters that would turn the badge behind it around.
    name: [
      ...wordsOf(name)
        .replace(/[\p{Cc}\p{Bidi_Control}\s]+/gu, " ")
        .trim(),
    ]
      .slice(0, NAME_MOST)
      .join(""),
    emoji: isEmojiOnly(wordsOf(emoji)) ? wordsOf(emoji) : "",
    picture: wordsOf(picture),
  };
}

/** The command that a message answers, and who has used it. */
export function commandOf(body: Body | undefined): { name: string; user: Id } | null {
  const { name, user } = objectOf(body?.["command"]);
  return typeof name === "string" && /^[\w-]{1,32}$/.test(name) && typeof user === "string" && /^[0-9a-f]{32}$/.test(user)
    ? { name, user }
    : null;
}

/** Messages of one account share a heading only if this is the same. */
export const appearanceOf = (body: Body | undefined): string => (body?.["sender"] ? Object.values(senderOf(body)).join("\n").trim() : "");

/** The addresses of all pictures on other servers that a bot's message shows. */
export const foreignPictures = (sender: Sender, cards: readonly Card[]): string[] =>
  [sender.picture, ...cards.map(({ picture }) => picture?.source ?? "")].filter(Boolean);
