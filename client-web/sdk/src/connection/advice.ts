/** Asks which server of a cluster to connect to. */
import { parseUrl } from "./address.js";
import type { Platform } from "../runtime/platform.js";

/** The URL of the advised socket, or null. `own`: that of the asked server. */
export async function askWhere({ fetch }: Platform, server: string, own: string, signal: AbortSignal): Promise<string | null> {
  const answer = await fetch(`${server}/v1/gateway`, { method: "GET", signal });
  return answer.ok ? advisedUrl(own, ((await answer.json()) as { url: string }).url) : null;
}

/** The URL that the server advises, which may be only a path on the asked server. Null if it leads from `wss` to `ws`. */
export function advisedUrl(own: string, advice: string): string | null {
  const url = parseUrl(advice, own);
  const isSocket = url?.protocol === "wss:" || (url?.protocol === "ws:" && own.startsWith("ws:"));
  return url && isSocket ? url.href : null;
}
