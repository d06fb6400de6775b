/** The texts of the page behind an invitation link. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  alreadyMember: (server: string) => `You are already on ${server}`,
  linkForNewcomers: (name: string) => `This link is for people who have no account yet. You are signed in as ${name}.`,
  invalidInvitation: "This invitation is not valid",
  invitedTo: "You are invited to",
  invitesYou: (name: string) => `${name} invites you to`,
  joinRoom: "Join the room",
  loadingInvitation: "Loading the invitation…",
};

const de: typeof en = {
  alreadyMember: (server) => `Du bist schon bei ${server}`,
  linkForNewcomers: (name) => `Dieser Link ist für Leute, die noch kein Konto haben. Du bist als ${name} angemeldet.`,
  invalidInvitation: "Diese Einladung ist ungültig",
  invitedTo: "Du bist eingeladen in",
  invitesYou: (name) => `${name} lädt dich ein in`,
  joinRoom: "Dem Raum beitreten",
  loadingInvitation: "Die Einladung wird geladen …",
};

export const invitationTexts = inLanguage({ en, de });
