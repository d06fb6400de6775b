/** The sentences and filters of the activity log. */
import { readFileSync } from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { sentenceOf, spanOf } from "../src/admin/activity/sentences.js";
import type { ActivityEntry } from "../src/admin/resources.js";
import { actionTexts } from "../src/admin/texts/actions.js";

const { en, de } = actionTexts;
const [ADA, BOB, ROOM] = ["a", "b", "c"].map((digit) => digit.repeat(32)) as [string, string, string];
const BY_ADA = { actor: ADA, actor_name: "Ada", address: "127.0.0.1" };

/** Names are in brackets. */
const said = (entry: Partial<ActivityEntry>): string =>
  sentenceOf({ at: 0, action: "", subject: "", detail: "", ...entry }, en)
    .map(({ text, isName }) => (isName ? `[${text}]` : text))
    .join("");

afterEach(() => void vi.unstubAllEnvs());

test("every action of the server has a sentence", () => {
  const source = readFileSync(new URL("../../../crates/operations/src/audit.rs", import.meta.url), "utf8");
  const actions = [...source.matchAll(/ = "(\w+\.\w+)",/g)].map((found) => found[1]!);
  expect(actions).toContain("account.created");
  expect(actions.filter((action) => !en.actions[action])).toEqual([]);
});

test("German has the same sentences with the same placeholders", () => {
  const placeholders = (actions: Record<string, string>) =>
    Object.entries(actions).map(([action, text]) => [action, text.match(/\{\w+\}/g)?.sort()]);
  expect(placeholders(de.actions)).toEqual(placeholders(en.actions));
});

test.each<[Partial<ActivityEntry>, string]>([
  [
    { ...BY_ADA, action: "member.role", subject: BOB, detail: `admin in ${ROOM}`, user_name: "Bob", room_name: "ops" },
    "[Ada] made [Bob] an admin of [ops].",
  ],
  [{ ...BY_ADA, action: "member.added", subject: ADA, detail: ROOM, room_name: "ops" }, "[Ada] added themselves to [ops]."],
  [
    { ...BY_ADA, action: "outgoing_hook.created", detail: `${ROOM} ci.example` },
    "[Ada] created an outgoing webhook from a room to [ci.example].",
  ],
  [{ ...BY_ADA, action: "report.dismissed", room_name: "" }, "[Ada] dismissed a report about an unknown user in a conversation."],
  [{ ...BY_ADA, action: "settings.changed", subject: "inviters later" }, "[Ada] changed the server's settings: who can invite, later."],
  [{ ...BY_ADA, action: "account.renamed", detail: "bob", user_name: "{actor}" }, "[Ada] renamed [{actor}], whose user name was [bob]."],
  [{ action: "account.renamed", detail: "by the operator", user_name: "Bob" }, "The operator changed the display name of [Bob]."],
  [
    { ...BY_ADA, action: "account.second_factor_added", subject: ADA, detail: "totp" },
    "[Ada] added an authenticator app as a second factor.",
  ],
  [{ action: "session.refused", subject: "bob", address: "127.0.0.1" }, "A visitor failed to sign in as [bob]."],
  [{ ...BY_ADA, action: "room.painted", subject: "ops" }, "[Ada] performed the action [room.painted] on [ops]."],
])("an entry is a sentence: %#", (entry, sentence) => {
  expect(said(entry)).toBe(sentence);
});

test("a day is that of the user's time zone, also when the clocks change", () => {
  vi.stubEnv("TZ", "Europe/Berlin");
  expect(spanOf("2026-03-29")).toEqual({ since: Date.parse("2026-03-28T23:00Z"), until: Date.parse("2026-03-29T22:00Z") });
  expect([spanOf(""), spanOf("0002-03-29")]).toEqual([{}, {}]);
});
