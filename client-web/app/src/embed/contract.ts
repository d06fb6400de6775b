/** What the element and the code that it loads know of each other. Only types: the two must share no module. */
import type { TokenSource } from "@rookery/sdk";

export interface Problem {
  code: "incomplete" | "no_token" | "signed_out" | "token_refused" | "disabled" | "origin_refused" | "no_room" | "unreachable";
  /** For the developer, in English. */
  message: string;
}

/** The `detail` of the element's events. `room` is the backend's id. */
export interface ChatEvents {
  "rookery-message": { room: string; seq: number; at: number; text: string; own: boolean; system: boolean; data: unknown; trusted: unknown };
  "rookery-unread": { room: string; count: number };
  "rookery-error": Problem;
}

/** The element, as the client sees it. */
export interface Owner {
  root: ShadowRoot;
  token: TokenSource;
  emit<K extends keyof ChatEvents>(type: K, detail: ChatEvents[K]): void;
  /** Closes the client, and opens it or another copy. */
  restart(): void;
}

/** The exports of `client.ts`. A copy of that module serves one element at a time, and only ever one user. */
export interface Client {
  open(owner: Owner): void;
  /** Draws a room anew. */
  show(room: string): void;
  /** Calls `onfree` when another element may use this copy; never if its user is gone. */
  close(onfree: () => void): void;
}
