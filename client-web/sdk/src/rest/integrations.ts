/**
 * The REST API for bots, their tokens, webhooks and commands: `rest.bots` and the like. A token, a signing secret or the URL of an
 * incoming webhook is only in the response that creates it.
 */
import type { Ask, List, Profile } from "./resources.js";
import type { Body, Id, Millis, Seq } from "../protocol/wire.js";

/** A bot account that the user owns. */
export interface Bot extends Profile {
  created_at: Millis;
  /** An administrator of the server has switched it off. Only an administrator can undo that. */
  switched_off?: boolean;
}

/** What a bot token can be allowed to do. */
export const BOT_SCOPES = ["read", "write", "join", "files"] as const;
export type BotScope = (typeof BOT_SCOPES)[number];

export interface BotToken {
  id: Id;
  name: string;
  scopes: BotScope[];
  /** The only room in which the token works. Missing: all rooms of the bot. */
  room?: Id;
  created_at: Millis;
  /** Missing: the token does not expire. */
  expires_at?: Millis;
}

/** Whether the bot behind an incoming webhook or a command can post. `removed`: it was kicked or banned. Later versions may add states. */
export type RoomBotState = "active" | "removed" | "muted" | (string & {});

/** A URL to which other systems post messages for a room. */
export interface IncomingHook {
  id: Id;
  name: string;
  /** The account that appears as the author of these messages. */
  bot: Id;
  state: RoomBotState;
  /** An administrator of the server has switched it off. Only an administrator can undo that. */
  switched_off?: boolean;
  created_by: Id;
  created_at: Millis;
}

/** The kinds of entries that an outgoing webhook can subscribe to. */
export const HOOK_EVENTS = ["message", "reply", "edit", "deletion", "reaction", "membership", "room", "pins", "ban_reason"] as const;
export type HookEvent = (typeof HOOK_EVENTS)[number];
/** The JSON format of an outgoing webhook's requests. */
export type HookFormat = "rookery" | "slack";

/** One request of an outgoing webhook. */
export interface HookDelivery {
  /** The value of the header `webhook-id`. */
  id: string;
  seq: Seq;
  at: Millis;
  /** The HTTP status. Missing if the receiver did not respond. */
  status?: number;
  /** The start of the response's body, or the error. */
  answer: string;
}

/** A URL to which the server posts a room's entries. Only its creator sees `url` and `deliveries`. */
export interface OutgoingHook {
  id: Id;
  host: string;
  url?: string;
  /** Later versions may add kinds. */
  events: (HookEvent | (string & {}))[];
  format: HookFormat;
  created_by: Id;
  created_at: Millis;
  /**
   * Unless `active`, why it has stopped. `gone`: the receiver responded with 410. `failed`: deliveries failed for days. `forbidden`: its
   * creator is no longer an administrator. `encrypted`: the room became encrypted.
   */
  state: "active" | "gone" | "failed" | "forbidden" | "encrypted";
  /** All entries up to this position are delivered. */
  after: Seq;
  /** Consecutive failed attempts. */
  failures: number;
  deliveries?: HookDelivery[];
  /** An administrator of the server has switched it off. Only an administrator can undo that. */
  switched_off?: boolean;
}

/** A slash command of a room, which the server forwards to a URL. */
export interface RoomCommand {
  /** Without the slash. */
  name: string;
  description: string;
  /** What follows the name, such as `[branch]`. */
  usage: string;
  /** The account that replies. */
  bot: Id;
  state: RoomBotState;
  /** An administrator of the server has switched it off. Only an administrator can undo that. */
  switched_off?: boolean;
  /** The host of its URL. */
  host: string;
  created_by: Id;
  created_at: Millis;
}

/** One invocation of a command. */
export interface CommandRun {
  id: string;
  /**
   * The replies that only the user sees, oldest first. The command's program wrote them, so check their fields. While the run is open,
   * the program can replace or delete its last reply.
   */
  answers: Body[];
  /** Whether more replies may follow. */
  is_open: boolean;
  expires_at: Millis;
}

