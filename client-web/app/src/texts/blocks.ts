/** The texts with which users block people. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  blockPerson: (name: string) => `Block ${name}`,
  askToBlock: (name: string) => `Block ${name}?`,
  whatBlockingDoes:
    "You no longer see this person's messages in any conversation, and get no notifications of them. You can unblock them at any time.",
  confirmBlock: "Block",
  alsoBlock: (name: string) => `Also block ${name}`,
  youHaveBlocked: (name: string) => `You have blocked ${name}. Their messages are hidden.`,
  nobodyBlocked: "You have blocked nobody.",
};

const de: typeof en = {
  blockPerson: (name) => `${name} blockieren`,
  askToBlock: (name) => `${name} blockieren?`,
  whatBlockingDoes:
    "Du siehst die Nachrichten dieser Person in keiner Unterhaltung mehr und wirst nicht darüber benachrichtigt. Du kannst das jederzeit aufheben.",
  confirmBlock: "Blockieren",
  alsoBlock: (name) => `${name} auch blockieren`,
  youHaveBlocked: (name) => `Du hast ${name} blockiert. Die Nachrichten dieser Person sind ausgeblendet.`,
  nobodyBlocked: "Du hast niemanden blockiert.",
};

export const blockTexts = /* @__PURE__ */ inLanguage({ en, de });
