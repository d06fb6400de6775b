/** The texts of the section "Single sign-on", and of a person's ways to sign in. */
import { inLanguage } from "../../lib/settings/language.svelte.js";
import { inEnglish, inGerman } from "./plural.js";

const en = {
  help: "The OpenID Connect providers that people can sign in with. The operator adds them in the configuration file.",
  none: "No provider is configured. To add one, register this server at the provider, and add a section like this to the configuration:",
  issuer: "Issuer",
  redirectUri: "Redirect URI",
  logoutUri: "Back-channel logout URI",
  copyNamed: (what: string) => `Copy: ${what}`,
  test: "Test",
  trial: "Trial sign-in",
  testHelp: "“Test” checks the configuration. A trial sign-in also shows what the provider says about a person; it changes no account.",
  results: "Results",
  outcomes: { ok: "OK", warning: "Warning", error: "Error" },
  checks: {
    discovery: "Discovery", keys: "Signing keys", client: "Client ID and secret", redirect_uri: "Redirect URI", admission: "Who may enter", rooms: "Rooms",
    sign_in: "Sign-in", claims: "Claims", groups: "Groups", session: "Session",
  } as Record<string, string>,

  waysIn: "Ways to sign in",
  password: "Password",
  hasPassword: "This account has a password.",
  noPassword: "They have no password that works.",
  secondFactor: "Second factor",
  noFactor: "None",
  noFactorYet: "None yet. They have to set one up at their next sign-in.",
  app: "Authenticator app",
  passkeys: (count: number) => inEnglish(count, "passkey", "passkeys"),
  codes: (count: number) => `${inEnglish(count, "recovery code", "recovery codes")} left`,
  reset: "Reset",
  askReset: (name: string) => `Reset the second factor of ${name}?`,
  resetEffects: [
    "Their passkeys, authenticator app and recovery codes for signing in are removed. Whoever knows their password can then sign in, so make sure that the request really comes from them.",
    "They are told that you have done this.",
  ],
  wasReset: "The second factor was reset.",
  linkedTo: (providers: string) => `They sign in only through ${providers}.`,
  unlink: "Unlink",
  askUnlink: (name: string) => `Unlink ${name} from all providers?`,
  unlinkEffects: [
    "They are signed out, and lose the role and the rooms that their groups have given them. The providers can then neither sign them in to this account nor lock them out. Their next sign-in at a provider creates a new account.",
    "If they had a password, it works again. Otherwise they need a reset link. If passwords are switched off, they can't sign in to this account at all.",
  ],
  wasUnlinked: "The account was unlinked.",
};

const de: typeof en = {
  help: "Die OpenID-Connect-Anbieter, über die man sich anmelden kann. Der Betreiber trägt sie in die Konfigurationsdatei ein.",
  none: "Es ist kein Anbieter eingerichtet. Registriere dafür diesen Server beim Anbieter, und ergänze die Konfiguration um einen solchen Abschnitt:",
  issuer: "Issuer",
  redirectUri: "Redirect-URI",
  logoutUri: "Back-Channel-Logout-URI",
  copyNamed: (what) => `Kopieren: ${what}`,
  test: "Testen",
  trial: "Probeanmeldung",
  testHelp: "„Testen“ prüft die Konfiguration. Eine Probeanmeldung zeigt auch, was der Anbieter über eine Person sagt; sie ändert kein Konto.",
  results: "Ergebnisse",
  outcomes: { ok: "OK", warning: "Warnung", error: "Fehler" },
  checks: {
    discovery: "Discovery", keys: "Signaturschlüssel", client: "Client-ID und Secret", redirect_uri: "Redirect-URI", admission: "Wer hinein darf", rooms: "Räume",
    sign_in: "Anmeldung", claims: "Claims", groups: "Gruppen", session: "Sitzung",
  },

  waysIn: "Wege zur Anmeldung",
  password: "Passwort",
  hasPassword: "Dieses Konto hat ein Passwort.",
  noPassword: "Die Person hat kein gültiges Passwort.",
  secondFactor: "Zweiter Faktor",
  noFactor: "Keiner",
  noFactorYet: "Noch keiner. Die Person muss ihn bei der nächsten Anmeldung einrichten.",
  app: "Authenticator-App",
  passkeys: (count) => inGerman(count, "Passkey", "Passkeys"),
  codes: (count) => `${inGerman(count, "Ersatzcode", "Ersatzcodes")} übrig`,
  reset: "Zurücksetzen",
  askReset: (name) => `Zweiten Faktor von ${name} zurücksetzen?`,
  resetEffects: [
    "Passkeys, Authenticator-App und Ersatzcodes der Person werden entfernt. Wer ihr Passwort kennt, kann sich dann anmelden. Vergewissere dich also, dass die Bitte wirklich von ihr kommt.",
    "Die Person erfährt, dass du das getan hast.",
  ],
  wasReset: "Der zweite Faktor wurde zurückgesetzt.",
  linkedTo: (providers) => `Die Person meldet sich nur über ${providers} an.`,
  unlink: "Trennen",
  askUnlink: (name) => `${name} von allen Anbietern trennen?`,
  unlinkEffects: [
    "Die Person wird abgemeldet und verliert die Rolle und die Räume aus ihren Gruppen. Die Anbieter können sie dann weder bei diesem Konto anmelden noch aussperren. Ihre nächste Anmeldung bei einem Anbieter legt ein neues Konto an.",
    "Hatte sie ein Passwort, gilt es wieder. Sonst braucht sie einen Passwort-Link. Sind Passwörter ausgeschaltet, kann sie sich bei diesem Konto gar nicht mehr anmelden.",
  ],
  wasUnlinked: "Das Konto wurde getrennt.",
};

export const words = inLanguage({ en, de });
