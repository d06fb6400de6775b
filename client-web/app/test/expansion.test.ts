/** User groups in messages that wait in the outbox. The outbox and the application's state are real; the test takes the part of the server. */
import { Refusal, Rookery, withMentions, type ListedRoom, type OwnProfile, type Profile } from "@rookery/sdk";
import { beforeEach, expect, test, vi } from "vitest";
import type { FakeRoom } from "../../sdk/test/fake.js";
import { problem, Shop } from "../../sdk/test/shop.js";
import { chat } from "../src/lib/chat.svelte.js";
import { RoomPeople } from "../src/lib/people/people.js";
import { expandGroups, onExpanded } from "../src/team/expansion.js";
import { userGroups } from "../src/team/groups.js";

vi.hoisted(() => {
  const addEventListener = () => {};
  const page = {
    localStorage: null,
    addEventListener,
    document: { addEventListener },
    location: new URL("http://127.0.0.1/"),
    navigator: { userAgent: "" },
  };
  for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
});

const person = (name: string): Profile => ({ id: name, name, display_name: name, colour: "" });
const crowd = Array.from({ length: 55 }, (_, at) => `user${at}`);
/** The room is large: none of them is on the first page. */
const members = ["bob", "eve", "zoe", ...crowd];
const groups = [
  { name: "design", members: ["ada", "bob", "eve"] },
  { name: "crowd", members: crowd },
  { name: "ada", members: ["eve"] },
];
const named = (names: string) => ({
  items: names
    .split(",")
    .filter((name) => members.includes(name))
    .map((name) => ({ user: person(name) })),
});

let shop: Shop;
let room: FakeRoom;
let client: Rookery;
let isReachable: boolean;

const respond = async <T>(response: T): Promise<T> => (isReachable ? response : Promise.reject(new Refusal("unreachable", "", 0)));
const listGroups = vi.fn(() => respond({ items: groups }));
const tell = vi.spyOn(chat, "tell").mockImplementation(() => {});
Object.assign(chat.rookery, { isEncrypted: async () => false });
Object.assign(chat.rookery.auth, { request: listGroups });
Object.assign(chat.rookery.rest, {
  members: () => respond({ items: [], next: "more" }),
  findMembers: (_: string, { names }: { names: string }) => respond(named(names)),
  users: (ids: string[]) => respond({ items: ids.map(person) }),
});

async function openPage() {
  client = new Rookery({ server: "http://test", client: "web", token: shop.token, platform: shop.browser(), resolveGroups: expandGroups });
  await client.start();
  await shop.ready(client);
}

const say = (text: string) => client.send(room.id, new RoomPeople(() => ({ id: room.id }) as ListedRoom).withLookups({ text }, text));

async function sent(count: number) {
  await shop.clock.until(() => room.head === count);
  return room.log.map(({ body }) => body);
}

beforeEach(async () => {
  [isReachable, userGroups.value, chat.me] = [true, null, person("ada") as OwnProfile];
  vi.clearAllMocks();
  shop = new Shop();
  room = shop.order("plans", "alice");
  shop.intercept = (path) => {
    if (!path.includes("/members?")) return;
    return isReachable ? Response.json(named(new URL(path, "http://test").searchParams.get("names") ?? "")) : problem(503, "unavailable");
  };
  await openPage();
});

test.each([false, true])("a message that is sent at once mentions the whole group (groups loaded: %s)", async (areLoaded) => {
  if (areLoaded) await userGroups.load();
  say("Hello, @Design.");
  expect(await sent(1)).toEqual([{ ...withMentions("Hello, @Design.", { users: ["bob", "eve"] }), groups: ["design"] }]);
});

test("a message waits for its group through an outage and a reload, and later ones stay after it", async () => {
  isReachable = false;
  // The user has the group's name, so no member has to be looked up.
  say("@ada");
  say("Thanks");
  await shop.clock.until(() => client.pending(room.id)[0]?.code === "unavailable");
  expect(room.log).toEqual([]);
  client.stop();
  isReachable = true;
  await openPage();
  expect(await sent(2)).toEqual([{ ...withMentions("@ada", { users: ["eve"] }), groups: ["ada"] }, { text: "Thanks" }]);
});

test("a named member comes first within the limit, and a notice names those beyond it", async () => {
  say("@crowd and @zoe");
  expect((await sent(1))[0]!["mentions"]).toEqual({ users: ["zoe", ...crowd.slice(0, 49)] });
  expect(tell).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/not notified.*user49.*user54/));
});

test("a listener receives the final body instead of a notice", async () => {
  const listener = vi.fn();
  const unsubscribe = onExpanded(say("@crowd"), listener);
  const [body] = await sent(1);
  unsubscribe();
  expect(listener).toHaveBeenCalledExactlyOnceWith(body, expect.objectContaining({ present: crowd.map(person) }));
  expect(tell).not.toHaveBeenCalled();
});

test("a user who may not list the groups can still send", async () => {
  listGroups.mockRejectedValueOnce(new Refusal("forbidden", "", 403));
  say("@design and @zoe");
  expect(await sent(1)).toEqual([withMentions("@design and @zoe", { users: ["zoe"] })]);
});

test("texts without names, and the messages of guests, do not wait for groups", async () => {
  say("Hello");
  say("`@design`");
  chat.me = { ...chat.me!, guest: true };
  say("@design");
  expect(await sent(3)).toEqual([{ text: "Hello" }, { text: "`@design`" }, { text: "@design" }]);
  expect(listGroups).not.toHaveBeenCalled();
});
