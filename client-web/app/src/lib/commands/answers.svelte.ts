/** Runs the commands of rooms, and has the answers that only the user sees. They are kept in memory, for one account. */
import { Refusal, type Body, type CommandRun, type Id } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";
import { account } from "../account.js";
import { objectOf } from "../cards.js";
import { chat } from "../chat.svelte.js";
import { steadyNow } from "../steady.js";
import type { Command } from "./catalogue.svelte.js";
import { pollPause } from "./syntax.js";

export interface Answer {
  key: number;
  /** The name of the command. */
  command: string;
  /** A message as bots write it, or the list of commands. */
  body: Body | "help";
}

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
    this.#shown.set(place, [...this.of(place), { key: ++this.#keys, command, body }].slice(-SHOWN_MOST));
  }

  /** The list of commands has done its work when the user goes on. */
  dismissHelp(place: string): void {
    for (const { key, body } of this.of(place)) if (body === "help") this.dismiss(place, key);
  }

  dismiss(place: string, key: number): void {
    this.#shown.set(place, this.of(place).filter((one) => one.key !== key));
  }

  /** Runs a command once: it may have effects, so a failure is never repeated. Says whether the program has answered, and to whom. */
  async run(room: Id, place: string, { name }: Command, text: string): Promise<"private" | "done" | "working"> {
    const [path, { user }] = [`/v1/rooms/${room}/commands/${encodeURIComponent(name)}/runs`, account];
    let isWorking = false;
    const run = await chat.rookery.auth.ask<CommandRun>("POST", path, { text }, {
      read: (response, read) => {
        isWorking = response.status === 202;
        return read(response);
      },
    });
    if (account.user !== user) return "private";
    for (const body of run.answers) this.add(place, name, objectOf(body));
    if (run.is_open) void this.#follow(`${path}/${run.id}`, run.answers.length, (body) => this.add(place, name, body));
    return run.answers.length ? "private" : isWorking ? "working" : "done";
  }

  /** Asks for the answers behind the first `seen`, with growing pauses. */
  async #follow(path: string, seen: number, show: (body: Body) => void): Promise<void> {
    this.#open.add(path);
    if (this.#open.size > OPEN_MOST) this.#open.delete(this.#open.values().next().value!);
    for (let [asked, end] = [0, steadyNow() + OPEN_MS]; steadyNow() < end; asked++) {
      await new Promise((resolve) => setTimeout(resolve, pollPause(asked)));
      if (!this.#open.has(path)) return;
      try {
        const { answers, is_open } = await chat.rookery.auth.request<CommandRun>("GET", path);
        if (!this.#open.has(path)) return;
        for (const body of answers.slice(seen)) show(objectOf(body));
        seen = Math.max(seen, answers.length);
        if (!is_open) break;
      } catch (error) {
        if (error instanceof Refusal && [401, 403, 404].includes(error.status)) break;
      }
    }
    this.#open.delete(path);
  }
}

export const answers = new Answers();
