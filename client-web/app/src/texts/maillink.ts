/** The texts of the pages behind links in mails. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  chooseNewPassword: "Choose a new password",
  resetDeletesKeys:
    "This signs out all your devices. You will then need your recovery code to read your encrypted messages. If you don't have it, first get a new one on a device that is still signed in.",
  resetAnyway: "Change password anyway",
  newPasswordSet: "Your password was changed, and all your devices were signed out.",
  confirmEmail: "Confirm your e-mail address",
  emailConfirmed: "Your e-mail address is confirmed.",
  emailTaken: "Another account has confirmed this address.",
  endDigest: "Get no more mails about unread messages",
  digestEnded: "You get no more of these mails.",
};

const de: typeof en = {
  chooseNewPassword: "Neues Passwort wählen",
  resetDeletesKeys:
    "Das meldet alle deine Geräte ab. Du brauchst dann deinen Wiederherstellungscode, um deine verschlüsselten Nachrichten zu lesen. Hast du ihn nicht, hol dir zuerst einen neuen auf einem Gerät, das noch angemeldet ist.",
  resetAnyway: "Passwort trotzdem ändern",
  newPasswordSet: "Dein Passwort wurde geändert, und alle deine Geräte wurden abgemeldet.",
  confirmEmail: "E-Mail-Adresse bestätigen",
  emailConfirmed: "Deine E-Mail-Adresse ist bestätigt.",
  emailTaken: "Ein anderes Konto hat diese Adresse bestätigt.",
  endDigest: "Keine E-Mails über ungelesene Nachrichten mehr",
  digestEnded: "Du bekommst keine dieser E-Mails mehr.",
};

export const linkTexts = inLanguage({ en, de });
