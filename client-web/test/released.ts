/** The encrypted room in the data folder that release 8844b0a6 has written, and the keys of one of its devices. */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Id, Seq } from "@rookery/sdk";
import { Server } from "./server.js";

const FIXTURES = fileURLToPath(new URL("../../store/fixtures/8844b0a6/", import.meta.url));

interface Shown {
  users: Record<string, { password: string }>;
  encrypted: {
    room: Id;
    recovery_codes: Record<string, string>;
    entries: [seq: Seq, kind: string, author: Id, target: Seq | null, state: string, body: object | null][];
    /** `files` has the records in base64, by their paths: the id of the device or user, and the name. */
    device: { refresh_token: string; files: Record<string, string> };
  };
}

export const { users, encrypted } = JSON.parse(readFileSync(join(FIXTURES, "shows.json"), "utf8")) as Shown;

/** Starts a server with a copy of that folder. */
export function startWithReleasedData(): Promise<Server> {
  const server = new Server({ ROOKERY__STORE__KIND: "sqlite", ROOKERY__AUTH__SIGN_IN_DAYS: "36500" });
  cpSync(join(FIXTURES, "data"), join(server.folder, "data"), { recursive: true });
  return server.start();
}
