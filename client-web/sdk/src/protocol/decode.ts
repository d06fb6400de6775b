/** Decodes and checks frames. Ignores unknown fields; unknown types and invalid fields are errors. */
import type { ServerFrame } from "./wire.js";

/** A frame that can't be decoded. */
export class DecodeError extends Error {
  override name = "DecodeError";
}

export type Check = (value: unknown, path: string) => void;
/** The checks of an object's fields. */
export type Shape = Record<string, Check>;

export const fail = (path: string, wanted: string): never => {
  throw new DecodeError(`${path}: expected ${wanted}`);
};
export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
/** Whether it is a non-negative integer that a double represents exactly. */
export const isCount = (value: unknown, most = Infinity): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= most;
export const isId = (value: unknown): boolean => typeof value === "string" && /^[0-9a-f]{32}$/.test(value);

export const text: Check = (value, path) => {
  if (typeof value !== "string") fail(path, "text");
};
export const flag: Check = (value, path) => {
  if (typeof value !== "boolean") fail(path, "true or false");
};
export const count: Check = (value, path) => {
  if (!isCount(value)) fail(path, "a whole number below 2^53");
};
export const id: Check = (value, path) => {
  if (!isId(value)) fail(path, "32 hexadecimal digits");
};
export const object = (value: unknown, path: string): Record<string, unknown> => (isObject(value) ? value : fail(path, "an object"));
const oneOf =
  (...names: string[]): Check =>
  (value, path) => {
    if (!names.includes(value as string)) fail(path, names.join(" or "));
  };
export const maybe =
  (check: Check): Check =>
  (value, path) => {
    if (value !== undefined) check(value, path);
  };
export const listOf =
  (check: Check): Check =>
  (value, path) => {
    if (!Array.isArray(value)) return fail(path, "a list");
    value.forEach((item, index) => check(item, `${path}[${index}]`));
  };
export const fields =
  (shape: Shape): Check =>
  (value, path) => {
    const given = object(value, path);
    for (const [name, check] of Object.entries(shape)) check(given[name], `${path}.${name}`);
  };

const role = oneOf("member", "admin", "owner");
export const status = oneOf("online", "away", "dnd", "invisible", "offline");
const entry = fields({
  seq: count,
  at: count,
  from: id,
  kind: text,
  target: maybe(count),
  body: maybe(object),
  masked: maybe(oneOf("deleted", "erased")),
  writer: maybe(id),
  n: maybe(count),
});
const page = { room: id, incarnation: count, head: count, first: count, entries: listOf(entry) };
const limits = fields({
  frame_bytes: count,
  body_bytes: count,
  open_rooms: count,
  window_sends: count,
  window_bytes: count,
  page_entries: count,
  watched_users: count,
});
const rate = fields({ per_second: count, burst: count });
const rates = fields({ frames: rate, sends: rate, opens: rate, history: rate, pings: rate });

/** Frames of the server, by type. */
export const SERVER_SHAPES: Record<ServerFrame["type"], Shape> = {
  welcome: {
    id: maybe(count),
    version: count,
    user: id,
    device: id,
    session: id,
    server_time: count,
    expires_at: count,
    heartbeat_ms: count,
    limits,
    rates,
  },
  opened: {
    id: maybe(count),
    room: id,
    incarnation: count,
    durability: oneOf("durable", "ephemeral"),
    head: count,
    after: count,
    role,
  },
  closed: { id: maybe(count), room: id, code: maybe(text) },
  entries: { room: id, incarnation: count, entries: listOf(entry) },
  gap: { room: id, after: count, upto: count },
  reset: { room: id, head: count, incarnation: count },
  heads: {
    rooms: listOf(fields({ room: id, head: count, unread: count, mentions: maybe(count) })),
    threads: maybe(listOf(fields({ room: id, root: count, head: maybe(count), read: maybe(count) }))),
  },
  latest: { room: id, entries: listOf(entry) },
  totals: { rooms: count, unread_rooms: count, unread: count, mentions: count },
  profiles: { id: count, users: listOf(fields({ id, name: text, display_name: text, colour: text })) },
  ack: { room: id, writer: id, n: count, seq: count, at: count },
  refused: {
    room: id,
    writer: id,
    n: count,
    code: text,
    message: text,
    definite: flag,
    expected: maybe(count),
    seq: maybe(count),
    retry_after_ms: maybe(count),
  },
  page: { id: maybe(count), ...page },
  read_mark: { room: id, seq: count, unread: count, mentions: maybe(count) },
  view: { outdated: maybe(listOf(text)), remove: maybe(listOf(text)), items: maybe(object), updates: maybe(object), tags: maybe(object) },
  blocks: { users: listOf(id) },
  typing: { room: id, user: id },
  receipt: { room: id, user: id, seq: count },
  draft: { room: id, thread: maybe(count), version: maybe(text) },
  presence: { users: listOf(fields({ user: id, status, last_seen: maybe(count) })) },
  status: { status },
  changed: { profiles: maybe(listOf(id)), preferences: maybe(flag), all: maybe(flag) },
  streamed: {
    room: id,
    id,
    version: count,
    at: count,
    from: id,
    target: maybe(count),
    body: object,
    asked_by: maybe(id),
    status: maybe(text),
  },
  streamed_text: { room: id, id, text, status: maybe(text) },
  streamed_end: { room: id, id, seq: maybe(count) },
  refreshed: { id: count, expires_at: count },
  pong: { id: maybe(count), server_time: count },
  goodbye: { code: count, reason: text, reconnect: flag, after_ms: count },
  error: { id: maybe(count), code: text, message: text, room: maybe(id), retry_after_ms: maybe(count) },
};

export function decode<T>(raw: string, shapes: Record<string, Shape>): T {
  let value: unknown;
  try {
    value = JSON.parse(raw);
  } catch {
    throw new DecodeError("not JSON");
  }
  const kind = isObject(value) ? value["type"] : undefined;
  if (typeof kind !== "string" || !Object.hasOwn(shapes, kind)) throw new DecodeError(`unknown frame type ${String(kind)}`);
  fields(shapes[kind]!)(value, kind);
  return value as T;
}

/** Decodes a frame of the server. */
export const decodeServer = (raw: string): ServerFrame => decode<ServerFrame>(raw, SERVER_SHAPES);
/** Checks a page of the log from REST. */
export const checkPage: Check = fields(page);
