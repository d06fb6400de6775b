/** Due reminders as inbox items. Each stands for its notice, whose state says whether it is new. Functions without side effects. */
import { scheduledNoticeOf, type Id, type InboxState, type Millis, type ScheduledItem, type Seq } from "@rookery/sdk";
import { keyOf } from "../lib/inbox/overrides.js";

export interface Reminder {
  /** Its item in "Later", while that is due. */
  id?: Id | undefined;
  notice: { room: Id; seq: Seq };
  /** The room and the message that it is about. */
  room: Id;
  target?: Seq | undefined;
  note?: string | undefined;
  at: Millis;
}

export type NoticeState = Pick<InboxState, "room" | "entry" | "unread">;

/** The due reminders, the finished ones whose notices were made new again, and `finished`, which stay listed so that the user can undo that. */
export function remindersOf(
  scheduled: readonly ScheduledItem[],
  states: readonly NoticeState[],
  finished: readonly Reminder[],
): Reminder[] {
  const renewed = states.flatMap(({ room, entry, unread }): Reminder[] => {
    const about = unread ? scheduledNoticeOf(entry) : null;
    return about?.type === "reminder"
      ? [{ notice: { room, seq: entry.seq }, room: about.room, target: about.seq, note: about.note, at: entry.at }]
      : [];
  });
  const due = scheduled.flatMap(({ id, state, notice, room, target, note, at }): Reminder[] =>
    state === "due" && notice ? [{ id, notice, room, target, note, at }] : [],
  );
  return [
    ...new Map([...renewed, ...finished.map((one) => ({ ...one, id: undefined })), ...due].map((one) => [keyOf(one.notice), one])).values(),
  ];
}
