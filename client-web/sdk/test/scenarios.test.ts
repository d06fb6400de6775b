/** The scenarios that the Rust SDK passes, too: `protocol/fixtures/scenarios.json`. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { ErrorCode, Rookery } from "@rookery/sdk";
import { id, World } from "./fake.js";

type Answer = "silence" | { code: ErrorCode; definite: boolean };

interface Step {
  send?: string;
  say?: string;
  connection?: "lost" | "back";
  restart?: true;
  answer?: Record<string, Answer>;
}

interface Scenario {
  name: string;
  steps: Step[];
  log: string[];
  numbers: number[];
  shown: string[];
  failed: [string, ErrorCode][];
}

const file = new URL("../../../protocol/fixtures/scenarios.json", import.meta.url);
const { scenarios } = JSON.parse(readFileSync(file, "utf8")) as { scenarios: Scenario[] };

/** Runs the steps; returns the world and the client at the end. */
async function play(steps: Step[]) {
  const world = new World();
  const room = world.server.room("room");
  const answers = new Map<string, Answer>();
  world.server.decide = (frame) => {
    const answer = answers.get(String(frame.body["text"]));
    return answer === "silence" ? "store_silently" : answer;
  };
  const open = async (): Promise<Rookery> => {
    const client = await world.tab();
    client.open(room.id);
    await world.clock.until(() => client.timeline(room.id).live, "the open room");
    return client;
  };
  let client = await open();
  // A process that starts without a connection is started when it is back: signing in needs the server.
  let waits = false;
  const settled = () =>
    client
      .pending(room.id)
      .every(({ state, body }) => state === "failed" || state === "unknown" || answers.get(String(body["text"])) === "silence");
  for (const step of steps) {
    if (step.answer) Object.entries(step.answer).forEach(([text, answer]) => answers.set(text, answer));
    if (step.send !== undefined) client.send(room.id, step.send);
    if (step.say !== undefined) world.server.say(room, step.say);
    if (step.connection === "lost") {
      world.server.kill();
      await world.clock.until(() => client.connection.state !== "ready", "the break");
    }
    if (step.restart) {
      await world.clock.advance(100);
      client.close();
      if (world.server.up) client = await open();
      else waits = true;
    }
    if (step.connection === "back") {
      world.server.up = true;
      if (waits) client = await open();
      waits = false;
      await world.clock.until(() => client.timeline(room.id).live, "the connection");
    }
    if (world.server.up) await world.clock.until(settled, "the answers");
  }
  await world.clock.until(() => client.timeline(room.id).entries.length === room.head, "all entries");
  return { client, room };
}

test.each(scenarios)("$name", async ({ steps, log, numbers, shown, failed }) => {
  const { client, room } = await play(steps);
  expect(room.texts()).toEqual(log);
  expect(room.log.filter((entry) => entry.from === id("alice")).map((entry) => entry.n)).toEqual(numbers);
  expect(client.timeline(room.id).entries.map((entry) => entry.body?.["text"])).toEqual(shown);
  expect(client.pending(room.id).map(({ body, code }) => [body["text"], code])).toEqual(failed);
  client.close();
});
