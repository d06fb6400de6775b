/** What a release has encrypted opens with the keys that it has stored on a device, and with its recovery codes. */
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { enter, keyFolder, newDevice, type KeyDevice } from "../keyusers.js";
import { shownBy, startWithReleasedData } from "../released.js";
import { until, type Server } from "../server.js";

describe.each(["8844b0a6", "1d93bf12", "bf25a94f", "652ede7e"])("release %s", (release) => {
  const { users, encrypted } = shownBy(release);
  const { room } = encrypted;
  let server: Server, device: KeyDevice;

  beforeEach(async () => void (server = await startWithReleasedData(release)));
  afterEach(async () => {
    device.rookery.close();
    await server.stop();
  });

  async function expectToReadAndWrite(): Promise<void> {
    const { rookery } = device;
    await enter(device, room);
    const shown = () =>
      encrypted.entries.map(([wanted]) => {
        const entry = rookery.timeline(room).entries.find(({ seq }) => seq === wanted);
        return (
          entry && [
            entry.seq,
            entry.kind,
            entry.from,
            entry.target ?? null,
            entry.masked ?? entry.encryption ?? "plain",
            entry.body ?? null,
          ]
        );
      });
    await expect.poll(shown, { timeout: 30_000 }).toEqual(encrypted.entries);
    for (const [seq, hash] of encrypted.files ?? []) {
      const content = await rookery.files.read({ room, seq }, rookery.messages(room).find((message) => message.seq === seq)!.files[0]!);
      expect(
        createHash("sha256")
          .update(Buffer.from(await content.arrayBuffer()))
          .digest("hex"),
      ).toBe(hash);
    }
    rookery.send(room, "after the update");
    const sent = await until(() => rookery.messages(room).find(({ seq, text }) => seq && text === "after the update"), "the message");
    expect(sent.encryption).toBe("decrypted");
  }

  test("a device reads and writes with its stored keys", async () => {
    for (const [name, content] of Object.entries(encrypted.device.files)) {
      const path = join(keyFolder(server), name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, content, "base64");
    }
    device = await newDevice(server, { refreshToken: encrypted.device.refresh_token });
    await expectToReadAndWrite();
  });

  test.each(Object.entries(encrypted.recovery_codes))("a new device of %s reads and writes with the recovery code", async (name, code) => {
    device = await newDevice(server);
    await device.rookery.signIn(name, users[name]!.password);
    await device.keys.recover(code);
    await expectToReadAndWrite();
  });
});
