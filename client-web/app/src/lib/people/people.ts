/** The people of a room whom a message can mention. They are loaded when somebody first writes `@` there. */
import { bodyOf, type Id, type ListedRoom, type Mentions, type Profile } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { labelOf, withLabels, withoutLabels } from "../composer/labels.js";
import { mayMentionAll } from "../rooms/permissions.js";
import { fold } from "../search/fold.js";
import { aliasOf, byMentionName, isSmallRoom, MOST_MENTIONED, namedIn, NAMES_OF_EVERYBODY, namesIn, personIn } from "../markup/mentions.js";
import { hasUserName, isActive } from "./profiles.js";

/** Those who wrote or came last are suggested first: as many entries are looked at. */
const RECENT_ENTRIES = 200;
/** After these changes, somebody is no member. */
const OUTSIDE = ["left", "kicked", "banned", "unbanned", "invited"];

const profilesOf = (mentions: Mentions | undefined): Profile[] => mentions?.users.flatMap((user) => chat.profiles.get(user) ?? []) ?? [];

export class RoomPeople {
  #members: Profile[] = [];
  #first: Promise<void> | null = null;
  /** The page behind the last one that has come. */
  #next: Promise<void> | null = null;

  constructor(private readonly room: () => ListedRoom) {}

  /** Done with the first page; the others follow. */
  load(): Promise<void> {
    this.#first ??= this.#page(null).catch(() => void (this.#first = null));
    return this.#first;
  }

  async loadAll(): Promise<void> {
    await this.load();
    while (this.#next) await this.#next;
  }

  /** Whether the user may mention everybody. */
  get mayCallAll(): boolean {
    return mayMentionAll(this.room(), isSmallRoom(this.room().member_count ?? Infinity, this.#all()));
  }

  /** Whose name, or a word of it, begins like `text`. */
  find(text: string, most: number): Profile[] {
    const wanted = fold(text);
    const fits = (person: Profile) => ((hasUserName(person) ? person.name : aliasOf(person)) ?? "").startsWith(wanted)
      || fold(person.display_name).split(/[\s._-]+/).some((word) => word.startsWith(wanted));
    return this.#all().filter(({ system }) => !system).filter(isActive).filter(fits).sort((a, b) => Number(b.name === wanted) - Number(a.name === wanted)).slice(0, most);
  }

  /** What is written after `@` to mention this person. */
  mentionName(person: Profile): string {
    const all = this.#all();
    return [...byMentionName(all)].find(([name, { id }]) => id === person.id && name !== person.name)?.[0] ?? labelOf(person, all);
  }

  /** A message's text, for the field. `mentions`: as in `fromField`. */
  toField(text: string, mentions?: Mentions): string {
    return withLabels(text, mentions ? profilesOf(mentions) : this.#all());
  }

  /** The field's text, for storing. `mentions`: those of the message that is edited. */
  fromField(text: string, mentions?: Mentions): string {
    return text.includes("@") ? withoutLabels(withoutLabels(text, profilesOf(mentions)), this.#known()) : text;
  }

  /** Whom a text names, also if the user may not mention everybody. A reply mentions the author of its target, unless that is a bot. */
  namedIn(text: string, repliedTo?: Id): Mentions {
    const known = text.includes("@") ? this.#known() : [];
    const isPerson = repliedTo !== chat.me?.id && !chat.profiles.get(repliedTo ?? "")?.bot;
    return namedIn(text, new Map([...byMentionName(known)].map(([name, { id }]) => [name, id])), isPerson ? repliedTo : undefined);
  }

  /** The people whom a text names, and who are not in the room. */
  async outsidersIn(text: string): Promise<Profile[]> {
    const names = namesIn(text);
    // Guests can't look people up. In an encrypted room, the server would learn the names.
    if (!names.length || chat.isRestricted || (await chat.rookery.isEncrypted(this.room().id))) return [];
    await this.loadAll();
    const inside = new Set([...NAMES_OF_EVERYBODY, chat.me?.name, ...byMentionName(this.#all()).keys()]);
    const unknown = [...new Set(names)].filter((name) => !personIn(name, (one) => inside.has(one) || undefined));
    const found = await Promise.all(unknown.slice(0, MOST_MENTIONED).map(async (name) => {
      const { items } = await chat.rookery.rest.findUsers(name.slice(1).replace(/[._-]+$/, "").toLowerCase());
      return personIn(name, (one) => items.find((profile) => profile.name === one && isActive(profile)))?.person ?? [];
    }));
    return this.#members.length ? [...new Map(found.flat().map((profile) => [profile.id, profile])).values()] : [];
  }

  async #page(cursor: string | null): Promise<void> {
    const page = await chat.rookery.rest.members(this.room().id, cursor);
    const profiles = page.items.map((member) => member.user);
    chat.rookery.people.learn(profiles);
    this.#members = [...this.#members, ...profiles];
    this.#next = page.next ? this.#page(page.next).catch(() => void (this.#next = null)) : null;
  }

  /** Before the members are loaded, such as without a connection, all people whom this page knows count. */
  #known(): Profile[] {
    return this.#members.length ? this.#all() : [...chat.profiles.values()].filter(({ id }) => id !== chat.me?.id);
  }

  /** Everybody but the user, each once. */
  #all(): Profile[] {
    const { entries } = chat.rookery.timeline(this.room().id);
    const recent = entries.slice(-RECENT_ENTRIES).reverse().flatMap(({ kind, from, body }) => chat.profiles.get(kind === "membership" ? String(body?.["user"]) : from) ?? []);
    const all = new Map([...recent, ...this.#members].map((profile) => [profile.id, chat.profiles.get(profile.id) ?? profile]));
    const isOutside = new Map<Id, boolean>();
    for (const { user, change } of entries.flatMap((entry) => bodyOf(entry, "membership") ?? [])) {
      if (change === "joined" || OUTSIDE.includes(change)) isOutside.set(user, change !== "joined");
    }
    for (const [user, is] of isOutside) if (is) all.delete(user);
    all.delete(chat.me?.id ?? "");
    return [...all.values()];
  }
}
