/** A bot that echoes every message of a room, once. With `AFTER`, also those that came behind that entry while it was away. */
import { Rookery, type EntriesGap } from "@rookery/sdk";

const [server, room, position] = process.argv.slice(2);
if (!server || !room) throw new Error("usage: echo-bot SERVER ROOM [AFTER]");

const [name, password] = ["echo-bot", "correct horse battery"];
const rookery = new Rookery({ server });
await rookery.signIn(name, password).catch(() => rookery.register({ name, password })); // registers the first time
await rookery.start();
const joined = await rookery.rest.join(room);
let after = position ? Number(position) : joined.head;

const stop = new AbortController();
process.once("SIGINT", () => stop.abort());
console.log(`echoing in ${room}; Ctrl C stops`);

const onGap = (gap: EntriesGap) => console.log(`${gap.code}: going on after ${gap.upto}`);
// In order, each once, also after reconnects. It throws if the client ends.
for await (const entry of rookery.entries(room, after, { signal: stop.signal, onGap })) {
  if (entry.kind === "message" && entry.from !== rookery.me && entry.body) rookery.reply(room, entry.seq, String(entry.body["text"] || "…"));
  after = entry.seq;
}

for (const { code } of await rookery.settled()) console.log(`an answer was not stored: ${code}`);
rookery.close();
console.log(`to go on from here: echo-bot ${server} ${room} ${after}`);
