/** Makes the event `threads` from the changes of a view. */
import type { ThreadHead } from "../protocol/wire.js";
import type { FollowedThread } from "../rest/resources.js";
import type { View, ViewEvents } from "../view.js";

export function threadHeads(view: View, { before, isSnapshot }: ViewEvents["changed"]): ThreadHead[] {
  return [...(before as ReadonlyMap<string, FollowedThread | undefined>)].flatMap(([key, earlier]) => {
    if (isSnapshot || !key.startsWith("threads/")) return [];
    const now = view.get<FollowedThread>(key);
    const { room, root, last, read_seq } = now ?? earlier!;
    const isReply = last.seq > (earlier?.last.seq ?? read_seq);
    const isRead = earlier ? read_seq > earlier.read_seq : !isReply;
    return { room, root: root.seq, ...(isReply && { head: last.seq }), ...(isRead && { read: read_seq }) };
  });
}
