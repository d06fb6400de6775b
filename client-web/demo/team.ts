/** Fills a new server with a fictional team that makes a hiking app. */
import { inThread, Rookery, type Body, type Id, type Seq } from "@rookery/sdk";
import { logo, sunrise } from "./pictures.js";

export const SERVER_NAME = "Larkspur Maps";
export const DEMO_PASSWORD = "walk the ridge";

/** By user name. The first is the administrator. */
const PEOPLE = {
  mara: { display_name: "Mara Lindqvist", colour: "#0f6b63" },
  tomas: { display_name: "Tomás Ferreira", colour: "#b8480f" },
  priya: { display_name: "Priya Raman", colour: "#6a43c7" },
  kenji: { display_name: "Kenji Okada", colour: "#1d5fc4" },
  amara: { display_name: "Amara Nwosu", colour: "#b8306f" },
};

export type Team = Record<keyof typeof PEOPLE, Rookery>;

/** A stored message. */
interface Said {
  room: Id;
  seq: Seq;
}

async function say(author: Rookery, room: Id, text: string, more: Body = {}): Promise<Said> {
  return { room, seq: (await author.rest.post(room, { kind: "message", body: { text, ...more } })).seq };
}

async function show(author: Rookery, room: Id, text: string, picture: Blob): Promise<Said> {
  author.files.send(room, picture, text);
  const [failed] = await author.settled();
  if (failed) throw new Error(`the picture was not sent: ${failed.code}`);
  return { room, seq: (await author.rest.room(room)).last!.seq };
}

const answer = (author: Rookery, { room, seq }: Said, text: string) =>
  author.rest.post(room, { kind: "reply", target: seq, body: inThread({ text }, false) });

async function react({ room, seq }: Said, emoji: string, ...people: Rookery[]): Promise<void> {
  for (const one of people) await one.rest.post(room, { kind: "reaction", target: seq, body: { emoji } });
}

async function createRoom(owner: Rookery, name: string, topic: string, team: Team): Promise<Id> {
  const { id } = await owner.rest.createRoom({ name, topic, visibility: "public" });
  for (const one of Object.values(team)) one.learnRoom(await (one === owner ? one.rest.room(id) : one.rest.join(id)));
  return id;
}

const pngFile = (bytes: Buffer, name: string): Blob => Object.assign(new Blob([new Uint8Array(bytes)], { type: "image/png" }), { name });

async function register(server: string, setupToken: string): Promise<Team> {
  const clients: [string, Rookery][] = [];
  for (const [name, { display_name, colour }] of Object.entries(PEOPLE)) {
    const client = new Rookery({ server, deviceLabel: "Demo" });
    await client.register({
      name,
      display_name,
      password: DEMO_PASSWORD,
      join_default_rooms: true,
      ...(!clients.length && { setup_token: setupToken }),
    });
    await client.rest.changeMe({ colour });
    await client.start();
    clients.push([name, client]);
  }
  return Object.fromEntries(clients) as Team;
}

async function greet({ mara, tomas, priya, kenji, amara }: Team): Promise<void> {
  const general = mara.rooms.find(({ name }) => name === "general")!.id;
  await mara.rest.changeRoom(general, { topic: "News for everybody" });
  const welcome = await say(
    mara,
    general,
    "Welcome to our new chat! 👋 Have a look at the rooms on the left, and try **threads**, reactions and search.",
  );
  await react(welcome, "🎉", tomas, priya, kenji, amara);
  await mara.rest.pin(general, welcome.seq);
  const hike = await say(amara, general, "Team hike on Friday: 12 km, one lake, and cake at the hut. Who is in?");
  await react(hike, "🥾", mara, tomas, kenji);
  await answer(priya, hike, "Me, if we start after ten.");
  await answer(amara, hike, "10:30 at the station, then.");
}

async function design(team: Team): Promise<void> {
  const { mara, tomas, priya, amara } = team;
  const room = await createRoom(priya, "design", "Maps, icons and everything else that people see", team);
  const draft = await show(priya, room, "A first draft of the app's icon:", pngFile(logo(), "icon.png"));
  await react(draft, "😍", mara, amara, tomas);
  await answer(tomas, draft, "Lovely. Does it still work at 16 pixels?");
  await answer(priya, draft, "It does: look at the tab of your browser.");
  await say(amara, room, "That goes into the store listing, too.");
}

async function release(team: Team): Promise<void> {
  const { mara, tomas, priya, kenji, amara } = team;
  const room = await createRoom(mara, "release", "Offline maps ship on Thursday", team);
  const hook = await mara.rest.incomingHooks.create(room, "Builds");
  await show(priya, room, "The start screen for this release:", pngFile(sunrise(), "sunrise.png"));
  const bug = await say(amara, room, "Two testers say that the map stays blank above the tree line.");
  await answer(kenji, bug, "I can reproduce it in flight mode. We wait for the network before we look into the cache.");
  await answer(tomas, bug, "So the tiles are there, and we just never show them? 🙈");
  await answer(kenji, bug, "Exactly. It is a small fix, give me ten minutes.");
  await answer(mara, bug, "Thank you! Then Thursday still holds.");
  await react(bug, "👀", kenji, mara);
  const code = [
    "async function tile(key: TileKey): Promise<Tile> {",
    "  // Ask the network last.",
    "  return (await cache.get(key)) ?? download(key);",
    "}",
  ];
  const fix = await say(kenji, room, ["Fixed: the cache comes first now.", "```ts", ...code, "```"].join("\n"));
  await react(fix, "🚀", mara, tomas, amara);
  await react(fix, "👍", priya);
  const fields = [
    { title: "Branch", value: "offline-maps", short: true },
    { title: "Tests", value: "1,284 passed", short: true },
  ];
  const posted = await fetch(hook.url, {
    method: "POST",
    body: JSON.stringify({ attachments: [{ color: "good", title: "Build 412 is ready for testers", fields }] }),
  });
  if (!posted.ok) throw new Error(`the webhook responded with ${posted.status}`);
  await say(tomas, room, "@mara it works on the summit, with no signal at all. Ready when you are!", { mentions: { users: [mara.me] } });
}

async function chatter(team: Team): Promise<void> {
  const { mara, tomas, priya, kenji } = team;
  const room = await createRoom(tomas, "trail-talk", "Where we walked at the weekend", team);
  await say(tomas, room, "The north ridge is free of snow again.");
  await say(kenji, room, "Good, my boots were getting bored.");
  await say(priya, (await priya.rest.direct(mara.me)).id, "Do you have a minute for the icons?");
  await say(mara, (await mara.rest.direct(kenji.me)).id, "Great catch today!");
}

/** Creates the team through the setup link. Its members stay connected, so they appear as online; the caller closes them. */
export async function createTeam(server: string, setupToken: string): Promise<Team> {
  const team = await register(server, setupToken);
  await team.mara.auth.request("PATCH", "/v1/admin/settings", { name: SERVER_NAME });
  await team.mara.auth.request("PUT", "/v1/admin/logo", pngFile(logo(), "logo.png"));
  for (const story of [chatter, greet, design, release]) await story(team);
  return team;
}
