/** Edits, reactions and deletions, applied to their messages. */
import { expect, test } from "vitest";
import { applyChange, isMessage, maskDeleted, MessageFold, type Body, type Entry, type FoldedMessage } from "@rookery/sdk";

const [ada, bob] = ["a".repeat(32), "b".repeat(32)];
const message = (seq: number, from: string, text: string): Entry => ({ seq, at: seq * 1000, from, kind: "message", body: { text } });
const change = (seq: number, from: string, kind: string, body: Body = {}, target = 1): Entry => ({
  seq,
  at: seq * 1000,
  from,
  kind,
  target,
  body,
});

/** The messages among the entries, folded at once. */
function folded(entries: readonly Entry[]): FoldedMessage[] {
  const fold = new MessageFold();
  for (const entry of entries) fold.add(entry);
  return entries.filter(isMessage).map((entry) => fold.of(entry));
}

test("an edit by the author changes the text and keeps the earlier one; one by somebody else does nothing", () => {
  const edits = [
    change(2, bob, "edit", { text: "evil" }),
    change(3, ada, "edit", { text: "the" }),
    change(4, ada, "edit", { text: "The" }),
  ];
  expect(folded([message(1, ada, "teh"), ...edits])[0]).toMatchObject({
    text: "The",
    edited: true,
    versions: [
      { at: 1000, body: { text: "teh" } },
      { at: 3000, body: { text: "the" } },
    ],
  });
});

test("reactions are counted by person and can be taken back", () => {
  const react = (seq: number, from: string, emoji: string, remove = false) => change(seq, from, "reaction", { emoji, remove });
  const [only] = folded([
    message(1, ada, "x"),
    react(2, ada, "👍"),
    react(3, bob, "👍"),
    react(4, bob, "👍"),
    react(5, ada, "🎉"),
    react(6, ada, "🎉", true),
  ]);
  expect(only!.reactions).toEqual([{ emoji: "👍", forms: new Set(["👍"]), since: 2, users: new Set([ada, bob]) }]);
});

test("a deleted message has neither text nor edits nor reactions, whether its deletion or its mask is seen", () => {
  const about = [change(2, ada, "edit", { text: "y" }), change(3, bob, "reaction", { emoji: "👍" })];
  const { body: _, ...bare } = message(1, ada, "x");
  const [masked] = folded([{ ...bare, masked: "deleted" }, ...about]);
  const [deleted] = folded([message(1, ada, "x"), ...about, change(4, ada, "deletion")]);
  for (const one of [masked, deleted]) expect(one).toMatchObject({ text: "", masked: "deleted", versions: [], reactions: [] });
});

test("a message that comes with an edit takes only later ones", () => {
  const [first, second, third] = [2, 3, 4].map((seq) => change(seq, ada, "edit", { text: `edit ${seq}` })) as [Entry, Entry, Entry];
  const loaded = { ...message(1, ada, "edit 3"), edited_at: second.at };
  expect(folded([loaded, first, second])[0]).toMatchObject({ text: "edit 3", edited: true, versions: [] });
  expect(folded([loaded, first, second, third])[0]).toMatchObject({ text: "edit 4", versions: [{ body: { text: "edit 3" } }] });
  expect(applyChange(loaded, first)).toBe(loaded);
  expect(applyChange(loaded, third)).toEqual({ ...loaded, body: third.body, edited_at: third.at });
});

test("a deletion removes the bodies of its target and of the changes to that, and no others", () => {
  const entries = [
    message(1, ada, "x"),
    change(2, ada, "edit", { text: "y" }),
    change(3, bob, "reaction", { emoji: "👍" }),
    change(4, bob, "reply", { text: "z" }),
  ];
  const deletion = change(5, ada, "deletion");
  expect(maskDeleted(entries, [deletion]).map(({ body, masked }) => body ?? masked)).toEqual([
    "deleted",
    "deleted",
    "deleted",
    { text: "z" },
  ]);
  expect(maskDeleted(entries, entries)).toBe(entries);
  expect(applyChange(entries[0]!, deletion)).toEqual(maskDeleted(entries, [deletion])[0]);
});

test("folding in any steps, forwards and with older pages in front, equals folding at once", () => {
  for (let seed = 1; seed <= 100; seed++) {
    let state = seed * 7919;
    const below = (count: number) => (state = (state * 48_271) % 2_147_483_647) % count;
    const entries = Array.from({ length: 60 }, (_, index): Entry => {
      const [seq, from, kind] = [index + 1, below(2) ? ada : bob, index ? below(20) : 0];
      if (kind < 4) return message(seq, from, `message ${seq}`);
      const target = 1 + below(Math.min(index, 1 + below(30)));
      if (kind < 10) return change(seq, from, "edit", { text: `edit ${seq}` }, target);
      return kind < 19
        ? change(seq, from, "reaction", { emoji: ["👍", "❤", "❤️"][below(3)], remove: !below(3) }, target)
        : change(seq, from, "deletion", {}, target);
    });

    const fold = new MessageFold();
    const shown = new Map<number, FoldedMessage>();
    let start = below(entries.length);
    for (let end = start; start > 0 || end < entries.length;) {
      const size = 1 + below(10);
      const page = below(2) ? entries.slice(end, end + size) : entries.slice(Math.max(0, start - size), start + below(2));
      for (const entry of page) fold.add(entry);
      [start, end] = [Math.min(start, ...page.map(({ seq }) => seq - 1)), Math.max(end, ...page.map(({ seq }) => seq))];
      // As a page does it: only the messages that are new, or that a new entry is about.
      const loaded = entries.slice(start, end);
      const touched = new Set(page.map(({ seq, target }) => target ?? seq));
      for (const entry of loaded.filter(isMessage)) if (touched.has(entry.seq)) shown.set(entry.seq, fold.of(entry));
      expect(
        loaded.filter(isMessage).map(({ seq }) => shown.get(seq)),
        `seed ${seed}`,
      ).toEqual(folded(loaded));
    }
  }
});
