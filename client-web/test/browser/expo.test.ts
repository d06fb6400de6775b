/** `examples/expo/`: bundled by Metro, compiled for Hermes, and run in Chromium. `make expo-test` installs it and sets `ROOKERY_TEST_EXPO`. */
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Backend } from "@rookery/sdk/backend";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { blocksOf, root } from "../readmes.js";
import { Server } from "../server.js";
import { Chromium } from "./chromium.js";

const APP = join(root, "examples/expo");
const BUILD_MS = 900_000;
const PATIENCE = { timeout: 30_000 };
/** The first bytes of a file with Hermes bytecode. */
const HERMES = "c61fbc03c103191f";
/**
 * The manual's example for push notifications, as a file of the app. Only this file uses Firebase, so the app's `package.json` keeps
 * Firebase's modules out of native builds.
 */
const PUSH = join(APP, "push-from-manual.ts");

function writePushExample(): void {
  const manual = "docs/build/push.md";
  const examples = blocksOf(manual, readFileSync(join(root, manual), "utf8")).filter(({ code }) => code.includes("@react-native-firebase"));
  expect(examples).toHaveLength(1);
  writeFileSync(PUSH, `import { rookery } from "./client";\ndeclare function showRoom(room: string): void;\n${examples[0]!.code}`);
}

describe.runIf(process.env["ROOKERY_TEST_EXPO"])("the Expo app", () => {
  let folder: string, page: string, server: Server, backend: Backend, browser: Chromium | undefined, env: Record<string, string>;
  const children: ChildProcess[] = [];

  const run = (script: string, ...args: string[]) =>
    promisify(execFile)(process.execPath, [join("node_modules", script), ...args], { cwd: APP, env, timeout: BUILD_MS });

  /** Starts a program, and returns the URL that it prints. */
  async function serve(program: string, args: string[], cwd: string, more: Record<string, string> = {}): Promise<string> {
    const child = spawn(program, args, { cwd, env: { ...env, ...more }, stdio: ["ignore", "pipe", "ignore"] });
    children.push(child);
    return /http:\/\/[\d.:]+/.exec(String(await once(child.stdout, "data", { signal: AbortSignal.timeout(60_000) })))![0];
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "rookery-expo-"));
    writePushExample();
    // Metro's cache and Expo's settings stay in the folder, and Expo contacts no service.
    env = { PATH: process.env["PATH"]!, HOME: folder, TMPDIR: folder, CI: "1", EXPO_OFFLINE: "1", EXPO_NO_TELEMETRY: "1" };
    page = await serve("python3", ["-u", "-m", "http.server", "0", "--bind", "127.0.0.1", "--directory", "built"], folder);
    server = await new Server({ ROOKERY__LISTEN__ORIGINS: page }).start();
    const key = String(server.admin(["create-key", "shop"])[0]!["key"]);
    backend = new Backend(server.url, key);
    env["EXPO_PUBLIC_ROOKERY_URL"] = server.url;
    env["EXPO_PUBLIC_BACKEND_URL"] = await serve(process.execPath, ["backend.mts"], APP, {
      ROOKERY_URL: server.url,
      ROOKERY_KEY: key,
      PORT: "0",
      APP_ORIGIN: page,
    });
    await run("expo/bin/cli", "export", "--platform", "all", "--output-dir", join(folder, "built"));
  }, BUILD_MS);

  afterAll(async () => {
    await browser?.close();
    for (const child of children) child.kill();
    await server?.stop();
    rmSync(PUSH, { force: true });
    rmSync(folder, { recursive: true, force: true });
  });

  test(
    "its types and those of the manual's push example fit React Native, Expo and Firebase",
    async () => {
      expect(
        await run("typescript/bin/tsc").then(
          () => "",
          ({ stdout, message }: Error & { stdout: string }) => stdout || message,
        ),
      ).toBe("");
    },
    BUILD_MS,
  );

  test.each(["android", "ios"])("its bundle for %s is Hermes bytecode with the SDK", (platform) => {
    const bundles = join(folder, "built/_expo/static/js", platform);
    const [bytecode, ...others] = readdirSync(bundles).map((name) => readFileSync(join(bundles, name)));
    expect([bytecode!.subarray(0, 8).toString("hex"), others.length]).toEqual([HERMES, 0]);
    for (const text of ["/v1/sessions/external", "the file cannot be downloaded"]) expect(bytecode!.includes(text), text).toBe(true);
  });

  test(
    "the manual's push example is bundled with Firebase's library",
    async () => {
      const bundle = join(folder, "push.js");
      const options = ["--platform", "android", "--dev", "false", "--minify", "false"];
      await run("expo/bin/cli", "export:embed", "--entry-file", PUSH, "--bundle-output", bundle, ...options);
      const code = readFileSync(bundle, "utf8");
      for (const text of ["showRoom(external_room)", "function getInitialNotification("]) expect(code.includes(text), text).toBe(true);
    },
    BUILD_MS,
  );

  test("after a restart without a network, it shows its history, and later sends a text and a picture once", async () => {
    browser = await Chromium.open(join(folder, "profile"), { phone: true });
    const tab = await browser.context.newPage();
    const errors: string[] = [];
    tab.on("pageerror", (error) => errors.push(error.message));
    const isStored = (text: string) =>
      expect.poll(() => tab.evaluate(() => Object.entries(sessionStorage).join()), PATIENCE).toContain(text);
    const launch = async (): Promise<void> => {
      await tab.goto(page);
      await tab.getByRole("button", { name: "Your order" }).click();
      await tab.getByText("Thank you for your order.").waitFor();
    };
    await launch();
    await backend.send("order-1", "It is on its way.");
    await isStored("It is on its way.");

    // The app's own code stays available, as on a phone.
    await browser.context.route(
      (url) => url.protocol === "http:" && url.origin !== page,
      (route) => route.abort(),
    );
    await launch();
    await tab.getByText("It is on its way.").waitFor();
    await tab.getByLabel("Message").fill("Please ring twice.");
    await tab.getByRole("button", { name: "Send" }).click();
    const [chooser] = await Promise.all([tab.waitForEvent("filechooser"), tab.getByRole("button", { name: "Attach" }).click()]);
    const picture = readFileSync(join(root, "docs/images/web-client-phone.png"));
    await chooser.setFiles({ name: "door.png", mimeType: "image/png", buffer: picture });
    await isStored("door.png");
    await isStored(picture.toString("base64").slice(0, 100));

    await launch();
    await expect.poll(() => tab.getByText("Sending", { exact: true }).count(), PATIENCE).toBe(2);
    expect(await tab.getByRole("status").innerText()).toBe("Connecting…");
    await browser.context.unrouteAll();
    await tab.evaluate(() => dispatchEvent(new Event("online")));
    await tab.getByRole("img", { name: "door.png" }).first().waitFor();
    const sent = (await backend.entries("order-1")).filter(({ type }) => type === "message").slice(2);
    expect(sent).toMatchObject([{ text: "Please ring twice." }, { body: { files: [{ name: "door.png", type: "image/png" }] } }]);
    expect(errors).toEqual([]);
  });
});
