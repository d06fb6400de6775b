/** Runs the commands of rooms, and has the answers that only the user sees. They are kept in memory, for one account. */
import { Refusal, type Body, type CommandRun, type Id, type Seq } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { account } from "../storage/account.js";
import { objectOf } from "../messages/cards.js";
import { chat } from "../chat.svelte.js";
import { steadyNow } from "../time/steady.js";
import type { Command } from "./catalogue.svelte.js";
import { revised, type Answer } from "./revisions.js";
import { pollPause } from "./syntax.js";

/** Answers above one writing field. A further one replaces the oldest. */
const SHOWN_MOST = 10;
/** Runs whose later answers are asked for. A further one replaces the oldest. */
const OPEN_MOST = 20;
/** The server takes later answers for 30 minutes. */
const OPEN_MS = 31 * 60_000;

class Answers {
  readonly #shown = new SvelteMap<string, readonly Answer[]>();
  /** The paths of the runs that may still get answers. */
  readonly #open = new Set<string>();
  #keys = 0;

  constructor() {
    account.onenter(() => {
      this.#shown.clear();
      this.#open.clear();
    });
  }

  /** Those of a writing field, oldest first. */
  of(place: string): readonly Answer[] {
    return this.#shown.get(place) ?? [];
  }

  add(place: string, command: string, body: Answer["body"]): void {
    this.#shown.set(place, [...this.of(place), { key: String(++this.#keys), command, body }].slice(-SHOWN_MOST));
  }

  /** The list of commands has done its work when the user goes on. */
  dismissHelp(place: string): void {
    for (const { key, body } of this.of(place)) if (body === "help") this.dismiss(place, key);
  }

  dismiss(place: string, key: string): void {
    this.#shown.set(
      place,
      this.of(place).filter((one) => one.key !== key),
    );
  }

  /**
   * Runs a command once: it may have effects, so a failure is never repeated. Says whether the program has answered, and to whom.
   * `thread`: the first message of the thread that the writing field belongs to.
   */
  async run(room: Id, place: string, { name }: Command, text: string, thread?: Seq): Promise<"private" | "done" | "working"> {
    const [path, { user }] = [`/v1/rooms/${room}/commands/${encodeURIComponent(name)}/runs`, account];
    let isWorking = false;
    const run = await chat.rookery.auth.ask<CommandRun>(
      "POST",
      path,
      { text, thread },
      {
        read: (response, read) => {
          isWorking = response.status === 202;
          return read(response);
        },
      },
    );
    if (account.user !== user) return "private";
    const show = this.#tracker(place, name, run.id);
    show(run);
    if (run.is_open) void this.#follow(`${path}/${run.id}`, show);
    return run.answers.length ? "private" : isWorking ? "working" : "done";
  }

  /** Returns a function that shows what has changed in a run since its last call. */
  #tracker(place: string, command: string, run: string): (now: CommandRun) => void {
    let before: Body[] = [];
    return ({ answers }) => {
      const after = answers.map(objectOf);
      this.#shown.set(place, revised(this.of(place), { run, command, before, after }).slice(-SHOWN_MOST));
      before = after;
    };
  }

  /** Polls a run until it closes, with growing pauses. */
  async #follow(path: string, show: (run: CommandRun) => void): Promise<void> {
    this.#open.add(path);
    if (this.#open.size > OPEN_MOST) this.#open.delete(this.#open.values().next().value!);
    for (let [asked, end] = [0, steadyNow() + OPEN_MS]; steadyNow() < end; asked++) {
      await new Promise((resolve) => setTimeout(resolve, pollPause(asked)));
      if (!this.#open.has(path)) return;
      try {
        const run = await chat.rookery.auth.request<CommandRun>("GET", path);
        if (!this.#open.has(path)) return;
        show(run);
        if (!run.is_open) break;
      } catch (error) {
        if (error instanceof Refusal && [401, 403, 404].includes(error.status)) break;
      }
    }
    this.#open.delete(path);
  }
}

export const answers = new Answers();
