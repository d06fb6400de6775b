/** The routes with which a bot streams messages. */
import { Refusal } from "../protocol/refusal.js";
import type { Body, Id, Seq } from "../protocol/wire.js";
import type { Rookery } from "../rookery.js";
import { defined } from "../runtime/defined.js";
import { retry, systemClock } from "../runtime/retries.js";
import { wellFormed } from "../sending/sendable.js";
import { Additions } from "./additions.js";
import type { TextStream } from "./source.js";
import { repeating, writeOnce, type Destination } from "./writer.js";

/** A bot may make 20 requests a second. */
const INTERVAL_MS = 100;
const TIMEOUT_MS = 30_000;

export interface StreamOptions {
  /** The message that this one replies to. Its author may stop the text. */
  target?: Seq;
  /** The fields of the body other than `text`. */
  body?: Body;
  /** Ends the message as `interrupted`. */
  signal?: AbortSignal;
}

/** Leases and ids must be unique, but not secret. React Native has no global `crypto`. */
const randomId = (): string => Array.from({ length: 32 }, () => Math.floor(Math.random() * 16).toString(16)).join("");

const shared = new WeakMap<Rookery, Additions>();

/** All rooms of a client share their requests. */
export function additionsOf(rookery: Rookery): Additions {
  const additions =
    shared.get(rookery) ??
    new Additions({
      clock: systemClock,
      intervalMs: INTERVAL_MS,
      newLease: randomId,
      post: (body, interrupt) => rookery.auth.ask("POST", "/v1/streams", body, { interrupt }),
    });
  shared.set(rookery, additions);
  return additions;
}

/** Only the first part has the body's mentions. */
export function botDestination(
  rookery: Rookery,
  room: Id,
  id: string,
  fields: { reply_to?: Seq; question?: Seq; body: Body },
): Destination {
  const bodyOf = (part: string) => wellFormed(part === id ? fields.body : { ...fields.body, mentions: undefined });
  const start: Destination["start"] = async (part, lease) => {
    // The server is not trusted to refuse plain text.
    if (await rookery.isEncrypted(room))
      throw new Refusal("encrypted", "an encrypted room takes no streamed messages: send the whole text", 409);
    return rookery.auth.request("PUT", `/v1/rooms/${room}/streams/${part}`, { ...fields, body: bodyOf(part), lease });
  };
  return { id, start };
}

/**
 * Sends a bot's message while its text grows. Resolves when the text has ended or was stopped, with the position of its first message, or
 * null for an empty text. If `text` throws, the message ends as `interrupted`. Requests are repeated for 30 s, but the further
 * messages of a long text wait for as long as slow mode requires.
 */
export function streamMessage(
  rookery: Rookery,
  room: Id,
  text: TextStream,
  { target, body = {}, signal }: StreamOptions = {},
): Promise<Seq | null> {
  const id = randomId();
  const to = botDestination(rookery, room, id, defined({ reply_to: target, body }));
  const patient = repeating(to, (request) => retry({ clock: systemClock, random: Math.random }, TIMEOUT_MS, request, signal));
  return writeOnce(additionsOf(rookery), patient, text, TIMEOUT_MS, signal);
}
