/** The API of a product's backend, with one method for each route. */
import { serverUrl } from "../connection/address.js";
import type { FileInfo } from "../files/fileinfo.js";
import { cleanPhoto } from "../files/location.js";
import type { TimelineQuery } from "../messages/pages.js";
import type { List } from "../rest/resources.js";
import { threadOf } from "../protocol/threads.js";
import type { Seq } from "../protocol/wire.js";
import { systemClock } from "../runtime/retries.js";
import { Additions } from "../writing/additions.js";
import { isTextStream, type TextStream } from "../writing/source.js";
import { writeOnce } from "../writing/writer.js";
import { Assistant, type AssistantHandler, type AssistOptions } from "./assistant.js";
import { isPrivate, withText, withTexts } from "./events.js";
import { blobOf, isStored, type NewFile, type StoredFile } from "./files.js";
import { idText, path } from "./ids.js";
import {
  Listener,
  type Follower,
  type ListenOptions,
  type Outgoing,
  type Repeat,
  type StoredProgress,
  type StreamingEventHandler,
} from "./listener.js";
import { backendOf, signToken } from "./signatures.js";
import { Transport, type Abortable, type BackendPlatform } from "./transport.js";
import type {
  Answer,
  BackendEvent,
  BackendMember,
  BackendMessages,
  BackendRoom,
  BackendRoomChange,
  BackendSettings,
  BackendUser,
  EventBatch,
  ExternalId,
  FcmCredentials,
  MemberChange,
  MessageChange,
  MessageHook,
  MessageHookOptions,
  SendOptions,
  StaffMember,
  StreamedAnswer,
  TokenOptions,
  UnreadRoom,
  UserChange,
  Webhook,
} from "./types.js";

const DEFAULT_TIMEOUT_MS = 30_000;
/** Between two requests with additions to streamed messages. */
const ADDITIONS_INTERVAL_MS = 50;
/** How much longer than other requests an upload or a download may take. */
const TRANSFER_MS = 300_000;
/** The rooms that `assist` answers at once, unless it is told otherwise. */
const ASSISTANT_CONCURRENCY = 200;

export interface BackendOptions {
  /** For how long a call is retried, and for how long each attempt may take. Default: 30,000. */
  timeoutMs?: number;
  /** Replaces parts of the environment, such as `fetch`. */
  platform?: Partial<BackendPlatform>;
}

/**
 * The client of an API key. Never use it in a page: the key can act as every user. Each call is idempotent, and is retried after a broken
 * connection, 429 and 5xx. If it then rejects with `unreachable` or 5xx, it may still have taken effect.
 */
export class Backend {
  /** The backend's name, which is the issuer of its tokens. */
  readonly name: string;
  #key: string;
  #platform: BackendPlatform;
  #transport: Transport;
  #additions: Additions;

