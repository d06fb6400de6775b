/**
 * Who is signed in, from the sign-in page to the sign-out. This is all the state of the first page: the rest is loaded with the shell.
 * The element signs its user in with `embed/session.svelte.ts` instead.
 */
import type {
  AccountOptions,
  ConnectionState,
  Id,
  ListedRoom,
  OwnProfile,
  Permissions,
  Refusal,
  Registration,
  ServerInfo,
} from "@rookery/sdk";
import { deleteDraftFiles } from "../../drafts/files.js";
import { isForServer, roomHref, router } from "../navigation/route.svelte.js";
import { forgetSubscription } from "../notifications/push.js";
import { isEmbedded } from "../page/host.js";
import { loadShell } from "../page/shell.js";
import { isConversation } from "../rooms/conversations.js";
import { settings } from "../settings/settings.svelte.js";
import { account, DRAFTS, INTERRUPTED_AT } from "../storage/account.js";
import { deleteCopy, readCopy, type Copy } from "../storage/cache.js";
import { browser, tab } from "../storage/storage.js";
import { steadyNow } from "../time/steady.js";
import { rookery } from "./client.js";

/** Set while somebody is signed in, so that the page does not try to refresh a session that does not exist. */
const SIGNED_IN = "signed_in";
/** Set when somebody has signed in in this browser, and kept. */
const KNOWN = "known";
/** The device id of the last sign-in at a provider, until a user signs out. See `signin/departure.ts`. */
export const PROVIDER_DEVICE = "provider-device";
/** Set by the SDK while it stores anything about encrypted rooms. */
const KEYS = "keys";
/** Set for the page after the reload, when the session has ended by itself. */
const FAREWELL = "farewell";
/** The server's name and look at the last visit, which are shown until it has answered. */
const SERVER_INFO = "server";
/** Without a profile, nothing is hidden: the server decides. */
const UNRESTRICTED: Permissions = { invite: true, create_rooms: true, create_bots: true };
/** Without a server, the page tries again at this interval, and when the network comes back. */
const START_AGAIN_MS = 5_000;

export interface Link {
  state: ConnectionState;
  /** The next attempt, by `steadyNow`. */
  retryAt?: number;
  reason?: string;
}

/** What the session needs of the state that is loaded with the shell. */
export interface Content {
  readonly rooms: readonly ListedRoom[];
  readonly hasEncryption: boolean;
  /** For the tab's title and icon. `room`: the name of the open room. */
  readonly tab: { room: string; badge: number; isBadgePartial: boolean };
  restore(copy: Copy): void;
  /** The SDK has loaded the rooms. */
  start(): void;
  /** The user has been signed out. */
  leave(): Promise<void>;
}

class Session {
  phase = $state<"starting" | "signed_out" | "ready">("starting");
  /** The session has ended, though the user did not sign out here. */
  wasSignedOut = $state(tab.get(FAREWELL) === true);
  /** The last session was not revoked, so its encryption keys are still on this device. */
  areKeysKept = $state(false);
  startError = $state.raw<unknown>(null);
  me = $state.raw<OwnProfile | null>(null);
  readonly permissions: Permissions = $derived(this.me?.permissions ?? UNRESTRICTED);
  /** A guest, or the user of a backend: knows only their own rooms and the people in them. */
  readonly isRestricted: boolean = $derived(!!(this.me?.guest || this.me?.external));
  /** The server's name and look. Change it with `setServer`. */
  server = $state.raw<ServerInfo>({ ...(browser.get(SERVER_INFO) as ServerInfo | null) });
  readonly serverName: string = $derived(this.server.name ?? "Rookery");
  link = $state.raw<Link>({ state: "offline" });
  /** The last attempt to reach the server has failed. Unlike `link`, this stays during the next attempt. */
  isUnreachable = $state(false);
  /** The SDK has signed in and loaded the rooms. Before that, a copy of the last visit may be shown. */
  started = $state(false);
  /** Set when the shell is loaded. The client starts only then, so that no event is missed. */
  content = $state.raw<Content>();
  #startTimer: ReturnType<typeof setTimeout> | undefined;
  /** The last sign-in, which ends when the user whom it replaces is signed out. */
  #entering: Promise<unknown> | undefined;

