/** The sample team of `make demo`. */
import { filesOf, textOf, threadOf, type Entry } from "@rookery/sdk";
import { expect, onTestFinished, test } from "vitest";
import { createTeam, DEMO_PASSWORD, SERVER_NAME } from "../../demo/team.js";
import { Server, WITHOUT_LIMITS } from "../server.js";

test("the demo has an administrator, and rooms with threads, reactions, code, a picture and a card", async () => {
  const server = await new Server(WITHOUT_LIMITS).start();
  onTestFinished(() => server.stop());
  const team = await createTeam(server.url, await server.setupToken());
  onTestFinished(() => Object.values(team).forEach((client) => client.close()));

  const [mara, tomas] = await Promise.all([team.mara.signIn("mara", DEMO_PASSWORD), team.tomas.signIn("tomas", DEMO_PASSWORD)]);
  expect([mara, tomas].map(({ user }) => user.permissions?.administration)).toEqual(["full", undefined]);
  expect(tomas.server).toEqual({ name: SERVER_NAME, logo: expect.any(String) });

  const { rest } = team.tomas;
  const pages = await Promise.all((await rest.rooms()).items.map(({ id }) => rest.entries(id, { after: 0 }, 100)));
  const entries = pages.flatMap((page) => page.entries);
  const features: Record<string, (entry: Entry) => unknown> = {
    thread: (entry) => threadOf(entry),
    reaction: ({ kind }) => kind === "reaction",
    code: (entry) => textOf(entry).includes("```ts"),
    picture: (entry) => filesOf(entry).some(({ width }) => width),
    card: ({ body }) => body?.["cards"],
  };
  expect(Object.keys(features).filter((name) => !entries.some(features[name]!))).toEqual([]);
});
