/** Keys outlast a session that expires or that a restore ends. They are deleted when it is revoked: that is how people react to theft. */
import { socketUrl } from "../connection/address.js";
import { REFRESH_MS, within } from "../runtime/deadline.js";
import type { Id } from "../protocol/wire.js";
import type { Context } from "./context.js";

/**
 * The record with the server and the user of a device, in storage that may also hold devices of bots and of other servers. A server
 * reports every device that it does not know as revoked, so it is asked only about devices that have this record.
 */
const OWNER = "sdk-owner";

/** Records that a device belongs to this server and user. Call it while holding the device's lock. */
export async function storeOwner(context: Context, device: Id, user: Id): Promise<void> {
  if ((await ownerOf(context, device)) === user) return;
  await context.storage.store(device, OWNER, new TextEncoder().encode(`${user}\n${socketUrl(context.server)}`));
}

/** The user of a stored device. Undefined unless the device is known to belong to this server. */
export async function ownerOf({ storage, server }: Context, device: Id): Promise<Id | undefined> {
  const [user, url] = new TextDecoder().decode(await storage.load(device, OWNER)).split("\n");
  return url === socketUrl(server) ? user : undefined;
}

/** Whether the server says that a session can't be resumed. Without a response, the keys stay until the next question. */
export function isRevoked({ platform: { clock, fetch }, server }: Context, device: Id): Promise<boolean> {
  const ask = async (signal: AbortSignal) => {
    const response = await fetch(`${server}/v1/sessions/${device}/state`, { method: "GET", signal });
    const { state } = (await response.json()) as { state?: string };
    return state === "revoked";
  };
  return within(clock, REFRESH_MS, ask).catch(() => false);
}

/** Deletes the stored keys of revoked sessions other than `current`. Returns whether there are other keys, and all of them stay. */
export async function deleteRevoked(context: Context, current?: { device: Id; user: Id }): Promise<boolean> {
  const { storage, isOfOneServer } = context;
  const others: Id[] = [];
  for (const device of (await storage.devices?.()) ?? []) {
    if (device !== current?.device && (isOfOneServer || (current && (await ownerOf(context, device)) === current.user)))
      others.push(device);
  }
  const revoked = await Promise.all(others.map((device) => isRevoked(context, device)));
  for (const device of others.filter((_, at) => revoked[at])) await storage.clear(device);
  return others.length > 0 && !revoked.includes(true);
}
