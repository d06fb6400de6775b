/** The SDK in Node against the real server. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { inThread, lastSeq, Refusal, Rookery, scheduledNoticeOf, type ListedRoom } from "@rookery/sdk";
import { Server, until } from "../server.js";
import { connectUser, PASSWORD } from "../users.js";

let server: Server;
const open: Rookery[] = [];

beforeAll(async () => {
  server = await new Server().start();
});
afterAll(async () => {
  for (const rookery of open) rookery.close();
  await server?.stop();
});

let names = 0;
/** A new user, connected. */
async function user(name = `user${++names}`): Promise<Rookery> {
  const rookery = await connectUser(server, name);
  open.push(rookery);
  return rookery;
}

/** A room of the first one's that all have joined and opened. */
async function roomOf(...users: Rookery[]): Promise<string> {
  const [owner, ...others] = users as [Rookery, ...Rookery[]];
  const room = await owner.rest.createRoom({ name: `room ${++names}`, visibility: "public" });
  for (const other of others) await other.rest.join(room.id);
  for (const one of users) {
    one.learnRoom(await one.rest.room(room.id));
    one.open(room.id);
    await until(() => one.timeline(room.id).live, "the open room");
  }
  return room.id;
}

const texts = (rookery: Rookery, room: string) =>
  rookery
    .timeline(room)
    .entries.filter((entry) => entry.kind === "message")
    .map((entry) => entry.masked ?? entry.body?.["text"]);
const listed = (rookery: Rookery, room: string): ListedRoom => rookery.room(room)!;

describe("accounts", () => {
  test("a name is taken once, and a wrong password is refused", async () => {
    const alice = await user("taken");
    const other = new Rookery({ server: server.url, client: "sdk" });
    await expect(other.register({ name: "taken", password: PASSWORD })).rejects.toMatchObject({ code: "taken" });
    await expect(other.signIn("taken", "something else")).rejects.toBeInstanceOf(Refusal);
    await expect(other.register({ name: "shorty", password: "short" })).rejects.toMatchObject({ code: "invalid" });
    expect((await alice.rest.me()).name).toBe("taken");
  });

  test("a refresh token signs in a later process", async () => {
    const alice = await user();
    const token = alice.auth.session!.refresh_token!;
    alice.close();
    const again = new Rookery({ server: server.url, client: "sdk", refreshToken: token });
    open.push(again);
    await again.start();
    expect(again.me).toBe(alice.me || again.me);
    await until(() => again.connection.state === "ready", "the connection");
  });

  test("signing out ends the socket, and the token", async () => {
    const alice = await user();
    const token = alice.auth.session!.access_token;
    await alice.signOut();
    expect(alice.connection.state).toBe("offline");
    const answer = await fetch(`${server.url}/v1/me`, { headers: { authorization: `Bearer ${token}` } });
    expect(answer.status).toBe(401);
  });

  test("signing out another device ends its socket", async () => {
    const here = await user("twodevices");
    const there = new Rookery({ server: server.url, client: "sdk" });
    open.push(there);
    await there.signIn("twodevices", PASSWORD);
    await there.start();
    await until(() => there.connection.state === "ready", "the second device");
    const reasons: string[] = [];
    there.on("signed_out", ({ reason }) => reasons.push(reason));
    const device = (await here.rest.devices()).items.find((one) => !one.current)!;
    await here.rest.signOutDevice(device.device);
    await until(() => reasons.length > 0, "the sign-out");
    expect(reasons).toEqual(["ended"]);
    expect(here.connection.state).toBe("ready");
  });

  test("a refresh renews the token on the open socket", async () => {
    const alice = await user();
    const faults: unknown[] = [];
    alice.on("fault", (fault) => faults.push(fault));
    await alice.auth.refresh();
    const room = await roomOf(alice);
    alice.send(room, "still here");
    await until(() => texts(alice, room).includes("still here"), "the message");
    expect(faults).toEqual([]);
  });

  test("the profile can be changed", async () => {
    const alice = await user();
    const changed = await alice.rest.changeMe({ display_name: "Alice the Great", colour: "#336699" });
    expect(changed).toMatchObject({ display_name: "Alice the Great", colour: "#336699" });
  });
});

