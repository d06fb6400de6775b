/**
 * An OpenID Connect provider for tests, as a program: the npm package `oidc-provider`, and control requests to
 * `POST {issuer}/control/NAME`, which `provider.ts` describes. It prints its issuer URL, and exits when stdin closes.
 *
 * It listens on loopback without TLS, unless it is started with the arguments `IP_ADDRESS PORT PEM_FILE`. The file has a key and its certificate.
 */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { json, text } from "node:stream/consumers";
import Provider from "oidc-provider";
import { createMemoryAdapter } from "oidc-provider/lib/adapters/memory_adapter.js";

const CLIENT = { client_id: "rookery", client_secret: "test-secret", token_endpoint_auth_method: "client_secret_basic" };
/** Longer than any test. */
const LIFETIME_S = 3600;
/** The library's 2.5 seconds are too short for a debug build on a busy machine. */
const LOGOUT_MS = 30_000;
/** More pages and redirects than a sign-in has. */
const MAX_STEPS = 20;
const COUNTED = { "/jwks": "jwks", "/.well-known/openid-configuration": "discovery", "/token": "token", "/me": "userinfo" };

// The library prints its notices to stdout, which is only for the issuer.
console.info = console.error;
// It also warns, for each configuration, of settings that are only for development.
console.warn = () => {};

const [host = "127.0.0.1", wantedPort = 0, pemFile] = process.argv.slice(2);
const pem = pemFile && readFileSync(pemFile);
// Idle connections stay open: closing them would race with a client's next request.
const server = pem ? createTlsServer({ keepAliveTimeout: 0, key: pem, cert: pem }) : createServer({ keepAliveTimeout: 0 });
await once(server.listen(Number(wantedPort), host), "listening");
const { port } = server.address();
const issuer = `${pem ? "https" : "http"}://${host}:${port}`;
// Browsers share cookies between ports, so each provider needs its own names.
const cookieNames = Object.fromEntries(["session", "interaction", "resume"].map((name) => [name, `${name}_${port}`]));

const keys = [newKey()];
/** A client must have a redirect URI, so there is one that no test uses. */
const redirectUris = new Set([`${issuer}/unused`]);
const client = { logoutUri: undefined, hasRefreshTokens: true, claimsIn: "id_token", hasSid: true };
/** By `sub`: `{ claims, isDisabled, quirks }`. */
const accounts = new Map();
/** By `sub`: the session id of the latest sign-in. */
const latestSids = new Map();
const browsers = new Map();
const stats = { jwks: 0, discovery: 0, token: 0, userinfo: 0 };
let isDown = false;
/** Set to `null` after a change, because a provider's configuration is fixed. */
let configured = null;
/** Keeps sessions and tokens from one configuration to the next. */
const adapter = createMemoryAdapter();

function newKey() {
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    return { ...privateKey.export({ format: "jwk" }), alg: "RS256", use: "sig", kid: randomUUID() };
}

function provider() {
    configured ??= new Provider(issuer, configuration())
        .on("authorization.success", ({ oidc: { session } }) => latestSids.set(session.accountId, session.sidFor(CLIENT.client_id)))
        .on("backchannel.error", (_, error) => console.error(`The back-channel logout failed: ${error.message}`))
        .on("server_error", (_, error) => console.error(error));
    return configured;
}

