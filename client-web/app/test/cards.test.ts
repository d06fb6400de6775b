import type { Body, Entry } from "@rookery/sdk";
import { expect, test } from "vitest";
import { cardsOf, commandOf, foreignPictures, leadOf, linkOf, senderOf } from "../src/lib/messages/cards.js";
import { conventionsOf } from "../src/lib/messages/conventions.js";
import { Lines } from "../src/lib/timeline/lines.js";
import { NOTHING_SHOWN } from "../src/lib/timeline/past.js";
import { editOf, hasLinks, unfurledOf, unquoted } from "../src/lib/messages/unfurls.js";

const [bot, room] = ["b".repeat(32), "c".repeat(32)];
const card = (given: unknown) => cardsOf({ cards: [given] })[0];

test("a card has the parts that its body names", () => {
  const given = {
    pretext: "above",
    colour: "#A30200",
    author: { text: "Fern" },
    title: { text: "Oven", url: "http://alerts.example:9093/#/alerts?a=1&b=2" },
    text: "**hot**",
    fields: [{ title: "Severity", value: "critical", short: true }, { value: "no title" }],
    picture: { text: "graph", url: "https://grafana.example/a b.png" },
    buttons: [{ text: "Runbook", url: "https://wiki.example/oven" }],
    footer: "Grafana",
    at: 1_000,
  };
  expect(card(given)).toEqual({
    pretext: "above",
    colour: "#A30200",
    author: { text: "Fern", href: null },
    title: { text: "Oven", href: given.title.url },
    text: "**hot**",
    fields: [
      { title: "Severity", value: "critical", isShort: true },
      { title: "", value: "no title", isShort: false },
    ],
    picture: { text: "graph", href: "https://grafana.example/a%20b.png", source: given.picture.url },
    buttons: [{ text: "Runbook", href: "https://wiki.example/oven" }],
    footer: "Grafana",
    at: 1_000,
  });
  expect(foreignPictures(senderOf({ sender: { picture: "https://a.example/me.png" } }), [card(given)!])).toEqual([
    "https://a.example/me.png",
    given.picture.url,
  ]);
});

test.each([null, 7, true, " ", [], [null], [[{}]], {}, { text: {} }].map((junk) => [junk]))("%j is left out wherever it stands", (junk) => {
  const parts = ["pretext", "colour", "author", "title", "text", "fields", "picture", "buttons", "footer"];
  expect(cardsOf({ cards: junk })).toEqual([]);
  expect(cardsOf({ cards: [junk, Object.fromEntries(parts.map((part) => [part, junk]))] })).toEqual([]);
  expect(leadOf({ lead: junk })).toBe("");
  expect(senderOf({ sender: { name: junk, emoji: junk, picture: junk } })).toEqual({ name: "", emoji: "", picture: "" });
  expect(commandOf({ command: { name: junk, user: junk } })).toBeNull();
  expect(unfurledOf({ previews: junk, pictures: junk })).toEqual({ previews: [], pictures: new Map() });
});

test("colours, times and links that could do harm are dropped", () => {
  expect(card({ text: "x", colour: "url(https://a.example/)", at: 1e18 })).toMatchObject({ colour: null, at: null });
  for (const url of ["javascript:alert(1)", "data:text/html,x", "//a.example", "/v1/me", "https://bank.example@evil.example", "https://"]) {
    expect(linkOf(url), url).toBeNull();
    expect(card({ title: { text: "x", url }, buttons: [{ text: "x", url }], picture: { text: "x", url } })).toMatchObject({
      title: { href: null },
      buttons: [],
      picture: null,
    });
  }
  expect(linkOf("mailto:fern@bakery.example")).toBe("mailto:fern@bakery.example");
  expect(card({ title: { text: "bank.example", url: "https://evil.example/" } })!.title!.text).toBe("bank.example (evil.example)");
});