describe("messages", () => {
  test("two users see each other's messages once and in the same order", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    for (let i = 0; i < 10; i++) {
      alice.send(room, `a${i}`);
      bob.send(room, `b${i}`);
    }
    await until(() => texts(alice, room).length === 20 && texts(bob, room).length === 20, "all twenty");
    expect(texts(alice, room)).toEqual(texts(bob, room));
    expect(texts(alice, room).filter((text) => String(text).startsWith("a"))).toEqual(Array.from({ length: 10 }, (_, i) => `a${i}`));
    await until(() => alice.pending(room).length === 0 && bob.pending(room).length === 0, "the acknowledgements");
  });

  test("a new room is in the list at once, and its messages have names, also new ones", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await alice.rest.createRoom({ name: "Engines", visibility: "public" });
    alice.learnRoom(room);
    expect(alice.room(room.id)).toMatchObject({ name: "Engines", role: "owner" });
    bob.learnRoom(await bob.rest.join(room.id));
    for (const one of [alice, bob]) one.open(room.id);
    await bob.rest.changeMe({ display_name: "Bob the Brief" });
    alice.send(room.id, "helo");
    const first = await until(() => bob.messages(room.id)[0], "the message");
    alice.edit(room.id, first.seq!, "hello");
    bob.react(room.id, first.seq!, "👋");
    bob.reply(room.id, first.seq!, "hi");
    await until(() => alice.messages(room.id).at(-1)?.from.name === "Bob the Brief", "the answer with its author");
    const [hello, hi] = alice.messages(room.id);
    expect(hello).toMatchObject({
      text: "hello",
      edited: true,
      state: "stored",
      reactions: [{ emoji: "👋", people: [{ name: "Bob the Brief" }] }],
    });
    expect(hi).toMatchObject({ text: "hi", replyTo: { seq: first.seq, text: "hello", from: { id: alice.me } } });
  });

  test("two hundred messages in a row arrive in order", async () => {
    const alice = await user();
    const room = await roomOf(alice);
    const wanted = Array.from({ length: 200 }, (_, i) => `m${i}`);
    for (const text of wanted) alice.send(room, text);
    await until(() => texts(alice, room).length === 200, "all of them", 60_000);
    expect(texts(alice, room)).toEqual(wanted);
    expect(alice.connection.state).toBe("ready");
  });

  test("both users get the same direct room", async () => {
    const [alice, bob] = [await user(), await user()];
    const [one, two] = await Promise.all([alice.rest.direct(bob.me), bob.rest.direct(alice.me)]);
    expect(one.id).toBe(two.id);
    for (const [rookery, room] of [
      [alice, one],
      [bob, two],
    ] as const) {
      rookery.learnRoom(await rookery.rest.room(room.id));
      rookery.open(room.id);
    }
    alice.send(one.id, "psst");
    await until(() => texts(bob, one.id).includes("psst"), "the message");
    expect((await bob.rest.room(one.id)).peer?.id).toBe(alice.me);
  });

  test("a direct message from a stranger appears without a reload", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await alice.rest.direct(bob.me);
    alice.learnRoom(room);
    alice.send(room.id, "hello, stranger");
    const shown = await until(() => bob.room(room.id), "the room in the other one's list", 10_000);
    expect(shown.peer?.id).toBe(alice.me);
    await until(() => bob.room(room.id)!.last?.body?.["text"] === "hello, stranger" && bob.room(room.id)!.unread > 0, "the line", 10_000);
  });

  test("a room joined on one device appears on the other", async () => {
    const [alice, bob] = [await user("twosome"), await user()];
    const other = new Rookery({ server: server.url, client: "sdk" });
    open.push(other);
    await other.signIn("twosome", PASSWORD);
    await other.start();
    await until(() => other.connection.state === "ready", "the second device");
    const room = await bob.rest.createRoom({ name: `room ${++names}`, visibility: "public" });
    bob.learnRoom(await bob.rest.room(room.id));
    alice.learnRoom(await alice.rest.join(room.id));
    bob.send(room.id, "welcome");
    await until(() => other.room(room.id)?.last?.body?.["text"] === "welcome", "the room on the other device", 10_000);
    await alice.rest.leave(room.id);
  });

  test("a room that is not open reports its unread count, and a read mark clears it", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    await until(() => listed(bob, room).head === lastSeq(bob.timeline(room)), "the head");
    bob.markRead(room, listed(bob, room).head);
    bob.closeRoom(room);
    alice.send(room, "news");
    await until(() => listed(bob, room).unread === 1, "the unread count");
    await until(() => listed(bob, room).last?.body?.["text"] === "news", "the last line");
    bob.markRead(room, listed(bob, room).head);
    await until(async () => (await bob.rest.room(room)).unread === 0, "the mark");
  });

  test("a read mark that is lost with its connection is stored after the reconnect", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    bob.closeRoom(room);
    alice.send(room, "news");
    await until(() => listed(bob, room).last?.body?.["text"] === "news", "the last line");
    const send = bob.connection.send.bind(bob.connection);
    let isLost = false;
    bob.connection.send = (frame) => (frame.type === "read" && !isLost ? (isLost = true) : send(frame));
    bob.markRead(room, listed(bob, room).head);
    await until(() => isLost, "the loss");
    expect((await bob.rest.room(room)).unread).toBe(1);
    bob.connection.stop();
    bob.connection.start();
    await bob.connection.once("frame", (frame) => frame.type === "read_mark");
    expect([(await bob.rest.room(room)).unread, listed(bob, room).unread]).toEqual([0, 0]);
  });

  test("a read mark reaches the user's other device", async () => {
    const alice = await user("reader");
    const bob = await user();
    const room = await roomOf(bob, alice);
    const other = new Rookery({ server: server.url, client: "sdk" });
    open.push(other);
    await other.signIn("reader", PASSWORD);
    await other.start();
    await until(() => other.connection.state === "ready", "the second device");
    bob.send(room, "read me");
    await until(() => listed(other, room).unread > 0 && texts(alice, room).length === 1, "the unread count");
    alice.markRead(room, lastSeq(alice.timeline(room)));
    await until(() => listed(other, room).unread === 0, "the mark");
  });

  test("typing and presence reach the other user", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    bob.people.watch([alice.me]);
    await until(() => bob.people.presence(alice.me)?.status === "online", "the presence");
    alice.typing(room);
    await until(() => bob.people.typing(room).includes(alice.me), "the typing");
    alice.setStatus("away");
    await until(() => bob.people.presence(alice.me)?.status === "away", "the status");
    alice.close();
    await until(() => bob.people.presence(alice.me)?.status === "offline", "the leaving");
  });

  test("edits, replies, reactions and deletions; a deleted body is gone everywhere", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    alice.send(room, "original");
    await until(() => texts(bob, room).length === 1, "the message");
    const { seq } = bob.timeline(room).entries.findLast((entry) => entry.kind === "message")!;
    bob.send(room, { emoji: "👍" }, { kind: "reaction", target: seq });
    bob.send(room, "answer", { target: seq });
    alice.send(room, "better", { kind: "edit", target: seq });
    await until(() => bob.timeline(room).entries.filter((entry) => entry.target === seq).length === 3, "all three");
    alice.send(room, {}, { kind: "deletion", target: seq });
    await until(() => texts(bob, room)[0] === "deleted", "the mask");
    const page = await bob.rest.entries(room, { around: seq }, 1);
    expect(page.entries[0]).toMatchObject({ seq, masked: "deleted" });
    expect(page.entries[0]!.body).toBeUndefined();
    // Somebody else's message is not Bob's to delete.
    alice.send(room, "mine");
    const mine = await until(() => bob.timeline(room).entries.find((entry) => entry.body?.["text"] === "mine"), "the next message");
    const local = bob.send(room, {}, { kind: "deletion", target: mine.seq });
    await until(() => bob.pending(room).find((item) => item.local === local)?.state === "failed", "the refusal");
  });

  test("history is paged without gaps", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice);
    for (let i = 0; i < 180; i++) alice.send(room, `m${i}`);
    await until(() => texts(alice, room).length === 180, "all of them", 60_000);
    bob.learnRoom(await bob.rest.join(room));
    bob.open(room);
    await until(() => bob.timeline(room).live && bob.timeline(room).entries.length > 0, "the room");
    while (await bob.loadOlder(room));
    const seqs = bob.timeline(room).entries.map((entry) => entry.seq);
    expect(seqs).toEqual(Array.from({ length: lastSeq(bob.timeline(room)) }, (_, i) => i + 1));
    expect(texts(bob, room)).toHaveLength(180);
  });
});

