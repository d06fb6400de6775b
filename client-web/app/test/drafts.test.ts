/** Drafts on two devices, with a server in memory that follows the rules of the real one. */
import { Refusal, type Rest, type StoredDraft } from "@rookery/sdk";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import released from "../../test/fixtures/storage-0.4.0.json";
import { BLANK, contentOf, merged } from "../src/drafts/merge.js";
import { placeOf } from "../src/drafts/place.js";
import { DraftSync, ECHO_MS, FIRST_RETRY_MS, isSaved, LONGEST_RETRY_MS, PAUSE_MS, type Local } from "../src/drafts/sync.js";

let stored: Map<string, StoredDraft>;
let devices: Device[];
let [versions, messages, isEncrypted] = [0, [] as string[], false];
let refusal: Refusal | undefined;
let incarnation = 1;
const pass = (ms = PAUSE_MS + ECHO_MS) => vi.advanceTimersByTimeAsync(ms);
const texts = () => [...stored.values()].map(({ body }) => body["text"]);

function change(room: string, thread: number | undefined, base: string | undefined, body?: StoredDraft["body"]): StoredDraft {
  const field = { room, ...(thread && { thread }) };
  const before = stored.get(placeOf(field));
  if (refusal) throw refusal;
  if (JSON.stringify(before?.body) === JSON.stringify(body)) return before!;
  if (before?.version !== base) throw new Refusal("conflict", "another version", 409);
  const draft = { ...field, body: body!, version: `v${++versions}`, updated_at: Date.now() };
  if (body) stored.set(placeOf(field), draft);
  else stored.delete(placeOf(field));
  for (const device of devices) if (device.isOnline) device.hear(room);
  return draft;
}

class Device {
  readonly drafts = new Map<string, Local>();
  readonly sent: string[] = [];
  readonly onmerge = vi.fn();
  isOnline = false;
  /** The next request has its effect, but no response. */
  losesResponse = false;
  view = { items: [] as StoredDraft[], incarnation };
  /** How long a change takes to reach the view. */
  lagMs = 0;
  readonly requests: Rest["drafts"] = {
    list: (room) =>
      this.#request("GET", () => {
        return { items: [...stored.values()].filter((draft) => draft.room === (room ?? draft.room)), incarnation };
      }),
    save: (room, { thread, base, body }) => this.#request("PUT", () => change(room, thread, base, body)),
    delete: (room, base, thread) => this.#request("DELETE", () => void change(room, thread, base)),
  };
  sync = this.#open();

  #open(): DraftSync {
    return new DraftSync({
      requests: this.requests,
      viewed: () => this.view,
      places: () => [...this.drafts.keys()],
      get: (place) => this.drafts.get(place) ?? BLANK,
      onmerge: this.onmerge,
      put: (place, change) => this.drafts.set(place, { ...(this.drafts.get(place) ?? BLANK), ...change }),
      mayStore: async () => !isEncrypted,
      head: () => messages.length,
      wasSent: async (_, { text, after }) => messages.slice(after).includes(text),
    });
  }

  async #request<T>(method: string, respond: () => T): Promise<T> {
    this.sent.push(method);
    await new Promise((resolve) => setTimeout(resolve, 10));
    const response = respond();
    if (!this.losesResponse) return response;
    this.losesResponse = false;
    throw new Refusal("unreachable", "no response", 0);
  }

  connect(isOnline = true): void {
    this.isOnline = isOnline;
    if (!isOnline) return this.sync.disconnected();
    this.sync.connecting();
    this.view = { items: [...stored.values()], incarnation };
    this.sync.connected();
  }

  hear(room: string): void {
    const items = [...stored.values()];
    setTimeout(() => {
      this.view = { items, incarnation };
      this.sync.announced(room);
    }, this.lagMs);
  }

  reload(): void {
    this.connect(false);
    this.sync = this.#open();
    this.connect();
  }

  text = (place = "room"): string => this.drafts.get(place)?.text ?? "";

  type(text: string, place = "room"): void {
    this.drafts.set(place, { ...this.drafts.get(place), text });
    this.sync.changed(place);
  }

  send(): void {
    messages.push(this.text());
    this.type("");
  }
}

