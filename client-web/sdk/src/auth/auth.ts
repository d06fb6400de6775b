/**
 * Signs in and refreshes the access token. The access token is in memory, shared between tabs. The refresh token is in a
 * cookie that scripts can't read, if the page and the server belong to the same site; otherwise, and in Node, it is in this
 * object. Only one tab refreshes at a time. A bot's token is never replaced: to refresh it only checks that it is still valid.
 * A user of an embedding product has no refresh token: each access token is exchanged for a new token from the product.
 */
import { socketUrl } from "../connection/address.js";
import type {
  AccountOptions,
  AuthEvents,
  AuthOptions,
  CheckedInvite,
  DeviceFields,
  LiveSession,
  Registration,
  RegistrationPolicy,
  RequestOptions,
  Session,
  SignedOutReason,
} from "./authtypes.js";
import { REFRESH_MS, REQUEST_MS, STALLED_MS, within } from "../runtime/deadline.js";
import { checkOrigin } from "../connection/diagnosis.js";
import { Emitter } from "../runtime/emitter.js";
import { retry } from "../runtime/retries.js";
import { timeOfDay, type Channel, type Platform } from "../runtime/platform.js";
import { hasStatus, Refusal, readAnswer } from "../protocol/refusal.js";
import type { OwnProfile, ServerInfo } from "../rest/resources.js";
import { fetchToken, tokenFailed, type TokenSource } from "./tokens.js";
import type { Id } from "../protocol/wire.js";

/** An access token is refreshed when less than this share of its lifetime is left. */
const RENEW_PART = 0.2;
/** Time for a message to reach the other tabs. If it takes longer, one of them refreshes once more, which does no harm. */
const HEARD_MS = 50;
/** Longest wait for another tab that refreshes. After that it is suspended, and this one does it. */
const TURN_MS = REFRESH_MS + 2_000;
/** The `client` whose refresh token the server keeps in a cookie. */
const WEB = "web";
/** What pages of other sites are called instead. */
const FOREIGN = "page";
/** Shortest assumed lifetime of a token: less is the result of a wrong clock. */
const SHORTEST_LIFE_MS = 5_000;
/** The time at which a bot's token is said to end: only the server knows the real one. */
const NEVER = 8e15;
/** Longest wait of a timer. One of more than 2^31 ms, 25 days, would run at once. */
const LONGEST_TIMER_MS = 2e9;
/** For requests about the previous user's session. */
const WITHOUT_COOKIES = { ms: REFRESH_MS, omitsCookies: true };

/** See the top of this file. */
export class Auth extends Emitter<AuthEvents> {
  #session: LiveSession | null = null;
  /** When the access token has to be refreshed and expires, by the clock for durations. */
  #renewAt = 0;
  #endsAt = 0;
  /** Name of the client for the server. */
  #client: string;
  #refreshToken: string | undefined;
  #deviceProof: string | undefined;
  /** Whether the user signs out or has done so, and nobody has signed in since. */
  #leaving = false;
  /** The user of the last session, also after it has ended. Only a sign-in, `register` and a `TokenSource` change the user. */
  #user: Id | undefined;
  /** Whether the session has ended because the cookie now belongs to another user. */
  #isDisplaced = false;
  #refreshing: Promise<LiveSession> | null = null;
  /** Interrupts the present step of a refresh, if it has taken too long. */
  #hurry: (() => void) | null = null;
  /** Null while the client is closed, and with a `TokenSource`. */
  #channel: Channel | null = null;
  /** Tells this server from others that pages of this origin use. */
  #server: string;

  constructor(
    private readonly platform: Platform,
    private readonly options: AuthOptions,
  ) {
    super();
    this.#server = socketUrl(options.server);
    this.#refreshToken = options.refreshToken;
    this.#deviceProof = options.deviceProof;
    const isForeign = options.client === WEB && (this.isExternal || platform.sharesCookies?.(options.server) === false);
    this.#client = isForeign ? FOREIGN : options.client;
    this.open();
  }

  /** Whether the tokens come from a `TokenSource`. */
  get isExternal(): boolean {
    return typeof this.options.token === "function";
  }

  get session(): LiveSession | null {
    return this.#session;
  }

