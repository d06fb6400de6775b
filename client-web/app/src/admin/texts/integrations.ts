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
};

export const words = inLanguage({ en, de });
