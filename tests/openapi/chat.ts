// Sends a message through the generated TypeScript client, and prints it as the server has it.
import createClient from "openapi-fetch";
import type { components, paths } from "./rookery.js";

declare const process: { argv: string[] };
const [baseUrl, name, password] = process.argv.slice(2) as [string, string, string];

function data<T>(answer: { data?: T; error?: components["schemas"]["Problem"] }): T {
  if (answer.data === undefined) throw new Error(answer.error?.detail);
  return answer.data;
}

const session = data(await createClient<paths>({ baseUrl }).POST("/v1/accounts", { body: { name, password, invite: null } }));
const client = createClient<paths>({ baseUrl, headers: { authorization: `Bearer ${session.access_token}` } });
const room = data(await client.POST("/v1/rooms", { body: { name: "Birds", visibility: "public" } }));
const path = { room: room.id };
const body = { text: "Hello from TypeScript", own: 7 };
const { seq } = data(await client.POST("/v1/rooms/{room}/entries", { params: { path }, body: { kind: "message", body, writer: "" } }));
data(await client.GET("/v1/rooms", { params: { query: { cursor: "" } } }));
const page = data(await client.GET("/v1/rooms/{room}/entries", { params: { path, query: { after: seq - 1 } } }));
console.log(page.entries[0]?.body?.text);
