/** Creating accounts and signing in again, against answers that the test decides. */
import { beforeEach, describe, expect, test } from "vitest";
import { Rookery } from "@rookery/sdk";
import { World } from "./fake.js";

let world: World;
let asked: { path: string; body: Record<string, unknown> }[];

beforeEach(() => {
  world = new World();
  asked = [];
});

/** A client whose requests are recorded. `answer` replaces the answers of the fake server. */
function client(
  answer: (path: string) => Response | Promise<Response> | undefined = () => undefined,
  options: { deviceProof?: string } = {},
): Rookery {
  const platform = world.platform();
  const fetch = platform.fetch!;
  platform.fetch = async (url, init) => {
    const path = new URL(url as string).pathname;
    asked.push({ path, body: JSON.parse(String(init?.body ?? "{}")) as Record<string, unknown> });
    return answer(path) ?? fetch(url, init);
  };
  return new Rookery({ server: "http://test", client: "sdk", platform, ...options });
}

describe("accounts", () => {
  test("a client learns who may create an account", async () => {
    const closed = client((path) => (path === "/v1/registration" ? new Response('{"registration":"closed"}') : undefined));
    expect(await closed.registration()).toBe("closed");
    const broken = client(() => new Response("{}", { status: 503 }));
    await expect(broken.registration()).rejects.toMatchObject({ status: 503 });
  });

  test("a client learns whether the server sends mail, and asks for a new password without a session", async () => {
    const rookery = client((path) =>
      path === "/v1/registration" ? new Response('{"registration":"closed","mail":true}') : new Response(null, { status: 204 }),
    );
    expect(await rookery.auth.accountOptions()).toEqual({ registration: "closed", mail: true });
    await rookery.auth.requestPasswordReset("ann");
    await rookery.auth.resetPassword("secret", "a long password");
    expect(asked.slice(-2)).toEqual([
      { path: "/v1/password-reset", body: { name: "ann" } },
      { path: "/v1/password-reset", body: { token: "secret", new_password: "a long password" } },
    ]);
  });

  test("a request that is refused while the user signs out does not look as if the session had ended by itself", async () => {
    let answerSignOut!: (answer: Response) => void;
    const signedOut = new Promise<Response>((resolve) => (answerSignOut = resolve));
    const rookery = client((path) => {
      if (path === "/v1/sessions/current") return signedOut;
      return path === "/v1/sessions" ? undefined : new Response('{"code":"unauthenticated"}', { status: 401 });
    });
    await rookery.signIn("alice", "password");
    const reasons: string[] = [];
    rookery.on("signed_out", ({ reason }) => reasons.push(reason));
    const leaving = rookery.signOut();
    await expect(rookery.rest.followedThreads()).rejects.toMatchObject({ status: 401 });
    answerSignOut(new Response(null, { status: 204 }));
    await leaving;
    expect(reasons).toEqual(["asked"]);
  });

  test("a device shows at the next sign-in that it was signed in before", async () => {
    const session = async (path: string) => {
      const answer = await world.server.fetch(`http://test${path}`, { method: "POST" });
      return new Response(JSON.stringify({ ...(await answer.json()), device_proof: "proof" }));
    };
    const made = await session("/v1/sessions");
    let first: Response | undefined = made;
    const rookery = client((path) => {
      const answer = path === "/v1/sessions" ? first : undefined;
      if (answer) first = undefined;
      return answer;
    });
    await rookery.signIn("alice", "password");
    await rookery.signOut();
    await rookery.signIn("alice", "password");
    const proofs = asked.filter(({ path }) => path === "/v1/sessions").map(({ body }) => body["device_proof"]);
    expect(proofs).toEqual([undefined, "proof"]);
    await client(undefined, { deviceProof: "kept" }).signIn("alice", "password");
    expect(asked.at(-1)!.body["device_proof"]).toBe("kept");
  });
});
