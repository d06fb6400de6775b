/** Merges scheduled items and saved messages into the rows of "Later". Functions without side effects. */
import type { Id, ScheduledItem, Seq } from "@rookery/sdk";

export interface Row {
  key: string;
  room: Id;
  /** The message that is saved, or that a reminder is about. */
  seq?: Seq | undefined;
  /** Missing for a message that is only saved. */
  item?: ScheduledItem;
  isNew: boolean;
}

export const needsAttention = ({ state }: ScheduledItem): boolean => state === "due" || state === "failed";

/** What is due or has failed, then what has a time, and then the other saved messages. A saved message with a reminder is one row. */
export function rowsOf(items: readonly ScheduledItem[], saved: readonly { room: Id; seq: Seq }[]): Row[] {
  const keyOf = (room: Id, seq: Seq | undefined): string => `${room} ${seq}`;
  const scheduled = items.map((item): Row => {
    const seq = item.type === "reminder" ? item.target : undefined;
    return { key: item.id, room: item.room, seq, item, isNew: needsAttention(item) };
  });
  const reminded = new Set(scheduled.map(({ room, seq }) => keyOf(room, seq)));
  const others = saved
    .map(({ room, seq }): Row => ({ key: keyOf(room, seq), room, seq, isNew: false }))
    .filter(({ key }) => !reminded.has(key));
  return [...scheduled.sort((a, b) => Number(b.isNew) - Number(a.isNew)), ...others];
}
