/** What the message list says about encryption. */
import { isMessage, type Entry, type Id } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import { isolated } from "../lib/markup/direction.js";
import type { RoomEvent } from "../lib/timeline/lines.js";
import { router } from "../lib/navigation/route.svelte.js";
import { encryptionTexts as words } from "../texts/encryption.js";
import { keys } from "./keys.svelte.js";

export const nameOf = (user: Id): string => isolated(chat.name(user));

/** Nothing for most entries. */
export function remarkOn(entry: Entry): RoomEvent | undefined {
  const { seq, at, from } = entry;
  const text = sentence(entry);
  return text && { seq, at, from, what: { type: "remark", text, hidesMessage: !!entry.sealed } };
}

/** Why this device can't show a message of the open room, and what helps. */
export function whyHidden({ from, encryption }: Entry): string {
  if (encryption === "rejected") return words.rejected(nameOf(from));
  const status = router.current.page === "room" ? keys.rooms.get(router.current.room) : undefined;
  const standing = status?.people.find(({ user }) => user === chat.me?.id)?.standing;
  if (encryption === "withheld") return words.cantOpen[standing === "without_history" ? "beforeNewCode" : "beforeJoining"];
  if (keys.account && !keys.isReady) return words.cantOpen.locked;
  if (status && status.access !== "ready") return words.cantOpen.notLetIn;
  return words.cantOpen[status?.awaits_keys ? "awaitsMember" : "loading"];
}

/** A function, because names and the language change. */
function sentence(entry: Entry): (() => string) | undefined {
  const { kind, from, body, encryption, masked } = entry;
  if (isMessage(entry) && !masked && entry.sealed) return () => whyHidden(entry);
  if (isMessage(entry) && !masked && encryption === "out_of_place") return () => words.outOfPlace(nameOf(from));
  if (kind !== "commit" || !body) return undefined;
  if (body["number"] === 1) return () => words.switchedOn(nameOf(from));
  if (body["started"]) return () => words.restarted(nameOf(from));
  const added = Array.isArray(body["added"]) ? (body["added"] as Id[]).filter((user) => user !== from && !isInvitedBy(entry, user)) : [];
  return added.length ? () => words.hasLetIn(nameOf(from), added.map(nameOf).join(", ")) : undefined;
}

/** Whether the entry before a commit of the open room is the invitation that it belongs to. */
function isInvitedBy({ seq, from }: Entry, user: Id): boolean {
  if (router.current.page !== "room") return false;
  const { room } = router.current;
  const { entries } = chat.log(room).shown(chat.rookery.timeline(room));
  const before = entries.findLast((entry) => entry.seq === seq - 1);
  return before?.kind === "membership" && before.from === from && before.body?.["user"] === user;
}
