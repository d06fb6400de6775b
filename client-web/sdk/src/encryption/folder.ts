/** The keys in Node: a folder for each device, with a file for each record, which only their owner can read. */
import { randomUUID } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, rm, stat, utimes, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { kill, pid, platform } from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import type { Id } from "../protocol/wire.js";
import { ACCOUNT, type KeyStorage } from "./storage.js";

/** The holder of a lock touches its file this often. One that has not done so for `ABANDONED_MS` has ended. */
const TOUCH_MS = 5_000;
const ABANDONED_MS = 60_000;
/** Longest wait for another process, and between two attempts. */
const LOCK_MS = 120_000;
const AGAIN_MS = 50;

const codeOf = (error: unknown) => (error as { code?: string }).code;

/** See the top of this file. Several processes may share it. */
export class FolderKeys implements KeyStorage {
  constructor(private readonly folder: string) {}

  load(device: Id, name: string): Promise<Uint8Array | undefined> {
    return readFile(join(this.folder, device, name)).catch((error: unknown) =>
      codeOf(error) === "ENOENT" ? undefined : Promise.reject(error),
    );
  }

  async store(device: Id, name: string, value: Uint8Array): Promise<void> {
    const path = join(this.folder, device, name);
    await writeFile(`${path}.new`, value, { mode: 0o600 });
    await flush(`${path}.new`, "r+");
    await rename(`${path}.new`, path);
    // Windows can't open folders.
    if (platform !== "win32") await flush(join(this.folder, device), "r");
  }

  async exclusively<T>(device: Id, work: () => Promise<T>): Promise<T> {
    const lock = await takeLock(join(this.folder, device, ".locks"));
    const timer = setInterval(() => void utimes(lock, new Date(), new Date()).catch(() => {}), TOUCH_MS);
    try {
      return await work();
    } finally {
      clearInterval(timer);
      await rm(lock, { force: true });
    }
  }

  async devices(): Promise<Id[]> {
    const found: [number, Id][] = [];
    for (const device of await readdir(this.folder).catch(() => [])) {
      const account = await stat(join(this.folder, device, ACCOUNT)).catch(() => null);
      if (account) found.push([account.mtimeMs, device]);
    }
    return found.sort(([one], [other]) => other - one).map(([, device]) => device);
  }

  async clear(device?: Id): Promise<void> {
    if (device) await rm(join(this.folder, device), { recursive: true, force: true, maxRetries: 3 });
  }
}

async function flush(path: string, flags: string): Promise<void> {
  const file = await open(path, flags);
  await file.sync().finally(() => file.close());
}

/** Node has no file locks. Each process adds a file of its own, and has the lock if it then finds no other. */
async function takeLock(folder: string): Promise<string> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const own = `${hostname()} ${pid} ${randomUUID()}`;
  for (const end = performance.now() + LOCK_MS; performance.now() < end; await pause(Math.random() * AGAIN_MS)) {
    await writeFile(join(folder, own), "", { mode: 0o600 });
    const others = (await readdir(folder)).filter((name: string) => name !== own);
    if (!others.length) return join(folder, own);
    await rm(join(folder, own));
    for (const name of others) if (await isAbandoned(folder, name)) await rm(join(folder, name), { force: true });
  }
  throw new Error(`another process does not release its lock in ${folder}`);
}

async function isAbandoned(folder: string, name: string): Promise<boolean> {
  const [host, holder] = name.split(" ");
  try {
    // Signal 0 only asks whether the process exists.
    if (host === hostname()) kill(Number(holder), 0);
  } catch (error) {
    if (codeOf(error) === "ESRCH") return true;
  }
  const file = await stat(join(folder, name)).catch(() => null);
  return !!file && Date.now() - file.mtimeMs > ABANDONED_MS;
}
