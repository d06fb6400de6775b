/** The states of inbox items on their way to the server. The application's state is real, and the test takes the server's part. */
import "./stubpage.js";
import {
  Refusal,
  withMentions,
  type Entry,
  type InboxChange,
  type InboxState,
  type ListedRoom,
  type OwnProfile,
  type PageOfLog,
} from "@rookery/sdk";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import released from "../../test/fixtures/storage-0.4.0.json";
import type { Item } from "../src/inbox/items.js";
import { Marking } from "../src/inbox/marking.svelte.js";
import { chat } from "../src/lib/chat.svelte.js";
import { stateOf } from "../src/lib/inbox/overrides.js";
import { inboxStates } from "../src/lib/inbox/states.svelte.js";
import { closeConversation } from "../src/lib/rooms/closed.svelte.js";
import { markRoomRead, markSectionRead } from "../src/lib/rooms/unread.js";
import { preferences } from "../src/lib/settings/preferences.svelte.js";
import { settings } from "../src/lib/settings/settings.svelte.js";
import { account } from "../src/lib/storage/account.js";
import { beginQueue } from "../src/lib/storage/queue.svelte.js";
import { NOTHING_SHOWN } from "../src/lib/timeline/past.js";
import { replaceItems } from "./view.js";

const { rookery } = chat;
const plain = (seq: number): Entry => ({ seq, at: seq, from: "bob", kind: "message", body: { text: "x" } });
const mention = (seq: number): Entry => ({ ...plain(seq), body: withMentions("x", { users: ["ada"] }) });
const listed = (seq: number, unread: boolean): InboxState => ({ kind: "mention", room: "yard", entry: mention(seq), unread });
const loaded = (...entries: Entry[]) => ({ ...NOTHING_SHOWN, blank: false, end: 1_000, entries });
const yard = { id: "yard", role: "member", durability: "durable", head: 20, read_seq: 10, unread: 2, mentions: 2 } as ListedRoom;
const settle = () => vi.advanceTimersByTimeAsync(0);
const tick = (seq: number) => inboxStates.set("yard", [stateOf("yard", mention(seq), "ada", false)], true);

const change = vi.fn<(room: string, change: InboxChange) => Promise<{ items: InboxState[] }>>();
const markRead = vi.fn();
const requests = () => change.mock.calls.map(([, request]) => request);

Object.defineProperty(rookery.connection, "state", { value: "ready" });
Object.assign(rookery, { markRead });
Object.assign(rookery.rest, { changeInbox: change });
Object.assign(chat, { me: { id: "ada" } as OwnProfile, rooms: [yard] });
account.enter("ada", false);
inboxStates.begin();

/** Another device has changed the states. */
async function announce(...items: InboxState[]): Promise<void> {
  replaceItems(rookery, "inbox/", Object.fromEntries(items.map((item) => [`inbox/yard/${item.entry.seq}`, { has_state: true, ...item }])));
  await settle();
}

beforeEach(async () => {
  vi.resetAllMocks();
  vi.spyOn(rookery.rest, "changePreferences").mockImplementation(async (values) => ({ values }) as never);
  change.mockResolvedValue({ items: [] });
  // Also ends the states that only a response has had.
  await announce(listed(1, false));
  await announce();
  await vi.advanceTimersByTimeAsync(10_000);
  chat.rooms = [yard];
});

test("a tick counts at once, and is sent again after a lost response", async () => {
  change.mockRejectedValueOnce(new Refusal("unreachable", "", 0)).mockResolvedValue({ items: [listed(12, false)] });
  tick(12);
  await settle();
  expect([chat.badge, account.names("unsent.").length]).toEqual([1, 1]);
  await vi.advanceTimersByTimeAsync(30_000);
  expect(requests()).toEqual([{ done: [12] }, { done: [12] }]);
  expect([chat.badge, account.names("unsent.").length]).toEqual([1, 0]);
  expect(markRead).not.toHaveBeenCalled();
});

test.each(["before", "after"])("a tick counts once if the new count arrives %s its confirmation", async (when) => {
  let respond!: (response: { items: InboxState[] }) => void;
  change.mockReturnValue(new Promise((resolve) => (respond = resolve)));
  const steps = [() => (chat.rooms = [{ ...yard, unread: 1, mentions: 1 }]), () => respond({ items: [listed(12, false)] })];
  tick(12);
  for (const step of [() => {}, ...(when === "before" ? steps : steps.reverse()), () => vi.advanceTimersByTimeAsync(10_000)]) {
    await step();
    await settle();
    expect(chat.badge).toBe(1);
  }
});

