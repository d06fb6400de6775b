/** Keys outlast a session that expires or that a restore ends. They are deleted when it is revoked: that is how people react to theft. */
import { REFRESH_MS, within } from "../deadline.js";
import type { Id } from "../wire.js";
import type { Context } from "./keys.js";

/** Whether the server says that a session can't be resumed. Without a response, the keys stay until the next question. */
export function isRevoked({ platform: { clock, fetch }, server }: Context, device: Id): Promise<boolean> {
  const ask = async (signal: AbortSignal) => {
    const response = await fetch(`${server.replace(/\/$/, "")}/v1/sessions/${device}/state`, { method: "GET", signal });
    const { state, code } = (await response.json()) as { state?: string; code?: string };
    // Release `8844b0a6` lacks the route, and resumes no session. The error page of a proxy has no code.
    return state === "revoked" || code === "not_found";
  };
  return within(clock, REFRESH_MS, ask).catch(() => false);
}

/** Deletes the stored keys of revoked sessions other than `current`. Returns whether there are other keys, and all of them stay. */
export async function deleteRevoked(context: Context, current?: Id): Promise<boolean> {
  const { storage, isOfOneServer } = context;
  const others = ((isOfOneServer && (await storage.devices?.())) || []).filter((device) => device !== current);
  const revoked = await Promise.all(others.map((device) => isRevoked(context, device)));
  for (const device of others.filter((_, at) => revoked[at])) await storage.clear(device);
  return others.length > 0 && !revoked.includes(true);
}
