/** An app in React Native continues with what the SDK of 0.4.0 has stored on the device. */
import { expect, onTestFinished, test } from "vitest";
import { Rookery } from "@rookery/sdk";
import { Backend } from "@rookery/sdk/backend";
import released from "../fixtures/storage-0.4.0.json";
import { contentOf, NativeApp } from "../nativeapp.js";
import { shownBy, startWithReleasedData } from "../released.js";
import { until } from "../server.js";

const RELEASE = "652ede7e";
/** Without these settings, the server refuses registrations. It may not call these URLs. */
const FCM = { ROOKERY__PUSH__FCM_URL: "https://127.0.0.1:1", ROOKERY__PUSH__FCM_TOKEN_URL: "https://127.0.0.1:1/token" };

test("the history is shown without a network, unsent messages and files are sent, and the push registration can be ended", async () => {
  const server = await startWithReleasedData(RELEASE, FCM);
  onTestFinished(() => server.stop());
  const backend = new Backend(server.url, shownBy(RELEASE).backend!.keys["full"]!);
  const options = { server: server.url, token: () => backend.token("42") };
  const records = Object.entries(released.native).map(([key, value]) => [key.replace("{server}", server.url), value] as const);
  const app = new NativeApp(new Map(records), false);
  // The stored history expires after 30 days.
  app.aheadMs = (JSON.parse(released.native["rookery.1 {server} history"]) as { at: number }).at - Date.now();
  const rookery = new app.sdk.NativeRookery({ ...options, ...app.modules });
  onTestFinished(() => (rookery.close(), app.kill()));
  rookery.start().catch(() => {});
  const { id: room } = await rookery.openExternal("order-17");
  const texts = () => [...rookery.messages(room)].map(({ text }) => text).slice(-4);
  const all = ["Shipped today", "Status?", "From a tunnel", "My size"];
  await expect.poll(texts, { timeout: 30_000 }).toEqual(all);

  app.aheadMs = 0;
  app.setOnline(true);
  const { seq, files } = await until(
    () => rookery.messages(room).find(({ state, files }) => state === "stored" && files.length),
    "the file",
  );
  expect(contentOf(await rookery.files.read({ room, seq: seq! }, files[0]!)).toString()).toBe("Größe 42");
  expect((await backend.entries("order-17")).slice(-3).map(({ text }) => text)).toEqual(all.slice(1));

  // The data folder is older than the registration, so the test repeats the request.
  const other = new Rookery(options);
  onTestFinished(() => other.close());
  const apps = async () => (await other.auth.request<{ apps?: unknown[] }>("GET", "/v1/me/push")).apps ?? [];
  await other.auth.request("PUT", "/v1/me/push/fcm", { token: "an-invented-token" });
  expect(await apps()).toHaveLength(1);
  await rookery.push.unregister();
  expect(await apps()).toEqual([]);
});
