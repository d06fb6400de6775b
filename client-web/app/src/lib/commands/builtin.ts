/** The commands that the application carries out itself. Those that the terminal client has too mean the same there. */
import type { ListedRoom, PresenceStatus, Profile } from "@rookery/sdk";
import { when } from "../../later/wording.js";
import { newPoll } from "../../polls/opened.svelte.js";
import { MOST_OPTIONS, typedPoll } from "../../polls/poll.js";
import { commandTexts as words } from "../../texts/commands.js";
import { chat } from "../chat.svelte.js";
import { isEmbedded } from "../page/host.js";
import { closeConversation } from "../rooms/closed.svelte.js";
import { loadNamed } from "../rooms/older.svelte.js";
import { isConversation } from "../rooms/conversations.js";
import { mayInvite } from "../rooms/permissions.js";
import { isolated } from "../markup/direction.js";
import { fold } from "../search/fold.js";
import { inviteUser } from "../rooms/invite.js";
import { t } from "../settings/language.svelte.js";
import { notifications } from "../notifications/notifications.svelte.js";
import { chooseStatus, pauseUntil, usualStatus } from "../people/dnd.svelte.js";
import { roomHref, router } from "../navigation/route.svelte.js";
import { answers } from "./answers.svelte.js";
import { catalogue } from "./catalogue.svelte.js";
import { PAUSE_MOST_S, pauseOf, type BuiltIn } from "./syntax.js";

/** A command can't be carried out as it was written. The message is for the user. */
export class Misuse extends Error {}

/** `place`: the writing field. `text`: what follows the name. */
interface Call {
  room: ListedRoom;
  place: string;
  text: string;
}

/** People that one command invites. */
const INVITED_MOST = 20;
const { rest } = chat.rookery;

function misused(name: BuiltIn): never {
  throw new Misuse(words.writeLike(`/${name} ${words.builtIn[name].usage}`.trim()));
}

/** Only the exact name counts: a guess could invite a stranger. */
async function personNamed(written: string): Promise<Profile> {
  const name = written.replace(/^@/, "").toLowerCase();
  const found = /^[\w.-]{1,32}$/.test(name) && (await rest.findUsers(name)).items.find((one) => one.name === name);
  if (!found) throw new Misuse(words.nobodyNamed(name));
  return found;
}

/** The end of a pause such as "2h" or "until tomorrow". */
async function endOf(name: BuiltIn, text: string): Promise<number> {
  const [seconds, now] = [pauseOf(text), Date.now()];
  const end = seconds ? now + seconds * 1000 : isEmbedded ? NaN : (await import("../../later/command.js")).readEnd(text, now);
  return end > now && end <= now + PAUSE_MOST_S * 1000 ? end : misused(name);
}

const status =
  (name: BuiltIn & PresenceStatus) =>
  async ({ text }: Call) => {
    if (text) misused(name);
    await chooseStatus(name);
    chat.tell(`${t.statusLabel}: ${t.statusChoices[name]}`);
  };

export const BUILT_INS: Record<BuiltIn, (call: Call) => void | Promise<void>> = {
  help({ room, place }) {
    catalogue.load(room).catch(() => {});
    answers.add(place, "help", "help");
  },

  poll({ place, text }) {
    const typed = typedPoll(text);
    if (typed.options.length > MOST_OPTIONS) throw new Misuse(words.tooManyOptions(MOST_OPTIONS));
    newPoll.opened = { ...typed, place };
  },

  async remind({ text }) {
    // The condition keeps the module out of the element's build.
    if (!isEmbedded) await (await import("../../later/command.js")).remind(text);
  },

  async topic({ room, place, text }) {
    if (isConversation(room)) throw new Misuse(words.onlyInRooms);
    if (!text) return answers.add(place, "topic", { text: room.topic || t.hasNoTopic });
    if (room.role === "member") throw new Misuse(words.onlyAdministrators);
    chat.rookery.learnRoom({ ...room, ...(await rest.changeRoom(room.id, { topic: text.replace(/\s+/g, " ") })), role: room.role });
  },

  async invite({ room, text }) {
    if (isConversation(room)) throw new Misuse(words.onlyInRooms);
    if (!mayInvite(room)) throw new Misuse(words.onlyAdministrators);
    const names = [...new Set(text.split(/[\s,]+/).filter(Boolean))];
    if (!names.length) misused("invite");
    if (names.length > INVITED_MOST) throw new Misuse(words.tooManyInvited(INVITED_MOST));
    // All are looked up first, so that a wrong name invites nobody.
    const people = await Promise.all(names.map(personNamed));
    for (const profile of people) await inviteUser(room.id, profile);
    chat.tell(people.map((one) => t.wasInvited(isolated(one.display_name))).join(" "));
  },

  async mute({ room, text }) {
    const until = text ? await endOf("mute", text) : 0;
    notifications.choose(room.id, until ? { muted_until: until } : { level: "nothing" });
    chat.tell(until ? words.mutedUntil(when(until)) : words.muted);
  },

  unmute({ room, text }) {
    if (text) misused("unmute");
    notifications.choose(room.id, { muted_until: 0, ...(notifications.of(room.id).level === "nothing" && { level: null }) });
    chat.tell(words.unmuted);
  },

  async dm({ text }) {
    if (!text || /\s/.test(text)) misused("dm");
    await chat.writeTo(await personNamed(text));
  },

  async join({ text }) {
    const wanted = text.replace(/^#/, "") || misused("join");
    const isMeant = ({ id, name }: { id: string; name?: string | null }) => id === wanted || fold(name ?? "") === fold(wanted);
    await loadNamed(wanted);
    const own = chat.rooms.find(isMeant);
    if (own?.role) return router.go(roomHref(own.id));
    const found = own ? [own] : /^[0-9a-f]{32}$/.test(wanted) ? [{ id: wanted }] : (await rest.publicRooms(wanted)).items.filter(isMeant);
    if (found.length !== 1) throw new Misuse(found.length ? words.severalRooms(wanted) : words.noRoomNamed(wanted));
    await chat.join(found[0]!.id);
  },

  async create({ text }) {
    if (!chat.permissions.create_rooms) throw new Misuse(t.administratorsCreateRooms);
    const room = await rest.createRoom({ name: text || misused("create"), visibility: "public", history: "all" });
    chat.rookery.learnRoom({ head: 1, unread: 0, read_seq: 1, ...room, role: "owner" });
    router.go(roomHref(room.id));
  },

  async leave({ room, text }) {
    if (text) misused("leave");
    await (room.visibility === "direct" && !isEmbedded ? closeConversation(room) : chat.leave(room.id));
  },

  online: status("online"),
  away: status("away"),
  async dnd(call) {
    if (/^(?:off|aus)$/i.test(call.text)) return status(usualStatus())({ ...call, text: "" });
    await (call.text ? pauseUntil(await endOf("dnd", call.text)) : status("dnd")(call));
  },
  invisible: status("invisible"),
};
