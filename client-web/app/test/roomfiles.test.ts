import type { Entry, Rest } from "@rookery/sdk";
import { expect, test } from "vitest";
import { RoomFiles } from "../src/lib/files/roomfiles.js";

const files = [{ id: "f", name: "plan.pdf", type: "application/pdf", size: 1 }];
/** Every 500th message has a file. */
const log = Array.from({ length: 1_500 }, (_, at): Entry => ({
  seq: at + 1,
  at,
  from: "ada",
  kind: "message",
  body: { text: "", ...((at + 1) % 500 === 0 && { files }) },
}));
const seqs = (entries: Entry[]) => entries.map(({ seq }) => seq);

function server(search: () => Promise<unknown>): Rest {
  return {
    searchMessages: search,
    entries: async (_: string, { before }: { before: number } = { before: log.length + 1 }) => ({
      first: 1,
      entries: log.slice(Math.max(0, before - 101), before - 1),
    }),
    messages: async (_: string, wanted: number[]) => ({ items: wanted.map((seq) => log[seq - 1]) }),
  } as unknown as Rest;
}

test("the search's results are completed by what it has not indexed yet", async () => {
  const found = new RoomFiles(
    server(async () => ({ complete: true, items: [{ seq: 1_000 }, { seq: 500 }] })),
    "room",
    true,
    log.slice(-10),
  );
  expect([seqs(await found.more()), found.hasMore]).toEqual([[1_500, 1_000, 500], false]);
});

test.each([
  ["is missing", () => Promise.reject(new Error("not found"))],
  ["is incomplete", async () => ({ complete: false, items: [] })],
])("if the search %s, the log is read in bounded steps", async (_, search) => {
  const found = new RoomFiles(server(search), "room", true, []);
  expect([seqs(await found.more()), found.hasMore]).toEqual([[1_500, 1_000], true]);
  expect([seqs(await found.more()), found.hasMore]).toEqual([[1_500, 1_000, 500], false]);
});