  constructor(server: string, key: string, options: BackendOptions = {}) {
    const url = serverUrl(server ?? "");
    if (!url.startsWith("http")) throw new TypeError("expected the server's URL, such as https://chat.example.org");
    // Files with secrets often end with a line break.
    this.#key = String(key).trim();
    this.name = backendOf(this.#key);
    this.#platform = {
      clock: systemClock,
      random: () => Math.random(),
      fetch: (url, init) => fetch(url, init),
      crypto: globalThis.crypto,
      ...options.platform,
    };
    this.#transport = new Transport(this.#platform, url, this.#key, options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    this.#additions = new Additions({
      clock: this.#platform.clock,
      intervalMs: ADDITIONS_INTERVAL_MS,
      newLease: () => this.#platform.crypto.randomUUID().replaceAll("-", ""),
      post: (body, signal) => this.#transport.attempt("POST", "streams", { body, signal }),
    });
  }

  /** Signs a token with which this user's page signs in. Makes no request. */
  token(user: ExternalId, options: TokenOptions = {}): Promise<string> {
    return signToken(this.#platform.crypto, this.#key, user, options);
  }

  /** Creates or changes a user. */
  async putUser(user: ExternalId, change: UserChange = {}): Promise<BackendUser> {
    return this.#transport.call("PUT", path`users/${user}`, { body: change });
  }

  async getUser(user: ExternalId): Promise<BackendUser> {
    return this.#transport.call("GET", path`users/${user}`);
  }

  /** All users, for `for await`. Pages are requested as they are needed. */
  users(): AsyncIterable<BackendUser> {
    return this.#items("users");
  }

  /** Erases a user and their messages. The id can't be used again. */
  async eraseUser(user: ExternalId): Promise<void> {
    await this.#transport.call("DELETE", path`users/${user}`);
  }

  /** The rooms in which a user has unread messages. */
  async unread(user: ExternalId): Promise<UnreadRoom[]> {
    return this.#allPages(path`users/${user}/unread`);
  }

  /** Creates or changes a room. */
  async putRoom(room: ExternalId, change: BackendRoomChange = {}): Promise<BackendRoom> {
    return this.#transport.call("PUT", path`rooms/${room}`, { body: { ...change, members: change.members?.map(idText) } });
  }

  async getRoom(room: ExternalId): Promise<BackendRoom> {
    return this.#transport.call("GET", path`rooms/${room}`);
  }

  /** All rooms, for `for await`. Pages are requested as they are needed. */
  rooms(): AsyncIterable<BackendRoom> {
    return this.#items("rooms");
  }

  /** Deletes a room and its messages. The id can't be used again. */
  async deleteRoom(room: ExternalId): Promise<void> {
    await this.#transport.call("DELETE", path`rooms/${room}`);
  }

  async members(room: ExternalId): Promise<BackendMember[]> {
    return this.#allPages(path`rooms/${room}/members`);
  }

  async putMember(room: ExternalId, user: ExternalId, change: MemberChange = {}): Promise<void> {
    await this.#transport.call("PUT", path`rooms/${room}/members/${user}`, { body: change });
  }

  async removeMember(room: ExternalId, user: ExternalId): Promise<void> {
    await this.#transport.call("DELETE", path`rooms/${room}/members/${user}`);
  }

  /** The active accounts that this backend may add to its rooms. */
  staff(): Promise<StaffMember[]> {
    return this.#allPages("staff");
  }

  /** Adds a member of the staff to a room, by `name` or `user_id`. With `unread`, the agent is notified of the waiting message. */
  async putStaff(room: ExternalId, staff: string, change: MemberChange = {}): Promise<void> {
    await this.#transport.call("PUT", path`rooms/${room}/staff/${staff}`, { body: change });
  }

  async removeStaff(room: ExternalId, staff: string): Promise<void> {
    await this.#transport.call("DELETE", path`rooms/${room}/staff/${staff}`);
  }

  async ban(room: ExternalId, user: ExternalId): Promise<void> {
    await this.#transport.call("PUT", path`rooms/${room}/bans/${user}`);
  }

  async unban(room: ExternalId, user: ExternalId): Promise<void> {
    await this.#transport.call("DELETE", path`rooms/${room}/bans/${user}`);
  }

  /** Sends a message as the system, or as the user `from`, and returns its position. */
  send(room: ExternalId, text: string, options?: SendOptions & Abortable): Promise<Seq>;
  /**
   * Readers see a `TextStream` while it grows. Resolves when the text has ended or was stopped, with the position of its first message, or
   * null for an empty text. If the iterable throws or `signal` is aborted, the message ends as `interrupted`, and the call rejects.
   */
  send(room: ExternalId, text: string | TextStream, options?: SendOptions & Abortable): Promise<Seq | null>;
  async send(room: ExternalId, text: string | TextStream, options: SendOptions & Abortable = {}): Promise<Seq | null> {
    if (typeof text === "object" && text && !isTextStream(text)) {
      throw new TypeError("the text must be a string or an async iterable: call send(room, text, { from })");
    }
    return this.#deliver(this.#outgoing(room, text, options), options.signal);
  }

  /** Answers an event: a message with a reply, in its thread if it has one. Only the first answer to an event is stored, from any process. */
  answer(event: BackendEvent, answer: Answer, options?: Abortable): Promise<Seq>;
  /** Streams the answer as `send` does. The event's author may stop it. */
  answer(event: BackendEvent, answer: Answer | StreamedAnswer, options?: Abortable): Promise<Seq | null>;
  async answer(event: BackendEvent, answer: Answer | StreamedAnswer, { signal }: Abortable = {}): Promise<Seq | null> {
    return this.#deliver(this.#address(event, answer, signal), signal);
  }

  /** A page of messages as they are now, with their edits and reactions. Default: the newest 50. */
  async messages(room: ExternalId, query: TimelineQuery = {}, { signal }: Abortable = {}): Promise<BackendMessages> {
    return this.#transport.call("GET", path`rooms/${room}/timeline`, { query: { ...query }, signal });
  }

  /** A page of a room's log, beginning after the position `after`. */
  async entries(room: ExternalId, query: { after?: Seq; limit?: number } = {}, { signal }: Abortable = {}): Promise<BackendEvent[]> {
    return (await this.#transport.call<List<BackendEvent>>("GET", path`rooms/${room}/entries`, { query, signal })).items.map(withText);
  }

  async edit(room: ExternalId, seq: Seq, change: MessageChange): Promise<void> {
    await this.#transport.call("PATCH", path`rooms/${room}/entries/${seq}`, { body: change });
  }

  async deleteMessage(room: ExternalId, seq: Seq): Promise<void> {
    await this.#transport.call("DELETE", path`rooms/${room}/entries/${seq}`);
  }

  /** Stores a file for a message of the system, or of `from`. The server deletes it after a day unless a message has it. */
  async upload(room: ExternalId, file: NewFile, { from, signal }: { from?: ExternalId | undefined } & Abortable = {}): Promise<FileInfo> {
    const query = { name: file.name, from: from === undefined ? undefined : idText(from) };
    const { content, mayHaveLocation } = await cleanPhoto(blobOf(file));
    if (mayHaveLocation) console.warn(`Rookery: a photo for the room ${room} may show where it was taken: its location can't be removed`);
    return this.#transport.call("POST", path`rooms/${room}/files`, { body: content, query, waitMs: TRANSFER_MS, signal });
  }

  /** The content of a file of the entry `seq`. `filesOf(event)` lists an entry's files. */
  async download(room: ExternalId, seq: Seq, file: StoredFile, { signal }: Abortable = {}): Promise<Uint8Array> {
    const route = path`rooms/${room}/entries/${seq}/files/${typeof file === "string" ? file : file.id}`;
    return new Uint8Array(
      await this.#transport.call<ArrayBuffer>("GET", route, { read: (response) => response.arrayBuffer(), waitMs: TRANSFER_MS, signal }),
    );
  }

  /**
   * Calls `handler` for each event of all rooms, in order for each room, and sends what it returns as the event's answer. It leaves out the
   * system's entries and the backend's answers. The first start begins from now. From then on, no event is missed and each gets at most
   * one answer, however many copies run and whenever they are killed. The handler may run twice, and runs for several rooms at once.
   * Waits for a server that is down; rejects if the key is revoked or lacks a scope.
   * Reports, blocks, erasures and `unattended` reach the handler, but are never answered.
   */
  listen(handler: StreamingEventHandler, options: ListenOptions = {}): Promise<void> {
    return this.#listen(handler, options);
  }

  /**
   * Answers the users' messages as `user`, in the rooms that have this member and no staff. The first start begins from now. An answer
   * stops when its question is deleted or an agent writes, and ends with `failureText` if the handler keeps failing or is late. Otherwise,
   * it has the guarantees of `listen`. The key needs the scopes `read`, `write` and `rooms`.
   */
  async assist(user: ExternalId, handler: AssistantHandler, options: AssistOptions = {}): Promise<void> {
    const { name = idText(user), concurrency = ASSISTANT_CONCURRENCY } = options;
    const reader = (room: string, repeat: Repeat, signal: AbortSignal) => ({
      members: () => repeat(() => this.#allPages<BackendMember>(path`rooms/${room}/members`, signal)),
      entries: (query: { after: Seq; limit: number }) => repeat(() => this.entries(room, query, { signal })),
    });
    const assistant = new Assistant(this.#platform.clock, idText(user), reader, handler, options);
    // With ids of its own, it answers also what another assistant or a handler of `listen` answers.
    return this.#listen(assistant, { ...options, name, concurrency, start: "now" }, `answer-${idText(user)}`);
  }

  /** The events after a cursor, or from the oldest one that is kept. Waits up to `wait` seconds, at most 25, for the first. */
  async readFeed(after?: string | null, { wait = 0, signal }: { wait?: number } & Abortable = {}): Promise<EventBatch> {
    return withTexts(await this.#transport.call("GET", "feed", { query: { after, wait }, waitMs: wait * 1000, signal }));
  }

  async getCursor(name: string, { signal }: Abortable = {}): Promise<string | null> {
    return (await this.#transport.call<{ cursor: string | null }>("GET", path`cursors/${name}`, { signal })).cursor;
  }

  /** Stores a cursor on the server, under one of at most 20 names. It never moves back. */
  async putCursor(name: string, cursor: string, { signal }: Abortable = {}): Promise<void> {
    await this.#transport.call("PUT", path`cursors/${name}`, { body: { cursor }, signal });
  }

  getSettings(): Promise<BackendSettings> {
    return this.#transport.call("GET", "settings");
  }

  async putSettings(settings: Partial<BackendSettings>): Promise<void> {
    await this.#transport.call("PUT", "settings", { body: settings });
  }

  /** Lets the server post all events to this URL: from now on, or after a cursor. Check its requests with `verifyWebhook`. */
  putWebhook(url: string, options: { secret?: string; after?: string } = {}): Promise<Webhook> {
    return this.#transport.call("PUT", "webhook", { body: { ...options, url } });
  }

  getWebhook(): Promise<Webhook> {
    return this.#transport.call("GET", "webhook");
  }

  async deleteWebhook(): Promise<void> {
    await this.#transport.call("DELETE", "webhook");
  }

  /** Lets the server ask this URL before it stores a user's message. Check its requests with `verifyMessageHook`. */
  putMessageHook(url: string, options: MessageHookOptions = {}): Promise<MessageHook> {
    return this.#transport.call("PUT", "message-hook", { body: { ...options, url } });
  }

  getMessageHook(): Promise<MessageHook> {
    return this.#transport.call("GET", "message-hook");
  }

  async deleteMessageHook(): Promise<void> {
    await this.#transport.call("DELETE", "message-hook");
  }

  /** Lets the server notify your Android and iOS apps. Pass the parsed JSON key file of a Firebase service account. */
  putFcmCredentials(serviceAccount: object): Promise<FcmCredentials> {
    return this.#transport.call("PUT", "fcm", { body: { service_account: serviceAccount } });
  }

  getFcmCredentials(): Promise<FcmCredentials> {
    return this.#transport.call("GET", "fcm");
  }

  async deleteFcmCredentials(): Promise<void> {
    await this.#transport.call("DELETE", "fcm");
  }

  /** Unregisters all browsers and apps of a user from push notifications. */
  async deleteDevices(user: ExternalId): Promise<void> {
    await this.#transport.call("DELETE", path`users/${user}/devices`);
  }

  async #listen(handler: StreamingEventHandler | Follower, options: ListenOptions, prefix?: string): Promise<void> {
    const address = (event: BackendEvent, answer: StreamedAnswer, signal: AbortSignal) => this.#address(event, answer, signal, prefix);
    const streams = { additions: this.#additions, address };
    const cursor = path`cursors/${options.name ?? "default"}`;
    const progress: StoredProgress = {
      load: (signal) => this.#transport.call("GET", cursor, { signal }),
      save: (body, signal) => this.#transport.call("PUT", cursor, { body, signal }),
    };
    return new Listener(this.#platform, this, progress, streams, handler, options).run();
  }

  #address(event: BackendEvent, answer: Answer | StreamedAnswer, signal?: AbortSignal, prefix = "answer"): Outgoing {
    if (isPrivate(event)) throw new TypeError(`an event of the type ${event.type} can't be answered`);
    const { text, ...options } = typeof answer === "string" || isTextStream(answer) ? { text: answer } : answer;
    const root = threadOf({ ...event, kind: event.type });
    const place = root ? { reply_to: root, thread: true } : ["message", "reply"].includes(event.type) && { reply_to: event.seq };
    return this.#outgoing(event.room, text, { ...options, ...place, id: `${prefix}-${event.id}`, signal }, event.seq);
  }

  #outgoing(room: ExternalId, text: string | TextStream, options: SendOptions & Abortable, question?: Seq): Outgoing {
    if (isTextStream(text) && options.cards?.length) throw new TypeError("a streamed message can't have cards");
    return { text, to: this.#destination(room, options, question) };
  }

  #destination(room: ExternalId, options: SendOptions & Abortable, question?: Seq): Outgoing["to"] {
    const { id: given = this.#platform.crypto.randomUUID(), from, mentions, files, cards, markRead, signal, ...rest } = options;
    const [id, fields] = [idText(given), { mark_read: markRead, ...rest, from: from === undefined ? undefined : idText(from) }];
    const mentioned = mentions?.map(idText);
    const stored: StoredFile[] = [];
    // Further parts of a long text repeat neither mentions nor files.
    const first = async () => {
      for (const file of files?.slice(stored.length) ?? [])
        stored.push(isStored(file) ? file : await this.upload(room, file, { from, signal }));
      return { ...fields, mentions: mentioned, files: files && stored };
    };
    const put = <T>(route: string, body: object) => this.#transport.call<T>("PUT", route, { body, signal });
    return {
      id,
      start: async (part, lease) =>
        put(path`rooms/${room}/streams/${part}`, { ...(part === id ? await first() : fields), question, lease }),
      sendWhole: async (text) => (await put<{ seq: Seq }>(path`rooms/${room}/messages/${id}`, { ...(await first()), text, cards })).seq,
    };
  }

  #deliver({ text, to }: Outgoing, signal?: AbortSignal): Promise<Seq | null> {
    return isTextStream(text) ? writeOnce(this.#additions, to, text, this.#transport.timeoutMs, signal) : to.sendWhole(text);
  }

  async #allPages<T>(route: string, signal?: AbortSignal): Promise<T[]> {
    const items: T[] = [];
    for await (const item of this.#items<T>(route, signal)) items.push(item);
    return items;
  }

  async *#items<T>(route: string, signal?: AbortSignal): AsyncGenerator<T> {
    let cursor: string | null | undefined;
    do {
      const page: List<T> = await this.#transport.call("GET", route, { query: { cursor }, signal });
      yield* page.items;
      cursor = page.next;
    } while (cursor);
  }
}
