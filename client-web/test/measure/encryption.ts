/**
 * Measures a large encrypted room on a phone, beside a plain one with the same people and messages, and prints tables. The processor is
 * slowed over the DevTools protocol; the network is not. `PEOPLE=5` makes a short run.
 */
import { readdirSync, readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { createRoomToEncrypt, saveCode, switchOn } from "../browser/encrypting.js";
import { Person } from "../browser/person.js";
import { newDevice, registerWithKeys, type KeyDevice } from "../keyusers.js";
import { Server, WITHOUT_LIMITS } from "../server.js";
import { PASSWORD } from "../users.js";

const PEOPLE = Number(process.env["PEOPLE"] ?? 100);
const DEVICES_EACH = 3;
const MESSAGES = 200;
const AUTHORS = Math.min(10, PEOPLE);
const VISITS = 5;
const SENDS = 21;
const SLOWDOWN = 4;
/** The page finishes its work in the background, and writes its copy of the last messages. */
const REST_MS = 5_000;

const server = await (await new Server({ ...WITHOUT_LIMITS, ROOKERY__LIMITS__SIGN_INS_PER_ADDRESS_BURST: "100000" }).start()).serveDist();
const phone = await Person.arrive("phone", server.page, { phone: true });
const { page } = phone;
const rest = (ms = REST_MS) => new Promise((resolve) => setTimeout(resolve, ms));

/** Adds the devices that a person lacks, and returns the last one. None connects. */
async function addDevices(name: string, code: string): Promise<KeyDevice> {
  for (let count = 2; ; count++) {
    const device = await newDevice(server);
    await device.rookery.signIn(name, PASSWORD);
    await device.keys.recover(code);
    await device.keys.sync();
    if (count === DEVICES_EACH) return device;
  }
}

async function createRoom([owner, ...others]: KeyDevice[], encrypts: boolean): Promise<string> {
  const { id } = await owner!.rookery.rest.createRoom({ name: encrypts ? "Encrypted" : "Plain", visibility: "private" });
  const { secret } = await owner!.rookery.rest.createInvite(id);
  for (const { rookery } of others) await rookery.rest.join(id, secret);
  if (encrypts)
    await owner!.keys.encrypt(
      id,
      others.map(({ rookery }) => rookery.me),
    );
  return id;
}

let said = 0;
/** Writes messages that the phone has not seen. Returns the text of the last one. */
async function write(all: KeyDevice[], room: string, count: number): Promise<string> {
  let [text, seq] = ["", 0];
  for (let at = 0; at < count; at++) {
    text = `Message ${++said}, of about the length that people write in a chat.`;
    ({ seq } = await all[at % AUTHORS]!.rookery.rest.post(room, { kind: "message", body: { text } }));
  }
  // So that the room opens at its end.
  await all.at(-1)!.rookery.rest.markRead(room, seq);
  return text;
}

/** Milliseconds until a stored message is painted: from a tap on `selector`, or else from the beginning of the page's load. */
const painted = (text: string, selector = ""): Promise<number> =>
  page.evaluate(
    async ([text, selector]) => {
      const begun = selector ? performance.now() : 0;
      if (selector) document.querySelector<HTMLElement>(selector)!.click();
      while (![...document.querySelectorAll("article[data-seq]")].some((one) => one.textContent!.includes(text))) {
        if (performance.now() - begun > 120_000) throw new Error(`"${text}" did not come`);
        await new Promise(requestAnimationFrame);
      }
      await new Promise((resolve) => setTimeout(resolve));
      return performance.now() - begun;
    },
    [text, selector] as const,
  );

async function median(runs: number, measure: () => Promise<number>): Promise<number> {
  const values = [];
  for (let at = 0; at < runs; at++) values.push(await measure());
  return values.sort((a, b) => a - b)[runs >> 1]!;
}

async function measure(all: KeyDevice[], encrypts: boolean): Promise<number[]> {
  await page.goto("about:blank");
  const room = await createRoom(all, encrypts);
  const visit = async (count: number, fromList = false) => {
    await page.goto("about:blank");
    const text = await write(all, room, count);
    await page.goto(`${server.page}/#/${fromList ? "" : `room/${room}`}`, { waitUntil: "commit" });
    if (fromList) await phone.ready().then(() => rest());
    return painted(text, fromList ? `nav a[href$="${room}"]` : "").finally(rest);
  };
  const send = async () => {
    await page.getByRole("textbox", { name: /^Message to/ }).fill(`Sent ${++said}.`);
    await rest(300);
    return painted(`Sent ${said}.`, "button.send");
  };
  return [
    await visit(MESSAGES),
    await median(VISITS, () => visit(1)),
    await median(VISITS, () => visit(1, true)),
    await median(SENDS, send),
  ];
}

function sizeOf(pattern: RegExp): string {
  const assets = new URL("../../dist/assets/", import.meta.url);
  const files = readdirSync(assets)
    .filter((name) => pattern.test(name))
    .map((name) => readFileSync(new URL(name, assets)));
  const kB = (all: Buffer[]) => `${Math.round(all.reduce((sum, { length }) => sum + length, 0) / 1000)} kB`;
  return `${kB(files)} | ${kB(files.map((file) => gzipSync(file, { level: 9 })))}`;
}

try {
  await phone.register();
  const first = await createRoomToEncrypt(phone, "For the keys");
  await switchOn(phone);
  const own = await addDevices("phone", await saveCode(phone));
  await page.goto("about:blank");
  await own.rookery.rest.deleteRoom(first);
  const all: KeyDevice[] = [];
  for (let at = 1; at < PEOPLE; at++)
    all.push(await addDevices(`person${at}`, await registerWithKeys(await newDevice(server), `person${at}`)));
  all.push(own);

  await (await phone.context.newCDPSession(page)).send("Emulation.setCPUThrottlingRate", { rate: SLOWDOWN });
  const [plain, encrypted] = [await measure(all, false), await measure(all, true)];
  const rows = [
    "the first time, with loading the page",
    `afterwards, with loading the page (median of ${VISITS})`,
    `afterwards, from the list of rooms (median of ${VISITS})`,
    `sending, until it is shown as stored (median of ${SENDS})`,
  ];
  console.log(`| a room of ${PEOPLE} people with ${PEOPLE * DEVICES_EACH} devices shows a new message, processor slowed ${SLOWDOWN} times | plain | encrypted |
|---|---|---|
${rows.map((row, at) => `| ${row} | ${Math.round(plain[at]!)} ms | ${Math.round(encrypted[at]!)} ms |`).join("\n")}

| loaded with the first encrypted room | size | with gzip |
|---|---|---|
| the library (WebAssembly) | ${sizeOf(/\.wasm$/)} |
| scripts, styles and texts | ${sizeOf(/^encryption-.*\.(js|css)$/)} |`);
} finally {
  await phone.leave();
  await server.stop();
}
process.exit(0);
