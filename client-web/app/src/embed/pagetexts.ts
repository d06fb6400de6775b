/** Puts the page's own texts in place of the built-in ones. `docs/element-texts.json` lists their names. */
import type { Happening } from "../lib/timeline/lines.js";
import type { Texts } from "../texts/en.js";
import type { PageTexts } from "./contract.js";

type Sentence = (...values: unknown[]) => string;

const isGroup = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;

/** The name of an event's text in the group `happened`. */
export function eventName(what: Happening): string {
  switch (what.type) {
    case "membership":
      return what.change === "role" ? (what.role ?? "owner") : what.change;
    case "closed":
      return what.isArchived ? "closed" : "reopened";
    case "pin":
      return what.isPinned ? "pinned" : "unpinned";
    case "topic":
      return what.topic ? "topic" : "topicRemoved";
    default:
      return what.type;
  }
}

/** Makes a text from a template, plural forms or a function. Undefined if `own` is none of these, or fails. */
function fill(own: unknown, values: unknown[], locale: string | undefined): string | undefined {
  if (typeof own === "function") {
    try {
      return (own as Sentence)(...values)?.toString();
    } catch (error) {
      return void reportError(error);
    }
  }
  const count = values.map((value) => (Array.isArray(value) ? value.length : value)).find((value) => typeof value === "number");
  const template = isGroup(own) ? (own[new Intl.PluralRules(locale).select(count ?? NaN)] ?? own["other"]) : own;
  const written = (value: unknown): string =>
    Array.isArray(value)
      ? new Intl.ListFormat(locale).format(value)
      : typeof value === "number"
        ? value.toLocaleString(locale)
        : String(value);
  return typeof template === "string"
    ? template.replace(/\{(\d)\}/g, (place, at: string) => written(values[Number(at)] ?? place))
    : undefined;
}

/** A value with the shape of `builtIn`, which also stands in for everything that `own` lacks. */
function merge(builtIn: unknown, own: unknown, locale: string | undefined): unknown {
  if (typeof builtIn === "function") return (...values: unknown[]) => fill(own, values, locale) ?? (builtIn as Sentence)(...values);
  if (!isGroup(builtIn)) return fill(own, [], locale) ?? builtIn;
  const parts = Object.entries(builtIn).map(([name, part]) => [name, merge(part, isGroup(own) ? own[name] : undefined, locale)] as const);
  return Array.isArray(builtIn) ? parts.map(([, part]) => part) : Object.fromEntries(parts);
}

/** The text or group of texts with this name. The page gets simpler values for events than the built-in texts do. */
export function pageText(texts: PageTexts, name: string, builtIn: unknown, locale: string | undefined): unknown {
  const own = texts[name];
  if (own === undefined) return builtIn;
  if (name === "joinedTogether" || name === "leftTogether") {
    return (names: string[], others: number) =>
      fill(own, [others ? [...names, `+${others}`] : names], locale) ?? (builtIn as Sentence)(names, others);
  }
  if (name !== "happened") return merge(builtIn, own, locale);
  return ((what, from, nameOf, isNamed) => {
    const subject =
      "user" in what ? nameOf(what.user) : "name" in what ? what.name : "topic" in what ? what.topic : "reason" in what ? what.reason : "";
    return (
      fill(isGroup(own) && own[eventName(what)], [nameOf(from), subject], locale) ?? (builtIn as Sentence)(what, from, nameOf, isNamed)
    );
  }) satisfies Texts["happened"];
}
