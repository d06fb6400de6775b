/** What happens when a command is entered in a writing field: it is carried out, or the user is asked or told what is wrong. */
import { Refusal, type ListedRoom, type Seq } from "@rookery/sdk";
import { commandTexts as words } from "../../texts/commands.js";
import { chat } from "../chat.svelte.js";
import { drafts } from "../../drafts/drafts.svelte.js";
import { t } from "../settings/language.svelte.js";
import { fieldsOf, reason } from "../errors/reasons.js";
import { answers } from "./answers.svelte.js";
import { BUILT_INS, Misuse } from "./builtin.js";
import { catalogue } from "./catalogue.svelte.js";
import { isBuiltIn, isReserved, NOT_FOR_GUESTS, type TypedCommand } from "./syntax.js";

/** What is said above the field. */
export interface Remark {
  text: string;
  /** What the user can do: send it as a message, or confirm the command. Without an offer, it is an error. */
  offer?: "send" | { label: string; run: () => void };
}

/** See the top of this file. */
export class CommandLine {
  remark = $state.raw<Remark | null>(null);
  /** The names of the commands that have not answered yet. */
  running = $state.raw<readonly string[]>([]);
  #isLookingUp = false;
  #isGone = false;

  constructor(
    private readonly room: () => ListedRoom,
    private readonly place: () => string,
    private readonly thread: () => Seq | undefined,
  ) {}

  /** The field has this command. It keeps it, or gets it back, unless the command succeeds. */
  async enter(typed: TypedCommand): Promise<void> {
    const [room, place, thread, { name, text }] = [this.room(), this.place(), this.thread(), typed];
    const written = drafts.get(place).text;
    this.remark = null;
    if (isBuiltIn(name) && !isReserved(name) && chat.link.state === "ready") {
      await catalogue.load(room).catch(() => {});
      if (drafts.get(place).text !== written) return;
    }
    if (isBuiltIn(name) && !catalogue.isOwn(room, name)) {
      if (chat.isRestricted && NOT_FOR_GUESTS.includes(name)) return void (this.remark = { text: words.notForGuests(name) });
      const run = () => void this.#run(place, name, written, () => BUILT_INS[name]({ room, place, text }));
      if (name === "remind" && text && room.encrypted)
        return void (this.remark = { text: words.noteIsPlain, offer: { label: words.remindAnyway, run } });
      if (name !== "leave" || text || room.visibility !== "private") return run();
      return void (this.remark = { text: room.people ? t.askLeaveGroup : t.askLeave, offer: { label: t.leave, run } });
    }
    if (room.encrypted) return void (this.remark = { text: chat.encryption?.whyNot("commands") ?? words.unknown(name), offer: "send" });
    if (this.#isLookingUp) return;
    const failure = catalogue.find(room, name) ? null : await this.#lookUp(room);
    if (drafts.get(place).text !== written) return;
    const command = catalogue.find(room, name);
    if (!command)
      return void (this.remark = { text: failure ? words.cantLookUp(name, reason(failure)) : words.unknown(name), offer: "send" });
    await this.#run(place, name, written, async () => {
      if (await chat.rookery.isEncrypted(room.id)) throw new Misuse(chat.encryption?.whyNot("commands") ?? words.unknown(name));
      const outcome = await answers.run(room.id, place, command, text, thread).catch((error: unknown) => {
        if (error instanceof Refusal && error.status === 404) catalogue.forget(room.id);
        throw new Misuse(whyNot(name, error));
      });
      if (outcome !== "private") chat.tell(outcome === "working" ? words.stillWorking(name) : words.wasRun(name));
    });
  }

  /** The command may be new. Returns the error, if there is one. */
  async #lookUp(room: ListedRoom): Promise<unknown> {
    this.#isLookingUp = true;
    const failure = await catalogue.load(room, 0).then(
      () => null,
      (error: unknown) => error,
    );
    this.#isLookingUp = false;
    return failure;
  }

  /** The field is emptied at once, so that a second Enter does not run the command again. */
  async #run(place: string, name: string, written: string, work: () => void | Promise<void>): Promise<void> {
    const me = chat.me?.id;
    drafts.change(place, { text: "" });
    [this.remark, this.running] = [null, [...this.running, name]];
    try {
      await work();
    } catch (error) {
      const why = error instanceof Misuse ? error.message : words.failed(name, fieldsOf(error)[0]?.message ?? reason(error));
      const isFree = !drafts.get(place).text;
      if (isFree && chat.started && chat.me?.id === me) drafts.change(place, { text: written });
      this.remark = { text: isFree ? why : `${why}\n${written}` };
      if (this.#isGone) chat.tell(why);
    } finally {
      const at = this.running.indexOf(name);
      this.running = this.running.filter((_, index) => index !== at);
    }
  }

  /** The field has left the page: later errors are shown as notices. */
  close(): void {
    this.#isGone = true;
  }
}

function whyNot(name: string, error: unknown): string {
  if (!(error instanceof Refusal)) return words.failed(name, reason(error));
  if (error.status === 0) return words.maybeRun(name);
  if (error.status === 404) return words.unknown(name);
  return words.failed(name, error.status === 502 ? error.message : (error.fields[0]?.message ?? reason(error)));
}
