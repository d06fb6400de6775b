/** The entry `@rookery/sdk/push`: Web Push for the users of a backend, in the product's own page. */
import type { Id, Millis, Seq } from "../protocol/wire.js";
import type { Rookery } from "../rookery.js";
import { followVisibility } from "./away.js";
import { Registrations, type PushDevice } from "./registrations.js";

export type { BrowserSubscription, PushDevice } from "./registrations.js";

/** The JSON of a service worker's `push` event. Later versions may add other types. */
export interface PushNotice {
  type: "message";
  /** The recipient. */
  user: Id;
  room: Id;
  /** The backend's id of the room. */
  external_room?: string;
  room_name?: string;
  seq: Seq;
  at: Millis;
  from: Id;
  from_name: string;
  is_direct: boolean;
  is_mentioned: boolean;
  thread?: Seq;
  /** Only with the user's setting `show_text`. */
  text?: string;
}

const attached = new WeakMap<Rookery, PushDevice>();

/** Always returns the same object for a client. Call it on every page, so that it notices a sign-out or another user. */
export function pushOf(client: Rookery): PushDevice {
  if (!attached.has(client)) {
    // Pages of one origin may use several servers.
    const key = `rookery-push ${client.auth["options"].server}`;
    const device = new Registrations(client, {
      get: async () => localStorage.getItem(key),
      set: async (text) => localStorage.setItem(key, text),
    });
    followVisibility((isVisible) => device.setVisible(isVisible));
    attached.set(client, device);
  }
  return attached.get(client)!;
}
