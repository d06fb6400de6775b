/** Whom the message field mentions, and what the page shows of a status. The application's state is real; the test takes the part of the server. */
import "./stubpage.js";
import type { Entry, ListedRoom, OwnProfile, Profile } from "@rookery/sdk";
import { render } from "svelte/server";
import { beforeEach, describe, expect, test, vi } from "vitest";
import StatusDialog from "../src/dialogs/StatusDialog.svelte";
import { chat } from "../src/lib/chat.svelte.js";
import { RoomPeople } from "../src/lib/people/people.js";
import ProfileCard from "../src/parts/ProfileCard.svelte";
import { userGroups } from "../src/team/groups.js";

// Only the build has the list of emoji.
vi.mock("../src/lib/composer/emoji.svelte.js", () => ({ shortcodes: { replace: (text: string) => text } }));

const person = (id: string, name: string, display_name = id): Profile => ({ id, name, display_name, colour: "" });
const ids = (profiles: Profile[]) => profiles.map(({ id }) => id);
/** The first holder of the name `sam` has written in the room. */
const entries: Entry[] = [{ seq: 1, at: 1, from: "first", kind: "message", body: { text: "Hello" } }];
let members: Profile[];
/** In a large room, none of `members` is on the first page. */
let isLarge: boolean;
let people: RoomPeople;

const page = (users: Profile[], next?: string) => ({ items: users.map((user) => ({ user })), next });
const firstPage = vi.fn(async () => (isLarge ? page([], "more") : page(members)));
Object.assign(chat.rookery, { timeline: () => ({ entries }), isEncrypted: async () => false });
Object.assign(chat.rookery.rest, {
  members: firstPage,
  findMembers: async (_: string, { names }: { names: string }) => page(members.filter(({ name }) => names.split(",").includes(name))),
  findUsers: async (wanted: string) => ({ items: members.filter(({ name }) => name === wanted) }),
});
Object.assign(chat, { me: person("ada", "ada") as OwnProfile });

beforeEach(() => {
  [members, isLarge] = [[person("first", "sam"), person("second", "other"), person("third", "sj", "Søren Juhl")], false];
  people = new RoomPeople(() => ({ id: "room" }) as ListedRoom);
  firstPage.mockClear();
});

describe.each([
  ["small", false],
  ["large", true],
])("after a name has passed to another member of a %s room", (_, large) => {
  beforeEach(async () => {
    isLarge = large;
    await people.reload();
    await people.resolve("@sam");
    expect(people.namedIn("@sam").users).toEqual(["first"]);
    members = [person("first", "retired"), person("second", "sam")];
  });

  test("a message that is sent at once leaves the name to the server", () => {
    void people.reload();
    expect([people.namedIn("@sam").users, people.unknownIn("@sam")]).toEqual([[], ["sam"]]);
  });

  test("only the new holder is suggested and mentioned", async () => {
    await people.reload();
    await people.resolve("@sam");
    expect([ids(people.find("sam", 5)), people.namedIn("@sam").users, people.unknownIn("@sam")]).toEqual([["second"], ["second"], []]);
  });
});

test("the suggestions and the field share a request", async () => {
  await Promise.all([people.load(), people.reload(), people.load()]);
  expect(firstPage).toHaveBeenCalledOnce();
});

test("a member is not taken for an outsider when the next message begins", async () => {
  isLarge = true;
  await people.resolve("@sam");
  const findMembers = vi
    .spyOn(chat.rookery.rest, "findMembers")
    .mockImplementationOnce(async () => people.reload().then(() => ({ items: [] })));
  expect(await people.outsidersIn("@sam @nobody")).toEqual([]);
  expect(findMembers).toHaveBeenCalledOnce();
});

describe.each([
  ["small", false],
  ["large", true],
])("a user group in a %s room", (_, large) => {
  const outsider = person("outsider", "olga");
  const crowd = Array.from({ length: 120 }, (_, at) => person(`id${at}`, `user${at}`));

  beforeEach(async () => {
    isLarge = large;
    members.push({ ...person("gone", "gone"), disabled: true }, ...crowd);
    const items = [
      { name: "design", members: ["ada", "second", "gone", "outsider"] },
      { name: "sam", members: ["second"] },
      { name: "crowd", members: ids(crowd) },
    ];
    Object.assign(chat.rookery.auth, { request: async () => ({ items }) });
    Object.assign(chat.rookery.rest, {
      users: async (wanted: string[]) => ({ items: [...members, outsider].filter(({ id }) => wanted.slice(0, 100).includes(id)) }),
    });
    await userGroups.load(0);
  });

  test("mentions its active people in the room, and knows who is outside", async () => {
    const { present, absent } = await people.resolveGroups("Hello, @Design.");
    expect([ids(present), ids(absent), people.namedIn("Hello, @Design.").users]).toEqual([["second"], ["outsider"], ["second"]]);
    expect(people.namedIn("`@design` @designer").users).toEqual([]);
  });

  test("is mentioned together with a member of the same name", async () => {
    await Promise.all([people.resolveGroups("@sam"), people.resolve("@sam")]);
    expect(people.namedIn("@sam").users).toEqual(["first", "second"]);
  });

  test("is counted in full, and cut at the limit after those who are named", async () => {
    await people.resolve("@sam");
    expect((await people.resolveGroups("@crowd")).present).toHaveLength(120);
    const { users } = people.namedIn("@crowd @sam");
    expect([users.length, users[0]]).toEqual([50, "first"]);
  });
});

test("plain letters find a display name with a stroke", async () => {
  await people.load();
  expect(["soren", "Søren"].map((text) => ids(people.find(text, 5)))).toEqual([["third"], ["third"]]);
});

test("a status is shown although it ends later than a Date can hold", () => {
  chat.profiles.set("ada", { ...person("ada", "ada"), status: { text: "Sailing", until: Number.MAX_SAFE_INTEGER } });
  const onclose = () => {};
  expect(render(ProfileCard, { props: { user: "ada", anchor: {} as HTMLElement, onclose } }).body).toContain("Sailing");
  expect(render(StatusDialog, { props: { onclose } }).body).toMatch(/value="kept"[^>]*>[^<]*275,?760/);
});
