/** What `send` and `prefill` of the element do, once its user is signed in. */
import {
  Refusal,
  replacementOf,
  textOf,
  type Body,
  type Entry,
  type Id,
  type ListedRoom,
  type PendingMessage,
  type Seq,
} from "@rookery/sdk";
import { isObject } from "../../../sdk/src/protocol/decode.js";
import { byteLength } from "../../../sdk/src/sending/sendable.js";
import { chat } from "../lib/chat.svelte.js";
import { drafts } from "../drafts/drafts.svelte.js";
import { isBlank } from "../lib/markup/markup.js";
import { mayPost } from "../lib/rooms/permissions.js";
import { account, UNSENT } from "../lib/storage/account.js";
import type { CallError, Client, Sent } from "./contract.js";

/** `send` waits this long for the server's response. The message stays in the outbox. */
const RESPONSE_MS = 30_000;
/** Followed by a room's id: the last prefilled text. A draft that equals it is the page's, and not the user's. */
const PREFILLED = `${UNSENT}prefilled.`;
const { rookery } = chat;

const errorOf = (code: string, message: string, reason?: string): CallError =>
  Object.assign(new Error(message), { code }, reason !== undefined && { reason });

/** Calls find their rooms one after the other, so that messages keep their order. */
let turn: Promise<unknown> = Promise.resolve();

/** Runs `write` with the room that has the backend's id `name`, if the user may write there. */
function inRoom<T>(name: string, write: (room: ListedRoom) => T): Promise<T> {
  const user = rookery.me;
  const result = turn
    .then(() => findRoom(name))
    .then((room) => {
      if (!chat.started || rookery.me !== user) throw errorOf("stopped", "the element was removed, or has signed in again");
      if (room.archived) throw errorOf("closed", `the room "${name}" is closed`);
      if (!mayPost(room)) throw errorOf("forbidden", `the user may not post in the room "${name}"`);
      return write(room);
    });
  turn = result.catch(() => {});
  return result;
}

async function findRoom(name: string): Promise<ListedRoom> {
  if (!name) throw errorOf("no_room", "no conversation is open, and the call names no room");
  try {
    if (!rookery.externalRoom(name)?.role) rookery.learnRoom(await rookery.rest.externalRoom(name));
  } catch (error) {
    if (!(error instanceof Refusal && error.status >= 400 && error.status < 429)) throw errorOf("unreachable", String(error));
  }
  const room = rookery.externalRoom(name);
  if (!room?.role) throw errorOf("no_room", `the backend has no room "${name}" with this user as a member`);
  return room;
}

function checkSize(json: string): void {
  const limit = rookery.connection.welcome?.limits.body_bytes ?? 16_384;
  if (byteLength(json) > limit) throw errorOf("too_large", `a message has at most ${limit} bytes`);
}

/** A copy, because the page may change `data` while the message waits. */
function bodyOf(text: unknown, data: unknown): Body {
  if (typeof text !== "string" || isBlank(text)) throw errorOf("invalid", "the text must be a string that is not blank");
  if (data !== undefined && !isObject(data)) throw errorOf("invalid", "data must be an object");
  try {
    return JSON.parse(JSON.stringify({ text, data })) as Body;
  } catch (error) {
    throw errorOf("invalid", `data must be JSON: ${String(error)}`);
  }
}

function refusalOf({ state, code = "unknown", reason = "" }: PendingMessage): CallError {
  if (state === "unknown") return errorOf("unknown", "the message may have been stored");
  return code === "rejected"
    ? errorOf(code, `the message hook has rejected the message: ${reason}`, reason)
    : errorOf(code, `the server has refused the message: ${code}`);
}

/** Resolves with the position of a queued message when the server has stored it. */
function stored(room: Id, local: string): Promise<Seq> {
  const stops: (() => void)[] = [];
  return new Promise<Seq>((resolve, reject) => {
    const check = () => {
      const failed = rookery.pending(room).find((item) => item.local === local && (item.state === "failed" || item.state === "unknown"));
      if (failed) reject(refusalOf(failed));
    };
    const timer = setTimeout(() => reject(errorOf("queued", "the server has not responded yet; the element goes on trying")), RESPONSE_MS);
    stops.push(
      () => clearTimeout(timer),
      rookery.on("pending", check),
      rookery.on("sent", (sent) => sent.local === local && resolve(sent.seq!)),
    );
    check();
  }).finally(() => stops.forEach((stop) => stop()));
}

/** An acknowledgement does not say whether the hook has replaced the text; only the entry does. */
async function readEntry(room: Id, seq: Seq): Promise<Entry | undefined> {
  const { entries, base } = rookery.timeline(room);
  return (
    entries[seq - base - 1] ??
    (await rookery.rest.entries(room, { after: seq - 1 }, 1).catch(() => null))?.entries.find((entry) => entry.seq === seq)
  );
}

export const send: Client["send"] = async (name, text, data): Promise<Sent> => {
  const body = bodyOf(text, data);
  const { id, position } = await inRoom(name, ({ id }) => {
    // The page may write while the user looks elsewhere, and has not read the room.
    const whole = { ...body, ...(chat.reading !== id && { mark_read: false }) };
    checkSize(JSON.stringify(whole));
    return { id, position: stored(id, rookery.send(id, whole)) };
  });
  const seq = await position;
  const entry = await readEntry(id, seq);
  if (!entry?.body) return { room: name, seq, text, verdict: "unknown", reason: "" };
  const replaced = replacementOf(entry.body);
  return { room: name, seq, text: textOf(entry), verdict: replaced ? "replaced" : "accepted", reason: replaced?.reason ?? "" };
};

export const prefill: Client["prefill"] = async (name, text) => {
  if (typeof text !== "string") throw errorOf("invalid", "the text must be a string");
  checkSize(JSON.stringify({ text }));
  return inRoom(name, ({ id }) => {
    const draft = drafts.get(id);
    if (draft.edit || (draft.text.trim() && draft.text !== account.get(PREFILLED + id))) return false;
    drafts.change(id, { text });
    account.set(PREFILLED + id, text || null);
    return true;
  });
};
