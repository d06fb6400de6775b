/** What the element and the code that it loads know of each other. Only types: the two must share no module. */
import type { TokenSource } from "@rookery/sdk";

export interface Problem {
  code: "incomplete" | "no_token" | "signed_out" | "token_refused" | "disabled" | "origin_refused" | "no_room" | "unreachable";
  /** For the developer, in English. */
  message: string;
}

export interface MessageDetail {
  room: string;
  seq: number;
  at: number;
  text: string;
  own: boolean;
  system: boolean;
  data: unknown;
  trusted: unknown;
}
export interface NewMessageDetail extends MessageDetail {
  muted: boolean;
}
export interface RoomDetail {
  room: string;
  name: string;
  topic: string;
  closed: boolean;
  data: unknown;
  trusted: unknown;
}
/** `id` is the server's: users don't learn each other's ids in the product. */
export interface UserDetail {
  id: string;
  own: boolean;
  bot: boolean;
  name: string;
  picture: string | undefined;
  data: unknown;
  trusted: unknown;
}

/** The result of `send`. `text` is what was stored. `unknown`: the message is stored, but could not be read again. */
export interface Sent {
  room: string;
  seq: number;
  text: string;
  verdict: "accepted" | "replaced" | "unknown";
  reason: string;
}
/** Why `send` or `prefill` has failed. `reason` is the message hook's, for the user. */
export interface CallError extends Error {
  code: string;
  reason?: string;
}

/** Templates, plural forms, functions, or groups of these, by the names of the built-in texts. */
export type PageTexts = Record<string, unknown>;

/** Returns what to show instead of a message's text and cards, or nothing. `signal` aborts when that is no longer shown. */
export type MessageRenderer = (
  message: MessageDetail & { edited: boolean; closed: boolean; from: UserDetail },
  context: { signal: AbortSignal },
) => Node | string | null | undefined;

export interface Options {
  /** The backend's id of the open room. Empty in an inbox without one. */
  room: string;
  texts: PageTexts | undefined;
  renderMessage: MessageRenderer | undefined;
}

/** The `detail` of the element's events. `room` is the backend's id. */
export interface ChatEvents {
  "rookery-message": NewMessageDetail;
  "rookery-edit": MessageDetail;
  "rookery-room": RoomDetail;
  "rookery-user": UserDetail;
  "rookery-open": { room: string };
  "rookery-unread": { room: string; count: number };
  "rookery-error": Problem;
}

/** The element, as the client sees it. */
export interface Owner {
  root: ShadowRoot;
  token: TokenSource;
  emit<K extends keyof ChatEvents>(type: K, detail: ChatEvents[K]): void;
  /** The user has opened a room of the inbox, or none. */
  choose(room: string): void;
  /** The client has connected, and accepts `send` and `prefill`. */
  signedIn(): void;
  /** Closes the client, and opens it or another copy. */
  restart(): void;
}

/** The exports of `client.ts`. A copy of that module serves one element at a time, and only ever one user. */
export interface Client {
  open(owner: Owner): void;
  /** Applies the options. `anew`: also discards what is drawn. */
  show(options: Options, anew: boolean): void;
  /** `room` is the backend's id. The page's values are unchecked. */
  send(room: string, text: string, data: unknown): Promise<Sent>;
  prefill(room: string, text: string): Promise<boolean>;
  /** Calls `onfree` when another element may use this copy; never if its user is gone. */
  close(onfree: () => void): void;
}
