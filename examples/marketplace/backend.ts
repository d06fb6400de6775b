/** A marketplace: buyers and sellers write to each other, and make and accept offers. Run it with `make example-marketplace`. */
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { Backend, verifyMessageHook, type MessageVerdict } from "@rookery/sdk/backend";

const { ROOKERY_URL = "", ROOKERY_KEY = "", PORT = "3000" } = process.env;
const [chat, origin] = [new Backend(ROOKERY_URL, ROOKERY_KEY), `http://127.0.0.1:${PORT}`];
const page = readFileSync("index.html", "utf8").replaceAll("ROOKERY_URL", ROOKERY_URL);

// This file stands for your database.
const { users, deals } = JSON.parse(readFileSync("sample.json", "utf8")) as typeof import("./sample.json");
for (const { id, name } of users) await chat.putUser(id, { name });
for (const { id, item, buyer, seller, question } of deals) {
  await chat.putRoom(id, { name: item, members: [buyer, seller], only_members: true });
  await chat.send(id, question, { id: "question", from: buyer });
}
await chat.putSettings({ read_receipts: true });
const { secret } = await chat.putMessageHook(`${origin}/check`);

function check({ text }: { text: string }): MessageVerdict {
  if (/gift ?card/i.test(text)) return { action: "reject", reason: "Please pay through the marketplace." };
  const hidden = text.replace(/\+?\d(?:[ ()/.-]{0,2}\d){8,}/g, "•••");
  return hidden === text ? { action: "accept" } : { action: "replace", text: hidden, reason: "We hide phone numbers to protect you." };
}

/** The price is from `trusted`, which no user can write. Accepting twice changes nothing. */
async function accept(room: string, seq: number, user: string): Promise<void> {
  const [message] = await chat.entries(room, { after: seq - 1, limit: 1 });
  const { offer } = (message?.body?.["trusted"] ?? {}) as { offer?: number };
  if (!offer || message?.type !== "message" || message.from === user) throw new Error("this is no offer of the other party");
  const files = [{ name: "invoice.txt", content: `Deal ${room}: €${offer}\n` }];
  await chat.send(room, "", { id: `sold-${seq}`, cards: [{ title: { text: `Sold for €${offer}` } }], files });
  await chat.edit(room, seq, { trusted: { offer, accepted: true } });
  await chat.putRoom(room, { trusted: { sold: true } });
}

async function respond(request: IncomingMessage): Promise<unknown> {
  const { pathname, searchParams } = new URL(request.url!, origin);
  if (pathname === "/check") return check(await verifyMessageHook(secret, request.headers, await buffer(request)));
  // Here, visitors say who they are. In your product, take the user from your sign-in.
  const { user = "", room = "", price = "", seq } = Object.fromEntries(searchParams);
  if (pathname === "/token") return { token: users.some(({ id }) => id === user) ? await chat.token(user) : null };
  const isParty = deals.some(({ id, buyer, seller }) => id === room && [buyer, seller].includes(user));
  if (request.method !== "POST" || !isParty || (await chat.getRoom(room)).trusted?.["sold"])
    throw new Error("this is no open deal of this user");
  if (pathname === "/accept") return accept(room, Number(seq), user);
  if (pathname !== "/offer" || !/^[1-9]\d{0,4}$/.test(price)) throw new Error("this is no valid offer");
  return chat.send(room, `Offer: €${price}`, { from: user, trusted: { offer: Number(price) } });
}

createServer((request, response) => {
  if (/^\/($|\?)/.test(request.url!)) return void response.writeHead(200, { "content-type": "text/html" }).end(page);
  response.setHeader("content-type", "application/json").setHeader("cache-control", "no-store");
  respond(request).then(
    (result) => response.end(JSON.stringify(result)),
    (error: Error) => response.writeHead(400).end(JSON.stringify(error.message)),
  );
}).listen(Number(PORT), "127.0.0.1", () =>
  console.log(`Open ${origin}/?user=sam (a seller) and ${origin}/?user=ada (a buyer) side by side.`),
);
