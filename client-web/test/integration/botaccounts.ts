/** Accounts and tokens of bots for tests. */
import type { Id, Rookery } from "@rookery/sdk";

export interface TestBot {
  id: Id;
  token: string;
  withdraw(): Promise<void>;
}

let bots = 0;

/** Makes a bot in a room. `grant` replaces fields of the request for its token, which may read and write. */
export async function createBot({ rest }: Rookery, room: Id, grant: object = {}): Promise<TestBot> {
  const { id } = await rest.bots.create({ name: `bot-${++bots}` });
  await rest.bots.addTo(id, room);
  const made = await rest.botTokens.create(id, { scopes: ["read", "write"], ...grant });
  return { id, token: made.token, withdraw: () => rest.botTokens.revoke(id, made.id) };
}
