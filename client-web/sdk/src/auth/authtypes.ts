/** The types of sessions and accounts, which `auth.ts` works with. */
import type { Refusal } from "../protocol/refusal.js";
import type { OwnProfile, ServerInfo } from "../rest/resources.js";
import type { TokenSource } from "./tokens.js";
import type { Id, Millis } from "../protocol/wire.js";

/** The server's answer to a sign-in. */
export interface Session {
  user: OwnProfile;
  /** Empty with the token of a bot. */
  device: Id;
  access_token: string;
  expires_at: Millis;
  /** Missing where it is in a cookie. */
  refresh_token?: string;
  /**
   * Proves at the next sign-in that this device was signed in before, so that wrong passwords of others don't delay it.
   * Missing where it is in a cookie.
   */
  device_proof?: string;
  /** Missing in the session of a bot. */
  server?: ServerInfo;
}

/** A session, with the times of day at which its access token has to be refreshed and expires, by the local clock. */
export interface LiveSession extends Session {
  renewAt: number;
  endsAt: number;
}

export type SignedOutReason = "asked" | "ended" | "other_user";

export interface AuthEvents {
  /** A new session, or the same with a new access token. */
  session: LiveSession;
  signed_out: { reason: SignedOutReason };
  /** A `TokenSource` has failed, or its token could not be exchanged. */
  refresh_failed: Refusal;
}

/** A new account. */
export interface Registration {
  name: string;
  password: string;
  email?: string;
  full_name?: string;
  /** The name that others see. Default: `name`. */
  display_name?: string;
  /** An invitation link, if the server needs one. The new user also joins the rooms of the link. */
  invite?: { room: Id; secret: string };
  /** The last part of the server's setup link. It makes the new user the administrator. */
  setup_token?: string;
  /** Joins the rooms that the administrators have chosen for newcomers. */
  join_default_rooms?: boolean;
}

/** An invitation link with which an account can be created. */
export interface CheckedInvite {
  expires_at: Millis;
  /** The display name of its creator. */
  invited_by?: string;
  /** The e-mail address that it was sent to, which the account gets. */
  email?: string;
  /** The account will be a guest. */
  guest?: boolean;
}

/** Who may create an account: everybody, people with an invitation link, or nobody. */
export type RegistrationPolicy = "open" | "invited" | "closed";

/** An OpenID Connect provider that users can sign in with. */
export interface Provider {
  name: string;
  /** For its button. */
  label: string;
}

/** The ways to sign in that a server offers. `@rookery/sdk/signin` implements them. */
export interface SignInOptions {
  /** If false, passkeys, registration and password resets are off, too. */
  passwords: boolean;
  /** The only origin whose pages can use passkeys. */
  passkey_origin?: string;
  providers: Provider[];
  /** Everybody but guests has to sign in through a provider. */
  require_sso?: boolean;
  /** The URL to which providers send the browser back, so a sign-in has to begin there. */
  return_url?: string;
}

/** What the server offers to people without a session. */
export interface AccountOptions {
  registration: RegistrationPolicy;
  /** Whether the server sends mail, so that people can reset a forgotten password. */
  mail: boolean;
  server: ServerInfo;
  sign_in: SignInOptions;
}

export interface AuthOptions {
  /** Address of the server without a slash at the end; empty for the origin of the page. */
  server: string;
  /** Name of the client. With `web`, the server keeps the refresh token in a cookie where that is possible. */
  client: string;
  deviceLabel?: string;
  /** Without a cookie: the refresh token of an earlier page or process. */
  refreshToken?: string | undefined;
  /** Without a cookie: the `device_proof` of an earlier session. */
  deviceProof?: string | undefined;
  /** Instead of a sign-in: the token of a bot, or the source of a user's tokens. */
  token?: string | TokenSource | undefined;
  /** Earlier sessions whose encryption keys are stored here. */
  resumable?(): Promise<Id[]> | undefined;
  /** A sign-in as another user does not end the previous user's session. */
  keepPreviousUser?: boolean;
  /** Deletes what is stored for a session that another user's sign-in ends. `revoked` is the request to the server. */
  dismiss?(session: Session, revoked: Promise<void>): Promise<void>;
}

/** What every sign-in tells the server about the device. */
export interface DeviceFields {
  client: string;
  device_label?: string;
  /** Expired sessions whose encryption keys are stored here. The server continues one of them if it can. */
  resume?: Id[];
}

/** How a request differs from the others. */
export interface RequestOptions<T> {
  headers?: Record<string, string>;
  /** The request neither sends nor changes cookies. */
  omitsCookies?: boolean;
  /** Longest wait for the answer. */
  ms?: number;
  interrupt?: AbortSignal;
  /** Reads the answer. Default: `standard`, which returns its JSON or throws its error. */
  read?(response: Response, standard: (response: Response) => Promise<T>): Promise<T>;
}
