import { steadyNow } from "../time/steady.js";
import { serviceWorker } from "../storage/storage.js";

/** Keeps the application in the browser, so that it opens offline, and offers a new version without forcing it. */
class Update {
  /** The server has a new version. It begins with the next reload. */
  ready = $state(false);

  /** Looks for a new version when the page comes back, at most this often. */
  static readonly #EVERY_MS = 3_600_000;

  async begin(): Promise<void> {
    if (!import.meta.env.PROD) return;
    const registration = await serviceWorker()
      ?.register("sw.js")
      .catch(() => null);
    // A part of the application could not be loaded: the server may have replaced the files of this version.
    addEventListener("vite:preloadError", () => void this.#compare(registration));
    if (!registration) return;
    registration.addEventListener("updatefound", () => {
      const { installing } = registration;
      // The first version has nothing to replace.
      const replaces = registration.active !== null;
      installing?.addEventListener("statechange", () => (this.ready ||= replaces && installing.state === "activated"));
    });
    let asked = steadyNow();
    document.addEventListener("visibilitychange", () => {
      if (document.visibilityState !== "visible" || steadyNow() - asked < Update.#EVERY_MS) return;
      asked = steadyNow();
      void registration.update().catch(() => {});
    });
  }

  /** The worker's script lists the files of the server's version. It is read here too, because pages without HTTPS have no worker. */
  async #compare(registration: ServiceWorkerRegistration | null | undefined): Promise<void> {
    const own = document.querySelector<HTMLScriptElement>("script[type=module]")!.src.split("/").at(-1)!;
    const listed = await fetch("sw.js", { cache: "no-cache" })
      .then((response) => (response.ok ? response.text() : null))
      .catch(() => null);
    if (listed === null || listed.includes(own)) return;
    this.ready = true;
    // Otherwise a slow reload would open the worker's copy of this version again.
    await registration?.update().catch(() => {});
  }
}

export const update = new Update();
