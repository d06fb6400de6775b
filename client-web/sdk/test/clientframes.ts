/** Decodes and checks the frames of a client, for the fake server and the fixtures. */
import {
  count,
  decode,
  fail,
  fields,
  flag,
  id,
  listOf,
  maybe,
  object,
  status,
  text,
  type Check,
  type Shape,
} from "../src/protocol/decode.js";
import type { ClientFrame } from "../src/protocol/wire.js";

const mapOf =
  (key: Check, check: Check): Check =>
  (value, path) => {
    for (const [name, item] of Object.entries(object(value, path))) {
      key(name, `${path} key`);
      check(item, `${path}.${name}`);
    }
  };
const historyFrom: Check = (value, path) => {
  const [[name, seq] = [""], other] = Object.entries(object(value, path));
  if (other || !["before", "after", "around"].includes(name)) fail(path, "before, after or around");
  count(seq, `${path}.${name}`);
};

/** Frames of the client, by type. */
export const CLIENT_SHAPES: Record<ClientFrame["type"], Shape> = {
  identify: {
    id: maybe(count),
    token: maybe(text),
    ticket: maybe(text),
    client: maybe(text),
    changes: maybe(flag),
    latest: maybe(flag),
    totals: maybe(flag),
    previews: maybe(flag),
    resume: maybe(mapOf(id, fields({ after: count, open: maybe(flag), incarnation: maybe(count), check: maybe(count) }))),
  },
  open: { id: count, room: id, after: maybe(count), incarnation: maybe(count), check: maybe(count) },
  close: { id: count, room: id },
  send: {
    // Both may be missing: then the server numbers the message. The SDK always gives them.
    room: id,
    writer: maybe(id),
    n: maybe(count),
    kind: text,
    target: maybe(count),
    body: object,
    seen: maybe(count),
    traceparent: maybe(text),
  },
  history: { id: count, room: id, from: maybe(historyFrom), limit: maybe(count) },
  view: { rooms: maybe(count), inbox: maybe(count), threads: maybe(count), known: maybe(listOf(text)) },
  read: { room: id, seq: count },
  typing: { room: id },
  watch: { users: listOf(id) },
  authors: { id: count, room: id, users: listOf(id) },
  unwatch: { users: listOf(id) },
  status: { status },
  refresh: { id: count, token: text },
  ping: { id: maybe(count) },
};

export const decodeClient = (raw: string): ClientFrame => decode<ClientFrame>(raw, CLIENT_SHAPES);
