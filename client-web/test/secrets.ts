/** What must not reach a server, and where to look for it. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Server } from "./server.js";

export const LOCATION = "48.85837 N, 2.29448 E";

/** The files in the server's data folder, by their paths. The server may remove files and folders meanwhile. */
export function dataFiles(server: Server): Map<string, Buffer> {
  const read = (path: string): [string, Buffer][] => {
    try {
      const kind = statSync(path);
      if (kind.isDirectory()) return readdirSync(path).flatMap((name) => read(join(path, name)));
      return kind.isFile() ? [[path, readFileSync(path)]] : [];
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
      throw error;
    }
  };
  return new Map(read(join(server.folder, "data")));
}

/** The names of the secrets that are in the data folder, the log or the traffic, as they are or in base64. */
export function leaked(server: Server, traffic: readonly Buffer[], secrets: Record<string, Buffer | string>): string[] {
  const places = [...dataFiles(server).values(), Buffer.from(server.output), ...traffic];
  // Base64 has three forms of the same bytes, depending on where they begin.
  const forms = (secret: Buffer) => [secret, ...[0, 1, 2].map((skipped) => secret.subarray(skipped).toString("base64").slice(0, -4))];
  return Object.entries(secrets)
    .filter(([, secret]) => forms(Buffer.from(secret)).some((form) => places.some((place) => place.includes(form))))
    .map(([name]) => name);
}
