/** Accounts and tokens of bots for tests. */
import type { Id, Rookery } from "@rookery/sdk";

export interface TestBot {
  id: Id;
  token: string;
  withdraw(): Promise<void>;
}

let bots = 0;

/** Makes a bot in a room. `grant` replaces fields of the request for its token, which may read and write. */
export async function createBot({ auth }: Rookery, room: Id, grant: object = {}): Promise<TestBot> {
  const { id } = await auth.request<{ id: Id }>("POST", "/v1/bots", { name: `bot-${++bots}` });
  await auth.request("PUT", `/v1/bots/${id}/rooms/${room}`);
  const made = await auth.request<{ id: Id; token: string }>("POST", `/v1/bots/${id}/tokens`, { scopes: ["read", "write"], ...grant });
  return { id, token: made.token, withdraw: () => auth.request("DELETE", `/v1/bots/${id}/tokens/${made.id}`) };
}
