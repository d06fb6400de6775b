/** The state of `Confirmation.svelte`: how a user proves again that the account is theirs. */
import { needsConfirmation } from "@rookery/sdk/signin";
import { account } from "../lib/storage/account.js";

/** The time of day until which the server needs no password from this device. It only saves a question: the server decides. */
const CONFIRMED_UNTIL = "confirmed-until";
/** A minute less than the server allows, which leaves time to complete a form. */
export const CONFIRMED_MINUTES = { again: 4, byLink: 59 };

export const rememberConfirmation = (minutes: number): void => account.set(CONFIRMED_UNTIL, Date.now() + minutes * 60_000);

/** The user's own password; undefined if something else has confirmed the request. */
export type Password = string | undefined;

export class Proof {
  password = $state("");
  isConfirmed = $state(Number(account.get(CONFIRMED_UNTIL)) > Date.now());
  /** Whether the form shows the question. */
  isAsked = $state(false);
  /** Why the server has refused the last request. */
  refusal = $state<"wrong" | "missing" | null>(null);

  /** `asks`: some routes need no proof in a new session, so their forms ask only after a refusal. */
  constructor(asks: "at once" | "if refused") {
    this.isAsked = asks === "at once";
  }

  /** A passkey or provider has confirmed the user. */
  confirmed(): void {
    rememberConfirmation(CONFIRMED_MINUTES.again);
    [this.isConfirmed, this.password, this.refusal] = [true, "", null];
  }

  /** Returns false if the server wants a proof, which the form then asks for. Throws all other errors of `request`. */
  async run(request: (password: Password) => Promise<unknown>): Promise<boolean> {
    const { password, isAsked } = this;
    this.refusal = null;
    try {
      await request(password || undefined);
      this.password = "";
      return true;
    } catch (error) {
      if (!needsConfirmation(error)) throw error;
      account.set(CONFIRMED_UNTIL, null);
      [this.isConfirmed, this.isAsked] = [false, true];
      if (isAsked) this.refusal = password ? "wrong" : "missing";
      return false;
    }
  }
}
