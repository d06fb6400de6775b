/** What the copy for the next visit has. The test takes the server's part. */
import "./stubpage.js";
import { withMentions, type InboxItem, type ListedRoom, type OwnProfile } from "@rookery/sdk";
import { expect, test, vi } from "vitest";
import { chat } from "../src/lib/chat.svelte.js";
import { keepCopy } from "../src/lib/state/copy.svelte.js";
import { kept } from "../src/lib/state/kept.svelte.js";
import { writeCopy } from "../src/lib/storage/cache.js";
import { tellItems } from "./view.js";

vi.mock("../src/lib/storage/cache.js");

const mention = (seq: number, text: string): InboxItem => ({
  kind: "mention",
  room: "yard",
  entry: { seq, at: seq, from: "bob", kind: "message", body: withMentions(text, { users: ["ada"] }) },
  unread: true,
});

async function copiedTexts(): Promise<unknown[]> {
  await vi.runOnlyPendingTimersAsync();
  return vi.mocked(writeCopy).mock.lastCall![0].lists!.inbox.map(({ entry }) => entry.body!["text"]);
}

test("the copy has the inbox items that the view has received since the inbox was closed", async () => {
  Object.assign(chat, { me: { id: "ada" } as OwnProfile, started: true });
  kept.inbox = [mention(1, "Earlier")];
  keepCopy();
  tellItems(chat.rookery, { "inbox/yard/2": mention(2, "Later") });
  chat.rooms = [{ id: "yard", role: "member" } as ListedRoom];
  expect(await copiedTexts()).toEqual(["Later", "Earlier"]);
  tellItems(chat.rookery, { "inbox/yard/2": null });
  expect(await copiedTexts()).toEqual(["Earlier"]);
});
