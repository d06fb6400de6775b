/** Adds a second factor to an account. */
import type { Auth } from "../auth/auth.js";
import { createPasskey } from "./passkeys.js";
import type { AddedFactor, TotpSecret } from "./types.js";

/**
 * Adds one factor, within 15 minutes; after that, requests are refused with `not_found`. A signed-in user gets this object from
 * `Credentials.setUpFactor`. During a sign-in, `token` is the `setup_token` in the refusal's `secondFactor`.
 */
export class FactorSetup {
  private readonly ask: Auth["askAnonymously"];

  constructor(
    { auth }: { auth: Auth },
    private readonly token: string,
  ) {
    this.ask = auth.askAnonymously.bind(auth);
  }

  /** The secret has no effect until `addTotp`. */
  createTotpSecret(): Promise<TotpSecret> {
    return this.ask<TotpSecret>("POST", "/v1/second-factor/totp", { setup_token: this.token });
  }

  /** `code`: what the authenticator app shows for the secret. */
  addTotp(code: string): Promise<AddedFactor> {
    return this.ask<AddedFactor>("PUT", "/v1/second-factor/totp", { setup_token: this.token, code });
  }

  /** Needs a page that `canUsePasskeys`. Rejects with the browser's `DOMException` if the user cancels. */
  async addPasskey(name?: string): Promise<AddedFactor> {
    const { options } = await this.ask<{ options: unknown }>("POST", "/v1/second-factor/passkey", { setup_token: this.token });
    const credential = await createPasskey(options);
    return this.ask<AddedFactor>("PUT", "/v1/second-factor/passkey", { setup_token: this.token, credential, ...(name && { name }) });
  }
}