describe("rooms", () => {
  test("a muted member's message is refused for good, and later ones are sent", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    await alice.rest.mute(room, bob.me);
    const local = bob.send(room, "may I?");
    await until(() => bob.pending(room).find((item) => item.local === local)?.state === "failed", "the refusal");
    expect(bob.pending(room)[0]!.code).toBe("muted");
    await alice.rest.unmute(room, bob.me);
    bob.retry(local);
    await until(() => texts(alice, room).includes("may I?"), "the message");
  });

  test("a kicked member is told at once", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    const closed: string[] = [];
    bob.on("closed", ({ code }) => closed.push(code));
    await alice.rest.kick(room, bob.me);
    await until(() => closed.length > 0, "the closing");
    expect(bob.room(room)).toBeUndefined();
    await alice.rest.ban(room, bob.me);
    await expect(bob.rest.join(room)).rejects.toMatchObject({ code: "banned" });
  });

  test("roles, renaming and the list of members", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    await expect(bob.rest.changeRoom(room, { name: "mine now" })).rejects.toMatchObject({ status: 403 });
    await alice.rest.setRole(room, bob.me, "admin");
    await until(() => listed(bob, room).role === "admin", "the role");
    await bob.rest.changeRoom(room, { name: "renamed", topic: "new" });
    await until(() => listed(alice, room).name === "renamed", "the name");
    const members = (await alice.rest.members(room)).items;
    expect(members.map((member) => [member.user.id, member.role])).toEqual(
      expect.arrayContaining([
        [alice.me, "owner"],
        [bob.me, "admin"],
      ]),
    );
  });

  test("an invitation link admits as many users as it allows", async () => {
    const [alice, bob, carol] = [await user(), await user(), await user()];
    const room = await alice.rest.createRoom({ name: `secret ${++names}`, visibility: "private" });
    await expect(bob.rest.join(room.id)).rejects.toBeInstanceOf(Refusal);
    const invite = await alice.rest.createInvite(room.id, { max_uses: 1 });
    expect((await bob.rest.previewInvite(room.id, invite.secret)).room.name).toBe(room.name);
    expect((await bob.rest.join(room.id, invite.secret)).role).toBe("member");
    await expect(carol.rest.join(room.id, invite.secret)).rejects.toMatchObject({ code: "invite_invalid" });
    await alice.rest.invite(room.id, carol.me);
    expect((await carol.rest.join(room.id)).role).toBe("member");
  });

  test("public rooms are found by name, users by the start of their name", async () => {
    const [alice, bob] = [await user(), await user("findable")];
    await alice.rest.createRoom({ name: "Gardening by night", visibility: "public" });
    await until(async () => (await bob.rest.publicRooms("garden")).items.length === 1, "the room");
    expect((await alice.rest.findUsers("finda")).items.map((profile) => profile.id)).toEqual([bob.me]);
  });
});

