/** Messages from the moment when the user sends them until they are acknowledged. */
import { defined } from "../runtime/defined.js";
import { byteLength, wellFormed } from "./sendable.js";
import { isEqual } from "../runtime/snapshots.js";
import type { Upload } from "../files/fileinfo.js";
import type { StoredSend } from "../storage/store.js";
import { replacementOf } from "../protocol/verdicts.js";
import type { Body, Entry, Id, Kind, Millis, SendFrame, Seq } from "../protocol/wire.js";

/**
 * `waiting`: for its files, or for those of an earlier message · `saving`: not in local storage yet · `queued`: waits to be sent · `sent`: waits for the answer · `locating`: is being looked up
 * in the log · `failed`: refused for good · `unknown`: nobody can tell; never sent again automatically.
 */
export type PendingState = "waiting" | "saving" | "queued" | "sent" | "locating" | "failed" | "unknown";

/** See {@link PendingState}. */
export interface Pending {
  /** The client's own id for it. */
  readonly local: string;
  readonly room: Id;
  readonly kind: Kind;
  readonly target?: Seq;
  /** The last entry that the user had been shown when they wrote it. */
  readonly seen?: Seq;
  body: Body;
  /** An edit whose body lacks what its message keeps. That is read from the server before the edit is sent. */
  partial?: true;
  /** In an encrypted room: what is sent instead of the body. It stays the same until the server refuses it. */
  sealed?: Body;
  uploads?: readonly Upload[];
  /** W3C trace context of the application's span. Lost when the page is reloaded. */
  readonly traceparent?: string;
  /** Time of day, by the local clock. */
  readonly createdAt: number;
  /** Length of the body as JSON. */
  bytes: number;
  writer?: Id;
  n?: number;
  state: PendingState;
  /** How often it may have been sent under this `n` since it was last definitely refused. */
  wires: number;
  /** While the counter of its writer may be behind: a position that the log had reached before this page first sent it. */
  after?: Seq;
  /** Transient failures in a row. */
  attempts: number;
  /** Earliest time to send it. */
  notBefore: number;
  sentAt: number;
  /** The error code, if it failed. */
  code?: string;
  /** With the code `rejected`: why the backend's hook has rejected it. */
  reason?: string;
  /** The message, or one of its files, could not be written to local storage. It is lost if this page or process stops before it is sent. */
  unsaved?: boolean;
}

/** A message from the application. */
export interface Draft {
  local: string;
  room: Id;
  kind: Kind;
  target?: Seq;
  seen?: Seq;
  body: Body;
  partial?: true;
  /** Its files; then the body needs no `files`. */
  uploads?: readonly Upload[];
  traceparent?: string;
}

/** Longest trace context that is sent; one of the present version has 55 characters. */
const TRACEPARENT_CHARS = 256;

/** A new message from a draft. */
export function fromDraft(draft: Draft, createdAt: Millis): Pending {
  const { traceparent, ...rest } = draft;
  const pending: Pending = {
    ...rest,
    ...(traceparent !== undefined && traceparent.length <= TRACEPARENT_CHARS && { traceparent }),
    createdAt,
    bytes: 0,
    state: "saving",
    wires: 0,
    attempts: 0,
    notBefore: 0,
    sentAt: 0,
  };
  setUploads(pending, draft.uploads);
  return pending;
}

/** Changes the body of a message that has not been sent. */
export function setBody(pending: Pending, body: Body): void {
  pending.body = wellFormed(body);
  pending.bytes = byteLength(JSON.stringify(pending.body));
}

/** Changes the files of a message, and its body with them. */
export function setUploads(pending: Pending, uploads: readonly Upload[] | undefined): void {
  const files = uploads?.map(({ id, name, type, size, file }) => file ?? { id, name, type, size });
  setBody(pending, files ? { ...pending.body, files } : pending.body);
  if (uploads) pending.uploads = uploads;
}

const copies = new WeakMap<Pending, Pending>();

/** A message as it is now, for the application: the outbox changes its own. The same copy until something that people see changes. */
export function copyOf(pending: Pending): Pending {
  const copy = copies.get(pending);
  // The body is replaced whenever the uploads change.
  const isSame = copy && (["state", "body", "code", "unsaved"] as const).every((field) => copy[field] === pending[field]);
  if (!isSame) copies.set(pending, { ...pending });
  return copies.get(pending)!;
}

/** Whether a message waits for the user, not for the server. */
export const isFailed = <T extends { state: string }>(message: T): message is T & { state: "failed" | "unknown" } =>
  message.state === "failed" || message.state === "unknown";

/** Whether an entry with the writer and number of a message is that message, and not an older one. Unreadable or replaced content counts as equal. */
export const isEntryOf = (pending: Pending, { seq, kind, body, sealed }: Entry): boolean =>
  pending.wires > 0 &&
  seq > (pending.after ?? 0) &&
  kind === pending.kind &&
  (!body || !!sealed || !!replacementOf(body) || isEqual(body, pending.body));

/** Whether the server has responded that it has an entry with this message's writer and number. */
export const isNumberUsed = ({ code }: Pending): boolean => code === "stored" || code === "conflict";

/** Whether the server has all files of a message. */
export const isUploaded = ({ uploads = [] }: Pick<Pending, "uploads">): boolean => uploads.every((one) => one.file);

/**
 * A message from storage. It counts as sent: the page may have closed between sending and the answer. Its body may be
 * repaired nevertheless, because no server has accepted it before.
 */
export function fromStored(stored: StoredSend): Pending {
  const { user: _, owner: __, ...rest } = stored;
  const body = wellFormed(stored.body);
  const bytes = byteLength(JSON.stringify(body));
  return { ...rest, body, bytes, wires: stored.writer ? 1 : 0, attempts: 0, notBefore: 0, sentAt: 0 };
}

/** A message for storage. `owner`: the writer of the tab that has it, until it has a number. */
export function toStored(pending: Pending, user: Id, owner: Id | null): StoredSend {
  const { local, room, kind, body, partial, sealed, createdAt, target, seen, writer, n, uploads, code, reason } = pending;
  const state = isFailed(pending) ? pending.state : "queued";
  return defined({
    local,
    user,
    room,
    kind,
    body,
    partial,
    sealed,
    createdAt,
    state,
    target,
    seen,
    writer,
    n,
    uploads,
    code,
    reason,
    owner: (pending.state === "waiting" && owner) || undefined,
  });
}

/** The frame that sends it. */
export function toFrame({ room, writer, n, kind, target, body, sealed, seen, traceparent }: Pending): SendFrame {
  return defined({ type: "send", room, writer: writer!, n: n!, kind, target, body: sealed ?? body, seen, traceparent });
}
