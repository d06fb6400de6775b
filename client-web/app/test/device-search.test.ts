import type { Entry, FoundMessage, ListedRoom } from "@rookery/sdk";
import { expect, test } from "vitest";
import { newestFirst } from "../src/encryption/search/hits.js";
import { resolveNames } from "../src/encryption/search/names.js";
import { parseQuery } from "../src/encryption/search/query.js";
import { RoomIndex } from "../src/encryption/search/roomindex.js";
import { ServerGate, type ServerUse } from "../src/encryption/search/servergate.js";
import { askable } from "../src/lib/search/filters.js";

const room = (id: string, more: object) => ({ id, role: "member", durability: "durable", ...more }) as ListedRoom;
const rooms = [
  room("1", { name: "The Yard" }),
  room("2", { name: "Vault", encrypted: true }),
  room("3", { name: "Twin" }),
  room("4", { name: "twin", encrypted: true }),
  room("5", { peer: { id: "g", name: "grace", display_name: "Grace Hopper" }, encrypted: true }),
];

/** What the gate says of each text that a field has in turn. */
function decisions(texts: string[], isInEncryptedRoom = false, isAlways = false): ServerUse[] {
  const gate = new ServerGate();
  return texts.map((text) => {
    const query = parseQuery(askable(text));
    return gate.decide(typeof query === "string" ? null : resolveNames(query, { me: "a", rooms, people: [] }), isInEncryptedRoom, isAlways);
  });
}
const keyByKey = (text: string): string[] => [...text].map((_, at) => text.slice(0, at + 1));

test("no key of a query that may be meant for an encrypted room reaches the server", () => {
  for (const text of [
    "plan",
    "plan in:vault",
    "from:grace plan",
    "in:vault plan",
    "in: VAULT plan",
    "in:@grace plan",
    "in:twin plan",
    "-in:vault plan",
  ]) {
    expect(decisions(keyByKey(text)), text).not.toContain("while_typing");
  }
  expect(decisions(['in:"The Yard" ', 'in:"The Yard" plan'], true)).toEqual(["on_request", "on_request"]);
});

test("the remembered choice sends general queries, but no words that were typed in or for an encrypted room", () => {
  expect(decisions(["plan", "in:vault plan", "plan", "", "tea"], false, true)).toEqual([
    "while_typing",
    "never",
    "on_request",
    "while_typing",
    "while_typing",
  ]);
  for (const text of ["in:vault plan", "in:vualt plan", "in:twin plan"])
    expect(decisions(keyByKey(text).slice(3), false, true), text).not.toContain("while_typing");
  expect(decisions(["", "plan"], true, true)).not.toContain("while_typing");
});

test("the server is not even offered a query that names only encrypted rooms", () => {
  expect(decisions(["in:vault plan", "plan in:@Grace Hopper", "in:vault in:twin plan", "in:elsewhere plan"])).toEqual([
    "never",
    "never",
    "on_request",
    "on_request",
  ]);
});

test("words are sent as they are typed after the name of an unencrypted room", () => {
  expect(decisions(keyByKey("in:The Yard from:grace plan")).at(-1)).toBe("while_typing");
  expect(decisions(["in:vault plan", "", 'in:"The Yard" ', 'in:"The Yard" tea']).at(-1)).toBe("while_typing");
});

test("words stay on the device when the room before them is replaced", () => {
  const last = 'in:"The Yard" plan';
  for (const before of [
    [],
    ["plan"],
    ['in:"Vault" plan'],
    ['in:"Vault" plan', 'in:"Vault plan'],
    ['in:"The Yard" ', "in:vault plan has:x"],
  ]) {
    expect(decisions([...before, last]).at(-1), before.join()).toBe("on_request");
  }
});

test("a malformed query says what is wrong", () => {
  const queries = ["before:tomorrow", "on:2026-02-30", "has:fun", "mentions:ada", "from: in:general", "-on:2026-02-03"];
  expect(queries.map(parseQuery)).toEqual(["day", "day", "has", "mentions", "name", "minus"]);
});

test("the newest edit by the author counts, in whichever order pages are read and dropped", () => {
  const entry = (seq: number, text: string, more: object = {}): Entry => ({
    seq,
    at: seq,
    from: "a",
    kind: "message",
    body: { text },
    ...more,
  });
  const edit = { kind: "edit", target: 1 };
  const first = [entry(1, "first"), entry(2, "second", edit)];
  const index = new RoomIndex(5);
  const texts = () => index.messages.map((message) => index.versionOf(message)?.text);
  index.add([entry(3, "third", edit), entry(4, "foreign", { ...edit, from: "b" }), entry(5, "🔒", { sealed: {}, encryption: "waiting" })]);
  index.add(first);
  expect(texts()).toEqual(["third", undefined]);
  index.trim(2);
  expect(index.add([entry(7, "after a gap")])).toBe(false);
  index.add(first);
  expect(texts()).toEqual(["third", undefined]);
});

test("merged hits end where a source has more", () => {
  const hits = (hasMore: boolean, ...times: number[]) => ({ hasMore, found: times.map((at) => ({ at }) as FoundMessage) });
  expect(newestFirst([hits(false, 9, 5, 1), hits(true, 8, 4)]).map(({ at }) => at)).toEqual([9, 8, 5, 4]);
  expect(newestFirst([hits(false, 9, 1), hits(false, 8, 4)]).map(({ at }) => at)).toEqual([9, 8, 4, 1]);
});
