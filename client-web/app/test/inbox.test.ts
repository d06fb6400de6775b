import type { Entry, FollowedThread, InboxItem, ListedRoom } from "@rookery/sdk";
import { expect, test } from "vitest";
import { itemsOf, type Filter, type Sources } from "../src/inbox/items.js";

const room = (id: string, more: Partial<ListedRoom> = {}) => ({ id, role: "member", head: 20, read_seq: 10, unread: 0, mentions: 0, last: null, ...more }) as ListedRoom;
const entry = (seq: number, more: Partial<Entry> = {}): Entry => ({ seq, at: seq, from: "bob", kind: "message", body: { text: "x" }, ...more });
const inThread = (seq: number): Entry => entry(seq, { kind: "reply", target: 1, body: { text: "x", thread: true } });
const mention = (one: Entry, id = "yard"): InboxItem => ({ kind: "mention", room: id, entry: one });
const thread = (last: number, read_seq: number): FollowedThread => ({ room: "yard", root: entry(1), last: inThread(last), replies: 2, unread: Number(last > read_seq), read_seq });

/** The keys of the items; those of new ones end with a star. */
const shown = (filter: Filter, sources: Partial<Sources>): string[] =>
  itemsOf(filter, { me: "ada", listed: [], rooms: [room("yard")], threads: [], saved: [], reactionsSeen: 0, countFor: ({ mentions }) => mentions, ...sources })
    .map(({ key, isNew }) => `${key}${isNew ? "*" : ""}`);

test("a mention is new until the read mark of its room or its thread has passed it", () => {
  const listed = [entry(12), entry(9), inThread(5), inThread(3)].map((one) => mention(one));
  expect(shown("mention", { listed, threads: [thread(5, 4)] })).toEqual(["mention yard 12*", "mention yard 5*", "mention yard 9", "mention yard 3"]);
  expect(shown("mention", { listed: [mention(inThread(15))] }), "in a thread that the user does not follow").toEqual(["mention yard 15"]);
});

test("a thread whose last reply is listed as a mention appears once", () => {
  const sources = { listed: [mention(inThread(5))], threads: [thread(5, 4)] };
  expect(shown("all", sources)).toEqual(["mention yard 5*"]);
  expect(shown("thread", sources)).toEqual(["thread yard 1*"]);
});

test("a room stands for the mentions that the server does not list", () => {
  const rooms = [room("yard", { mentions: 1 }), room("shed", { mentions: 2 }), room("cellar", { role: null })];
  const listed = [mention(entry(12)), mention(entry(11), "shed")];
  expect(shown("all", { rooms, listed }).sort()).toEqual(["invitation cellar*", "mention shed 11*", "mention yard 12*", "room shed*"]);
});

test("reactions are new until they were seen, and rooms that the user has left have no items", () => {
  const listed = [14, 12].map((seq): InboxItem => ({ kind: "reaction", room: "yard", entry: entry(seq, { kind: "reaction", target: 2 }) }));
  expect(shown("all", { listed: [...listed, mention(entry(13), "left")], reactionsSeen: 12 })).toEqual(["reaction yard 14*", "reaction yard 12"]);
  expect(shown("saved", { saved: [{ room: "left", seq: 1 }, { room: "yard", seq: 2 }] })).toEqual(["saved yard 2"]);
});

test("the new mentions of one room stay together, the oldest first", () => {
  const listed = [mention(entry(15)), mention(entry(13), "shed"), mention(entry(11))];
  expect(shown("mention", { rooms: [room("yard"), room("shed")], listed })).toEqual(["mention yard 11*", "mention yard 15*", "mention shed 13*"]);
});
