/** How a client without a view, such as a bot, keeps a room of its list current. Functions without side effects. */
import { applyChange } from "../messages/fold.js";
import { bodyOf } from "../protocol/bodies.js";
import type { Entry, Head, Id } from "../protocol/wire.js";
import { defined } from "../runtime/defined.js";
import { isSaid, type ListedRoom } from "./roomlist.js";

/** An ephemeral room loses its read marks when it restarts. All its entries count, so the count says where the mark is. */
export const withHead = (room: ListedRoom, { head, unread, mentions = 0 }: Head): ListedRoom => ({
  ...room,
  head,
  unread,
  mentions,
  read_seq: room.durability === "ephemeral" ? head - unread : room.read_seq,
});

/** With the last message that follows from these entries. */
export const withNewEntries = (room: ListedRoom, entries: readonly Entry[]): ListedRoom => ({
  ...room,
  last: entries.reduce(
    (last, entry) => (isSaid(entry) && entry.seq > (last?.seq ?? 0) ? entry : last && applyChange(last, entry)),
    room.last,
  ),
  ...(entries.some(({ kind }) => kind === "commit") && { encrypted: true }),
});

/** The settings and the user's role that these entries set. */
export function settingsIn(entries: readonly Entry[], me: Id): Partial<ListedRoom> {
  return entries.reduce((settings, entry) => {
    const { name, topic, visibility, history, slow_mode_s, avatar, archived, permissions } = bodyOf(entry, "room") ?? {};
    const member = bodyOf(entry, "membership");
    const role = member?.user === me ? member.role : undefined;
    return { ...settings, ...defined({ name, topic, visibility, history, slow_mode_s, avatar, archived, permissions, role }) };
  }, {});
}

/** Whether entries may change what they don't contain: a room's own data, the people of a group conversation, or an edited last message. */
export const needsRequest = ({ external_id, people, last }: ListedRoom, entries: readonly Entry[]): boolean =>
  entries.some(
    ({ kind, target = 0 }) =>
      (kind === "room" && external_id) ||
      (kind === "membership" && people) ||
      (kind === "deletion" && last?.edited_at && target > last.seq),
  );
