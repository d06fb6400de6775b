/** Devices with keys, on the SDK. */
import { join } from "node:path";
import type { Id, RookeryOptions } from "@rookery/sdk";
import type { Encryption } from "@rookery/sdk/encryption";
// By path: measurements run with the aliases of the page.
import { Rookery } from "../sdk/src/index.js";
import { until, type Server } from "./server.js";
import { PASSWORD } from "./users.js";

export interface KeyDevice {
  rookery: Rookery;
  keys: Encryption;
}

/** The keys are in the server's temporary folder, beside its data. */
export const keyFolder = (server: Server): string => join(server.folder, "keys");

/** Not signed in yet. The caller closes it. */
export async function newDevice(server: Server, options: RookeryOptions = {}): Promise<KeyDevice> {
  const rookery = new Rookery({
    server: server.url,
    encryption: () => import("../sdk/src/encryption/node.js"),
    keys: keyFolder(server),
    ...options,
  });
  return { rookery, keys: await rookery.encryption() };
}

/** Registers a user, and makes their keys. Returns the recovery code. */
export async function registerWithKeys({ rookery, keys }: KeyDevice, name: string): Promise<string> {
  await rookery.register({ name, password: PASSWORD });
  const account = await keys.createKeys();
  if (account.state !== "ready") throw new Error(`new keys are ${account.state}`);
  return account.recovery_code!;
}

/** Connects, and opens a room. */
export async function enter({ rookery }: KeyDevice, room: Id): Promise<void> {
  await rookery.start();
  rookery.open(room);
  await until(() => rookery.timeline(room).entries.length, "the room");
}
