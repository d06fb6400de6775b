/** What the shop of `docs/build/embedding.md` has before it gets a chat. The cookie `user` stands for a sign-in. `shop.py` is the same. */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import { Hono, type Context } from "hono";
import { getCookie } from "hono/cookie";
import { HTTPException } from "hono/http-exception";

export const app = new Hono();

export function currentUser(context: Context): { id: number; name: string } {
  const id = Number(getCookie(context, "user"));
  if (!id) throw new HTTPException(401);
  return { id, name: `User ${id}` };
}

export const findOrder = (id: string) => ({ id: Number(id), customer: 100 + Number(id), agent: 1 });
/** Takes as long as a slow database, so that many kills fall between reading an event and answering it. */
export const statusOf = (room: string): Promise<string> => setTimeout(60, `${room} has been shipped`);
export const notify = async (user: string, room: string): Promise<void> => console.log(`notified ${user} of ${room}`);

const server = createServer(async (request, response) => {
  const init = { method: request.method!, headers: request.headers as Record<string, string> };
  const body = request.method === "GET" ? null : new Uint8Array(await buffer(request));
  const answer = await app.request(request.url!, { ...init, body });
  response.writeHead(answer.status, { "content-type": "text/plain" }).end(await answer.text());
}).listen(0, "127.0.0.1", () => console.log(`Running on http://127.0.0.1:${(server.address() as AddressInfo).port}`));
