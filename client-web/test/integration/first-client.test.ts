/** The page of ten lines at the beginning of `docs/build/protocol.md`, with stand-ins for what a browser has. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server, until } from "../server.js";
import { PASSWORD } from "../users.js";

let server: Server;
beforeAll(async () => {
  server = await new Server().start();
});
afterAll(async () => server?.stop());

/** Browsers add the `#` that an assigned `hash` lacks. */
class Address {
  #hash = "";
  get hash() {
    return this.#hash;
  }
  set hash(hash: string) {
    this.#hash = `#${hash.replace(/^#/, "")}`;
  }
}

test("two people talk through it", async () => {
  const guide = readFileSync(new URL("../../../docs/build/protocol.md", import.meta.url), "utf8");
  const page = /```html\n([^]+?)\n```/.exec(guide)![1]!;
  expect(page.split("\n")).toHaveLength(10);
  const script = /<script type="module">([^]+)<\/script>/.exec(page)![1]!.replace("http://127.0.0.1:8080", server.url);

  const AsyncFunction = (async () => {}).constructor as new (...texts: string[]) => (...values: unknown[]) => Promise<void>;
  const run = new AsyncFunction("prompt", "location", "WebSocket", "text", "log", script);
  const location = new Address();
  const people: { name: string; text: { value: string; onchange(): void }; log: { text: string } }[] = [];
  for (const name of ["ida", "joan"]) {
    const text = { value: "", onchange: () => {} };
    const log = {
      text: "",
      append(line: string) {
        this.text += line;
      },
    };
    let isOpen = false;
    /** Says when the page may write. */
    class Socket extends WebSocket {
      constructor(url: string) {
        super(url);
        this.addEventListener("message", () => (isOpen = true));
      }
    }
    await run((question: string) => (question === "Name" ? name : PASSWORD), location, Socket, text, log);
    await until(() => isOpen, "the first frame");
    people.push({ name, text, log });
  }
  for (const { name, text } of people) {
    text.value = `I am ${name}`;
    text.onchange();
    await until(() => people.every(({ log }) => log.text.includes(`I am ${name}\n`)), "the message");
  }
});
