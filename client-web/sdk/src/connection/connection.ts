/** Keeps a connection: connects, identifies, checks that the server still answers, reconnects. Knows nothing of rooms. */
import type { Auth } from "../auth/auth.js";
import { backoff } from "./backoff.js";
import { comeBack, DISABLED, OVERLOADED, SIGNED_OUT, SILENT } from "../protocol/close.js";
import { STALLED_MS, within } from "../runtime/deadline.js";
import { decodeServer } from "../protocol/decode.js";
import { defined } from "../runtime/defined.js";
import { Emitter } from "../runtime/emitter.js";
import { Pacer } from "./pacer.js";
import { timeOfDay, type Platform, type Socket } from "../runtime/platform.js";
import { hasStatus, Refusal } from "../protocol/refusal.js";
import {
  SUBPROTOCOL,
  type ClientFrame,
  type Goodbye,
  type Id,
  type Resume,
  type ServerFrame,
  type ViewRequest,
  type Welcome,
} from "../protocol/wire.js";

/** Longest time from connecting to `welcome`. */
const CONNECT_MS = 15_000;
/** Longest wait for the advice where to connect. */
const ASK_MS = 3_000;
/** Longest silence after a ping before an idle client reconnects. */
const PONG_MS = 8_000;
/** While a message has no response, the client pings after this much silence, for at most `WATCHED_MS`. */
const PING_MS = 1_000;
const WATCHED_MS = 30_000;
/** Shortest and longest wait for any frame after such a ping. */
const MIN_PONG_MS = 2_500;
const MAX_PONG_MS = 15_000;
/** How long that wait stays doubled after a connection was given up. Otherwise a slow network would end each connection in the same way. */
const RAISED_MS = 600_000;
/** After a connection of at least this length, the wait before the next one is short again, unless the server is overloaded. */
const STOOD_MS = 5_000;
/** Shortest time between two refreshes of the token, so that failures don't cause a busy loop. */
const RENEW_AGAIN_MS = 2_000;
/** After so many refused connections in a row, each with a new token, the user has to sign in again. */
const REFUSALS = 3;
/** `WebSocket.CLOSING`; only `CLOSED` is higher. */
const CLOSING = 2;

/**
 * `offline`: not started, or signed out · `connecting` · `ready`: identified · `waiting`: for the next attempt ·
 * `stopped`: the server has refused this client for good.
 */
export type ConnectionState = "offline" | "connecting" | "ready" | "waiting" | "stopped";

export interface ConnectionEvents {
  /** `retryAt`: the time of day of the next attempt, by the local clock. */
  state: { state: ConnectionState; retryAt?: number; reason?: string };
  ready: Welcome;
  down: void;
  /** The connection still works after `wake`, for example when a page has become visible. If it does not, `ready` follows instead. */
  awake: void;
  frame: ServerFrame;
  /** A frame that could not be decoded, and is skipped. */
  unreadable: { error: unknown };
}

export interface ConnectionOptions {
  /** ws:// or wss:// URL of the server. */
  url: string;
  /** Asks which server to connect to instead; null if there is no answer. */
  ask?: ((signal: AbortSignal) => Promise<string | null>) | undefined;
  /** Work that has to succeed before an attempt to connect, if there is any. */
  prepare?(): Promise<void> | undefined;
  /** Name and version, which operators see. */
  client: string;
  /** The position in each room, for every `identify`. */
  resume(): Record<Id, Resume>;
  /** Asks for `latest` frames, which only a list of rooms needs. */
  latest?: boolean;
  /** Asks for `totals` frames, for a list that has only some rooms. */
  totals?: boolean;
  /** Asks for short `latest` frames of large rooms. */
  previews?: boolean | undefined;
  /** The view to ask for, if any. Called once for each connection. */
  view?(): ViewRequest | undefined;
  /** Gets each frame before the listeners do, and passes it on when it is decrypted. */
  receive?(frame: ServerFrame, pass: (frame: ServerFrame) => void): void;
}

/** A socket may be closing for seconds before its `close` event. Frames are then dropped, like those still in flight. */
function write(socket: Socket | null, frame: ClientFrame): void {
  if (!socket || socket.readyState >= CLOSING) return;
  socket.send(JSON.stringify(frame));
}

