/** A real Keycloak on loopback with one realm, kept in memory, and the requests to its admin API that tests need. */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { PASSWORD } from "./users.js";

const REALM = "company";
const SECRET = "test-secret";
const ADMINISTRATOR = "admin";
/** The mapper "Group Membership", with "Full group path" off. */
const GROUPS_MAPPER = {
  name: "groups",
  protocol: "openid-connect",
  protocolMapper: "oidc-group-membership-mapper",
  config: { "claim.name": "groups", "full.path": "false", "id.token.claim": "true", "userinfo.token.claim": "true" },
};

export class Keycloak {
  #url = "";
  #child: ChildProcess | null = null;
  /** The paths of objects in the admin API, by name. */
  readonly #paths = new Map<string, string>();

  get issuer(): string {
    return `${this.#url}/realms/${REALM}`;
  }

  async start(): Promise<this> {
    const script = fileURLToPath(new URL("../../scripts/keycloak", import.meta.url));
    const [java, folder] = execFileSync(script, { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] })
      .trim()
      .split("\n") as [string, string];
    // With a local cache, Keycloak opens no port for a cluster.
    const options = [
      "--optimized",
      "--cache=local",
      "--http-enabled=true",
      "--http-host=127.0.0.1",
      "--http-port=0",
      "--hostname-strict=false",
    ];
    const env = {
      PATH: process.env["PATH"] ?? "",
      JAVA: java,
      // The optimising compiler only delays such a short run.
      JAVA_OPTS_APPEND: "-XX:TieredStopAtLevel=1",
      KC_BOOTSTRAP_ADMIN_USERNAME: ADMINISTRATOR,
      KC_BOOTSTRAP_ADMIN_PASSWORD: PASSWORD,
    };
    const child = spawn(join(folder, "bin/kc.sh"), ["start", ...options], { env, stdio: ["ignore", "pipe", "inherit"] });
    this.#child = child;
    let output = "";
    this.#url = await new Promise<string>((resolve, reject) => {
      child.stdout.on("data", (chunk: Buffer) => {
        output += chunk.toString();
        const url = /Listening on: (http:\/\/127\.0\.0\.1:\d+)\s/.exec(output)?.[1];
        if (url) resolve(url);
      });
      child.once("error", reject).once("exit", (code) => reject(new Error(`Keycloak exited with ${code}:\n${output}`)));
    });
    await this.#ask("POST", "", { realm: REALM, enabled: true });
    return this;
  }

  /** Registers a server as an operator would, and returns the three settings with which it uses Keycloak under `name`. */
  async addClient(publicUrl: string, name: string): Promise<Record<string, string>> {
    const base = `${publicUrl}/v1/sso/${name}`;
    await this.#create("client", "clients", {
      clientId: "rookery",
      secret: SECRET,
      publicClient: false,
      standardFlowEnabled: true,
      directAccessGrantsEnabled: false,
      frontchannelLogout: false,
      redirectUris: [`${base}/callback`],
      attributes: {
        "pkce.code.challenge.method": "S256",
        "backchannel.logout.url": `${base}/logout`,
        "backchannel.logout.session.required": "true",
      },
      protocolMappers: [GROUPS_MAPPER],
    });
    const section = `ROOKERY__SSO__${name.toUpperCase()}`;
    return { [`${section}__ISSUER`]: this.issuer, [`${section}__CLIENT_ID`]: "rookery", [`${section}__CLIENT_SECRET`]: SECRET };
  }

  /** Runs `action` while the client has other settings. */
  async withClient<T>(changes: { secret?: string; redirectUris?: string[] }, action: () => Promise<T>): Promise<T> {
    const path = this.#path("client");
    const before = (await (await this.#ask("GET", path)).json()) as object;
    await this.#ask("PUT", path, { ...before, ...changes });
    try {
      return await action();
    } finally {
      await this.#ask("PUT", path, before);
    }
  }

  async addGroup(name: string): Promise<void> {
    await this.#create(name, "groups", { name });
  }

  /** Keycloak asks for a missing name or e-mail address at the first sign-in, so the user has both. */
  async addUser(username: string, firstName: string, lastName: string): Promise<void> {
    await this.#create(username, "users", {
      username,
      firstName,
      lastName,
      email: `${username}@example.com`,
      emailVerified: true,
      enabled: true,
      credentials: [{ type: "password", value: PASSWORD }],
    });
  }

  async setMember(user: string, group: string, isMember: boolean): Promise<void> {
    await this.#ask(isMember ? "PUT" : "DELETE", `${this.#path(user)}/groups/${this.#path(group).split("/").at(-1)}`);
  }

  async disable(user: string): Promise<void> {
    await this.#ask("PUT", this.#path(user), { enabled: false });
  }

  /** Ends all sessions of the user, as an administrator does. */
  async signOut(user: string): Promise<void> {
    await this.#ask("POST", `${this.#path(user)}/logout`);
  }

  /** Adds a signing key with a higher priority than the first key. */
  async rotateKeys(): Promise<void> {
    await this.#create("key", "components", {
      name: "next",
      providerId: "rsa-generated",
      providerType: "org.keycloak.keys.KeyProvider",
      config: { priority: ["200"] },
    });
  }

  /** The id of the key that signs ID tokens. */
  async signingKey(): Promise<string> {
    return ((await (await this.#ask("GET", `/${REALM}/keys`)).json()) as { active: { RS256: string } }).active.RS256;
  }

  async stop(): Promise<void> {
    const child = this.#child;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    // The script passes this signal on to Java.
    child.kill("SIGTERM");
    await once(child, "exit");
  }

  #path(name: string): string {
    const path = this.#paths.get(name);
    if (!path) throw new Error(`${name} was not created`);
    return path;
  }

  async #create(name: string, collection: string, body: object): Promise<void> {
    const { headers } = await this.#ask("POST", `/${REALM}/${collection}`, body);
    this.#paths.set(name, headers.get("location")!.split("/admin/realms")[1]!);
  }

  async #ask(method: string, path: string, body?: object): Promise<Response> {
    const headers = { authorization: `Bearer ${await this.#token()}`, "content-type": "application/json" };
    const response = await fetch(`${this.#url}/admin/realms${path}`, { method, headers, ...(body && { body: JSON.stringify(body) }) });
    if (!response.ok) throw new Error(`Keycloak returned ${response.status} for ${method} ${path}: ${await response.text()}`);
    return response;
  }

  /** A new token for each request, because they expire after a minute. */
  async #token(): Promise<string> {
    const body = new URLSearchParams({ grant_type: "password", client_id: "admin-cli", username: ADMINISTRATOR, password: PASSWORD });
    const response = await fetch(`${this.#url}/realms/master/protocol/openid-connect/token`, { method: "POST", body });
    return ((await response.json()) as { access_token: string }).access_token;
  }
}
