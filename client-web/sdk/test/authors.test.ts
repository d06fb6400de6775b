/** The profiles of users who write in an open room. */
import { expect, test, vi } from "vitest";
import { id, World } from "./fake.js";

test.each([
  ["come over the connection", true, 2, 0],
  ["come over REST if the server refuses the frame", false, 2, 2],
])("the profiles of new authors %s", async (_, answersAuthors, frames, requests) => {
  const world = new World();
  const { server, clock } = world;
  const room = server.room("yard");
  server.answersAuthors = answersAuthors;
  const rookery = await world.tab();
  const asked = vi.spyOn(rookery.rest, "users");
  rookery.open(room.id);
  await clock.until(() => rookery.timeline(room.id).live);
  for (const name of ["bob", "eve"]) server.name(name, name);
  server.say(room, "Hello");
  server.tellAll({ type: "typing", room: room.id, user: id("eve") });
  for (const name of ["bob", "eve"]) await clock.until(() => rookery.people.profile(id(name))?.name === name);
  expect([server.of("authors").length, asked.mock.calls.length, rookery.people.isAuthor(id("bob"))]).toEqual([
    frames,
    requests,
    answersAuthors,
  ]);
  rookery.closeRoom(room.id);
  await clock.until(() => !rookery.people.isAuthor(id("bob")));
});

test("a user beyond the limit is watched as soon as there is a place", async () => {
  const world = new World();
  world.server.limits.watched_users = 1;
  const { people } = await world.tab();
  const stop = people.watch([id("bob")]);
  people.watch([id("eve")]);
  stop();
  await world.clock.until(() => world.server.of("watch").length === 2);
  expect(world.server.of("watch").map(({ users }) => users)).toEqual([[id("bob")], [id("eve")]]);
});

test("watching too many users causes a fault that names the limit, also on the next connection", async () => {
  const world = new World();
  world.server.limits.watched_users = 1;
  const rookery = await world.tab();
  const faults: unknown[] = [];
  rookery.on("fault", (fault) => faults.push(fault));
  const stopBob = rookery.people.watch([id("bob")]);
  expect(faults).toEqual([]);
  const stopEve = rookery.people.watch([id("eve")]);
  expect(faults).toEqual([{ what: "too many watched users", detail: { limit: 1 } }]);
  rookery.connection.stop();
  rookery.connection.start();
  await world.clock.until(() => faults.length === 2);
  // `unwatch` has the same limit, so it omits users who were only waiting.
  stopEve();
  stopBob();
  await world.clock.until(() => world.server.of("unwatch").length > 0);
  expect(world.server.of("unwatch")).toMatchObject([{ users: [id("bob")] }]);
});
