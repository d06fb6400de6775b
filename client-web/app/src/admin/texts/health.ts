/** The texts of the section "Health". */
import { inLanguage } from "../../lib/settings/language.svelte.js";
import { inEnglish, inGerman } from "./plural.js";

const en = {
  help: "How the servers are doing, and what needs your attention.",
  problems: "Problems",
  noProblems: "No problems found.",
  /** By a problem's code. */
  advice: {
    no_backup: {
      text: "There is no backup yet.",
      advice: "Set `backup.to` in the configuration to a bucket, or to a folder on another disk.",
    },
    old_backup: {
      text: "The last backup is too old.",
      advice: "Check `backup.to` in the configuration, or the scheduled task that runs `rookery admin backup`.",
    },
    backup_failing: {
      text: "The last backup has failed.",
      advice: "The server tries again by itself. To see the reason, run `rookery admin back-up-now`.",
    },
    later_backup: {
      text: "There is a backup that is newer than this database, so a snapshot may have been put back.",
      advice:
        "If so, stop the server and run `rookery admin --offline expire-sessions`. Otherwise, another server uses a copy of this data folder: stop it, and run `rookery admin dismiss-problem later_backup`.",
    },
    restored_at_start: {
      text: "The server has started from a backup, so everything that was erased or revoked after that backup is back.",
      advice:
        "Repeat those erasures, and disable accounts, remove members and revoke keys again. Then run `rookery admin dismiss-problem restored_at_start`.",
    },
    files_not_restored: {
      text: "Uploaded files were missing or damaged in the backup from which the server has started.",
      advice: "Restore another backup. If the files are lost for good, run `rookery admin dismiss-problem files_not_restored`.",
    },
    obsolete_backups: {
      text: "There are earlier series of backups, which are never removed and still contain erased data.",
      advice:
        "Once you no longer need them, delete their folders in `backup.to`: `rookery admin list-backups` shows them. If another server writes there, give it a location of its own.",
    },
    unencrypted_keys: {
      text: "The backups contain unencrypted keys, so whoever reads one can forge access tokens.",
      advice: "Set `auth.seal_secret_file` in the configuration, and keep a copy of that secret apart from the backups.",
    },
    scanner_incomplete: {
      text: "The virus scanner reports large files as clean without scanning all of them, so only pictures can be uploaded.",
      advice: "Start clamd with the settings in `deploy/clamd.conf`. The server tests it again within a minute.",
    },
    working_secrets: {
      text: "Accounts that are disabled or erased have secrets that a hand-over has kept.",
      advice: "Renew the addresses of the incoming webhooks below, and switch the rest off.",
    },
    provider_removed: {
      text: "Accounts are linked to a provider that is no longer configured, so their users can't sign in.",
      advice: "Configure the provider again, or unlink or disable the accounts below.",
    },
    sso_unenforced: {
      text: "Single sign-on is required, but no provider is configured.",
      advice: "Configure the provider again, or stop requiring single sign-on.",
    },
    disk_full: {
      text: "A disk is almost full.",
      advice: "Free some space or enlarge the disk. A full disk takes no new messages or files.",
    },
    job_backlog: {
      text: "Background jobs are piling up.",
      advice: "Look at the errors under Activity, and check that the database responds quickly.",
    },
    failing_webhooks: {
      text: "Webhooks are failing.",
      advice: "Ask their owners to check the receivers, or switch the webhooks off below.",
    },
    provider_down: {
      text: "The provider is unreachable or refuses this server, so its users can't sign in.",
      advice: "Test it under Single sign-on. Its client secret may have expired. Its users' sessions last for 24 more hours at most.",
    },
    open_registration: {
      text: "Anybody can register with a password, although a provider limits who may enter.",
      advice: "Under Settings, let only invited people create an account, or require single sign-on.",
    },
    mail_failing: {
      text: "Mail can't be sent.",
      advice: "Send a test mail below to see the reason, and check `[mail]` in the configuration.",
    },
    mail_dropped: {
      text: "Mails were given up in the last 24 hours.",
      advice: "Check the mail server. People have to ask for their links again, and invitations have to be sent again.",
    },
    notifications_dropped: {
      text: "Push notifications were given up in the last 24 hours.",
      advice: "The server's log has the reason. The messages are still unread for their recipients.",
    },
    server_unreachable: {
      text: "The server does not respond.",
      advice: "Check that it is running and that the other servers can reach it, and read its log.",
    },
    outdated_server: { text: "The server runs an older version.", advice: "Update it." },
    old_server_vanished: {
      text: "The server vanished while it ran the previous release, so the update can't be finalised.",
      advice: "Start it with this version, or make sure that it has stopped and run `rookery admin confirm-stopped NAME`.",
    },
    update_pending: {
      text: "The update is not finalised, so some new features are waiting.",
      advice:
        "That happens automatically once all servers have run this version for a while. Once no older server is left, you can also run `rookery admin finalise-update`.",
    },
    expiry_begins: {
      text: "A week after the update was finalised, all messages beyond the limit of age will be removed, also those that quiet rooms have kept so far.",
      advice:
        "To keep them, raise `retention.max_age_days` or the limits of single rooms before then. `rookery admin retain` prints the time.",
    },
    update_held: {
      text: "The update is held back, so some new features are waiting.",
      advice: "Once you no longer need the way back, run `rookery admin finalise-update`.",
    },
    clock_untrusted: {
      text: "The server does not trust its clock yet.",
      advice:
        "Nothing is deleted by age meanwhile. This ends after a week, or when you confirm today's date with `rookery admin confirm-time YYYY-MM-DD`.",
    },
  } as Record<string, { text: string; advice: string }>,
  withoutProvider: "Accounts without a provider",
  firstOnly: (count: number) => `These are the first ${count}.`,
  dropSso: "Stop requiring single sign-on",
  askDropSso: "Stop requiring single sign-on?",
  dropSsoEffect: "Passwords then also work after a provider is configured again.",
  version: "Version",
  database: "Database",
  databases: { sqlite: "SQLite", cql: "ScyllaDB or Cassandra" },
  lastBackup: "Last backup",
  noBackup: { sqlite: "Never", cql: "Not known to Rookery" },
  jobs: "Waiting jobs",

  usage: "The last 30 days",
  usageHelp: "Days begin at midnight UTC.",
  activePeople: "Active people",
  messages: "Messages",
  chart: (title: string, days: number, most: string) => `${title} on each of the last ${days} days: at most ${most}`,
  highest: (most: string) => `Highest: ${most}`,
  asTable: "Show as a table",
  day: "Day",

  servers: "Servers",
  server: "Server",
  thisServer: "This server",
  connections: "Connections",
  disks: "Disks",
  states: { joining: "Starting", ready: "Running", draining: "Handing over", leaving: "Stopping" } as Record<string, string>,
  noResponse: "No response",
  folders: { store: "Database", files: "Files" },
  free: (folder: string, free: string, size: string) => `${folder}: ${free} of ${size} free`,
  failingWebhooks: "Failing webhooks",

  storage: "Storage",
  measuredAt: (when: string) => `Uploaded files, and who has the most. Measured ${when}.`,
  measure: "Measure now",
  measuring: "Measuring…",
  total: "Total",
  files: (count: number) => inEnglish(count, "file", "files"),
  noFiles: "No uploaded files were found.",

  mail: "Mail",
  mailHelp: "Check that the mail server accepts mail from Rookery.",
  noMail: "No mail server is set. To send invitations and password resets by mail, fill in the section [mail] of the configuration.",
  recipient: "Recipient's address",
  sendTestMail: "Send a test mail",
  mailAccepted: (to: string) => `The mail server has accepted the mail to ${to}. Check that it arrives.`,
};

