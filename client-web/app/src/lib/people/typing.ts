/** Says who is typing. */
import type { Id } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { isolated } from "../markup/direction.js";
import { t } from "../settings/language.svelte.js";

/** Such as "Ada is typing…"; empty if nobody but the user is. */
export function typingIn(room: Id): string {
  const users = (chat.typing.get(room) ?? []).filter((user) => user !== chat.me?.id);
  return users.length
    ? t.typing(
        users.slice(0, 2).map((user) => isolated(chat.name(user))),
        users.length > 2,
      )
    : "";
}
