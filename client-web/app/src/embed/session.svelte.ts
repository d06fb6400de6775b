/** Signs in the element's user, and knows what is in the way. */
import type { LiveSession } from "@rookery/sdk";
import { awayWhenHidden, followVisibility } from "../../../sdk/src/push/away.js";
import { account } from "../lib/storage/account.js";
import { chat } from "../lib/chat.svelte.js";
import { host } from "../lib/page/host.js";
import { server } from "../lib/page/place.js";
import { previews } from "../lib/files/previews.svelte.js";
import { viewer } from "../lib/files/viewer.svelte.js";
import { blocked } from "../blocks/blocked.svelte.js";
import type { Owner, Problem } from "./contract.js";
import { problemOf } from "./problems.js";

/** An element that is removed stays connected for at most this long, to send what the user has just written. */
const LINGER_MS = 5_000;
const { rookery } = chat;

class Session {
  /** Why there is no connection, if that is known. */
  problem = $state.raw<Problem | null>(null);
  #owner: Owner | null = null;
  /** The user whose data is in memory is gone. */
  #isSpent = false;
  /** Set from the request for a token to the end of its exchange. The next element must not get the session that results from it. */
  #exchange: { ondone?: () => void } | null = null;

  constructor() {
    previews.begin(rookery);
    viewer.begin();
    blocked.preload();
    followVisibility(awayWhenHidden(rookery));
    rookery.on("session", (session) => {
      this.#signedIn(session);
      this.#exchanged();
    });
    rookery.auth.on("refresh_failed", (error) => {
      this.#fail(problemOf(error));
      this.#exchanged();
    });
    rookery.on("signed_out", () => {
      account.leave(false);
      this.#spend();
    });
    rookery.on("state", ({ state }) => {
      if (state === "ready") this.#connected();
      else if (state === "waiting" && !chat.started && !this.problem)
        this.#fail({ code: "unreachable", message: `${server} cannot be reached` });
    });
  }

  open(owner: Owner): void {
    [this.#owner, this.problem] = [owner, null];
    host.token = () => {
      this.#exchange ??= {};
      return owner.token();
    };
    rookery.start().catch((error: unknown) => {
      if (this.#owner === owner && !this.problem) this.#fail(problemOf(error));
    });
  }

  /** What can't be sent in time stays in the browser until the user's next visit. */
  close(onfree: () => void): void {
    const free = () => this.#isSpent || onfree();
    const finish = () => {
      rookery.close();
      chat.started = false;
      if (this.#exchange) this.#exchange.ondone = free;
      else free();
    };
    this.#owner = null;
    viewer.close();
    const isSending = chat.started && [...chat.pending.values()].some((pending) => pending.length);
    if (isSending) void Promise.race([rookery.settled(), new Promise((resolve) => setTimeout(resolve, LINGER_MS))]).then(finish, finish);
    else finish();
  }

  #signedIn({ user, server }: LiveSession): void {
    if (this.#isSpent || (chat.me && chat.me.id !== user.id)) return this.#spend();
    account.enter(user.id, false);
    if (JSON.stringify(user) !== JSON.stringify(chat.me)) chat.me = user;
    chat.server = server ?? {};
    this.problem = null;
  }

  #exchanged(): void {
    this.#exchange?.ondone?.();
    this.#exchange = null;
  }

  #connected(): void {
    if (this.#isSpent) return;
    [chat.started, this.problem] = [true, null];
    [chat.rooms, chat.hasMoreRooms, chat.roomTotals] = [rookery.rooms, rookery.hasMoreRooms, rookery.roomTotals];
    this.#owner?.signedIn();
  }

  #spend(): void {
    [this.#isSpent, chat.started] = [true, false];
    this.#owner?.restart();
  }

  #fail(problem: Problem): void {
    if (problem.message === this.problem?.message) return;
    this.problem = problem;
    this.#owner?.emit("rookery-error", problem);
  }
}

export const session = new Session();