const de: typeof en = {
  help: "Wie es den Servern geht, und worum du dich kümmern solltest.",
  problems: "Probleme",
  noProblems: "Keine Probleme gefunden.",
  advice: {
    no_backup: {
      text: "Es gibt noch keine Sicherung.",
      advice: "Setze `backup.to` in der Konfiguration auf einen Bucket oder auf einen Ordner auf einem anderen Datenträger.",
    },
    old_backup: {
      text: "Die letzte Sicherung ist zu alt.",
      advice: "Prüfe `backup.to` in der Konfiguration oder die geplante Aufgabe, die `rookery admin backup` ausführt.",
    },
    backup_failing: {
      text: "Die letzte Sicherung ist fehlgeschlagen.",
      advice: "Der Server versucht es von selbst wieder. Den Grund zeigt `rookery admin back-up-now`.",
    },
    later_backup: {
      text: "Eine Sicherung ist neuer als diese Datenbank. Vielleicht wurde ein Snapshot zurückgespielt.",
      advice:
        "Stoppe dann den Server und führe `rookery admin --offline expire-sessions` aus. Andernfalls nutzt ein anderer Server eine Kopie dieses Datenordners: Stoppe ihn und führe `rookery admin dismiss-problem later_backup` aus.",
    },
    restored_at_start: {
      text: "Der Server ist von einer Sicherung gestartet. Alles, was nach dieser Sicherung gelöscht oder widerrufen wurde, ist wieder da.",
      advice:
        "Wiederhole diese Löschungen, sperre die Konten, entferne die Mitglieder und widerrufe die Schlüssel erneut. Führe dann `rookery admin dismiss-problem restored_at_start` aus.",
    },
    files_not_restored: {
      text: "In der Sicherung, von der der Server gestartet ist, fehlten hochgeladene Dateien oder waren beschädigt.",
      advice:
        "Spiele eine andere Sicherung zurück. Sind die Dateien endgültig verloren, führe `rookery admin dismiss-problem files_not_restored` aus.",
    },
    obsolete_backups: {
      text: "Es gibt frühere Serien von Sicherungen. Sie werden nie entfernt und enthalten noch gelöschte Daten.",
      advice:
        "Lösche ihre Ordner in `backup.to`, sobald du sie nicht mehr brauchst: `rookery admin list-backups` zeigt sie. Schreibt ein anderer Server dorthin, gib ihm einen eigenen Ort.",
    },
    unencrypted_keys: {
      text: "Die Sicherungen enthalten unverschlüsselte Schlüssel. Wer eine Sicherung liest, kann Zugriffstokens fälschen.",
      advice: "Setze `auth.seal_secret_file` in der Konfiguration und bewahre eine Kopie dieses Secrets getrennt von den Sicherungen auf.",
    },
    scanner_incomplete: {
      text: "Der Virenscanner meldet große Dateien als sauber, ohne sie vollständig zu prüfen. Deshalb lassen sich nur Bilder hochladen.",
      advice: "Starte clamd mit den Einstellungen aus `deploy/clamd.conf`. Der Server testet ihn innerhalb einer Minute erneut.",
    },
    working_secrets: {
      text: "Gesperrte oder gelöschte Konten haben Secrets, die bei einer Übergabe gültig geblieben sind.",
      advice: "Erneuere unten die Adressen der eingehenden Webhooks, und schalte den Rest aus.",
    },
    provider_removed: {
      text: "Konten sind mit einem Anbieter verknüpft, der nicht mehr eingerichtet ist. Mit ihnen kann sich niemand anmelden.",
      advice: "Richte den Anbieter wieder ein, oder löse die Verknüpfung der Konten unten, oder sperre sie.",
    },
    sso_unenforced: {
      text: "Single Sign-on wird verlangt, aber kein Anbieter ist eingerichtet.",
      advice: "Richte den Anbieter wieder ein, oder verlange Single Sign-on nicht mehr.",
    },
    disk_full: {
      text: "Ein Datenträger ist fast voll.",
      advice: "Schaffe Platz oder vergrößere ihn. Ein voller Datenträger nimmt keine Nachrichten oder Dateien mehr an.",
    },
    job_backlog: {
      text: "Hintergrundaufgaben stauen sich.",
      advice: "Sieh dir die Fehler unter „Aktivität“ an, und prüfe, ob die Datenbank schnell antwortet.",
    },
    failing_webhooks: {
      text: "Webhooks schlagen fehl.",
      advice: "Bitte ihre Besitzer, die Empfänger zu prüfen, oder schalte die Webhooks unten aus.",
    },
    provider_down: {
      text: "Der Anbieter ist nicht erreichbar oder weist diesen Server ab, daher kann sich niemand über ihn anmelden.",
      advice:
        "Teste ihn unter „Single Sign-on“. Vielleicht ist das Client-Secret abgelaufen. Bestehende Sitzungen gelten noch höchstens 24 Stunden.",
    },
    open_registration: {
      text: "Alle können sich mit einem Passwort registrieren, obwohl ein Anbieter den Zugang beschränkt.",
      advice: "Erlaube unter „Einstellungen“ nur Eingeladenen ein neues Konto, oder verlange Single Sign-on.",
    },
    mail_failing: {
      text: "Mails lassen sich nicht senden.",
      advice: "Sende unten eine Testmail, um den Grund zu sehen, und prüfe `[mail]` in der Konfiguration.",
    },
    mail_dropped: {
      text: "In den letzten 24 Stunden wurden Mails verworfen.",
      advice: "Prüfe den Mailserver. Links müssen neu angefordert und Einladungen neu gesendet werden.",
    },
    notifications_dropped: {
      text: "In den letzten 24 Stunden wurden Push-Benachrichtigungen verworfen.",
      advice: "Der Grund steht im Log des Servers. Die Nachrichten bleiben für ihre Empfänger ungelesen.",
    },
    server_unreachable: {
      text: "Der Server antwortet nicht.",
      advice: "Prüfe, ob er läuft und die anderen Server ihn erreichen, und lies sein Log.",
    },
    outdated_server: { text: "Der Server hat eine ältere Version.", advice: "Aktualisiere ihn." },
    old_server_vanished: {
      text: "Der Server ist mit der vorigen Version verschwunden, deshalb lässt sich das Update nicht abschließen.",
      advice:
        "Starte ihn mit dieser Version, oder stelle sicher, dass er angehalten ist, und führe `rookery admin confirm-stopped NAME` aus.",
    },
    update_pending: {
      text: "Das Update ist nicht abgeschlossen, deshalb warten manche neuen Funktionen.",
      advice:
        "Das geschieht automatisch, wenn alle Server eine Weile mit dieser Version gelaufen sind. Sobald kein älterer Server mehr läuft, geht es auch mit `rookery admin finalise-update`.",
    },
    expiry_begins: {
      text: "Eine Woche nach Abschluss des Updates werden alle Nachrichten jenseits der Altersgrenze entfernt, auch die, die ruhige Räume bisher behalten haben.",
      advice:
        "Um sie zu behalten, erhöhe vorher `retention.max_age_days` oder die Grenzen einzelner Räume. `rookery admin retain` nennt den Zeitpunkt.",
    },
    update_held: {
      text: "Der Abschluss des Updates ist aufgeschoben, deshalb warten manche neuen Funktionen.",
      advice: "Führe `rookery admin finalise-update` aus, sobald du nicht mehr zur vorigen Version zurückkehren musst.",
    },
    clock_untrusted: {
      text: "Der Server vertraut seiner Uhr noch nicht.",
      advice:
        "Solange wird nichts wegen seines Alters gelöscht. Das endet nach einer Woche, oder wenn du das heutige Datum mit `rookery admin confirm-time JJJJ-MM-TT` bestätigst.",
    },
  },
  withoutProvider: "Konten ohne Anbieter",
  firstOnly: (count) => `Das sind die ersten ${count}.`,
  dropSso: "Single Sign-on nicht mehr verlangen",
  askDropSso: "Single Sign-on nicht mehr verlangen?",
  dropSsoEffect: "Passwörter gelten dann auch, wenn wieder ein Anbieter eingerichtet ist.",
  version: "Version",
  database: "Datenbank",
  databases: { sqlite: "SQLite", cql: "ScyllaDB oder Cassandra" },
  lastBackup: "Letzte Sicherung",
  noBackup: { sqlite: "Noch nie", cql: "Rookery nicht bekannt" },
  jobs: "Wartende Aufgaben",

  usage: "Die letzten 30 Tage",
  usageHelp: "Tage beginnen um Mitternacht UTC.",
  activePeople: "Aktive Personen",
  messages: "Nachrichten",
  chart: (title, days, most) => `${title} an jedem der letzten ${days} Tage: höchstens ${most}`,
  highest: (most) => `Höchstwert: ${most}`,
  asTable: "Als Tabelle zeigen",
  day: "Tag",

  servers: "Server",
  server: "Server",
  thisServer: "Dieser Server",
  connections: "Verbindungen",
  disks: "Datenträger",
  states: { joining: "Startet", ready: "Läuft", draining: "Übergibt", leaving: "Hält an" },
  noResponse: "Keine Antwort",
  folders: { store: "Datenbank", files: "Dateien" },
  free: (folder, free, size) => `${folder}: ${free} von ${size} frei`,
  failingWebhooks: "Fehlschlagende Webhooks",

  storage: "Speicher",
  measuredAt: (when) => `Hochgeladene Dateien, und wer am meisten hat. Gemessen am ${when}.`,
  measure: "Jetzt messen",
  measuring: "Wird gemessen …",
  total: "Insgesamt",
  files: (count) => inGerman(count, "Datei", "Dateien"),
  noFiles: "Es wurden keine hochgeladenen Dateien gefunden.",

  mail: "Mail",
  mailHelp: "Prüfe, ob der Mailserver Mails von Rookery annimmt.",
  noMail:
    "Es ist kein Mailserver eingerichtet. Um Einladungen und Passwort-Links per Mail zu senden, fülle den Abschnitt [mail] der Konfiguration aus.",
  recipient: "Adresse des Empfängers",
  sendTestMail: "Testmail senden",
  mailAccepted: (to) => `Der Mailserver hat die Mail an ${to} angenommen. Prüfe, ob sie ankommt.`,
};

export const words = inLanguage({ en, de });