function configuration() {
    const scoped = { openid: ["sub"], email: ["email", "email_verified"], groups: ["groups"] };
    const others = [...accounts.values()]
        .flatMap(({ claims }) => Object.keys(claims))
        .filter((name) => !Object.values(scoped).flat().includes(name));
    return {
        clients: [
            {
                ...CLIENT,
                redirect_uris: [...redirectUris],
                grant_types: ["authorization_code", ...(client.hasRefreshTokens ? ["refresh_token"] : [])],
                backchannel_logout_uri: client.logoutUri,
                backchannel_logout_session_required: client.hasSid,
            },
        ],
        adapter,
        jwks: { keys },
        claims: { ...scoped, profile: [...new Set(["name", "preferred_username", ...others])] },
        conformIdTokenClaims: client.claimsIn === "userinfo",
        findAccount,
        responseTypes: ["code"],
        pkce: { required: () => true },
        rotateRefreshToken: true,
        cookies: { keys: ["test"], names: cookieNames, long: { sameSite: "lax" } },
        ttl: Object.fromEntries(
            ["AccessToken", "AuthorizationCode", "Grant", "IdToken", "Interaction", "RefreshToken", "Session"].map((kind) => [
                kind,
                LIFETIME_S,
            ]),
        ),
        // The library's dispatcher refuses loopback. The servers of the API tests are called `chat.test` and have no socket, so that is not looked up.
        fetch: (url, options) =>
            fetch(url, {
                ...options,
                dispatcher: undefined,
                signal: new URL(url).hostname === "chat.test" ? AbortSignal.abort() : AbortSignal.timeout(LOGOUT_MS),
            }),
        // The library's own pages load fonts from the internet.
        renderError: (context, { error, error_description }) =>
            void (context.body = page("Error", escaped(`${error}: ${error_description}`))),
        features: {
            devInteractions: { enabled: false },
            backchannelLogout: { enabled: true },
            rpInitiatedLogout: {
                logoutSource: (context, form) =>
                    void (context.body = page(
                        "Sign out",
                        `${form}<button form="op.logoutForm" name="logout" value="yes">Sign out</button>`,
                    )),
                postLogoutSuccessSource: (context) => void (context.body = page("Signed out", "")),
            },
        },
    };
}

function findAccount(context, sub, token) {
    const account = accounts.get(sub);
    // The library fails if a browser's session has no account, so only tokens are refused.
    if (!account || (token && account.isDisabled)) return undefined;
    const { renewal, userinfo } = account.quirks ?? {};
    if (token?.kind === "RefreshToken" && renewal) {
        if (renewal.retry_after_s) context.set("retry-after", renewal.retry_after_s);
        throw Object.assign(new Error(renewal.error), { statusCode: renewal.status, expose: true });
    }
    if (token?.kind === "AccessToken" && userinfo === "down")
        throw Object.assign(new Error("temporarily_unavailable"), { statusCode: 503, expose: true });
    if (token?.kind === "AccessToken" && userinfo) return userinfo === "empty" ? { accountId: sub, claims: () => ({ sub }) } : undefined;
    return { accountId: sub, claims: () => ({ ...account.claims, sub }) };
}

const escaped = (words) => words.replace(/[&<]/g, (character) => `&#${character.charCodeAt(0)};`);
const page = (title, body) =>
    `<!doctype html><html lang="en"><meta charset="utf-8"><title>${title}</title><link rel="icon" href="data:,"><h1>${title}</h1>${body}</html>`;
const LOGIN_PAGE = page(
    "Test provider",
    `<form method="post"><label>User <input name="user" autofocus></label>
  <button>Sign in</button> <button name="cancel" value="yes">Cancel</button></form>`,
);

/** Shows the login page or accepts its form. Consent is given without a page. */
async function interact(request, response) {
    const interaction = await provider().interactionDetails(request, response);
    const finish = (result) => provider().interactionFinished(request, response, result);
    if (interaction.prompt.name === "consent") return finish({ consent: { grantId: await grant(interaction) } });
    if (request.method === "GET") return void response.writeHead(200, { "content-type": "text/html" }).end(LOGIN_PAGE);
    const form = new URLSearchParams(await text(request));
    const account = accounts.get(form.get("user"));
    if (form.has("cancel")) return finish({ error: "access_denied", error_description: "The user cancelled." });
    if (!account || account.isDisabled) return finish({ error: "access_denied", error_description: "The account is unknown or disabled." });
    return finish({ login: { accountId: form.get("user"), ts: account.quirks?.auth_time } });
}

async function grant({ grantId, session, params }) {
    const { Grant } = provider();
    const granted = (await Grant.find(grantId)) ?? new Grant({ accountId: session.accountId, clientId: params.client_id });
    granted.addOIDCScope(params.scope);
    return granted.save();
}

/** Keeps cookies, follows redirects and submits the provider's forms. It never leaves the provider. */
class Browser {
    #cookies = new Map();

