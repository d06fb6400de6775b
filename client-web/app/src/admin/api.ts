/** The REST routes for administrators. They are not in the SDK, which every user loads. `password` is the caller's own. */
import { filesOf, type Id, type List, type Millis, type Seq } from "@rookery/sdk";
import type { ProviderCheck, SignInMethods } from "@rookery/sdk/signin";
import { chat } from "../lib/chat.svelte.js";
import type { Password } from "../signin/proof.svelte.js";
import type { UserGroup } from "../team/groups.js";
import type { Cursor } from "./paged.js";
import type {
  Account,
  AccountCount,
  AccountDetails,
  AccountFilter,
  ActivityEntry,
  ActivityFilter,
  AdminRoom,
  Backend,
  ClaimMail,
  ConfiguredProvider,
  DailyUsage,
  HandOver,
  Health,
  Integration,
  Invitation,
  InvitationRequest,
  InvitedRecipient,
  KeyRequest,
  Report,
  ReportedFile,
  ResetLink,
  Retention,
  RoomMember,
  RoomName,
  Settings,
  SettingsChange,
  StorageUse,
  UnclaimedAccount,
  UnclaimedCounts,
} from "./resources.js";

export const PAGE_SIZE = 50;

const ask = <T = void>(method: string, path: string, body?: unknown): Promise<T> =>
  chat.rookery.auth.request<T>(method, `/v1/${path}`, body);

function page<T>(path: string, cursor: Cursor, filter: object = {}): Promise<List<T>> {
  const given = Object.entries({ limit: PAGE_SIZE, cursor, ...filter }).filter(([, value]) => (value ?? "") !== "");
  return ask("GET", `${path}?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}`);
}

