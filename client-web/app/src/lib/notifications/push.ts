/** Web Push: the browser shows notifications while the application is closed, if both it and the server can do that. */
import type { Rest } from "@rookery/sdk";

/** Signing out waits this long for the browser. */
const END_MS = 1_000;

async function pushManager(): Promise<PushManager | undefined> {
  // Without a worker, such as while developing, none would ever be ready.
  if (!(await navigator.serviceWorker?.getRegistration())) return undefined;
  return (await navigator.serviceWorker.ready).pushManager;
}

/** The key as the server writes it. */
export const base64url = (key: ArrayBuffer): string =>
  btoa(String.fromCharCode(...new Uint8Array(key)))
    .replace(/\+/g, "-")
    .replace(/\//g, "_")
    .replace(/=+$/, "");

/** Gets notifications from the server. Repeated at each start: subscriptions can end without notice. */
export async function subscribe(rest: Rest): Promise<void> {
  const manager = await pushManager();
  const key = manager && (await rest.push()).public_key;
  if (!manager || !key) return;
  let subscription = await manager.getSubscription();
  const known = subscription?.options.applicationServerKey;
  if (known && base64url(known) !== key.replace(/=+$/, "")) {
    // The server has another key than before, and a browser keeps one subscription.
    await subscription!.unsubscribe();
    subscription = null;
  }
  subscription ??= await manager.subscribe({ userVisibleOnly: true, applicationServerKey: key });
  await rest.subscribePush(subscription.toJSON());
}

/** Ends the subscription, and tells the server. */
export async function unsubscribe(rest: Rest): Promise<void> {
  const endpoint = await endSubscription();
  if (!endpoint) return;
  const { items } = await rest.push();
  await Promise.all(items.filter((one) => one.endpoint === endpoint).map((one) => rest.unsubscribePush(one.id)));
}

/** Ends the subscription in the browser, also without a connection. Returns its endpoint. */
async function endSubscription(): Promise<string | undefined> {
  const subscription = await (await pushManager())?.getSubscription();
  await subscription?.unsubscribe();
  return subscription?.endpoint;
}

/** Nobody who uses this browser afterwards sees notifications of a user who has signed out. */
export async function forgetSubscription(): Promise<void> {
  await Promise.race([endSubscription().catch(() => {}), new Promise((resolve) => setTimeout(resolve, END_MS))]);
}
