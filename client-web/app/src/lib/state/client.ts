/** The page's one client of the SDK. */
import type { RookeryOptions } from "@rookery/sdk";
import { host, isEmbedded, isInbox } from "../page/host.js";
import { server } from "../page/place.js";
import { loadShell } from "../page/shell.js";
import { ReturningClient } from "./returning.js";

/** Set by `chat`, which knows what the user has read. */
export const sending: Pick<RookeryOptions, "lastSeen"> = {};
const lastSeen: RookeryOptions["lastSeen"] = (room, message) => sending.lastSeen?.(room, message);

/** How many inbox items and threads the view begins with. Further ones come from REST. */
export const LISTED = { inbox: 50, threads: 100 };

export const rookery = new ReturningClient(
  isEmbedded
    ? { server, rooms: isInbox ? "recent" : "opened", token: () => host.token(), lastSeen }
    : {
        server,
        rooms: "recent",
        previews: true,
        deviceLabel: deviceLabel(),
        spread: true,
        view: { ...LISTED, drafts: true, later: true, settings: true, keeps: true },
        lastSeen,
        encryption: async () => (await loadShell()).loadEncryption(),
        resolveGroups: async (message, names) => (await loadShell()).expandGroups(message, names),
      },
);

/** Such as "Firefox on Linux", for the list of signed-in devices. */
function deviceLabel(): string {
  const agent = navigator.userAgent;
  const browser = ["Firefox", "Edg", "OPR", "Chrome", "Safari"].find((name) => agent.includes(name)) ?? "Browser";
  const system = ["Android", "iPhone", "iPad", "Windows", "Mac OS", "Linux"].find((name) => agent.includes(name));
  const name = { Edg: "Edge", OPR: "Opera" }[browser] ?? browser;
  return system ? `${name} on ${system}` : name;
}
