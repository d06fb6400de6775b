/** Read receipts in a list of messages, and the user's setting for them. */
import type { Id, ListedRoom, Receipt, Seq } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { isConversation, isNotices, isOwnNotes } from "../rooms/conversations.js";
import { preferences } from "../settings/preferences.svelte.js";
import type { Line, MessageLine } from "../timeline/lines.js";

/** The server reads this preference, too. */
const PREFERENCE = "read-receipts";

export const sharesReceipts = (): boolean => preferences.values[PREFERENCE] === true;
export const shareReceipts = (isOn: boolean): void => preferences.change({ [PREFERENCE]: isOn || null });

const mayHaveReceipts = (room: ListedRoom): boolean =>
  room.external_id !== undefined || (sharesReceipts() && isConversation(room) && !isNotices(room) && !isOwnNotes(room, chat.me?.id));

/**
 * Follows a room's receipts for as long as the calling component exists. The returned function names the readers to show under a message:
 * each reader is under the last of the user's messages that they have read.
 */
export function followReaders(room: () => ListedRoom, lines: () => readonly Line[]): (seq: Seq) => Id[] | undefined {
  const id = $derived(room().role && mayHaveReceipts(room()) ? room().id : null);
  let receipts = $state.raw<readonly Receipt[]>([]);
  $effect(() => {
    const watched = id;
    const show = () => (receipts = watched ? chat.receipts.of(watched) : []);
    const stops = watched ? [chat.receipts.watch(watched), chat.receipts.on("receipts", show)] : [];
    show();
    return () => stops.forEach((stop) => stop());
  });
  const readers = $derived.by(() => {
    const [all, me] = [new Map<Seq, Id[]>(), chat.me?.id];
    for (const { user, seq } of receipts) {
      // "Read by" promises that a person has seen the message.
      const reader = chat.profile(user);
      if (!reader || reader.bot) continue;
      const read = lines().findLast(
        (line): line is MessageLine => line.type === "message" && line.from === me && line.seq <= seq && !line.masked,
      );
      if (read) all.set(read.seq, [...(all.get(read.seq) ?? []), user]);
    }
    return all;
  });
  return (seq) => readers.get(seq);
}
