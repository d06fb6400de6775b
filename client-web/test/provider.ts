/** Starts the OpenID Connect provider of `provider.mjs`, and sends its control requests. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

export interface Claims {
  email?: string;
  email_verified?: boolean | string;
  name?: string;
  preferred_username?: string;
  groups?: string[];
  /** Other claims belong to the scope `profile`. */
  [name: string]: unknown;
}

export interface ClientOptions {
  /** Whether the scope `offline_access` yields a refresh token, which rotates at each use. Default: true. */
  refresh_tokens?: boolean;
  /** With `id_token`, the default, the userinfo endpoint returns the claims, too. */
  claims_in?: "id_token" | "userinfo";
  /** Whether ID tokens and the logout tokens of `endSession` name the session. Default: true. */
  sid?: boolean;
}

export interface LogoutOptions {
  /** Adds the session id to the subject. */
  sid?: boolean;
  /** Names the session id instead of the subject. */
  only_sid?: boolean;
  /** Whose session that is. Default: the session of the user's latest sign-in. */
  browser?: string;
}

/** Real browsers get a login page with the field "User", for the `sub`, and the buttons "Sign in" and "Cancel". */
export class Provider {
  issuer = "";
  #child: ChildProcess | null = null;

  async start(): Promise<this> {
    const child = spawn(process.execPath, [fileURLToPath(new URL("provider.mjs", import.meta.url))], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    this.#child = child;
    this.issuer = await new Promise<string>((resolve, reject) => {
      createInterface(child.stdout).once("line", resolve);
      child.once("error", reject).once("exit", (code) => reject(new Error(`the provider exited with ${code}`)));
    });
    return this;
  }

  /** The settings of a server that uses this provider under `name`. */
  settings(name: string): Record<string, string> {
    const section = `ROOKERY__SSO__${name.toUpperCase()}`;
    return { [`${section}__ISSUER`]: this.issuer, [`${section}__CLIENT_ID`]: "rookery", [`${section}__CLIENT_SECRET`]: "test-secret" };
  }

  /** Registers a server before its first sign-in. Earlier redirect URIs stay valid; the logout URI and the options are replaced. */
  async client(publicUrl: string, name: string, options: ClientOptions = {}): Promise<void> {
    await this.#control("client", { public_url: publicUrl, name, ...options });
  }

  /** Creates or replaces an account, and enables it. */
  async account(sub: string, claims: Claims): Promise<void> {
    await this.#control("account", { sub, claims });
  }

  /** Refuses the account's sign-ins, refresh tokens and userinfo requests. */
  async disable(sub: string): Promise<void> {
    await this.#control("disable", { sub });
  }

  /**
   * Visits `url` as a browser would, and returns the query string for the callback. `sub` signs in if the login page appears.
   * A named `browser` keeps its cookies; if another user signs in there, the provider first ends the previous user's session.
   */
  async authorize(url: string, sub: string, browser?: string): Promise<string> {
    return (await this.#control<{ response: string }>("authorize", { url, sub, browser })).response;
  }

  /** Returns a logout token without sending it. */
  async logoutToken(sub: string, options: LogoutOptions = {}): Promise<string> {
    return (await this.#control<{ logout_token: string }>("logout", { sub, ...options })).logout_token;
  }

  /** Ends the session of a named browser, and waits for the server's response to the back-channel logout. */
  async endSession(browser: string): Promise<void> {
    await this.#control("end-session", { browser });
  }

  /** Signs with a new key from now on. The earlier keys stay published. */
  async rotateKeys(): Promise<void> {
    await this.#control("rotate-keys", {});
  }

  /** While the provider is down, it returns 503 to all but control requests. */
  async down(isDown: boolean): Promise<void> {
    await this.#control("down", { is_down: isDown });
  }

  /** The numbers of requests so far, including those while it was down. */
  stats(): Promise<Record<"jwks" | "discovery" | "token" | "userinfo", number>> {
    return this.#control("stats", {});
  }

  async stop(): Promise<void> {
    const child = this.#child;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    child.stdin!.end();
    await once(child, "exit");
  }

  async #control<T>(name: string, body: object): Promise<T> {
    const response = await fetch(`${this.issuer}/control/${name}`, { method: "POST", body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`the control request ${name} failed: ${await response.text()}`);
    return (await response.json()) as T;
  }
}
