/** The ways to get a session other than a password alone. */
import type { Auth } from "../auth/auth.js";
import type { LiveSession, Session } from "../auth/authtypes.js";
import { Refusal } from "../protocol/refusal.js";
import { signWithPasskey, type PasskeyResponse } from "./passkeys.js";
import { PENDING, poll } from "./polling.js";
import type { Authorization, DeviceCode, ProviderResponse } from "./types.js";

/** Asks for a challenge, and lets the user's passkey sign it. */
export async function provePasskey(auth: Auth): Promise<{ challenge: string; credential: PasskeyResponse }> {
  const ask = auth.askAnonymously.bind(auth);
  const { challenge, options } = await ask<{ challenge: string; options: unknown }>("POST", "/v1/passkey-challenges");
  return { challenge, credential: await signWithPasskey(options) };
}

/** Each method that returns a session signs the client in, as `rookery.signIn` does. Call `rookery.start()` after it. */
export class SignInFlows {
  private readonly auth: Auth;
  private readonly ask: Auth["askAnonymously"];

  constructor({ auth }: { auth: Auth }) {
    this.auth = auth;
    this.ask = auth.askAnonymously.bind(auth);
  }

  /** For a `signIn` that was refused with `secondFactor`. `code`: from the authenticator app, or a recovery code. */
  withCode(name: string, password: string, code: string): Promise<LiveSession> {
    return this.auth.signInWith((device, device_proof) =>
      this.ask<Session>("POST", "/v1/sessions", { name, password, code, device_proof, ...device }),
    );
  }

  /** Needs neither name nor password, but a page that `canUsePasskeys`. Rejects with the browser's `DOMException` if the user cancels. */
  async withPasskey(): Promise<LiveSession> {
    const proof = await provePasskey(this.auth);
    return this.auth.signInWith((device) => this.ask<Session>("POST", "/v1/sessions/passkey", { ...proof, ...device }));
  }

  /** Starts a sign-in at a provider. `withProvider` completes it. */
  authorize(provider: string): Promise<Authorization> {
    return this.ask<Authorization>("POST", `/v1/sso/${encodeURIComponent(provider)}/authorizations`);
  }

  /** As `authorize`, but asks the provider not to accept the session that the browser has there. Use it after a sign-out. */
  reauthenticate(provider: string): Promise<Authorization> {
    return this.ask<Authorization>("POST", `/v1/sso/${encodeURIComponent(provider)}/authorizations`, { reauthenticate: true });
  }

  /** The first sign-in creates the account. Refused with `forbidden` if the user has cancelled or is not admitted, or with a `nextStep`. */
  withProvider(response: ProviderResponse): Promise<LiveSession> {
    return this.auth.signInWith((device) => this.ask<Session>("POST", "/v1/sessions/sso", { ...response, ...device }));
  }

  /** `token`: a `sign_in_token`, or the last part of a link from `rookery admin sign-in-link`. It works once. */
  withToken(token: string): Promise<LiveSession> {
    return this.auth.signInWith((device) => this.ask<Session>("POST", "/v1/sessions/token", { token, ...device }));
  }

  /** Starts a sign-in that the user approves in a browser. `withDeviceCode` completes it. */
  requestDeviceCode(): Promise<DeviceCode> {
    return this.ask<DeviceCode>("POST", "/v1/device-codes", this.auth.device);
  }

  /**
   * Waits until the user has approved the code, also through temporary failures of the network or server. Refused with `not_found` if
   * the code was denied or has expired. Rejects with the reason of `signal` when that is aborted.
   */
  withDeviceCode({ device_code, interval_ms }: DeviceCode, signal?: AbortSignal): Promise<LiveSession> {
    const read = async (response: Response, standard: (response: Response) => Promise<Session>) => {
      if (response.status === PENDING) throw new Refusal("other", "the code is not approved yet", PENDING);
      return standard(response);
    };
    const options = { read, ...(signal && { interrupt: signal }) };
    return this.auth.signInWith((device) =>
      poll(() => this.ask<Session>("POST", "/v1/sessions/device", { device_code, ...device }, options), interval_ms, signal),
    );
  }
}