test("a sender has a short name on one line, and an emoji that is one", () => {
  expect(senderOf({ sender: { name: "a\n\u202eb", emoji: "🔥" } })).toMatchObject({ name: "a b", emoji: "🔥" });
  expect(senderOf({ sender: { name: "x".repeat(500), emoji: "admin" } })).toMatchObject({ name: "x".repeat(64), emoji: "" });
});

test("messages of one account share a heading only if they have the same sender", () => {
  const senders: Body[] = [{ name: "GitLab" }, { name: "GitLab" }, { name: "Jenkins" }, { name: "Jenkins", emoji: "🔥" }, {}];
  const bodies = [...senders.map((sender) => ({ text: "x", sender })), { text: "x" }];
  const entries = bodies.map((body, at): Entry => ({ seq: at + 1, at: 1_000 + at, from: bot, kind: "message", body }));
  const lines = new Lines({ me: "", unread: null, direct: false });
  lines.update({ ...NOTHING_SHOWN, entries });
  expect(lines.messages().map(({ heading }) => heading)).toEqual([true, false, true, true, true, false]);
});

test("previews take pictures only from this server, and unknown kinds are left out", () => {
  const page = (url: string) => ({ type: "page", url: "https://a.example/x", title: "A", picture: { url } });
  const message = {
    type: "message",
    url: `https://chat.example/#/room/${room}/4`,
    room,
    room_name: "Kitchen",
    seq: 4,
    from: bot,
    at: 1_000,
    text: "hot",
  };
  const foreign = ["https://a.example/p.png", "//a.example/p.png", "/\\a.example/p.png"];
  const { previews, pictures } = unfurledOf({
    previews: [
      page("/v1/pictures/a"),
      ...foreign.map(page),
      { type: "video", url: "https://a.example/" },
      message,
      { ...message, room: "../x" },
    ],
    pictures: { good: "/v1/pictures/b", ...Object.fromEntries(foreign.map((url) => [url, url])) },
  });
  expect(previews.map((one) => (one.type === "page" ? one.picture : one.roomName))).toEqual(["/v1/pictures/a", "", "", "", "Kitchen"]);
  expect([...pictures]).toEqual([["good", "/v1/pictures/b"]]);
  expect(["see HTTPS://a.example", "www.a.example", "mailto:a@b.example", "plain"].map(hasLinks)).toEqual([true, true, false, false]);
});

test("an edit repeats the files, and that previews are hidden", () => {
  const files = [{ id: "a", name: "a.png", type: "image/png", size: 1 }];
  expect(editOf("x", files, true)).toEqual({ text: "x", files, previews: false });
  expect(editOf("x", [], false)).toEqual({ text: "x" });
});

test("an edit repeats a poll and user groups, and a call while its link is in the text", () => {
  const url = "https://meet.example.org/a";
  const kept = { call: { url }, groups: ["design"], poll: { multiple: true, hint: "Vote" } };
  // Another client has edited the message before.
  const conventions = conventionsOf({ text: url, sent: { text: url, cards: [], ...kept }, body: { text: url } });
  expect(editOf(`Retro: ${url}`, [], false, undefined, conventions)).toEqual({ text: `Retro: ${url}`, ...kept });
  expect(editOf("Cancelled", [], false, undefined, conventions)).toEqual({ text: "Cancelled", groups: kept.groups, poll: kept.poll });
  expect(editOf("x", [], false, undefined, { call: "x", poll: null })).toEqual({ text: "x" });
});

test("a forward has the previews of its other links, but not of the message that it quotes", () => {
  const link = (seq: number) => `https://chat.example.org/#/room/${room}/${seq}`;
  const { previews } = unfurledOf({
    previews: [1, 12].map((seq) => ({ type: "message", url: link(seq), room, seq, from: bot, at: 1_700_000_000_000 })),
  });
  expect(unquoted(previews, `See ${link(1)}\n\n**Ada** · [Original message](${link(12)})\n> Hello`).map(({ url }) => url)).toEqual([
    link(1),
  ]);
});