const reaction = (seq: number): Entry => ({ ...plain(seq), kind: "reaction", target: 1, body: { emoji: "👍" } });
const reactionRow = (seq: number, isNew: boolean): Item => ({
  key: `reaction ${seq}`,
  kind: "reaction",
  room: yard,
  entry: reaction(seq),
  isNew,
});

test("a reaction that is ticked off, opened or made new again changes its state on the server, and no count", async () => {
  const marking = new Marking();
  marking.finish(reactionRow(15, true), []);
  marking.open(reactionRow(16, true), []);
  expect(marking.canRenew(reactionRow(4, false))).toBe(true);
  marking.renew(reactionRow(4, false));
  expect(chat.unreadOf(yard)).toBe(2);
  await settle();
  expect(requests()).toEqual([{ done: [15] }, { done: [16] }, { unread: [4] }]);
});

test("a reaction that the view keeps new is no unread message", async () => {
  await announce({ kind: "reaction", room: "yard", entry: reaction(4), unread: true });
  expect(chat.unreadOf(yard)).toBe(2);
});

test("closing an unread conversation ticks its messages off if a read mark would cause a receipt, and that can be undone", async () => {
  vi.spyOn(settings, "mark").mockImplementation(() => {});
  const direct: ListedRoom = { ...yard, visibility: "direct", head: 514, read_seq: 510, mentions: 0, last: plain(514) };
  chat.rooms = [direct];
  const entries = [plain(511), { ...plain(512), from: "ada" }, { ...plain(513), kind: "reaction" }, plain(514)];
  vi.spyOn(rookery.rest, "entries").mockResolvedValue({ entries } as PageOfLog);
  Object.defineProperty(rookery, "me", { value: "ada" });
  vi.spyOn(preferences, "change").mockImplementation(() => {});
  preferences.values = { "read-receipts": true };
  await closeConversation(direct);
  expect(chat.badge).toBe(0);
  await settle();
  expect([requests(), chat.room("yard")!.read_seq, markRead.mock.calls]).toEqual([[{ done_upto: 514 }, { done: [511, 514] }], 510, []]);
  change.mockClear();
  chat.undo!();
  await settle();
  expect(requests().slice(0, 2)).toEqual([{ unread: [511, 514] }, { done_upto: 514 }]);
});

test("opening a reminder that is only a note leaves the other reminders new", async () => {
  chat.rooms = [yard, { ...yard, id: "notes", peer: { id: "ada" } } as ListedRoom];
  const rows = [615, 616].map((seq): Item => ({
    key: `reminder ${seq}`,
    kind: "reminder",
    room: yard,
    isNew: true,
    reminder: { id: String(seq), notice: { room: "yard", seq }, room: "notes", note: "Call", at: 1 },
  }));
  new Marking().open(rows[0]!, rows);
  await settle();
  expect(requests()).toEqual([{ done: [615], unread: [616] }]);
});

test("the changes that 0.4.0 could not send reach the server", async () => {
  account.set("unsent.inbox-states", released.application["unsent.inbox-states"]);
  account.leave(true);
  account.enter("ada", false);
  await announce();
  expect(requests()).toEqual([{ done: [12] }, { keep: { after: 13, upto: 20 } }]);
  expect(account.names("unsent.")).toEqual([]);
});

test("only the items with `has_state` are states, and none that is done before the read mark", async () => {
  const { get } = rookery.view;
  const marked = vi.spyOn(rookery.view, "get").mockImplementation((key) => (key === "rooms/yard" ? yard : get.call(rookery.view, key)));
  onTestFinished(() => marked.mockRestore());
  await announce(listed(3, true), listed(4, false), { ...listed(12, true), has_state: false } as InboxState);
  expect(inboxStates.overrides.all.map(({ seq }) => seq)).toEqual([3]);
});

test.each([
  ["without the inbox keeps the ticks after the read mark, unless their items are new again", 0, [12, 14]],
  ["with the inbox replaces all states", 50, [14]],
])("a snapshot %s", async (_, inbox, left) => {
  const { view } = rookery;
  const { shown } = view;
  onTestFinished(() => void (view.shown = shown));
  await announce(listed(3, true), listed(11, false), listed(12, false), listed(14, false));
  view.shown = { ...shown, inbox };
  const items = { "rooms/yard": { ...yard, read_seq: 11 }, "inbox/yard/14": { ...listed(14, true), has_state: true } };
  view.heard({ type: "view", remove: [""], items, complete: true });
  onTestFinished(() => view.clear());
  expect(inboxStates.overrides.all).toMatchObject(left.map((seq) => ({ seq, unread: seq === 14 })));
});

