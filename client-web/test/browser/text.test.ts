/** Text stays what it was: when it is pasted, shown, copied and clicked. */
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
  id = await ada.createRoom("Text");
  writer.learnRoom(await writer.rest.join(id));
  writer.open(id);
});
afterAll(async () => {
  const { complaints } = ada;
  await ada.leave();
  writer.close();
  await server.stop();
  // The page's policy holds for pasted HTML, too, though that is only read.
  expect(complaints.filter((one) => !/inline style/.test(one))).toEqual([]);
});

const field = () => ada.page.getByRole("textbox", { name: /^Message to/ });

/** Somebody else writes a message; returns its text on the screen. */
async function shown(text: string) {
  const { seq } = await writer.rest.post(id, { kind: "message", body: { text } });
  const message = ada.page.locator(`article[data-seq="${seq}"] .text`);
  await message.waitFor();
  return message;
}

interface Copied {
  text?: string;
  html?: string;
  editor?: string;
  files?: [name: string, type: string][];
}

/** Pastes behind `before`, and returns what the field has then. */
async function paste(copied: Copied, before = ""): Promise<string> {
  await field().fill(before);
  await field().evaluate((area, { text = "", html = "", editor, files = [] }) => {
    const data = new DataTransfer();
    data.setData("text/plain", text);
    data.setData("text/html", html);
    if (editor) data.setData("vscode-editor-data", JSON.stringify({ version: 1, mode: editor }));
    for (const [name, type] of files) data.items.add(new File(["content"], name, { type }));
    // Firefox empties the data that the constructor gets.
    const event = Object.defineProperty(new ClipboardEvent("paste", { bubbles: true, cancelable: true }), "clipboardData", { value: data });
    // What the browser does unless the page has done it.
    if (area.dispatchEvent(event)) document.execCommand("insertText", false, text);
  }, copied);
  return field().inputValue();
}

const picture: Copied["files"] = [["image.png", "image/png"]];
const editor = (...lines: string[]) =>
  `<div style="font-family: Menlo, monospace; white-space: pre;">${lines.map((line) => `<div><span style="font-weight: bold">${line}</span></div>`).join("")}</div>`;
const docs = (html: string) => `<b style="font-weight:normal;" id="docs-internal-guid-1">${html}</b>`;
const docsLine = (html: string) => `<p dir="ltr" style="line-height:1.38;margin-top:0pt;margin-bottom:0pt;">${html}</p>`;
const wordItem = (marker: string, text: string) =>
  `<p class=MsoListParagraph style='mso-list:l0 level1 lfo1'><![if !supportLists]><span style='mso-list:Ignore'>${marker}<span>&nbsp;&nbsp; </span></span><![endif]>${text}<o:p></o:p></p>`;

test.each<[string, Copied]>([
  ["the Finder", { text: "Plän.txt", files: [["Pla\u0308n.txt", "text/plain"]] }],
  [
    "the Finder, without extensions",
    {
      text: "one\rtwo",
      files: [
        ["one.png", "image/png"],
        ["two.png", "image/png"],
      ],
    },
  ],
  ["Windows Explorer", { files: [["explorer.txt", "text/plain"]] }],
  ["GNOME Files", { text: "/home/ada/a b.png", files: [["a b.png", "image/png"]] }],
  ["older GNOME Files", { text: "x-special/nautilus-clipboard\ncopy\nfile:///home/ada/c%20d.png\n", files: [["c d.png", "image/png"]] }],
  ["a web page", { text: "https://example.org/rook", html: `<img alt="A rook">`, files: picture }],
])("files that were copied in %s are attached, and their names are not written", async (_source, copied) => {
  expect(await paste(copied)).toBe("");
  const remove = ada.page.locator(".composer").getByRole("button", { name: /^Remove/ });
  await until(async () => (await remove.count()) === copied.files!.length, "the files");
  for (const _file of copied.files!) await remove.first().click();
  await until(async () => (await remove.count()) === 0, "no files");
});

test.each<[string, Copied, string]>([
  [
    "a cell of Excel",
    { text: "1,200.50\r\n", html: "<style>td { color: black }</style><table><tr><td><b>1,200.50</b></td></tr></table>", files: picture },
    "1,200.50",
  ],
  ["a cell of two lines", { text: '"a\nb"\r\n', html: "<table><tr><td>a<br>\n b</td></tr></table>" }, "a\nb"],
  [
    "a cell of Google Sheets",
    { text: "sum", html: `<span style="font-size:10pt;font-weight:normal;" data-sheets-root="1">sum</span>` },
    "sum",
  ],
  ["a column", { text: "a\nb\n", html: "<table><tr><td>a</td></tr><tr><td>b</td></tr></table>" }, "a\nb"],
  [
    "several cells",
    { text: "a\t\n1\tx|y", html: "<table><tr><td colspan=2>a</td></tr><tr><td>1</td><td>x|y</td></tr></table>", files: picture },
    "| a |  |\n| --- | --- |\n| 1 | x\\|y |",
  ],
  ["a note with a picture of itself", { text: "note", files: picture }, "note"],
  ["a word of IntelliJ", { text: "total", html: `<div><pre style="font-family:monospace"><b>total</b></pre></div>` }, "total"],
  ["a word of VS Code", { text: "total", html: editor("total"), editor: "python" }, "total"],
  ["a word of code that looks like formatting", { text: "__total__", html: editor("__total__") }, "`__total__`"],
  [
    "code that looks like a heading",
    { text: "# sum\nx = 1", html: editor("# sum", "x = 1"), editor: "python" },
    "```python\n# sum\nx = 1\n```",
  ],
  ["Markdown from an editor", { text: "# Title\n**a**", html: editor("# Title", "**a**"), editor: "markdown" }, "# Title\n**a**"],
  ["code with a fence in it", { text: "```\na", html: "<pre>```<br>a</pre>" }, "````\n```\na\n````"],
  [
    "Google Docs",
    {
      text: "a bold one\ntwo",
      html: docs(
        docsLine(
          `<span style="font-weight:400">a </span><span style="font-weight:700">bold </span><span style="font-weight:400;font-style:italic">one</span>`,
        ) + docsLine("<span>two</span>"),
      ),
    },
    "a **bold** *one*\ntwo",
  ],
  ["Google Docs without formatting", { text: "a *b*", html: docs(docsLine(`<span style="font-weight:400">a *b*</span>`)) }, "a *b*"],
  [
    "a list of Word",
    { text: "·\tone\n·\ttwo", html: wordItem("·", "one") + wordItem("·", "<b>two</b>"), files: picture },
    "- one\n- **two**",
  ],
  ["a numbered list of Word", { text: "3.\tone\n4.\ttwo", html: wordItem("3.", "one") + wordItem("4.", "two") }, "3. one\n4. two"],
])("pasting %s", async (_what, copied, expected) => expect(await paste(copied)).toBe(expected));

