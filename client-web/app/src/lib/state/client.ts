/** The page's one client of the SDK. */
import { Rookery, type RookeryOptions, type ViewLists } from "@rookery/sdk";
import { host, isEmbedded, isInbox } from "../page/host.js";
import { server } from "../page/place.js";
import { loadShell } from "../page/shell.js";
import { ReturningClient } from "./returning.js";

/** Set by `chat`, which knows what the user has read. */
export const sending: Pick<RookeryOptions, "lastSeen"> = {};
const lastSeen: RookeryOptions["lastSeen"] = (room, message) => sending.lastSeen?.(room, message);

/** How many inbox items and threads the view has at most. Further ones come from REST. */
export const LISTED = { inbox: 50, threads: 100 };
/** What every screen needs. The inbox and the threads that are read cost the database several reads for each of their rooms. */
export const BASIC_LISTS: ViewLists = {
  threads: LISTED.threads,
  only_unread_threads: true,
  drafts: true,
  later: true,
  settings: true,
  keeps: true,
};

export const rookery = new (isEmbedded ? Rookery : ReturningClient)(
  isEmbedded
    ? { server, rooms: isInbox ? "recent" : "opened", token: () => host.token(), lastSeen }
    : {
        server,
        rooms: "recent",
        previews: true,
        deviceLabel: deviceLabel(),
        spread: true,
        view: BASIC_LISTS,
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
