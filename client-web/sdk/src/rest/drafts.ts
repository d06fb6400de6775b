/** The user's unsent texts, which the server keeps for their other devices. */
import type { Body, Id, Millis, Seq } from "../protocol/wire.js";
import type { Ask, List } from "./resources.js";

export interface StoredDraft {
  room: Id;
  /** The first message of its thread. */
  thread?: Seq;
  /** The server does not check it. The web client writes `text`, and `reply` with the `seq` and `from` of a message. */
  body: Body;
  /** Each change has a new one. */
  version: string;
  updated_at: Millis;
}

/** `base`: the version that this one replaces. Without it, the server must have no draft for this room or thread. */
export type DraftChange = Pick<StoredDraft, "thread" | "body"> & { base?: string };

/** Each change causes the frame `draft` on all of the user's devices. */
export const draftRequests = (ask: Ask) => ({
  /** All drafts of the user, or those of one room, newest first. `incarnation` changes when a backup is restored. */
  list: (room?: Id) => ask<List<StoredDraft> & { incarnation: number }>("GET", `/v1/me/drafts${room ? `?room=${room}` : ""}`),
  /** Refused with `conflict` if the server's version is not `base`, and with `encrypted` in an encrypted room. */
  save: (room: Id, change: DraftChange) => ask<StoredDraft>("PUT", `/v1/rooms/${room}/draft`, change),
  /** Sending a message does not delete its draft. Refused with `conflict` if the server has another version than `base`. */
  delete: (room: Id, base: string, thread?: Seq) =>
    ask<void>("DELETE", `/v1/rooms/${room}/draft?base=${encodeURIComponent(base)}${thread === undefined ? "" : `&thread=${thread}`}`),
});

/** The room for which a request saves a draft. The server could read it, so it must not be sent for an encrypted room. */
export const roomOfDraft = (method: string, path: string): Id | undefined =>
  method === "PUT" ? /^\/v1\/rooms\/(\w+)\/draft$/.exec(path)?.[1] : undefined;
