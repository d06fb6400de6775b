/** The web client that is inside a server, with and without its encryption library. `make install-test` gives it one from `cargo install`. */
import { expect, onTestFinished, test } from "vitest";
import { Server } from "../server.js";
import { createRoomToEncrypt, dialog, ENCRYPT, saveCode, switchOn } from "./encrypting.js";
import { isFirefox, Person } from "./person.js";

async function arrive(): Promise<Person> {
  const server = await new Server().start();
  onTestFinished(() => server.stop());
  // Not `server.page`, which would serve the client of this checkout.
  const ada = await Person.arrive("ada", server.url);
  onTestFinished(() => ada.leave());
  return ada;
}

test.runIf(process.env["ROOKERY_TEST_INSTALLED"])("an installed server's web client sends an encrypted message", async () => {
  const ada = await (await arrive()).register();
  const room = await createRoomToEncrypt(ada, "Vault");
  await switchOn(ada);
  await saveCode(ada);
  const sent: string[] = [];
  ada.page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => sent.push(String(payload))));
  await ada.page.reload();
  await ada.say("secret plan");
  await ada.hears("secret plan");
  expect(sent.filter((frame) => frame.includes(room) && frame.includes('"send"'))).not.toEqual([]);
  expect(sent.filter((frame) => frame.includes("secret"))).toEqual([]);
});

// In Firefox, Playwright can't replace responses.
test.skipIf(isFirefox)("a web client that was built without the library says so", async () => {
  const ada = await arrive();
  await ada.context.addInitScript(() => Reflect.deleteProperty(Navigator.prototype, "serviceWorker"));
  // The name that the bundler leaves in the code if it does not find the file.
  await ada.context.route(/\/assets\/encryption-[^/]+\.js$/, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, body: (await response.text()).replace(/encryption-[\w-]+\.wasm/, "../../encryption.wasm") });
  });
  await createRoomToEncrypt(await ada.register(), "Vault");
  await dialog(ada, ENCRYPT).getByText("This server was installed without encryption").waitFor();
  expect(await dialog(ada, ENCRYPT).getByRole("button", { name: "Switch on for good" }).count()).toBe(0);
});
