/** Tells a refused origin from a server that is down: to a page, both are a failed `fetch`. */
import { parseUrl } from "./address.js";
import { within } from "../runtime/deadline.js";
import type { Platform } from "../runtime/platform.js";
import { Refusal } from "../protocol/refusal.js";

/** Longest wait for both answers. */
const PROBE_MS = 3_000;

/** Throws if the server answers, but the browser hides its answers from this page. */
export async function checkOrigin({ clock, fetch }: Platform, server: string): Promise<void> {
  const { origin, href } = location;
  if ((parseUrl(server, href)?.origin ?? origin) === origin) return;
  const answers = (mode: RequestMode, signal: AbortSignal) =>
    fetch(`${server}/v1/registration`, { method: "GET", mode, cache: "no-store", signal }).then(
      () => true,
      () => false,
    );
  const isHidden = await within(
    clock,
    PROBE_MS,
    async (signal) => (await answers("no-cors", signal)) && !(await answers("cors", signal)),
  ).catch(() => false);
  if (!isHidden) return;
  const advice = `add ${origin} to the server's listen.origins (ROOKERY__LISTEN__ORIGINS), or check the proxy in front of it`;
  throw new Refusal("origin_refused", `${server} answers, but does not allow this page's origin: ${advice}`, 0);
}