describe("a working week", () => {
  const time_zone = "Europe/Berlin";

  test("a repeating reminder sends its notice, waits again, and can be made a single one", async () => {
    const ada = await user();
    const [{ scheduled }, id, room] = [ada.rest, "a1".repeat(16), await roomOf(ada)];
    await scheduled.create(id, { type: "reminder", room, note: "Water", at: Date.now() + 1_000, repeat: { every: "week", time_zone } });
    const notices = () => ada.rooms.flatMap(({ last }) => (last && scheduledNoticeOf(last)) ?? []);
    await until(async () => notices().length && (await scheduled.list()).items[0]!.at > Date.now(), "the notice and the next time");
    expect(notices()).toMatchObject([{ note: "Water", repeats: true }]);
    expect((await scheduled.list()).items).toMatchObject([{ state: "waiting", repeat: { every: "week", time_zone } }]);
    expect((await scheduled.change(id, { stop_repeating: true })).repeat).toBeUndefined();
  });

  test("a pause, quiet days, a job title and a time zone are kept", async () => {
    const [ada, bob] = [await user(), await user()];
    const silence = { paused_until: Date.now() + 60_000, quiet_days: { days: ["sat" as const], time_zone } };
    await ada.rest.changeNotifications(silence);
    await ada.rest.setNotifications({ quiet_hours: null, show_text: true });
    await ada.rest.changeMe({ title: "Cook", time_zone });
    expect([await ada.rest.notifications(), await bob.rest.user(ada.me)]).toMatchObject([silence, { title: "Cook", time_zone }]);
  });

  test("a search finds a public room that the user has not joined, whose page names the users of a thread", async () => {
    const [ada, bob] = [await user(), await user()];
    const room = await roomOf(ada);
    const { seq } = await ada.rest.post(room, { kind: "message", body: { text: "rhubarb" } });
    await ada.rest.post(room, { kind: "reply", target: seq, body: inThread({ text: "ready" }) });
    await expect
      .poll(() => bob.rest.searchMessages("rhubarb", { public: true }), { timeout: 30_000, interval: 500 })
      .toMatchObject({ items: [{ room, seq }], rooms: [{ id: room }] });
    expect((await bob.rest.timeline(room, { participants: true })).participants).toEqual([{ root: seq, users: [ada.me] }]);
  });
});