let desk: Device, phone: Device;
beforeEach(async () => {
  vi.useFakeTimers();
  [stored, messages, isEncrypted, refusal] = [new Map(), [], false, undefined];
  devices = [desk, phone] = [new Device(), new Device()];
  for (const device of devices) device.connect();
  await pass();
  for (const device of devices) device.sent.length = 0;
});
afterEach(() => void vi.useRealTimers());

test("typing costs one request after a pause, a quick message none, and an idle device none", async () => {
  desk.type("ok");
  desk.send();
  for (let length = 1; length <= 40; length++) await pass(500).then(() => desk.type("x".repeat(length)));
  expect(desk.sent).toEqual([]);
  await pass(3_600_000);
  expect([desk.sent, phone.sent, phone.text()]).toEqual([["PUT"], [], "x".repeat(40)]);
});

test("a reconnect takes a changed and a deleted draft from the view, without a request", async () => {
  for (const place of ["room", "room.7"]) desk.type("first", place);
  await pass(2 * PAUSE_MS);
  expect([phone.text(), phone.text("room.7")]).toEqual(["first", "first"]);
  phone.connect(false);
  desk.type("second");
  desk.type("", "room.7");
  await pass();
  phone.connect();
  await pass();
  expect([phone.text(), phone.text("room.7"), phone.sent]).toEqual(["second", "", []]);
});

test.each(["second", ""])("a view that is behind does not replace the saved text %j by an earlier one", async (text) => {
  desk.lagMs = 10 * ECHO_MS;
  for (const typed of ["first", text]) {
    desk.type(typed);
    desk.sync.flush();
    await pass(3 * ECHO_MS);
  }
  const shown = new Set<string>();
  for (let step = 0; step < 40; step++) await pass(ECHO_MS / 2).then(() => shown.add(desk.text()));
  expect([...shown]).toEqual([text]);
});

test("drafts of a room and its thread follow at once when the user leaves, and a sent one disappears everywhere", async () => {
  desk.type("in the room");
  desk.type("in the thread", "room.7");
  desk.sync.flush();
  await pass(2 * ECHO_MS);
  expect([phone.text(), phone.text("room.7")]).toEqual(["in the room", "in the thread"]);
  phone.send();
  await pass(2 * ECHO_MS);
  expect([desk.text(), desk.text("room.7"), texts()]).toEqual(["", "in the thread", ["in the thread"]]);
});

test("a conflict keeps both texts once, and does not replace a text while it is typed", async () => {
  desk.type("from the desk");
  for (const text of ["from", "from my", "from my phone"]) await pass(PAUSE_MS - 1_000).then(() => phone.type(text));
  expect([phone.text(), texts()]).toEqual(["from my phone", ["from the desk"]]);
  desk.connect(false);
  desk.type("from the big desk");
  await pass();
  desk.connect();
  await pass();
  expect([desk.text(), phone.text(), ...texts()]).toEqual(Array(3).fill("from the big desk\n\nfrom my phone"));
  expect(phone.onmerge).toHaveBeenCalledOnce();
});

test("a draft that was sent offline does not come back, also after a reload", async () => {
  desk.type("hello");
  await pass();
  desk.connect(false);
  desk.send();
  desk.reload();
  await pass();
  expect([desk.text(), phone.text(), texts()]).toEqual(["", "", []]);
});

test("sending a draft does not delete what another device has added meanwhile", async () => {
  desk.type("hello");
  await pass();
  desk.connect(false);
  desk.send();
  phone.type("hello\n\nand one more thing");
  await pass();
  desk.connect();
  await pass();
  expect([desk.text(), phone.text()]).toEqual(["and one more thing", "and one more thing"]);
});

test.each([
  ["is changed", () => desk.type("goodbye"), "goodbye"],
  ["is sent here", () => desk.send(), ""],
  ["is sent on the other device", () => phone.send(), ""],
])("after a lost response, a draft that %s leaves no old copy", async (_, act, left) => {
  desk.losesResponse = true;
  desk.type("hello");
  await pass(PAUSE_MS + 20);
  desk.connect(false);
  await pass();
  act();
  await pass();
  desk.reload();
  await pass();
  expect([desk.text(), phone.text(), texts().join()]).toEqual([left, left, left]);
});

