/** The texts of the section "Bots and webhooks". */
import { inLanguage } from "../../lib/settings/language.svelte.js";

const en = {
  help: "Everybody's bots, webhooks and commands. Their tokens and secret addresses are never shown.",
  none: "There are no bots, webhooks or commands.",
  kinds: { bot: "Bot", incoming_webhook: "Incoming webhook", command: "Command", outgoing_webhook: "Outgoing webhook" },
  inRoom: (room: string) => `in ${room}`,
  off: "Switched off",
  paused: "Paused",
  pausedWhy: "Its owner's account is not active, or no longer has the rights for it.",
  exempt: "Exempt: keeps working while its owner is suspended",
  switchOff: "Switch off",
  askOff: (name: string) => `Switch off ${name}?`,
  offEffects: {
    bot: "The bot is disconnected, and can't read or write. Its messages stay.",
    incoming_webhook: "Its address accepts no more messages. Its earlier messages stay.",
    command: "Nobody can use the command. Its earlier messages stay.",
    outgoing_webhook: "The receiver gets nothing more from the room.",
  },
  onlyAdministrators: "Its owner sees that it is off. Only an administrator can switch it on again.",
  isOff: (name: string) => `${name} is switched off.`,
  switchOn: "Switch on",
  askOn: (name: string) => `Switch on ${name}?`,
  onEffect: "Its owner can use it again.",
  isOn: (name: string) => `${name} is switched on.`,

  workingSecrets: "Secrets that still work",
  workingSecretsHelp:
    "With these, people who have left can read or write without their account. The owner of a bot can revoke its old tokens instead of having it switched off.",
  heldBy: {
    bot: (user: string) => `${user} has a token`,
    incoming_webhook: (user: string) => `${user} knows its address`,
    command: (user: string) => `${user} chose its receiver`,
    outgoing_webhook: (user: string) => `${user} chose its receiver`,
  },
  renew: "Renew address",
  askRenew: (name: string) => `Renew the address of ${name}?`,
  renewEffect: "The old address stops working at once. The programs that send to it need the new one.",
  newAddressOf: (name: string) => `New address of ${name}`,
  newAddress: "Address",
  newAddressHelp: "Whoever has it can post in the room. It is not shown again.",
};

const de: typeof en = {
  help: "Die Bots, Webhooks und Befehle aller Personen. Ihre Tokens und geheimen Adressen werden nie gezeigt.",
  none: "Es gibt keine Bots, Webhooks oder Befehle.",
  kinds: { bot: "Bot", incoming_webhook: "Eingehender Webhook", command: "Befehl", outgoing_webhook: "Ausgehender Webhook" },
  inRoom: (room) => `in ${room}`,
  off: "Ausgeschaltet",
  paused: "Pausiert",
  pausedWhy: "Das Konto des Besitzers ist nicht aktiv oder hat die Rechte dafür nicht mehr.",
  exempt: "Ausnahme: läuft weiter, während das Konto des Besitzers ruht",
  switchOff: "Ausschalten",
  askOff: (name) => `${name} ausschalten?`,
  offEffects: {
    bot: "Der Bot wird getrennt und kann weder lesen noch schreiben. Seine Nachrichten bleiben.",
    incoming_webhook: "Seine Adresse nimmt keine Nachrichten mehr an. Seine bisherigen Nachrichten bleiben.",
    command: "Niemand kann den Befehl benutzen. Seine bisherigen Nachrichten bleiben.",
    outgoing_webhook: "Der Empfänger bekommt nichts mehr aus dem Raum.",
  },
  onlyAdministrators: "Der Besitzer sieht, dass er aus ist. Nur ein Administrator kann ihn wieder einschalten.",
  isOff: (name) => `${name} ist ausgeschaltet.`,
  switchOn: "Einschalten",
  askOn: (name) => `${name} einschalten?`,
  onEffect: "Sein Besitzer kann ihn wieder benutzen.",
  isOn: (name) => `${name} ist eingeschaltet.`,

  workingSecrets: "Secrets, die noch gelten",
  workingSecretsHelp:
    "Damit können ausgeschiedene Personen ohne ihr Konto lesen oder schreiben. Wem ein Bot gehört, kann dessen alte Tokens widerrufen, statt ihn ausschalten zu lassen.",
  heldBy: {
    bot: (user) => `${user} hat ein Token`,
    incoming_webhook: (user) => `${user} kennt die Adresse`,
    command: (user) => `${user} hat den Empfänger gewählt`,
    outgoing_webhook: (user) => `${user} hat den Empfänger gewählt`,
  },
  renew: "Adresse erneuern",
  askRenew: (name) => `Die Adresse von ${name} erneuern?`,
  renewEffect: "Die alte Adresse gilt ab sofort nicht mehr. Die Programme, die dorthin senden, brauchen die neue.",
  newAddressOf: (name) => `Neue Adresse von ${name}`,
  newAddress: "Adresse",
  newAddressHelp: "Wer sie kennt, kann in den Raum schreiben. Sie wird nicht noch einmal gezeigt.",
};

export const words = inLanguage({ en, de });
