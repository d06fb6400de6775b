/** Writing: the field, its keys, emoji, Markdown, drafts and the clipboard, in one browser. */
import type { Rookery } from "@rookery/sdk";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { connectUser } from "../users.js";
import { Person } from "./person.js";

let server: Server;
let writer: Rookery;
let ada: Person;
let id: string;

beforeAll(async () => {
  server = await (await new Server().start()).serveDist();
  writer = await connectUser(server, "writer");
  ada = await Person.arrive("ada", server.page);
  await ada.register();
  id = await ada.createRoom("Writing");
  writer.learnRoom(await writer.rest.join(id));
  writer.open(id);
});
afterAll(async () => {
  const { complaints } = ada;
  await ada.leave();
  writer.close();
  await server.stop();
  // The page's policy holds for pasted HTML, too, though that is only read.
  expect(complaints.filter((one) => !/inline style|event handler/.test(one))).toEqual([]);
});

const field = () => ada.page.getByRole("textbox", { name: /^Message to/ });
/** What the others have received last. */
const received = (text: string) => until(() => writer.timeline(id).entries.some((entry) => entry.body?.["text"] === text), `"${text}"`);

/** Pastes as a browser does that has both kinds of text. */
async function paste(html: string, text: string): Promise<string> {
  await field().fill("");
  await field().evaluate(
    (area, [html, text]) => {
      const clipboardData = new DataTransfer();
      clipboardData.setData("text/html", html!);
      clipboardData.setData("text/plain", text!);
      const event = new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true });
      // What the browser does unless the page has done it.
      if (area.dispatchEvent(event)) document.execCommand("insertText", false, text);
    },
    [html, text],
  );
  return field().inputValue();
}

test("emoji come by name, from the picker, and as reactions", async () => {
  await field().click();
  await ada.page.keyboard.type("done :tad");
  await ada.page.getByRole("option", { name: /party popper/ }).waitFor();
  await ada.page.keyboard.press("Enter");
  await ada.page.keyboard.type(" and :thumbsup:");
  await until(async () => (await field().inputValue()).includes("👍"), "the emoji");
  expect(await field().inputValue()).toBe("done 🎉 and 👍");
  await ada.page.getByRole("button", { name: "Emoji" }).click();
  await ada.page.getByRole("searchbox", { name: "Search emoji" }).fill("rocket");
  await ada.page.keyboard.press("Enter");
  expect(await field().inputValue()).toBe("done 🎉 and 👍🚀");
  await ada.page.keyboard.press("Enter");
  await received("done 🎉 and 👍🚀");

  const line = ada.stored("done 🎉");
  await line.hover();
  await line.getByRole("button", { name: "React", exact: true }).click();
  const picker = ada.page.getByRole("dialog", { name: "React" });
  // A press elsewhere and Escape close it.
  await ada.page.getByRole("heading", { level: 1 }).click();
  await picker.waitFor({ state: "detached" });
  await line.hover();
  await line.getByRole("button", { name: "React", exact: true }).click();
  await ada.page.keyboard.press("Escape");
  await picker.waitFor({ state: "detached" });
  await line.getByRole("button", { name: "React", exact: true }).click();
  await picker.getByRole("searchbox").fill("owl");
  await ada.shot("emoji");
  await picker.getByRole("button", { name: "owl", exact: true }).click();
  await line.getByRole("button", { name: /🦉 1/ }).waitFor();
  await picker.waitFor({ state: "detached" });
});

test("Markdown is shown as people know it, and stays text", async () => {
  writer.send(
    id,
    '# Plan\n- one\n- two\n  1. deep\n\n| a | b |\n|---|--:|\n| 1 | 2 |\n> said\n```js\nconst a = "b"; // c\n```\n2*3*4 <b>not bold</b>',
  );
  const line = ada.stored("Plan");
  await line.getByRole("heading", { name: "Plan" }).waitFor();
  expect(await line.locator("ul > li").count()).toBe(2);
  expect(await line.locator("li ol > li").count()).toBe(1);
  expect(await line.locator("td").allTextContents()).toEqual(["1", "2"]);
  expect(await line.getByText("2*3*4 <b>not bold</b>").count()).toBe(1);
  await line.locator("code .keyword", { hasText: "const" }).waitFor();
  expect(await line.locator("code").last().textContent()).toBe('const a = "b"; // c');
  await ada.shot("markdown");
});

test("a draft survives another room, the edit of an old message and a reload", async () => {
  await ada.say("first words");
  await ada.hears("first words");
  await field().fill("a long thought");
  await ada.stored("first words").hover();
  await ada.stored("first words").getByRole("button", { name: "Edit" }).click();
  expect(await field().inputValue()).toBe("first words");
  await ada.say("better words");
  await ada.hears("better words");
  expect(await field().inputValue()).toBe("a long thought");
  await ada.page.reload();
  await ada.ready();
  expect(await field().inputValue()).toBe("a long thought");
  await field().press("Enter");
  await received("a long thought");
  await ada.page.reload();
  await ada.ready();
  expect(await field().inputValue()).toBe("");
});

test("keys of an input method never send", async () => {
  await field().fill("にほんご");
  // Chromium and Firefox tell that a composition runs; Safari has ended it, and the key has the code 229.
  for (const how of [{ isComposing: true }, { keyCode: 229 }]) {
    await field().evaluate(
      (area, how) => area.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true, cancelable: true, ...how })),
      how,
    );
  }
  expect(await field().inputValue()).toBe("にほんご");
  await field().press("Enter");
  await received("にほんご");
});

test("right-to-left text has its direction, in the field and in the list", async () => {
  const direction = (one: Element) => getComputedStyle(one).direction;
  await field().fill("שלום עולם");
  expect(await field().evaluate(direction)).toBe("rtl");
  await field().press("Enter");
  expect(await ada.stored("שלום עולם").locator("p").last().evaluate(direction)).toBe("rtl");
});

test("pasting keeps indentation, and takes formatted text as Markdown", async () => {
  const code = "  if (a) {\n      b();\n  }";
  expect(await paste(`<meta charset="utf-8"><div style="color: #000"><span>  if (a) {</span><br><span>      b();</span></div>`, code)).toBe(
    code,
  );
  await field().press("Enter");
  await received(code);
  const html = `<h2>Title</h2><p>Some <b>bold </b>and <a href="https://example.org/a">a link</a>, <a href="javascript:alert(1)">none</a>.</p><ul><li>one</li><li>two<ol><li>deep</li></ol></li></ul>
    <b style="font-weight:normal"><pre>a\n  b</pre></b><table><tr><th>a</th><th>b</th></tr><tr><td>1</td><td>2</td></tr></table><script>alert(1)</script><img src="x" onerror="alert(1)">`;
  expect(await paste(html, "plain")).toBe(
    "## Title\n\nSome **bold** and [a link](https://example.org/a), none.\n\n- one\n- two\n  1. deep\n\n```\na\n  b\n```\n\n| a | b |\n| --- | --- |\n| 1 | 2 |",
  );
  await field().fill("");
});
