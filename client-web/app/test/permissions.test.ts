import type { MyRoom } from "@rookery/sdk";
import { expect, test } from "vitest";
import { mayInvite, mayMentionAll, mayPin, mayPost } from "../src/lib/rooms/permissions.js";

const CLOSED = { post: "admins", pin: "admins", invite: "admins", mention_all: "admins" } as const;
const OPEN = { post: "members", pin: "members", invite: "members", mention_all: "members" } as const;

test.each<[string, Partial<MyRoom>, string]>([
  ["a member, by default", {}, "post few"],
  ["a member who is allowed everything", { permissions: OPEN }, "post pin invite few many"],
  ["a member who may not mention everybody", { permissions: { mention_all: "admins" } }, "post"],
  ["a member of an announcement room", { permissions: { ...OPEN, post: "admins" } }, "pin invite"],
  ["an administrator", { role: "admin", permissions: CLOSED }, "post pin invite few many"],
  ["the owner of an archived room", { role: "owner", archived: true }, ""],
  ["an invited user", { role: null, permissions: OPEN }, ""],
  ["a user in a direct room", { visibility: "direct" }, "post"],
])("the actions of %s", (_, fields, expected) => {
  const room = { role: "member" as const, visibility: "public" as const, ...fields };
  const actions = {
    post: mayPost(room),
    pin: mayPin(room),
    invite: mayInvite(room),
    few: mayMentionAll(room, true),
    many: mayMentionAll(room, false),
  };
  expect(
    Object.entries(actions)
      .flatMap(([name, isAllowed]) => (isAllowed ? name : []))
      .join(" "),
  ).toBe(expected);
});