export const api = {
  users: (q: string, cursor: Cursor, filter?: AccountFilter) => page<Account>("admin/users", cursor, { q, ...filter }),
  userCounts: (cursor: Cursor) => page<AccountCount>("admin/user-counts", cursor, { limit: null }),
  administrators: () => ask<List<Account>>("GET", "admin/administrators"),
  user: (user: Id) => ask<AccountDetails>("GET", `admin/users/${user}`),
  rename: (user: Id, names: { name?: string; display_name?: string }) => ask<Account>("PATCH", `admin/users/${user}`, names),
  disable: (user: Id) => ask("POST", `admin/users/${user}/disable`),
  suspend: (user: Id) => ask("POST", `admin/users/${user}/suspend`),
  enable: (user: Id) => ask("POST", `admin/users/${user}/enable`),
  signOut: (user: Id) => ask("POST", `admin/users/${user}/sign-out`),
  erase: (user: Id, password: Password) => ask("POST", `admin/users/${user}/erase`, { password }),
  handOver: (user: Id, to: Id, replace_secrets: boolean, password: Password) =>
    ask<HandOver>("POST", `admin/users/${user}/hand-over`, { to, replace_secrets, password }),
  setRole: (user: Id, administrator: boolean, password: Password) => ask("PUT", `admin/users/${user}/role`, { administrator, password }),
  setGuest: (user: Id, isGuest: boolean) => ask(isGuest ? "PUT" : "DELETE", `admin/users/${user}/guest`),
  signInMethods: (user: Id) => ask<SignInMethods>("GET", `admin/users/${user}/sign-in`),
  resetSecondFactor: (user: Id, password: Password) => ask("POST", `admin/users/${user}/reset-second-factor`, { password }),
  unlink: (user: Id, password: Password) => ask("POST", `admin/users/${user}/unlink`, { password }),

  resetLinks: () => ask<List<ResetLink>>("GET", "admin/reset-links"),
  createResetLink: (user: Id, password: Password) =>
    ask<{ url: string; expires_at: Millis }>("POST", `admin/users/${user}/reset-link`, { password }),
  revokeResetLink: (user: Id) => ask("DELETE", `admin/users/${user}/reset-link`),
  invitations: (cursor: Cursor) => page<Invitation>("admin/invites", cursor),
  invite: (request: InvitationRequest) => ask<Invitation & { url: string }>("POST", "invites", request),
  inviteList: (recipients: string, request: InvitationRequest) =>
    ask<List<InvitedRecipient>>("POST", "admin/invite-lists", { recipients, ...request }),
  unclaimed: (cursor: Cursor) =>
    page<UnclaimedAccount>("admin/unclaimed-accounts", cursor) as Promise<List<UnclaimedAccount> & UnclaimedCounts>,
  mailClaimLinks: (users?: Id[]) => ask<List<ClaimMail>>("POST", "admin/claim-mails", { users }),
  revokeInvitation: (id: Id) => ask("DELETE", `admin/invites/${id}`),
  roomInvitations: (cursor: Cursor) => page<Invitation>("admin/room-invites", cursor),
  revokeRoomInvitation: (room: RoomName, id: Id) => ask("DELETE", `admin/rooms/${room.id}/invites/${id}`),

  reports: (cursor: Cursor) => page<Report>("reports", cursor),
  /** The author has written the descriptors, so they are checked. */
  reportedFiles: async (room: Id, seq: Seq): Promise<ReportedFile[]> => {
    const { items } = await ask<List<{ file: unknown; url: string }>>("GET", `reports/${room}/${seq}/files`);
    return items.flatMap(({ file, url }) => filesOf({ body: { files: [file] } }).map((checked) => ({ file: checked, url })));
  },
  dismissReports: (room: Id, seq: Seq) => ask("DELETE", `reports/${room}/${seq}`),
  deleteReported: (room: Id, seq: Seq) => ask("POST", `admin/reports/${room}/${seq}/delete-message`),

  rooms: (q: string, cursor: Cursor) => page<AdminRoom>("admin/rooms", cursor, { q }),
  room: (room: Id) => ask<AdminRoom>("GET", `admin/rooms/${room}`),
  members: (room: Id, cursor: Cursor) => page<RoomMember>(`admin/rooms/${room}/members`, cursor),
  removeMember: (room: Id, user: Id) => ask("DELETE", `admin/rooms/${room}/members/${user}`),
  addMember: (room: Id, user: Id) => ask("PUT", `admin/rooms/${room}/members/${user}`),
  setOwner: (room: Id, user: Id, password: Password) => ask("PUT", `admin/rooms/${room}/owner`, { user, password }),
  setArchived: (room: Id, archived: boolean) => ask("PUT", `admin/rooms/${room}/archived`, { archived }),
  /** Without `retention`, the server's default applies. */
  setRetention: (room: Id, retention: Retention | undefined, password: Password) =>
    ask("PUT", `admin/rooms/${room}/retention`, { retention, password }),
  deleteRoom: (room: Id, password: Password) => ask("POST", `admin/rooms/${room}/delete`, { password }),

  settings: () => ask<Settings>("GET", "admin/settings"),
  changeSettings: (change: Partial<SettingsChange>) => ask<Settings>("PATCH", "admin/settings", change),
  setLogo: (picture: Blob) => ask<{ avatar: string }>("PUT", "admin/logo", picture),
  removeLogo: () => ask("DELETE", "admin/logo"),
  setUserGroup: ({ name, ...group }: UserGroup) => ask("PUT", `admin/user-groups/${encodeURIComponent(name)}`, group),
  deleteUserGroup: (name: string) => ask("DELETE", `admin/user-groups/${encodeURIComponent(name)}`),
  addEmoji: (name: string, picture: Blob) => ask("POST", `admin/emoji/${encodeURIComponent(name)}`, picture),
  deleteEmoji: (name: string) => ask("DELETE", `admin/emoji/${encodeURIComponent(name)}`),

  providers: () => ask<List<ConfiguredProvider>>("GET", "admin/sso"),
  testProvider: (provider: string) => ask<{ checks: ProviderCheck[] }>("POST", `admin/sso/${provider}/test`),

  health: () => ask<Health>("GET", "admin/health"),
  storage: () => ask<StorageUse>("GET", "admin/storage"),
  /** Reads every account. */
  measureStorage: () => ask<StorageUse>("POST", "admin/storage/measure"),
  usage: () => ask<List<DailyUsage>>("GET", "admin/usage"),
  testMail: (to: string) => ask("POST", "admin/test-mail", { to }),
  activity: (filter: ActivityFilter, cursor: Cursor) => page<ActivityEntry>("activity", cursor, filter),

  integrations: (cursor: Cursor) => page<Integration>("admin/integrations", cursor),
  exemptIntegration: (id: Id, exempt: boolean) => ask("PUT", `admin/integrations/${id}/exemption`, { exempt }),
  renewWebhook: (id: Id, password: Password) => ask<{ url: string }>("POST", `admin/integrations/${id}/renew`, { password }),
  switchIntegration: (id: Id, switched_off: boolean) => ask("PUT", `admin/integrations/${id}`, { switched_off }),

  backends: () => ask<List<Backend>>("GET", "admin/backends"),
  /** The first key creates its backend. */
  createKey: (backend: string, request: KeyRequest, password: Password) =>
    ask<{ key: string }>("POST", `admin/backends/${encodeURIComponent(backend)}/keys`, { ...request, password }),
  deleteBackendHooks: (backend: string) => ask("DELETE", `admin/backends/${backend}/hooks`),
  revokeKey: (backend: string, id: string) => ask("DELETE", `admin/backends/${backend}/keys/${id}`),
  addStaff: (backend: string, user: Id) => ask("PUT", `admin/backends/${backend}/staff/${user}`),
  removeStaff: (backend: string, user: Id) => ask("DELETE", `admin/backends/${backend}/staff/${user}`),
};
