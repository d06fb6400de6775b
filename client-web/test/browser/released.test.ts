/** The application continues with what earlier releases have stored in the browser. */
import { expect, onTestFinished, test } from "vitest";
import { releasedStorage, shownBy, startWithReleasedData } from "../released.js";
import { Server, until, WITHOUT_LIMITS } from "../server.js";
import { connectUser, fill } from "../users.js";
import { openRoom } from "./encrypting.js";
import { Person } from "./person.js";

const { encrypted } = shownBy("8844b0a6");

async function storeKeys(files: Record<string, string>): Promise<void> {
  const opening = indexedDB.open("rookery.keys", 1);
  opening.onupgradeneeded = () => {
    const table = opening.result.createObjectStore("records");
    for (const [path, content] of Object.entries(files))
      table.put(
        Uint8Array.from(atob(content), (byte) => byte.charCodeAt(0)),
        path.split("/"),
      );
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
  await bob.context.addCookies([
    { name: "rookery_refresh", value: encrypted.device.refresh_token, domain: "127.0.0.1", path: "/v1/sessions" },
  ]);

  await bob.page.goto(server.page);
  await bob.ready();
  await openRoom(bob, encrypted.room);
  await bob.hears("Only for us, put right");
  await bob.say("after the update");
  await bob.hears("after the update");
  expect(await bob.page.getByRole("button", { name: "Unlock this device" }).count()).toBe(0);
});

test("the last room, the place in it and the preferences of 0.2.0 still apply", async () => {
  const server = await (await new Server(WITHOUT_LIMITS).start()).serveDist();
  onTestFinished(() => server.stop());
  const account = await connectUser(server, "ada");
  const { id: room } = await account.rest.createRoom({ name: "Yard", visibility: "public" });
  await fill(
    account,
    room,
    Array.from({ length: 90 }, (_, at) => `line ${at + 1}`),
  );
  const [user, token] = [account.me, account.auth.session!.refresh_token!];
  account.close();
  const ada = await Person.arrive("ada", server.page);
  onTestFinished(() => ada.leave());
  const { page } = ada;
  await page.goto(`${server.page}/rook.svg`);
  await page.evaluate(
    (values) => void Object.assign(localStorage, values, { "rookery.signed_in": "true" }),
    releasedStorage("application", { user, room }),
  );
  await ada.context.addCookies([{ name: "rookery_refresh", value: token, domain: "127.0.0.1", path: "/v1/sessions" }]);

  await page.goto(server.page);
  await until(() => page.evaluate((hash) => location.hash === hash, `#/room/${room}/thread/3`), "the last thread");
  await until(() => ada.isInSight(page.locator('article[data-seq="22"]')), "the place");
  expect(await page.locator("html").getAttribute("data-text-size")).toBe("large");
  await page.getByRole("button", { name: "Only unread rooms", pressed: true }).click();
  const list = page.getByRole("navigation", { name: "Rooms" });
  await list.getByRole("button", { name: /^Work/, expanded: false }).waitFor();
  const order = async () => (await list.locator("h2, a").allTextContents()).join().match(/Home|Work|Yard|Rooms/g);
  await expect.poll(order, { timeout: 30_000 }).toEqual(["Home", "Work", "Yard", "Rooms"]);
});