test("a response does not undo what the view has reported meanwhile", async () => {
  let respond!: (response: { items: InboxState[] }) => void;
  change.mockReturnValue(new Promise((resolve) => (respond = resolve)));
  tick(12);
  await settle();
  await announce(listed(3, true), listed(12, false));
  respond({ items: [listed(12, false)] });
  await settle();
  expect(inboxStates.overrides.all.map(({ seq }) => seq)).toEqual([3, 12]);
});

test("a kept item stops counting when it is deleted", async () => {
  await announce(listed(3, true));
  chat.rooms = [{ ...yard, unread: 0, mentions: 0 }];
  expect(chat.badge).toBe(1);
  await announce();
  expect(chat.badge).toBe(0);
});

test("refused changes are dropped, and only the user's own tick is reported", async () => {
  const tellError = vi.fn();
  beginQueue(rookery, tellError);
  change.mockRejectedValue(new Refusal("not_a_member", "", 403));
  inboxStates.see("yard", [mention(19)], () => true);
  tick(12);
  await settle();
  expect([tellError.mock.calls.length, markRead.mock.calls, account.names("unsent.")]).toEqual([1, [], []]);
});

test("a range costs a request only if it may have an item that was not on the screen", async () => {
  inboxStates.see("yard", [mention(102), plain(103)], () => false);
  inboxStates.keep("yard", { after: 100, upto: 110 }, loaded(plain(101), mention(102), mention(111)));
  await settle();
  expect(requests()).toEqual([]);
  inboxStates.keep("yard", { after: 100, upto: 111 }, loaded(plain(101), mention(102), mention(111)));
  await settle();
  expect(requests()).toEqual([{ keep: { after: 100, upto: 111 }, done: [102] }]);
});

test("a second `keep` does not bring back an item whose tick the server has forgotten", async () => {
  await announce(listed(305, false));
  for (let times = 0; times < 2; times++) {
    inboxStates.keep("yard", { after: 300, upto: 310 }, NOTHING_SHOWN);
    await settle();
  }
  expect(requests().map(({ done }) => done)).toEqual([[305], [305]]);
});

test("an item that comes on the screen before its `keep` is confirmed is done", async () => {
  inboxStates.keep("yard", { after: 200, upto: 210 }, NOTHING_SHOWN);
  inboxStates.see("yard", [plain(204), mention(205)], () => false);
  await settle();
  expect(requests()).toEqual([{ keep: { after: 200, upto: 210 } }, { done: [205] }]);
});

test.each([true, false])(
  "a reminder that is made new after its tick is due again, or else its row is new (accepted: %s)",
  async (isAccepted) => {
    const scheduled = {
      delete: vi.fn(async () => {}),
      change: vi.fn(async () => ({})),
      create: vi.fn(async (id) => ({ id })),
    };
    if (!isAccepted) scheduled.create.mockRejectedValue(new Refusal("forbidden", "", 403));
    Object.assign(rookery.rest.scheduled, scheduled);
    const reminder = { id: "old", notice: { room: "yard", seq: 15 }, room: "shed", target: 4, note: "Call", at: 1 };
    const item: Item = { key: "reminder", kind: "reminder", room: yard, isNew: true, reminder };
    const marking = new Marking();
    marking.finish(item, [item]);
    marking.renew({ ...item, isNew: false, reminder: { ...reminder, id: undefined } });
    await settle();
    expect(scheduled.create.mock.calls).toEqual([
      [expect.any(String), expect.objectContaining({ type: "reminder", room: "shed", target: 4, note: "Call" })],
    ]);
    expect(scheduled.change.mock.calls).toEqual(isAccepted ? [[expect.any(String), { at: 0 }]] : []);
    expect(requests()).toEqual([{ done: [15] }, ...(isAccepted ? [] : [{ unread: [15] }])]);
  },
);

test("marking a room as read ends its kept items, also those that the page has not heard of", async () => {
  await markRoomRead(yard);
  await settle();
  expect(requests()).toEqual([{ done_upto: 20 }]);
});

test("marking many rooms as read costs a request only for those in which the server keeps items", async () => {
  await announce(listed(3, true));
  await markSectionRead(() => [yard, { ...yard, id: "shed" }]);
  await settle();
  expect(change.mock.calls).toEqual([["yard", { done_upto: 20 }]]);
});

test("undoing that restores the unread position and the new items, but not an item that was ticked off", async () => {
  const mark = vi.spyOn(settings, "mark").mockImplementation(() => {});
  await announce(listed(403, true), listed(412, false));
  await markRoomRead({ ...yard, read_seq: 410, head: 420 });
  await announce();
  chat.undo!();
  await settle();
  expect(mark).toHaveBeenLastCalledWith("yard", 410);
  expect(requests()).toEqual([{ done_upto: 420 }, { keep: { after: 410, upto: 420 }, done: [412] }, { unread: [403] }]);
});