  constructor() {
    rookery.on("state", ({ retryAt, ...link }) => {
      this.link = { ...link, ...(retryAt !== undefined && { retryAt: steadyNow() + retryAt - Date.now() }) };
      if (link.state !== "connecting") this.isUnreachable = link.state === "waiting" || link.state === "stopped";
    });
    if (isEmbedded) return;
    rookery.on("session", (session) => {
      this.#showServer(session.server ?? {});
      this.#signedIn(session.user);
    });
    rookery.on("signed_out", ({ reason }) => void this.#signedOut(reason));
    // A tab that shows only the copy has no session whose end it could hear of.
    browser.onchange((name, value) => {
      if (name === SIGNED_IN && value === null && this.phase === "ready" && !rookery.auth.session) void this.#signedOut("ended", true);
    });
    addEventListener("online", () => void this.again());
  }

  /** Whether somebody has signed in here before. */
  get isKnown(): boolean {
    return browser.text(KNOWN) !== null;
  }

  /** Continues the session of this browser, if it has one. Done when there may be something to show. */
  async begin(): Promise<void> {
    if (browser.text(SIGNED_IN) === null) {
      account.leave(true);
      this.phase = "signed_out";
      return;
    }
    // `#start` reports a failure.
    const [copy] = await Promise.all([readCopy(), loadShell().catch(() => {})]);
    if (copy && this.content && copy.me.id === (account.user ?? copy.me.id)) this.#restore(copy);
    void this.#start();
  }

  /** Starts the application after `signIn`, which may be any of the SDK's ways to get a session. */
  async enter(signIn: () => Promise<unknown>): Promise<void> {
    await (this.#entering = signIn());
    await this.#start();
  }

  /** Asks what the server offers to people without a session, and shows its name and look. */
  async accountOptions(): Promise<AccountOptions> {
    const options = await rookery.auth.accountOptions();
    this.#showServer(options.server);
    return options;
  }

  /** Creates an account, and opens its first room unless the address names another page. */
  async register(account: Registration): Promise<void> {
    await rookery.register({ ...account, join_default_rooms: true });
    settings.showWelcome(true);
    const route = router.current;
    // The link has done its work, and Back must not lead to it.
    if (route.page === "setup") router.replace("#/setup");
    else if (route.page === "invite" && isForServer(route.room)) router.replace("#/");
    await this.#start();
    this.openFirstRoom();
  }

  /** Opens a newcomer's first room, unless the URL names another page or the set-up comes first. */
  openFirstRoom(): void {
    const first = this.content?.rooms.find((room) => room.role && !room.archived && !isConversation(room));
    if (first && router.current.page === "rooms" && !this.permissions.needs_setup) router.go(roomHref(first.id));
  }

  /** Shows a new name or look of the server, in all tabs. Other fields of the argument are ignored. */
  setServer({ name, colour, logo, calls }: ServerInfo): void {
    const info = { ...(name && { name }), ...(colour && { colour }), ...(logo && { logo }), ...(calls && { calls }) };
    this.#showServer(info);
    rookery.auth.serverChanged(info);
  }

  #showServer(info: ServerInfo): void {
    if (JSON.stringify(info) === JSON.stringify(this.server)) return;
    this.server = info;
    browser.set(SERVER_INFO, info);
  }

  async #start(): Promise<void> {
    this.startError = null;
    try {
      if (!this.content) await loadShell();
      await rookery.start();
      this.started = true;
      this.isUnreachable = false;
      this.content!.start();
      this.phase = "ready";
      rookery.people.profile(rookery.me);
    } catch (error) {
      if ((error as Refusal).status === 401) await this.#signedOut("ended");
      else if (this.phase === "ready") this.#startLater();
      else this.startError = error;
      // Without the shell, the page can only offer a reload.
      if (!this.content) this.phase = "starting";
    }
  }

