/** The requests with which people manage webhooks, commands and bots. Answers with secrets must never be stored. */
import type { Id, List, Millis, Seq } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import type { Command } from "../lib/commands/catalogue.svelte.js";

export interface IncomingHook {
  id: Id;
  name: string;
  bot: Id;
  created_by: Id;
  created_at: Millis;
}

export const EVENTS = ["message", "reply", "edit", "deletion", "reaction", "membership", "room", "pins", "ban_reason"] as const;
export type EventKind = (typeof EVENTS)[number];
export type Format = "rookery" | "slack";

export interface Delivery {
  seq: Seq;
  at: Millis;
  /** Missing if the receiver has not answered. */
  status?: number;
  answer: string;
}

/** Only its maker gets `url` and `deliveries`. */
export interface OutgoingHook {
  id: Id;
  host: string;
  url?: string;
  events: EventKind[];
  format: Format;
  created_by: Id;
  created_at: Millis;
  state: "active" | "gone" | "failed" | "forbidden";
  /** Attempts in a row that have failed. */
  failures: number;
  deliveries?: Delivery[];
}

export interface Bot {
  id: Id;
  name: string;
  display_name: string;
}

export const SCOPES = ["read", "write", "join", "files"] as const;
export type Scope = (typeof SCOPES)[number];

export interface Token {
  id: Id;
  name?: string;
  scopes: Scope[];
  room?: Id;
  created_at: Millis;
  expires_at?: Millis;
}

const ask = <T = void>(method: string, path: string, body?: unknown): Promise<T> => chat.rookery.auth.request<T>(method, `/v1/${path}`, body);

export const incomingHooks = {
  list: (room: Id) => ask<List<IncomingHook>>("GET", `rooms/${room}/hooks`),
  create: (room: Id, name: string) => ask<IncomingHook & { url: string }>("POST", `rooms/${room}/hooks`, { name }),
  renew: (room: Id, hook: Id) => ask<IncomingHook & { url: string }>("POST", `rooms/${room}/hooks/${hook}/renew`, {}),
  delete: (room: Id, hook: Id) => ask("DELETE", `rooms/${room}/hooks/${hook}`),
};

export const outgoingHooks = {
  list: (room: Id) => ask<List<OutgoingHook>>("GET", `rooms/${room}/outgoing-hooks`),
  create: (room: Id, hook: { url: string; events: EventKind[]; format: Format }) =>
    ask<OutgoingHook & { secret: string }>("POST", `rooms/${room}/outgoing-hooks`, hook),
  resume: (room: Id, hook: Id) => ask("POST", `rooms/${room}/outgoing-hooks/${hook}/resume`, {}),
  delete: (room: Id, hook: Id) => ask("DELETE", `rooms/${room}/outgoing-hooks/${hook}`),
};

export const commands = {
  list: (room: Id) => ask<List<Command>>("GET", `rooms/${room}/commands`),
  create: (room: Id, command: { name: string; url: string; description: string; usage: string }) =>
    ask<Command & { secret: string }>("POST", `rooms/${room}/commands`, command),
  delete: (room: Id, name: string) => ask("DELETE", `rooms/${room}/commands/${encodeURIComponent(name)}`),
};

export const bots = {
  list: () => ask<List<Bot>>("GET", "bots"),
  create: (bot: { name: string; display_name?: string }) => ask<Bot>("POST", "bots", bot),
  rename: (bot: Id, display_name: string) => ask<Bot>("PATCH", `bots/${bot}`, { display_name }),
  /** Null removes it. */
  setAvatar: (bot: Id, picture: Blob | null) => ask(picture ? "PUT" : "DELETE", `bots/${bot}/avatar`, picture ?? undefined),
  addTo: (bot: Id, room: Id) => ask("PUT", `bots/${bot}/rooms/${room}`),
  delete: (bot: Id) => ask("DELETE", `bots/${bot}`),
};

export const tokens = {
  list: (bot: Id) => ask<List<Token>>("GET", `bots/${bot}/tokens`),
  create: (bot: Id, token: { name?: string; scopes: Scope[]; room?: Id; expires_in_s?: number }) =>
    ask<Token & { token: string }>("POST", `bots/${bot}/tokens`, token),
  revoke: (bot: Id, token: Id) => ask("DELETE", `bots/${bot}/tokens/${token}`),
};
