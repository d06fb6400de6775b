/** A REST request of a signed-in client. No plain text leaves for an encrypted room, and responses are decrypted. */
import { otherUser } from "../auth/auth.js";
import type { Client } from "../client.js";
import { showsEncryption, type EncryptionSource } from "../encryption/loader.js";
import { Refusal } from "../protocol/refusal.js";
import { roomOfDraft } from "./drafts.js";
import type { OwnProfile } from "./resources.js";
import { roomOfScheduledText } from "./scheduled.js";

export async function clientRequest<T>(
  client: Client,
  encryption: EncryptionSource,
  method: string,
  path: string,
  body?: unknown,
): Promise<T> {
  const room = /(\w+)\/entries$/.exec(path)?.[1];
  if (body && room && (await client.isEncrypted(room))) return (await encryption.needed()).post<T>(room, body);
  const scheduledIn = roomOfScheduledText(path, body);
  if (scheduledIn && (await client.isEncrypted(scheduledIn)))
    throw new Refusal("encrypted", "text can't be scheduled in an encrypted room", 0);
  const draftIn = roomOfDraft(method, path);
  if (draftIn && (await client.isEncrypted(draftIn))) throw new Refusal("encrypted", "a draft can't be saved for an encrypted room", 0);
  const answer = await client.auth.request<T>(method, path, body);
  const user = client.me;
  await encryption.hooks(showsEncryption(answer))?.then(
    (hooks) => hooks.answered(path, body, answer),
    () => {},
  );
  if (client.me && client.me !== user) throw otherUser();
  if (method === "PATCH" && path === "/v1/me") client.auth.profileChanged(answer as OwnProfile);
  return answer;
}