export const botRequests = (ask: Ask) => ({
  list: () => ask<List<Bot>>("GET", "/v1/bots"),
  create: (bot: { name: string; display_name?: string }) => ask<Bot>("POST", "/v1/bots", bot),
  change: (bot: Id, change: { display_name?: string }) => ask<Bot>("PATCH", `/v1/bots/${bot}`, change),
  setAvatar: (bot: Id, picture: Blob) => ask<{ avatar: string }>("PUT", `/v1/bots/${bot}/avatar`, picture),
  removeAvatar: (bot: Id) => ask<void>("DELETE", `/v1/bots/${bot}/avatar`),
  /** Makes the bot a member of a room. */
  addTo: (bot: Id, room: Id) => ask<void>("PUT", `/v1/bots/${bot}/rooms/${room}`),
  delete: (bot: Id) => ask<void>("DELETE", `/v1/bots/${bot}`),
});

export const botTokenRequests = (ask: Ask) => ({
  list: (bot: Id) => ask<List<BotToken>>("GET", `/v1/bots/${bot}/tokens`),
  create: (bot: Id, token: { name?: string; scopes: BotScope[]; room?: Id; expires_in_s?: number }) =>
    ask<BotToken & { token: string }>("POST", `/v1/bots/${bot}/tokens`, token),
  /** `token`: the token's `id`. */
  revoke: (bot: Id, token: Id) => ask<void>("DELETE", `/v1/bots/${bot}/tokens/${token}`),
});

export const incomingHookRequests = (ask: Ask) => ({
  list: (room: Id) => ask<List<IncomingHook>>("GET", `/v1/rooms/${room}/hooks`),
  create: (room: Id, name: string) => ask<IncomingHook & { url: string }>("POST", `/v1/rooms/${room}/hooks`, { name }),
  /** Replaces the webhook's URL. The old URL stops working. */
  renew: (room: Id, hook: Id) => ask<IncomingHook & { url: string }>("POST", `/v1/rooms/${room}/hooks/${hook}/renew`, {}),
  /** Returns the webhook's bot to the room, and unmutes it. The URL stays the same. */
  restore: (room: Id, hook: Id) => ask<IncomingHook>("POST", `/v1/rooms/${room}/hooks/${hook}/restore`, {}),
  delete: (room: Id, hook: Id) => ask<void>("DELETE", `/v1/rooms/${room}/hooks/${hook}`),
});

export const outgoingHookRequests = (ask: Ask) => ({
  list: (room: Id) => ask<List<OutgoingHook>>("GET", `/v1/rooms/${room}/outgoing-hooks`),
  /** `secret` signs the requests. Without it, the server generates one. */
  create: (room: Id, hook: { url: string; events?: HookEvent[]; format?: HookFormat; secret?: string }) =>
    ask<OutgoingHook & { secret: string }>("POST", `/v1/rooms/${room}/outgoing-hooks`, hook),
  /** Restarts a webhook that has stopped. */
  resume: (room: Id, hook: Id) => ask<void>("POST", `/v1/rooms/${room}/outgoing-hooks/${hook}/resume`, {}),
  delete: (room: Id, hook: Id) => ask<void>("DELETE", `/v1/rooms/${room}/outgoing-hooks/${hook}`),
});

export const commandRequests = (ask: Ask) => ({
  list: (room: Id) => ask<List<RoomCommand>>("GET", `/v1/rooms/${room}/commands`),
  /** `secret` signs the requests. Without it, the server generates one. */
  create: (room: Id, command: { name: string; url: string; description?: string; usage?: string; secret?: string }) =>
    ask<RoomCommand & { secret: string }>("POST", `/v1/rooms/${room}/commands`, command),
  delete: (room: Id, name: string) => ask<void>("DELETE", `/v1/rooms/${room}/commands/${encodeURIComponent(name)}`),
  /** Returns the command's bot to the room, and unmutes it. */
  restore: (room: Id, name: string) => ask<RoomCommand>("POST", `/v1/rooms/${room}/commands/${encodeURIComponent(name)}/restore`, {}),
  /**
   * Runs a command. It may have effects, so don't repeat a failed request without asking the user. `thread`: the first message of the
   * thread that receives the command's public replies.
   */
  run: (room: Id, name: string, text = "", options: { thread?: Seq } = {}) =>
    ask<CommandRun>("POST", `/v1/rooms/${room}/commands/${encodeURIComponent(name)}/runs`, { text, ...options }),
  /** Reads a run again, for later replies. */
  getRun: (room: Id, name: string, run: string) =>
    ask<CommandRun>("GET", `/v1/rooms/${room}/commands/${encodeURIComponent(name)}/runs/${run}`),
});
