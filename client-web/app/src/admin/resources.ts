/** The JSON objects of the REST routes for administrators. */
import type { Device, FileInfo, Id, MessageReport, Millis, OutgoingHook, Profile, RestRoom, Role } from "@rookery/sdk";

export interface RoomName {
  id: Id;
  name: string;
}

export type AccountKind = "member" | "guest" | "backend_user";
export type AccountState = "active" | "suspended" | "disabled" | "erasing" | "erased";
/** An empty `kind` means members and guests, and an empty `state` any. */
export interface AccountFilter {
  kind: AccountKind | "";
  state: AccountState | "";
}
export interface AccountCount {
  kind: AccountKind;
  state: AccountState;
  count: number;
}
export interface Account {
  user: Profile;
  full_name?: string;
  email?: string;
  created_at: Millis;
  last_visit?: Millis;
  online: boolean;
  erased: boolean;
  state: AccountState;
  /** `limited`: named in `admin.accounts`, and may only read the activity log and dismiss reports. */
  administration?: "full" | "limited";
}
export interface AccountDetails extends Account {
  rooms: (RoomName & { role: Role })[];
  devices: Omit<Device, "current">[];
  bots: Profile[];
}
export interface HandOver {
  rooms: number;
  bots: number;
  webhooks: number;
  /** Encrypted rooms that the recipient is not in, and rooms that have banned the recipient. */
  skipped: RoomName[];
  working_secrets: WorkingSecret[];
  /** Servers of 0.4.0 renew no URLs. */
  renewed?: { id: Id; name: string; url: string }[];
}
export interface ResetLink {
  user: Profile;
  /** Absent for the operator. */
  created_by?: Profile;
  expires_at: Millis;
}

export interface Invitation {
  mail_failed?: true;
  id: Id;
  /** Absent for the operator. */
  created_by?: Profile;
  created_at: Millis;
  expires_at: Millis;
  max_uses?: number;
  uses: number;
  email?: string;
  guest?: boolean;
  rooms: RoomName[];
  /** The newest 20. */
  used_by: Profile[];
}
export interface InvitationRequest {
  expires_in_s: number;
  max_uses?: number;
  rooms: Id[];
  guest: boolean;
}
export interface InvitedRecipient {
  /** An e-mail address, or a line that has none. */
  recipient: string;
  outcome: "invited" | "imported" | "already_invited" | "has_account" | "invalid" | "rate_limited";
}

/** An imported account that waits for its user. */
export interface UnclaimedAccount {
  user: Profile;
  email?: string;
  link_expires_at?: Millis;
  mailed_at?: Millis;
}
/** The numbers for all pages of such accounts. */
export interface UnclaimedCounts {
  total: number;
  not_mailed: number;
}
export interface ClaimMail {
  user: Profile;
  outcome: "mailed" | "no_address" | "not_waiting" | "rate_limited";
}

export interface Report extends MessageReport {
  /** Absent for limited administrators, as is the name. */
  room_kind?: "room" | "direct" | "group";
  room_name?: string;
}

/** A file of an encrypted message, with the keys that its report has revealed. */
export interface ReportedFile {
  file: FileInfo;
  /** The content as it was uploaded, for some minutes. */
  url: string;
}

/** Without limits, everything is kept. */
export interface Retention {
  max_age_days?: number;
  max_entries?: number;
}
export interface AdminRoom extends RestRoom {
  owners: Profile[];
  last_activity?: Millis;
  /** Absent if the server's default applies. */
  retention?: Retention;
}
export interface RoomMember {
  user: Profile;
  role: Role;
}

