/** Invites a user to a room. */
import { Refusal, type Id, type Profile } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { t } from "../settings/language.svelte.js";

/** The usual text for `forbidden` would tell administrators that they may not invite, so a refused bot gets its own. */
export async function inviteUser(room: Id, { id, bot }: Profile): Promise<void> {
  try {
    await chat.rookery.rest.invite(room, id);
  } catch (error) {
    throw bot && error instanceof Refusal && error.code === "forbidden" ? new Refusal("other", t.botNeedsOwner, error.status) : error;
  }
}
