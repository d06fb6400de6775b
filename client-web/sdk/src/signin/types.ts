/** The JSON objects of single sign-on, second factors and device codes. */
import type { Id, Millis } from "../protocol/wire.js";

/** The start of a round trip to a provider, valid for 10 minutes. Send the browser to `url`, and keep `secret` until it returns. */
export interface Authorization {
  url: string;
  secret: string;
}

/** The end of that round trip, which leads the browser to `#/sso/PROVIDER?RESPONSE` on the server's page. */
export interface ProviderResponse {
  provider: string;
  /** That of the `Authorization`. */
  secret: string;
  /** The query string, without the question mark. */
  response: string;
  /** The invitation link that the user has opened. If it is valid, they join its rooms. */
  invite?: { room: Id; secret: string } | undefined;
  /** The `linkToken` of a refused sign-in, whose account is then linked. */
  link_token?: string | undefined;
}

/** One finding of an administrator's test of a provider. */
export interface ProviderCheck {
  name: string;
  outcome: "ok" | "warning" | "error";
  /** In English. */
  detail: string;
}

/** A request to sign in a program. Show `user_code` and `verification_uri` to the user, and keep `device_code` secret. */
export interface DeviceCode {
  device_code: string;
  /** Such as `BCDF-GHJK`. */
  user_code: string;
  verification_uri: string;
  /** The same page, with the code filled in. */
  verification_uri_complete: string;
  expires_at: Millis;
  /** The time between two polls. */
  interval_ms: number;
}

/** The same request as the approving user sees it. */
export interface DeviceRequest {
  /** The program has chosen it, so it proves nothing. */
  label: string;
  /** The IP address that the request came from. */
  address: string;
  created_at: Millis;
}

/** A new secret for an authenticator app. */
export interface TotpSecret {
  /** In base32, for typing. */
  secret: string;
  /** An `otpauth://` URI, for a QR code. */
  uri: string;
}

/** The result of adding a second factor. */
export interface AddedFactor {
  /** Comes with the account's first factor. The server never shows them again. */
  recovery_codes?: string[];
  /** For `SignInFlows.withToken`, if the set-up was part of a sign-in. */
  sign_in_token?: string;
}

export interface Passkey {
  id: string;
  name: string;
  created_at: Millis;
  last_used_at?: Millis;
}

/** An account at a provider that is linked to the user's. */
export interface Identity {
  /** Missing if the provider is no longer configured. */
  provider?: string;
  label: string;
  issuer: string;
  /** The user's e-mail address or name at the provider. */
  account?: string;
}

/** The ways in which an account can sign in. */
export interface SignInMethods {
  /** Whether it has a password that works. That of an account with an identity does not, nor do its passkeys. */
  password: boolean;
  identities: Identity[];
  totp: boolean;
  passkeys: Passkey[];
  /** The number of unused codes. */
  recovery_codes: number;
  second_factor_required: boolean;
}