    /** The URL at which the visit ends: outside the provider, or of a page without a form. */
    async visit(start, user) {
        let [url, form] = [new URL(start), undefined];
        for (let step = 0; step < MAX_STEPS; step++) {
            if (url.origin !== issuer) return url;
            const { location, html } = await this.#load(url, form);
            const xsrf = /name="xsrf" value="([^"]+)"/.exec(html)?.[1];
            if (location) [url, form] = [new URL(location, url), undefined];
            else if (xsrf) [url, form] = [new URL("/session/end/confirm", issuer), { xsrf, logout: "yes" }];
            else if (html === LOGIN_PAGE) form = { user };
            else return url;
        }
        throw new Error(`too many redirects from ${start}`);
    }

    async sid() {
        const session = await provider().Session.find(this.#cookies.get(cookieNames.session));
        return session?.sidFor(CLIENT.client_id);
    }

    async #load(url, form) {
        const headers = { accept: "text/html", cookie: [...this.#cookies].map((pair) => pair.join("=")).join("; ") };
        const response = await fetch(url, {
            headers,
            redirect: "manual",
            ...(form && { method: "POST", body: new URLSearchParams(form) }),
        });
        for (const cookie of response.headers.getSetCookie()) this.#cookies.set(.../^([^=]+)=([^;]*)/.exec(cookie).slice(1));
        const html = await response.text();
        if (response.status >= 400) throw new Error(`${url.pathname} returned ${response.status}: ${html}`);
        return { location: response.headers.get("location"), html };
    }
}

function known(map, name) {
    if (!map.has(name)) throw new Error(`${name} is unknown`);
    return map.get(name);
}

const controls = {
    client({ public_url, name, refresh_tokens = true, claims_in = "id_token", sid = true }) {
        const base = `${public_url.replace(/\/$/, "")}/v1/sso/${name}`;
        redirectUris.add(`${base}/callback`);
        Object.assign(client, { logoutUri: `${base}/logout`, hasRefreshTokens: refresh_tokens, claimsIn: claims_in, hasSid: sid });
        configured = null;
    },
    account({ sub, claims = {} }) {
        accounts.set(sub, { claims, isDisabled: false });
        configured = null;
    },
    disable({ sub }) {
        known(accounts, sub).isDisabled = true;
    },
    /** Replaces a user's quirks: `renewal: { status, error, retry_after_s }`, `userinfo: "empty" | "refused" | "down"`, and a fixed `auth_time`. */
    quirks({ sub, ...quirks }) {
        known(accounts, sub).quirks = quirks;
    },
    async authorize({ url, sub, browser }) {
        if (new URL(url).origin !== issuer) throw new Error(`${url} does not belong to ${issuer}`);
        const visitor = browsers.get(browser) ?? new Browser();
        if (browser) browsers.set(browser, visitor);
        return { response: (await visitor.visit(url, sub)).search.slice(1) };
    },
    async logout({ sub, sid, only_sid, browser }) {
        const { IdToken, Client } = provider();
        const token = new IdToken({}, { client: await Client.find(CLIENT.client_id) });
        token.set("jti", randomUUID());
        token.set("events", { "http://schemas.openid.net/event/backchannel-logout": {} });
        if (!only_sid) token.set("sub", sub);
        if (sid || only_sid) token.set("sid", browser ? await known(browsers, browser).sid() : known(latestSids, sub));
        return { logout_token: await token.issue({ use: "logout" }) };
    },
    async "end-session"({ browser }) {
        await known(browsers, browser).visit(`${issuer}/session/end`);
    },
    "rotate-keys"() {
        keys.unshift(newKey());
        configured = null;
    },
    down({ is_down }) {
        isDown = is_down;
    },
    stats: () => stats,
};

async function route(request, response) {
    const { pathname } = new URL(request.url, issuer);
    const control = /^\/control\/(.+)/.exec(pathname)?.[1];
    if (control) {
        const result = await controls[control](await json(request));
        return void response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(result ?? {}));
    }
    if (COUNTED[pathname]) stats[COUNTED[pathname]]++;
    if (isDown) return void response.writeHead(503).end("The provider is down.");
    return pathname.startsWith("/interaction/") ? interact(request, response) : provider().callback()(request, response);
}

server.on("request", (request, response) =>
    route(request, response).catch((error) => {
        response
            .writeHead(500, { "content-type": "application/json" })
            .end(JSON.stringify({ error: error.error_description ?? error.message }));
    }),
);
process.stdin.on("end", () => process.exit()).resume();
console.log(issuer);