test("a block is pasted into a line of its own, and into code only the plain text", async () => {
  const list = { text: "a\nb", html: "<ul><li><b>a</b></li><li>b</li></ul>" };
  expect(await paste(list, "see: ")).toBe("see: \n- **a**\n- b");
  expect(await paste(list, "```\n")).toBe("```\na\nb");
  expect(await paste({ text: "a", html: "<b>a</b>" }, "run `")).toBe("run `a");
});

test.each([
  ["<b><i>both</i></b>", "both", "both"],
  ["<b>one</b><b> two</b><strong><b>fold</b></strong>", "one twofold", "one twofold"],
  ["<b>one<br>two</b>", "one\ntwo", "onetwo"],
  ["<b><p>one</p><p>two</p></b>", "one\n\ntwo", "onetwo"],
  [`<a href="https://example.org"><b>link</b></a>`, "link", "link"],
  ["<b>Note:&nbsp;</b>text, un<i>believ</i>able", "Note: text, unbelievable", "Note:"],
  ["12<b>34</b>56", "123456", ""],
  ["<b>bold</b>, *stars*, _lines_ and `ticks`", "bold, *stars*, _lines_ and `ticks`", "bold"],
  ["<p># of <b>users</b></p>", "# of users", "users"],
  [`<a href="https://evil.example">bank.example</a> <b>now</b>`, "bank.example (https://evil.example) now", "now"],
])("pasted %s reads as it did", async (html, text, bold) => {
  const message = await shown(await paste({ html, text }));
  expect([await message.innerText(), (await message.locator("strong").allTextContents()).join("")]).toEqual([text, bold]);
  await field().fill("");
});

test("dates keep their numbers on the screen and in a selection, which takes no buttons along", async () => {
  const message = await shown("24. December\n31. December\n```\ncode\n```");
  const selected = await message.evaluate((element) => {
    getSelection()!.selectAllChildren(element);
    return getSelection()!.toString();
  });
  expect(selected.trim().split(/\s*\n\s*/)).toEqual(["24. December", "31. December", "code"]);
  expect(await message.getByRole("button").evaluate((button) => getComputedStyle(button).userSelect)).toBe("none");
});

test("a link that names another address shows the real one, and a blank message says so", async () => {
  const message = await shown("[https://bank.example](https://evil.example)");
  expect(await message.innerText()).toBe("https://bank.example (https://evil.example)");
  expect(await message.getByRole("link").allInnerTexts()).toEqual(["https://evil.example"]);
  expect(await (await shown("\u3164\u200b")).innerText()).toBe("Message without visible text");
});

test("long code does not wrap, and scrolls with the keyboard", async () => {
  const code = (await shown(`\`\`\`\n\t${"call(); ".repeat(60)}\n\`\`\``)).locator("pre[tabindex]");
  expect(await code.evaluate((pre) => [pre.scrollWidth > pre.clientWidth, pre.clientHeight < 60, pre.textContent![0]])).toEqual([
    true,
    true,
    "\t",
  ]);
  expect(await ada.page.evaluate(() => document.documentElement.scrollWidth <= innerWidth)).toBe(true);
  // The message under the pointer has the stops of the Tab key.
  await ada.page.mouse.move(0, 0);
  await code.locator("xpath=ancestor::article").focus();
  await until(async () => {
    await ada.page.keyboard.press("Tab");
    return code.evaluate((pre) => pre === document.activeElement);
  }, "the focus in the code");
  await ada.page.keyboard.press("ArrowRight");
  await until(() => code.evaluate((pre) => pre.scrollLeft > 0), "scrolled code");
  await (
    await shown(`${"heading|".repeat(20)}\n${"-|".repeat(20)}\n${"incomprehensible|".repeat(20)}`)
  )
    .locator("table[tabindex]")
    .waitFor();
  await (await shown("another message is active")).hover();
  await ada.isAccessible("code and a table that scroll");
});

test("a link to a message of this server opens in the same tab, and others in a new one", async () => {
  const seq = await (await shown("the target")).locator("xpath=ancestor::article").getAttribute("data-seq");
  const own = `${ada.page.url().split("#")[0]}#/room/${id}/${seq}`;
  const links = (await shown(`${own} https://example.org/#/room/${id}/${seq}`)).getByRole("link");
  expect(await links.evaluateAll((all) => all.map((link) => link.getAttribute("target")))).toEqual([null, "_blank"]);
  await links.first().click();
  await until(() => ada.page.url() === own, "the address of the message");
  expect(ada.context.pages()).toHaveLength(1);
});
