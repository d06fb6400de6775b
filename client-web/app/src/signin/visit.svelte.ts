/** Sends a signed-in user to a provider in another window, and waits for the response. `lib/page/providerwindow.ts` is the other end. */
import { Refusal } from "@rookery/sdk";
import type { Authorization, ProviderCheck, ProviderResponse } from "@rookery/sdk/signin";
import { stateOf, VISIT, type Visit } from "../lib/page/providerwindow.js";
import { browser } from "../lib/storage/storage.js";
import { words } from "../texts/signin.js";
import { credentials } from "./methods.svelte.js";

/** Null if the browser blocks it. */
function openWindow(): Window | null {
  const opened = open("about:blank", "_blank", "popup,width=520,height=680");
  // Without HTTPS, browsers ignore the policy that keeps the provider's pages away from this one.
  if (opened) opened.opener = null;
  return opened;
}

/** Refuses a visit whose response would arrive at another origin, whose storage this page can't read. */
function checkReturn(authorization: Authorization): Authorization {
  const { origin } = new URL(new URL(authorization.url).searchParams.get("redirect_uri") ?? location.href);
  if (origin !== location.origin) throw new Refusal("conflict", words.providersOnlyAt(origin), 0);
  return authorization;
}

/** The one visit that this page waits for. */
let waiting: { visit: ProviderVisit; state: string | null; resolve: (response: string | null) => void } | undefined;

function receive(): void {
  const { state, response } = (browser.get(VISIT) ?? {}) as Visit;
  if (response && state === waiting?.state) end(response);
}

function end(response: string | null): void {
  if (!waiting) return;
  if ((browser.get(VISIT) as Visit | null)?.state === waiting.state) browser.set(VISIT, null);
  waiting.visit.url = "";
  waiting.resolve(response);
  waiting = undefined;
}

browser.onchange((name) => name === VISIT && receive());
// A phone may have suspended this page while it showed the provider.
document.addEventListener("visibilitychange", receive);

/** The page can't see that the user has closed the other window, so it waits until `cancel`. */
export class ProviderVisit {
  /** Set while it waits: a link to it helps if the browser has blocked the window. */
  url = $state("");
  #turn = 0;

  /** Call it directly from a click: browsers block windows that open later. Returns null if it was cancelled. */
  async run(provider: string, purpose: "confirm" | "test"): Promise<ProviderCheck[] | null> {
    const response = await this.#visit(provider, credentials.authorize(provider, purpose), openWindow());
    return response && credentials.complete(response);
  }

  /** The server may ask for a confirmation first, so the window opens only after its response. */
  async link(provider: string, password: string | undefined, invite?: ProviderResponse["invite"]): Promise<boolean> {
    const response = await this.#visit(provider, credentials.authorize(provider, "link", password));
    if (response) await credentials.complete({ ...response, invite });
    return !!response;
  }

  readonly cancel = (): void => {
    this.#turn++;
    if (waiting?.visit === this) end(null);
  };

  async #visit(provider: string, authorizing: Promise<Authorization>, opened?: Window | null): Promise<ProviderResponse | null> {
    const turn = ++this.#turn;
    const { url, secret } = await authorizing.then(checkReturn).catch((error: unknown) => {
      opened?.close();
      throw error;
    });
    if (turn !== this.#turn) {
      opened?.close();
      return null;
    }
    end(null);
    const state = stateOf(new URL(url).search);
    browser.set(VISIT, { state } satisfies Visit);
    this.url = url;
    (opened === undefined ? openWindow() : opened)?.location.replace(url);
    const response = await new Promise<string | null>((resolve) => (waiting = { visit: this, state, resolve }));
    return response === null ? null : { provider, secret, response };
  }
}
