/** The server's notices, by their `type`. `user`, `by` and `to` are user names. Without `by`, the operator has acted. */
import { NOTICES_BOT, type Entry } from "@rookery/sdk";

/** The fields of all notices. Each type has those that its text uses. */
interface Fields {
  by?: string;
  note?: string;
  seq?: number;
  to: string;
  user: string;
  provider: string;
  days: number;
  limit: number;
  bots: string[];
  webhooks: number;
  commands: number;
  has_integrations: boolean;
  secrets_replaced: boolean;
}

/** `isOwn`: the notice is about its reader. Administrators get some notices about other users. */
type Text = (notice: Fields, isOwn: boolean) => string;

const s = (count: number, one: string, more = `${one}s`): string => `${count} ${count === 1 ? one : more}`;
const list = (parts: (string | 0)[]): string => parts.filter(Boolean).join(", ");

const actorEn = ({ by }: Fields) => (by ? `The administrator @${by}` : "The server's operator");
const pausingEn = ({ bots, webhooks, commands }: Fields) =>
  `${list([...bots.map((bot) => `the bot @${bot}`), webhooks && s(webhooks, "outgoing webhook"), commands && s(commands, "command")])}. Administrators can exempt these, or hand them over.`;
const secretsEn = ({ secrets_replaced }: Fields) =>
  secrets_replaced
    ? "The bots' tokens are revoked, and outgoing webhooks and commands are switched off. Create new ones where they are still needed, and check that the senders of incoming webhooks have their current URLs."
    : "The previous owner can still read with the old tokens, outgoing webhooks and commands. Replace them, and renew the URLs of incoming webhooks.";

const en = {
  reminder: ({ note, seq }) => (note ? `Reminder: ${note}` : `You asked to be reminded of ${seq ? "a message" : "a conversation"}.`),
  not_sent: () => "A scheduled message was not sent. Its text is kept under “Later”.",
  report: () => "A message was reported.",
  reset_link: (notice) =>
    `${actorEn(notice)} created a link that resets your password. Whoever has it can take over your account. If you did not ask for it, tell an administrator at once.`,
  second_factor_added: () =>
    "A passkey or an authenticator app was added to your account. If that was not you, tell an administrator at once.",
  second_factor_reset: (notice) =>
    `${actorEn(notice)} reset your second factor. Set up a new one under “Account” in the settings. If you did not ask for this, tell an administrator at once.`,
  hand_over: (notice) => `${actorEn(notice)} handed your rooms, bots and webhooks over to @${notice.to}.`,
  hand_over_received: (notice) =>
    `${actorEn(notice)} handed the rooms, bots and webhooks of @${notice.user} over to you.${notice.has_integrations ? ` ${secretsEn(notice)}` : ""}`,
  suspension_ahead: (notice, isOwn) =>
    `${isOwn ? "Your account" : `The account of @${notice.user}`} will be suspended unless ${isOwn ? "you" : "they"} sign in within ${s(notice.days, "day")}. That will pause: ${pausingEn(notice)}`,
  suspended: (notice, isOwn) =>
    `${isOwn ? "Your account" : `The account of @${notice.user}`} was suspended until ${isOwn ? "your" : "their"} next sign-in. That paused: ${pausingEn(notice)}`,
  unlinked: ({ user, provider }) =>
    `@${user} unlinked their account from ${provider}, so removing them there no longer ends their access. You can require single sign-on in the server's settings.`,
  groups_omitted: ({ user, provider }, isOwn) =>
    `${isOwn ? "You are" : `@${user} is`} in too many groups for ${provider} to list, so these groups grant no role or rooms here. The administrator of ${provider} can fix that by sending only the groups that are assigned to this application.`,
  push_limit: ({ limit }) =>
    `Notifications reach only the ${limit} browsers in which you opened this chat last. Sign out those that you no longer use.`,
  similar_account: ({ user, to, provider }) =>
    `The new account @${user} from ${provider} may belong to the same person as @${to}. If so, erase the new account. They can then link the old one.`,
  sso_required: ({ days }) =>
    `This server now requires single sign-on. Link your account under “Account” in the settings within ${s(days, "day")}. Otherwise you will be signed out, and your bots, outgoing webhooks and commands will pause.`,
} satisfies Record<string, Text>;

const actorDe = ({ by }: Fields) => (by ? `Admin @${by}` : "Der Betreiber des Servers");
const pausingDe = ({ bots, webhooks, commands }: Fields) =>
  `${list([...bots.map((bot) => `der Bot @${bot}`), webhooks && s(webhooks, "ausgehender Webhook", "ausgehende Webhooks"), commands && s(commands, "Befehl", "Befehle")])}. Admins können sie davon ausnehmen oder übergeben.`;
