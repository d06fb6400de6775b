/** Data of releases: the encrypted room in a data folder, the keys of one of its devices, and browser storage of 0.2.0. */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Id, Seq } from "@rookery/sdk";
import storage from "./fixtures/storage-0.2.0.json";
import { Server } from "./server.js";

const fixtures = (release: string) => fileURLToPath(new URL(`../../store/fixtures/${release}/`, import.meta.url));

interface Shown {
  users: Record<string, { password: string }>;
  backend?: { keys: Record<string, string> };
  encrypted: {
    room: Id;
    recovery_codes: Record<string, string>;
    entries: [seq: Seq, kind: string, author: Id, target: Seq | null, state: string, body: object | null][];
    files?: [seq: Seq, sha256: string][];
    /** `files` has the records in base64, by their paths: the id of the device or user, and the name. */
    device: { refresh_token: string; files: Record<string, string> };
  };
}

export const shownBy = (release: string) => JSON.parse(readFileSync(join(fixtures(release), "shows.json"), "utf8")) as Shown;

/** Starts a server with a copy of that folder. */
export function startWithReleasedData(release: string, more: Record<string, string> = {}): Promise<Server> {
  const server = new Server({ ROOKERY__STORE__KIND: "sqlite", ROOKERY__AUTH__SIGN_IN_DAYS: "36500", ...more });
  cpSync(join(fixtures(release), "data"), join(server.folder, "data"), { recursive: true });
  return server.start();
}

/** What 0.2.0 keeps in `localStorage` for the application, or in `sessionStorage` for the element, with these ids. */
export const releasedStorage = (of: "application" | "element", ids: Record<string, string>): Record<string, string> =>
  JSON.parse(JSON.stringify(storage[of]).replace(/\{(\w+)\}/g, (_, name: string) => ids[name]!)) as Record<string, string>;
