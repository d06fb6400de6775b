/** What a signed-in user manages: second factors, linked identities, and the sign-ins of other programs. */
import type { Auth } from "../auth/auth.js";
import { Refusal } from "../protocol/refusal.js";
import { FactorSetup } from "./setup.js";
import { provePasskey } from "./flows.js";
import type { Authorization, DeviceRequest, ProviderCheck, ProviderResponse, SignInMethods } from "./types.js";

/** Whether a request was refused because the user's own password was wrong, or missing without a recent confirmation. */
export const needsConfirmation = (error: unknown): boolean =>
  error instanceof Refusal && error.code === "invalid" && error.fields.some(({ field }) => field === "password");

/**
 * A `password` is the user's own. It can be omitted for 5 minutes after signing in, after `confirmWithPasskey`, and after an
 * authorization with the purpose `confirm`. So try without it, and ask the user if the error `needsConfirmation`.
 */
export class Credentials {
  private readonly auth: Auth;
  private readonly ask: Auth["request"];

  constructor({ auth }: { auth: Auth }) {
    this.auth = auth;
    this.ask = auth.request.bind(auth);
  }

  methods(): Promise<SignInMethods> {
    return this.ask<SignInMethods>("GET", "/v1/me/sign-in");
  }

  /** Refused with `conflict` for an account without a working password. */
  async setUpFactor(password?: string): Promise<FactorSetup> {
    const { setup_token } = await this.ask<{ setup_token: string }>("POST", "/v1/me/second-factor-setups", { password });
    return new FactorSetup({ auth: this.auth }, setup_token);
  }

  /** Removing the last factor deletes the recovery codes, too. It is refused with `conflict` if the account needs a factor. */
  removeTotp(password?: string): Promise<void> {
    return this.ask<void>("DELETE", "/v1/me/totp", { password });
  }

  /** As `removeTotp`. */
  removePasskey(id: string, password?: string): Promise<void> {
    return this.ask<void>("DELETE", `/v1/me/passkeys/${encodeURIComponent(id)}`, { password });
  }

  /** Replaces all recovery codes. */
  async createRecoveryCodes(password?: string): Promise<string[]> {
    return (await this.ask<{ recovery_codes: string[] }>("POST", "/v1/me/recovery-codes", { password })).recovery_codes;
  }

  /**
   * Starts a round trip to a provider, which `complete` ends. After `link`, the account signs in only through its providers, and its
   * other sessions expire. `confirm` replaces the password. `test` is a trial sign-in for administrators, and changes no account.
   */
  authorize(provider: string, purpose: "link" | "confirm" | "test", password?: string): Promise<Authorization> {
    return this.ask<Authorization>("POST", `/v1/me/sso/${encodeURIComponent(provider)}/authorizations`, { purpose, password });
  }

  /** Returns the findings of a `test`. A `link` is refused with `taken` if the identity belongs to another account. */
  async complete({ link_token: _, ...response }: ProviderResponse): Promise<ProviderCheck[]> {
    return (await this.ask<{ checks: ProviderCheck[] }>("POST", "/v1/me/sso/responses", response)).checks;
  }

  /** Refused with `conflict` if the account could not sign in any more. */
  unlink(provider: string, password?: string): Promise<void> {
    return this.ask<void>("DELETE", `/v1/me/identities/${encodeURIComponent(provider)}`, { password });
  }

  /** Replaces the password for 5 minutes on this device, also in `rest.changeEmail` and the administrators' routes. */
  async confirmWithPasskey(): Promise<void> {
    return this.ask<void>("POST", "/v1/me/confirmation", await provePasskey(this.auth));
  }

  /** The request with this `user_code`. Show it to the user before approving it. */
  deviceRequest(code: string): Promise<DeviceRequest> {
    return this.ask<DeviceRequest>("GET", `/v1/device-codes/${encodeURIComponent(code)}`);
  }

  /** Gives the requesting program a session of this user. */
  approveDevice(code: string, password?: string): Promise<void> {
    return this.ask<void>("POST", `/v1/device-codes/${encodeURIComponent(code)}/approval`, { password });
  }

  denyDevice(code: string): Promise<void> {
    return this.ask<void>("DELETE", `/v1/device-codes/${encodeURIComponent(code)}`);
  }
}
