/** The assistants of `docs/build/streaming.md` as printed, with a server that has the default limits. `ROOKERY_TEST_LONG` adds the slow tests. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFailed, onTestFinished, test } from "vitest";
import { Rookery } from "@rookery/sdk";
import { Backend, type BackendEvent } from "@rookery/sdk/backend";
import { streamedMessages, streamsOf } from "@rookery/sdk/streamed";
import { root } from "../readmes.js";
import { Server, until } from "../server.js";
import { createProject, manual, Shop } from "../shop/manual.js";
import { Model, REFUSED_QUESTION } from "../shop/model.js";

const IS_LONG = !!process.env["ROOKERY_TEST_LONG"];

let server: Server;
beforeAll(async () => void (server = await new Server().start()));
afterAll(() => server?.stop());

const endOf = ({ body }: BackendEvent) => (body?.["streamed"] as { end: string }).end;

describe.each(["TypeScript", "Python"] as const)("the assistant in %s", (language) => {
  const [model, copies] = [new Model(), [] as Shop[]];
  let chat: Backend;
  let startCopy: () => void;
  let room = 0;

  beforeAll(async () => {
    const key = server.admin(["create-key", language.toLowerCase()])[0]!["key"] as string;
    const env = { ...(await model.listen()), ROOKERY_KEY: key, PYTHONPATH: join(root, "client-python/src") };
    const project = await createProject(server, language, manual.assistant[language]);
    chat = new Backend(server.url, key);
    startCopy = () => void copies.push(new Shop(project, language, env, false));
    startCopy();
    await until(() => chat.getCursor("assistant"), "the assistant's start", 90_000);
  });
  afterAll(async () => {
    await Promise.all(copies.map((copy) => copy.kill()));
    model.close();
  });
  beforeEach(async () => {
    onTestFailed(() => console.error(copies.map(({ output }) => output).join("\n")));
    await chat.putRoom(++room, { members: ["ada", "assistant"] });
  });

  async function ask(text: string) {
    await chat.send(room, text, { from: "ada" });
    return model.next();
  }

  const answers = (count: number, where: string | number = room) =>
    until(async () => {
      const found = (await chat.entries(where)).filter(({ type }) => type === "reply");
      return found.length >= count ? found : null;
    }, "the answers");

  /** Opens the room as the customer. */
  async function watch() {
    const ada = new Rookery({ server: server.url, token: () => chat.token("ada") });
    onTestFinished(() => ada.close());
    const [streams, { room_id }] = [streamsOf(ada), await chat.getRoom(room)];
    await ada.start();
    ada.open(room_id);
    const message = () => streamedMessages(ada, room_id).find(({ unfinished }) => unfinished);
    return {
      sees: (text: string) => until(() => (message()?.unfinished?.status || message()?.text) === text, `the unfinished text "${text}"`),
      stop: () => streams.stop(room_id, message()!.unfinished!.id),
    };
  }

  test("answers word by word, knows the conversation, and does not answer itself", async () => {
    const reader = await watch();
    const completion = await ask("Where is my order?");
    await reader.sees("Thinking…");
    completion.write("In ").write("Köln");
    await reader.sees("In Köln");
    completion.write(".").end();
    expect(await answers(1)).toMatchObject([{ from: "assistant", text: "In Köln.", body: { streamed: { end: "finished" } } }]);

    const second = await ask("Thanks");
    const messages = [
      ["user", "Where is my order?"],
      ["assistant", "In Köln."],
      ["user", "Thanks"],
    ].map(([role, content]) => ({ role, content }));
    expect(second.request).toEqual({ model: "stand-in", stream: true, messages });
    second.write("Gladly").end();
    await answers(2);
  });

  test("a follow-up during an answer knows that answer, and removed questions don't reach the model", async () => {
    await chat.putMember(room, "bob");
    const completion = await ask("One");
    const deleted = await chat.send(room, "Deleted", { from: "ada" });
    const erased = await chat.send(room, "Erased", { from: "bob" });
    await chat.send(room, "Two", { from: "ada" });
    // A question in another room shows that the assistant has read the feed up to here.
    await chat.putRoom("other", { members: ["ada", "assistant"] });
    await chat.send("other", "Hello", { from: "ada" });
    (await model.next()).end();
    await Promise.all([chat.deleteMessage(room, deleted), chat.eraseUser("bob")]);
    await until(async () => (await chat.entries(room, { after: erased - 1 }))[0]!.masked, "the erasure");
    completion.write("First").end();
    const second = await model.next();
    second.end();
    expect(second.request.messages.map(({ content }) => content)).toEqual(["One", "First", "Two"]);
  });

  test("apologises if the model refuses the request", async () => {
    await chat.send(room, REFUSED_QUESTION, { from: "ada" });
    expect((await answers(1))[0]!.text).toMatch(/^Sorry/);
  });

  test("a stop keeps the text, and ends the request to the model", async () => {
    const reader = await watch();
    const completion = (await ask("An essay, please")).write("Once");
    await reader.sees("Once");
    await reader.stop();
    // Other tests run beside the quick ones, which makes times unreliable.
    await until(() => completion.isClosed, "the end of the request", IS_LONG ? 1_000 : undefined);
    expect((await answers(1)).map((answer) => [answer.text, endOf(answer)])).toEqual([["Once", "stopped"]]);
  });

  test("a long answer continues after a paragraph, or when the message is full", async () => {
    const text = `${'Grüße, "Ada"! '.repeat(20)}\n\n`.repeat(45) + '😀"\u0001'.repeat(1_500);
    (await ask("Everything, please")).write(text).end();
    const parts = await answers(3);
    expect(parts.map(endOf)).toEqual(["continued", "continued", "finished"]);
    expect(parts.map(({ text }) => text).join("")).toBe(text);
    expect(parts[0]!.text).toMatch(/\n\n$/);
  });

  test.runIf(IS_LONG)("an answer continues after the server was killed", async () => {
    const reader = await watch();
    const completion = (await ask("Count")).write("One");
    await reader.sees("One");
    await server.kill();
    completion.write(" two");
    await server.start();
    await reader.sees("One two");
    completion.write(" three").end();
    expect([await answers(1), model.waiting]).toMatchObject([[{ text: "One two three" }], []]);
  });

  test.runIf(IS_LONG)("a second copy answers when the writer was killed", async () => {
    const reader = await watch();
    (await ask("Who is there?")).write("The first");
    await reader.sees("The first");
    startCopy();
    await copies[0]!.kill();
    const completion = (await model.next()).write("A second");
    await reader.sees("A second");
    completion.write(" copy").end();
    expect(await answers(1)).toMatchObject([{ text: "A second copy" }]);
  });

  test.runIf(IS_LONG)("200 answers grow at once, for longer than a lease", async () => {
    const rooms = Array.from({ length: 200 }, (_, at) => `many-${at}`);
    const words = Array.from({ length: 12 }, (_, at) => `${at} `);
    await copies.at(-1)!.kill();
    for (const room of rooms) {
      await chat.putRoom(room, { members: [room, "assistant"] });
      await chat.send(room, room, { from: room });
    }
    startCopy();
    await until(() => model.waiting.length >= rooms.length, "all requests to the model", 60_000);
    for (const word of words) {
      for (const completion of model.waiting) completion.write(word);
      await sleep(1_000);
    }
    for (const completion of model.waiting) completion.write(completion.request.messages[0]!.content).end();
    for (const room of rooms) expect(await answers(1, room)).toMatchObject([{ text: words.join("") + room }]);
    expect([model.waiting.length, copies.at(-1)!.output]).toEqual([rooms.length, ""]);
  });
});