export type Who = "everybody" | "administrators";
/** The settings that the form changes. An empty `name` or `colour` removes it. */
export interface SettingsChange {
  name: string;
  colour: string;
  call_url: string;
  registration: "open" | "invited" | "closed";
  inviters: Who;
  room_creators: Who;
  bot_creators: Who;
  default_rooms: Id[];
  default_rooms_for_api: boolean;
  /** Which accounts with a password need a second factor. */
  second_factor: "optional" | Who;
  require_sso: boolean;
}
export interface Settings extends Omit<SettingsChange, "name" | "colour" | "call_url" | "default_rooms"> {
  call_url?: string;
  calls?: boolean;
  name?: string;
  colour?: string;
  logo?: string;
  default_rooms: RoomName[];
  /** Set by the configuration. */
  fixed: ("registration" | "bot_creators")[];
  retention: Retention;
  /** Retention removes whole blocks of this many entries. */
  retention_step: number;
  mail: boolean;
  files: boolean;
}

/** An OpenID Connect provider of the configuration, with the URIs that have to be registered there. */
export interface ConfiguredProvider {
  name: string;
  label: string;
  issuer: string;
  redirect_uri: string;
  logout_uri: string;
}

export interface Integration {
  kind: "bot" | "incoming_webhook" | "command" | "outgoing_webhook";
  id: Id;
  /** For outgoing webhooks, the receiver's host. */
  name: string;
  owner?: Profile;
  room?: RoomName;
  switched_off: boolean;
  /** It does not work because of the state of its owner's account. */
  paused?: boolean;
  /** It keeps working while its owner is suspended. */
  exempt?: boolean;
  state?: OutgoingHook["state"];
  failures?: number;
}
/** An integration through which `holder` can read or write without their account. */
export interface WorkingSecret {
  integration: Integration;
  holder?: Profile;
}

export interface ServerHealth {
  /** Absent outside a cluster. */
  name?: string;
  /** It has answered this request. */
  this: boolean;
  state: string;
  version: string;
  rooms: number;
  connections: number;
  answered: boolean;
  disks: { folder: "store" | "files"; free_bytes: number; size_bytes: number }[];
  errors: { level: "error" | "warning"; message: string; source: string; times: number; at: Millis }[];
}
export interface Health {
  version: string;
  database: "sqlite" | "cql";
  last_backup?: Millis;
  job_backlog: number;
  failing_webhooks: Integration[];
  /** Their labels. */
  providers_down: string[];
  /** The first 100. */
  accounts_without_provider: Profile[];
  working_secrets: WorkingSecret[];
  mail: boolean;
  servers: ServerHealth[];
  /** `text` and `advice` are in English. */
  problems: { code: string; server?: string; text: string; advice: string }[];
}
export interface StorageUse {
  measured_at?: Millis;
  files: number;
  bytes: number;
  largest: { user: Profile; files: number; bytes: number }[];
}
export interface DailyUsage {
  /** 00:00 UTC. */
  day: Millis;
  active_users: number;
  messages: number;
}

export interface ActivityEntry {
  at: Millis;
  /** Absent for the operator, and for clients that were not signed in. Only the latter have an `address`. */
  actor?: Id;
  action: string;
  subject: string;
  address?: string;
  detail: string;
  actor_name?: string;
  /** Of the user that `subject` or `detail` names. */
  user_name?: string;
  other_name?: string;
  /** Empty for a direct room. */
  room_name?: string;
}
export interface ActivityFilter {
  about?: Id | undefined;
  room?: Id | undefined;
  since?: Millis;
  until?: Millis;
}

export const KEY_SCOPES = ["tokens", "users", "erase", "rooms", "write", "read"] as const;
export type KeyScope = (typeof KEY_SCOPES)[number];
export interface ApiKey {
  id: string;
  scopes: KeyScope[];
  created_at: Millis;
  /** Only a key that was replaced expires. */
  expires_at?: Millis;
}
export interface Backend {
  name: string;
  display_name: string;
  created_at: Millis;
  keys: ApiKey[];
  webhook?: { host: string; failures: number; last_error?: string };
  message_hook?: { host: string; last_error?: string };
  staff: Profile[];
}
export interface KeyRequest {
  scopes: KeyScope[];
  display_name?: string;
  /** The id of a key, which then works for 24 more hours. */
  replaces?: string;
}
