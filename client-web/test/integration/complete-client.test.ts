/** The client that the manual of the last release prints. It follows a room's log. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";

interface Chat {
  send(kind: string, body: object, target?: number): Promise<{ seq: number }>;
  older(): Promise<void>;
  close(): void;
}
interface Message {
  body?: { text: string };
  masked?: string;
  author: string;
  reactions: { emoji: string }[];
}
type ChatClass = new (server: string, room: string, token: () => string, show: (messages: Message[]) => void) => Chat;

const code = readFileSync(new URL("../../../tests/surface/released/complete-client.js", import.meta.url), "utf8");
const PrintedChat = new Function(`"use strict"; ${code}; return Chat;`)() as ChatClass;

let server: Server;
const chats: Chat[] = [];
beforeAll(async () => {
  server = await new Server(WITHOUT_LIMITS).start();
});
afterAll(async () => {
  chats.forEach((chat) => chat.close());
  await server?.stop();
});

async function post(path: string, body: object, token?: string) {
  const headers = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) };
  const response = await fetch(`${server.url}/v1/${path}`, { method: "POST", headers, body: JSON.stringify(body) });
  return (await response.json()) as { id: string; access_token: string };
}

function open(room: string, token: string) {
  const line = ({ author, body, masked, reactions }: Message) =>
    `${author}: ${masked ?? body?.text}${reactions.map(({ emoji }) => emoji).join("")}`;
  let lines: string[] = [];
  const chat = new PrintedChat(
    server.url,
    room,
    () => token,
    (messages) => (lines = messages.map(line)),
  );
  chats.push(chat);
  return {
    send: chat.send.bind(chat),
    older: () => chat.older(),
    lines: () => lines,
    shows: (wanted: string) => until(() => lines.includes(wanted), wanted),
  };
}

test("it shows history, edits, reactions and deletions, also after its server was killed", async () => {
  const register = async (name: string) => (await post("accounts", { name, password: PASSWORD })).access_token;
  const [idas, joans] = [await register("ida"), await register("joan")];
  const { id: room } = await post("rooms", { name: "Breakfast", visibility: "public", history: "all" }, idas);
  await post(`rooms/${room}/join`, {}, joans);
  const ida = open(room, idas);
  const { seq } = await ida.send("message", { text: "At 8" });
  await Promise.all(Array.from({ length: 60 }, (_, n) => ida.send("message", { text: `Talk ${n}` })));
  await ida.send("edit", { text: "At 9" }, seq);
  await ida.send("reaction", { emoji: "👍" }, seq);

  const joan = open(room, joans);
  const bothShow = (line: string) => Promise.all([ida.shows(line), joan.shows(line)]);
  await joan.shows("ida: Talk 59");
  expect(joan.lines()).toHaveLength(50);
  await Promise.all([joan.older(), ida.older()]);
  await bothShow("ida: At 9👍");
  await joan.send("reaction", { emoji: "🍋" }, seq);
  await ida.send("reaction", { emoji: "👍", remove: true }, seq);
  const mistake = await ida.send("edit", { text: "At 19" }, seq);
  await bothShow("ida: At 19🍋");
  await ida.send("deletion", {}, mistake.seq);
  await bothShow("ida: At 9🍋");
  await expect(joan.send("edit", { text: "Not mine" }, seq)).rejects.toThrow("forbidden");
  await joan.send("message", { text: "Hello" });
  await bothShow("joan: Hello");

  await server.kill();
  const waiting = joan.send("message", { text: "From a tunnel" });
  await server.start();
  await waiting;
  await bothShow("joan: From a tunnel");
  await ida.send("deletion", {}, seq);
  await bothShow("ida: deleted");
  expect(joan.lines()).toHaveLength(63);
  expect(ida.lines()).toEqual(joan.lines());
});
