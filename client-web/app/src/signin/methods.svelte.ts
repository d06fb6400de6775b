/** How the signed-in user can sign in. */
import type { SignInOptions } from "@rookery/sdk";
import { canUsePasskeys, Credentials, type SignInMethods } from "@rookery/sdk/signin";
import { chat } from "../lib/chat.svelte.js";

/** A user with this many recovery codes or fewer is asked to create new ones. */
export const FEW_CODES = 3;

export const credentials = new Credentials(chat.rookery);

class Own {
  /** Null until the server has answered. */
  methods = $state.raw<SignInMethods | null>(null);
  /** What the server offers. */
  offered = $state.raw<SignInOptions>();
  /** The first `load` has ended, perhaps without a result. */
  isLoaded = $state(false);
  /** Without an answer, the password is offered: the server decides anyway. */
  readonly hasPassword = $derived(this.isLoaded && (this.methods?.password ?? true));
  readonly canUsePasskeys = $derived(canUsePasskeys(this.offered));
  #loading: Promise<void> | undefined;

  /** Components that appear together share one request. After a failure, the last answer stays. */
  load(): Promise<void> {
    return (this.#loading ??= this.reload()
      .catch(() => {})
      .finally(() => ([this.#loading, this.isLoaded] = [undefined, true])));
  }

  async reload(): Promise<void> {
    this.offered ??= (await chat.rookery.auth.accountOptions()).sign_in;
    this.methods = await credentials.methods();
  }
}

export const own = new Own();
