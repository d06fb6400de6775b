/** A support desk: an assistant answers in the shop's page, and hands over to agents in Rookery's web client. Run it with `make example-support-desk`. */
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { Backend, type BackendEvent } from "@rookery/sdk/backend";

const { ROOKERY_URL = "", ROOKERY_KEY = "", PORT = "3000" } = process.env;
const chat = new Backend(ROOKERY_URL, ROOKERY_KEY);
const page = readFileSync("index.html", "utf8").replaceAll("ROOKERY_URL", ROOKERY_URL);
const assistant = await chat.putUser("assistant", { name: "Ridgeline Assistant", bot: true });

// These stand for your sign-in and your database: here, every visitor is Ada.
const customer = { id: "c42", name: "Ada Okafor", agent: "mara", facts: { email: "ada@example.org", plan: "Summit Club", orders: 7 } };
const order = { order: "R-2041", item: "Two-person tent", paid: true, tracking: "https://example.org/R-2041" };

/** The room's id contains the customer's, so nobody can name another customer's ticket. */
async function openTicket(ticket: string): Promise<string> {
  await chat.putUser(customer.id, { name: customer.name, trusted: customer.facts });
  await chat.putRoom(`${customer.id}-${ticket}`, {
    name: `${customer.name}, ticket ${ticket}`,
    topic: `Order ${order.order}`,
    members: [customer.id, assistant.id],
    trusted: order,
  });
  return chat.token(customer.id);
}

/** Gives a ticket to the customer's agent, or else to another. Doing this twice changes nothing. */
async function handOver({ room, id }: BackendEvent): Promise<void> {
  const staff = await chat.staff();
  const agent = staff.find(({ name }) => name === customer.agent) ?? staff[0];
  if (!agent) throw new Error("an administrator has to name this backend's staff");
  const fields = [
    { title: "Item", value: order.item, short: true },
    { title: "Status", value: "Shipped", short: true },
  ];
  const cards = [{ title: { text: `Order ${order.order}`, url: order.tracking }, fields }];
  await chat.send(room, `Thank you. ${agent.display_name} will be with you shortly.`, { id: `greeting-${id}`, cards });
  await chat.putStaff(room, agent.user_id, { unread: true, role: "admin" });
}

/** This stands for your language model. `assist` does not call it while an agent is in the room. */
async function* reply(question: BackendEvent) {
  yield { status: "Looking at your order…" };
  if (!/\b(where|track)/i.test(question.text)) return handOver(question);
  yield* [`Your order ${order.order} has shipped. `, `You can follow it at ${order.tracking}`, { data: { sources: [order.tracking] } }];
}

createServer(async (request, response) => {
  const ticket = /^\/tickets\/(\d{1,9})\/token$/.exec(request.url!)?.[1];
  try {
    const content = ticket ? await openTicket(ticket) : page.replaceAll("CUSTOMER_ID", customer.id);
    response.writeHead(200, { "content-type": ticket ? "text/plain" : "text/html", "cache-control": "no-store" }).end(content);
  } catch (error) {
    console.error(error);
    response.writeHead(502).end();
  }
}).listen(Number(PORT), "127.0.0.1", () => console.log(`The customer's page is at http://127.0.0.1:${PORT}/`));

await Promise.all([
  chat.assist(assistant.id, reply),
  chat.listen(async (event) => {
    if (event.type === "unattended") await handOver(event);
    if (event.type === "room" && event.body?.["archived"])
      console.log(`${event.from_staff ?? "An administrator"} has closed ${event.room}.`);
    if (event.type === "unread") console.log(`Now you would mail ${event.user} that a reply is waiting in ${event.room}.`);
  }),
]);
