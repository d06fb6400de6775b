/** A browser that has the keys where release 8844b0a6 has stored them reads on without being asked for anything. */
import { expect, onTestFinished, test } from "vitest";
import { shownBy, startWithReleasedData } from "../released.js";
import { openRoom } from "./encrypting.js";
import { Person } from "./person.js";

const { encrypted } = shownBy("8844b0a6");

async function storeKeys(files: Record<string, string>): Promise<void> {
  const opening = indexedDB.open("rookery.keys", 1);
  opening.onupgradeneeded = () => {
    const table = opening.result.createObjectStore("records");
    for (const [path, content] of Object.entries(files)) table.put(Uint8Array.from(atob(content), (byte) => byte.charCodeAt(0)), path.split("/"));
  };
  await new Promise((resolve) => (opening.onsuccess = resolve));
  opening.result.close();
  localStorage.setItem("rookery.signed_in", "true");
  localStorage.setItem("rookery.keys", Object.keys(files)[0]!.split("/")[0]!);
}

test("keys in IndexedDB open an encrypted room", async () => {
  const server = await (await startWithReleasedData("8844b0a6")).serveDist();
  onTestFinished(() => server.stop());
  const bob = await Person.arrive("bob", server.page);
  onTestFinished(() => bob.leave());
  await bob.page.goto(`${server.page}/rook.svg`);
  await bob.page.evaluate(storeKeys, encrypted.device.files);
  await bob.context.addCookies([{ name: "rookery_refresh", value: encrypted.device.refresh_token, domain: "127.0.0.1", path: "/v1/sessions" }]);

  await bob.page.goto(server.page);
  await bob.ready();
  await openRoom(bob, encrypted.room);
  await bob.hears("Only for us, put right");
  await bob.say("after the update");
  await bob.hears("after the update");
  expect(await bob.page.getByRole("button", { name: "Unlock this device" }).count()).toBe(0);
});