/** See the top of this file. */
export class Connection extends Emitter<ConnectionEvents> {
  /** Called for each `identify`. `streamed/asking.ts` sets it. */
  declare asksForStreams?: () => boolean;
  #state: ConnectionState = "offline";
  #socket: Socket | null = null;
  #welcome: Welcome | null = null;
  #pacer: Pacer | null = null;
  #dialledAt = 0;
  #readyAt = 0;
  #attempt = 0;
  /** Counts attempts, so that one which was overtaken while it waited for an answer does not connect. */
  #begun = 0;
  #refused = 0;
  #goodbye: Goodbye | null = null;
  /** The current attempt goes to an advised server, which has not answered `welcome` yet. */
  #advised = false;
  /** One timer for the next attempt, for `welcome` and for the next ping: only one of them is ever needed. */
  #timer: unknown = null;
  #renewal: unknown = null;
  #heardAt = 0;
  /** A ping has not been answered yet. */
  #probing = false;
  #probedAt = 0;
  /** The last message, until it has a response. */
  #awaited: { room: Id; n: number; until: number } | null = null;
  /** How long this connection's handshake took: a few round trips. */
  #handshakeMs = 0;
  #raised = { ms: 0, until: 0 };
  /** `awake` is emitted with the next frame. */
  #isWaking = false;
  #identified = "";
  #needsView = false;
  #requests = 0;
  #offs: (() => void)[] = [];

  constructor(
    readonly platform: Platform,
    private readonly auth: Auth,
    private readonly options: ConnectionOptions,
  ) {
    super();
  }

  get state(): ConnectionState {
    return this.#state;
  }

  get welcome(): Welcome | null {
    return this.#welcome;
  }

  /** The `id` of the next request. */
  nextId(): number {
    return ++this.#requests;
  }

