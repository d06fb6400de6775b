/** Pages of messages, followed by the live stream, show what the whole log does: in the SDK, and in the web client's list. */
import { emptyTimeline, inThread, lastSeq, Refusal, type Entry, type Id, type Rookery, type Seq, type Timeline } from "@rookery/sdk";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { threadInRoom } from "../../app/src/lib/threads/thread.js";
import { ThreadPages } from "../../app/src/lib/threads/threadpages.js";
import { Lines } from "../../app/src/lib/timeline/lines.js";
import { Pages } from "../../app/src/lib/timeline/pages.svelte.js";
import { show, type Shown } from "../../app/src/lib/timeline/past.js";
import { seeded } from "../seeded.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";

// Nothing is rendered, so reactive values can be plain ones.
vi.stubGlobal(
  "$state",
  Object.assign((value: unknown) => value, { raw: (value: unknown) => value }),
);
const PATIENCE = { timeout: 30_000 };

let server: Server;
let ada: Rookery;
let bob: Rookery;

beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
  [ada, bob] = [await connectUser(server, "ada"), await connectUser(server, "bob")];
});
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  for (const client of [ada, bob]) client.close();
  await server.stop();
});

class RoomPages extends Pages {
  shown = (timeline: Timeline): Shown => show(this.past, timeline);
  protected loaded(): void {}
}

const post = async (room: Id, kind: string, target: Seq, body = {}, author = ada) =>
  (await author.rest.post(room, { kind, body, ...(target && { target }) })).seq;
const talk = (room: Id, count: number) => fill(ada, room, Array<string>(count).fill("talk"));

async function newRoom(): Promise<{ room: Id; root: Seq }> {
  const { id: room } = await ada.rest.createRoom({ name: "Yard", visibility: "public", history: "all" });
  bob.learnRoom(await bob.rest.join(room));
  return { room, root: await post(room, "message", 0, { text: "Why?" }) };
}

function linesOf(shown: Shown, lines: Lines) {
  lines.update(shown);
  return lines.messages().map(({ seq, text, masked, isEdited, reactions, thread }) => ({
    seq,
    text,
    masked,
    isEdited,
    replies: thread?.replies,
    reactions: reactions.flatMap(({ emoji, users }) => users.map((user) => emoji + user)).sort(),
  }));
}
const newLines = (thread?: Seq) => new Lines({ me: bob.me, unread: null, direct: false, thread });

/** Bob's list of a room or thread. `check` waits until it equals its part of the whole log. */
function list(room: Id, thread?: Seq) {
  const pages = thread ? new ThreadPages(bob, room, thread) : new RoomPages(bob, room, { events: true });
  const [lines, shown] = [newLines(thread), () => pages.shown(bob.timeline(room))];
  bob.timelines.on("entries", (event) => void (event.room === room && pages.heard(event.entries)));
  bob.on("timeline", () => lines.update(shown()));
  async function check(): Promise<void> {
    const entries: Entry[] = [];
    for (let head = 1; entries.length < head;) {
      const page = await bob.rest.entries(room, { after: entries.length }, 200);
      entries.push(...page.entries);
      head = page.head;
    }
    const whole = show(null, { ...emptyTimeline(room), incarnation: 1, entries });
    const all = linesOf(thread ? threadInRoom(thread, whole) : whole, newLines(thread));
    await vi.waitFor(() => {
      expect(lastSeq(bob.timeline(room))).toBe(entries.length);
      expect(linesOf(shown(), lines)).toEqual(all.filter(({ seq }) => seq > shown().base && seq <= shown().end));
    }, PATIENCE);
    expect([pages.failed, lines.messages().length > 0]).toEqual([false, true]);
  }
  return { pages, shown, check };
}

test("a room whose newest entries are all edits opens with its messages, and older ones come in pages", async () => {
  const { room } = await newRoom();
  const answer = await talk(room, 70);
  const reaction = await post(room, "reaction", answer, { emoji: "👍" });
  for (let edit = 1; edit <= 110; edit++) await post(room, "edit", answer, { text: `version ${edit}` });
  bob.open(room);
  await until(() => bob.messages(room).length === 50, "the first page");
  expect(bob.messages(room).at(-1)).toMatchObject({ text: "version 110", from: { name: "ada" }, reactions: [{ emoji: "👍" }] });
  expect([bob.hasOlderMessages(room), await bob.loadOlderMessages(room), bob.messages(room).length]).toEqual([true, false, 71]);
  await post(room, "deletion", reaction);
  await until(() => !bob.messages(room).at(-1)!.reactions.length, "the deleted reaction");
  await post(room, "edit", answer, { text: "final" });
  while (await bob.loadOlder(room));
  await until(() => bob.messages(room).at(-1)!.text === "final", "the edit");
  expect(bob.messages(room)).toHaveLength(71);
});

test.each([1, 2])("lists stay equal to the log while old messages change (seed %i)", async (seed) => {
  const random = seeded(seed);
  const pick = <T>(all: T[]): T => all[random(all.length)]!;
  const { room, root } = await newRoom();
  const [messages, deletable] = [[root], [] as Seq[]];
  const say = async (kind: string, target: Seq, body: object) => messages[messages.push(await post(room, kind, target, body)) - 1]!;
  const react = () => post(room, "reaction", pick(messages), { emoji: pick(["👍", "🍋"]), remove: random(3) === 0 }, pick([ada, bob]));
  const steps = [
    react,
    react,
    () => say("message", 0, { text: "said" }),
    () => say("reply", root, inThread({ text: "reply" }, random(3) === 0)),
    () => post(room, "edit", pick(messages), { text: String(random(1_000)) }),
  ];
  async function change(count: number): Promise<void> {
    for (let step = 0; step < count; step++) {
      const done =
        deletable.length && random(7) === 0 ? post(room, "deletion", pick(deletable)) : pick(steps)().then((seq) => deletable.push(seq));
      // The target may be deleted.
      await done.catch((error: Refusal) => expect(error.code).toBe("invalid"));
    }
  }
  await change(60);
  await talk(room, 250);
  const [old, thread] = [list(room), list(room, root)];
  await Promise.all([old.pages.open(root), thread.pages.open("end")]);
  // The live stream begins after these changes.
  await change(20);
  await talk(room, 120);
  bob.open(room);
  for (let round = 0; round < 8; round++) {
    if (round >= 4) while (old.shown().hasNewer && !old.pages.failed) await old.pages.newer();
    await Promise.all([old.check(), thread.check()]);
    await change(8);
  }
});