const secretsDe = ({ secrets_replaced }: Fields) =>
  secrets_replaced
    ? "Die Tokens der Bots sind widerrufen, ausgehende Webhooks und Befehle ausgeschaltet. Lege neue an, wo sie noch gebraucht werden, und prüfe, ob die Absender eingehender Webhooks deren aktuelle URLs haben."
    : "Die Person kann mit den alten Tokens, ausgehenden Webhooks und Befehlen weiter mitlesen. Ersetze sie, und erneuere die URLs eingehender Webhooks.";

const de: Record<keyof typeof en, Text> = {
  reminder: ({ note, seq }) =>
    note ? `Erinnerung: ${note}` : `Du wolltest an ${seq ? "eine Nachricht" : "eine Unterhaltung"} erinnert werden.`,
  not_sent: () => "Eine geplante Nachricht wurde nicht gesendet. Ihr Text steht unter „Später“.",
  report: () => "Eine Nachricht wurde gemeldet.",
  reset_link: (notice) =>
    `${actorDe(notice)} hat einen Link angelegt, der dein Passwort zurücksetzt. Wer ihn hat, kann dein Konto übernehmen. Wenn du nicht darum gebeten hast, sag sofort einem Admin Bescheid.`,
  second_factor_added: () =>
    "Deinem Konto wurde ein Passkey oder eine Authenticator-App hinzugefügt. Wenn du das nicht warst, sag sofort einem Admin Bescheid.",
  second_factor_reset: (notice) =>
    `${actorDe(notice)} hat deinen zweiten Faktor zurückgesetzt. Richte in den Einstellungen unter „Konto“ einen neuen ein. Wenn du nicht darum gebeten hast, sag sofort einem Admin Bescheid.`,
  hand_over: (notice) => `${actorDe(notice)} hat deine Räume, Bots und Webhooks an @${notice.to} übergeben.`,
  hand_over_received: (notice) =>
    `${actorDe(notice)} hat dir die Räume, Bots und Webhooks von @${notice.user} übergeben.${notice.has_integrations ? ` ${secretsDe(notice)}` : ""}`,
  suspension_ahead: (notice, isOwn) =>
    `Ohne eine Anmeldung innerhalb von ${s(notice.days, "Tag", "Tagen")} wird ${isOwn ? "dein Konto" : `das Konto von @${notice.user}`} ruhen. Dann pausieren: ${pausingDe(notice)}`,
  suspended: (notice, isOwn) =>
    `${isOwn ? "Dein Konto" : `Das Konto von @${notice.user}`} wurde bis zur nächsten Anmeldung ruhend gestellt. Solange pausieren: ${pausingDe(notice)}`,
  unlinked: ({ user, provider }) =>
    `@${user} hat das eigene Konto von ${provider} getrennt. Die Person dort zu entfernen, beendet ihren Zugang also nicht mehr. In den Einstellungen des Servers kannst du Single Sign-on verlangen.`,
  groups_omitted: ({ user, provider }, isOwn) =>
    `${isOwn ? "Du bist" : `@${user} ist`} in mehr Gruppen, als ${provider} nennt, daher verleihen diese Gruppen hier weder Rolle noch Räume. Der Admin von ${provider} kann das beheben, indem er nur die Gruppen senden lässt, die dieser Anwendung zugewiesen sind.`,
  push_limit: ({ limit }) =>
    `Benachrichtigungen erreichen nur die ${limit} Browser, in denen du diesen Chat zuletzt geöffnet hast. Melde die ab, die du nicht mehr nutzt.`,
  similar_account: ({ user, to, provider }) =>
    `Das neue Konto @${user} von ${provider} gehört vielleicht derselben Person wie @${to}. Wenn ja, lösche das neue Konto. Dann kann sie das alte verknüpfen.`,
  sso_required: ({ days }) =>
    `Dieser Server verlangt jetzt Single Sign-on. Verknüpfe dein Konto innerhalb von ${s(days, "Tag", "Tagen")} in den Einstellungen unter „Konto“. Sonst wirst du abgemeldet, und deine Bots, ausgehenden Webhooks und Befehle pausieren.`,
};

const texts: Record<string, Record<string, Text>> = { en, de };

/** The text for the user with the name `reader`. Undefined for other authors, and for unknown notices, whose English `text` can be shown. */
export function noticeText({ from, body }: Pick<Entry, "from" | "body">, language: string, reader: string | undefined): string | undefined {
  if (from !== NOTICES_BOT) return undefined;
  const notice = Object(body?.["notice"]) as Fields & { type: string };
  return texts[language]?.[notice.type]?.(notice, notice.user === reader);
}
