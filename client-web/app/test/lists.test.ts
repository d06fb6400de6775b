/** What the offline copy keeps of the inbox, the threads and "Later". */
import { inThread, threadOf, withMentions, type Entry, type ScheduledItem } from "@rookery/sdk";
import { expect, test } from "vitest";
import { listsToStore, MOST_KEPT, type Lists, type Sources } from "../src/lib/storage/lists.js";

const root: Entry = { seq: 1, at: 1, from: "bob", kind: "message", body: { text: "secret", files: [{ name: "secret.pdf" }] } };
const reply: Entry = { seq: 2, at: 2, from: "bob", kind: "reply", target: 1, body: inThread(withMentions("secret", { users: ["ada"] })) };
const reaction: Entry = { seq: 3, at: 3, from: "bob", kind: "reaction", target: 1, body: { emoji: "secret" } };
const item = (content: Partial<ScheduledItem>): ScheduledItem => ({
  id: "",
  type: "reminder",
  state: "waiting",
  room: "yard",
  at: 9,
  target: 1,
  ...content,
});
const lists: Lists = {
  inbox: [
    { kind: "reply", room: "yard", entry: reply, target: root },
    { kind: "reaction", room: "yard", entry: reaction, target: root },
  ],
  threads: [{ room: "yard", root, last: reply, replies: 1, unread: 1, read_seq: 1 }],
  scheduled: [item({}), item({ note: "secret" }), item({ type: "message", body: { text: "secret" } })],
  quoted: [{ room: "yard", seq: 1, entry: root }],
};
const stored = (sources: Partial<Sources>, all = lists): Lists =>
  listsToStore(all, { room: () => ({ role: "member" }), present: (_, entry) => entry, ...sources });

test("the lists of a room that is not encrypted are kept whole, up to a limit", () => {
  expect(stored({})).toEqual(lists);
  expect(stored({}, { ...lists, inbox: Array(MOST_KEPT + 1).fill(lists.inbox[0]) }).inbox).toHaveLength(MOST_KEPT);
});

test("the items of an encrypted room keep their places, but no content", () => {
  const copy = stored({ room: () => ({ role: "member", encrypted: true }) });
  expect(JSON.stringify(copy)).not.toContain("secret");
  expect([copy.inbox.length, copy.scheduled?.length, copy.quoted.length, threadOf(copy.threads![0]!.last)]).toEqual([2, 1, 1, 1]);
});

test("nothing is kept of a room that the user has left", () => {
  expect(JSON.stringify(stored({ room: () => undefined }))).not.toContain("secret");
});

test("a message that was deleted since its list was loaded has no text", () => {
  const { inbox, threads, quoted } = stored({ present: (_, { body: __, ...entry }) => ({ ...entry, masked: "deleted" }) });
  expect(JSON.stringify([inbox[0], threads, quoted])).not.toContain("secret");
});