test("a draft that is sent while it is being saved is deleted", async () => {
  desk.type("hello");
  await pass(PAUSE_MS + 5);
  desk.send();
  await pass();
  expect(desk.sent).toContain("PUT");
  expect([desk.text(), phone.text(), texts()]).toEqual(["", "", []]);
});

test("a failed request is repeated after a wait", async () => {
  refusal = new Refusal("unavailable", "no database", 503);
  desk.type("hello");
  await pass(PAUSE_MS + 20);
  refusal = undefined;
  await pass(FIRST_RETRY_MS + 2 * ECHO_MS);
  expect([desk.sent, phone.text()]).toEqual([["PUT", "GET", "PUT"], "hello"]);
});

test("a deletion that keeps failing is repeated less and less often, and at once on waking", async () => {
  desk.type("hello");
  await pass(2 * PAUSE_MS);
  refusal = new Refusal("unreachable", "no response", 0);
  desk.send();
  // After 0, 1, 3, 7, 15, 31 and 61 seconds.
  await pass(2 * LONGEST_RETRY_MS + 5_000);
  expect([desk.sent.filter((method) => method === "DELETE").length, phone.text()]).toEqual([7, "hello"]);
  refusal = undefined;
  desk.sync.wake();
  await pass(2 * ECHO_MS);
  expect([phone.text(), texts()]).toEqual(["", []]);
  desk.sent.length = 0;
  desk.sync.wake();
  await pass();
  expect(desk.sent).toEqual([]);
});

test("when a room is encrypted, its draft stays on the device, and no text is sent any more", async () => {
  desk.type("hello");
  await pass();
  isEncrypted = true;
  stored.clear();
  desk.reload();
  await pass();
  desk.type(`${desk.text()}, in secret`);
  await pass();
  expect([desk.sent, desk.text(), isSaved(desk.drafts.get("room")!)]).toEqual([["PUT"], "hello, in secret", false]);
});

test("if the server has too many drafts, the draft stays on the device and nothing is repeated", async () => {
  refusal = new Refusal("too_many", "", 409);
  desk.reload();
  desk.type("hello");
  await pass(3_600_000);
  expect([desk.sent, desk.text(), isSaved(desk.drafts.get("room")!)]).toEqual([["PUT"], "hello", false]);
});

test("a text that continues the other one replaces it, and a body of another application is read with care", () => {
  const reply = { seq: 3, from: "ada" };
  expect(merged({ text: "Good" }, { text: "Good morning", reply }, BLANK)).toEqual({ text: "Good morning", reply });
  expect(merged({ text: "Good morning" }, { text: "Good" }, BLANK).text).toBe("Good morning");
  expect([{ text: 7 }, { text: "a", reply: "b" }, { text: "a", reply }].map(contentOf)).toEqual([
    BLANK,
    { text: "a" },
    { text: "a", reply },
  ]);
});

test.each([
  ["lacks the draft", undefined, "Dear all, the plan"],
  ["has its beginning", "Dear all,", "Dear all, the plan"],
  ["has another text", "Hi", "Dear all, the plan\n\nHi"],
  ["has the same draft", "Dear all, the plan", "Dear all, the plan"],
])("a draft survives the restore of a backup that %s, and still disappears when it is sent", async (_, backedUp, expected) => {
  if (backedUp) desk.type(backedUp);
  await pass();
  const backup = new Map(stored);
  desk.type("Dear all, the plan");
  await pass();
  stored = backup;
  incarnation++;
  for (const device of devices) device.reload();
  await pass();
  expect([desk.text(), phone.text(), ...texts()]).toEqual([expected, expected, expected]);

  desk.send();
  await pass();
  expect([phone.text(), ...texts()]).toEqual([""]);
});

test("a draft that 0.4.0 has stored after a lost response continues the server's draft", async () => {
  const draft = released.application["unsent.draft.room"];
  desk.connect(false);
  stored.set("room", { room: "room", body: { text: draft.synced.offer.text }, version: "v2", updated_at: Date.now() });
  desk.drafts.set("room", draft);
  desk.reload();
  await pass();
  expect([desk.text(), ...texts()]).toEqual([draft.text, draft.text]);
  expect(desk.onmerge).not.toHaveBeenCalled();
});
