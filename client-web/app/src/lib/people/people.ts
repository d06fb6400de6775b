/** The people of a room whom a message can mention. One page of them is loaded for each message with an `@`; the server finds the others. */
import {
  bodyOf,
  findMentioned,
  mentionsOf,
  withGroupNames,
  withNames,
  type Body,
  type Id,
  type ListedRoom,
  type Mentions,
  type Profile,
} from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { labelOf, withLabels, withoutLabels } from "../composer/labels.js";
import { mayMentionAll } from "../rooms/permissions.js";
import { fold } from "../search/fold.js";
import { aliasOf, byMentionName, isSmallRoom, MOST_MENTIONED, namedIn, NAMES_OF_EVERYBODY, namesIn, personIn } from "../markup/mentions.js";
import { hasUserName, isActive } from "./profiles.js";
import { groupNamesIn, groupsIn, loadProfiles, userGroups, type UserGroup } from "../../team/groups.js";

/** Those who wrote or came last are suggested first: as many entries are looked at. */
const RECENT_ENTRIES = 200;
/** A search waits for the next key for this long. */
const PAUSE_MS = 150;
/** The members that a search asks for, and the most pages that it reads to find any. */
const [FOUND, SEARCH_PAGES] = [20, 3];
/** After these changes, somebody is no member. */
const OUTSIDE = ["left", "kicked", "banned", "unbanned", "invited"];

const profilesOf = (mentions: Mentions | undefined): Profile[] => mentions?.users.flatMap((user) => chat.profiles.get(user) ?? []) ?? [];

/** The active people of the user groups in a text, without the user: those in the room, and the others. */
export interface GroupReach {
  groups: UserGroup[];
  present: Profile[];
  absent: Profile[];
}

/** Adds the groups and their people to a body. The users whom it already mentions come first within the limit. */
export function withReach({ groups: _, ...body }: Body, { groups, present }: GroupReach): Body {
  if (!groups.length) return body;
  const users = [...new Set([...mentionsOf({ kind: "message", body }).users, ...present.map(({ id }) => id)])].slice(0, MOST_MENTIONED);
  return { ...body, ...(users.length && { mentions: { ...(body["mentions"] as object), users } }), groups: groups.map(({ name }) => name) };
}

export class RoomPeople {
  readonly #members = new Map<Id, Profile>();
  /** The members whom the server has reported since `reload`. The user names of others may belong to somebody else by now. */
  readonly #confirmed = new Set<Id>();
  #first: Promise<void> | null = null;
  #isLoading = false;
  /** The first page had all members. */
  #isComplete = false;
  /** The members whom the server has found for a name. */
  readonly #resolved = new Map<string, Profile>();
  #searched = "";

  constructor(private readonly room: () => ListedRoom) {}

