import { emptyTimeline, type ListedRoom } from "@rookery/sdk";
import { expect, test, vi } from "vitest";
import { RoomSource } from "../src/lib/timeline/source.js";

vi.mock("../src/lib/chat.svelte.js", () => ({ chat: { log: () => ({}) } }));
vi.mock("../src/lib/navigation/route.svelte.js", () => ({}));

test("the source of a room from which the user was removed keeps its last state", () => {
  const room = (head: number) => ({ id: "yard", head, read_seq: head - 1, unread: 1 }) as ListedRoom;
  let listed: ListedRoom | undefined = room(2);
  const source = new RoomSource(
    () => listed!,
    () => emptyTimeline("yard"),
  );
  listed = room(5);
  expect(source.readSeq).toBe(4);
  listed = undefined;
  expect([source.head, source.readSeq, source.unreadCount]).toEqual([5, 4, 1]);
});