describe("a server that is killed", () => {
  test("loses no acknowledged message and stores none twice", async () => {
    const [alice, bob] = [await user(), await user()];
    const room = await roomOf(alice, bob);
    let sent = 0;
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 15; i++) alice.send(room, `m${sent++}`);
      await until(() => texts(bob, room).length > round * 15 + 2, "some of them");
      await server.kill();
      for (let i = 0; i < 5; i++) alice.send(room, `m${sent++}`);
      await until(() => alice.connection.state !== "ready" && bob.connection.state !== "ready", "the loss");
      await server.start();
      for (const one of [alice, bob]) one.connection.wake();
      await until(() => alice.pending(room).length === 0 && texts(bob, room).length === sent, "the rest", 60_000);
    }
    const wanted = Array.from({ length: sent }, (_, i) => `m${i}`);
    expect(texts(bob, room)).toEqual(wanted);
    expect(texts(alice, room)).toEqual(wanted);
    const page = await bob.rest.entries(room, { after: 0 }, 200);
    expect(page.entries.filter((entry) => entry.kind === "message").map((entry) => entry.body?.["text"])).toEqual(wanted);
  });
});

describe("presence", () => {
  const status = (one: Rookery, other: Rookery) => one.people.presence(other.me)?.status;
  async function strangers(): Promise<[Rookery, Rookery]> {
    const [ada, bob] = [await user(), await user()];
    ada.people.watch([bob.me]);
    bob.people.watch([ada.me]);
    await until(() => status(ada, bob) === "offline" && status(bob, ada) === "offline", "the first answers");
    return [ada, bob];
  }
  const meet = (ada: Rookery, bob: Rookery) =>
    until(() => status(ada, bob) === "online" && status(bob, ada) === "online", "the presence", 10_000);

  test.each([
    ["writes in it, while it is open", true, (bob: Rookery, _: string, room: string) => bob.send(room, "Hello")],
    ["opens it, while it is not open", false, (bob: Rookery, ada: string) => bob.rest.direct(ada)],
  ])("both people of a new direct room are online when the second %s", async (_, isOpen, accept) => {
    const [ada, bob] = await strangers();
    const room = await ada.rest.direct(bob.me);
    ada.learnRoom(room);
    ada.send(room.id, "Hello");
    await until(() => bob.room(room.id), "the room");
    if (isOpen) for (const one of [ada, bob]) one.open(room.id);
    await accept(bob, ada.me, room.id);
    await meet(ada, bob);
  });

  test("a watched user who joins a room is online, and sees its members", async () => {
    const [ada, bob] = await strangers();
    const room = await ada.rest.createRoom({ name: "Meeting", visibility: "public" });
    ada.learnRoom(room);
    await bob.rest.join(room.id);
    await meet(ada, bob);
  });
});

test("a burst of 1,000 messages is stored once and in order within the server's rates, over a restart", async () => {
  // Higher than the defaults, with which it takes 34 seconds; the SDK has to learn them.
  const rates = { USER_SENDS_PER_SECOND: "400", USER_SENDS_BURST: "300", FRAMES_PER_SECOND: "500", FRAMES_BURST: "400" };
  const fast = await new Server(
    Object.fromEntries(Object.entries(rates).map(([key, value]) => [`ROOKERY__LIMITS__${key}`, value])),
  ).start();
  const ada = await connectUser(fast, "ada");
  try {
    const room = (await ada.rest.createRoom({ name: "Burst", visibility: "public" })).id;
    const limited: unknown[] = [];
    ada.connection.on("frame", (frame) => "code" in frame && frame.code === "rate_limited" && limited.push(frame));
    const sent = Array.from({ length: 1_000 }, (_, n) => `message ${n}`);
    const locals = sent.map((text) => ada.send(room, text));
    await ada.once("sent", ({ local }) => local === locals[400]);
    await fast.kill();
    await fast.start();
    expect(await ada.settled()).toEqual([]);

    const { head = 0 } = await ada.rest.room(room);
    const stored: unknown[] = [];
    for await (const { seq, kind, body } of ada.entries(room, 0)) {
      if (kind === "message") stored.push(body?.["text"]);
      if (seq === head) break;
    }
    expect(stored).toEqual(sent);
    expect(limited).toEqual([]);
  } finally {
    ada.close();
    await fast.stop();
  }
});