  /** Loads the first page of members. */
  load(): Promise<void> {
    this.#isLoading ||= !this.#first;
    this.#first ??= chat.rookery.rest
      .members(this.room().id)
      .then(
        ({ items, next }) => {
          this.#learn(items.map(({ user }) => user));
          this.#isComplete = !next;
        },
        () => void (this.#first = null),
      )
      .finally(() => (this.#isLoading = false));
    return this.#first;
  }

  /** As `load`, for a new message. The page is not told when a member is renamed, so earlier responses no longer say who has a name. */
  reload(): Promise<void> {
    if (!this.#isLoading) {
      this.#first = null;
      this.#confirmed.clear();
      this.#resolved.clear();
      if (!this.#isComplete) this.#members.clear();
    }
    return this.load();
  }

  /** Whether `search` may find further members. In an encrypted room, the server must not learn what is typed. */
  get hasMore(): boolean {
    return !this.#isComplete && !this.room().encrypted;
  }

  /** Loads members for `find`, unless another search follows at once. */
  async search(text: string): Promise<void> {
    this.#searched = text;
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    // An alias has dots where the display name has spaces.
    const q = this.room().external_id ? text.split(".")[0]! : text;
    let cursor: string | null = null;
    for (let pages = 0; pages < SEARCH_PAGES && this.#searched === text; pages++) {
      const page = await chat.rookery.rest.findMembers(this.room().id, { q, cursor, limit: FOUND });
      this.#learn(page.items.map(({ user }) => user));
      cursor = page.next ?? null;
      if (!cursor || this.find(text, 1).length) break;
    }
    // The pages may have ended before the member with exactly this name.
    if (cursor && this.#searched === text) await this.resolve(`@${text}`);
  }

  /** The names in a text that stand for no loaded member. */
  unknownIn(text: string): string[] {
    const names = new Set(namesIn(text).map((name) => name.slice(1).toLowerCase()));
    const known = new Set(names.size ? [...NAMES_OF_EVERYBODY, chat.me?.name, ...this.#byName().keys()] : []);
    return [...names].filter((name) => !personIn(`@${name}`, (one) => known.has(one) || undefined)).slice(0, MOST_MENTIONED);
  }

  /** Loads the members whom a text names, for `namedIn`. */
  async resolve(text: string): Promise<void> {
    const names = this.unknownIn(text);
    if (!names.length) return;
    const found = await findMentioned(chat.rookery, this.room().id, names);
    for (const [name, person] of found) this.#resolved.set(name, person);
    this.#learn([...found.values()]);
  }

  /** Loads the members whom the user groups in a text stand for, for `namedIn`. The server is not told the names of the groups. */
  async resolveGroups(text: string): Promise<GroupReach> {
    if (text.includes("@")) await userGroups.load();
    return this.reachOf(groupsIn(text));
  }

  /** As `resolveGroups`, for loaded groups. */
  async reachOf(groups: UserGroup[]): Promise<GroupReach> {
    if (!groups.length) return { groups, present: [], absent: [] };
    const ids = new Set(groups.flatMap(({ members }) => members).filter((id) => id !== chat.me?.id));
    const [profiles] = await Promise.all([loadProfiles([...ids]), this.load()]);
    chat.rookery.people.learn(profiles);
    const active = profiles.filter(isActive);
    const inRoom = new Set(this.#isComplete ? this.#all().map(({ id }) => id) : []);
    for (let at = 0; at < active.length && !this.#isComplete; at += MOST_MENTIONED) {
      const found = [
        ...(
          await findMentioned(
            chat.rookery,
            this.room().id,
            active.slice(at, at + MOST_MENTIONED).map(({ name }) => name),
          )
        ).values(),
      ];
      this.#learn(found);
      for (const { id } of found) inRoom.add(id);
    }
    return { groups, present: active.filter(({ id }) => inRoom.has(id)), absent: active.filter(({ id }) => !inRoom.has(id)) };
  }

  /** A body that waits in the outbox until the unconfirmed names and the user groups in `text` are looked up. */
  withLookups(body: Body, text: string): Body {
    return withGroupNames(withNames(body, this.unknownIn(text)), groupNamesIn(text));
  }

  /** Whether the user may mention everybody. */
  get mayCallAll(): boolean {
    // The view has no `member_count`, so that number arrives a moment after the room has opened.
    const count = this.room().member_count ?? (this.#isComplete ? 0 : Infinity);
    return mayMentionAll(this.room(), isSmallRoom(count, this.#all()));
  }

  /** Whose name, or a word of it, begins like `text`. `only`: looks among those whom a message mentions. */
  find(text: string, most: number, only?: Mentions): Profile[] {
    const wanted = fold(text);
    const fits = (person: Profile) =>
      ((hasUserName(person) ? person.name : aliasOf(person)) ?? "").startsWith(wanted) ||
      fold(person.display_name)
        .split(/[\s._-]+/)
        .some((word) => word.startsWith(wanted));
    const holders = this.#byName();
    const hasOwnName = ({ id, name }: Profile) => (holders.get(name)?.id ?? id) === id;
    return (only ? profilesOf(only) : this.#all().filter(hasOwnName))
      .filter(({ system }) => !system)
      .filter(isActive)
      .filter(fits)
      .sort((a, b) => Number(b.name === wanted) - Number(a.name === wanted))
      .slice(0, most);
  }

  /** What is written after `@` to mention this person. */
  mentionName(person: Profile): string {
    return [...this.#byName()].find(([name, { id }]) => id === person.id && name !== person.name)?.[0] ?? labelOf(person, this.#known());
  }

  /** A message's text, for the field. `mentions`: as in `fromField`. */
  toField(text: string, mentions?: Mentions): string {
    return withLabels(text, mentions ? profilesOf(mentions) : this.#known());
  }

  /** The field's text, for storing. `mentions`: those of the message that is edited. */
  fromField(text: string, mentions?: Mentions): string {
    return text.includes("@") ? withoutLabels(withoutLabels(text, profilesOf(mentions)), this.#known()) : text;
  }

  /**
   * The loaded members whom a text names by their own names, also if the user may not mention everybody. A reply mentions the author of
   * its target, unless that is a bot.
   */
  namedDirectlyIn(text: string, repliedTo?: Id): Mentions {
    const known = text.includes("@") ? this.#byName() : [];
    const isPerson = repliedTo !== chat.me?.id && !chat.profiles.get(repliedTo ?? "")?.bot;
    return namedIn(text, new Map([...known].map(([name, { id }]) => [name, id])), isPerson ? repliedTo : undefined);
  }

  /**
   * As `namedDirectlyIn`, with the loaded members of user groups. A name that a member and a user group share stands for both, so nobody
   * takes over a group's mentions by registering it.
   */
  namedIn(text: string): Mentions {
    const { users, room } = this.namedDirectlyIn(text);
    const grouped = new Set(groupsIn(text).flatMap(({ members }) => members));
    const ofGroups = grouped.size
      ? this.#all()
          .filter((person) => grouped.has(person.id) && isActive(person))
          .map(({ id }) => id)
      : [];
    return { users: [...new Set([...users, ...ofGroups])].slice(0, MOST_MENTIONED), room };
  }

  /** The people whom a text names, and who are not in the room. */
  async outsidersIn(text: string): Promise<Profile[]> {
    const names = namesIn(text);
    // Guests can't look people up. In an encrypted room, the server would learn the names.
    if (!names.length || chat.isRestricted || (await chat.rookery.isEncrypted(this.room().id))) return [];
    // The next message may cause a `reload` meanwhile.
    const asked = this.unknownIn(text);
    await this.resolve(text);
    const found = await Promise.all(
      this.unknownIn(text)
        .filter((name) => asked.includes(name))
        .map(async (name) => {
          const { items } = await chat.rookery.rest.findUsers(name.replace(/[._-]+$/, ""));
          return personIn(`@${name}`, (one) => items.find((profile) => profile.name === one && isActive(profile)))?.person ?? [];
        }),
    );
    return [...new Map(found.flat().map((profile) => [profile.id, profile])).values()];
  }

  #learn(profiles: Profile[]): void {
    chat.rookery.people.learn(profiles);
    for (const profile of profiles) {
      this.#members.set(profile.id, profile);
      this.#confirmed.add(profile.id);
    }
  }

  /** Only all members together show that an alias is unique. Generated user names never change, so they need no confirmation. */
  #byName(): Map<string, Profile> {
    const all = this.#all();
    const resolved = [...this.#resolved].filter(([, person]) => all.some(({ id }) => id === person.id));
    const isCertain = (person: Profile) => !hasUserName(person) || this.#confirmed.has(person.id);
    const found = [...(this.#isComplete ? byMentionName(all) : resolved)].filter(([, person]) => isCertain(person));
    return new Map([...found, ...all.filter(isCertain).map((person) => [person.name, person] as const)]);
  }

  /** Whom a label can stand for. Unless all members are loaded, all people whom this page knows count. */
  #known(): Profile[] {
    return this.#isComplete ? this.#all() : [...chat.profiles.values()].filter(({ id }) => id !== chat.me?.id);
  }

  /** Everybody but the user, each once. */
  #all(): Profile[] {
    const { entries } = chat.rookery.timeline(this.room().id);
    const recent = entries
      .slice(-RECENT_ENTRIES)
      .reverse()
      .flatMap(({ kind, from, body }) => chat.profiles.get(kind === "membership" ? String(body?.["user"]) : from) ?? []);
    const all = new Map([...recent, ...this.#members.values()].map((profile) => [profile.id, chat.profiles.get(profile.id) ?? profile]));
    const isOutside = new Map<Id, boolean>();
    for (const { user, change } of entries.flatMap((entry) => bodyOf(entry, "membership") ?? [])) {
      if (change === "joined" || OUTSIDE.includes(change)) isOutside.set(user, change !== "joined");
    }
    for (const [user, is] of isOutside) if (is) all.delete(user);
    all.delete(chat.me?.id ?? "");
    return [...all.values()];
  }
}