  /** Connects at once, instead of waiting for the next attempt. */
  async again(): Promise<void> {
    if (this.started && this.link.state === "stopped") rookery.connection.start();
    else if (this.started) rookery.connection.wake();
    else if (this.phase !== "signed_out") {
      clearTimeout(this.#startTimer);
      await this.#start();
    }
  }

  #startLater(): void {
    clearTimeout(this.#startTimer);
    this.link = { state: "waiting", retryAt: steadyNow() + START_AGAIN_MS };
    this.isUnreachable = true;
    this.#startTimer = setTimeout(() => void this.#start(), START_AGAIN_MS);
  }

  /** Shows what was there at the last visit, with the messages that wait, until the server has answered. */
  #restore(copy: Copy): void {
    const { me } = copy;
    account.enter(me.id, true);
    // `start` reports a failure.
    rookery.restore(me.id).catch(() => {});
    this.me = me;
    this.content!.restore(copy);
    this.phase = "ready";
  }

  #signedIn(user: OwnProfile): void {
    const before = account.enter(user.id, this.phase !== "signed_out");
    browser.set(SIGNED_IN, true);
    browser.set(KNOWN, true);
    const forgotten = before && Promise.all([this.#forgetUnsent(before), deleteCopy()]);
    // The page shows the copy of somebody else.
    if (this.me && this.me.id !== user.id) return void Promise.allSettled([forgotten, this.#entering]).then(restart);
    // A new object would render all names again after each token refresh, and request their profiles.
    if (JSON.stringify(user) !== JSON.stringify(this.me)) this.me = user;
    this.wasSignedOut = false;
  }

  /** `isHandled`: another tab has deleted what must not stay. */
  async #signedOut(reason: string, isHandled = false): Promise<void> {
    if (reason === "asked") browser.set(PROVIDER_DEVICE, null);
    const keysKept = isHandled || (await rookery.keysKept());
    // If another user has signed in in this browser, the page reloads with their session.
    if (reason !== "other_user") browser.set(SIGNED_IN, null);
    const known = this.phase === "ready";
    // Nothing on the page may ask the server any more.
    if (known) this.phase = "starting";
    this.started = false;
    const left = this.content?.leave();
    const rooms = this.content?.rooms ?? [];
    // After a session has ended by itself, the same user may come back, and finds what was not sent. But a device that was revoked
    // must keep no text of encrypted rooms, also of those that its copy of the list lacks.
    const hadKeys = this.content?.hasEncryption || browser.text(KEYS) || rooms.some((room) => room.encrypted);
    const keepsUnsent = reason === "ended" && (keysKept || !hadKeys);
    const { user } = account;
    const isPlain = (draft: string) => rooms.some(({ id, encrypted }) => !encrypted && draft.includes(id));
    for (const draft of account.names(DRAFTS)) if (!keepsUnsent && !isPlain(draft)) account.set(draft, null);
    if (keepsUnsent && !isHandled && router.current.page === "room") account.set(INTERRUPTED_AT, location.hash);
    account.leave(reason === "ended");
    await Promise.all([deleteCopy(), left, forgetSubscription(), !keepsUnsent && user && this.#forgetUnsent(user)]);
    if (known && reason === "ended") tab.set(FAREWELL, true);
    if (known) return restart();
    this.areKeysKept = keysKept;
    this.phase = "signed_out";
  }

  /** Called while nobody is signed in, with whether the last session's keys stay. If not, that session was revoked. */
  async keysChecked(areKept: boolean): Promise<void> {
    this.areKeysKept = areKept;
    const user = !areKept && account.forgetLast();
    if (user) await this.#forgetUnsent(user);
  }

  #forgetUnsent(user: Id): Promise<unknown> {
    return Promise.all([rookery.forgetUser(user), deleteDraftFiles()]);
  }
}

/** Loads the page anew, so that it has nothing of the last user. */
function restart(): void {
  // These pages are not about that user, and the next session needs them.
  if (!/^#\/(device|sign-in)\b/.test(location.hash)) location.hash = "";
  location.reload();
}

export const session = new Session();
tab.set(FAREWELL, null);