  start(): void {
    if (this.#state !== "offline" && this.#state !== "stopped") return;
    this.#attempt = 0;
    this.#offs.push(
      this.platform.onWake(() => this.wake()),
      this.auth.on("session", () => this.#renew()),
    );
    void this.#connect();
  }

  /** Disconnects until the next `start`. */
  stop(): void {
    this.#halt("offline");
  }

  /** Reconnects at once instead of waiting, begins a stalled attempt anew, or checks that the connection still works. */
  wake(): void {
    this.auth.wake();
    if (this.#state === "waiting") void this.#connect();
    else if (this.#state === "ready") this.#check();
    else if (this.#state === "connecting") this.#hurry();
  }

  /** Pings now, also if the last ping was answered a moment ago. `awake` follows if the connection works. */
  ping(): void {
    if (this.#state !== "ready") return;
    this.#isWaking = true;
    this.#probe();
  }

  /** Sends the frame as soon as the server's rates allow it, unless the connection ends first. False without a connection, or if thousands wait. */
  send(frame: ClientFrame): boolean {
    if (frame.type === "send" && this.#pacer) {
      const isFirst = !this.#awaited;
      this.#awaited = { room: frame.room, n: frame.n, until: this.platform.clock.now() + WATCHED_MS };
      if (isFirst) this.#listen(PING_MS);
    }
    return this.#pacer?.send(frame) ?? false;
  }

  #check(): void {
    if (this.#probing && this.#heardAt >= this.#probedAt) return this.emit("awake", undefined);
    this.#isWaking = true;
    if (!this.#probing) this.#probe();
  }

  /** An attempt from before the computer slept or lost its network gets no answer any more. */
  #hurry(): void {
    const socket = this.#socket;
    if (!socket || this.platform.clock.now() - this.#dialledAt < STALLED_MS) return;
    this.#release();
    socket.close(SILENT, "");
    void this.#connect();
  }

  async #connect(): Promise<void> {
    this.#become("connecting");
    this.#goodbye = null;
    const begun = ++this.#begun;
    let token: string;
    try {
      const prepared = this.options.prepare?.();
      if (prepared) await prepared;
      token = await this.auth.token();
    } catch (error) {
      if (this.#state !== "connecting" || begun !== this.#begun) return;
      const signedOut = hasStatus(error, 401, 403);
      const reason = error instanceof Refusal && ["token_failed", "origin_refused"].includes(error.code) ? error.code : undefined;
      return signedOut ? this.#halt("offline") : this.#retry(this.#backoff(), reason);
    }
    const url = await this.#where();
    if (this.#state === "connecting" && begun === this.#begun) this.#dial(token, url);
  }

  /** The URL to connect to. After an advised server that did not work, the configured one is tried first. */
  async #where(): Promise<string> {
    const { ask, url } = this.options;
    const misled = this.#advised;
    this.#advised = false;
    if (!ask || misled) return url;
    const advised = await within(this.platform.clock, ASK_MS, ask).catch(() => null);
    if (advised) this.#advised = true;
    return advised ?? url;
  }

  #dial(token: string, url: string): void {
    let socket: Socket;
    try {
      socket = this.platform.socket(url, SUBPROTOCOL);
    } catch (error) {
      if (this.#advised) return this.#retry(this.#backoff());
      // Not a network failure: there is no WebSocket implementation, or the URL is invalid.
      return this.#halt("stopped", String(error));
    }
    this.#socket = socket;
    this.#dialledAt = this.platform.clock.now();
    this.#after(CONNECT_MS, () => this.#drop(SILENT));
    socket.onopen = () => {
      this.#handshakeMs = this.platform.clock.now() - this.#dialledAt;
      this.#identified = token;
      const resume = this.options.resume();
      const { client, latest, totals, previews } = this.options;
      const view = this.options.view?.();
      this.#needsView = !!view;
      write(socket, {
        type: "identify",
        id: this.nextId(),
        token,
        client,
        resume,
        // Servers of 0.4.0 send the frames `changed`, `draft` and `receipt` only on request, and a cluster has such servers during its update.
        ...(view ? { view } : { changes: true, drafts: true, receipts: true }),
        ...(latest && { latest }),
        ...(totals && !view && { totals }),
        ...(previews && { previews }),
        ...(this.asksForStreams?.() && { streamed: true }),
      });
    };
    socket.onmessage = (event) => {
      if (socket === this.#socket) this.#heard(event.data);
    };
    socket.onclose = (event) => {
      if (socket === this.#socket) this.#closed(event.code, event.reason);
    };
    // `close` follows, but not in every WebSocket client when the connection is refused.
    socket.onerror = () => {
      if (socket === this.#socket && socket.readyState === 0) this.#closed(SILENT, "");
    };
  }

  #heard(data: unknown): void {
    this.#heardAt = this.platform.clock.now();
    let frame: ServerFrame;
    try {
      frame = decodeServer(String(data));
    } catch (error) {
      return this.emit("unreadable", { error });
    }
    if (frame.type === "goodbye") this.#goodbye = frame;
    // The cluster is being updated, and this server has no views yet.
    if (frame.type === "welcome" && !frame.view && this.#needsView) return this.#drop(SILENT);
    const awaited = this.#awaited;
    const isResponse = (frame.type === "ack" || frame.type === "refused") && frame.room === awaited?.room && frame.n === awaited.n;
    if (isResponse || (awaited && this.#heardAt >= awaited.until)) this.#awaited = null;
    const socket = this.#socket;
    const pass = (frame: ServerFrame) => socket === this.#socket && this.emit("frame", frame);
    if (frame.type === "welcome") this.#stands(frame);
    else if (frame.type !== "pong") (this.options.receive ?? pass)(frame, pass);
    if (this.#isWaking && frame.type !== "goodbye") {
      this.#isWaking = false;
      this.emit("awake", undefined);
    }
  }

  #stands(welcome: Welcome): void {
    this.#welcome = welcome;
    this.#pacer = new Pacer(this.platform.clock, welcome.rates, (frame) => write(this.#socket, frame));
    this.#readyAt = this.platform.clock.now();
    this.#refused = 0;
    this.#advised = false;
    this.#listen();
    this.#become("ready");
    // A listener may have stopped the client.
    if (!this.#welcome) return;
    this.emit("ready", welcome);
    this.#renew();
  }

  /** Scripts can't see the server's pings, so the client sends its own when nothing has arrived for a while. */
  #listen(leastMs = 1): void {
    this.#probing = false;
    const rest = () => this.#heardAt + (this.#awaited ? PING_MS : this.#welcome!.heartbeat_ms) - this.platform.clock.now();
    this.#after(Math.max(rest(), leastMs), () => (rest() > 0 ? this.#listen() : this.#probe()));
  }

  /** Pings, and gives the connection up unless any frame arrives in time. */
  #probe(): void {
    const now = (this.#probedAt = this.platform.clock.now());
    const raised = now < this.#raised.until ? this.#raised.ms : 0;
    const wait = Math.min(Math.max(this.#awaited ? MIN_PONG_MS : PONG_MS, 2 * this.#handshakeMs, raised), MAX_PONG_MS);
    this.#probing = true;
    this.#after(wait, () => {
      if (this.#heardAt >= now) return this.#listen();
      if (this.#awaited) this.#raised = { ms: 2 * wait, until: now + RAISED_MS };
      this.#drop(SILENT);
    });
    this.send({ type: "ping", id: this.nextId() });
  }

  /** Sends the server a token that is newer than the one it knows, and schedules the next refresh. */
  #renew(): void {
    const session = this.auth.session;
    if (this.#state !== "ready" || !session) return;
    const { clock } = this.platform;
    clock.clearTimeout(this.#renewal);
    const wait = Math.max(this.auth.renewIn, RENEW_AGAIN_MS);
    // Failures are not reported here: the server closes the connection when the token expires, and reconnecting reports them.
    this.#renewal = clock.setTimeout(() => void this.auth.refresh(session.access_token).catch(() => this.#renew()), wait);
    if (session.access_token !== this.#identified) {
      this.#identified = session.access_token;
      this.send({ type: "refresh", id: this.nextId(), token: session.access_token });
    }
  }

  #drop(code: number): void {
    const socket = this.#socket;
    this.#closed(code, "");
    socket?.close(code, "");
  }

  #closed(code: number, reason: string): void {
    const stood = this.#state === "ready";
    const device = this.#welcome?.device;
    this.#release();
    if (stood && code !== OVERLOADED && this.platform.clock.now() - this.#readyAt >= STOOD_MS) this.#attempt = 0;
    const wait = (this.#goodbye?.after_ms ?? 0) + this.#backoff();
    if (stood) this.emit("down", undefined);
    const way = this.#goodbye?.reconnect === false && comeBack(code) === "resume" ? "no" : comeBack(code);
    if (way === "no") return this.#halt("stopped", reason || this.#goodbye?.reason);
    // Only the product can sign its users out.
    if ((code === SIGNED_OUT && !this.auth.isExternal) || code === DISABLED) this.auth.ended(device);
    if (this.#state === "offline") return;
    if (way === "reauthenticate") return void this.#reauthenticate(wait);
    this.#retry(wait);
  }

  async #reauthenticate(wait: number): Promise<void> {
    if (++this.#refused > REFUSALS) return this.auth.ended();
    this.#become("waiting");
    try {
      await this.auth.refresh();
    } catch (error) {
      if (hasStatus(error, 401)) return this.#halt("offline");
    }
    if (this.#state === "waiting") this.#retry(wait);
  }

  /** The wait before the next attempt. */
  #backoff(): number {
    return backoff(this.#attempt++, this.platform.random);
  }

  #retry(wait: number, reason?: string): void {
    // First, so that a listener that stops the client ends the timer.
    this.#after(wait, () => void this.#connect());
    this.#become("waiting", defined({ retryAt: timeOfDay(this.platform.clock) + wait, reason }));
  }

  #halt(state: "offline" | "stopped", reason?: string): void {
    const socket = this.#socket;
    const stood = this.#state === "ready";
    this.#release();
    this.platform.clock.clearTimeout(this.#renewal);
    for (const off of this.#offs.splice(0)) off();
    this.#become(state, defined({ reason }));
    if (stood) this.emit("down", undefined);
    socket?.close(1000, "");
  }

  #release(): void {
    this.#pacer?.stop();
    this.#socket = this.#welcome = this.#pacer = this.#awaited = null;
    this.#isWaking = false;
    this.platform.clock.clearTimeout(this.#timer);
  }

  #after(ms: number, run: () => void): void {
    this.platform.clock.clearTimeout(this.#timer);
    this.#timer = this.platform.clock.setTimeout(run, ms);
  }

  #become(state: ConnectionState, more: { retryAt?: number; reason?: string } = {}): void {
    this.#state = state;
    this.emit("state", { state, ...more });
  }
}
