/**
 * Decides which parts of a body its author may show, by what the server says about that author. Anybody can write any field into a body.
 * Functions without side effects.
 */
import type { Body, Profile } from "@rookery/sdk";
import { cardsOf, commandOf, senderOf, type Card, type Sender } from "./cards.js";

export interface Claims {
  cards: Card[];
  /** The name and picture that a bot has chosen; null for people. */
  sender: Sender | null;
  /** The name of the account, if the sender has chosen another. It is shown beside the chosen name. */
  account: string;
  command: ReturnType<typeof commandOf>;
}

/**
 * Only bots have cards and choose how they appear. Only the server knows who has used a command, and it writes only for the bots of rooms.
 * `sent`: the first body, which has decided about the message's heading. `current`: that of its last edit.
 */
export function claimsOf(
  author: Pick<Profile, "display_name" | "bot" | "room_bot"> | undefined,
  sent: Body | undefined,
  current: Body,
): Claims {
  if (!author?.bot) return { cards: [], sender: null, account: "", command: null };
  const sender = senderOf(sent);
  const account = sender.name && sender.name !== author.display_name ? author.display_name : "";
  return { cards: cardsOf(current), sender, account, command: author.room_bot ? commandOf(sent) : null };
}
