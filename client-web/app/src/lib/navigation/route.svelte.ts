/** The current page, from the hash of the address. */
import type { Id, Seq } from "@rookery/sdk";
import { isEmbedded } from "../page/host.js";

/** The page behind a link in a mail. */
export interface MailLinkRoute {
  page: "confirm-email" | "reset-password" | "end-digest";
  secret: string;
}

/** The page to which a provider sends the user back. `response`: its query string. */
export interface ProviderRoute {
  page: "sso";
  provider: string;
  response: string;
}

export const ADMIN_SECTIONS = [
  "people",
  "groups",
  "invitations",
  "reports",
  "rooms",
  "emoji",
  "settings",
  "sso",
  "health",
  "activity",
  "integrations",
  "backends",
] as const;
export type AdminSection = (typeof ADMIN_SECTIONS)[number];

/** The page for administrators. Without a section, the page chooses one. `id`: a user or room in that section. */
export interface AdminRoute {
  page: "admin";
  section?: AdminSection;
  id?: Id;
}

/** A room. `thread`: the first message of the thread that is open beside it. `seq`: a message to show, in that thread if there is one. */
export interface RoomRoute {
  page: "room";
  room: Id;
  thread?: Seq;
  seq?: Seq;
}

/** The lists that stay beside a conversation: see `views/views.svelte.ts`. */
export const VIEWS = ["inbox", "threads", "later", "drafts"] as const;
export type View = (typeof VIEWS)[number];

export type Route =
  | AdminRoute
  | MailLinkRoute
  | ProviderRoute
  | { page: "sign-in"; token: string }
  /** Takes over an imported account. */
  | { page: "claim"; token: string }
  /** Approves the sign-in of another device. */
  | { page: "device"; code?: string }
  | { page: "rooms" }
  /** A view without a conversation. */
  | { page: "view"; view: View }
  /** With the token of the setup link until the administrator's account exists. */
  | { page: "setup"; token?: string }
  | RoomRoute
  | { page: "invite"; room: Id; secret: string };

const ID = /^[0-9a-f]{32}$/;
const SEQ = /^[1-9]\d{0,15}$/;
/** Stands for the room in an invitation to the server itself. */
const SERVER = "0".repeat(32);

/** The route of a hash; anything unknown is the list of rooms. */
export function parseRoute(hash: string): Route {
  const [, provider, response = ""] = /^#\/sso\/(\w+)(?:\?(.*))?$/.exec(hash) ?? [];
  if (provider) return { page: "sso", provider, response };
  const [page, room, rest, ...more] = hash.replace(/^#\/?/, "").split("/");
  if (page === "room" && room && ID.test(room)) return rest === "thread" ? roomRoute(room, more[1], more[0]) : roomRoute(room, rest);
  if (page === "invite" && room && ID.test(room) && rest) return { page, room, secret: decoded(rest) };
  if ((page === "confirm-email" || page === "reset-password" || page === "end-digest") && room) return { page, secret: decoded(room) };
  if (page === "setup") return room ? { page, token: decoded(room) } : { page };
  if ((page === "sign-in" || page === "claim") && room) return { page, token: decoded(room) };
  if (page === "device") return room ? { page, code: decoded(room) } : { page };
  if (page === "admin") return adminRoute(room, rest);
  const view = VIEWS.find((one) => one === (page === "saved" ? "later" : page));
  return view ? { page: "view", view } : { page: "rooms" };
}

function roomRoute(room: Id, seq = "", thread = ""): RoomRoute {
  return { page: "room", room, ...(SEQ.test(thread) && { thread: Number(thread) }), ...(SEQ.test(seq) && { seq: Number(seq) }) };
}

function adminRoute(name: string | undefined, id = ""): AdminRoute {
  const section = ADMIN_SECTIONS.find((one) => one === name);
  return { page: "admin", ...(section && { section }), ...(section && ID.test(id) && { id }) };
}

export const isMailLink = (route: Route): route is MailLinkRoute => "secret" in route && route.page !== "invite";

/** Half an escape sequence stays as it is: the server refuses such a secret. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Whether an invitation is for the server itself: it leads to no room. */
export const isForServer = (room: Id): boolean => room === SERVER;

/** The address of a room, or of a message in it. */
export const roomHref = (room: Id, seq?: Seq): string => (seq === undefined ? `#/room/${room}` : `#/room/${room}/${seq}`);

/** The address of the thread that begins with the message `root`, or of a reply in it. */
export const threadHref = (room: Id, root: Seq, reply?: Seq): string => [roomHref(room), "thread", root, reply].filter(Boolean).join("/");

export const viewHref = (view: View): string => `#/${view}`;

/** The address of the page for administrators, of one of its sections, or of a user or room there. */
export const adminHref = (section?: AdminSection, id?: Id): string => ["#/admin", section, id].filter(Boolean).join("/");

class Router {
  current = $state.raw<Route>(parseRoute(location.hash));
  /** The hash that `current` is from. */
  #hash = location.hash;
  /** The browser goes back a moment after it was told to, and would leave a page that was opened meanwhile. */
  #isGoingBack = false;
  #postponed: string | null = null;

  constructor() {
    addEventListener("hashchange", () => this.#read());
    addEventListener("popstate", () => {
      const hash = this.#postponed;
      [this.#isGoingBack, this.#postponed] = [false, null];
      // Later: another listener may go back once more.
      if (hash !== null) setTimeout(() => this.go(hash));
    });
  }

  #read(): void {
    this.#hash = location.hash;
    this.current = parseRoute(this.#hash);
  }

  go(hash: string): void {
    if (this.#isGoingBack) this.#postponed = hash;
    else if (location.hash === hash) this.#again();
    // What is open on top has an entry of its own, which the page takes.
    else if (this.recall("layer") !== undefined) this.replace(hash);
    else location.hash = hash;
  }

  /** No event follows a link to the same address. One to a message shows it again, wherever the user has scrolled since. */
  #again(): void {
    if (this.current.page === "room" && this.current.seq) history.replaceState({ layer: this.recall("layer") }, "");
    this.#read();
  }

  get isGoingBack(): boolean {
    return this.#isGoingBack;
  }

  /** Leaves the entry of the history of something that was open on top. */
  back(): void {
    this.#isGoingBack = true;
    history.back();
  }

  /** Takes the place of the current page in the history. */
  replace(hash: string): void {
    history.replaceState(null, "", hash);
    this.#read();
  }

  /** What was remembered for this entry of the history. */
  recall<T>(name: string): T | undefined {
    return (history.state as Record<string, T> | null)?.[name];
  }

  /** Remembers something for the current entry of the history: it is there again after a reload, and after Back. */
  remember(name: string, value: unknown): void {
    // The address has changed, and the event is on its way: this belongs to the page before.
    if (location.hash !== this.#hash) return;
    history.replaceState({ ...(history.state as object | null), [name]: value }, "");
  }
}

/** The element's router, which has no history. It shows one room, and its route only says which message to scroll to. */
class MemoryRouter implements Pick<Router, keyof Router> {
  readonly isGoingBack = false;
  current = $state.raw<Route>({ page: "rooms" });
  go = (hash: string): void => void (this.current = parseRoute(hash));
  replace = this.go;
  back = (): void => {};
  recall = (): undefined => undefined;
  remember = (): void => {};
}

export const router: Pick<Router, keyof Router> = isEmbedded ? new MemoryRouter() : new Router();