  /** How this device introduces itself to the server. */
  get device(): Omit<DeviceFields, "resume"> {
    const { deviceLabel } = this.options;
    return { client: this.#client, ...(deviceLabel && { device_label: deviceLabel }) };
  }

  /** Milliseconds until the access token should be refreshed. */
  get renewIn(): number {
    return Math.min(LONGEST_TIMER_MS, Math.max(0, this.#renewAt - this.platform.clock.now()));
  }

  register(account: Registration): Promise<LiveSession> {
    return this.#enter(() => this.#call("POST", "/v1/accounts", { ...account, ...this.device }));
  }

  /** `name`: the account's name, or its confirmed e-mail address. */
  signIn(name: string, password: string): Promise<LiveSession> {
    return this.signInWith((device, device_proof) => this.#call("POST", "/v1/sessions", { name, password, device_proof, ...device }));
  }

  /** For `@rookery/sdk/signin`: adopts the session that `request` gets from the server. */
  async signInWith(request: (device: DeviceFields, deviceProof: string | undefined) => Promise<Session>): Promise<LiveSession> {
    const resume = await this.options.resumable?.();
    return this.#enter(() => request({ ...this.device, ...(resume && { resume }) }, this.#deviceProof || undefined));
  }

  /** Asks the server who may create an account. */
  async registration(): Promise<RegistrationPolicy> {
    return (await this.accountOptions()).registration;
  }

  /** Asks the server who may create an account, and whether it sends mail. */
  accountOptions(): Promise<AccountOptions> {
    return this.#call("GET", "/v1/registration");
  }

  /** Fails as `invite_invalid` if no account can be created with this invitation link. Does not use the link up. */
  checkInvite(room: Id, secret: string): Promise<CheckedInvite> {
    return this.#call("POST", "/v1/invites/check", { room, secret });
  }

  /** The same for the last part of a setup link. */
  checkSetup(token: string): Promise<void> {
    return this.#call("POST", "/v1/setup/check", { token });
  }

  /**
   * Asks for a mail with a link to choose a new password. `name`: the account's name, or its confirmed e-mail address. The server
   * doesn't say whether there is such an account.
   */
  requestPasswordReset(name: string): Promise<void> {
    return this.#call("POST", "/v1/password-reset", { name });
  }

  /** Sets a new password, with the last part of the link from the mail. Signs out all devices, which deletes their encryption keys. */
  resetPassword(token: string, new_password: string): Promise<void> {
    return this.#call("PUT", "/v1/password-reset", { token, new_password });
  }

  /** The same, but fails as `conflict` for a user with encryption keys, so that they can be asked first. The link then stays valid. */
  resetPasswordUnlessKeys(token: string, new_password: string): Promise<void> {
    return this.#call("PUT", "/v1/password-reset", { token, new_password, unless_keys: true });
  }

  /** Confirms an e-mail address, with the last part of the link that was mailed to it. */
  confirmEmail(token: string): Promise<void> {
    return this.#call("PUT", "/v1/email-confirmation", { token });
  }

  /** Ends mails about unread messages, with the last part of the link from one of them. */
  endDigest(token: string): Promise<void> {
    return this.#call("POST", `/v1/digest-end/${encodeURIComponent(token)}`);
  }

  /** A valid access token. Refreshes it first if it expires soon. */
  async token(): Promise<string> {
    const session = this.#session;
    // Such as for an upload that had not ended.
    if (!session && this.#leaving) throw new Refusal("unauthenticated", "nobody is signed in", 401);
    if (session && this.platform.clock.now() < this.#renewAt) return session.access_token;
    try {
      return (await this.refresh(session?.access_token)).access_token;
    } catch (error) {
      // The server can't be reached. The old token works until it expires.
      if (session && this.#session && this.platform.clock.now() < this.#endsAt) return session.access_token;
      throw error;
    }
  }

  /** Refreshes the access token. `stale` is the one to replace: if another tab has done so already, its new token is used. */
  refresh(stale: string | undefined = this.#session?.access_token): Promise<LiveSession> {
    const { token } = this.options;
    this.#refreshing ??= (typeof token === "function" ? this.#exchange(token) : this.#inTurn(() => this.#refreshInTurn(stale))).finally(
      () => {
        this.#refreshing = null;
        this.#hurry = null;
      },
    );
    return this.#refreshing;
  }

  /** As `refresh`, but does not accept the result of a refresh that has begun before this call. */
  async refreshAgain(): Promise<LiveSession> {
    await this.#refreshing?.catch(() => {});
    return this.refresh();
  }

  /** Stops using the access token: the next request gets a new one, also after `signOut`. */
  expire(): void {
    this.#renewAt = this.#endsAt = 0;
    this.#leaving = false;
  }

  /** The network or the window is back: continues a refresh that was interrupted, without waiting for its deadline. */
  wake(): void {
    this.#hurry?.();
  }

  /** Signs out, here and on the server. */
  async signOut(): Promise<void> {
    // The server closes the connection before it answers, which must not look as if somebody else had signed this device out.
    this.#leaving = true;
    try {
      const body = { refresh_token: this.#refreshToken || undefined };
      // With the cookie of another user, the request would sign that user out.
      if (!this.#isDisplaced && !this.isExternal) await this.#call("DELETE", "/v1/sessions/current", body, this.#session?.access_token);
    } catch (error) {
      if (!hasStatus(error, 401)) {
        this.#leaving = false;
        throw error;
      }
    }
    this.#ended("asked", true);
  }

  /** The server has signed out `device`: forgets its session, unless the user has signed in again since. */
  ended(device = this.#session?.device): void {
    if (!this.#leaving && this.#session?.device === device) this.#ended("ended", true);
  }

  /** Updates the user's profile in the session. */
  profileChanged(user: OwnProfile): void {
    if (this.#session) this.#adopt({ ...this.#session, user }, true);
  }

  /** Updates the server's name and look in the session, also in other tabs. */
  serverChanged(server: ServerInfo): void {
    if (this.#session) this.#adopt({ ...this.#session, server }, true);
  }

  /** Shares the session with other tabs again after `close`. */
  open(): void {
    const { token = "rookery-session" } = this.options;
    if (this.#channel || typeof token === "function") return;
    // A bot in a page has nothing to do with the user of the other tabs.
    this.#channel = this.platform.channel(token);
    this.#channel.onmessage = (message) => this.#heard(message as TabMessage & { server: string });
  }

  close(): void {
    this.#channel?.close();
    this.#channel = null;
  }

  /** Sends a request and returns the JSON of the answer. Throws a {@link Refusal}. A `Blob` is sent as it is. */
  request<T>(method: string, path: string, body?: unknown): Promise<T> {
    return this.ask<T>(method, path, body);
  }

  /** As `request`, with more choices. */
  async ask<T>(method: string, path: string, body?: unknown, options?: RequestOptions<T>): Promise<T> {
    let user = this.#session?.user.id;
    // Neither the request nor its response is for a user who signs in meanwhile.
    const checked = <V>(value: V): V => {
      const now = this.#session?.user.id;
      if (now ? now !== (user ??= now) : this.isExternal) throw otherUser();
      return value;
    };
    const call = (token: string) => this.#call<T>(method, path, body, checked(token), options).then(checked);
    const token = await this.token();
    try {
      return await call(token);
    } catch (error) {
      if (!hasStatus(checked(error), 401)) throw error;
      return call((await this.refresh(token)).access_token);
    }
  }

  /** As `ask`, but without an access token. */
  askAnonymously<T>(method: string, path: string, body?: unknown, options?: RequestOptions<T>): Promise<T> {
    return this.#call(method, path, body, undefined, options);
  }

  async #enter(request: () => Promise<Session>): Promise<LiveSession> {
    this.open();
    const signsOut = !this.options.keepPreviousUser && !this.options.token;
    // The sign-in replaces the cookie. After that, only a valid access token can end the previous session.
    if (signsOut && this.#session && !this.#refreshToken) await this.token().catch(() => {});
    const session = this.#timed(await request());
    const previous = signsOut ? (this.#session ?? (await this.#unusedSession(session))) : undefined;
    this.#adopt(session, true);
    if (previous && previous.user.id !== session.user.id) await this.options.dismiss?.(previous, this.#revoke(previous));
    return session;
  }

  /** The session of a refresh token that this client was given and has not used, unless `next` continues it or it has ended. */
  async #unusedSession(next: Session): Promise<Session | undefined> {
    const refresh_token = this.#refreshToken;
    if (!refresh_token || deviceOfToken(refresh_token) === next.device) return undefined;
    const body = { client: this.#client, refresh_token };
    return this.#call<Session>("POST", "/v1/sessions/refresh", body, undefined, WITHOUT_COOKIES).catch(() => undefined);
  }

  /** Ends a session that is no longer this client's. The cookie belongs to the new user, who must stay signed in. */
  async #revoke({ access_token, refresh_token }: Session): Promise<void> {
    const request = () => this.#call("DELETE", "/v1/sessions/current", { refresh_token }, access_token, WITHOUT_COOKIES);
    await retry(this.platform, REFRESH_MS, request).catch((error: unknown) => {
      if (!hasStatus(error, 401)) throw error;
    });
  }

  /** Runs `work` while no other tab refreshes, or after `TURN_MS`: refreshing twice does no harm, waiting forever does. */
  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const { clock, locks } = this.platform;
    return new Promise<T>((resolve, reject) => {
      let turn: Promise<void> | null = null;
      const begin = () => (turn ??= work().then(resolve, reject));
      const timer = clock.setTimeout(begin, TURN_MS);
      this.#onStalled(begin);
      const inTurn = async () => {
        clock.clearTimeout(timer);
        if (turn) return;
        await begin();
        // The next tab must receive the new token before it gets the lock, or it would refresh again.
        await new Promise<void>((heard) => clock.setTimeout(heard, HEARD_MS));
      };
      locks.within("rookery-refresh", inTurn).catch(reject);
    });
  }

  /** Lets `wake` call `run` once `STALLED_MS` have passed. */
  #onStalled(run: () => void): void {
    const { clock } = this.platform;
    const from = clock.now() + STALLED_MS;
    this.#hurry = () => {
      if (clock.now() >= from) run();
    };
  }

  /** Asks for new tokens. Begins anew when `wake` interrupts it. */
  async #askForTokens(): Promise<LiveSession> {
    const access_token = this.options.token;
    if (typeof access_token === "string") {
      const user = await this.#call<OwnProfile>("GET", "/v1/me", undefined, access_token);
      return { user, device: "", access_token, expires_at: NEVER, renewAt: NEVER, endsAt: NEVER };
    }
    const interrupt = new AbortController();
    this.#onStalled(() => interrupt.abort());
    const body = { client: this.#client, refresh_token: this.#refreshToken || undefined };
    try {
      return this.#timed(
        await this.#call("POST", "/v1/sessions/refresh", body, undefined, { ms: REFRESH_MS, interrupt: interrupt.signal }),
      );
    } catch (error) {
      if (!interrupt.signal.aborted) throw error;
      return this.#askForTokens();
    }
  }

  /** Exchanges a token from the product for a session, which may be that of another user. Begins anew when `wake` interrupts it. */
  async #exchange(source: TokenSource): Promise<LiveSession> {
    const interrupt = new AbortController();
    const { signal } = interrupt;
    this.#onStalled(() => interrupt.abort());
    let session: Session;
    try {
      const token = await fetchToken(source, this.platform.clock, signal);
      session = await this.#call("POST", "/v1/sessions/external", { token }, undefined, { ms: REFRESH_MS, interrupt: signal });
    } catch (error) {
      if (signal.aborted) return this.#exchange(source);
      throw this.#exchangeFailed(error as Refusal);
    }
    if (this.#leaving) throw new Refusal("unauthenticated", "nobody is signed in", 401);
    return this.#adopt(this.#timed(session), false);
  }

  /** Ends the session if the product or the server says that its user is gone. Returns the error to throw. */
  #exchangeFailed(error: Refusal): Refusal {
    this.emit("refresh_failed", error);
    if (!this.#session) return error;
    if (error.code === "signed_out" || error.code === "disabled") this.ended();
    // The product's next token may be valid again, for example while its key is being replaced.
    else if (hasStatus(error, 401, 403)) return tokenFailed(error.message);
    return error;
  }

  async #refreshInTurn(stale: string | undefined): Promise<LiveSession> {
    const current = this.#session;
    if (current && current.access_token !== stale && this.platform.clock.now() < this.#renewAt) return current;
    const answer = await this.#askForTokens().catch((error: unknown) => {
      if (hasStatus(error, 401, 403) && this.#session === current) this.ended();
      throw error;
    });
    // A sign-in has completed meanwhile.
    if (this.#session && this.#session.device !== (current ?? answer).device) return this.#session;
    if (this.#isOwn(answer)) return this.#adopt(answer, true);
    this.#isDisplaced = true;
    if (current) this.#ended("other_user", false);
    throw otherUser();
  }

  /** Whether a refreshed session is this client's. A cookie is shared by all tabs, and may hold the session of another user. */
  #isOwn({ user, device }: Session): boolean {
    return this.#user ? user.id === this.#user : device === (deviceOfToken(this.options.refreshToken) ?? device);
  }

  /** Adds the times by the local clock, which may differ from the server's: only the token's lifetime is taken from there. */
  #timed(session: Session): LiveSession {
    const now = timeOfDay(this.platform.clock);
    const life = Math.max(SHORTEST_LIFE_MS, tokenLife(session.access_token) ?? session.expires_at - now);
    return { ...session, renewAt: now + life * (1 - RENEW_PART), endsAt: now + life };
  }

  #adopt(session: LiveSession, tell: boolean): LiveSession {
    const replaced = this.#refreshToken;
    // If there is none, a cookie has the successor.
    this.#refreshToken = session.refresh_token;
    this.#deviceProof = session.device_proof ?? this.#deviceProof;
    if (session.access_token !== this.#session?.access_token) {
      // From the time of day, which all tabs share, to this tab's clock for durations.
      const ahead = this.platform.clock.now() - timeOfDay(this.platform.clock);
      [this.#renewAt, this.#endsAt] = [session.renewAt + ahead, session.endsAt + ahead];
    }
    // Tokens that come while the user signs out change nothing.
    if (!this.#session) this.#leaving = false;
    this.#session = session;
    this.#user = session.user.id;
    this.#isDisplaced = false;
    if (tell) this.#tell({ type: "session", session, replaced });
    this.emit("session", session);
    return session;
  }

  #ended(reason: SignedOutReason, tell: boolean): void {
    const had = this.#session;
    if (reason === "asked") this.#leaving = true; // perhaps in another tab
    if (reason === "other_user") this.#isDisplaced = true;
    this.#session = null;
    this.#refreshToken = undefined;
    if (tell && had) this.#tell({ type: "signed_out", device: had.device, reason });
    this.emit("signed_out", { reason });
  }

  #tell(message: TabMessage): void {
    this.#channel?.post({ ...message, server: this.#server });
  }

  #heard(message: TabMessage & { server: string }): void {
    const mine = this.#session;
    if (message.server !== this.#server) return;
    if (message.type === "signed_out") {
      if (message.device === mine?.device && !this.#leaving) this.#ended(message.reason, false);
      return;
    }
    const { session, replaced } = message;
    if (!mine) {
      // This tab can continue the new session.
      this.#leaving = false;
      if (replaced === this.#refreshToken && replaced) this.#refreshToken = session.refresh_token;
    } else if (mine.refresh_token || session.refresh_token) {
      // Without a cookie, each client has a session of its own, unless they got the same token.
      if (session.device === mine.device) this.#adopt(session, false);
    } else if (session.user.id === mine.user.id) this.#adopt(session, false);
    // All tabs share the cookie, which belongs to another user now.
    else this.#ended("other_user", false);
  }

  async #call<T>(method: string, path: string, body?: unknown, token?: string, options: RequestOptions<T> = {}): Promise<T> {
    const isRaw = body instanceof Blob;
    const headers: Record<string, string> = {};
    if (body !== undefined) headers["content-type"] = isRaw ? body.type : "application/json";
    if (token) headers["authorization"] = `Bearer ${token}`;
    // Cookies of another origin are sent only on request.
    const credentials = options.omitsCookies ? "omit" : this.#client === WEB ? "include" : "same-origin";
    const { ms = REQUEST_MS, interrupt, read = readAnswer<T> } = options;
    const init: RequestInit = {
      method,
      headers: { ...headers, ...options.headers },
      credentials,
      body: isRaw ? body : JSON.stringify(body),
    };
    const { clock, fetch } = this.platform;
    const ask = async (signal: AbortSignal) => read(await fetch(this.options.server + path, { ...init, signal }), readAnswer);
    try {
      return await within(clock, ms, ask, interrupt);
    } catch (error) {
      if (error instanceof Refusal) throw error;
      // With a session, the server has allowed this page.
      if (globalThis.location && !this.#session && error instanceof TypeError) await checkOrigin(this.platform, this.options.server);
      throw new Refusal("unreachable", `the server cannot be reached${this.options.server && ` at ${this.options.server}`}`, 0);
    }
  }
}

type TabMessage =
  { type: "session"; session: LiveSession; replaced: string | undefined } | { type: "signed_out"; device: Id; reason: SignedOutReason };

/** The device that a refresh token belongs to: the token begins with that id and a dot. */
export const deviceOfToken = (refreshToken: string | undefined): Id | undefined => /^([0-9a-f]{32})\./.exec(refreshToken ?? "")?.[1];

export const otherUser = (): Refusal => new Refusal("unauthenticated", "another user has signed in", 401);

/** The lifetime of a token: the difference of two times by the server's clock, which the token contains. */
function tokenLife(token: string): number | null {
  try {
    const payload = token.split(".")[1]!.replaceAll("-", "+").replaceAll("_", "/");
    const { iat, exp } = JSON.parse(atob(payload)) as { iat: number; exp: number };
    // Not a number if one is missing.
    return (exp - iat) * 1000 || null;
  } catch {
    return null;
  }
}
