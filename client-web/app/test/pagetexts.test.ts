/** The page's own texts in the elements, and the list of their names. After a change of texts, `npx vitest run pagetexts -u` updates that list. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test, vi } from "vitest";
import { eventName, pageText } from "../src/embed/pagetexts.js";
import type { Happening } from "../src/lib/timeline/lines.js";
import { en, type Texts } from "../src/texts/en.js";

vi.mock("../src/lib/settings/language.svelte.js", () => ({ inLanguage: (all: { en: object }) => all.en }));
vi.mock("../src/lib/page/platform.js", () => ({ isMac: false }));

const own = <K extends keyof Texts>(name: K, text: unknown, locale = "fr") =>
  pageText({ [name]: text }, name, en[name], locale) as Texts[K];

test("templates get numbers, lists and plural forms of the page's language", () => {
  const files = own("files", { one: "{0} plik", few: "{0} pliki", other: "{0} plików" }, "pl");
  expect([1, 3, 50_000].map((count) => files(count))).toEqual(["1 plik", "3 pliki", "50\u00a0000 plików"]);
  expect(own("typing", { one: "{0} écrit", other: "{0} écrivent" })(["Ada", "{1} $&"], false)).toBe("Ada et {1} $& écrivent");
  expect(own("leftTogether", "{0} sont partis")(["Ada", "Bob"], 2)).toBe("Ada, Bob et +2 sont partis");
  expect(own("ofAll", (at: number, all: number) => `${at}/${all}`)(1, 2)).toBe("1/2");
});

test("what is missing, has a wrong type or fails stays as it is built in", () => {
  expect(own("reasons", { muted: "Muet" })).toEqual({ ...en.reasons, muted: "Muet" });
  expect(own("emojiGroupNames", ["Visages"]).slice(0, 2)).toEqual(["Visages", "People"]);
  expect([own("send", null), own("send", 7), own("reasons", "x"), own("files", {})(2)]).toEqual(["Send", "Send", en.reasons, "2 files"]);
  vi.stubGlobal("reportError", vi.fn());
  expect(
    own("files", () => {
      throw new Error("broken");
    })(2),
  ).toBe("2 files");
  expect(reportError).toHaveBeenCalledOnce();
});

test("each event has a text of its own", () => {
  const happened = own("happened", { kicked: "{0} a retiré {1}" });
  expect(happened({ type: "membership", change: "kicked", user: "Bob" }, "Ada", String)).toBe("Ada a retiré Bob");
  expect(happened({ type: "membership", change: "left", user: "Bob" }, "Bob", String)).toBe("Bob left");
});

/** Modules that the elements import, but whose texts are for the application. */
const UNUSED =
  /\/(commands\/|src\/later\/|src\/team\/|texts\/team|notifications\/|chat\.svelte|(CommandNotes|DayButton|ForwardDialog|NewPoll|Outsiders|PollButton|ReadOnlyNote|StartCard|ThreadLink)\.svelte)/;
const EVENTS: Happening[] = [
  ...(["joined", "left", "invited", "kicked", "banned", "unbanned", "muted", "unmuted"] as const).map((change): Happening => ({
    type: "membership",
    change,
    user: "{1}",
  })),
  ...(["member", "admin", "owner"] as const).map((role): Happening => ({ type: "membership", change: "role", role, user: "{1}" })),
  ...[true, false].flatMap((is): Happening[] => [
    { type: "closed", isArchived: is },
    { type: "pin", seq: 1, isPinned: is },
    { type: "topic", topic: is ? "{1}" : "" },
  ]),
  { type: "renamed", name: "{1}" },
  { type: "reason", reason: "{1}" },
  { type: "permissions" },
];

function sourcesFrom(path: string, found = new Map<string, string>()): Map<string, string> {
  if (found.has(path) || UNUSED.test(path)) return found;
  found.set(path, readFileSync(path, "utf8"));
  for (const [, name] of found.get(path)!.matchAll(/import (?!type )[^;]*? from "(\.[^"]+\.(?:js|svelte))"/g))
    sourcesFrom(resolved(path, name!), found);
  return found;
}
const resolved = (from: string, name: string): string => join(dirname(from), name.replace(/\.js$/, ".ts"));

/** The objects with texts that a module uses, by their names there. */
async function textsIn(path: string, source: string): Promise<[string, unknown][]> {
  const all: [string, unknown][] = [["t", en], ...(path.includes("/texts/") ? Object.entries(await import(path)) : [])];
  for (const [, names, file] of source.matchAll(/import \{([^}]+)\} from "([^"]*\/texts\/[^"]+)"/g)) {
    const exports = await import(resolved(path, file!));
    for (const [name, local = name] of names!.split(",").map((one) => one.trim().split(" as "))) all.push([local!, exports[name!]]);
  }
  return all;
}

function templateOf(text: unknown): unknown {
  if (text === en.happened) return Object.fromEntries(EVENTS.map((what) => [eventName(what), en.happened(what, "{0}", String)]));
  if (typeof text !== "function") return text;
  // The first parameter is a list, a count or a text.
  const [first] = /\w+/.exec(String(text))!;
  if (first !== "names" && first !== "count" && first !== "bytes") return text("{0}", "{1}", "{2}");
  const [one, other] =
    first === "names"
      ? [text(["{0}"]), text(["{0}", "…"]).replace(/( and |,)…/, "")]
      : [text(1, "{1}").replace("1", "{0}"), text("{0}", "{1}")];
  return one === other ? one : { one, other };
}

test("the documented list has all texts of the elements, each under one name", async () => {
  // These are looked up by a computed name, or are in the modules that are left out.
  const used = new Map<string, unknown>(
    (["bot", "copied", "erased", "guest", "missedMany", "onlyAdminsPost", "operator", "system"] as const).map((name) => [name, en[name]]),
  );
  for (const [path, source] of sourcesFrom(fileURLToPath(new URL("../src/embed/client.ts", import.meta.url)))) {
    for (const [local, texts] of await textsIn(path, source)) {
      for (const [, name] of source.matchAll(new RegExp(`(?<![\\w/])${local}\\.(\\w+)`, "g"))) {
        const text = (texts as Record<string, unknown>)[name!];
        if (text === undefined) continue;
        expect(used.get(name!) ?? text, `two texts are named ${name}`).toBe(text);
        used.set(name!, text);
      }
    }
  }
  const sorted = Object.fromEntries([...used.keys()].sort().map((name) => [name, used.get(name)]));
  await expect(`${JSON.stringify(sorted, (_, text) => templateOf(text), 2)}\n`).toMatchFileSnapshot("../../../docs/element-texts.json");
}, 30_000);
